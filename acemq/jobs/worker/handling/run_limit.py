"""The time limit of one run."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from datetime import timedelta

from acemq.core.clock import Clock, Timer


class RunLimit:
    """Counts from its creation. It stands still while the run waits for something that is not the handler's work."""

    extra_seconds = 0.0
    """The pauses, and the time that a replay has spent on recorded timers."""
    _pauses = 0
    _paused_at = 0.0
    _is_postponed = False
    _on_timeout: Callable[[], None] | None = None
    _timer: Timer | None = None

    def __init__(self, clock: Clock, timeout: timedelta) -> None:
        self._clock = clock
        self._timeout = timeout
        self.began_at = clock.monotonic()

    @property
    def seconds_left(self) -> float:
        ends_at = self.began_at + (self._timeout.total_seconds() + self.extra_seconds)
        return ends_at - (self._paused_at if self._pauses else self._clock.monotonic())

    def watch(self, on_timeout: Callable[[], None]) -> None:
        self._on_timeout = on_timeout
        self._set_timer()

    def stop(self) -> None:
        self._on_timeout = None
        if self._timer is not None:
            self._set_timer()

    def extend(self, seconds: float) -> None:
        self.extra_seconds += seconds
        self._set_timer()

    @contextmanager
    def paused(self) -> Generator[None]:
        """The time in this block does not count. Such blocks may overlap."""
        if not self._pauses:
            self._paused_at = self._clock.monotonic()
        self._pauses += 1
        self._set_timer()
        try:
            yield
        finally:
            self._pauses -= 1
            if not self._pauses:
                self.extend(self._clock.monotonic() - self._paused_at)

    @contextmanager
    def postponed(self) -> Generator[None]:
        """The time in this block counts neither toward the limit nor toward the duration of the run."""
        entered_at = self._clock.monotonic()
        self._is_postponed = True
        self._set_timer()
        try:
            yield
        finally:
            self._is_postponed = False
            self.began_at += self._clock.monotonic() - entered_at
            self._set_timer()

    def _set_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if self._on_timeout is not None and not (self._pauses or self._is_postponed):
            self._timer = self._clock.call_later(self.seconds_left, self._on_timeout)
