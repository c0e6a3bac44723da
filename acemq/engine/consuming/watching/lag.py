"""Measures for how long the oldest message of a queue has waited. No broker tells that.

The time in a message is not enough. A delayed message, a retry and a late step of a pipeline all look old, and have
not waited for this consumer. So the meter keeps one instant for the queue, or for each of its priority lanes. No
message that is still in the broker has become ready before it. Two facts move it forward:

- A delivery arrives that was sent later. A queue keeps its order, so the messages behind it are younger.
- The consumer is idle, or the broker has hardly any ready message.

The broker is asked only when that instant is some seconds old, and the handling of a message pays nothing.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from math import inf

import msgspec

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.transport import Delivery

CAUGHT_UP_SECONDS = 5
"""A consumer is not behind if it has handled more within this time than the broker has ready."""


class _Backlog(msgspec.Struct):
    since: float
    ready: int = 0
    """Number of ready messages at the broker. It is 0 unless the consumer is behind."""
    next_count: float = -inf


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
        self._idle_at: float | None = None
        self._backlogs: dict[str, _Backlog] = {}
        self._waiting: dict[Delivery, float] = {}
        self._running: dict[Delivery, float] = {}
        self._runs = deque[int](maxlen=CAUGHT_UP_SECONDS)

    @property
    def seconds(self) -> float:
        return max(self.waited, self.ran)

    def sample(
        self, newest: Mapping[str, Delivery | None], waiting: Iterable[Delivery], running: Iterable[Delivery], runs: int
    ) -> list[str]:
        """Since the last sample, `newest` has arrived from each queue, and `runs` have ended.

        Returns the queues whose ready messages the caller should count, and pass to `note_ready`.
        """
        now = self._clock.monotonic()
        heads = dict[str, float]()
        to_count = list[str]()
        for queue, delivery in newest.items():
            backlog = self._advance(queue, None if delivery is None else self._sent_at(delivery, now), now)
            if now - backlog.since < CAUGHT_UP_SECONDS:
                backlog.ready = 0
            elif now >= backlog.next_count:
                backlog.next_count = inf
                to_count.append(queue)
            if backlog.ready:
                heads[queue] = backlog.since
        self._waiting = {each: self._waiting.get(each, heads.get(each.queue, now)) for each in waiting}
        self._running = {each: self._running.get(each, now) for each in running}
        self.backlog = sum(each.ready for each in self._backlogs.values())
        self.waited = now - min((now, *heads.values(), *self._waiting.values()))
        self.ran = now - min(self._running.values(), default=now)
        self._runs.append(runs)
        return to_count

    def note_ready(self, queue: str, ready: int | None) -> None:
        """Note the broker's count of ready messages. `None`: it has not answered."""
        if (backlog := self._backlogs.get(queue)) is None:
            return  # the consumer has become idle meanwhile
        now = self._clock.monotonic()
        backlog.next_count = now + CAUGHT_UP_SECONDS
        if ready is not None and ready > sum(self._runs):
            backlog.ready = ready
        elif ready is not None:
            backlog.ready = 0
            backlog.since = now

    def note_idle(self) -> None:
        self._reset(self._clock.monotonic())

    def note_standby(self) -> None:
        """Another consumer has the messages. How old they are shows when this one takes over."""
        self._reset(None)

    def _reset(self, idle_at: float | None) -> None:
        self.backlog = 0
        self.waited = 0.0
        self.ran = 0.0
        self._idle_at = idle_at
        self._backlogs = {}
        self._waiting = {}
        self._running = {}
        self._runs.clear()

    def _advance(self, queue: str, sent: float | None, now: float) -> _Backlog:
        backlog = self._backlogs.get(queue)
        known = (sent, self._idle_at if backlog is None else backlog.since)
        since = max((each for each in known if each is not None), default=now)
        backlog = self._backlogs.setdefault(queue, _Backlog(since))
        backlog.since = since
        return backlog

    def _sent_at(self, delivery: Delivery, now: float) -> float | None:
        """Return the latest instant at which the message is known not to have been ready yet."""
        stamps = [(h.integer(delivery.headers.get(name)) or 0) / 1000 for name in (h.FIRST_SEEN, h.DUE_AT)]
        sent = max(*stamps, 0 if delivery.enqueued_at is None else delivery.enqueued_at.timestamp())
        return now - max(self._clock.now().timestamp() - sent, 0) if sent > 0 else None
