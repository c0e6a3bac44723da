"""The port to a job store.

A store keeps each accepted job in exactly one place, and each of its operations is atomic. An operation of a worker
names the run by id and fencing token. If the job is not in the expected state under that token, the operation changes
nothing and returns `False`. All times come from the store's clock.

Several `Jobs` may share one store, and the last one that closes also closes the store. `Jobs` calls it from one event
loop at a time, but may close it and open it in another.

A store has all of `JobStore`, or `Jobs` refuses it. The other protocols are for what stores differ in.
`acemq.testing.conformance.JobStoreConformance` checks a store.
"""

from collections.abc import Callable, Coroutine, Mapping, Sequence
from contextlib import AbstractContextManager
from datetime import datetime, timedelta
from typing import Any, Protocol, runtime_checkable

lazy from sqlalchemy import Connection
lazy from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
lazy from sqlalchemy.orm import Session

from acemq.jobs.values import (
    Acted,
    Actor,
    AttemptRecord,
    AuditRecord,
    BreakerReport,
    BreakerState,
    CancelResult,
    Count,
    Cursor,
    EncodedResult,
    Fault,
    FencedId,
    Fetched,
    FetchedJob,
    GroupView,
    Heartbeat,
    HeartbeatResult,
    Inserted,
    JobClaim,
    JobEdit,
    JobFetchRequest,
    JobFilter,
    JobOutcome,
    JobRecord,
    JobState,
    JobStatus,
    JobStoreCapabilities,
    NewJob,
    Page,
    Place,
    Point,
    Purged,
    QueueView,
    Rate,
    Recovered,
    Requeue,
    Retention,
    Signal,
    Start,
    Succeed,
    TaskResult,
    Watched,
    WorkerRecord,
)
from acemq.jobs.values.schedules import NewOccurrence, Occurrence, Overlap, ScheduleChange, ScheduleRecord, Tick
lazy from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction


class JobStore(Protocol):
    """Keeps jobs until they have succeeded or are dead."""

    @property
    def name(self) -> str: ...
    @property
    def capabilities(self) -> JobStoreCapabilities: ...

    # Setup

    async def open(self) -> None: ...
    async def close(self) -> None:
        """Close the store. This is safe to repeat. A call after it raises `StoreUnavailableError`."""
        ...

    async def create(self) -> bool:
        """Create the missing tables. Safe from many processes at once. `False`: no table was missing."""
        ...

    async def check(self) -> None:
        """Raise `SchemaMissingError` if something is missing."""
        ...

    async def now(self) -> datetime: ...

    # Enqueueing and fetching

    async def insert(self, jobs: Sequence[NewJob], *, repeated: bool = False) -> list[Inserted]:
        """Store the jobs, all or none. Returns after the commit, with results in the order of `jobs`.

        `repeated`: the outcome of an earlier call with these jobs is unknown. Those that it has stored are not stored
        again, regardless of their state.

        With `Dedupe.replace`, a job that has the key until its start gets the payload, the headers and the due times
        of the new one, and a new revision. If it was fetched, it is pending again. The new job takes the key from any
        other job, from one that lacks its `lock`, and from one that another transaction has locked. A repeated job
        never replaces a later one of its batch. A dedupe key also counts under the `aliases` of the job's task.

        A full store still takes a batch in which no job `needs_room`, a rule of `acemq.jobs.stores.rules`.
        """
        ...

    async def fetch(self, request: JobFetchRequest) -> Fetched:
        """Take due jobs for a worker: the higher priority first, then the earlier due, then the older.

        At equal priority the queues take turns. Queues that are paused or at their cap, tasks with an open breaker and
        tasks that the worker does not know are left out, and hide no other job.

        Within a queue and priority, it takes one due job of each group in turn, the earliest due of a group first.
        The jobs without a group take their turns like one more group, which has no cap.

        It passes held groups, and reports the end of a hold in `next_due`. It may take the first job of any other
        group, and further ones while their costs leave some of the rate. After it has passed over 100 groups, it may
        look at some groups only later, and then sets `is_partial`.
        """
        ...

    async def wait(self, queues: Sequence[str], timeout: timedelta, *, since: int | None = None) -> bool:
        """Return when there may be new work in these queues. `False`: nothing came within the timeout.

        `since`: the `seen` of a fetch. Work that came after that fetch began ends the wait at once.
        """
        ...

    async def fetched(self, fetch_id: str) -> list[FetchedJob]:
        """Return the jobs of a fetch whose response was lost, as far as they have not been released."""
        ...

    async def start(self, starts: Sequence[Start]) -> list[bool]:
        """Count the attempts, and begin the leases. `False`: cancelled, paused or recovered meanwhile.

        `False` too for the last jobs of the batch that exceed the rate limit of their task or queue. They stay fetched.
        So may a job with an uncommitted duplicate.
        Safe to repeat: a job that already runs under this token is `True`.

        `Start.cost` counts toward the rate of the task, and toward that of the group within the job's queue. A job
        starts while any of each rate is left, and counts whole. An excess prolongs the hold by `time_for_excess` of
        `acemq.jobs.values.limits`. A group without any rate left is held, and no higher rate ends that hold.
        """
        ...

    async def hold_group(self, queue: str, group: str, delay: timedelta) -> None:
        """Start no job with a `Start.group_limit` of this group for so long. It never shortens a hold.

        Readers show the due jobs of a held group as `held`, and the cause of this hold as `throttled`.
        """
        ...

    async def release(self, jobs: Sequence[FencedId]) -> list[bool]:
        """Return fetched jobs that were not started."""
        ...

    # Heartbeats

    async def heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult: ...

    async def watch(self, worker: str, queues: Sequence[str]) -> Watched:
        """Read the cancel requests for a worker and the paused queues, in one small read."""
        ...

    async def unregister(self, worker: str) -> None: ...

    # Ends of runs

    async def settle(self, outcomes: Sequence[JobOutcome]) -> list[bool]:
        """Record how runs ended, in one transaction. Each field of an outcome counts, such as `Snooze.failure`."""
        ...

    async def recover(self, most: int) -> Recovered:
        """Release, retry or dead-letter at most `most` jobs whose lease has expired.

        The due times of retries should be spread, as `after_lost_lease` does.
        """
        ...

    async def claim(self, task: str, key: str, job: FencedId) -> JobClaim:
        """Claim an idempotency key for the job of a run. `Succeed` completes the claim, and its death releases it.

        A dead job that needs an inspection must keep the key until it is deleted, as its work may be half done.
        The job should keep the key between its runs: a job that took it over would repeat the recorded steps.
        A run that has lost its job gets `in_progress` with its own id: another run may be under way.
        """
        ...

    async def claim_with_aliases(self, task: str, aliases: Sequence[str], key: str, job: FencedId) -> JobClaim:
        """Claim a key as `claim` does, but let claims under the other names of the task count too.

        A job that is refused gives up its own claim, so that no two jobs wait for each other.
        """
        ...

    async def report(self, reports: Sequence[BreakerReport]) -> list[BreakerState]:
        """Count how runs ended for the circuit breakers."""
        ...

    # Results, steps and signals. They are deleted with their job. A retry and a requeue keep the steps.

    async def results(self, ids: Sequence[str]) -> dict[str, TaskResult]:
        """Return the results that `Succeed` has stored for these jobs, without those whose time is over."""
        ...

    async def record_step(self, job: FencedId, name: str, result: EncodedResult) -> bool:
        """Store the result of a step of a running job. Safe to repeat: the first result for a name stays.

        If `is_progress(name)`, it also sets the job's `attempt` to 1, and its `interruptions` to 0.
        """
        ...

    async def steps(self, job_id: str) -> dict[str, EncodedResult]:
        """Return the recorded steps of a job, by name."""
        ...

    async def signal(self, signal: Signal) -> bool:
        """Store what `accept` of `acemq.jobs.stores.signals` returns, as steps of the signal's job. Safe to repeat.

        A suspended job is then due now, even if its due time was edited, and its age counts from now.
        A job that has failed keeps the signal, and stays dead.
        `False`: an earlier signal of that name is stored, or a timeout has not seen all of them.
        """
        ...

    # Reading

    async def get(self, job_id: str) -> JobRecord | None: ...
    async def state_of_job(self, job_id: str) -> JobState | None:
        """Return the state of a job, at a cost that does not grow with workers and tasks."""
        ...

    async def statuses(self, ids: Sequence[str]) -> dict[str, JobStatus]:
        """Return those of at most 500 jobs that are in the store, in one read that misses no job which moves."""
        ...

    async def key_holder(self, task: str, key: str) -> str | None:
        """Return the id of the job that has this dedupe key."""
        ...

    async def count_dependencies(self, job_id: str) -> tuple[int, int]:
        """Return how many dependencies of a waiting job have not succeeded, and how many of those are dead.

        Both are 0 if the job is unknown, or if its wait has ended.
        """
        ...

    async def attempts(self, job_id: str) -> list[AttemptRecord]:
        """Return the runs that did not end in the archive, oldest first: the newest 50."""
        ...

    async def page(self, place: Place, match: JobFilter, after: Cursor | None, most: int) -> Page[JobRecord]:
        """Return jobs, newest first: by creation if active, else by their end."""
        ...

    async def count(self, place: Place, match: JobFilter, ceiling: int) -> Count: ...
    async def queues(self) -> list[QueueView]: ...
    async def groups(self, queue: str, most: int) -> list[GroupView]:
        """Return the groups of a queue that have the most unfinished jobs, the largest first."""
        ...

    async def faults(self, match: JobFilter, newest: int) -> list[Fault]: ...
    async def series(self, since: datetime, step: timedelta, queue: str | None) -> list[Point]: ...

    async def reveal(self, job_id: str, actor: Actor) -> JobRecord | None:
        """Return a job as `get` does, and record in the audit that the actor reads its redacted arguments."""
        ...

    async def audit(self, after: Cursor | None, most: int, target: str | None = None) -> Page[AuditRecord]: ...
    async def workers(self) -> list[WorkerRecord]: ...
    async def live_workers(self) -> list[WorkerRecord]:
        """Return the workers whose last heartbeat is younger than its lease."""
        ...

    # Queues and audit records on their own

    async def create_queue(self, name: str) -> None:
        """Create a queue as its first worker does, unless it exists. Safe from many processes at once."""
        ...

    async def record_act(self, actor: Actor, action: str, target: str, acted: Acted, detail: str = "") -> None:
        """Add an audit record for an action outside this store, with the numbers and the sample of `acted`."""
        ...

    # Controls of operators. Each call that takes effect leaves an audit record in the same transaction.

    async def pause(self, queue: str, actor: Actor, note: str = "") -> bool:
        """Stop fetches and starts at once. `False`: the queue was paused already.

        Fetched jobs are released by their workers, or by the store with the pause.
        """
        ...

    async def resume(self, queue: str, actor: Actor) -> bool: ...
    async def cap(self, queue: str, most: int | None, revision: int, actor: Actor) -> int:
        """Limit the jobs of a queue that are fetched or running in the whole cluster. Returns the new revision."""
        ...

    async def cap_groups(self, queue: str, most: int | None, actor: Actor) -> bool:
        """Limit the fetched and running jobs of each group of a queue, with the audit record `cap_groups`.

        `False`: the queue had that cap already.
        """
        ...

    async def reset_group(self, queue: str, group: str, actor: Actor) -> bool:
        """End the hold of a group and forget its starts, with the audit record `reset_group`.

        It notifies the workers of the queue. `False`: the group was not held.
        """
        ...

    async def cancel(self, job_id: str, actor: Actor, note: str = "") -> CancelResult:
        """Cancel a job. An unfinished one must pass `check_not_built_in` of `acemq.jobs.stores.rules`."""
        ...

    async def cancel_pending(self, jobs: Sequence[FencedId], actor: Actor, note: str) -> list[str]:
        """Cancel those of at most 500 jobs that are pending under these tokens, as `cancel` does. Returns their ids.

        It waits for no lock, so it may leave out a job that another transaction has locked.
        """
        ...

    async def edit(self, edit: JobEdit, actor: Actor) -> JobRecord:
        """Change a pending job. Raises `StaleRevisionError` if it was changed, fetched or ended meanwhile."""
        ...

    async def force_breaker(self, task: str, open_: bool, actor: Actor) -> BreakerState: ...
    async def breakers(self) -> list[BreakerState]: ...

    async def limit(self, queue: str, rate: Rate | None, actor: Actor) -> bool:
        """Set or remove the rate limit of a queue, with the audit record `limit`. `False`: it had that rate already."""
        ...

    async def edit_dead(self, edit: JobEdit, actor: Actor) -> JobRecord: ...
    async def requeue(self, ids: Sequence[str], how: Requeue, actor: Actor) -> Acted:
        """Put dead jobs back, with all their attempts and a new age. They keep id, fencing token and history.

        The entry of `how.repair` is stored in the same transaction.
        """
        ...

    async def purge(self, place: Place, ids: Sequence[str], actor: Actor) -> Acted:
        """Delete ended jobs."""
        ...

    # Schedules. The writes of one schedule exclude each other. A store reads no CRON expression.

    async def schedule(self, name: str, node: str = "") -> ScheduleRecord | None:
        """Return a schedule, with the `checked_until` of `record.scope.on(node)` from the same moment."""
        ...

    async def schedules(self, after: str | None, most: int, node: str = "") -> list[ScheduleRecord]:
        """Return schedules in the same form, in the order of their names."""
        ...

    async def save_schedule(self, change: ScheduleChange) -> bool:
        """Store the record if the stored revision is `change.expected_revision`."""
        ...

    async def remove_schedule(self, name: str, revision: int, actor: Actor) -> bool:
        """Delete a schedule of this revision with its scopes, and audit that. Its jobs and occurrences stay.

        The detail of the audit record should be `REMOVED_AT`, followed by the revision.
        """
        ...

    async def tick(self, tick: Tick) -> list[Occurrence] | None:
        """Move `checked_until`, and store the occurrences with their jobs, in order. Returns those it has stored.

        `None`, and no change: the schedule is missing, disabled or of another revision, `checked_until` is not `seen`,
        or `until` is later than the store's time.

        An occurrence whose id is stored already is left out, with its job. With `Overlap.SKIP`, an occurrence with a
        job is stored as skipped instead while a job of this schedule and scope is active, also one of this tick.
        """
        ...

    async def trigger(self, run: NewOccurrence, overlap: Overlap, actor: Actor) -> None:
        """Store a manual run with its job, and audit that. Safe to repeat: a known occurrence changes nothing.

        Raises `UnknownScheduleError`, and `ScheduleBusyError` where a tick would skip.
        """
        ...

    async def occurrences(self, name: str, after: Cursor | None, most: int) -> Page[Occurrence]:
        """Return occurrences of all scopes, descending by due time and id."""
        ...

    # Retention

    async def keep(self, queue: str, done: timedelta | None, dead: timedelta | None, actor: Actor) -> None:
        """Set how long the succeeded and the dead jobs of a queue are kept. `None`: as long as `Retention` says."""
        ...

    async def lease_retention(self, worker: str, lease: timedelta) -> timedelta:
        """Take or renew the store's one lease for deleting expired rows.

        Returns zero if the worker has it, and otherwise the time until the lease of the other worker expires.
        """
        ...

    async def purge_expired(self, retention: Retention, most: int) -> Purged:
        """Delete at most `most` expired rows of each kind. Safe without the lease, which only avoids repeated work.

        `acemq.jobs.stores.cancelled` has the rules for `retention.cancelled`.
        """
        ...


@runtime_checkable
class TransactionalJobWriter(Protocol):
    """Methods of stores with the capability `transactional`. They write in a transaction that the caller ends."""

    async def insert_in(self, within: AsyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]: ...
    def insert_in_sync(self, within: SyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]: ...
    async def finish_in(self, within: AsyncSession | AsyncConnection, done: Succeed) -> bool: ...
    def finish_in_sync(self, within: Session | Connection, done: Succeed) -> bool: ...


class TransactionalSteps(Protocol):
    """Optional methods of a `TransactionalJobWriter`. Without them, no step or task can have `once`."""

    def prepare_in_sync(self, within: SyncTransaction) -> None:
        """Raise if the transaction is on another database. If that has one writer at a time, wait for the turn."""
        ...

    def record_step_in_sync(self, within: SyncTransaction, job: FencedId, name: str, result: EncodedResult) -> bool:
        """Lock the job, and add a record. Returns `False` if the run has lost its job. Raises if the record exists."""
        ...

    async def committed_step(self, job_id: str, name: str) -> EncodedResult | None:
        """Return a record, after the end of any transaction that may still commit it."""
        ...


type StoreCall[R] = Callable[[JobStore], Coroutine[Any, Any, R]]


class JoiningJobStore(Protocol):
    """Optional methods of a `TransactionalJobWriter`. With them, the calls of any function under `once` join it."""

    def is_in_database_of(self, within: object) -> bool:
        """Whether a synchronous session, or Django's connection, has the address of the store. It runs no query."""
        ...

    def call_in_sync[R](self, within: SyncTransaction, call: StoreCall[R]) -> R:
        """Give `call` a store whose methods never suspend, and read and write in the transaction.

        It needs the methods of schedules, and `now`, `get`, `audit`, `edit`, `key_holder` and `page`.
        """
        ...

    async def call_in[R](self, within: AsyncTransaction, call: StoreCall[R]) -> R:
        """`call_in_sync` for an asynchronous transaction."""
        ...

    def after_commit_of(self, within: SyncTransaction, call: Callable[[], None]) -> None:
        """Make a call, in any thread, once workers can read what the transaction has written so far."""
        ...

    def cancel_in_sync(self, within: SyncTransaction, job_id: str, actor: Actor, note: str) -> CancelResult:
        """Cancel a job once the transaction is committed. A saga that has begun stays, to undo its steps."""
        ...

    async def follow_up_cancel(self, job_id: str) -> None:
        """Pass a committed request on to its job now. Otherwise the next fetch of a worker does that."""
        ...


class WriteWatch(Protocol):
    @property
    def has_written(self) -> bool:
        """Whether the watched code has left something in its transaction that a rollback would take back."""
        ...


class OpenBlock(Protocol):
    """A transaction that a handler has opened on the database of the jobs."""

    holds_store: bool
    """Whether the store's own writes would wait for it, or be rolled back with it."""

    def watching(self) -> AbstractContextManager[WriteWatch]: ...

    def record_step(
        self, job: FencedId, name: str, result: EncodedResult, *, earlier: Mapping[str, EncodedResult]
    ) -> bool:
        """Add a record, and those of `earlier` that are missing. Returns `False` if the run has lost its job."""
        ...

    def on_commit(self, call: Callable[[], None]) -> None: ...


class FrameworkJobStore(Protocol):
    """The members of the store of `acemq.contrib.django`, whose framework has a connection for each thread."""

    @property
    def django_alias(self) -> str | None:
        """The database of the jobs. It is `None` if they are elsewhere."""

    def open_block(self) -> OpenBlock | None:
        """Return the open transaction of the caller's thread."""

    def work_source(self) -> Any:
        """Return the transactions for `Jobs.once`."""


class RenewableJobStore(Protocol):
    """An optional method. Without it, a process that was forked while the store was open cannot use the store."""

    def forget_connections(self) -> None:
        """Forget all connections and tasks without closing them: they belong to another event loop or process.

        Later connections are the store's own, also if the program has given it a pool.
        """
        ...


class AddressedJobStore(Protocol):
    """An optional member. Without it, commands name only the kind of the store."""

    @property
    def display_address(self) -> str:
        """The server, and the tables or keys, without secrets."""
        ...


class StandbyHeartbeats(Protocol):
    """An optional method. Without it, handlers that use up connections or the event loop can cost a worker its jobs."""

    def standby_heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        """Send a heartbeat on a new connection. A thread without an event loop calls it if `heartbeat` is late."""
        ...


class StartingFetches(Protocol):
    """The method of stores with the capability `starts_at_fetch`."""

    async def undo_starts(self, worker: str, fetch_id: str) -> None:
        """Make the jobs that a fetch has started merely fetched. The worker has begun none of them. Safe to repeat.

        If the fetch reaches the store only later, it starts nothing. A job with a cancel request is dead.
        """
        ...


class UncommittedSignals(Protocol):
    """The method of stores in which a signal is accepted some time before a worker can read it."""

    async def wait_for_sender(self, job_id: str, entry: str) -> bool:
        """Wait for the end of any transaction that has written this entry. Returns whether the entry is stored."""
        ...


class TransactionalSignals(Protocol):
    """Methods of stores with the capability `transactional`. They store a signal in the caller's transaction."""

    async def signal_in(self, within: AsyncTransaction, signal: Signal) -> bool: ...
    def signal_in_sync(self, within: SyncTransaction, signal: Signal) -> bool: ...
