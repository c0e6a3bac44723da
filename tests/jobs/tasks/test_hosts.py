"""Jobs in their hosts: a connection, an App, threads, several event loops, a unit test."""

import asyncio
import gc
import threading
import weakref
from datetime import timedelta

import pytest

import acemq
from acemq import App, DbJobStore, MemoryJobStore, RetryPolicy, StoreUnavailableError, TaskDefinitionError
from acemq.jobs import BlockingJobs, JobContext, Jobs
from tests.support.waiting import until

LIMIT = timedelta(seconds=30)


@pytest.mark.parametrize("url", ["memory://", "sqlite:///{}/mq.db"])
async def test_a_connection_has_the_health_of_its_jobs_and_drains_their_workers(url, tmp_path):
    """JC-66"""
    async with acemq.connect(url.format(tmp_path)) as mq:
        jobs = mq.jobs()
        handle = await jobs.task("take")(lambda: None).enqueue()
        worker = await jobs.work("default")
        assert (await handle.wait(LIMIT)).state == "succeeded"
        await jobs.queues.pause("default", by="amy")
        part = (await mq.health()).parts[-1]
        assert (part.name, part.status, part.detail) == ("jobs", "degraded", "jobs.queue default: paused by amy")
    await asyncio.wait_for(worker.stopped(), 30)


async def test_a_connection_forgets_jobs_that_were_closed():
    async with acemq.connect("memory://") as mq:
        async with mq.jobs() as jobs:
            closed = weakref.ref(jobs)
        del jobs
        assert [part.name for part in (await mq.health()).parts] == ["connection"]
        gc.collect()
        assert closed() is None


async def test_a_connection_closes_all_jobs_that_were_opened_again():
    closed = []

    class Store(MemoryJobStore):
        async def close(self):
            closed.append(self)
            await super().close()

    stores = [Store(), Store()]
    async with acemq.connect("memory://") as mq:
        for jobs in map(mq.jobs, stores):
            await jobs.close()
            await jobs.task("take")(lambda: None).enqueue()
        assert [part.name for part in (await mq.health()).parts] == ["connection", "jobs", "jobs 2"]
    assert closed == stores


async def test_the_jobs_of_a_connection_have_the_prefix_of_its_tables(tmp_path):
    url = f"sqlite:///{tmp_path}/mq.db"
    async with acemq.connect(f"{url}?prefix=shop_") as mq, Jobs(DbJobStore(url, prefix="shop_")) as beside:
        handle = await mq.jobs().task("take")(lambda: None).enqueue()
        assert await beside.get(handle.id)


async def test_an_app_runs_jobs_and_has_their_health(jobs):
    take, app = jobs.task("take")(lambda: None), App("memory://")
    app.work(jobs, "default")
    async with app.lifespan():
        assert (await (await take.enqueue()).wait(LIMIT)).state == "succeeded"
        assert (await app.mq.health()).parts[-1].name == "jobs"
    assert await jobs.workers.all() == []


async def test_an_app_with_only_jobs_needs_no_url_and_refuses_to_publish(jobs, monkeypatch):
    monkeypatch.delenv("ACEMQ_URL", raising=False)
    take, app = jobs.task("take")(lambda: None), App()
    app.work(jobs, "default")
    async with app.lifespan():
        assert (await (await take.enqueue()).wait(LIMIT)).state == "succeeded"
        assert [part.name for part in (await app.mq.health()).parts] == ["jobs"]
        with pytest.raises(acemq.ConfigurationError, match=r"no broker, which mq\.send needs"):
            await app.mq.send("orders", 1)
    app.declare(acemq.Topology().queue("orders"))
    with pytest.raises(acemq.ConfigurationError, match="no URL of a broker"):
        await app.run()


async def test_without_error_texts_the_diagnostics_of_jobs_have_only_the_class(told, caplog):
    async with acemq.connect("memory://", error_text=False, on_diagnostic=told.append) as mq:
        jobs = mq.jobs(retry=RetryPolicy.none())
        take = jobs.task("take")(lambda card: int(card))
        handle = await take.enqueue("card-4111")
        async with jobs.work("default"):
            await handle.wait(LIMIT)
    assert "ValueError" in caplog.text
    assert "card-4111" not in caplog.text + repr(told)


def test_a_program_without_an_event_loop_enqueues_waits_and_cancels(tmp_path):
    jobs = Jobs(DbJobStore(f"sqlite:///{tmp_path}/jobs.db"))
    take = jobs.task("take")(lambda task: None)
    with BlockingJobs(jobs) as plain:
        handle = plain.enqueue(take, task=1)
        assert plain.get(handle.id).arguments == {"task": 1}
        assert plain.cancel(handle.id, by="amy") == "done"
        assert plain.wait(handle).reason == "cancelled"


async def test_a_direct_call_gets_a_context_and_needs_no_store(sim):
    @sim.jobs.task("take")
    async def take(job: JobContext, number: int):
        job.progress(50)
        return job.task, job.attempt, dict(job.arguments)

    assert (await take(7), sim.link.calls) == (("take", 1, {"number": 7}), {})


async def test_later_options_keep_the_earlier_ones(jobs):
    take = jobs.task("take")(lambda: None).options(delay=timedelta(hours=1), priority=5).options(tags=["a"])
    job = await (await take.enqueue()).get()
    assert (job.view, job.priority, job.tags) == ("delayed", 5, ("a",))


async def test_no_job_succeeds_without_running_the_body_of_its_function(jobs):
    ran = asyncio.Queue()
    handle = await jobs.task("wrapped")(lambda: ran.put(1)).enqueue()
    async with jobs.work("default"):
        await handle.wait(LIMIT)
    assert ran.qsize() == 1
    with pytest.raises(TaskDefinitionError, match="generator"):
        jobs.task("generator")(lambda: (yield))


async def test_plain_functions_share_their_threads(jobs):
    threads = []
    take = jobs.task("take")(lambda: threads.append(threading.current_thread()))
    await jobs.enqueue_many([take.call()] * 20)
    async with jobs.work("default", concurrency=2):
        await until(lambda: len(threads) == 20)
    assert len(set(threads)) <= 2


async def test_ten_hanging_threads_stop_plain_functions_until_they_return(sim, caplog):
    """JC-25"""
    released = threading.Event()
    hang = sim.jobs.task("hang", timeout=timedelta(seconds=1))(lambda: released.wait(60))

    @sim.jobs.task("quick")
    async def quick(): ...

    handles = await sim.jobs.enqueue_many([hang.call()] * 12 + [quick.call()])
    worker = await sim.jobs.work("default", concurrency=1)
    await sim.advance(90)
    states = [await sim.state(each) for each in handles]
    assert states == [("timeout", 1)] * 10 + [("ready", 0)] * 2 + [("succeeded", 1)]
    assert "10 threads hang in hang" in worker.health().detail
    assert caplog.text.count("10 threads hang in hang") == 1
    released.set()
    await until(lambda: worker.health().status == "up")


@pytest.mark.full
@pytest.mark.real_time
async def test_a_blocked_event_loop_is_logged_while_it_is_blocked(sim, caplog):
    """JC-26"""

    @sim.jobs.task("resize")
    async def resize():
        while "acemq.job.loop.blocked" not in caplog.text:
            threading.Event().wait(0.1)

    await resize.enqueue()
    await sim.jobs.work("default")
    await until(lambda: sim.said("loop.blocked"))
    assert "for the jobs of resize" in sim.said("loop.blocked")[0]
    await sim.advance(12)
    assert (await sim.jobs.workers.all())[0].longest_block >= timedelta(seconds=1)


async def test_a_shared_store_stays_open_until_the_last_of_its_jobs_closes():
    async with Jobs(store := MemoryJobStore()) as jobs:
        async with Jobs(store) as other:
            await other.close()
        assert (await jobs.task("take")(lambda: None).enqueue()).was_new
    with pytest.raises(StoreUnavailableError):
        await store.now()
