"""Timers of the memory broker for leases, delays and expiry. Only the earliest one is set on an event loop."""

import asyncio
import itertools
import threading
from collections.abc import Callable, Iterator, Sequence
from enum import IntEnum
from functools import partial
from heapq import heapify, heappop, heappush
from math import inf
from weakref import WeakMethod

from acemq.core.clock import Clock, Timer
from acemq.transports.memory.queues import DELAYED, GONE, HELD, ClientLink, QueuedMessage

CLOCK_RESOLUTION_SECONDS = 1e-6
"""The resolution of `timedelta`. A timer may fire this much early, by the rounding of floats."""


class TimerKind(IntEnum):
    """Order of timers for the same instant: the lower kind first, then the lower position."""

    LEASE = 0
    DUE = 1
    EXPIRY = 2


class TimerQueue:
    """Timers of one broker, the earliest first. All methods except `_on_alarm` run under the broker's lock."""

    def __init__(self, clock: Clock, links: Sequence[ClientLink], wake: Callable[[], None]) -> None:
        self._clock = clock
        self._links = links
        self._wake = WeakMethod(
            wake
        )  # weak, so that a broker is freed with its last user and not by the garbage collector
        self._entries: list[tuple[float, TimerKind, int, int, QueuedMessage]] = []
        self._numbers = itertools.count()
        """Makes entries unique, so that messages are never compared."""
        self._prune_above = 1024
        self._armed_for = inf
        self._timer: Timer | None = None
        self._timer_thread = 0
        self._alarm_number = 0

    def add(self, at: float, rank: TimerKind, message: QueuedMessage) -> None:
        heappush(self._entries, (at, rank, message.position, next(self._numbers), message))
        if at < self._armed_for:
            self.arm()
        if len(self._entries) > self._prune_above:
            # Entries of settled messages are removed before they outnumber the live ones.
            self._entries = [entry for entry in self._entries if _is_live(entry[0], entry[1], entry[4])]
            heapify(self._entries)
            self._prune_above = 2 * len(self._entries) + 1024

    def pop_due(self) -> Iterator[tuple[TimerKind, QueuedMessage]]:
        """Yield what is due now, in order. That includes what becomes due while this runs."""
        while self._entries and self._entries[0][0] <= self._clock.monotonic() + CLOCK_RESOLUTION_SECONDS:
            at, rank, _, _, message = heappop(self._entries)
            if _is_live(at, rank, message):
                yield rank, message

    @property
    def is_overdue(self) -> bool:
        return bool(self._entries) and self._entries[0][0] <= self._clock.monotonic() + CLOCK_RESOLUTION_SECONDS

    def arm(self) -> None:
        """Set the timer for the earliest entry, on the running loop or on that of a connected client."""
        self.disarm()
        if not self._entries or not self._links:
            return  # without clients, the next one that connects arms it
        at = self._armed_for = self._entries[0][0]
        here = _running_loop()
        if any(link.loop is here for link in self._links):
            self._timer_thread = threading.get_ident()
            self._timer = self._clock.call_later(
                max(at - self._clock.monotonic(), 0.0), partial(self._on_alarm, self._alarm_number)
            )
        else:
            self._links[0].call(self._wake_broker)

    def disarm(self) -> None:
        self._alarm_number += 1
        self._armed_for = inf
        if self._timer is not None and self._timer_thread == threading.get_ident():
            self._timer.cancel()  # another thread's loop must not be touched from here; its alarm will be ignored
        self._timer = None

    def _on_alarm(self, alarm: int) -> None:
        if alarm == self._alarm_number:
            self._wake_broker()

    def _wake_broker(self) -> None:
        wake = self._wake()
        if wake is not None:
            wake()


def _is_live(at: float, rank: TimerKind, message: QueuedMessage) -> bool:
    match rank:
        case TimerKind.LEASE:
            return message.state is HELD and message.until == at
        case TimerKind.DUE:
            return message.state is DELAYED and message.until == at
        case TimerKind.EXPIRY:
            return message.state is not GONE


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None
