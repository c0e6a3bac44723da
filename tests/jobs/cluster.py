"""One database with the programs that work on its jobs, in child processes and in that of the test."""

import asyncio
import os
import signal
import sqlite3
from collections import Counter
from contextlib import AsyncExitStack, closing, contextmanager
from datetime import UTC, datetime, timedelta

import msgspec
import sqlalchemy as sa
lazy import pytest

from acemq.core.clock import SystemClock
from acemq.jobs import JobFilter, Jobs, Place
from acemq.jobs.values import FencedId, Heartbeat
from tests.crash.process import Workers
from tests.jobs.databases import changed, job_store, sync_engine
from tests.jobs.program import Plan, Tasks
from tests.support.proxy import Proxy
from tests.support.waiting import until, until_async
lazy from tests.support.tiers import full_after

SERVERS = ("postgresql", "mariadb")
BUG = "a bug in acemq"
"""In the log when a loop of a worker has failed. It begins again, so nothing else shows it."""


def on(*databases):
    """Choose the databases of the fixture `cluster`, of which `make test` runs the first. Default: all."""
    return pytest.mark.parametrize("cluster_url", full_after(1, databases), indirect=True)


class AheadClock(SystemClock):
    """The system's clock, some time ahead, so that a test need not wait for a lease or a delay."""

    def __init__(self, ahead=timedelta()):
        self.ahead = ahead

    def now(self):
        return datetime.now(UTC) + self.ahead


class Cluster(AsyncExitStack):
    """`jobs` and `tasks` are the test's own program. Only its store has a clock that `skip` moves."""

    def __init__(self, url, folder):
        super().__init__()
        self.url, self._clock = url, AheadClock()
        self._workers, self._output = Workers(folder), folder / "output"
        self.recorder = self._workers.recorder
        database = f"sqlite:///{folder / 'payments.db'}" if url.startswith("redis") else url
        self._engine = sync_engine(database, pool_pre_ping=True)

    async def __aenter__(self):
        self.callback(self._engine.dispose)
        self.tasks = await self.program(job_store(self.url, create_schema=True, clock=self._clock))
        self.jobs = self.tasks.jobs
        await self.sql("CREATE TABLE payments (job VARCHAR(36))")
        self.callback(self._check_output)
        self.enter_context(self._workers)
        return self

    def _check_output(self):
        if self._output.exists():
            _, found, trace = self._output.read_text(errors="replace").partition(BUG)
            assert not found, trace[:4_000]

    # Programs

    async def program(self, store=None, **options):
        """Open one more in this process, with connections of its own."""
        jobs = await self.enter_async_context(Jobs(store or job_store(self.url), **options))
        tasks = Tasks(jobs, self.recorder, Plan(self.url, self._workers.record))
        self.push_async_callback(tasks.engine.dispose)
        return tasks

    async def behind_proxy(self, **options):
        """The same, and the proxy between it and the server."""
        url = sa.make_url(self.url)
        proxy = await self.enter_async_context(Proxy(url.host, url.port))
        return await self.program(job_store(changed(url, host="127.0.0.1", port=proxy.port)), **options), proxy

    def spawn(self, program="tests.jobs.program", url=None, **plan):
        return self._workers.run(program, Plan(url or self.url, self._workers.record, **plan))

    @contextmanager
    def stopped(self, worker):
        with self.file_locked():  # a stopped process would keep that lock from all others
            os.kill(worker.pid, signal.SIGSTOP)
            os.waitpid(worker.pid, os.WUNTRACED)
        try:
            yield
        finally:
            os.kill(worker.pid, signal.SIGCONT)

    @contextmanager
    def file_locked(self):
        """Keep the write lock, if the database is a SQLite file."""
        if self._engine.name != "sqlite":
            yield
            return
        with closing(sqlite3.connect(self._engine.url.database, timeout=30)) as file:
            file.execute("BEGIN IMMEDIATE")
            yield

    # Time

    def skip(self, **time):
        self._clock.ahead += timedelta(**time)

    async def skip_waiting_times(self, killed):
        """End the leases of the workers with these process ids, and make all retries due."""
        for id, worker in await self.sql("SELECT id, worker FROM acemq_jobs WHERE state > 0"):
            if int(worker.split(":")[-2]) in killed:
                await self.sql(f"UPDATE acemq_jobs SET lease_until = 0 WHERE id = '{id}' AND worker = '{worker}'")
        for (id,) in await self.sql("SELECT id FROM acemq_jobs WHERE state = 0 AND waiting = 2 AND due_at > 0"):
            await self.sql(f"UPDATE acemq_jobs SET due_at = 0 WHERE id = '{id}'")

    async def recover(self):
        """Return once the leases of all fetched and running jobs have expired, and the jobs are recovered."""

        async def no_job_has_a_worker():
            await self.jobs.store.recover(100)
            return not await self.sql("SELECT id FROM acemq_jobs WHERE state > 0")

        await until_async(no_job_has_a_worker, within=90)

    # Observations

    async def sql(self, statement):
        """Run a statement past the library, and return its rows."""

        def run():
            with self._engine.begin() as connection:
                result = connection.execute(sa.text(statement))
                return [tuple(row) for row in result] if result.returns_rows else []

        return await asyncio.to_thread(run)

    async def noted(self, what, count=1):
        await until(lambda: len(self.recorder.lines(what)) >= count, within=60)

    async def is_idle(self):
        return not await self.sql("SELECT id FROM acemq_jobs LIMIT 1")

    async def dead_reasons(self):
        return dict(await self.sql("SELECT id, reason FROM acemq_jobs_dead"))

    async def worked_off(self, within=100):
        """Wait until no job is active. Count the jobs by their end and their attempts."""
        async with asyncio.timeout(within):
            while not await self.is_idle():
                await asyncio.sleep(0.1)
        ends = "SELECT outcome, attempt FROM acemq_jobs_done", "SELECT reason, attempt FROM acemq_jobs_dead"
        return Counter([row for each in ends for row in await self.sql(each)])

    def ran_once(self, handles):
        return sorted(self.recorder.ids("began")) == sorted(handle.id for handle in handles)


class ProgramsOnRedis(Cluster):
    """It observes jobs through the store, where a `Cluster` reads tables."""

    async def records(self, *places):
        found = []
        for place in places:
            pages = [await self.jobs.store.page(place, JobFilter(), None, 200)]
            while pages[-1].next:
                pages.append(await self.jobs.store.page(place, JobFilter(), pages[-1].next, 200))
            found += [job for page in pages for job in page.rows]
        return found

    async def recover(self):
        async def no_job_has_a_worker():
            await self.jobs.store.recover(100)
            return not any(queue.fetched or queue.running for queue in await self.jobs.queues.all())

        await until_async(no_job_has_a_worker, within=90)

    async def skip_waiting_times(self, killed):
        """End only the leases. Retries keep their delay, as an edit would change the revision of the job."""
        store = self.jobs.store
        for job in await self.records(Place.ACTIVE):
            if job.worker and int(job.worker.split(":")[-2]) in killed:
                runs = (FencedId(job.id, job.fence),)
                if job.state == "fetched":  # a heartbeat sets only the lease of a running job
                    await store.release(runs)
                elif workers := await store.workers():
                    worker = msgspec.structs.replace(workers[0], id=job.worker)
                    await store.heartbeat(Heartbeat(worker=worker, jobs=runs, lease=timedelta()))

    async def dead_reasons(self):
        return {job.id: job.reason for job in await self.records(Place.DEAD)}

    async def is_idle(self):
        return not (await self.jobs.read.count(Place.ACTIVE)).value

    async def worked_off(self, within=100):
        await until_async(self.is_idle, within=within)
        ended = await self.records(Place.ARCHIVE, Place.DEAD)
        return Counter((job.outcome or job.reason, job.attempt) for job in ended)


async def state_of(handle):
    """The state of a job, or the reason why it is dead, and its attempts."""
    job = await handle.get()
    return job.reason if job.state == "dead" else job.state, job.attempt


async def end_of(handle):
    await handle.wait(timedelta(seconds=60))
    return await state_of(handle)
