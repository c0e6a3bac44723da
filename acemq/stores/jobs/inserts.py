"""Lets calls of `insert` that arrive during an insert share the next one, and so its commit."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from typing import TypeAlias

from acemq.errors import StoreUnavailableError
from acemq.stores.job_values import Inserted, NewJob

MAX_SHARED_JOBS = 1_000
MAX_JOBS_OF_SHARING_CALL = 50
"""For more jobs, the commit is a small part of the cost."""
_Insert: TypeAlias = Callable[[Sequence[NewJob]], Awaitable[list[Inserted]]]
_Call: TypeAlias = tuple[Sequence[NewJob], asyncio.Future[list[Inserted]]]


class SharedInserts:
    def __init__(self, insert: _Insert) -> None:
        self._insert = insert
        self._waiting: deque[_Call] = deque()
        self._task: asyncio.Task[None] | None = None

    async def __call__(self, jobs: Sequence[NewJob]) -> list[Inserted]:
        """Return after the commit. A cancelled caller only stops waiting for it."""
        # A dedupe key may have to wait for a caller's open transaction. Other jobs must not wait with it.
        if len(jobs) > MAX_JOBS_OF_SHARING_CALL or any(job.dedupe is not None for job in jobs):
            return await self._insert(jobs)
        done: asyncio.Future[list[Inserted]] = asyncio.get_running_loop().create_future()
        self._waiting.append((jobs, done))
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._run(), name="acemq stores jobs")
        return await done

    async def _run(self) -> None:
        calls: list[_Call] = []
        try:
            while calls := self._take():
                await self._store(calls)
        except asyncio.CancelledError:
            closed = StoreUnavailableError("the job store was closed during the insert", transient=False)
            _fail((*calls, *self._waiting), closed)
            self._waiting.clear()
            raise

    def _take(self) -> list[_Call]:
        calls: list[_Call] = []
        size = 0
        while self._waiting and size < MAX_SHARED_JOBS:
            calls.append(self._waiting.popleft())
            size += len(calls[-1][0])
        return calls

    async def _store(self, calls: Sequence[_Call]) -> None:
        try:
            inserted = await self._insert([job for jobs, _ in calls for job in jobs])
        except Exception as error:
            if len(calls) == 1 or (isinstance(error, StoreUnavailableError) and error.transient):
                _fail(calls, error)
                return
            for call in calls:  # the database has refused a job: only its caller gets the error
                await self._store([call])
            return
        end = 0
        for jobs, done in calls:
            begin, end = end, end + len(jobs)
            if not done.done():
                done.set_result(inserted[begin:end])


def _fail(calls: Sequence[_Call], error: Exception) -> None:
    for _, done in calls:
        if not done.done():
            done.set_exception(error)
