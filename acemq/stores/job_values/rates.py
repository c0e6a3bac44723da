"""Rate limits of tasks and queues."""

from __future__ import annotations

from datetime import timedelta

import msgspec

from acemq.clock import check_duration
from acemq.errors import ConfigurationError

MAX_STARTS_PER_PERIOD = 1_000_000
"""A store remembers each start of the last period."""
SHORTEST_PERIOD, LONGEST_PERIOD = timedelta(milliseconds=1), timedelta(days=366)


class Rate(msgspec.Struct, frozen=True):
    """A rate limit: all workers together start at most `starts` jobs in any period of the length `per`."""

    starts: int
    per: timedelta

    def __post_init__(self) -> None:
        if type(self.starts) is not int or not 0 < self.starts <= MAX_STARTS_PER_PERIOD:
            advice = "; to start no jobs, pause the queue" if self.starts == 0 else ""
            raise ConfigurationError(
                f"starts={self.starts!r} of a rate must be a whole number from 1 to {MAX_STARTS_PER_PERIOD:,}{advice}"
            )
        if not SHORTEST_PERIOD <= check_duration("per", self.per) <= LONGEST_PERIOD:
            raise ConfigurationError(f"per={self.per} of a rate must be from 1 ms to {LONGEST_PERIOD.days} days")

    def __str__(self) -> str:
        return f"{self.starts} per {self.per.total_seconds():.10g} s"


class RateLimit(msgspec.Struct, frozen=True):
    """A rate, and the key under which a store counts its starts. A task and its aliases have one key."""

    key: str
    rate: Rate


def task_rate_key(task: str) -> str:
    return f"task:{task}"


def queue_rate_key(queue: str) -> str:
    return f"queue:{queue}"
