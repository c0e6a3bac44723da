"""A job store in a database."""

import os
from collections.abc import Callable, Sequence
from contextlib import suppress
from copy import deepcopy
from datetime import datetime, timedelta
from functools import partial
from typing import cast

import sqlalchemy as sa
from msgspec.structs import replace
from sqlalchemy.ext.asyncio import AsyncEngine
from sqlalchemy.orm import Session

from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.borrowed_connection import is_borrowed
from acemq._drivers.sql.caught_errors import refuse_commit_after_rollback
from acemq._drivers.sql.commit_calls import follow_commit
from acemq._drivers.sql.database import drop_idle
from acemq._drivers.sql.ddl import TableLocation
from acemq._drivers.sql.engines import with_own_pool
from acemq._drivers.sql.joining import (
    AsyncTransaction,
    SyncTransaction,
    is_same_database,
    writing_connection,
    writing_engine,
)
from acemq._drivers.sql.old_snapshots import SnapshotWatch
from acemq._drivers.sql.sqlite_file import Durability
from acemq._drivers.sql.watch.engines import note_worker
from acemq._util.aio.no_loop import run_at_once
from acemq._util.deferred import DeferrableStore
from acemq.core.clock import SYSTEM, Clock
from acemq.core.security import CredentialsSource, Tls
from acemq.errors import ConfigurationError, StoreError
from acemq.jobs.stores.cancelled import purge_cancelled
from acemq.jobs.stores.changes import ANY_QUEUE
from acemq.jobs.stores.deaths import Deaths
from acemq.jobs.stores.port import JobStore, StoreCall
from acemq.jobs.stores.rules import check_new_jobs
from acemq.jobs.stores.shared_calls import SharedCalls, SharedInserts
from acemq.jobs.stores.signals import TIMED_OUT
from acemq.jobs.stores.sql import (
    cancels,
    controls,
    fetching,
    followups,
    frozen,
    group_rates,
    inserting,
    leases,
    reading,
    retaining,
    settling,
    signals,
    start_permits,
)
from acemq.jobs.stores.sql.duplicates import OpenDuplicates
from acemq.jobs.stores.sql.operator_calls import Join, JoinedStore, SqlOperatorCalls
from acemq.jobs.stores.sql.postgresql_insert import insert_for_caller
from acemq.jobs.stores.sql.rates import UsedUpLimits
from acemq.jobs.stores.sql.results import (
    MAX_SHARED_STEPS,
    NewStep,
    committed_step,
    read_steps,
    record_new_step,
    record_steps,
    result_of_each,
    steps_of_each,
)
from acemq.jobs.stores.sql.retaining import SqlCancelledJobs
from acemq.jobs.stores.sql.rows import to_microseconds, to_time
from acemq.jobs.stores.sql.schema import job_tables_sql
from acemq.jobs.stores.sql.step_runner import Runner
from acemq.jobs.stores.sql.transaction import JobTransaction, latest_rows
from acemq.jobs.stores.sql.waits import count_dependencies_of_each
from acemq.jobs.values import (
    MAX_RESULT_BYTES,
    Actor,
    AttemptRecord,
    BreakerReport,
    BreakerState,
    CancelResult,
    EncodedResult,
    FencedId,
    Fetched,
    FetchedJob,
    Heartbeat,
    HeartbeatResult,
    Inserted,
    JobClaim,
    JobFetchRequest,
    JobOutcome,
    JobRecord,
    JobState,
    JobStatus,
    JobStoreCapabilities,
    NewJob,
    Purged,
    Recovered,
    Retention,
    Signal,
    Start,
    Succeed,
    TaskResult,
    Watched,
)
from acemq.stores.sql.store_engine import EngineSource


class DbJobStore(SqlOperatorCalls[Runner], DeferrableStore):
    """Keeps jobs in PostgreSQL, MariaDB, MySQL or a SQLite file.

        store = DbJobStore("sqlite:///jobs.db")

    From a URL the store makes its own connections, and closes them. An engine stays the caller's.
    """

    def __init__(
        self,
        engine: AsyncEngine | sa.Engine | str,
        *,
        schema: str | None = None,
        prefix: str = "acemq_",
        create_schema: bool | None = None,
        durability: Durability = "power",
        listen: bool = True,
        clock: Clock | None = None,
        tls: Tls | None = None,
        credentials: CredentialsSource | None = None,
    ) -> None:
        """`create_schema`: whether `open` creates and upgrades the tables. Default: only in a SQLite file.

        `durability`: on SQLite `"process"` is faster, and may lose the last jobs when the power fails.

        `listen`: on PostgreSQL, whether workers are notified of new jobs. Otherwise they poll. Behind PgBouncer in
        transaction mode it must be false. The store then uses psycopg, unless the URL says `postgresql+asyncpg://`.

        `clock`: replaces the clock of the database, for tests.

        `tls` and `credentials`: those of `connect()`, if `engine` is a URL.
        """
        self._source = source = EngineSource(
            engine,
            tls,
            credentials,
            schema=schema,
            prefix=prefix,
            create_schema=create_schema,
            durability=durability,
            listen=listen,
        )
        self.deaths = Deaths()
        self._make_runner = partial(Runner, is_own=source.is_own, clock=clock, deaths=self.deaths, **source.options)
        self._needs_own_pool = False
        self._prefix: str = source.options["prefix"]
        self._used_up = UsedUpLimits(clock or SYSTEM)
        self._start = partial(leases.start, duplicates=OpenDuplicates())
        self._next_repair = 0
        self._held_back: set[str] = set()
        """The workers whose last fetch was the general one, which alone meets caps and half-open breakers."""
        self._set_up_or_defer(is_engine_deferred=source.is_deferred)

    def _set_up(self) -> None:
        self._first_engine = engine = self._source.engine
        self._process = os.getpid()
        self._use(engine)
        self.location = TableLocation(engine.url, self._source.options["schema"], self._runner.tables.jobs.name, engine)
        self.name = self._runner.dialect
        self._snapshots = SnapshotWatch(endpoint_of(engine.url))
        self.capabilities = JobStoreCapabilities(
            durable=True,
            shared=True,
            transactional=True,
            push=self._notifications.hears_other_processes,
            starts_at_fetch=self._runner.fast is not None or self.name == "sqlite",
            max_result=MAX_RESULT_BYTES,
        )

    @property
    def display_address(self) -> str:
        """The database and the table of the jobs, without secrets."""
        url, schema, table, _ = self.location
        return f"{endpoint_of(url)} (table {'.'.join(filter(None, (schema, table)))})"

    def _use(self, engine: AsyncEngine | sa.Engine) -> None:
        self._runner = self._make_runner(engine=engine)
        self._insert = SharedInserts(self._insert_now)
        self._record_steps = SharedCalls(
            partial(self._record_steps_now, skip_locked=True), MAX_SHARED_STEPS, NewStep.size
        )
        self._read_steps = SharedCalls(self._read_steps_now, MAX_SHARED_STEPS)
        self._read_attempts = self._shared_read(reading.attempts_of_each)
        self._read_jobs = self._shared_read(reading.get_each)
        self._read_states = self._shared_read(reading.state_of_each)
        self._read_statuses = self._shared_read(reading.statuses_of_each)
        self._count_dependencies = self._shared_read(count_dependencies_of_each)
        self._read_results = self._shared_read(result_of_each)
        self._notifications = self._runner.notifications
        self._insert_for_caller = partial(insert_for_caller, channel=self._notifications.channel)

    def _shared_read[K, R](self, read: Callable[[JobTransaction, Sequence[K]], list[R]]) -> SharedCalls[K, R]:
        """Callers that wait for many jobs must not take a connection for each, as the worker needs them too."""
        return SharedCalls(lambda ids: self._runner.look(lambda tx: read(tx, ids)), reading.MAX_SHARED_READS)

    # Setup

    async def open(self) -> None:
        """Connect, and check the tables."""
        await self._runner.open()

    async def close(self) -> None:
        await self._runner.close()
        if (engine := self._runner.database.engine) is not self._first_engine:
            await drop_idle(engine)

    def use_own_pool(self) -> None:
        """From now on, use a pool with the settings of the engine's, which handlers cannot use up."""
        database = self._runner.database
        self._needs_own_pool = database.writer is None  # on a SQLite file, the store uses no pool
        if self._needs_own_pool and database.engine is self._first_engine:
            database.use_own_pool()

    def forget_connections(self) -> None:
        """Forget all connections without closing them, as they belong to another event loop or process.

        The same holds for those of a given engine, so the store goes on with a pool of its own.
        """
        engine = self._first_engine
        is_foreign = isinstance(engine, AsyncEngine) or os.getpid() != self._process
        if is_foreign or self._needs_own_pool:
            self._use(with_own_pool(engine))
            self._runner.database.keep_pool_small()
        else:
            self._use(engine)

    async def create(self) -> bool:
        """Create the tables that are missing, and upgrade the others. Safe from many processes at once."""
        return await self._runner.create()

    async def check(self) -> None:
        await self._runner.check()

    def create_table_sql(self) -> str:
        """Return the SQL that creates the tables."""
        return job_tables_sql(self.name, prefix=self._prefix, schema=self.location.schema)

    def tables(self, metadata: sa.MetaData) -> list[sa.Table]:
        """Add the tables to your metadata, for Alembic."""
        return self._runner.tables.add_to(metadata)

    # Enqueueing

    async def insert(self, jobs: Sequence[NewJob], *, repeated: bool = False) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        if repeated:
            return await self._runner.run(partial(inserting.insert_and_wake, jobs=jobs, repeated=True))
        return await self._insert(jobs) if jobs else []

    async def _insert_now(self, jobs: Sequence[NewJob]) -> list[Inserted]:
        fast = self._runner.fast
        done = None if fast is None else await self._runner.run_fast(partial(fast.insert, jobs=jobs))
        if fast is None or done is None:
            return await self._runner.run(partial(inserting.insert_and_wake, jobs=jobs))
        if not done[0].was_new:  # Only a lone job can be a duplicate here.
            return done
        if any(job.lock is not None for job in jobs):
            with suppress(StoreError):  # The jobs are stored, and the next fetch passes their locks on.
                await self._runner.run_fast(fast.pass_on_new_locks)
        self._notifications.changes.notify({job.queue for job in jobs})
        return done

    async def insert_in(self, within: AsyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        """Store jobs that exist once the caller's transaction is committed."""
        check_new_jobs(jobs, self.capabilities.max_payload)
        return await self._runner.join(within, partial(self._insert_for_caller, jobs=jobs))

    def insert_in_sync(self, within: SyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        return self._runner.join_sync(within, partial(self._insert_for_caller, jobs=jobs))

    # Calls of a function under `once`

    def is_in_database_of(self, within: object) -> bool:
        own = self._runner.database.sync_engine
        return isinstance(within, Session) and is_same_database(writing_engine(within), own)

    def call_in_sync[R](self, within: SyncTransaction, call: StoreCall[R]) -> R:
        def join[T](work: Callable[[JobTransaction], T]) -> T:
            return self._runner.join_sync(within, work)

        return self._call_joined(call, join)

    async def call_in[R](self, within: AsyncTransaction, call: StoreCall[R]) -> R:
        return await self._runner.join(within, lambda tx: self._call_joined(call, lambda work: work(tx)))

    def _call_joined[R](self, call: StoreCall[R], join: Join) -> R:
        return run_at_once(call(cast("JobStore", JoinedStore(self._runner.dialect, join))))

    def after_commit_of(self, within: SyncTransaction, call: Callable[[], None]) -> None:
        follow_commit(writing_connection(cast("Session", within))).writes[call] = None

    def cancel_in_sync(self, within: SyncTransaction, job_id: str, actor: Actor, note: str) -> CancelResult:
        return self.call_in_sync(within, lambda store: store.cancel(job_id, actor, note))

    async def follow_up_cancel(self, job_id: str) -> None:
        await self._runner.run(partial(cancels.follow_up_now, job_id=job_id))

    # Running

    async def fetch(self, request: JobFetchRequest) -> Fetched:
        seen = self._notifications.changes.latest
        if (fetched := await self._fetch_fast(request)) is not None:
            self._held_back.discard(request.worker)
        else:
            self._held_back.add(request.worker)
            fetched = await self._runner.run(partial(fetching.fetch, request=request, turns=self._runner.turns))
            self._used_up.note(fetched)
        return replace(fetched, seen=seen)

    async def _fetch_fast(self, request: JobFetchRequest) -> Fetched | None:
        if (fast := self._runner.fast) is None or request.most <= 0:
            return None
        asked = self._used_up.leave_out(request)
        found = await self._runner.run_fast(partial(fast.fetch, request=asked))
        return found if asked is request or (found and found.jobs) else None  # a worker waits only after a full look

    async def wait(self, queues: Sequence[str], timeout: timedelta, *, since: int | None = None) -> bool:
        return await self._runner.wait(queues, timeout, since)

    async def fetched(self, fetch_id: str) -> list[FetchedJob]:
        return await self._runner.run(partial(fetching.fetched, fetch_id=fetch_id))

    async def start(self, starts: Sequence[Start]) -> list[bool]:
        fast = self._runner.fast if starts else None
        done = None if fast is None else await self._runner.run_fast(partial(fast.start, starts=starts))
        return await self._runner.run(partial(self._start, starts=starts)) if done is None else done

    async def hold_group(self, queue: str, group: str, delay: timedelta) -> None:
        await self._runner.run(partial(group_rates.hold_group, queue=queue, group=group, delay=to_microseconds(delay)))

    async def undo_starts(self, worker: str, fetch_id: str) -> None:
        await self._runner.run(partial(start_permits.undo_starts, worker=worker, fetch_id=fetch_id))

    async def release(self, jobs: Sequence[FencedId]) -> list[bool]:
        return await self._runner.run(partial(_release, jobs=jobs))

    async def heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        note_worker(self._runner.database.sync_engine)
        return await self._runner.run(partial(leases.heartbeat, heartbeat=heartbeat))

    def standby_heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        return self._runner.run_apart(partial(leases.standby_heartbeat, heartbeat=heartbeat))

    async def watch(self, worker: str, queues: Sequence[str]) -> Watched:
        return await self._runner.look(partial(leases.watch, worker=worker, queues=queues))

    async def unregister(self, worker: str) -> None:
        await self._runner.run(partial(leases.unregister, worker=worker))

    # Results and steps

    async def record_step(self, job: FencedId, name: str, result: EncodedResult) -> bool:
        step = [NewStep(job, name, result)]
        # A caller's open transaction may lock the job. Only this step waits for that.
        return all(await self._record_steps(step)) or all(await self._record_steps_now(step, skip_locked=False))

    async def _record_steps_now(self, steps: Sequence[NewStep], *, skip_locked: bool) -> list[bool]:
        if skip_locked and (fast := self._runner.fast) is not None:
            return await self._runner.run_fast(lambda _: fast.record_steps(steps))
        return await self._runner.run(partial(record_steps, steps=steps, skip_locked=skip_locked))

    def prepare_in_sync(self, within: SyncTransaction) -> None:
        self._runner.join_sync(within, lambda _: None)

    def record_step_in_sync(self, within: SyncTransaction, job: FencedId, name: str, result: EncodedResult) -> bool:
        return self._runner.join_sync(within, partial(record_new_step, step=NewStep(job, name, result)))

    async def committed_step(self, job_id: str, name: str) -> EncodedResult | None:
        return await self._runner.run(partial(committed_step, job_id=job_id, name=name))

    async def steps(self, job_id: str) -> dict[str, EncodedResult]:
        return (await self._read_steps([job_id]))[0]

    async def _read_steps_now(self, ids: Sequence[str]) -> list[dict[str, EncodedResult]]:
        if (fast := self._runner.fast) is None:
            return steps_of_each(ids, await self._runner.look(partial(read_steps, ids=ids)))
        return steps_of_each(ids, await self._runner.run_fast(lambda _: fast.steps(ids)))

    async def now(self) -> datetime:
        return to_time(await self._runner.look(lambda tx: tx.now))

    async def key_holder(self, task: str, key: str) -> str | None:
        return await self._runner.look(partial(reading.key_holder, task=task, key=key))

    async def attempts(self, job_id: str) -> list[AttemptRecord]:
        return (await self._read_attempts([job_id]))[0]  # each run of a saga reads them

    async def get(self, job_id: str) -> JobRecord | None:
        return (await self._read_jobs([job_id]))[0]

    async def state_of_job(self, job_id: str) -> JobState | None:
        return (await self._read_states([job_id]))[0]

    async def statuses(self, ids: Sequence[str]) -> dict[str, JobStatus]:
        return (await self._read_statuses([tuple(ids)]))[0]

    async def count_dependencies(self, job_id: str) -> tuple[int, int]:
        return (await self._count_dependencies([job_id]))[0]

    async def results(self, ids: Sequence[str]) -> dict[str, TaskResult]:
        return {job_id: kept for job_id, kept in zip(ids, await self._read_results(ids), strict=True) if kept}

    async def signal(self, signal: Signal) -> bool:
        fast = self._runner.fast if signal.actor is None and signal.value != TIMED_OUT else None
        if fast is not None and (queue := await self._runner.run_fast(partial(fast.wake, signal=signal))):
            self._notifications.wake(queue)
            return True
        return await self._runner.run(partial(signals.send, signal=signal))

    async def signal_in(self, within: AsyncTransaction, signal: Signal) -> bool:
        """Store a signal that counts once the caller's transaction is committed."""
        return await self._runner.join(within, partial(signals.send, signal=signal))

    def signal_in_sync(self, within: SyncTransaction, signal: Signal) -> bool:
        return self._runner.join_sync(within, partial(signals.send, signal=signal))

    async def wait_for_sender(self, job_id: str, entry: str) -> bool:
        return await self._runner.run(partial(signals.wait_for_sender, job_id=job_id, entry=entry))

    # Ends of runs

    async def settle(self, outcomes: Sequence[JobOutcome]) -> list[bool]:
        fast = self._runner.fast if outcomes else None
        if fast is None:
            settled = await self._runner.run(partial(settling.settle, outcomes=outcomes))
        else:
            done = await self._runner.run_fast(partial(fast.settle, outcomes=outcomes))
            left = [outcome for outcome, each in zip(outcomes, done, strict=True) if each is None]
            rest = iter(await self._runner.run(partial(settling.settle, outcomes=left)) if left else ())
            settled = [next(rest) if each is None else each for each in done]
        if self._held_back or fast is None or fast.expects_locks or not self.capabilities.push:
            self._notifications.wake()  # A limit may have room again, a lock be free, or the run have enqueued a job.
        return settled

    async def finish_in(self, within: AsyncTransaction, done: Succeed) -> bool:
        """Record a job as succeeded together with the work in the caller's transaction.

        `False`: the run has lost the job, and the transaction should be rolled back.
        """
        return await self._runner.join(within, partial(self._finish, done=done))

    def finish_in_sync(self, within: SyncTransaction, done: Succeed) -> bool:
        return self._runner.join_sync(within, partial(self._finish, done=done))

    def _finish(self, tx: JobTransaction, done: Succeed) -> bool:
        if is_borrowed(tx.connection.engine):
            raise ConfigurationError(
                "finish_in cannot see whether a connection of a driver commits; give a SQLAlchemy session or connection"
            )
        with latest_rows(tx.connection):
            if is_done := settling.finish(tx, done):
                # After a rollback, a commit would let the job succeed without its work.
                refuse_commit_after_rollback(tx.connection)
        if (fast := self._runner.fast) is not None and done.ends_run and ANY_QUEUE in tx.wakes:
            # The job had a lock. This worker fetches after its settlement and passes it on, so no other need wake.
            fast.expects_locks = True
            tx.notified.add(ANY_QUEUE)
        return is_done

    async def recover(self, most: int) -> Recovered:
        if self.name == "postgresql":
            await self._runner.read(lambda tx: frozen.end_transactions(tx.connection))
            if self._snapshots.is_due:
                await self._runner.read(lambda tx: self._snapshots.check(tx.connection))
        return await self._runner.run(partial(settling.recover, most=most))

    async def claim(self, task: str, key: str, job: FencedId) -> JobClaim:
        return await self.claim_with_aliases(task, (), key, job)

    async def claim_with_aliases(self, task: str, aliases: Sequence[str], key: str, job: FencedId) -> JobClaim:
        return await self._runner.run(partial(settling.claim, names=(task, *aliases), key=key, job=job))

    async def report(self, reports: Sequence[BreakerReport]) -> list[BreakerState]:
        return await self._runner.run(partial(controls.report, reports=reports))

    # Retention

    async def lease_retention(self, worker: str, lease: timedelta) -> timedelta:
        return await self._runner.run(partial(retaining.take_lease, worker=worker, lease=lease))

    async def purge_expired(self, retention: Retention, most: int) -> Purged:
        purged = await self._runner.run(partial(retaining.purge_expired, retention=retention, most=most))
        if (now := await self._runner.look(lambda tx: tx.now)) >= self._next_repair:
            self._next_repair = now + retaining.REPAIR_INTERVAL
            used = await self._runner.read(retaining.in_use)  # apart, so that SQLite's writers need not wait
            await self._runner.run(partial(retaining.repair, used=used))
            if missed := await self._runner.read(followups.find_missed):
                await self._runner.run(lambda tx: tx.followups.update(deepcopy(missed)))  # a try uses its sets up
        if retention.cancelled is None:
            return purged
        return await purge_cancelled(SqlCancelledJobs(self._runner, retention.cancelled, now), purged, most)


def _release(tx: JobTransaction, jobs: Sequence[FencedId]) -> list[bool]:
    tx.wakes.add(ANY_QUEUE)
    return fetching.release(tx, jobs)
