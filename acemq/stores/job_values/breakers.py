"""The circuit breaker of a task."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Literal

import msgspec

from acemq.clock import check_duration
from acemq.errors import ConfigurationError


class Breaker(msgspec.Struct, frozen=True, kw_only=True):
    """Limits of a task's circuit breaker, which all workers share.

    It opens after `failures` failed attempts within the time `within`, if they are at least `ratio` of those that
    ended. After `open_for`, `probes` jobs may run at once; `successes` of them close it again.
    """

    failures: int = 5
    within: timedelta = timedelta(minutes=1)
    ratio: float = 0.5
    open_for: timedelta = timedelta(seconds=30)
    probes: int = 1
    successes: int = 1

    def __post_init__(self) -> None:
        for name in ("failures", "probes", "successes"):
            if not isinstance(count := getattr(self, name), int) or not 0 < count < 2**31:
                raise ConfigurationError(f"{name}={count!r} must be 1 or more, and a whole number below 2**31")
        if not 0 < self.ratio <= 1:
            raise ConfigurationError(f"ratio={self.ratio} must be above 0 and at most 1")
        check_duration("within", self.within)
        check_duration("open_for", self.open_for)


class BreakerReport(msgspec.Struct, frozen=True, kw_only=True):
    """How runs of a task have ended since the worker's last report."""

    task: str
    breaker: Breaker
    generation: int
    """Generation of the breaker at the fetch. A report from before the last opening changes nothing."""
    failed: int = 0
    succeeded: int = 0


class BreakerState(msgspec.Struct, frozen=True, kw_only=True):
    """The circuit breaker of a task, as the store has it."""

    task: str
    state: Literal["closed", "open", "half_open"] = "closed"
    generation: int = 0
    """Grows with each opening."""
    until: datetime | None = None
    """When it becomes half-open. `None` while an operator keeps it open."""
    forced_by: str | None = None
