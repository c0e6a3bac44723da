"""A live worker keeps its jobs, whatever its handlers do with connections, threads and the event loop."""

import asyncio
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from datetime import timedelta
from urllib.parse import urlsplit

import pytest
import sqlalchemy as sa

import acemq
from acemq import DbJobStore, RetryPolicy
from acemq.errors import StoreUnavailableError
from acemq.jobs import JobContext, Jobs
from acemq.jobs.stores.memory import MemoryJobStore
from tests.jobs.cluster import AheadClock
from tests.jobs.databases import async_engine, changed, execute, job_store, new_database, sync_engine
from tests.jobs.program import times
from tests.support.proxy import Proxy
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

PATIENCE = timedelta(seconds=60)
SHORT = times(heartbeat=0.5, heartbeat_timeout=4)
POOL, JOBS = 4, 10


@pytest.fixture
def url(request):
    """Of an empty store, which is reached by host name."""
    url = request.getfixturevalue("redis_url") if request.param == "redis" else new_database(request, request.param)
    return url.replace("127.0.0.1", "localhost")


def on(*kinds):
    return pytest.mark.parametrize("url", full_after(1, kinds), indirect=True)


@asynccontextmanager
async def default_threads_filled():
    release, loop = threading.Event(), asyncio.get_running_loop()
    calls = [loop.run_in_executor(None, release.wait) for _ in range(32)]
    try:
        yield
    finally:
        release.set()
        await asyncio.gather(*calls)


async def work_greedily(url, queue, block, stop, options):
    """Run jobs that use up all that they share with their worker, until `stop`. Returns how they have ended."""
    is_redis = url.startswith("redis")
    engine = None if is_redis else async_engine(url, pool_size=POOL, max_overflow=0)
    jobs, begun = Jobs(job_store(engine or url)), []

    async def hold_connection():
        while engine is not None:
            with suppress(sa.exc.TimeoutError):
                async with engine.connect():
                    await asyncio.Event().wait()

    @jobs.task(f"greedy.{queue}", queue=queue, timeout=timedelta(minutes=20))
    async def greedy() -> None:
        begun.append(None)
        await until(lambda: len(begun) == JOBS)
        holding = asyncio.create_task(hold_connection())
        await until(lambda: engine is None or engine.pool.checkedout() == POOL)
        async with default_threads_filled():
            while not stop.is_set():
                await asyncio.sleep(block / 4)
                stop.wait(block)
        holding.cancel()
        await asyncio.wait([holding])

    async with AsyncExitStack() as stack:
        if engine is not None:
            stack.push_async_callback(engine.dispose)
        await stack.enter_async_context(jobs)
        handles = await jobs.enqueue_many([greedy.call()] * JOBS)
        async with jobs.work(queue, concurrency=JOBS, **options):
            await until(stop.is_set, within=600)
            await until_async(lambda: have_ended(handles), within=90)
        return Counter([(job := await each.get()).reason or job.state for each in handles])


async def have_ended(handles):
    with suppress(StoreUnavailableError):
        return all([(await each.get()).finished_at for each in handles])


async def ends_of_greedy_workers(url, *, workers, seconds, block, options):
    """Each has an event loop of its own. A calm worker beside them recovers what it can."""
    stop, queues = threading.Event(), [f"greedy{number}" for number in range(workers)]
    async with Jobs(job_store(url, create_schema=True)) as calm, calm.work("calm", **options):

        async def all_run():
            return sum(queue.running for queue in await calm.queues.all()) == workers * JOBS

        with ThreadPoolExecutor(workers) as threads:
            ends = [threads.submit(asyncio.run, work_greedily(url, each, block, stop, options)) for each in queues]
            try:
                await until_async(all_run)
                await asyncio.sleep(seconds)  # the time for which the leases must hold
            finally:
                stop.set()
            return sum(await asyncio.gather(*map(asyncio.wrap_future, ends)), Counter())


@pytest.mark.full
@on("postgresql", "sqlite", "mariadb", "redis")
async def test_handlers_that_use_up_connections_threads_and_loop_keep_their_jobs(url, caplog):
    ends = await ends_of_greedy_workers(url, workers=1, seconds=6, block=0.6, options=SHORT)
    assert ends == {"succeeded": JOBS}
    assert "renews its leases on an extra one" in caplog.text


@pytest.mark.full
@pytest.mark.timeout(600)
@on("postgresql", "mariadb", "redis")
async def test_two_greedy_workers_with_default_times_have_no_zombie_after_two_leases(url):
    assert await ends_of_greedy_workers(url, workers=2, seconds=125, block=3, options={}) == {"succeeded": 2 * JOBS}


@pytest.mark.full
@on("sqlite")
async def test_a_worker_whose_loop_hangs_loses_its_jobs(url):
    jobs, is_dead = Jobs(url), threading.Event()

    @jobs.task("hang")
    async def hang() -> None:
        is_dead.wait(30)

    async def recover(job_id):
        async with Jobs(url) as other, other.work("other", **SHORT):
            await until_async(lambda: is_zombie(other, job_id))
        is_dead.set()

    async def is_zombie(other, job_id):
        return (await other.get(job_id)).reason == "zombie"

    async with jobs:
        recovering = asyncio.create_task(asyncio.to_thread(asyncio.run, recover((await hang.enqueue()).id)))
        async with jobs.work("default", **SHORT):
            await recovering


@pytest.mark.full
async def test_handlers_that_block_do_not_begin_without_a_lease(jobs):
    had_lease = []

    @jobs.task("report")
    async def report(job: JobContext) -> None:
        had_lease.append(job.has_lease)
        time.sleep(0.2)  # noqa: ASYNC251

    handles = await jobs.enqueue_many([report.call()] * 6)
    async with jobs.work("default", **times(heartbeat=0.1, heartbeat_timeout=0.9, recovery_interval=600)):
        await until_async(lambda: have_ended(handles))
    assert had_lease == [True] * 6


@on("postgresql", "redis", "mariadb")
async def test_stores_and_transports_connect_while_the_default_threads_are_busy(url):
    async with default_threads_filled(), asyncio.timeout(30):
        async with Jobs(job_store(url, create_schema=True)) as jobs:
            assert await jobs.store.workers() == []
        async with acemq.connect(url if url.startswith("redis") else f"{url}?create_schema=true"):
            pass


@on("postgresql")
async def test_a_synchronous_engine_works_while_the_default_threads_are_busy(url):
    engine = sync_engine(url)
    async with default_threads_filled(), asyncio.timeout(30), Jobs(DbJobStore(engine, create_schema=True)) as jobs:
        assert await jobs.store.workers() == []
    engine.dispose()


@pytest.mark.full
@on("postgresql", "mariadb")
async def test_one_silent_connection_ends_the_idle_ones(url, monkeypatch):
    async with Proxy("127.0.0.1", urlsplit(url).port) as proxy:
        engine = async_engine(changed(url, host="127.0.0.1", port=proxy.port))
        async with Jobs(DbJobStore(engine, create_schema=True)) as jobs:
            async with engine.connect(), engine.connect(), engine.connect():
                accepted = proxy.accepted
            proxy.swallow("to_client")
            monkeypatch.setattr("acemq.jobs.stores.sql.database.CALL_SECONDS", 0.2)
            with pytest.raises(StoreUnavailableError):
                await jobs.store.now()
            monkeypatch.undo()
            proxy.release()
            await until(lambda: proxy.open_connections == 0)
            await jobs.store.now()
            assert proxy.accepted > accepted
        await engine.dispose()


@on("postgresql")
async def test_the_first_end_of_a_worker_needs_no_new_connection(url):
    async with Proxy("127.0.0.1", urlsplit(url).port) as proxy:
        jobs = Jobs(DbJobStore(changed(url, host="127.0.0.1", port=proxy.port), create_schema=True))

        @jobs.task("report")
        async def report() -> None:
            proxy.refuse()
            worker.stop()

        async with jobs:
            await report.enqueue()
            worker = await jobs.work("default", drain=timedelta(seconds=5), stop_grace=timedelta(seconds=1))
            assert (await worker.stopped()).is_clean


@pytest.mark.full
async def test_a_step_of_the_stores_clock_buries_no_job_of_a_live_worker():
    clock, may_end = AheadClock(), asyncio.Event()
    jobs = Jobs(MemoryJobStore(clock=clock))

    @jobs.task("backup")
    async def backup() -> None:
        await may_end.wait()

    async def heartbeats(count):
        seen = set()

        async def are_sent():
            seen.add((await jobs.workers.all())[0].heartbeat_at)
            return len(seen) > count

        await until_async(are_sent)

    async with jobs, jobs.work("default", **times(heartbeat=0.2, recovery_interval=0.01)):
        handle = await backup.enqueue()
        await heartbeats(3)
        clock.ahead = timedelta(minutes=2)
        await heartbeats(3)
        may_end.set()
        assert (await handle.wait(PATIENCE)).state == "succeeded"


@pytest.mark.full
@on("mariadb")
async def test_a_heartbeat_does_not_fail_finish_in_under_snapshot_isolation(url):
    if not execute(url, "SHOW VARIABLES LIKE 'innodb_snapshot_isolation'"):
        pytest.skip("this server has no snapshot isolation")
    engine = async_engine(url, connect_args={"init_command": "SET innodb_snapshot_isolation = ON"})
    jobs, afterwards = Jobs(DbJobStore(engine, create_schema=True)), []

    async def progress_is_stored():
        return (await handle.get()).progress is not None

    @jobs.task("invoice", retry=RetryPolicy.fixed(1, timedelta(0)))
    async def invoice(job: JobContext) -> None:
        async with engine.begin() as connection:
            await connection.exec_driver_sql("SELECT count(*) FROM acemq_jobs")
            job.progress(50)
            await until_async(progress_is_stored)
            await job.finish_in(connection)
            afterwards.append(await connection.scalar(sa.text("SELECT @@innodb_snapshot_isolation")))

    async with jobs:
        handle = await invoice.enqueue()
        async with jobs.work("default", **times()):
            job = await handle.wait(PATIENCE)
    await engine.dispose()
    assert (job.state, job.last_error, afterwards) == ("succeeded", None, [1])
