"""Workers that stand still for longer than their leases, and then go on."""

import os
import signal

import pytest

from tests.jobs.cluster import SERVERS, end_of, on, state_of
from tests.jobs.program import SHORT_LEASES, times
from tests.support.waiting import until

STALE = SHORT_LEASES | {"recovery_interval": 600}
"""Only the test recovers jobs, so that a busy machine takes none from the worker."""


async def all_rows(cluster):
    tables = ("acemq_jobs", "acemq_jobs_done", "acemq_jobs_dead", "acemq_job_attempts", "acemq_job_series", "payments")
    return {table: set(await cluster.sql(f"SELECT * FROM {table}")) for table in tables}


async def reported_as_lost(cluster, handles):
    ids = cluster.recorder.ids
    await until(lambda: {*ids("acemq.job.conflict"), *ids("acemq.job.lease.lost")} == {each.id for each in handles})


@pytest.mark.full
@on("postgresql", "sqlite", "mariadb")
async def test_a_stopped_worker_that_wakes_changes_nothing(cluster):
    """JC-06"""
    writes = ("succeed", "fail", "reject", "release", "pay", "report")
    once = [await cluster.tasks.wait.enqueue(then=each) for each in writes]
    again = [await cluster.tasks.wait_again.enqueue(then=each) for each in writes]
    stale = cluster.spawn(concurrency=12, times=STALE)
    await cluster.noted("began", 12)

    with cluster.stopped(stale):
        await cluster.recover()
        cluster.skip(minutes=1)
        # The jobs run again, so that only their fence tells the two workers apart. No heartbeat changes their rows.
        quiet = times(heartbeat=600, heartbeat_timeout=1_800, drain=20.1)
        await cluster.enter_async_context(cluster.jobs.work("default", **quiet))
        await cluster.noted("began", 18)
        before = await all_rows(cluster)
        cluster.recorder.note("go", str(stale.pid))
    await reported_as_lost(cluster, once + again)
    stale.terminate()
    assert await stale.ended() == 0, stale.last_words()

    assert await all_rows(cluster) == before
    assert {once[-1].id, again[-1].id} <= set(cluster.recorder.ids("lease_lost"))
    assert {await state_of(each) for each in once} == {("zombie", 1)}
    cluster.recorder.note("go")
    assert await end_of(again[writes.index("pay")]) == ("succeeded", 2)
    assert len(await cluster.sql("SELECT * FROM payments")) == 1


@pytest.mark.full
@on(*SERVERS)
async def test_a_worker_stopped_inside_a_transaction_does_not_keep_its_jobs_locked(cluster):
    handle = await cluster.tasks.wait.enqueue()
    stale = cluster.spawn(times=STALE, stops_before_commit=True)
    await cluster.noted("began")
    cluster.recorder.note("stop")
    await cluster.noted("stopped")

    await cluster.recover()

    os.kill(stale.pid, signal.SIGCONT)
    await reported_as_lost(cluster, [handle])
    assert await state_of(handle) == ("zombie", 1)
    assert await end_of(await cluster.tasks.once.enqueue()) == ("succeeded", 1)


@pytest.mark.full
@on("sqlite", "postgresql")
async def test_a_blocked_event_loop_loses_its_jobs_and_goes_on_with_new_ones(cluster):
    """JC-26"""
    wait = cluster.tasks.wait
    handles = await cluster.jobs.enqueue_many([wait.call(then="block"), *[wait.call("never")] * 4])
    cluster.spawn(times=STALE)
    await cluster.noted("began", 5)
    cluster.recorder.note("go")
    await cluster.noted("blocks")

    await cluster.recover()
    before = await all_rows(cluster)
    cluster.recorder.note("unblock")

    await reported_as_lost(cluster, handles)
    assert await all_rows(cluster) == before
    assert await end_of(await cluster.tasks.again.enqueue()) == ("succeeded", 1)
