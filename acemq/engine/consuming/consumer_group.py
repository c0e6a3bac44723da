"""Several consumers of one queue, started, resized and stopped as one."""

import asyncio
from collections.abc import Callable, Sequence
from datetime import timedelta

from acemq._util.aio import Closable, Opening, wait_until_done
from acemq._util.checks import check_range
from acemq.core.clock import Duration, optional_duration
from acemq.engine.consuming.consumer import Consumer
from acemq.engine.consuming.settling.outcomes import ConsumerCounters
from acemq.engine.consuming.shutdown import DrainResult
from acemq.errors import ClosedError

type OpenMember = Callable[[int], Opening[Consumer]]
"""Opens the consumer with this number."""


class ConsumerGroup(Closable):
    """Consumers of one queue, each with its own channel and prefetch. Made by `Connection.consume_group`."""

    def __init__(self, queue: str, member: OpenMember, *, drain_timeout: Callable[[], timedelta]) -> None:
        self.queue = queue
        self._member = member
        self._drain_timeout = drain_timeout
        self._members: list[Consumer] = []
        self._leaving: list[Consumer] = []
        self._closed_counters = ConsumerCounters()
        self._paused = self._closed = False
        self._resizing = asyncio.Lock()

    @property
    def size(self) -> int:
        return len(self._members)

    @property
    def consumers(self) -> tuple[Consumer, ...]:
        """The consumers in the order of their numbers."""
        return tuple(self._members)

    @property
    def counters(self) -> ConsumerCounters:
        """Sum over all consumers, closed ones included."""
        return sum((each.counters for each in (*self._members, *self._leaving)), self._closed_counters)

    async def scale(self, size: int) -> None:
        """Return when the group has `size` consumers.

        If a new consumer cannot start, all that this call has started are closed, and the error is raised. To shrink
        the group, the consumers with the highest numbers are drained, each within the connection's `close_timeout`.
        """
        check_range("size", size, 1)
        async with self._resizing:
            self._check_open()
            before = self.size
            try:
                while self.size < size:
                    self._members.append(await self._start(self.size + 1))
            except BaseException:
                await self._shrink_to(before)
                raise
            await self._shrink_to(size)

    def pause(self) -> None:
        """Pause every consumer, and those that start later."""
        self._paused = True
        for member in self._members:
            member.pause()

    def resume(self) -> None:
        self._paused = False
        for member in self._members:
            member.resume()

    async def close(self, timeout: Duration | None = None) -> DrainResult:
        """Drain all consumers at once, within one time limit. Idempotent."""
        timeout = optional_duration("timeout", timeout, zero=True)
        if timeout is None and not self._closed:
            timeout = self._drain_timeout()
        self._closed = True
        return await drain_all((*self._members, *self._leaving), timeout)

    async def _start(self, number: int) -> Consumer:
        member = await self._member(number)
        if self._paused:
            # The pause begins in this turn of the event loop, so it precedes the first delivery.
            member.pause()
        if self._closed:
            await self._drain_members([member])  # the group was drained while this one started
            self._check_open()
        return member

    async def _shrink_to(self, size: int) -> None:
        surplus = self._members[size:]
        del self._members[size:]
        await self._drain_members(surplus)

    async def _drain_members(self, members: list[Consumer]) -> None:
        self._leaving += members
        try:
            await drain_all(members, self._drain_timeout())
        finally:
            for member in members:
                self._leaving.remove(member)
                self._closed_counters += member.counters

    def _check_open(self) -> None:
        if self._closed:
            raise ClosedError(f"the group of consumers of {self.queue!r} is closed; make a new one")


async def drain_all(consumers: Sequence[Consumer], timeout: Duration | None) -> DrainResult:
    """Drain all consumers at once, within one time limit. Cancelling the call cancels their handlers at once."""
    timeout = optional_duration("timeout", timeout, zero=True)

    def on_cancel() -> None:
        for consumer in consumers:
            consumer.within(timedelta())

    stops = asyncio.gather(*(consumer.close(timeout) for consumer in consumers))
    await wait_until_done(stops, on_cancel=on_cancel)
    return sum(stops.result(), DrainResult())
