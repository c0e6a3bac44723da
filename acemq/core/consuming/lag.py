"""Measures for how long the oldest message of a queue has waited. No broker tells that.

The time in a message is not enough. A delayed message, a retry and a late step of a pipeline all look old, and have
not waited for this consumer. So the meter keeps one instant, before which no message that is still in the broker has
become ready. Two facts move it forward:

- A delivery arrives that was sent later. A queue keeps its order, so the messages behind it are younger.
- The consumer is idle, or the broker has hardly any ready message.

The broker is asked only when that instant is some seconds old, and the handling of a message pays nothing.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from math import inf

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.transport import Delivery

CAUGHT_UP_SECONDS = 5
"""A consumer is not behind if it has handled more within this time than the broker has ready."""


class LagMeter:
    """The lag of one consumer, from a sample each second. All instants are of the monotonic clock."""

    def __init__(self, clock: Clock) -> None:
        self.backlog = 0
        """Ready messages by which the consumer is behind."""
        self.waited = 0.0
        """Seconds for which the oldest message has waited for a handler, in the broker and here."""
        self.ran = 0.0
        """Seconds for which the oldest handler without a time limit has run."""
        self._clock = clock
        self._ready_since: float | None = None
        self._next_count = -inf
        self._waiting: dict[Delivery, float] = {}
        self._running: dict[Delivery, float] = {}
        self._runs = deque[int](maxlen=CAUGHT_UP_SECONDS)

    @property
    def seconds(self) -> float:
        return max(self.waited, self.ran)

    def sample(
        self, newest: Delivery | None, waiting: Iterable[Delivery], running: Iterable[Delivery], runs: int
    ) -> bool:
        """`newest` has arrived, and `runs` have ended, since the last sample.

        Returns whether the caller should count the ready messages, and pass their number to `note_ready`.
        """
        now = self._clock.monotonic()
        sent = None if newest is None else self._sent_at(newest, now)
        since = self._ready_since = max((each for each in (sent, self._ready_since) if each is not None), default=now)
        if is_recent := now - since < CAUGHT_UP_SECONDS:
            self.backlog = 0
        head = since if self.backlog else now
        self._waiting = {each: self._waiting.get(each, head) for each in waiting}
        self._running = {each: self._running.get(each, now) for each in running}
        self.waited = now - min((head, *self._waiting.values()))
        self.ran = now - min(self._running.values(), default=now)
        self._runs.append(runs)
        if is_recent or now < self._next_count:
            return False
        self._next_count = inf
        return True

    def note_ready(self, ready: int | None) -> None:
        """`None`: the broker has not answered."""
        self._next_count = self._clock.monotonic() + CAUGHT_UP_SECONDS
        if ready is not None and ready > sum(self._runs):
            self.backlog = ready
        elif ready is not None:
            self.backlog, self._ready_since = 0, self._clock.monotonic()

    def note_idle(self) -> None:
        self._reset(self._clock.monotonic())

    def note_standby(self) -> None:
        """Another consumer has the messages. How old they are shows when this one takes over."""
        self._reset(None)

    def _reset(self, ready_since: float | None) -> None:
        self.backlog, self.waited, self.ran, self._ready_since = 0, 0.0, 0.0, ready_since
        self._waiting, self._running = {}, {}
        self._runs.clear()

    def _sent_at(self, delivery: Delivery, now: float) -> float | None:
        """Return the latest instant at which the message is known not to have been ready yet."""
        stamps = [(h.integer(delivery.headers.get(name)) or 0) / 1000 for name in (h.FIRST_SEEN, h.DUE_AT)]
        sent = max(*stamps, 0 if delivery.enqueued_at is None else delivery.enqueued_at.timestamp())
        return now - max(self._clock.now().timestamp() - sent, 0) if sent > 0 else None
