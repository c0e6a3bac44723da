"""Decides the outcome of a run: success, retry or dead letter."""

import logging
import shlex
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, ClassVar, Literal, TypeGuard
lazy from decimal import Decimal

import msgspec
from msgspec.structs import replace

from acemq.core.ack import Ack, Verdict
from acemq.core.clock import Clock, Duration, convert_durations
from acemq.core.faults import fault_id
from acemq.core.reasons import contains_error, flatten_errors, reason_text, with_dependency
from acemq.core.throttling import read_retry_after, wait_from
from acemq.engine.telemetry import own_traceback, text_of
from acemq.engine.telemetry.logs import place_of, traceback_text
from acemq.errors import (
    ChildDiedError,
    ConfigurationError,
    HandlerTimeoutError,
    SoftTimeoutError,
    ThrottledError,
    UnreadableResultError,
)
from acemq.jobs.limits import ERROR_LIMIT, JOB_RETRY, LONGEST_DELAY, TRACEBACK_LIMIT, cut
from acemq.jobs.tasks.context import CancelReason
from acemq.jobs.tasks.task import Task
from acemq.jobs.values import (
    Bury,
    DeadReason,
    FailureText,
    FencedId,
    GiveBack,
    JobOutcome,
    Retry,
    Snooze,
    Succeed,
)

log = logging.getLogger("acemq")

BUSY_DELAY = timedelta(seconds=5)
"""Delay of a job whose idempotency key is in use, or whose handler has released it."""
SHORTEST_UNASKED_HOLD = timedelta(seconds=1)
LONGEST_UNASKED_HOLD = timedelta(minutes=1)
"""A throttled failure without a time holds its group for the policy's wait. An hour of that would stop a tenant."""
_REQUESTS = {
    CancelReason.CANCELLED: "a request to cancel it",
    CancelReason.SHUTDOWN: "a request to stop with its worker",
    CancelReason.TIMEOUT: "a request to stop at its time limit",
    CancelReason.HEARTBEAT_LOST: "a request to stop for lack of heartbeats",
}


class Failure(msgspec.Struct, frozen=True):
    """How a failure is treated. `classify=` of a task returns one, or `None` for the usual rule."""

    kind: Literal["fatal", "transient", "throttled"]
    retry_after: timedelta | datetime | None = None

    FATAL: ClassVar[Failure]
    """The job is never retried."""
    TRANSIENT: ClassVar[Failure]
    """The job is retried by the task's policy."""

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(
            self, kind: Literal["fatal", "transient", "throttled"], retry_after: Duration | datetime | None = ...
        ) -> None: ...

    def __post_init__(self) -> None:
        if self.kind not in ("fatal", "transient", "throttled"):
            raise ConfigurationError(
                f"{self.kind!r} is not a kind of failure; use Failure.FATAL, Failure.TRANSIENT or Failure.throttled()"
            )
        if not isinstance(self.retry_after, datetime) or self.retry_after.tzinfo is None:
            convert_durations(self, "retry_after", zero=True, optional=True)

    @staticmethod
    def throttled(retry_after: Duration | Decimal | datetime | str | None = None) -> Failure:
        """Treat the error as a `ThrottledError` with this `retry_after`."""
        return Failure("throttled", read_retry_after(retry_after))


Failure.FATAL = Failure("fatal")
Failure.TRANSIENT = Failure("transient")


class Abandoned(msgspec.Struct, frozen=True):
    """Stands in for the result of a handler that still runs after its time to end."""


class GivenUp(msgspec.Struct, frozen=True):
    """The last error of a step that has used up its own retries."""

    error: Exception
    was_unanswered: bool
    """An earlier attempt of the step got no answer, and may have had its effect."""

    def is_in(self, raised: object) -> bool:
        return isinstance(raised, BaseException) and any(
            each is self.error for each in (raised, *flatten_errors(raised))
        )


def decide(
    job: FencedId,
    result: object,
    task: Task[..., object],
    attempt: int,
    cancelled: CancelReason | None,
    clock: Clock,
    *,
    is_resumable: bool = False,
    on_throttled: Callable[[timedelta], None] | None = None,
) -> JobOutcome | None:
    """Return what becomes of run number `attempt`. `None`: nothing is written, as the worker has lost the job.

    `result` is what the handler returned or raised, or `Abandoned`. `cancelled` is the first reason for which the
    library cancelled it. `is_resumable`: another run would repeat no work of this one. `on_throttled` gets the
    time for which a throttled failure holds its group.
    """
    if cancelled is CancelReason.LEASE_LOST:
        return None
    if isinstance(result, JobOutcome):
        return result  # its idempotency key or its saga has decided it
    if isinstance(result, Abandoned):
        return _abandoned(job, task, attempt, cancelled)
    if isinstance(result, Ack):
        if result.verdict in (Verdict.REJECT, Verdict.PARK):
            return Bury(job=job, reason=DeadReason.REJECTED, failure=describe(task, "rejected", result.reason))
        if result.verdict in (Verdict.IN_PROGRESS, Verdict.RELEASE):
            return Snooze(job=job, delay=min(result.delay or BUSY_DELAY, LONGEST_DELAY))
    elif not isinstance(result, BaseException):
        return _succeeded(job, cancelled)
    if isinstance(result, Ack) and result.verdict is not Verdict.RETRY:
        return _succeeded(job, cancelled)
    error = result.reason if isinstance(result, Ack) else result
    if isinstance(result, Ack) and result.delay:
        failure = Failure.TRANSIENT
    else:
        failure = classify(error, task)
    asked = min(wait_from(clock.now(), failure.retry_after), LONGEST_DELAY)
    if on_throttled is not None and failure.kind == "throttled":
        on_throttled(asked or _unasked_hold(task, attempt))
    if cancelled is CancelReason.CANCELLED:
        return Bury(job=job, reason=DeadReason.CANCELLED, failure=describe(task, "cancelled", error))
    if isinstance(error, BaseException) and contains_error(error, UnreadableResultError):
        return Bury(job=job, reason=DeadReason.UNREADABLE, failure=describe(task, "unreadable", error))
    if failure.kind == "fatal":
        return Bury(job=job, reason=DeadReason.FATAL, failure=describe(task, "fatal", error))
    if cancelled is CancelReason.SHUTDOWN:
        if is_resumable or task.defaults.retry_after_crash or task.defaults.retry.max_attempts != 1:
            return GiveBack(job=job)
        failure_text = describe(task, DeadReason.INTERRUPTED, error)
        return Bury(job=job, reason=DeadReason.INTERRUPTED, failure=failure_text, abandoned=True)
    if cancelled is CancelReason.HEARTBEAT_LOST and not task.defaults.retry_after_crash:
        return Bury(job=job, reason=DeadReason.ZOMBIE, failure=describe(task, "zombie", error))
    if cancelled is CancelReason.TIMEOUT:
        reason = DeadReason.TIMEOUT
        error = timeout_error(task, error)
    elif isinstance(error, BaseException) and contains_error(error, SoftTimeoutError):
        reason = DeadReason.TIMEOUT
    else:
        reason = DeadReason.THROTTLED if failure.kind == "throttled" else DeadReason.TRANSIENT
    if isinstance(result, Ack) and result.delay is not None:
        return _retry(job, task, attempt, result.delay, reason, describe(task, reason, error))
    outcome = _retry(job, task, attempt, None, reason, describe(task, reason, error))
    # A provider names its shortest wait. In place of the policy's, that would use up the attempts within seconds.
    if isinstance(outcome, Retry):
        return replace(outcome, delay=max(outcome.delay, _limited(asked, task)))
    return outcome


def is_sure_retry(outcome: JobOutcome | None, attempt: int, limit: int | None, time_left: timedelta | None) -> bool:
    """Whether the handler's reaction to an error can be put off, because another run will follow in time.

    Endless retries would put it off for ever, so they count as the default ones. A new jitter may double the delay.
    """
    if limit is None and time_left is None:
        limit = JOB_RETRY.max_attempts
    if not isinstance(outcome, Retry) or (limit is not None and attempt >= limit):
        return False
    return time_left is None or 2 * outcome.delay < time_left


def is_unreadable(outcome: JobOutcome | None) -> TypeGuard[Bury]:
    return isinstance(outcome, Bury) and outcome.reason is DeadReason.UNREADABLE


def timeout_error(task: Task[..., object], raised: object) -> HandlerTimeoutError:
    """Return the error of a run that was cancelled at its time limit. Its traceback shows where the handler was."""
    waited_in = raised.__traceback__ if isinstance(raised, BaseException) else None
    return HandlerTimeoutError(task.defaults.timeout).with_traceback(waited_in)


def _succeeded(job: FencedId, cancelled: CancelReason | None) -> Succeed:
    return Succeed(job=job, note="" if cancelled is None else f"ended by itself after {_REQUESTS[cancelled]}")


def _abandoned(job: FencedId, task: Task[..., object], attempt: int, cancelled: CancelReason | None) -> JobOutcome:
    reason = {CancelReason.CANCELLED: DeadReason.CANCELLED, CancelReason.HEARTBEAT_LOST: DeadReason.ZOMBIE}.get(
        cancelled or CancelReason.TIMEOUT, DeadReason.TIMEOUT
    )
    failure = describe(task, reason, "the handler ignored its cancellation, and may still run")
    if task.defaults.retry_after_crash and reason is not DeadReason.CANCELLED:
        return _retry(job, task, attempt, None, reason, failure)
    return Bury(job=job, reason=reason, failure=failure, abandoned=True)


def _unasked_hold(task: Task[..., object], attempt: int) -> timedelta:
    return min(max(task.defaults.retry.wait_after(attempt), SHORTEST_UNASKED_HOLD), LONGEST_UNASKED_HOLD)


def _limited(retry_after: timedelta, task: Task[..., object]) -> timedelta:
    if retry_after <= (longest := task.defaults.longest_retry_after):
        return retry_after
    log.warning("task %r waits %s instead of retry_after=%s; max_age= allows more", task.name, longest, retry_after)
    return longest


def _retry(
    job: FencedId,
    task: Task[..., object],
    attempt: int,
    asked: timedelta | None,
    reason: DeadReason,
    failure: FailureText,
) -> JobOutcome:
    policy = task.defaults.retry
    if policy.max_attempts is not None and attempt >= policy.max_attempts:
        return Bury(job=job, reason=reason, failure=failure)
    delay = min(policy.wait_after(attempt) if asked is None else asked, LONGEST_DELAY)
    return Retry(job=job, delay=policy.jittered(delay) if asked is None else delay, reason=reason, failure=failure)


# Classes of failures


def classify(error: BaseException | str | None, task: Task[..., object]) -> Failure:
    """Return what a failure means, by the task's own rule, then by the usual one."""
    if isinstance(error, Exception) and task.defaults.classify is not None:
        try:
            own = task.defaults.classify(error)
        except Exception as raised:
            shown = task.report.shown(raised)
            log.exception("classify= of task %r raised; the usual rule applies", task.name, exc_info=shown)
        else:
            if isinstance(own, Failure):
                return own
            if own is not None:
                log.error("classify= of task %r returned %r, and not a Failure; the usual rule applies", task.name, own)
    if not isinstance(error, BaseException):
        return Failure.TRANSIENT
    if contains_error(error, *task.fatal):
        return Failure.FATAL
    if contains_error(error, ChildDiedError) and not task.defaults.retry_after_crash:
        return Failure.FATAL  # its work may be half done, as after a crash of the worker
    for each in flatten_errors(error):
        if wait := _retry_after(each):
            return Failure.throttled(wait)
    return Failure.throttled() if contains_error(error, ThrottledError) else Failure.TRANSIENT


def _retry_after(error: BaseException) -> timedelta | datetime | None:
    """Return the wait that an error asks for, as the errors of many HTTP clients do."""
    asked: object = None
    with suppress(Exception):  # it may be a property that parses a header
        asked = getattr(error, "retry_after", None)
    wait = read_retry_after(asked)
    if wait is None and asked is not None:
        log.warning("retry_after=%r of %s is not a time; the task's policy applies", asked, type(error).__name__)
    return wait


# Texts


def describe(task: Task[..., object], reason: str, error: BaseException | str | None) -> FailureText:
    """Return a failure as text, which every store can keep."""
    if not isinstance(error, BaseException):
        text = reason_text(error and task.report.shown_text(text_of(error)))
        return FailureText(error_type="", text=cut(text, ERROR_LIMIT), fault=fault_id(task.name, reason, text=text))
    error = task.report.shown(error)
    kind = type(error).__qualname__
    trace = own_traceback(error)
    causes = sorted({_cause(each, task) for each in flatten_errors(error)})
    is_group = issubclass(type(error), BaseExceptionGroup)
    return FailureText(
        error_type=cut(kind, 255),
        text=cut(
            reason_text(error) if is_group else with_dependency(text_of(error).strip() or kind, error), ERROR_LIMIT
        ),
        traceback="" if trace is None else cut(traceback_text(error, trace), TRACEBACK_LIMIT),
        fault=fault_id(task.name, reason, *causes, text=""),
    )


def with_failed_steps(death: Bury, steps: Sequence[str]) -> Bury:
    """Add to the error of a dead workflow what a plain requeue cannot repair."""
    if death.failure is None:
        return death
    own = cut(death.failure.text, ERROR_LIMIT // 2)
    others = f" and {len(steps) - 1} more" if len(steps) > 1 else ""
    text = (
        f"{own}; a requeue does not repeat the failed step {steps[-1]!r}{others}, as the code has "
        f"gone on since. If that work is still needed, requeue with --repeat-step {shlex.quote(steps[-1])}, "
        f"or in Python with repeat_step={steps[-1]!r}"
    )
    return replace(death, failure=replace(death.failure, text=cut(text, ERROR_LIMIT)))


def _cause(error: BaseException, task: Task[..., object]) -> str:
    """Return the fault of one error. A group has that of its errors, in any number and order."""
    function = getattr(task.function, "func", task.function)  # The function may be a `partial`.
    package = str(getattr(function, "__module__", "")).partition(".")[0]
    return fault_id(type(error).__qualname__, place_of(error, package), text=text_of(error).strip())
