"""Requeueing the jobs of a fault, and the retention."""

from collections import Counter
from datetime import timedelta

import pytest

from acemq import ConfigurationError, RetryPolicy, StoreUnavailableError
from acemq.jobs import Place, Retention

HOUR = timedelta(hours=1)


async def outage(sim, number):
    """Let so many jobs die by one fault, and one by another. Returns the fault, and the list of later runs."""
    runs, is_down = [], True

    @sim.jobs.task("call", retry=RetryPolicy.none())
    async def call(place: int):
        if is_down:
            raise ValueError("bad") if place < 0 else OSError(f"no route for {place}")
        runs.append((place, sim.clock.monotonic()))

    await sim.jobs.enqueue_many(map(call.call, range(-1, number)))
    await sim.jobs.work("default", concurrency=100)
    await sim.advance(1)
    is_down = False
    return (await sim.jobs.dead.faults())[0].fault, runs


async def test_the_newest_jobs_of_a_fault_return_in_order_and_at_their_rate(sim):
    fault, runs = await outage(sim, 260)
    acted = await sim.jobs.dead.requeue_fault(fault, by="amy", most=250, per_second=50)
    await sim.advance(10)

    assert (acted.affected, acted.skipped) == (250, {"over_cap": 10})
    assert [place for place, _ in runs] == list(range(10, 260))
    assert list(Counter(int(round(at, 3)) for _, at in runs).values()) == [50] * 5
    assert (await sim.jobs.read.count(Place.DEAD)).value == 11


async def test_an_interrupted_requeue_is_repeated_and_each_job_runs_once(sim):
    """JC-65."""
    fault, runs = await outage(sim, 250)
    sim.link.lost_once.add("requeue")
    with pytest.raises(StoreUnavailableError):
        await sim.jobs.dead.requeue_fault(fault, by="amy")
    assert (await sim.jobs.dead.requeue_fault(fault, by="amy")).affected == 150
    await sim.advance(1)

    assert sorted(place for place, _ in runs) == list(range(250))
    assert sum(record.affected for record in (await sim.jobs.audit.page()).rows) == 250


async def test_a_purge_deletes_only_those_of_the_seen_jobs_that_are_still_dead(sim):
    """JC-64."""
    await outage(sim, 64)
    seen = [job.id for job in (await sim.jobs.dead.page(most=40)).rows]
    await sim.jobs.dead.requeue_many(seen[:5], by="bob")
    acted = await sim.jobs.dead.purge(seen, by="amy")
    assert (acted.affected, acted.skipped, (await sim.jobs.read.count(Place.DEAD)).value) == (35, {"gone": 5}, 25)


@pytest.mark.parametrize(
    "wrong", [{"fault": ""}, {"most": 10_001}, {"per_second": 0}, {"per_second": float("nan")}, {"per_second": "5"}]
)
async def test_a_wrong_requeue_does_not_reach_the_store(sim, wrong):
    with pytest.raises(ConfigurationError, match=next(iter(wrong))):
        await sim.jobs.dead.requeue_fault(**{"fault": "3fa91c02", **wrong}, by="amy")
    assert not sim.link.calls


@pytest.mark.parametrize(
    ("done", "dead", "text"), [(2 * HOUR, HOUR, "shorter"), (None, -5, "dead=-5"), (timedelta(), None, "done=")]
)
async def test_a_wrong_retention_of_a_queue_does_not_reach_the_store(sim, done, dead, text):
    with pytest.raises(ConfigurationError, match=text):
        await sim.jobs.queues.keep("default", done=done, dead=dead, by="amy")
    assert not sim.link.calls


@pytest.mark.full
async def test_five_workers_make_about_as_many_retention_passes_as_one(sim):
    programs = [sim.program(retention=Retention(every=timedelta(minutes=1))) for _ in range(5)]
    for jobs in programs:
        await jobs.work("default")
    await sim.advance(600)
    assert 8 <= sum(jobs.store.calls["purge_expired"] for jobs in programs) <= 13


async def test_another_worker_continues_the_pass_of_a_lost_one_within_a_minute(sim):
    sim.link.slow.add("purge_expired")  # it never returns
    await sim.jobs.work("default")
    while not sim.link.calls["purge_expired"]:
        await sim.advance(1)
    other = sim.program(retention=Retention(every=timedelta(seconds=10)))
    await other.work("default")
    await sim.advance(28)
    assert other.store.calls["purge_expired"] == 0
    await sim.advance(3)
    assert other.store.calls["purge_expired"] == 1
