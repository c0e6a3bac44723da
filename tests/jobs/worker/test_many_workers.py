"""What workers share through their database: cancel requests, caps, circuit breakers and its locks."""

import asyncio
import time
from datetime import timedelta
from itertools import accumulate, pairwise

import pytest

from acemq.jobs import Breaker
from tests.jobs.cluster import SERVERS, end_of, on
from tests.jobs.databases import DATABASES
from tests.jobs.program import IN_AN_HOUR, SHORT_LEASES, times
from tests.support.waiting import until


@pytest.mark.full
@on("mariadb", "sqlite", "postgresql", "redis")
async def test_a_cancel_reaches_handlers_in_another_process_without_a_heartbeat(cluster):
    """JC-27"""
    handles = [await cluster.tasks.wait_again.enqueue(), await cluster.tasks.poll.enqueue()]
    cluster.spawn(times={"heartbeat": 600, "heartbeat_timeout": 1_800})
    await cluster.noted("began", 2)

    assert [await each.cancel(by="amy") for each in handles] == ["requested"] * 2

    assert await cluster.worked_off() == {("cancelled", 1): 2}
    assert {(await each.get()).cancel_requested_by for each in handles} == {"amy"}
    assert len(cluster.recorder.lines("cancelled")) == 2


@pytest.mark.full
@on(*DATABASES, "redis")
async def test_the_result_of_a_cancel_at_any_moment_agrees_with_the_end_of_the_job(cluster):
    """JC-28"""
    # The first cancel surely comes before the fetch, and the second after the end. The others race with the worker.
    early, late = [await cluster.tasks.once.enqueue(0.02) for _ in range(2)]
    results = {early: await early.cancel(by="amy")}
    async with cluster.jobs.work("default", **times(heartbeat=0.03)):
        await end_of(late)
        results[late] = await late.cancel(by="amy")
        for n in range(298):
            handle = await cluster.tasks.once.enqueue(0.02)
            await asyncio.sleep(n % 50 / 500)
            results[handle] = await handle.cancel(by="amy")
        ends = {handle: (result, *await end_of(handle)) for handle, result in results.items()}
        assert {("done", "cancelled", 0), ("too_late", "succeeded", 1)} == set(ends.values()) - {
            ("requested", "cancelled", 0),  # the response to its fetch was late, so its start was undone
            ("requested", "cancelled", 1),
            ("requested", "succeeded", 1),
        }
        await cluster.jobs.dead.requeue_many([each.id for each, end in ends.items() if "cancelled" in end], by="amy")
        assert await cluster.worked_off() == {("succeeded", 1): 300}


@pytest.mark.full
@on(*DATABASES, "redis")
async def test_a_cap_holds_across_processes_and_is_whole_again_after_kills(cluster):
    """JC-47"""
    await cluster.jobs.enqueue_many([cluster.tasks.once.call(0.05)] * 300)
    await cluster.jobs.queues.cap("default", 3, revision=1, by="amy")
    workers = {
        each.pid: each for each in (cluster.spawn(times={"heartbeat_timeout": 5, "fetch_lease": 5}) for _ in range(4))
    }
    for begun in (75, 150, 225):
        await cluster.noted("began", begun)
        workers.pop(cluster.recorder.lines("began")[-1].pid).kill()

    assert set(await cluster.worked_off()) <= {("succeeded", 1), ("zombie", 1)}
    whole = set(cluster.recorder.ids("ended"))
    steps = [{"began": 1, "ended": -1}.get(line.what, 0) for line in cluster.recorder.lines() if line.id in whole]
    assert max(accumulate(steps)) == 3
    last = await cluster.jobs.enqueue_many([cluster.tasks.wait.call()] * 3)
    await until(lambda: {each.id for each in last} <= set(cluster.recorder.ids("began")))


@pytest.mark.full
@on("sqlite")
async def test_four_processes_on_one_file_wait_for_its_lock_and_run_each_job_once(cluster):
    """JC-48"""
    workers, handles = [cluster.spawn(concurrency=4) for _ in range(4)], []
    for each in workers:
        await each.ready(within=60)
    for seconds in (3, 7):  # SQLite itself waits for 5 s
        handles += await cluster.jobs.enqueue_many([cluster.tasks.once.call()] * 950)
        with cluster.file_locked():
            await asyncio.sleep(seconds)
        handles += [await cluster.tasks.once.enqueue() for _ in range(50)]

    assert await cluster.worked_off() == {("succeeded", 1): 2_000}
    assert cluster.ran_once(handles)
    assert all(each.is_running for each in workers)


@pytest.mark.full
@on(*SERVERS)
async def test_an_open_breaker_lets_one_probe_through_for_all_workers_and_holds_up_no_other_task(cluster):
    """JC-38"""
    calls, is_down = [], True

    async def call_service() -> None:
        calls.append(time.monotonic())
        if is_down:
            raise OSError("down")

    for _ in range(2):
        jobs = (await cluster.program()).jobs
        task = jobs.task("call", retry=IN_AN_HOUR, breaker=Breaker(open_for=timedelta(seconds=1)))(call_service)
        await cluster.enter_async_context(jobs.work("default", concurrency=1, **times()))
    await jobs.enqueue_many([task.call()] * 10_000)

    assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)
    await until(lambda: len(calls) >= 15)
    assert min(later - earlier for earlier, later in pairwise(calls[10:])) >= 1
    assert len(await cluster.sql("SELECT id FROM acemq_jobs WHERE fence > 0")) <= len(calls) + 1
    is_down = False
    await until(lambda: len(calls) > 100)


@on("postgresql", "sqlite", "mariadb", "redis")
@pytest.mark.parametrize("urgent", [{"priority": 50}, {"queue": "urgent"}], ids=["priority", "queue"])
async def test_a_flood_does_not_stand_before_an_urgent_job(cluster, urgent):
    """JC-46"""
    await cluster.jobs.enqueue_many([cluster.tasks.wait.call()] * 2_000)
    async with cluster.jobs.work("default", "urgent", concurrency=4, **times()):
        await cluster.noted("began", 4)
        handle = await cluster.tasks.once.options(**urgent).enqueue()
        cluster.recorder.note("go")
        await cluster.noted("began", 9)
    assert handle.id in cluster.recorder.ids("began")[:9]


@pytest.mark.full
@on(*DATABASES)
async def test_a_job_that_runs_for_many_leases_after_a_long_wait_starts_once(cluster):
    for _ in range(3):
        await cluster.enter_async_context((await cluster.program()).jobs.work("default", **times(**SHORT_LEASES)))
    handle = await cluster.tasks.again.options(delay=timedelta(seconds=3)).enqueue(7)

    assert await end_of(handle) == ("succeeded", 1)
    assert cluster.ran_once([handle])
