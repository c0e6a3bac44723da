"""Joins concurrent calls for one queue into one script."""

import asyncio
from collections.abc import Callable, Coroutine, Mapping, Sequence
from functools import partial
from typing import Any

from acemq.transports.base.coalescer import BatchRequest, Coalescer

from .keys import RedisQueue

MAX_ITEMS_PER_SCRIPT = 500
"""Redis serves no other client during a script, and Lua can pass only 8,000 values to a command."""
MAX_IDLE_QUEUES = 256
CONCURRENT_SCRIPTS = 2
"""The server runs one batch while the client prepares the next."""


class QueueBatches[Item, Answer]:
    """Each queue has its own batches, so a failed node of a cluster does not delay queues on the others."""

    def __init__(
        self,
        run: Callable[[RedisQueue, list[Item]], Coroutine[Any, Any, Sequence[Answer]]],
        *,
        unsent: Answer,
        unanswered: Answer,
        sends_late: bool = False,
    ) -> None:
        """`unsent` and `unanswered` are the results of items whose time has run out.

        `sends_late`: such items are still sent.
        """
        self._sends_late = sends_late
        self._run = run
        self._unsent = unsent
        self._unanswered = unanswered
        self._coalescers: dict[RedisQueue, Coalescer[Item, Answer]] = {}
        self._prune_at = MAX_IDLE_QUEUES

    def submit(self, queue: RedisQueue, items: Sequence[Item], within: float) -> asyncio.Future[Sequence[Answer]]:
        """Return a result for each item. If the caller is cancelled, the items are still sent."""
        coalescer = self._coalescers.get(queue) or self._add(queue)
        return coalescer.submit(items, within).future

    async def submit_all(self, groups: Mapping[RedisQueue, Sequence[Item]], within: float) -> list[Sequence[Answer]]:
        """Return the results of each queue."""
        calls = [self.submit(queue, items, within) for queue, items in groups.items()]
        return [await calls[0]] if len(calls) == 1 else await asyncio.gather(*calls)

    async def wait_for_sent(self) -> None:
        await asyncio.gather(*(coalescer.wait_for_sent() for coalescer in self._coalescers.values()))

    async def wait_idle(self) -> None:
        for coalescer in list(self._coalescers.values()):
            await coalescer.wait_idle()

    def close(self) -> None:
        """End the wait of all callers."""
        for coalescer in self._coalescers.values():
            for request in coalescer.withdraw_all():
                request.answer_all(self._unsent)
            coalescer.close()

    def _time_out(self, queue: RedisQueue, request: BatchRequest[Item, Answer]) -> None:
        is_withdrawn = not self._sends_late and self._coalescers[queue].withdraw(request)
        request.answer_all(self._unsent if is_withdrawn else self._unanswered)

    def _add(self, queue: RedisQueue) -> Coalescer[Item, Answer]:
        if len(self._coalescers) >= self._prune_at:
            for idle in [each for each, coalescer in self._coalescers.items() if not coalescer.outstanding]:
                self._coalescers.pop(idle).close()
            self._prune_at = len(self._coalescers) + MAX_IDLE_QUEUES
        self._coalescers[queue] = Coalescer(
            partial(self._run, queue),
            max_concurrent=CONCURRENT_SCRIPTS,
            max_items=MAX_ITEMS_PER_SCRIPT,
            may_send=lambda: True,
            on_timeout=partial(self._time_out, queue),
        )
        return self._coalescers[queue]
