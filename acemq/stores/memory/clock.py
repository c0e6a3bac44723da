"""The default clock of the stores in memory. A program makes its stores before a test makes its harness."""

from collections.abc import Callable, Generator
from contextlib import contextmanager
from datetime import datetime

from acemq.core.clock import SYSTEM, Clock, Timer


class FollowingClock:
    """The clock of the newest open harness, or else that of the system."""

    def __init__(self) -> None:
        self._clocks: list[Clock] = [SYSTEM]
        self._offset = 0.0

    def now(self) -> datetime:
        return self._clocks[-1].now()

    def monotonic(self) -> float:
        return self._clocks[-1].monotonic() + self._offset

    def call_later(self, delay: float, call: Callable[[], None]) -> Timer:
        return self._clocks[-1].call_later(delay, call)

    @contextmanager
    def following(self, clock: Clock) -> Generator[None]:
        self._switch([*self._clocks, clock])
        try:
            yield
        finally:
            self._switch([each for each in self._clocks if each is not clock])

    def _switch(self, clocks: list[Clock]) -> None:
        # A store outlives a harness, so its seconds must not jump.
        self._offset = self.monotonic() - clocks[-1].monotonic()
        self._clocks = clocks


DEFAULT_CLOCK = FollowingClock()
