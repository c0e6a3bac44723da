"""Unusual ends of a worker: by a cancellation, by its own job, with its connection, with its event loop."""

import asyncio
import signal
import threading
import time
from datetime import timedelta

import httpx
import pytest
from starlette.applications import Starlette

import acemq
from acemq import Ack, App, ClosedError, DbJobStore, MemoryJobStore
from acemq.contrib.starlette import health_routes
from acemq.jobs import JobContext, Jobs
from tests.jobs.simulation import Link
from tests.support.waiting import LIMIT, until, until_async


async def for_ever():
    await asyncio.Event().wait()


async def cleans_up():
    try:
        await for_ever()
    finally:
        await asyncio.sleep(0.01)


def polls(job: JobContext):
    while not job.cancelled:
        time.sleep(0.01)
    return Ack.accept()


@pytest.fixture
def hangs():
    released = threading.Event()
    yield lambda: released.wait(60)
    released.set()


async def running(jobs, function, **options):
    handle = await jobs.task("take")(function).enqueue()
    worker = await jobs.work("default", **options)
    await until(lambda: worker.running)
    return handle, worker


async def state_of(jobs, handle):
    async with jobs:
        job = await handle.get()
    return job.state, job.attempt


@pytest.mark.parametrize(("function", "state"), [(cleans_up, ("pending", 0)), (polls, ("succeeded", 1))])
@pytest.mark.parametrize("is_draining", [False, True])
def test_the_end_of_the_event_loop_drains_a_worker(tmp_path, function, state, is_draining):
    jobs = Jobs(DbJobStore(f"sqlite:///{tmp_path}/jobs.db", durability="process"))
    never = asyncio.Event()

    async def serve():
        async with jobs:
            await never.wait()

    async def main():
        await asyncio.wait([asyncio.create_task(serve())], timeout=0)
        handle, worker = await running(jobs, function)
        if is_draining:
            await asyncio.wait([asyncio.create_task(worker.close())], timeout=0.01)
        return handle

    handle = asyncio.run(main())
    assert asyncio.run(state_of(jobs, handle)) == state


@pytest.mark.parametrize(
    ("step", "state"), [("fetch", ("pending", 0)), ("start", ("pending", 0)), ("settle", ("succeeded", 1))]
)
def test_the_end_of_the_event_loop_during_a_call_of_the_store_strands_no_job(step, state, told, names_of):
    jobs = Jobs(link := Link(MemoryJobStore()), on_diagnostic=told.append)

    async def main():
        link.slow.add(step)
        handle = await jobs.task("take")(lambda: None).enqueue()
        await jobs.work("default")
        await until(lambda: link.calls[step])
        link.slow.clear()
        return handle

    handle = asyncio.run(main())
    asyncio.run(jobs.close())
    assert asyncio.run(state_of(jobs, handle)) == state
    assert "acemq.job.conflict" not in names_of()


@pytest.mark.parametrize("what", ["worker", "jobs", "mq"])
async def test_a_cancelled_close_gives_running_jobs_back_before_it_ends(what):
    async with acemq.connect("memory://") as mq:
        handle, worker = await running(jobs := mq.jobs(), for_ever)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for({"worker": worker, "jobs": jobs, "mq": mq}[what].close(), 0.01)
        assert not worker.in_flight
    assert await state_of(jobs, handle) == ("pending", 0)


@pytest.mark.parametrize("what", ["worker", "jobs", "mq"])
async def test_a_job_that_closes_its_own_worker_succeeds(what):
    async with acemq.connect("memory://") as mq:
        jobs = mq.jobs()

        @jobs.task("stop")
        async def stop():
            await {"worker": worker, "jobs": jobs, "mq": mq}[what].close()

        worker = await jobs.work("default")
        handle = await stop.enqueue()
        await worker.stopped()
    assert await state_of(jobs, handle) == ("succeeded", 1)


async def test_a_worker_that_opens_while_its_jobs_close_does_not_stay(sim):
    sim.link.slow.add("heartbeat")
    opening = asyncio.ensure_future(sim.jobs.work("default"))
    await until(lambda: sim.link.calls["heartbeat"])
    await sim.jobs.close()
    sim.link.responds.set()
    with pytest.raises(ClosedError):
        await opening


@pytest.mark.full
async def test_a_success_is_recorded_after_its_handler_has_blocked_the_loop_beyond_the_drain(tmp_path):
    async def blocks():
        try:
            await for_ever()
        except asyncio.CancelledError:
            threading.Event().wait(2.2)

    async with Jobs(DbJobStore(f"sqlite:///{tmp_path}/jobs.db", durability="process")) as jobs:
        _, worker = await running(jobs, blocks)
        assert (await worker.close(timedelta())).is_clean


async def test_one_signal_stops_all_that_run(jobs):
    async def both_work():
        return len(await jobs.workers.all()) == 2

    before = signal.getsignal(signal.SIGTERM)
    both = asyncio.gather(jobs.run("a"), jobs.run("b"))
    await until_async(both_work)
    signal.raise_signal(signal.SIGTERM)
    await until(both.done)
    assert signal.getsignal(signal.SIGTERM) == before


async def test_the_close_of_a_connection_counts_jobs_that_are_left_running(hangs):
    mq = await acemq.connect("memory://")
    await running(mq.jobs(), hangs)
    drained = await mq.close(timedelta())
    assert (drained.finished, drained.abandoned) == (False, 1)


async def test_the_stop_of_an_app_counts_jobs_that_a_service_has_left_running(hangs):
    app, runs = App("memory://", close_timeout=1), asyncio.Event()

    @app.running
    async def service(mq):
        _, worker = await running(mq.jobs(), hangs)
        runs.set()
        yield
        await worker.close(timedelta())

    drained = await app.run(until=runs)
    assert (drained.finished, drained.abandoned) == (False, 1)


async def test_an_app_is_ready_only_while_its_workers_can_work(sim):
    app = App("memory://")
    app.work(sim.jobs, "default")
    web = httpx.ASGITransport(Starlette(routes=health_routes(app)))
    async with app.lifespan(), httpx.AsyncClient(transport=web, base_url="http://test/health/acemq") as client:
        sim.link.refused.add("*")
        await sim.advance(2)
        assert "does not respond" in (await client.get("/ready")).text
        assert (await client.get("/live")).status_code == 200
        sim.link.refused.clear()
        await sim.advance(10)
        assert (await client.get("/ready")).status_code == 200
        await sim.jobs.close()
        assert (await client.get("/ready")).status_code == 503


@pytest.mark.parametrize("host", ["mq", "app"])
async def test_a_job_gets_replies_while_its_host_stops(jobs, host):
    app, replies, begun = App("memory://"), [], asyncio.Event()

    async def echo(request):
        return request.payload

    async def ask():
        begun.set()
        for number in range(20):
            replies.append(await mq.request("", "echo", number, int, timeout=LIMIT))

    if host == "app":
        app.respond("echo", int)(echo)
    app.declare(acemq.Topology().queue("echo"))
    app.work(jobs, "default")
    async with app.lifespan():
        mq = app.mq
        if host == "mq":
            await mq.respond("echo", int, echo)
            await (jobs := mq.jobs()).work("default")
        await jobs.task("ask")(ask).enqueue()
        await begun.wait()
    assert len(replies) == 20


async def test_the_limit_of_a_close_shortens_the_drain_of_a_worker():
    """JC-19"""
    mq = await acemq.connect("memory://")
    handle, _ = await running(jobs := mq.jobs(), for_ever, drain=timedelta(hours=1))
    await mq.close(timedelta(seconds=5))
    assert await state_of(jobs, handle) == ("pending", 0)


async def test_ctrl_c_drains_a_run_where_event_loops_have_no_signal_handlers(jobs, monkeypatch):
    def as_on_windows(*_):
        raise NotImplementedError

    @jobs.task("report")
    async def report():
        signal.raise_signal(signal.SIGINT)
        signal.raise_signal(signal.SIGTERM)  # the same request
        await asyncio.sleep(0.05)

    monkeypatch.setattr(asyncio.get_running_loop(), "add_signal_handler", as_on_windows)
    handle = await report.enqueue()
    assert (await jobs.run("default")).is_clean
    assert await state_of(jobs, handle) == ("succeeded", 1)


async def test_the_signal_handler_of_an_event_loop_works_again_after_a_run(jobs):
    loop, told = asyncio.get_running_loop(), asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, told.set)
    try:
        await jobs.run("default", until_idle=True)
        signal.raise_signal(signal.SIGTERM)
        await until(told.is_set)
    finally:
        loop.remove_signal_handler(signal.SIGTERM)


async def test_a_signal_ends_a_run_whose_store_does_not_respond_at_its_start(sim):
    sim.link.slow.add("heartbeat")
    run = asyncio.create_task(sim.jobs.run("default"))
    await until(lambda: sim.link.calls["heartbeat"])
    signal.raise_signal(signal.SIGTERM)
    assert (await run).is_clean


MINUTE = timedelta(minutes=1)


@pytest.mark.parametrize(
    ("of_app", "of_worker"), [({}, {"drain": 5 * MINUTE}), ({"close_timeout": 5 * MINUTE}, {})], ids=["drain", "close"]
)
async def test_either_option_gives_the_jobs_of_an_app_a_longer_stop(sim, of_app, of_worker):
    app, stop, began, may_end = App("memory://", **of_app), asyncio.Event(), asyncio.Event(), asyncio.Event()

    @sim.jobs.task("export")
    async def export():
        began.set()
        await may_end.wait()

    app.work(sim.jobs, "default", **of_worker)
    handle = await export.enqueue()
    run = asyncio.create_task(app.run(until=stop))
    await began.wait()
    stop.set()
    await sim.advance(120)
    may_end.set()
    await run
    assert await state_of(sim.jobs, handle) == ("succeeded", 1)


async def test_a_drain_longer_than_a_given_close_timeout_is_named_at_the_start(jobs, caplog):
    app = App("memory://", close_timeout=MINUTE)
    app.work(jobs, "default", drain=5 * MINUTE)
    async with app.lifespan():
        assert "drain=0:05:00 is longer than close_timeout=0:01:00" in caplog.text
