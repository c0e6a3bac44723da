"""Workers that are killed. No job is lost, and only jobs that allow it run twice."""

import signal
from datetime import timedelta

import pytest

from acemq.jobs import Dedupe, Until
from tests.jobs.cluster import SERVERS, on, state_of
from tests.jobs.databases import DATABASES
from tests.jobs.program import STEPS, times


async def kill_one_worker_at_each_step(cluster):
    """Then another worker does what is left."""
    killed = cluster.spawn(dies_at_each=True)
    assert await killed.ended(within=60) == 0, killed.last_words()
    cluster.skip(minutes=10)
    await cluster.recover()
    cluster.skip(minutes=1)
    async with cluster.jobs.work(*STEPS, **times()):
        await cluster.worked_off()


@pytest.mark.ci
@on(*DATABASES, "redis")
async def test_worker_killed_at_each_step_loses_no_job_and_repeats_only_idempotent_ones(cluster):
    """JC-01, JC-02"""
    once = [await cluster.tasks.once.options(queue=step).enqueue() for step in STEPS]
    again = [await cluster.tasks.again.options(queue=step).enqueue() for step in STEPS]

    await kill_one_worker_at_each_step(cluster)

    runs = cluster.recorder.ids("began")
    assert {each.queue: (await state_of(each), runs.count(each.id)) for each in once} == {
        "before-fetch": (("succeeded", 1), 1),
        "after-fetch": (("succeeded", 1), 1),
        "after-start": (("zombie", 1), 0),
        "in-handler": (("zombie", 1), 1),
        "after-handler": (("zombie", 1), 1),
        "before-settle": (("zombie", 1), 1),
        "after-settle": (("succeeded", 1), 1),
    }
    ends = [await each.get() for each in again]
    assert {end.state for end in ends} == {"succeeded"}
    assert [end.attempt for end in ends] == [1, 1, 2, 2, 2, 2, 1]
    for end in ends:
        assert all(lost.fence < end.fence for lost in await cluster.jobs.store.attempts(end.id))
        assert [each.outcome for each in await cluster.jobs.store.attempts(end.id)] == ["lost"] * (end.attempt - 1)


@pytest.mark.ci
@on("sqlite", *SERVERS)
async def test_work_with_finish_in_is_done_once_wherever_its_worker_is_killed(cluster):
    """JC-10"""
    handles = [await cluster.tasks.pay.options(queue=step).enqueue() for step in STEPS]

    await kill_one_worker_at_each_step(cluster)

    assert [await state_of(each) for each in handles] == [("succeeded", n) for n in (1, 1, 2, 2, 1, 1, 1)]
    assert sorted(await cluster.sql("SELECT job FROM payments")) == [(each.id,) for each in handles]


@pytest.mark.full
@on("postgresql", "sqlite", "mariadb", "redis")
async def test_a_killed_worker_keeps_neither_dedupe_key_nor_idempotency_claim(cluster):
    """JC-40, JC-42"""
    tasks, key = cluster.tasks, Dedupe("sync-42", until=Until.DONE)
    calls = [
        tasks.wait.options(dedupe=key).call(),
        tasks.wait_again.options(dedupe=key).call(),
        tasks.wait_keyed.call(),
    ]
    *_, keyed = await cluster.jobs.enqueue_many(calls)
    worker = cluster.spawn()
    await cluster.noted("began", 3)
    worker.kill()
    cluster.skip(minutes=2)
    await cluster.recover()

    assert [each.was_new for each in await cluster.jobs.enqueue_many(calls)] == [True, False, True]
    await tasks.wait_keyed.enqueue()
    assert await state_of(keyed) == ("zombie", 1)
    await cluster.jobs.dead.purge([keyed.id], by="amy")  # its work may be half done, so its twins wait for a person
    cluster.skip(minutes=1)
    cluster.recorder.note("go")
    async with cluster.jobs.work("default", concurrency=1, **times()):
        ends = await cluster.worked_off()
    assert ends == {("zombie", 1): 1, ("succeeded", 1): 2, ("succeeded", 2): 1, ("duplicate", 1): 1}


@pytest.mark.full
@on("postgresql", "redis")
async def test_a_job_that_kills_its_workers_returns_ever_later_until_it_is_exhausted(cluster):
    """JC-03"""
    bad = await cluster.tasks.kill.enqueue()
    await cluster.jobs.enqueue_many([cluster.tasks.once.call()] * 200)
    plan = {"concurrency": 1, "times": {"heartbeat_timeout": 5}}
    workers = [cluster.spawn(**plan) for _ in range(4)]

    # Three leases and both pauses take 45 s.
    assert await cluster.worked_off(within=140) == {("succeeded", 1): 200, ("exhausted", 3): 1}
    assert [each.exit_code for each in workers if not each.is_running] == [-signal.SIGKILL] * 3
    pauses = {each.retry_at - each.ended_at for each in await cluster.jobs.store.attempts(bad.id) if each.retry_at}
    assert pauses == {timedelta(seconds=10), timedelta(seconds=20)}
