"""The values with which a worker fetches, starts and settles jobs."""

from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Literal

import msgspec

from acemq.jobs.values.job import DeadReason
from acemq.jobs.values.limits import GroupLimit, Rate, RateLimit
from acemq.jobs.values.records import Actor

STEP_NAME_LIMIT = 128


class FencedId(msgspec.Struct, frozen=True, order=True, gc=False):
    """One run of a job: its id, and the fencing token of the fetch."""

    id: str
    fence: int


class TaskLimits(msgspec.Struct, frozen=True):
    """The limits of a task in the worker's program."""

    task: str
    max_attempts: int | None
    max_age: timedelta | None
    retry_after_crash: bool


class StartPermit(msgspec.Struct, frozen=True, kw_only=True):
    """Allows a fetch to start jobs, which saves the call of `start`.

    It covers only starts that can be undone without a trace: first attempts that were stored with the limits in
    `tasks`, and free no dedupe key. It ends with the worker's next heartbeat, a pause, or `undo_starts`.
    """

    heartbeat_at: datetime
    """`now` of the worker's last heartbeat."""
    lease: timedelta
    """The lease of that heartbeat, which the started jobs get too."""
    tasks: frozenset[TaskLimits]


class JobFetchRequest(msgspec.Struct, frozen=True, kw_only=True):
    fetch_id: str
    """Finds the jobs again if the response is lost."""
    worker: str
    node: str = ""
    queues: tuple[str, ...]
    tasks: frozenset[str]
    """Names of the tasks that the worker knows. It never gets a job of another task."""
    most: int
    lease: timedelta
    rotation: int = 0
    """Index of the queue that comes first among those of equal priority."""
    rates: Mapping[str, RateLimit] = {}
    """Rate limits by task name. A fetch takes no more jobs than could start now, but counts none."""
    group_rates: Mapping[str, Rate] = {}
    """The `group_rate` of tasks, by name. A fetch passes the jobs of these tasks whose group is held."""
    start: StartPermit | None = None


class FetchedJob(msgspec.Struct, frozen=True, gc=False):
    job: FencedId
    task: str
    queue: str
    priority: int
    attempt: int
    """Number of earlier runs that counted as attempts."""
    max_attempts: int | None
    due_at: datetime
    created_at: datetime
    scheduled_for: datetime
    payload: str
    content_type: str
    headers: Mapping[str, str]
    tags: tuple[str, ...]
    created_by: str | None
    occurrence: str | None = None
    after: tuple[str, ...] = ()
    breaker: int | None = None
    """Generation of the task's circuit breaker, for the report of how the run ended."""
    is_started: bool = False
    """The fetch has started the job."""
    is_requeued: bool = False
    """The job was dead once, so its expiry no longer counts."""


class Fetched(msgspec.Struct, frozen=True, kw_only=True):
    jobs: tuple[FetchedJob, ...] = ()
    next_due: datetime | None = None
    """When the next job of these queues and tasks is due, or allowed by its rate limit, if the store knows."""
    used_up: frozenset[str] = frozenset()
    """Keys of rate limits that allow no start before `next_due`, if the store knows."""
    contended: bool = False
    """Another worker is counting the running jobs of a queue with a cap: fetch again in 20 to 60 ms."""
    now: datetime
    seen: int = 0
    """Number of the last notification before the fetch. With it, `wait` misses none that came after."""
    is_partial: bool = False
    """The store has not looked at all jobs, and will at `next_due`. Some may be due although it returns none."""
    signalled_late: frozenset[str] = frozenset()
    """The ids of jobs, of any queue, that may have ended before one of their signals was committed."""


class Start(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """A fetched job to be started, with the limits of its task in the worker's program."""

    job: FencedId
    lease: timedelta
    max_attempts: int | None
    max_age: timedelta | None
    retry_after_crash: bool
    rate: RateLimit | None = None
    group_limit: GroupLimit | None = None
    cost: int = 1
    """How much the start counts toward `rate` and `group_limit`."""
    runs_handler: bool = True
    """False: the job is started only to be snoozed. It should keep its dedupe key, and use none of its queue's rate."""


class Progress(msgspec.Struct, frozen=True):
    percent: int | None = None
    note: str | None = None


class WorkerRecord(msgspec.Struct, frozen=True, kw_only=True):
    """A worker as it described itself in its last heartbeat."""

    id: str
    node: str
    host: str
    pid: int
    version: str
    queues: tuple[str, ...]
    tasks: tuple[str, ...]
    concurrency: int
    in_flight: int
    state: Literal["working", "draining"] = "working"
    started_at: datetime
    heartbeat_at: datetime | None = None
    """The time of the last heartbeat. The store sets it."""
    longest_block: timedelta = timedelta()
    """Longest time that a handler has blocked the worker's event loop."""


class Heartbeat(msgspec.Struct, frozen=True, kw_only=True):
    """Says that a worker is alive, and renews the leases of its jobs."""

    worker: WorkerRecord
    jobs: tuple[FencedId, ...]
    lease: timedelta
    progress: Mapping[FencedId, Progress] = {}


class HeartbeatResult(msgspec.Struct, frozen=True, kw_only=True):
    kept: frozenset[FencedId]
    """The jobs that the worker still has."""
    cancels: Mapping[FencedId, str] = {}
    """Who has requested the cancellation of which job."""
    now: datetime


class Watched(msgspec.Struct, frozen=True, kw_only=True):
    """Cancel requests and pauses, to which a worker must react at once."""

    cancels: Mapping[FencedId, str] = {}
    paused: frozenset[str] = frozenset()


class EncodedResult(msgspec.Struct, frozen=True):
    payload: str
    content_type: str


class Signal(msgspec.Struct, frozen=True, kw_only=True):
    """A value for the wait of a job. `acemq.jobs.stores.signals` has the rules."""

    job_id: str
    name: str
    value: EncodedResult
    plain: object = None
    """The value in JSON types, for the check of its type. It is not stored."""
    as_text: str | None = None
    """Names a number, bytes or a key that a wait without a type for its contents would get as text. Not stored."""
    seen: int = 0
    """A timeout says here how many signals of this name its worker has read."""
    actor: Actor | None = None
    """If given, the audit records a signal that is stored."""
    id: str | None = None
    """Tells a repeated call from a new signal. Without it, the value does."""
    origin: str | None = None
    """Stands for the step, job, message or call that sends a signal without an `id`. Only it may repeat the value."""
    has_value: Callable[[EncodedResult], bool] | None = None
    """Whether a stored signal has this value, if its codec may write another text each time, as encryption does."""


class KeptResult(msgspec.Struct, frozen=True):
    """The result of a job that succeeds, and how long the store is to keep it."""

    value: EncodedResult
    keep: timedelta


class TaskResult(msgspec.Struct, frozen=True):
    """The result of an archived job, and the task whose annotation decodes it."""

    task: str
    value: EncodedResult


class FailureText(msgspec.Struct, frozen=True, kw_only=True):
    """A failure as text, cut to the limits."""

    error_type: str
    text: str
    traceback: str = ""
    fault: str = ""
    """Hash of task, reason, error type and place in the user's code. Failures with one cause have the same."""


class CompletedKey(msgspec.Struct, frozen=True):
    """An idempotency key whose work is done, and how long that is remembered."""

    key: str
    retention: timedelta


class Succeed(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    job: FencedId
    completed: CompletedKey | None = None
    duplicate_of: str | None = None
    """The job that had completed the idempotency key. This one did not run."""
    note: str = ""
    result: KeptResult | None = None
    progress: Progress | None = None
    """The last report of the run. If a store ignores it, the job keeps that of the last heartbeat."""
    ends_run: bool = False
    """For `finish_in`: the run ends with the commit, so its worker fetches next. A store need wake no other."""


class Retry(msgspec.Struct, frozen=True, kw_only=True):
    """Run the job again after `delay`. Beyond its limit of attempts or its maximum age, the store makes it dead."""

    job: FencedId
    delay: timedelta
    reason: DeadReason
    """Why the job is dead if this was its last attempt."""
    failure: FailureText


class GiveBack(msgspec.Struct, frozen=True, kw_only=True):
    """Return a job that a shutdown has interrupted. The attempt does not count."""

    job: FencedId
    most: int = 20
    """After this many interruptions the job is dead."""


class Restart(msgspec.Struct, frozen=True, kw_only=True):
    """Replaces the arguments and records of a job. Its `revision` grows, and its attempts count from 0 again."""

    payload: str
    content_type: str
    headers: Mapping[str, str]
    """The job's own, for a store that keeps them with the payload."""
    forget: tuple[str, ...]
    """The names of the steps to delete. All others stay, as a signal may have come since the worker's read."""
    entries: Mapping[str, EncodedResult]
    """The steps to add after that."""


class Snooze(msgspec.Struct, frozen=True, kw_only=True):
    """Run the job later. The attempt does not count."""

    job: FencedId
    delay: timedelta
    note: str = ""
    """Why. It becomes the `text` of the run's `AttemptRecord`."""
    suspends: bool = False
    """The job has the view `suspended`. It does not expire, and its age counts anew from its next due time."""
    unless: tuple[str, ...] = ()
    """Names of steps. If the job has one of them, it is due at once: its signal has come during the run."""
    replaces: int | None = None
    """The fencing token of an earlier run. The store deletes its `AttemptRecord`, which this run only repeats."""
    failure: FailureText | None = None
    """A step has failed, and waits for its own retry. The store keeps this in place of `note`, and as the job's last
    error. Its series counts the run as `retried`."""
    reason: DeadReason | None = None
    """The kind of that failure."""
    clears_failure: bool = False
    """No step waits for a retry any more, so the store forgets the job's last error."""
    restart: Restart | None = None
    """It is written together with the snooze. A job that is cancelled instead keeps its arguments and records."""


class Bury(msgspec.Struct, frozen=True, kw_only=True):
    """Make the job dead."""

    job: FencedId
    reason: DeadReason
    failure: FailureText | None = None
    abandoned: bool = False
    """The work may be half done: the handler ignored its cancellation, a stop cut it, or a step lost its writes."""


JobOutcome = Succeed | Retry | GiveBack | Snooze | Bury


class Recovered(msgspec.Struct, frozen=True, kw_only=True):
    """How many jobs of lost workers one call has recovered, by what happened to them."""

    released: int = 0
    retried: int = 0
    zombie: int = 0
    exhausted: int = 0
    expired: int = 0
    cancelled: int = 0
    node_missing: int = 0

    @property
    def total(self) -> int:
        return sum(msgspec.structs.astuple(self))


class JobClaim(msgspec.Struct, frozen=True):
    """Answer to a claim of an idempotency key."""

    answer: Literal["claimed", "duplicate", "in_progress"]
    job_id: str | None = None
    """The job that has completed the key, or is working on it."""
