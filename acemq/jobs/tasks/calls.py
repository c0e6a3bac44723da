"""A call of a task, with the options from which its job is made."""

from collections.abc import Callable, Iterable, Mapping
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

import msgspec
from msgspec.structs import force_setattr, replace

from acemq._util.inspection import check_plain_function
from acemq.core.clock import Duration
from acemq.core.retry import RetryPolicy
from acemq.errors import (
    ConfigurationError,
    JobRefusedError,
)
from acemq.jobs.formats.headers import REDACT_HEADER, VERSION_HEADER, option_headers
from acemq.jobs.limits import (
    BATCH_LIMIT,
    LONGEST_DELAY,
    TAG_LIMIT,
    JobLimits,
    check_id,
    check_list,
    check_span,
    check_text,
)
from acemq.jobs.stores.sagas import SAGA_HEADER
from acemq.jobs.values import (
    GROUP_HEADER,
    Breaker,
    Dedupe,
    NewJob,
    Rate,
    RateLimit,
)
from acemq.jobs.values.limits import rate_headers

_NO_DELAY = timedelta()


class JobIdempotency(msgspec.Struct, frozen=True, kw_only=True):
    """Keeps two jobs of a task from doing the same work."""

    key: Callable[..., str]
    """Returns the key, and is called with the parameters of the task that it names. An empty key claims nothing."""
    retention: timedelta
    """How long a completed key is remembered."""

    if TYPE_CHECKING:  # the constructor also takes seconds

        def __init__(self, *, key: Callable[..., str], retention: Duration) -> None: ...

    def __post_init__(self) -> None:
        check_plain_function("key", self.key, "returns the key of a job, such as lambda order: order.id")
        force_setattr(self, "retention", check_span("retention", self.retention))


class TaskOptions(msgspec.Struct, frozen=True, kw_only=True):
    """The options with which the jobs of a task run."""

    queue: str
    priority: int
    retry: RetryPolicy
    max_age: timedelta | None
    timeout: timedelta
    retry_after_crash: bool
    classify: Callable[[Exception], object] | None = None
    breaker: Breaker | None = None
    idempotency: JobIdempotency | None = None
    aliases: tuple[str, ...] = ()
    redact: tuple[str, ...] = ()
    rate: RateLimit | None = None
    group_rate: Rate | None = None
    keep_result: timedelta | None = None
    process: bool = False
    soft_timeout: timedelta | None = None
    version: int = 1
    is_saga: bool = False
    """The handler itself acts on a cancel, on the expiry and on the time limit of a call."""
    longest_retry_after: timedelta = LONGEST_DELAY
    """Limit of a wait that another service asks for. It may send a timestamp instead of seconds."""


class EnqueueOptions(msgspec.Struct, frozen=True, kw_only=True):
    """The options of one call, as `task.options()` has checked them."""

    delay: timedelta | None = None
    run_at: datetime | None = None
    priority: int | None = None
    dedupe: Dedupe | None = None
    tags: tuple[str, ...] = ()
    created_by: str | None = None
    queue: str | None = None
    lock: str | None = None
    group: str | None = None
    group_rate: Rate | None = None
    cost: int = 1
    after: tuple[str | int, ...] = ()
    """Ids of jobs, and positions in a batch."""
    after_end: bool = False
    expires_in: timedelta | None = None
    expires_at: datetime | None = None
    timeout: timedelta | None = None
    headers: Mapping[str, str] = {}
    stored_headers: Mapping[str, str] = {}
    """`headers`, and those that store the group, its rate, the cost, the expiry and the time limit."""

    def completed(self) -> EnqueueOptions:
        """Refuse options that contradict each other, and return them with their `stored_headers`."""
        if self.after and self.dedupe is not None and self.dedupe.replace:
            raise ConfigurationError("replace=True cannot give a waiting job other dependencies; leave out after=")
        if not (self.expires_in or self.expires_at or self.timeout or self.headers or self.group or self.cost > 1):
            return self
        headers = {**self.headers, **option_headers(self.timeout, _start_within(self), self.expires_at)}
        headers |= rate_headers(self.cost, self.group_rate)
        return replace(self, stored_headers=headers if self.group is None else {**headers, GROUP_HEADER: self.group})


class Call[R = Any](msgspec.Struct, frozen=True, kw_only=True):
    """An encoded call of a task, for `enqueue_many` and schedules. `R` is the type of the task's result."""

    task: str
    payload: str
    content_type: str
    options: EnqueueOptions
    defaults: TaskOptions

    def job(self, id: str, headers: Mapping[str, str]) -> NewJob:
        options = self.options
        defaults = self.defaults
        if options.stored_headers:
            headers = {**headers, **options.stored_headers}
        if defaults.is_saga:
            headers = {**headers, SAGA_HEADER: "1"}
        if defaults.version > 1:
            headers = {**headers, VERSION_HEADER: str(defaults.version)}
        return NewJob(
            id=id,
            task=self.task,
            queue=options.queue or defaults.queue,
            priority=defaults.priority if options.priority is None else options.priority,
            delay=options.delay or _NO_DELAY,
            run_at=options.run_at,
            payload=self.payload,
            content_type=self.content_type,
            headers={**headers, REDACT_HEADER: " ".join(defaults.redact)} if defaults.redact else headers,
            tags=options.tags,
            created_by=options.created_by,
            dedupe=options.dedupe,
            aliases=() if options.dedupe is None else defaults.aliases,
            lock=options.lock,
            max_attempts=defaults.retry.max_attempts,
            max_age=defaults.max_age,
            retry_after_crash=defaults.retry_after_crash,
        )


def _start_within(options: EnqueueOptions) -> timedelta | None:
    """Return `expires_in` as a time from the first due time. Refuses a job that would expire before it is due."""
    run_at = options.run_at
    expires_at = options.expires_at
    expires_in = options.expires_in
    if run_at is not None and expires_at is not None and expires_at <= run_at:
        raise ConfigurationError("the job would expire before it is due; give an expires_at= after run_at=")
    if expires_in is None:
        return None
    if run_at is not None:
        raise ConfigurationError("expires_in= counts from the enqueue; with run_at=, give expires_at=")
    if expires_in <= (delay := options.delay or _NO_DELAY):
        raise ConfigurationError("the job would expire before it is due; give an expires_in= longer than delay=")
    return expires_in - delay


def check_after(after: Iterable[object]) -> tuple[str | int, ...]:
    if isinstance(after, str | bytes) or not hasattr(after, "__iter__"):
        raise ConfigurationError(f"after= must be a list, also for one job, not {type(after).__name__}: after=[handle]")
    named: dict[str | int, None] = {}
    for each in after:
        if isinstance(job_id := getattr(each, "id", each), str):
            named[check_id(job_id)] = None
        elif isinstance(each, int) and not isinstance(each, bool) and each >= 0:
            named[each] = None
        else:
            shown = each if isinstance(each, int) else type(each).__name__  # a call would show its arguments
            raise JobRefusedError("after", shown, "must be a handle, a job id, or a position in enqueue_many() from 0")
        if len(named) > BATCH_LIMIT:
            raise JobRefusedError("after", len(named), f"jobs are too many; one job waits for at most {BATCH_LIMIT:,}")
    return tuple(named)


def check_tags(given: Iterable[str], limits: JobLimits) -> tuple[str, ...]:
    tags = check_list("tags", given, limits.tags)
    if len(tags) > limits.tags:
        raise JobRefusedError("tags", list(tags), f"are too many; a job has at most {limits.tags}")
    return tuple(dict.fromkeys(check_text("tag", tag, TAG_LIMIT) for tag in tags))
