"""The consumer of one partition, as its connection, health checks and operators know it."""

import asyncio
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Protocol

from acemq._util.inspection import implements
from acemq._util.urls import without_secrets
from acemq.core.message import Message
from acemq.core.transport import Sink, Subscription
from acemq.engine.consuming import Consumer, MessageProcessor
from acemq.engine.telemetry.gauges import HeldReading
from acemq.errors import CapabilityError
from acemq.patterns.ordered.head_queue import PartitionSubscription
from acemq.patterns.ordered.partition import Halt, HeldKey, PartitionContext, for_broker, halt_text, held_text
from acemq.patterns.ordered.processor import PartitionProcessor


class MarksPrefetch(Protocol):
    """Optional part of a transport whose `subscribe` takes the option `prefetch_mark`."""

    def needs_prefetch_mark(self, queue: str) -> bool:
        """Whether a successor with a lower prefetch could change the order of the returned messages."""
        ...


class PartitionConsumer(Consumer):
    """The consumer of one partition. It is active while no other process consumes the partition."""

    halts = True
    head: PartitionProcessor
    """Handles the messages, and knows at which one the partition is halted."""

    def __init__(self, queue: str, *, partition: PartitionContext, **made: Any) -> None:
        def make_processor(messages: MessageProcessor) -> PartitionProcessor:
            self.head = PartitionProcessor(messages, partition)
            return self.head

        async def subscribe(sink: Sink, prefetch: int, options: Mapping[str, object]) -> Subscription:
            transport = self._env.transport
            can = transport.capabilities_of("queue", queue)
            if not can.exclusive and can.ordering != "fifo":
                advice = "Delete it, and declare it with ordered=True"
                raise CapabilityError(f"queue {queue!r}", "order", f"ordered({partition.name!r})", advice)
            if implements(transport, MarksPrefetch) and transport.needs_prefetch_mark(queue):
                options = {**options, "prefetch_mark": _use_of_mark(prefetch, partition)}
            if can.delivery_limit is None or not can.exclusive:
                return await transport.subscribe(
                    queue, sink, prefetch=prefetch, exclusive=can.exclusive, options=options
                )
            subscription = PartitionSubscription(
                queue, sink, self._env, self.settler, partition.ensure, self.head.marks
            )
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
    def needs_operator(self) -> bool:
        """Whether it is halted at a message that it does not try again by itself."""
        return self.halt is not None and not self.halt.is_retried

    @property
    def may_move(self) -> bool:
        """Whether it can move to another process for a better balance. That one would not know of a force."""
        worker = self.head.held_worker
        return not (self.needs_operator or self.head.force.is_on or (worker is not None and worker.runs_by_force))

    @property
    def halted(self) -> str | None:
        halt = self.halt
        return (
            None
            if halt is None
            else halt_text(self.head.partition, for_broker(halt), self.behind_halt(self.lag.backlog))
        )

    def behind_halt(self, ready: int) -> int:
        """Return how many messages wait behind the halted one, if the broker has so many ready."""
        return max(self.held + len(self.head.attempts.in_work) + ready - 1, 0)

    @property
    def held_keys(self) -> list[HeldKey]:
        worker = self.head.held_worker
        return worker.registry.keys if worker is not None and self.owns else []

    @property
    def held_reading(self) -> HeldReading:
        return held_reading_of(self.held_keys, self._env.clock.now())

    @property
    def knows_its_stops(self) -> bool:
        """Whether it is halted, and has read its held keys."""
        worker = self.head.held_worker
        return self.halt is not None and (worker is None or worker.registry.has_read_table)

    @property
    def _running_from_table(self) -> Mapping[Message[Any], asyncio.Task[Any]]:
        worker = self.head.held_worker
        return {} if worker is None else worker.running

    @property
    def blocked_by(self) -> str | None:
        return self.head.blocked_by

    @property
    def holders(self) -> Mapping[Message[Any], asyncio.Task[Any]]:
        return {**self.head.attempts.in_work, **self._running_from_table}

    def held_by(self, message: Message[Any]) -> str:
        partition = self.head.partition
        key = partition.plain_key_in(message)
        where = f"partition {partition.number} of {partition.name!r}"
        return where if key is None else f"key {key!r} in {where}"

    @property
    def in_flight(self) -> int:
        return super().in_flight - self.head.held + len(self._running_from_table)

    @property
    def degraded_by(self) -> str | None:
        return self.head.samples.problem

    @property
    def held_problem(self) -> str | None:
        worker = self.head.held_worker
        if worker is not None and worker.problem is not None:
            return worker.problem
        if keys := self.held_keys:
            further = f". {len(keys):,} keys of this partition are held" if keys[1:] else ""
            return without_secrets(held_text(self.head.partition.name, for_broker(keys[0]))) + further
        return None

    def resume(self) -> None:
        super().resume()
        if self.head.held_worker is not None:
            self.head.held_worker.wake()

    def sample(self) -> list[str]:
        self.head.samples.begin_second()
        self.head.watch_force()
        return super().sample()


def _use_of_mark(prefetch: int, partition: PartitionContext) -> str | None:
    """Return what a partition does with the mark that keeps its order on a quorum queue when the prefetch falls."""
    if partition.has_default_prefetch:
        return "follow"
    return "leave" if prefetch > 1 else None


def held_reading_of(keys: list[HeldKey], now: datetime) -> HeldReading:
    """Return the gauges of held keys. The oldest of the `keys` is the first."""
    oldest = (now - keys[0].since).total_seconds() if keys else 0.0
    return HeldReading(len(keys), sum(each.messages for each in keys), max(oldest, 0.0))
