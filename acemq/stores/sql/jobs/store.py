"""A job store in a database."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from functools import partial

import sqlalchemy as sa
from msgspec.structs import replace
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._sql.joining import AsyncTransaction, SyncTransaction
from acemq._sql.sqlite_file import Durability
from acemq.clock import SYSTEM, Clock
from acemq.stores.job_changes import ANY_QUEUE
from acemq.stores.job_inserts import SharedInserts
from acemq.stores.job_rules import check_new_jobs
from acemq.stores.job_values import (
    BreakerReport,
    BreakerState,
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
    JobStoreCapabilities,
    NewJob,
    Recovered,
    Start,
    Succeed,
    TaskResult,
    Watched,
)
from acemq.stores.sql.jobs import breakers, fetching, frozen, inserting, leases, settling, start_permits
from acemq.stores.sql.jobs.operating import Operating
from acemq.stores.sql.jobs.rates import UsedUpLimits
from acemq.stores.sql.jobs.results import read_results, read_steps, record_step
from acemq.stores.sql.jobs.rows import to_time
from acemq.stores.sql.jobs.schedules import DbSchedules
from acemq.stores.sql.jobs.step_runner import Runner
from acemq.stores.sql.jobs.transaction import JobTransaction


class DbJobStore(Operating, DbSchedules):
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
    ) -> None:
        """`create_schema`: whether `open` creates missing tables. Default: only in a SQLite file.

        `durability`: on SQLite `"process"` is faster, and may lose the last jobs when the power fails.

        `listen`: on PostgreSQL, whether workers are notified of new jobs. Otherwise they poll. Behind PgBouncer in
        transaction mode it must be false.

        `clock`: replaces the clock of the database, for tests.
        """
        self._runner = Runner(
            engine,
            schema=schema,
            prefix=prefix,
            create_schema=create_schema,
            durability=durability,
            listen=listen,
            clock=clock,
        )
        self._insert = SharedInserts(self._insert_now)
        self._notifications = self._runner.notifications
        self._used_up = UsedUpLimits(clock or SYSTEM)
        self.name = self._runner.dialect
        self.capabilities = JobStoreCapabilities(
            durable=True,
            shared=True,
            transactional=True,
            push=self._notifications.hears_other_processes,
            starts_at_fetch=self._runner.fast is not None or self.name == "sqlite",
        )

    # Setup

    async def open(self) -> None:
        """Connect, and check the tables."""
        await self._runner.open()

    async def close(self) -> None:
        await self._runner.close()

    async def create(self) -> bool:
        """Create the tables that are missing. Safe from many processes at once."""
        return await self._runner.create()

    async def check(self) -> None:
        await self._runner.check()

    def tables(self, metadata: sa.MetaData) -> list[sa.Table]:
        """Add the tables to your metadata, for Alembic."""
        return self._runner.tables.add_to(metadata)

    async def now(self) -> datetime:
        return to_time(await self._runner.read(lambda tx: tx.now))

    # Enqueueing

    async def insert(self, jobs: Sequence[NewJob], *, repeated: bool = False) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        if repeated:
            return await self._runner.run(partial(_insert, jobs=jobs, repeated=True))
        return await self._insert(jobs) if jobs else []

    async def _insert_now(self, jobs: Sequence[NewJob]) -> list[Inserted]:
        fast = self._runner.fast
        done = None if fast is None else await self._runner.run_fast(partial(fast.insert, jobs=jobs))
        if done is None:
            return await self._runner.run(partial(_insert, jobs=jobs))
        self._notifications.changes.notify({job.queue for job in jobs})
        return done

    async def insert_in(self, within: AsyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        """Store jobs that exist once the caller's transaction is committed."""
        check_new_jobs(jobs, self.capabilities.max_payload)
        return await self._runner.join(within, partial(_insert, jobs=jobs))

    def insert_in_sync(self, within: SyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        return self._runner.join_sync(within, partial(_insert, jobs=jobs))

    # Running

    async def fetch(self, request: JobFetchRequest) -> Fetched:
        seen = self._notifications.changes.latest
        if (fetched := await self._fetch_fast(request)) is None:
            fetched = await self._runner.run(partial(fetching.fetch, request=request))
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
        return await self._runner.run(partial(leases.start, starts=starts)) if done is None else done

    async def undo_starts(self, worker: str, fetch_id: str) -> None:
        await self._runner.run(partial(start_permits.undo_starts, worker=worker, fetch_id=fetch_id))

    async def release(self, jobs: Sequence[FencedId]) -> list[bool]:
        return await self._runner.run(partial(_release, jobs=jobs))

    async def heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        return await self._runner.run(partial(leases.heartbeat, heartbeat=heartbeat))

    async def watch(self, worker: str, queues: Sequence[str]) -> Watched:
        return await self._runner.read(partial(leases.watch, worker=worker, queues=queues))

    async def unregister(self, worker: str) -> None:
        await self._runner.run(partial(leases.unregister, worker=worker))

    # Results and steps

    async def results(self, ids: Sequence[str]) -> dict[str, TaskResult]:
        return await self._runner.read(partial(read_results, ids=ids))

    async def record_step(self, job: FencedId, name: str, result: EncodedResult) -> bool:
        return await self._runner.run(partial(record_step, job=job, name=name, result=result))

    async def steps(self, job_id: str) -> dict[str, EncodedResult]:
        return await self._runner.read(partial(read_steps, job_id=job_id))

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
        self._notifications.wake()  # a cap or a half-open breaker has room again
        return settled

    async def finish_in(self, within: AsyncTransaction, done: Succeed) -> bool:
        """Record a job as succeeded together with the work in the caller's transaction.

        `False`: the run has lost the job, and the transaction should be rolled back.
        """
        return await self._runner.join(within, partial(settling.finish, done=done))

    def finish_in_sync(self, within: SyncTransaction, done: Succeed) -> bool:
        return self._runner.join_sync(within, partial(settling.finish, done=done))

    async def recover(self, most: int) -> Recovered:
        if self.name == "postgresql":
            await self._runner.read(lambda tx: frozen.end_transactions(tx.connection))
        return await self._runner.run(partial(settling.recover, most=most))

    async def claim(self, task: str, key: str, job: FencedId) -> JobClaim:
        return await self._runner.run(partial(settling.claim, task=task, key=key, job=job))

    async def report(self, reports: Sequence[BreakerReport]) -> list[BreakerState]:
        return await self._runner.run(partial(breakers.report, reports=reports))


def _insert(tx: JobTransaction, jobs: Sequence[NewJob], repeated: bool = False) -> list[Inserted]:
    inserted = inserting.insert(tx, jobs, repeated)
    tx.wakes.update(job.queue for job, result in zip(jobs, inserted, strict=True) if result.was_new)
    return inserted


def _release(tx: JobTransaction, jobs: Sequence[FencedId]) -> list[bool]:
    tx.wakes.add(ANY_QUEUE)
    return fetching.release(tx, jobs)
