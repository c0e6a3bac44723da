"""Consumes the partitions of an ordered queue: all that are free, or a share for each process."""

from __future__ import annotations

import asyncio
import random
from collections.abc import Awaitable, Callable, Mapping
from datetime import timedelta
from typing import Any

import msgspec

from acemq._util.aio import Closable, Opening, Pauses, is_cancelled, shielded
from acemq._util.aio.deadline import Deadline
from acemq._util.inspection import implements
from acemq.core.clock import Duration, optional_duration, sleep
from acemq.core.connection import Connection, runtime_of
from acemq.core.consuming import Consumer, DrainResult, MessageProcessor, ShutdownOnce
from acemq.core.publishing import translate_errors
from acemq.core.telemetry import CONSUMER_LOST, Diagnostic
from acemq.core.transport import Claims, Phase, Sink, Subscription, SubscriptionPhase, SubscriptionState
from acemq.errors import AcemqError, CapabilityError, ClosedError
from acemq.patterns.ordered.head_queue import Ensure, PartitionSubscription
from acemq.patterns.ordered.partition import Halt, PartitionContext, halt_text
from acemq.patterns.ordered.processor import PartitionProcessor

CHECK_SECONDS = (1.6, 2.4)
"""Shortest and longest time between two checks of the partitions that other processes have."""
OFFER_SECONDS = 3.0
"""Time for which a surplus partition is left to other processes."""
OFFER_PAUSE_SECONDS = (5.0, 60.0)
"""Shortest and longest time between two offers. The time doubles while no process takes a partition."""
LOST_AFTER_SECONDS = 10.0
"""Time without a connection after which a partition that another process has taken is given up."""


class Sharing(msgspec.Struct, frozen=True):
    at_most: int
    take_over_after: timedelta


class PartitionConsumer(Consumer):
    """The consumer of one partition. It is active while no other process consumes the partition."""

    halts = True
    head: PartitionProcessor
    """Handles the messages, and knows at which one the partition is halted."""

    def __init__(self, queue: str, *, partition: PartitionContext, ensure: Ensure, **made: Any) -> None:
        """`ensure`: creates the head queue when it is needed."""

        def make_processor(messages: MessageProcessor) -> PartitionProcessor:
            self.head = PartitionProcessor(messages, partition)
            return self.head

        async def subscribe(sink: Sink, prefetch: int, options: Mapping[str, object]) -> Subscription:
            transport = self._env.transport
            can = transport.capabilities_of("queue", queue)
            if not can.exclusive and can.ordering != "fifo":
                advice = "Delete it, and declare it with ordered=True"
                raise CapabilityError(f"queue {queue!r}", "order", f"ordered({partition.name!r})", advice)
            if can.delivery_limit is None or not can.exclusive:
                return await transport.subscribe(
                    queue, sink, prefetch=prefetch, exclusive=can.exclusive, options=options
                )
            subscription = PartitionSubscription(queue, sink, self._env, self.settler, ensure, self.head.excuse)
            return await subscription.open(prefetch, options)

        super().__init__(queue, processor=make_processor, subscribe=subscribe, **made)

    @property
    def owns(self) -> bool:
        """Whether this is the active consumer of the partition."""
        return self.head.owns

    @property
    def halt(self) -> Halt | None:
        return self.head.halt

    @property
    def halted(self) -> str | None:
        halt = self.halt
        return None if halt is None else halt_text(self.head.partition, halt)

    @property
    def blocked_by(self) -> str | None:
        return self.head.blocked_by

    @property
    def in_flight(self) -> int:
        return super().in_flight - self.head.held


class OrderedConsumer(Closable):
    """Consumes the partitions that this process serves. Made by `OrderedQueue.consume`; the end of its block drains
    it."""

    def __init__(
        self,
        name: str,
        *,
        connection: Connection,
        queues: tuple[str, ...],
        opening: Callable[[int], Opening[PartitionConsumer]],
        sharing: Sharing | None,
        closed: Callable[[], object],
    ) -> None:
        self.name = name
        self._runtime = runtime_of(connection)
        self._clock = self._runtime.clock
        self.queues, self._opening, self._sharing, self._closed = queues, opening, sharing, closed
        self._own: dict[int, PartitionConsumer] = {}
        self._loop: asyncio.Task[None] | None = None
        self._stop = ShutdownOnce(shorten=self._within)
        self._free_since: dict[int, float] = {}
        self._offered: dict[int, float] = {}
        """Times until which partitions are left to others, by number."""
        self._reported: dict[int, str] = {}
        """Last reported reasons why a partition could not be checked, taken or released."""
        self._offer_pauses = Pauses(*OFFER_PAUSE_SECONDS)
        self._next_offer = 0.0
        self._offering: asyncio.Task[None] | None = None
        self._is_paused = False

    @property
    def partitions(self) -> Mapping[int, PartitionConsumer]:
        """The consumers of this process by partition, active and on standby."""
        return self._own

    async def start(self) -> None:
        if not self._runtime.scope_rules.may_consume(self.name):
            return
        try:
            if self._sharing is None:
                for partition in range(len(self.queues)):
                    self._own[partition] = await self._opening(partition)
            else:
                for partition in self._foreign():
                    await self._take_if_free(partition, self._sharing)
                self._loop = self._runtime.run_background(self._balance(self._sharing), f"shares {self.name}")
        except BaseException:
            await self.close(timedelta())
            raise

    def pause(self) -> None:
        """Start no more handlers in any partition, also not for a retry. Running handlers continue.

        The partitions stay with this process, and their messages keep their order. With `sharing`, it takes no more.
        Except on RabbitMQ, a paused standby consumer can still take over a partition, which then waits for `resume`.
        On RabbitMQ, fetched messages return to their position after a minute, which counts as a delivery.
        """
        self._is_paused = True
        for consumer in self._own.values():
            consumer.pause()

    def resume(self) -> None:
        """Continue after `pause`. A halted partition stays halted: see `OrderedQueue.resume`."""
        self._is_paused = False
        for consumer in self._own.values():
            consumer.resume()

    async def close(self, timeout: Duration | None = None) -> DrainResult:
        """Stop all partitions at once and leave them to other processes. Idempotent.

        A halted or waiting message returns to its place, and the next process starts with it. Called in a handler, it
        returns when the other handlers have ended.
        """
        timeout = optional_duration("timeout", timeout, zero=True)
        consumers = tuple(self._own.values())
        callers = [consumer for consumer in consumers if consumer.exclude_current_task()]
        if callers and not self._stop.is_over:
            self._stop.ask(self._drain, timeout, self._runtime.time_left())
            return sum([await consumer.wait_for_others() for consumer in consumers], DrainResult())
        return await self._stop.once(self._drain, timeout, self._runtime.time_left())

    async def drain(self, timeout: Duration | None = None) -> DrainResult:
        """Former name of `close()`."""
        return await self.close(timeout)

    def _within(self, budget: timedelta) -> None:
        for consumer in self._own.values():
            consumer.within(budget)

    async def _drain(self, deadline: Deadline) -> DrainResult:
        if self._loop is not None:
            self._loop.cancel()
            await asyncio.wait({self._loop})
        try:
            drained = await asyncio.gather(*(consumer.close(deadline.left) for consumer in self._own.values()))
        finally:
            self._closed()
        return sum(drained, DrainResult())

    # Sharing

    async def _balance(self, sharing: Sharing) -> None:
        while True:
            await sleep(self._clock, random.uniform(*CHECK_SECONDS))
            try:
                await self._each(self._lost(), self._release)
                await self._each(self._foreign(), lambda partition: self._take_if_free(partition, sharing))
                await self._each(self._excess(sharing), self._offer)
            except ClosedError:
                return

    async def _each(self, partitions: list[int], do: Callable[[int], Awaitable[None]]) -> None:
        """Call `do` for one partition after the other. If one fails, the others go on."""
        for partition in partitions:
            try:
                await do(partition)
            except ClosedError:
                raise
            except AcemqError as error:
                self._report_failure(partition, str(error))
            except (Exception, asyncio.CancelledError) as error:
                if isinstance(error, asyncio.CancelledError) and is_cancelled():
                    raise
                # This is an error of a driver, or a bug in acemq. The next check may succeed.
                self._report_failure(partition, self._runtime.report.named(error))
            else:
                self._reported.pop(partition, None)

    def _report_failure(self, partition: int, text: str) -> None:
        """Report a new failure once. Without a connection nothing is reported: partitions return with it."""
        if self._runtime.transport.state.phase is Phase.CONNECTED and self._reported.get(partition) != text:
            self._reported[partition] = text
            failed = f"partition {partition} of {self.name!r} could not be taken or released: {text}; trying again"
            self._runtime.report(Diagnostic(CONSUMER_LOST, "warning", failed, self.queues[partition]))

    def _lost(self) -> list[int]:
        """Return the partitions that other processes have taken while the connection was down."""
        return [partition for partition, consumer in self._own.items() if self._is_lost(consumer.subscription)]

    def _is_lost(self, state: SubscriptionState | None) -> bool:
        if state is None or state.phase is not SubscriptionPhase.WAITING or state.error is not None:
            return False
        return (self._clock.now() - state.since).total_seconds() >= LOST_AFTER_SECONDS

    def _foreign(self) -> list[int]:
        others = [partition for partition in range(len(self.queues)) if partition not in self._own]
        random.shuffle(others)  # otherwise processes that start together ask for the same ones
        return others

    async def _take_if_free(self, partition: int, sharing: Sharing) -> None:
        """Take a partition of other processes, if it is free and this process may have it."""
        if await self._is_claimed(partition):
            self._free_since.pop(partition, None)
            if self._offered.pop(partition, None) is not None:
                self._offer_pauses.reset()
            return
        now = self._clock.monotonic()
        since = self._free_since.setdefault(partition, now)
        if partition in self._offered:
            may_take = now >= self._offered[partition]
        else:
            has_room = len(self._own) < sharing.at_most
            may_take = has_room or now - since >= sharing.take_over_after.total_seconds()
        if may_take and not self._is_paused:
            await self._take(partition)

    async def _is_claimed(self, partition: int) -> bool:
        transport = self._runtime.transport
        assert implements(transport, Claims)  # `OrderedQueue.consume` has checked this
        with translate_errors():
            return await transport.is_claimed(self.queues[partition])

    async def _take(self, partition: int) -> None:
        self._free_since.pop(partition, None)
        self._offered.pop(partition, None)
        consumer = self._own[partition] = await self._opening(partition)
        if self._is_paused:
            consumer.pause()
        if not consumer.owns:
            await self._release(partition)  # another process was quicker

    def _excess(self, sharing: Sharing) -> list[int]:
        """Return the partition to offer, if this process has more than its share and an offer is due."""
        now = self._clock.monotonic()
        is_offering = self._offering is not None and not self._offering.done()
        if len(self._own) <= sharing.at_most or now < self._next_offer or self._offered or is_offering:
            return []
        # Only this process knows the attempts of a failed message. After each offer they would begin again.
        offerable = [(each.in_flight, number) for number, each in self._own.items() if not each.head.has_failed]
        return [min(offerable)[1]] if offerable else []

    async def _offer(self, partition: int) -> None:
        """Release a partition between two messages. Its handler may take long, so this happens in the background."""

        async def leave(partition: int) -> None:
            await self._own[partition].close(timedelta.max)
            now = self._clock.monotonic()
            self._offered[partition] = now + OFFER_SECONDS
            self._next_offer = now + self._offer_pauses.next()
            self._own.pop(partition, None)

        self._offering = asyncio.create_task(self._each([partition], leave), name=f"{self.name} offers {partition}")

    async def _release(self, partition: int) -> None:
        # If this loop is cancelled, it stops waiting, and the running handler still finishes.
        await shielded(self._own[partition].close())
        self._own.pop(partition, None)
