"""A fetch that also starts its jobs keeps the guarantees of one that does not."""

import asyncio
from datetime import timedelta

import pytest
import sqlalchemy as sa

from acemq import MovableClock
from acemq.jobs import Jobs
from acemq.jobs.values import Dedupe, StartPermit, TaskLimits, Until
from acemq.testing.conformance.jobs.bench import DAY, HEARTBEAT_TIMEOUT, OPERATOR, SECOND
from tests.jobs.cluster import end_of, on, state_of
from tests.jobs.databases import async_engine, execute, job_store
from tests.jobs.simulation import Link
from tests.support.waiting import until, until_async

everywhere = on("sqlite", "postgresql", "redis")
RARE_HEARTBEATS = {"heartbeat": timedelta(minutes=10), "heartbeat_timeout": timedelta(hours=1)}


async def permit_of(bench):
    await bench.forward(SECOND)
    tasks = frozenset({TaskLimits("t", 3, DAY, False), TaskLimits("endless", None, None, True)})
    return StartPermit(heartbeat_at=(await bench.heartbeat()).now, lease=HEARTBEAT_TIMEOUT, tasks=tasks)


async def starts(bench, permit, **fields):
    await bench.add(**fields)
    (fetched,) = await bench.fetch(start=permit, tasks=("t", "endless"))
    job = await bench.get(fetched.job)
    assert (job.state, job.attempt, fetched.attempt) == (("running", 1, 0) if fetched.is_started else ("fetched", 0, 0))
    return fetched.is_started


@everywhere
async def test_a_permit_covers_first_attempts_with_the_limits_of_the_worker(bench):
    permit = await permit_of(bench)
    assert await starts(bench, permit)
    assert await starts(bench, permit, task="endless", max_attempts=None, max_age=None, retry_after_crash=True)
    for other in ({"max_attempts": 4}, {"max_age": None}, {"retry_after_crash": True}):
        assert not await starts(bench, permit, **other)
    assert not await starts(bench, permit, dedupe=Dedupe("k", Until.STARTED))
    await bench.add()
    await bench.fail(await bench.run_one(), timedelta())
    assert [(each.is_started, each.attempt) for each in await bench.fetch(start=permit)] == [(False, 1)]
    await bench.forward(HEARTBEAT_TIMEOUT - SECOND)
    recovered = await bench.store.recover(10)
    assert recovered.released == recovered.total == 5


@everywhere
async def test_a_fetch_that_reaches_the_store_too_late_starts_nothing(bench):
    for end in (
        lambda: bench.store.undo_starts("w", "f"),
        lambda: bench.store.unregister("w"),
        lambda: bench.forward(DAY),
    ):
        permit = await permit_of(bench)
        assert await starts(bench, permit)
        await end()
        assert not await starts(bench, permit)


@pytest.mark.full
@on("postgresql")
async def test_a_pause_waits_for_a_fetch_that_is_starting_jobs(bench, cluster_url):
    def waiting():
        return len(
            execute(
                cluster_url,
                "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()",
            )
        )

    permit = await permit_of(bench)
    await bench.add()
    execute(
        cluster_url,
        "CREATE FUNCTION slow() RETURNS trigger AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NEW; END' "
        "LANGUAGE plpgsql",
        "CREATE TRIGGER slow AFTER UPDATE ON acemq_jobs FOR EACH ROW EXECUTE FUNCTION slow()",
    )
    async with async_engine(cluster_url, poolclass=sa.NullPool).begin() as delay:
        await delay.exec_driver_sql("SELECT pg_advisory_xact_lock(1)")
        fetching = asyncio.create_task(bench.fetch(start=permit))
        await until(lambda: waiting() == 1)
        pausing = asyncio.create_task(bench.store.pause("q", OPERATOR))
        await until(lambda: waiting() == 2 or pausing.done())
        assert not pausing.done()
    await asyncio.gather(fetching, pausing)
    await bench.store.resume("q", OPERATOR)
    assert not await starts(bench, permit)


@pytest.fixture
async def slow(cluster):
    """A worker whose first fetch has started a job, and whose response is on its way."""
    link, clock = Link(job_store(cluster.url)), MovableClock()
    link.slow.add("fetch")
    handle = await cluster.tasks.once.enqueue()
    worker = await (await cluster.program(link, clock=clock)).jobs.work("default", **RARE_HEARTBEATS)
    await until_state(handle, "running", 1)
    yield link, clock, worker, handle
    await worker.close()
    assert not cluster.recorder.lines("began")


async def until_state(handle, *state):
    async def has_it():
        return await state_of(handle) == state

    await until_async(has_it)


@everywhere
async def test_a_drain_during_the_fetch_returns_its_job_without_a_trace(slow):
    """JC-20"""
    link, clock, worker, handle = slow
    link.refused.add("undo_starts")
    worker.stop()
    link.responds.set()
    await until(lambda: link.calls["undo_starts"])
    link.refused.clear()
    await clock.advance(SECOND)

    assert (await worker.close()).is_clean
    job = await handle.get()
    assert (job.state, job.attempt, job.interruptions, job.started_at) == ("pending", 0, 0, None)
    assert await link.attempts(job.id) == []


@on("sqlite", "redis", "postgresql")
@pytest.mark.parametrize("end", ["pending", "cancelled"])
async def test_a_job_for_which_there_is_no_room_any_more_is_returned_unless_cancelled(slow, end):
    link, _, worker, handle = slow
    worker.resize(0)
    if end == "cancelled":
        await handle.cancel(by="amy")
    link.responds.set()
    await until_state(handle, end, 0)


@on("sqlite", "postgresql")
async def test_a_response_that_comes_after_the_recovery_runs_nothing(cluster, slow):
    link, clock, _, handle = slow
    cluster.skip(hours=2)
    await cluster.recover()
    await clock.advance(timedelta(minutes=11))
    link.responds.set()
    await until(lambda: link.calls["fetch"] > 1)
    assert await state_of(handle) == ("zombie", 1)


@everywhere
async def test_a_plain_job_needs_a_call_of_start_only_after_a_lost_response(cluster_url):
    async with Jobs(link := Link(job_store(cluster_url, create_schema=True))) as jobs:
        runs = []
        task = jobs.task("take")(lambda: runs.append(link.calls["start"]))
        for link.lost_once in (set(), {"fetch"}):
            handle = await task.enqueue()
            async with jobs.work("default", **RARE_HEARTBEATS):
                assert await end_of(handle) == ("succeeded", 1)
    assert runs == [0, 1]
