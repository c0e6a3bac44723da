"""One `Jobs` in several event loops, threads and forked processes, and at the end of the program."""

import asyncio
import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from datetime import timedelta
from itertools import permutations
from pathlib import Path

import pytest
import sqlalchemy as sa
from msgspec.structs import replace

from acemq import DbJobStore, LoopError, MemoryJobStore, StoreUnavailableError
from acemq.jobs import BlockingJobs, Jobs, Place
from tests.jobs.databases import async_engine, job_store, new_database
from tests.support.tiers import full_after
from tests.support.waiting import until

LIMIT = timedelta(seconds=30)
SERVERS = ("postgresql", "redis")
forks = pytest.mark.skipif(not hasattr(os, "fork"), reason="this system does not fork")


@pytest.fixture(params=full_after(1, ["sqlite", "postgresql", "redis"]))
def url(request):
    return request.getfixturevalue("redis_url") if request.param == "redis" else new_database(request, request.param)


def jobs_and_task(store):
    jobs = Jobs(store)
    return jobs, jobs.task("take")(lambda: None)


def in_another_loop(call):
    return asyncio.to_thread(asyncio.run, call)


def output_of(scenario, url, may_log=False):
    command = [sys.executable, "-m", "tests.jobs.loops_program", scenario, url]
    ran = subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True, text=True, timeout=100)
    assert ran.returncode == 0, ran.stderr
    assert may_log or ran.stderr == ""
    return ran.stdout.strip()


def stored(url, job_id):
    with BlockingJobs(Jobs(url)) as plain:
        return plain.get(job_id)


@pytest.mark.parametrize("order", list(permutations(["async", "plain", "other loop"])), ids=", ".join)
async def test_callers_of_all_kinds_come_in_any_order(order, tmp_path):
    jobs, take = jobs_and_task(f"sqlite:///{tmp_path}/jobs.db")
    calls = {
        "async": take.enqueue,
        "plain": lambda: asyncio.to_thread(BlockingJobs(jobs).enqueue, take),
        "other loop": lambda: in_another_loop(take.enqueue()),
    }
    for kind in order * 2:
        await calls[kind]()
    assert (await jobs.read.count(Place.ACTIVE)).value == 6
    await jobs.close()
    await until(lambda: "acemq jobs loop" not in [thread.name for thread in threading.enumerate()])


@pytest.mark.full
def test_threads_with_a_loop_for_each_call_store_each_job_once(url):
    """JC-70. In a process of its own: a driver whose loop ends under it leaves garbage, which warns in a later test."""
    assert output_of("makes_a_loop_for_each_call", url, may_log=True) == "True"


def test_a_program_with_a_loop_for_each_call_does_not_connect_for_each(tmp_path):
    class Store(DbJobStore):
        opens = 0

        async def open(self):
            self.opens += 1
            await super().open()

    jobs, take = jobs_and_task(Store(f"sqlite:///{tmp_path}/jobs.db"))
    for _ in range(10):
        asyncio.run(take.enqueue())
    asyncio.run(jobs.close())
    assert jobs.store.opens == 3


@pytest.mark.parametrize("is_closed", [True, False])
def test_a_loop_that_just_stops_keeps_no_other_from_the_store(is_closed):
    jobs, take = jobs_and_task(MemoryJobStore())
    loop = asyncio.new_event_loop()
    handle = loop.run_until_complete(take.enqueue())
    if is_closed:
        loop.close()
    assert asyncio.run(jobs.get(handle.id))
    loop.close()


@pytest.mark.full
def test_a_stopped_loop_keeps_the_jobs_that_it_has_entered():
    jobs, take = jobs_and_task(MemoryJobStore())
    with asyncio.Runner() as runner:
        runner.run(jobs.__aenter__())
        with pytest.raises(LoopError, match="has stopped"):
            asyncio.run(take.enqueue())


async def test_an_enqueue_outlasts_the_end_of_the_loop_that_serves_it():
    has_stored, is_open = threading.Event(), threading.Event()

    class Store(MemoryJobStore):
        async def insert(self, jobs, *, repeated=False):
            inserted = await super().insert(jobs, repeated=repeated)
            if not repeated:
                has_stored.set()
                await asyncio.Event().wait()
            return inserted

    async def first_caller():
        await jobs.queues.all()
        is_open.set()
        await until(has_stored.is_set)

    jobs, take = jobs_and_task(Store())
    first = asyncio.create_task(in_another_loop(first_caller()))
    await until(is_open.is_set)
    handle = await take.enqueue()
    assert [job.id for job in (await jobs.read.page(Place.ACTIVE)).rows] == [handle.id]
    await first


def test_an_enqueue_that_comes_while_the_loop_of_the_store_ends_is_made_again():
    is_ending, is_connected, is_closed = threading.Event(), threading.Event(), threading.Event()

    @asynccontextmanager
    async def connection():
        try:
            yield
        finally:
            is_closed.set()

    class Store(MemoryJobStore):
        async def insert(self, jobs, *, repeated=False):
            if not repeated:
                async with connection():
                    is_connected.set()
                    while not is_closed.is_set():
                        await asyncio.sleep(0)
                    raise StoreUnavailableError("this connection is closed", transient=False)
            return await super().insert(jobs, repeated=repeated)

        async def close(self):
            await asyncio.sleep(0.05)

    async def clean_up():
        try:
            await asyncio.Event().wait()
        finally:
            is_ending.set()
            await until(is_connected.is_set)

    async def first_caller():
        task = asyncio.create_task(clean_up())
        await jobs.queues.all()
        return task

    store = Store()
    store.capabilities = replace(store.capabilities, shared=True)
    jobs, take = jobs_and_task(store)
    with ThreadPoolExecutor(1) as thread:
        thread.submit(asyncio.run, first_caller())
        is_ending.wait(30)
        assert asyncio.run(take.enqueue()).was_new


async def test_a_call_raises_if_the_loop_of_the_store_is_blocked_and_is_not_made_later(monkeypatch):
    monkeypatch.setattr("acemq._util.aio.portal._LOOP_CHECK_SECONDS", 0.001)
    jobs, take = jobs_and_task(MemoryJobStore())
    async with jobs, jobs.work("other"):
        with ThreadPoolExecutor(1) as thread, pytest.raises(LoopError, match="is blocked"):
            thread.submit(asyncio.run, take.enqueue()).result(30)
        await asyncio.sleep(0)
        assert (await jobs.read.count(Place.ACTIVE)).value == 0
        with ThreadPoolExecutor(1) as thread, pytest.raises(LoopError, match="is blocked"):
            thread.submit(asyncio.run, jobs.close()).result(30)


async def test_a_blocking_call_raises_if_the_loop_of_the_store_waits_for_its_thread(monkeypatch):
    monkeypatch.setattr("acemq._util.aio.portal._LOOP_CHECK_SECONDS", 0.001)
    jobs, take = jobs_and_task(MemoryJobStore())
    async with jobs:
        thread = ThreadPoolExecutor(1)
        with pytest.raises(LoopError, match="is blocked"):
            thread.submit(BlockingJobs(jobs).enqueue, take).result(30)
        await asyncio.to_thread(thread.shutdown)
        assert (await jobs.read.count(Place.ACTIVE)).value == 0


async def test_a_worker_takes_the_store_into_its_loop():
    loops = set()

    class Store(MemoryJobStore):
        async def fetch(self, request):
            loops.add(asyncio.get_running_loop())
            return await super().fetch(request)

    jobs, take = jobs_and_task(Store())
    plain = BlockingJobs(jobs)
    handle = await asyncio.to_thread(plain.enqueue, take)
    async with jobs.work("default") as worker:
        await asyncio.to_thread(plain.close)
        await handle.wait(LIMIT)
        assert (loops, worker.health().status) == ({asyncio.get_running_loop()}, "up")
    await jobs.close()


async def test_workers_run_in_two_loops_and_a_third_closes_them(url):
    jobs, take = jobs_and_task(job_store(url, create_schema=True))

    @jobs.task("here", queue="other")
    async def here():
        loops.append(asyncio.get_running_loop())

    loops = []
    await asyncio.to_thread(BlockingJobs(jobs).run, lambda jobs: jobs.work("default"))
    worker = await jobs.work("other")
    for task in (take, here):
        assert (await (await task.enqueue()).wait(LIMIT)).state == "succeeded"
    await in_another_loop(jobs.close())
    assert (loops, (await worker.stopped()).is_clean) == ([asyncio.get_running_loop()], True)
    async with jobs:
        assert await jobs.workers.all() == []


async def test_the_pool_of_the_program_gets_no_connection_of_another_loop(postgres_url):
    engine = async_engine(postgres_url)
    jobs, take = jobs_and_task(DbJobStore(engine.execution_options(logging_token="jobs"), create_schema=True))
    await asyncio.to_thread(BlockingJobs(jobs).enqueue, take)
    async with engine.begin() as connection:
        assert await connection.scalar(sa.text("SELECT count(*) FROM acemq_jobs")) == 1
        handle = await take.enqueue_in(connection)
        assert await handle.get() is None
    assert await handle.get()
    await jobs.close()
    await engine.dispose()


@pytest.mark.full
@forks
@pytest.mark.parametrize(
    "url", ["sqlite", *(pytest.param(each, marks=pytest.mark.full) for each in SERVERS)], indirect=True
)
def test_forked_children_enqueue_while_the_worker_of_the_parent_runs(url):
    assert output_of("forks_in_a_job", url).split() == ["succeeded"] * 3


@pytest.mark.full
@forks
def test_a_child_loses_no_job_when_its_parent_closes_the_file(tmp_path):
    url = f"sqlite:///{tmp_path}/jobs.db"
    assert stored(url, output_of("outlives_its_parent", url))


@pytest.mark.full
@forks
def test_no_fork_waits_out_its_time_limit_for_a_thread_that_the_last_one_has_paused(tmp_path):
    assert float(output_of("forks_in_a_row", f"sqlite:///{tmp_path}/jobs.db")) < 10


@pytest.mark.full
@forks
def test_a_child_does_not_enqueue_into_its_copy_of_a_store_in_memory():
    assert "close the jobs before the fork" in output_of("outlives_its_parent", "memory")


@pytest.mark.full
@pytest.mark.parametrize("scenario", ["ends_during_a_job", pytest.param("goes_on_in_a_thread", marks=pytest.mark.full)])
def test_a_worker_in_the_background_drains_when_the_program_ends(scenario, tmp_path):
    url = f"sqlite:///{tmp_path}/jobs.db"
    assert stored(url, output_of(scenario, url)).state == "succeeded"
    with BlockingJobs(Jobs(url)) as plain:
        assert plain.run(lambda jobs: jobs.workers.all()) == []


async def test_waiting_outlasts_an_outage_of_the_store(sim):
    @sim.jobs.task("price", keep_result=timedelta(hours=1))
    async def price() -> int:
        return 42

    handle = await price.enqueue()
    sim.link.refused = {"state_of_job", "get", "results"}
    with pytest.raises(TimeoutError):
        await handle.wait(timedelta(milliseconds=10))
    result = asyncio.create_task(handle.result())
    await sim.jobs.work("default")
    for refused in ({"results"}, set()):
        await sim.advance(5)
        assert not result.done()
        sim.link.refused = refused
    await sim.advance(5)
    assert await result == 42


async def test_waiting_ends_when_the_store_refuses_for_good():
    class Store(MemoryJobStore):
        async def state_of_job(self, job_id):
            raise StoreUnavailableError("wrong password", transient=False)

    _, take = jobs_and_task(Store())
    with pytest.raises(StoreUnavailableError, match="password"):
        await (await take.enqueue()).wait(LIMIT)


@pytest.mark.parametrize("kind", full_after(1, ["sqlite", "postgresql", "mariadb", "redis"]))
async def test_waiting_reads_only_the_state_until_the_job_has_ended(kind, request, monkeypatch):
    url = request.getfixturevalue("redis_url") if kind == "redis" else new_database(request, kind)
    jobs, take = jobs_and_task(store := job_store(url, create_schema=True))
    get, read = store.get, []
    monkeypatch.setattr(store, "get", lambda job_id: read.append(job_id) or get(job_id))
    async with jobs:
        first, locked = await jobs.enqueue_many([take.options(lock="one").call()] * 2)
        for handle in (first, locked):
            with pytest.raises(TimeoutError):
                await handle.wait(timedelta(milliseconds=100))
        assert read == []
        await first.cancel()
        async with jobs.work("default"):
            assert [(await each.wait(LIMIT)).state for each in (first, locked)] == ["dead", "succeeded"]
        with pytest.raises(LookupError):
            await take.handle("00000000-0000-7000-8000-000000000000").wait(LIMIT)
