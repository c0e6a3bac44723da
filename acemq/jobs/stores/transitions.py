"""Decides how jobs and circuit breakers change: retry, expiry, recovery, and the view of a pending job.

The functions are pure. The stores in memory and in a database only read their input and write their result. The Lua
of the Redis store follows the same rules, and names these functions.
"""

from collections.abc import Callable, Container, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Literal

import msgspec
from msgspec.structs import replace

from acemq.jobs.stores.signals import BUILT_IN_TASKS
from acemq.jobs.values import (
    BreakerReport,
    BreakerState,
    Bury,
    DeadReason,
    FailureText,
    GiveBack,
    JobRecord,
    JobView,
    Restart,
    Retry,
    Snooze,
    WorkerRecord,
    queue_rate_key,
    task_rate_key,
)
from acemq.jobs.values.limits import group_rate_key, throttle_key
from acemq.jobs.values.records import HoldCause

RECOVERY_DELAY_PER_ATTEMPT = timedelta(seconds=10)
MAX_RECOVERY_DELAY = timedelta(minutes=5)

# Jobs that are recovered together return in this many turns, each a fifth of the delay after the other.
RECOVERY_TURNS = 20
TURNS_PER_DELAY = 5

REASONS_BEFORE_START = (DeadReason.UNREADABLE, DeadReason.EXHAUSTED, DeadReason.EXPIRED)
"""The only reasons for which a worker can bury a job that it has fetched but not started."""

type SeriesOutcome = Literal["succeeded", "duplicate", "retried", "given_back", "snoozed", "dead"]

# Runs


class RunFacts(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The facts of a running job on which the end of its run depends."""

    attempt: int
    max_attempts: int | None
    age: timedelta
    """Time since `eligible_since`."""
    max_age: timedelta | None
    interruptions: int
    retry_after_crash: bool
    is_cancelled: bool

    @property
    def is_last_attempt(self) -> bool:
        return self.max_attempts is not None and self.attempt >= self.max_attempts

    def expires_within(self, delay: timedelta) -> bool:
        return self.max_age is not None and self.age + delay > self.max_age


class RunEnd(msgspec.Struct, frozen=True, gc=False):
    """The end of a run that has not succeeded. The job is pending again after `delay`, or dead for `reason`."""

    outcome: Literal["retried", "given_back", "snoozed", "dead", "lost"]
    """The outcome in the run's `AttemptRecord`."""
    reason: DeadReason | None = None
    failure: FailureText | None = None
    delay: timedelta | None = None
    """`None`: the job is dead."""
    view: JobView | None = None
    """The view of the job during the delay."""
    abandoned: bool = False
    note: str = ""
    """The text in the run's `AttemptRecord`, if it has no failure."""
    replaces: int | None = None
    """The fencing token of an `AttemptRecord` that is to be deleted."""
    clears_failure: bool = False
    restart: Restart | None = None

    @property
    def is_counted(self) -> bool:
        """Whether the run uses up an attempt."""
        return self.outcome not in ("given_back", "snoozed")

    @property
    def is_interruption(self) -> bool:
        return self.outcome == "given_back"

    @property
    def in_series(self) -> SeriesOutcome:
        if self.outcome == "lost":
            return "dead" if self.delay is None else "retried"
        if self.outcome == "snoozed" and self.failure is not None:
            return "retried"
        return self.outcome


def after_run(job: RunFacts, outcome: Retry | Snooze | GiveBack | Bury) -> RunEnd:
    """Decide whether a job runs again after the outcome that its worker has reported."""
    failure = outcome.failure if isinstance(outcome, Retry | Snooze) else None
    match outcome:
        case Bury():
            return RunEnd("dead", outcome.reason, outcome.failure, abandoned=outcome.abandoned)
        case _ if job.is_cancelled:
            return RunEnd("dead", DeadReason.CANCELLED, failure)
        case Retry() if job.is_last_attempt:
            return RunEnd("dead", outcome.reason, failure)
        case Retry() | Snooze(suspends=False) if job.expires_within(outcome.delay):
            return RunEnd("dead", DeadReason.EXPIRED, failure)
        case Retry():
            return RunEnd("retried", outcome.reason, failure, outcome.delay, JobView.RETRYING)
        case Snooze():
            view = JobView.SUSPENDED if outcome.suspends else JobView.BUSY
            return RunEnd(
                "snoozed",
                outcome.reason,
                failure,
                outcome.delay,
                view,
                note=outcome.note,
                replaces=outcome.replaces,
                clears_failure=outcome.clears_failure,
                restart=outcome.restart,
            )
        case GiveBack() if job.interruptions >= outcome.most:
            return RunEnd("dead", DeadReason.INTERRUPTED)
        case _:
            return RunEnd("given_back", delay=timedelta())


def after_lost_lease(job: RunFacts, place: int = 0) -> RunEnd:
    """Decide whether a job runs again after its lease has expired during a run.

    `place`: its position among the jobs of this recovery. If they returned together, one that kills its process would
    take the others with it at each attempt.
    """
    delay = min(RECOVERY_DELAY_PER_ATTEMPT * job.attempt, MAX_RECOVERY_DELAY)
    if not job.retry_after_crash:
        return RunEnd("lost", DeadReason.ZOMBIE)
    if job.is_cancelled:
        return RunEnd("lost", DeadReason.CANCELLED)
    if job.is_last_attempt:
        return RunEnd("lost", DeadReason.EXHAUSTED)
    if job.expires_within(delay):
        return RunEnd("lost", DeadReason.EXPIRED)
    return RunEnd("lost", delay=delay + delay / TURNS_PER_DELAY * (place % RECOVERY_TURNS), view=JobView.RETRYING)


# Circuit breakers


class StoredBreaker(msgspec.Struct, frozen=True, gc=False):
    """The circuit breaker of a task, with its counts."""

    task: str
    generation: int = 0
    probes: int = 1
    is_open: bool = False
    """Whether the breaker is open or half-open."""
    until: datetime | None = None
    forced_by: str | None = None
    window_since: datetime | None = None
    failures: int = 0
    ended: int = 0
    good: int = 0
    """Successes since it became half-open."""

    def is_half_open(self, now: datetime) -> bool:
        return self.is_open and self.until is not None and self.until <= now

    def holds_jobs(self, now: datetime) -> bool:
        return self.is_open and not self.is_half_open(now)

    def _state_name(self, now: datetime) -> Literal["closed", "open", "half_open"]:
        if self.is_half_open(now):
            return "half_open"
        return "open" if self.is_open else "closed"

    def state(self, now: datetime) -> BreakerState:
        return BreakerState(
            task=self.task,
            state=self._state_name(now),
            generation=self.generation,
            until=self.until if self.holds_jobs(now) else None,
            forced_by=self.forced_by,
        )

    def opened(self, until: datetime | None, by: str | None = None) -> StoredBreaker:
        return StoredBreaker(self.task, self.generation + 1, self.probes, is_open=True, until=until, forced_by=by)

    def closed(self) -> StoredBreaker:
        return StoredBreaker(self.task, self.generation, self.probes)


def breaker_after(breaker: StoredBreaker, report: BreakerReport, now: datetime) -> StoredBreaker:
    """Return the breaker after it has counted the runs of a report."""
    limits = report.breaker
    breaker = replace(breaker, probes=limits.probes)
    if report.generation != breaker.generation or breaker.holds_jobs(now):
        return breaker
    if breaker.is_open:
        if report.failed:
            return breaker.opened(now + limits.open_for)
        good = breaker.good + report.succeeded
        return breaker.closed() if good >= limits.successes else replace(breaker, good=good)
    if breaker.window_since is None or now - breaker.window_since >= limits.within:
        breaker = replace(breaker, window_since=now, failures=0, ended=0)
    failures = breaker.failures + report.failed
    ended = breaker.ended + report.failed + report.succeeded
    if failures >= limits.failures and failures >= limits.ratio * ended:
        return breaker.opened(now + limits.open_for)
    return replace(breaker, failures=failures, ended=ended)


def breaker_forced(breaker: StoredBreaker, open_: bool, by: str) -> StoredBreaker:
    """Return the breaker after an operator has opened or closed it. It is the same object if nothing changes."""
    if open_:
        if breaker.is_open and breaker.forced_by is not None:
            return breaker
        return breaker.opened(None, by)
    return breaker.closed() if breaker.is_open else breaker


# Pending jobs


class Surroundings(msgspec.Struct, frozen=True, kw_only=True):
    """The parts of a store that can keep a due job from running."""

    breakers: Mapping[str, StoredBreaker]
    held_until: Mapping[str, datetime]
    """The time until which each rate limit was last used up, or a throttled failure has held a group, by its key."""
    paused: Container[str]
    live_workers: Sequence[WorkerRecord]


def runnable_from(
    held_until: Mapping[str, datetime], queue: str, task: str, group: str | None, due: datetime
) -> datetime:
    """Return the due time of a job, or the end of the last hold by a rate limit if that is later."""
    return max(due, *(held_until.get(key, due) for key in _keys_of_holds(queue, task, group).values()))


def _keys_of_holds(queue: str, task: str, group: str | None) -> dict[HoldCause, str]:
    """A throttled failure comes first, because it also holds its group under the key of the group's rate."""
    return {
        "throttled": throttle_key(queue, group or ""),
        "group_rate": group_rate_key(queue, group or ""),
        "task_rate": task_rate_key(task),
        "queue_rate": queue_rate_key(queue),
    }


def with_view(
    job: JobRecord, stored: JobView | None, now: datetime, read_surroundings: Callable[[], Surroundings]
) -> JobRecord:
    """Add why a pending job does not run yet, and until when. Of several reasons, the first counts.

    `stored`: the reason that the job's row has. The surroundings are read only for a job that is due.
    """
    if stored is JobView.LOCKED or stored is JobView.WAITING:
        return replace(job, view=stored)
    if job.due_at > now:
        return replace(job, view=stored or JobView.DELAYED, until=job.due_at)
    around = read_surroundings()
    if (breaker := around.breakers.get(job.task)) is not None and breaker.holds_jobs(now):
        return replace(job, view=JobView.HELD, until=breaker.until, held_by="breaker")
    if (until := runnable_from(around.held_until, job.queue, job.task, job.group, job.due_at)) > now:
        keys = _keys_of_holds(job.queue, job.task, job.group)
        cause = next(cause for cause in keys if around.held_until.get(keys[cause]) == until)
        return replace(job, view=JobView.HELD, until=until, held_by=cause)
    if job.queue in around.paused:
        return replace(job, view=JobView.PAUSED)
    is_served = any(
        job.queue in worker.queues
        and (job.task in worker.tasks or job.task in BUILT_IN_TASKS)
        and job.node in ("", worker.node)
        for worker in around.live_workers
    )
    return replace(job, view=JobView.READY if is_served else JobView.UNSERVED)
