"""Joins concurrent calls into one round trip."""

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Sequence
from typing import Any


class BatchRequest[Item, Answer]:
    """The items of one caller, and the future for their results."""

    __slots__ = ("deadline", "future", "is_sent", "items")

    def __init__(self, items: Sequence[Item], future: asyncio.Future[Sequence[Answer]], deadline: float) -> None:
        self.items = items
        self.future = future
        self.deadline = deadline
        self.is_sent = False
        """Sent to the server, so that it can no longer be withdrawn."""

    def time_out(self) -> None:
        if not self.future.done():
            self.future.set_exception(TimeoutError("no answer within the time"))

    def answer_all(self, answer: Answer) -> None:
        """Give each item the same result."""
        if not self.future.done():
            self.future.set_result([answer] * len(self.items))


class Coalescer[Item, Answer]:
    """Collects items and passes them to `run_batch`, in a limited number of concurrent batches."""

    def __init__(
        self,
        run_batch: Callable[[list[Item]], Coroutine[Any, Any, Sequence[Answer]]],
        *,
        max_concurrent: int,
        max_items: int,
        may_send: Callable[[], bool],
        on_timeout: Callable[[BatchRequest[Item, Answer]], None] | None = None,
    ) -> None:
        """`may_send`: whether batches can be sent now. When that becomes true again, call `resume`.

        `on_timeout` may give a late request its results. Otherwise its future raises `TimeoutError`.
        """
        self._on_timeout = on_timeout
        self._run_batch = run_batch
        self._max_concurrent = max_concurrent
        self._max_items = max_items
        self._may_send = may_send
        self._waiting: deque[BatchRequest[Item, Answer]] = deque()
        self._tasks: set[asyncio.Task[None]] = set()
        self._loop = asyncio.get_running_loop()
        self._is_scheduled = False
        self._open: dict[BatchRequest[Item, Answer], None] = {}
        self._timer: asyncio.TimerHandle | None = None
        """One timer for all requests: one each would cost as much as the rest of a settlement here."""
        self.outstanding = 0
        """Items without a result."""

    def submit(self, items: Sequence[Item], within: float) -> BatchRequest[Item, Answer]:
        """Await the request's `future` for the results.

        A cancelled or late caller only stops waiting. The batch, which others share, goes on.
        """
        loop = self._loop
        request: BatchRequest[Item, Answer] = BatchRequest(items, loop.create_future(), loop.time() + within)
        self._waiting.append(request)
        self._open[request] = None
        if self._timer is None or request.deadline < self._timer.when():
            self._set_timer(request.deadline)
        self.outstanding += len(items)
        if not self._is_scheduled:
            self._schedule()
        return request

    def _set_timer(self, deadline: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self._loop.call_at(deadline, self._time_out_requests)

    def _time_out_requests(self) -> None:
        assert self._timer is not None
        # A timer may fire slightly early, and on a busy loop much too late.
        now = max(self._timer.when(), self._loop.time())
        self._timer = None
        self._time_out([request for request in self._open if request.deadline <= now])
        later = [request.deadline for request in self._open if request.deadline > now]
        if later:
            self._set_timer(min(later))

    def _time_out(self, requests: list[BatchRequest[Item, Answer]]) -> None:
        for request in requests:
            if self._on_timeout is not None and not request.future.done():
                self._on_timeout(request)
            request.time_out()

    def withdraw(self, request: BatchRequest[Item, Answer]) -> bool:
        """Withdraw a request. Returns False if it was sent already."""
        if request.is_sent or request not in self._waiting:
            return False
        self._waiting.remove(request)
        del self._open[request]
        self.outstanding -= len(request.items)
        return True

    def withdraw_all(self) -> list[BatchRequest[Item, Answer]]:
        waiting = list(self._waiting)
        for request in waiting:
            self.withdraw(request)
        return waiting

    def resume(self) -> None:
        self._schedule()

    def close(self) -> None:
        """Cancel the timer. Callers that still wait time out."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self._time_out(list(self._open))

    async def wait_for_sent(self) -> None:
        """Return when the batches that are under way now have ended, also those whose callers have timed out."""
        if self._tasks:
            await asyncio.wait(set(self._tasks))

    async def wait_idle(self) -> None:
        """Return when all requests have results."""
        while self._tasks or self._waiting:
            if self._tasks:
                await asyncio.wait(set(self._tasks))
            else:
                await asyncio.sleep(0)

    def _schedule(self) -> None:
        # The batch is sent at the end of this turn of the loop, so that all calls of the turn share the round trip.
        if not self._is_scheduled and len(self._tasks) < self._max_concurrent:
            self._is_scheduled = True
            self._loop.call_soon(self._send_next)

    def _send_next(self) -> None:
        self._is_scheduled = False
        if not self._waiting or len(self._tasks) >= self._max_concurrent or not self._may_send():
            return
        batch: list[BatchRequest[Item, Answer]] = []
        count = 0
        while self._waiting and (not batch or count + len(self._waiting[0].items) <= self._max_items):
            request = self._waiting.popleft()
            request.is_sent = True
            count += len(request.items)
            batch.append(request)
        # An eager task factory would write before the loop has read this turn's input, such as a connection's end.
        task = asyncio.Task(self._send(batch), loop=self._loop)
        self._tasks.add(task)
        task.add_done_callback(self._on_sent)
        if self._waiting:
            self._schedule()

    async def _send(self, batch: list[BatchRequest[Item, Answer]]) -> None:
        items = [item for request in batch for item in request.items]
        try:
            answers = await self._run_batch(items)
        except BaseException as error:
            for request in batch:
                if not request.future.done():
                    request.future.set_exception(error)
                    request.future.exception()  # mark it as read, in case its caller is gone
            if not isinstance(error, Exception):
                raise
            return
        finally:
            self.outstanding -= len(items)
            for request in batch:
                del self._open[request]
        at = 0
        for request in batch:
            first = at
            at = at + len(request.items)
            if not request.future.done():
                request.future.set_result(answers[first:at])

    def _on_sent(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled():
            task.exception()
        if self._waiting:
            self._schedule()
