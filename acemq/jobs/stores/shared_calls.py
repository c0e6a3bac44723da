"""Lets calls that arrive during a call of the server share the next one, and so its commit."""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Sequence

from acemq.errors import StoreUnavailableError
from acemq.jobs.values import Inserted, NewJob

MAX_SHARED_JOBS = 1_000
MAX_JOBS_OF_SHARING_CALL = 50
"""A call with more jobs shares no commit, because that is a small part of its cost."""
MAX_SHARED_CHARACTERS = 2_000_000
"""No further write joins those with so much payload. MariaDB refuses a statement above 16 MiB by default."""
type _Call[T, R] = tuple[Sequence[T], asyncio.Future[list[R]]]


class SharedCalls[T, R]:
    def __init__(
        self, send: Callable[[Sequence[T]], Awaitable[list[R]]], most: int, size_of: Callable[[T], int] | None = None
    ) -> None:
        """`send` returns one result for each item. No further call joins one that has `most` items.

        `size_of` returns the characters of the payload that an item writes.
        """
        self._send = send
        self._most = most
        self._size_of = size_of
        self._waiting: deque[_Call[T, R]] = deque()
        self._task: asyncio.Task[None] | None = None

    async def __call__(self, items: Sequence[T]) -> list[R]:
        """Return after the commit. A cancelled caller only stops waiting for it."""
        done: asyncio.Future[list[R]] = asyncio.get_running_loop().create_future()
        self._waiting.append((items, done))
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._run(), name="acemq calls the job store")
        return await done

    async def _run(self) -> None:
        calls: list[_Call[T, R]] = []
        try:
            while calls := self._take():
                await self._make(calls)
        except asyncio.CancelledError:
            closed = StoreUnavailableError("the job store was closed during the call", transient=False)
            _fail((*calls, *self._waiting), closed)
            self._waiting.clear()
            raise

    def _take(self) -> list[_Call[T, R]]:
        calls: list[_Call[T, R]] = []
        count = size = 0
        while self._waiting and count < self._most and size < MAX_SHARED_CHARACTERS:
            calls.append(self._waiting.popleft())
            count += len(items := calls[-1][0])
            if self._size_of is not None and self._waiting:
                size += sum(map(self._size_of, items))
        return calls

    async def _make(self, calls: Sequence[_Call[T, R]]) -> None:
        try:
            results = await self._send([item for items, _ in calls for item in items])
        except Exception as error:
            if len(calls) == 1 or (isinstance(error, StoreUnavailableError) and error.transient):
                _fail(calls, error)
                return
            for call in calls:  # the database has refused an item: only its caller gets the error
                await self._make([call])
            return
        end = 0
        for items, done in calls:
            begin, end = end, end + len(items)
            if not done.done():
                done.set_result(results[begin:end])


class SharedInserts:
    def __init__(self, insert: Callable[[Sequence[NewJob]], Awaitable[list[Inserted]]]) -> None:
        self._insert = insert
        self._shared = SharedCalls(insert, MAX_SHARED_JOBS, lambda job: len(job.payload))

    def __call__(self, jobs: Sequence[NewJob]) -> Awaitable[list[Inserted]]:
        # A dedupe key may have to wait for a caller's open transaction. Other jobs must not wait with it.
        if len(jobs) > MAX_JOBS_OF_SHARING_CALL or any(job.dedupe is not None for job in jobs):
            return self._insert(jobs)
        return self._shared(jobs)


def _fail[T, R](calls: Sequence[_Call[T, R]], error: Exception) -> None:
    for _, done in calls:
        if not done.done():
            done.set_exception(error)
