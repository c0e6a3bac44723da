"""The form of the marks in `{partition}.head`, and the ways to store a stop mark. `stop_marks` has their rule."""

import logging
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from datetime import timedelta
from math import inf
from typing import Protocol

from acemq.core import headers as h
from acemq.core.envelope import new_id
from acemq.core.topology import Topology
from acemq.core.topology.names import head_queue_of
from acemq.core.transport import AccessDenied, Delivery, Outgoing, Published, Settlement, Verb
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
        self._env, self._ensure = env, ensure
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
