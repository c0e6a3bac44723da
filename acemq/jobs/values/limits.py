"""The limits under which jobs start and are kept: rates, costs, breakers, retention, a store's capabilities."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Literal

import msgspec
from msgspec.structs import force_setattr

from acemq.core.clock import Duration, convert_durations
from acemq.errors import ConfigurationError
from acemq.jobs.values.job import GROUP_HEADER

MAX_RATE = 2_000_000_000
"""The largest `starts` of a rate, and the largest cost of a job."""
SHORTEST_PERIOD = timedelta(milliseconds=1)
LONGEST_PERIOD = timedelta(days=366)
LONGEST_RETENTION = timedelta(days=36_530)
CANCELLED_RETENTION = timedelta(days=30)
_NOT_GIVEN: Any = msgspec.UNSET
COST_HEADER = "acemq-cost"
GROUP_RATE_HEADER = "acemq-group-rate"
"""Replaces the `group_rate` of the task. `1000/60.0` is a rate of 1,000 in 60 seconds."""
ENDED_HOLD_KEPT = timedelta(hours=1)
"""A store remembers the hold of a group so long after its end, because the lag of its jobs counts from there."""
LONGEST_EXCESS = timedelta(days=1)
"""One job takes at most so long of a rate, or one period if that is longer."""
LONGEST_LEAD = timedelta(days=1)
"""A start or a lease that lies further ahead is from a clock that has been set back since, and does not count."""


class Rate(msgspec.Struct, frozen=True):
    """A rate limit: all workers together start at most `starts` jobs in any period of the length `per`.

    Under the `rate` or `group_rate` of a task, a job counts as many starts as its `cost`. The rate of a task covers its
    aliases and all queues. Held jobs that were stored under an alias show as `ready`, and count as lag.
    """

    starts: int
    per: timedelta

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(self, starts: int, per: Duration) -> None: ...

    def __post_init__(self) -> None:
        if type(self.starts) is not int or not 0 < self.starts <= MAX_RATE:
            advice = "; to start no jobs, pause the queue" if self.starts == 0 else ""
            raise ConfigurationError(
                f"starts={self.starts!r} of a rate must be a whole number from 1 to {MAX_RATE:,}{advice}"
            )
        convert_durations(self, "per")
        if not SHORTEST_PERIOD <= self.per <= LONGEST_PERIOD:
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


class Breaker(msgspec.Struct, frozen=True, kw_only=True):
    """Limits of a task's circuit breaker, which all workers share.

    The breaker opens when `failures` attempts have failed within the time `within`, and these are at least the share
    `ratio` of all ended attempts. After `open_for`, it lets `probes` jobs run at a time. It closes again when
    `successes` of them have succeeded.
    """

    failures: int = 5
    within: timedelta = timedelta(minutes=1)
    ratio: float = 0.5
    open_for: timedelta = timedelta(seconds=30)
    probes: int = 1
    successes: int = 1

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(
            self,
            *,
            failures: int = ...,
            within: Duration = ...,
            ratio: float = ...,
            open_for: Duration = ...,
            probes: int = ...,
            successes: int = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        for name in ("failures", "probes", "successes"):
            if not isinstance(count := getattr(self, name), int) or not 0 < count < 2**31:
                raise ConfigurationError(f"{name}={count!r} must be 1 or more, and a whole number below 2**31")
        if not 0 < self.ratio <= 1:
            raise ConfigurationError(f"ratio={self.ratio} must be above 0 and at most 1")
        convert_durations(self, "within", "open_for")


class BreakerReport(msgspec.Struct, frozen=True, kw_only=True):
    """The outcomes of the runs of a task since the worker's last report."""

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
    """The time at which the breaker becomes half-open. `None` while an operator keeps it open."""
    forced_by: str | None = None


class Retention(msgspec.Struct, frozen=True, kw_only=True):
    """How long ended jobs and records about them are kept. `None` keeps them for ever.

    Without `dead=`, failed jobs stay until they are requeued or purged. Cancelled and compensated ones are deleted
    after 30 days, or after `done` if that is longer, with the jobs that are dead because of them.

    `dead` applies to all dead jobs, and must be at least as long as `done`. Unfinished jobs and half done sagas are
    never deleted.
    """

    done: timedelta | None = timedelta(days=7)
    dead: timedelta | None = _NOT_GIVEN
    audit: timedelta | None = timedelta(days=90)
    series: timedelta | None = timedelta(days=8)
    occurrences: timedelta | None = timedelta(days=90)
    every: timedelta = timedelta(minutes=10)
    cancelled: timedelta | None = None
    """For stores: the time of cancelled and compensated jobs, if `dead=` was not given. `dead` is then `None`."""

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(
            self,
            *,
            done: Duration | None = ...,
            dead: Duration | None = ...,
            audit: Duration | None = ...,
            series: Duration | None = ...,
            occurrences: Duration | None = ...,
            every: Duration = ...,
        ) -> None: ...

    def __post_init__(self) -> None:
        is_dead_given = self.dead is not _NOT_GIVEN
        if not is_dead_given:
            force_setattr(self, "dead", None)
        for name in ("done", "dead", "cancelled", "audit", "series", "occurrences"):
            convert_durations(self, name, optional=True)
            kept = getattr(self, name)
            if kept is not None and kept > LONGEST_RETENTION:
                raise ConfigurationError(f"{name}={kept} must be at most 100 years; None keeps rows for ever")
        convert_durations(self, "every")
        if not is_dead_given:
            if self.cancelled is not None:
                raise ConfigurationError("cancelled= is not an option; give dead=, which applies to all dead jobs")
            force_setattr(self, "cancelled", self.done and max(self.done, CANCELLED_RETENTION))
        if self.dead is not None and (self.done is None or self.dead < self.done):
            raise ConfigurationError(f"dead={self.dead} must not be shorter than done={self.done}; set both")


class Purged(msgspec.Struct, frozen=True, kw_only=True):
    """How many rows one call of `purge_expired` has deleted."""

    done: int = 0
    dead: int = 0
    keys: int = 0
    other: int = 0
    is_cut_short: bool = False
    """The store has stopped at a limit of its own, and has more to delete."""

    @property
    def total(self) -> int:
        return self.done + self.dead + self.keys + self.other


MAX_ENTRY_BYTES = 65_536
"""Every store keeps a result or journal entry of this size. Signals and acemq's own entries stay within it."""
MAX_RESULT_BYTES = 1_000_000
"""`max_result` of acemq's own stores."""


class JobStoreCapabilities(msgspec.Struct, frozen=True, kw_only=True):
    """The abilities and limits of a job store."""

    durable: bool
    """Accepted jobs survive the death of every process."""
    shared: bool
    """Several processes may use the store at once."""
    transactional: bool
    """Jobs can be enqueued and finished in the caller's transaction."""
    push: bool
    """The store notifies workers in other processes without polling."""
    starts_at_fetch: bool = False
    """A fetch with a `StartPermit` may start its jobs. The store has `undo_starts`."""
    max_active: int | None = None
    """Most jobs that are pending, fetched or running. Beyond it, `insert` raises `StoreFullError`."""
    max_payload: int = 1_000_000
    """Most bytes of arguments and headers. Beyond it, `insert` raises `JobRefusedError`."""
    max_result: int = MAX_ENTRY_BYTES
    """Most bytes of the result of a task or step. Base64 makes one that is not text a third longer than that."""


# The cost of a job and the rate of its group. Both are headers, and a damaged one counts as missing.


class GroupLimit(msgspec.Struct, frozen=True):
    """The group of a job, and the rate under which the job starts."""

    group: str
    rate: Rate


def group_rate_key(queue: str, group: str) -> str:
    return f"group:{queue} {group}"


def throttle_key(queue: str, group: str) -> str:
    """Return the key of the group's hold after a throttled failure. It only tells readers the cause."""
    return f"throttled:{queue} {group}"


def rate_headers(cost: int, group_rate: Rate | None) -> dict[str, str]:
    """Return the headers that store these options of a call."""
    headers = {} if cost == 1 else {COST_HEADER: str(cost)}
    if group_rate is not None:
        headers[GROUP_RATE_HEADER] = f"{group_rate.starts}/{group_rate.per.total_seconds()}"
    return headers


def cost_of(headers: Mapping[str, str]) -> int:
    try:
        cost = int(headers.get(COST_HEADER, 1))
    except ValueError:
        return 1
    return cost if 0 < cost <= MAX_RATE else 1


def own_group_rate(headers: Mapping[str, str]) -> Rate | None:
    """Return the rate that the call has given in place of its task's."""
    return _parse_rate(headers[GROUP_RATE_HEADER]) if GROUP_RATE_HEADER in headers else None


def group_limit_of(headers: Mapping[str, str], of_task: Rate | None) -> GroupLimit | None:
    """Only a job with a group has a limit, and only while its task has a `group_rate`."""
    if of_task is None or not (group := headers.get(GROUP_HEADER)):
        return None
    return GroupLimit(group, own_group_rate(headers) or of_task)


def largest_cost(rate: Rate) -> int:
    longest, period = (each // timedelta.resolution for each in (max(LONGEST_EXCESS, rate.per), rate.per))
    return rate.starts * longest // period  # A `timedelta` could not hold this product.


def time_for_excess(rate: Rate, excess: int) -> timedelta:
    """Return how much longer a rate holds its jobs, after the last one has cost so much more than was left.

    It is at most a day or one period. The program that has enqueued the job may have declared a higher rate, or none.
    """
    longest = max(LONGEST_EXCESS, rate.per)
    return timedelta(seconds=min(rate.per.total_seconds() * excess / rate.starts, longest.total_seconds()))


@lru_cache(maxsize=256)
def _parse_rate(text: str) -> Rate | None:
    starts, _, seconds = text.partition("/")
    try:
        return Rate(int(starts), float(seconds))
    except ValueError, ConfigurationError:
        return None
