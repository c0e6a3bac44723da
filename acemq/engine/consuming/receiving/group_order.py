"""Keeps the order of each group of a queue with `ordered=True`, where the broker's other queues have no order.

Such a broker gives a group to one consumer at a time, but several of its messages at once.
"""

import logging
from collections.abc import Callable, Collection, Iterable
from datetime import timedelta
from functools import cached_property
from itertools import count
from math import inf
from typing import NamedTuple
from weakref import WeakKeyDictionary

from msgspec.structs import force_setattr

from acemq.core.headers import Headers
from acemq.core.transport import Delivery
from acemq.engine.consuming.environment import Environment
from acemq.engine.consuming.receiving.buffer import PrefetchBuffer

log = logging.getLogger("acemq")


class _FirstStart(NamedTuple):
    position: int
    at: float


class GroupOrder:
    """Lets one message of a group start at a time. A message keeps its turn while it waits for a retry."""

    def __init__(
        self,
        queue: str,
        env: Environment,
        buffer: PrefetchBuffer,
        unfinished: Callable[[], Iterable[Delivery]],
        *,
        in_place: bool,
    ) -> None:
        """`unfinished`: returns the deliveries that are being handled or settled.

        `in_place`: the consumer keeps the order by itself, as that of a partition does.
        """
        self._queue = queue
        self._env = env
        self._buffer = buffer
        self._unfinished = unfinished
        self._in_place = in_place
        self._started: WeakKeyDictionary[Delivery, _FirstStart] = WeakKeyDictionary()
        self._positions = count()

    @cached_property
    def applies(self) -> bool:
        """Whether the queue has such groups. Ask after the first delivery: only then does the transport know it."""
        transport = self._env.transport
        is_fifo = transport.capabilities_of("queue", self._queue).ordering == "fifo"
        return is_fifo and transport.capabilities.ordering == "none" and not self._in_place

    def advance(self) -> bool:
        """Put the first delivery whose group is free at the front of the buffer. False: there is none."""
        ready = self._buffer.ready
        busy = {each.ordering_key for each in self._unfinished()}
        first = next((each for each in ready if each.ordering_key not in busy), None)
        if first is None:
            return False
        if first is not ready[0]:
            self._buffer.remove((first,))
            ready.appendleft(first)
        self._started.setdefault(first, _FirstStart(next(self._positions), self._env.clock.monotonic()))
        return True

    def can_wait(self, delivery: Delivery, delay: timedelta) -> bool:
        """Whether a failed message can wait in its place. Otherwise its attempts would be lost with its lease."""
        limit = self._env.transport.capabilities_of("queue", self._queue).hold_limit
        waited = timedelta(seconds=self._env.clock.monotonic() - self._started[delivery].at)
        if limit is None or waited + delay <= limit * 0.9:
            return True
        log.warning(
            "message %s of %s cannot wait in its place for longer than %s; later messages of its group %r pass it",
            delivery.message_id, self._queue, limit, delivery.ordering_key,
        )  # fmt: skip
        return False

    def behind(self, delivery: Delivery) -> list[Delivery]:
        """Return the prefetched deliveries that wait as long as this one."""
        return [each for each in self._buffer.ready if each.ordering_key == delivery.ordering_key]

    def put_back(self, delivery: Delivery, headers: Headers) -> None:
        """Return a failed message to its place in the buffer, with the headers of its next attempt."""
        force_setattr(delivery, "headers", headers)  # its lease and its subscription know it by its identity
        self.restore((delivery,))

    def restore(self, deliveries: Collection[Delivery]) -> None:
        """Return deliveries that have had their turn to their places in the buffer."""
        if deliveries:
            waiting = sorted((*deliveries, *self._buffer.ready), key=self._position_of)
            self._buffer.ready.clear()
            self._buffer.add(waiting)

    def _position_of(self, delivery: Delivery) -> float:
        return inf if (start := self._started.get(delivery)) is None else start.position
