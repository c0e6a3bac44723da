"""The marks in `{partition}.head`: their form, and how they are stored and read. `stop_marks` has their rule."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from math import inf
from typing import Protocol

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.envelope import new_id
from acemq.core.topology import Topology
from acemq.core.topology.names import head_queue_of
from acemq.core.transport import (
    AccessDenied,
    Blocked,
    Delivery,
    LostBy,
    Outgoing,
    Published,
    Settlement,
    Subscription,
    SubscriptionPhase,
    SubscriptionState,
    Verb,
)
from acemq.engine.consuming import Environment
from acemq.errors import AcemqError, AuthenticationError, ConfigurationError

log = logging.getLogger("acemq")

END_MARK = "x-acemq-end-of-head"
STOP_MARK = "x-acemq-orderly-stop"
"""Header of a stop mark. That also has `END_MARK`, so that versions that do not know it drop the message."""
_CRASHES = "x-acemq-crashes"
"""The number of a stop mark at its first delivery. Up to 0.8, a mark has none."""
_PULL_WAIT = timedelta(seconds=1)
"""Without a wait, SQS asks only some of its servers."""

MAX_PREFETCH = 65_535
_EMPTY_AFTER = timedelta(seconds=1)

type Ensure = Callable[[Topology], Awaitable[object]]


def end_mark(queue: str, headers: Mapping[str, int] = frozendict()) -> Outgoing:
    return Outgoing(
        exchange="", routing_key=queue, body=b"", headers={END_MARK: True, **headers}, message_id=new_id(),
        content_type=None, is_copy=True,
    )  # fmt: skip


def stop_mark(queue: str, crashes: int) -> Outgoing:
    return end_mark(queue, {STOP_MARK: True, _CRASHES: crashes})


def crashes_by(mark: Delivery) -> float:
    """Return the number of a stop mark. If its queue counts no deliveries, only the first one says anything."""
    if mark.deliveries is None and mark.redelivered:
        return inf
    return max((h.integer(mark.headers.get(_CRASHES)) or 0) + (mark.deliveries or 1) - 1, 0)


async def settle_marks(env: Environment, marks: Sequence[Delivery], verb: Verb) -> None:
    if marks:
        with suppress(AcemqError):  # The next reader gets them.
            await env.transport.settle([Settlement(each, verb) for each in marks])


class MarkQueue(Protocol):
    """Stores the stop mark of one partition. No method raises an error of the broker."""

    @property
    def name(self) -> str: ...

    @property
    def is_pulled(self) -> bool:
        """Whether a process that has lost the partition could read the mark, which would count as a crash."""
        ...

    async def read(self) -> float | None:
        """Return the lowest number of the marks, which is infinite without one. `None`: that is not known yet."""

    async def replace(self, crashes: int) -> bool:
        """Leave a mark from which the next consumer reads this number. Return whether it is stored."""
        ...

    async def drop(self) -> None: ...


class PulledMarks:
    """The marks of a partition that has no other use for a head queue. They wait there, as a lease would hide them."""

    is_pulled = True

    def __init__(self, partition: str, env: Environment, ensure: Ensure) -> None:
        self.name = head_queue_of(partition)
        self._env = env
        self._ensure = ensure
        self._has_marks = False
        # On Kafka, a mark would need a topic and a group of its own.
        self._is_usable = env.transport.capabilities.shares_messages

    async def _pull(self) -> Sequence[Delivery]:
        return await self._env.transport.pull(self.name, most=10, wait=_PULL_WAIT)

    async def read(self) -> float | None:
        transport = self._env.transport
        try:
            if not (self._is_usable and await transport.exists(self.name)):
                return inf
            marks = await self._pull()
            if not marks and (await transport.depth(self.name)).held:
                return None  # A process has died while it read the mark, which returns at the end of its lease.
        except AcemqError as error:
            return None if self._may_pass(error) else inf
        self._has_marks = bool(marks)
        await settle_marks(self._env, marks, Verb.REQUEUE)
        return min(map(crashes_by, marks), default=inf)

    async def replace(self, crashes: int) -> bool:
        if not self._is_usable:
            return False
        try:
            await self._ensure(Topology().queue(self.name))
            earlier = await self._pull() if self._has_marks else ()
        except AcemqError as error:
            self._may_pass(error)
            return False
        self._has_marks = True
        result = await self._env.producer.publish_copy(stop_mark(self.name, crashes))
        is_stored = result.outcome is Published.ROUTED
        await settle_marks(self._env, earlier, Verb.ACCEPT if is_stored else Verb.REQUEUE)
        return is_stored

    async def drop(self) -> None:
        self._has_marks = False
        with suppress(AcemqError):
            await settle_marks(self._env, await self._pull(), Verb.ACCEPT)

    def _may_pass(self, error: AcemqError) -> bool:
        """Whether the cause of an error is temporary. If not, the partition continues without marks."""
        if isinstance(error, AccessDenied | AuthenticationError | ConfigurationError):
            log.warning("%s cannot be used, so restarts of its partition can count as crashes: %s", self.name, error)
            self._is_usable = False
        return self._is_usable


class HeadReader:
    """Reads the head queue of a partition up to an end mark, and keeps its stop marks unacknowledged.

    Its subscription is exclusive, so it starts when the last reader has returned everything.
    """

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
        self._deliver = deliver
        self._on_lost = on_lost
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
