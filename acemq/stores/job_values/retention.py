"""How long a store keeps what has ended."""

from __future__ import annotations

from datetime import timedelta

import msgspec

from acemq.clock import check_duration
from acemq.errors import ConfigurationError

LONGEST_RETENTION = timedelta(days=36_530)


class Retention(msgspec.Struct, frozen=True, kw_only=True):
    """How long ended jobs and records about them are kept."""

    done: timedelta | None = timedelta(days=7)
    dead: timedelta | None = timedelta(days=30)
    audit: timedelta | None = timedelta(days=90)
    series: timedelta | None = timedelta(days=8)
    occurrences: timedelta | None = timedelta(days=90)
    every: timedelta = timedelta(minutes=10)

    def __post_init__(self) -> None:
        for name in ("done", "dead", "audit", "series", "occurrences"):
            kept = getattr(self, name)
            if kept is not None and check_duration(name, kept) > LONGEST_RETENTION:
                raise ConfigurationError(f"{name}={kept} must be at most 100 years; None keeps rows for ever")
        check_duration("every", self.every)
        if self.dead is not None and (self.done is None or self.dead < self.done):
            raise ConfigurationError(f"dead={self.dead} must not be shorter than done={self.done}; set both")


class Purged(msgspec.Struct, frozen=True, kw_only=True):
    """How many rows one step of the retention has deleted."""

    done: int = 0
    dead: int = 0
    keys: int = 0
    other: int = 0
    is_cut_short: bool = False
    """The store has stopped at a limit of its own, and has more to delete."""

    @property
    def total(self) -> int:
        return self.done + self.dead + self.keys + self.other
