"""Reads the head queue of a partition up to an end mark, and keeps its stop marks unacknowledged."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta

from msgspec.structs import replace

from acemq.core.topology.names import head_queue_of
from acemq.core.transport import (
    Blocked,
    Delivery,
    LostBy,
    Settlement,
    Subscription,
    SubscriptionPhase,
    SubscriptionState,
    Verb,
)
from acemq.engine.consuming import Environment
from acemq.errors import AcemqError
from acemq.patterns.ordered.mark_queue import END_MARK, STOP_MARK, crashes_by, end_mark, settle_marks

MAX_PREFETCH = 65_535
_EMPTY_AFTER = timedelta(seconds=1)


class HeadReader:
    """Reads a head queue. Its subscription is exclusive, so it starts when the last reader has returned everything."""

    def __init__(
        self,
        partition: str,
        env: Environment,
        deliver: Callable[[Delivery], None],
        on_lost: Callable[[LostBy], None],
        on_stop_mark: Callable[[], None],
    ) -> None:
        self.is_complete = False
        """Whether it has reached an end mark, and so has all stop marks of earlier consumers."""
        self.stop_marks: list[Delivery] = []
        self._partition = partition
        self._name = head_queue_of(partition)
        self._env = env
        self._deliver, self._on_lost = deliver, on_lost
        self._on_stop_mark = on_stop_mark
        self._subscription: Subscription | None = None
        self._is_detached = self._has_lost = False
        self._delivered: list[Delivery] = []
        self._end_marks: asyncio.Queue[Delivery] = asyncio.Queue()

    @property
    def held(self) -> int:
        return 0 if self._subscription is None else max(self._subscription.state.held - len(self.stop_marks), 0)

    async def acknowledge(self, stop_marks: Sequence[Delivery]) -> None:
        await settle_marks(self._env, [each for each in stop_marks if each in self.stop_marks], Verb.ACCEPT)
        self.stop_marks = [each for each in self.stop_marks if each not in stop_marks]

    async def read_all(self, options: Mapping[str, object]) -> None:
        """Return when all messages in the queue have been delivered.

        A mark is sent through the queue, because the count of a queue without a leader is 0.
        """
        transport = self._env.transport
        if self._subscription is None:
            self._subscription = await transport.subscribe(
                self._name, self, prefetch=MAX_PREFETCH, exclusive=True, options=options
            )
        mark = end_mark(self._name)
        result = await self._env.producer.publish_copy(mark)
        # Only consuming may end the broker's alarm.
        if not (isinstance(result.error, Blocked) and await self._stays_empty(self._subscription)):
            if result.error is not None:
                raise result.error
            await self._read_until(mark.message_id)
        if not self.is_complete:
            await self.acknowledge(sorted(self.stop_marks, key=crashes_by)[1:])
            self.is_complete = True
            if self.stop_marks:
                self._on_stop_mark()

    async def _read_until(self, mark_id: str) -> None:
        while True:
            arrived = await self._end_marks.get()
            await self._env.transport.settle([Settlement(arrived, Verb.ACCEPT)])
            if arrived.message_id == mark_id:
                return

    async def _stays_empty(self, subscription: Subscription) -> bool:
        """Whether the leader of the queue finds no message for a while. The subscription has got them all then."""
        if subscription.state.phase is not SubscriptionPhase.ACTIVE:
            return False
        left = await self._env.transport.pull(self._name, most=1, wait=_EMPTY_AFTER)
        await self._env.transport.settle([Settlement(each, Verb.REQUEUE) for each in left])
        return not left

    def detach(self) -> Sequence[Delivery]:
        """Deliver nothing more. Return the deliveries, unless all of them are settled."""
        self._is_detached = True
        # The subscription to the partition may report a lost connection first. The subscription to the head queue then
        # counts no unacknowledged deliveries any more, although it has not called `lost` for them yet.
        is_cut_off = self._subscription is not None and self._subscription.state.phase is SubscriptionPhase.RECOVERING
        return self._delivered if self.held or self._has_lost or is_cut_off else ()

    async def close(self) -> None:
        if self._subscription is not None:
            with suppress(AcemqError):
                await self._subscription.close()

    # The methods of `Sink`

    def deliver(self, batch: Sequence[Delivery], /) -> None:
        if self._is_detached:
            return
        for each in batch:
            if STOP_MARK in each.headers:
                self.stop_marks.append(each)
                if self.is_complete:
                    self._on_stop_mark()
            elif END_MARK in each.headers:
                self._end_marks.put_nowait(each)
            else:
                # The delivery names the partition as its queue, so that it has the partition's dead-letter queue.
                self._delivered.append(replace(each, queue=self._partition))
                self._deliver(self._delivered[-1])

    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None:
        if not self._is_detached:
            self._has_lost = True
            self._on_lost(by)

    def changed(self, state: SubscriptionState, /) -> None:
        if state.phase is SubscriptionPhase.RECOVERING and not self._is_detached:
            self._on_lost(LostBy.CHANNEL)
