"""A worker with its default times, whose store refuses calls, loses responses or hangs."""

import asyncio
from datetime import timedelta

import pytest

from acemq import StoreUnavailableError
from acemq.jobs import CancelReason, JobContext, JobIdempotency


@pytest.fixture
def work(sim, runs):
    @sim.jobs.task("work")
    async def work(job: JobContext, seconds: int = 0):
        runs.append(job)
        await sim.sleep(seconds)

    return work


@pytest.mark.parametrize("step", ["fetch", "start", "settle"])
async def test_a_lost_response_neither_strands_nor_repeats_a_job(sim, work, runs, step):
    handle = await work.enqueue()
    sim.link.lost_once.add(step)
    await sim.jobs.work("default")
    await sim.advance(1)
    assert (await sim.state(handle), len(runs), sim.said("conflict")) == (("succeeded", 1), 1, [])


async def test_what_a_lost_settlement_has_written_is_found_out_although_every_other_response_is_lost(sim, work):
    handles = [await work.enqueue(seconds) for seconds in (1, 2, 2, 2, 2)]

    async def get(job_id):
        sim.link.calls["get"] += 1
        if sim.link.calls["get"] % 2:
            raise StoreUnavailableError("the response was lost")
        return await sim.store.get(job_id)

    sim.link.get = get
    sim.link.slow.add("settle")  # so that the four later jobs share a settlement
    worker = await sim.jobs.work("default", concurrency=5)
    await sim.advance(3)
    sim.link.lost_once.add("settle")
    sim.link.responds.set()
    await sim.advance(60)
    assert ({await sim.state(handle) for handle in handles}, sim.said("conflict")) == ({("succeeded", 1)}, [])
    assert (sim.link.calls["get"], worker.health().status) == (8, "up")


async def test_a_finished_job_keeps_its_lease_while_its_settlement_is_refused(sim, work, runs):
    """JC-11"""
    handles = [await work.enqueue(1) for _ in range(5)]
    sim.link.refused.add("settle")
    worker = await sim.jobs.work("default", concurrency=1)
    await sim.advance(300)
    assert len(runs) <= 2
    assert worker.health().status == "down"
    sim.link.refused.clear()
    await sim.advance(40)
    assert {await sim.state(handle) for handle in handles} == {("succeeded", 1)}


async def test_after_a_common_outage_workers_renew_their_leases_before_any_recovers(sim, work):
    other = sim.program()
    handle = await work.enqueue(200)
    await sim.jobs.work("default")
    await other.work("other", recovery_interval=timedelta(seconds=1))
    await sim.advance(40)
    sim.link.refused = other.store.refused = {"*"}
    await sim.advance(100)
    assert (await sim.jobs.health()).status == "down"
    sim.link.refused.clear()
    await sim.advance(70)
    assert await sim.state(handle) == ("succeeded", 1)
    assert (await sim.jobs.health()).status == "up"
    assert len(sim.said("store.unavailable")) == 4  # each worker, once a minute


async def test_a_worker_that_was_cut_off_cancels_the_handler_of_its_recovered_job(sim, work, runs):
    handle = await work.enqueue(500)
    await sim.jobs.work("default")
    await sim.program().work("other")
    await sim.advance(1)
    sim.link.refused.add("*")
    await sim.advance(100)
    assert (await sim.state(handle), runs[0].has_lease, runs[0].cancelled) == (("zombie", 1), False, None)
    sim.link.refused.clear()
    await sim.advance(10)
    assert (await sim.state(handle), runs[0].cancelled) == (("zombie", 1), CancelReason.LEASE_LOST)
    assert sim.said("recovered") == ["jobs of lost workers: 1 zombie"]
    assert (await sim.jobs.dead.requeue(handle.id, by="amy")).skipped == {"needs_inspection": 1}
    assert (await sim.jobs.dead.requeue(handle.id, by="amy", inspected=True)).affected == 1


async def test_a_success_after_the_recovery_is_refused_and_reported(sim, work):
    handle = await work.enqueue(90)
    await sim.jobs.work("default")
    await sim.program().work("other")
    await sim.advance(1)
    sim.link.refused.add("*")
    await sim.advance(100)
    sim.link.refused.clear()
    await sim.advance(10)
    assert (await sim.state(handle), len(sim.said("conflict"))) == (("zombie", 1), 1)


@pytest.mark.parametrize("heartbeat", [10, 8.5])
async def test_handlers_are_cancelled_at_the_end_of_their_lease_while_every_call_hangs(sim, work, runs, heartbeat):
    await work.enqueue(500)
    worker = await sim.jobs.work("default", heartbeat=heartbeat, on_heartbeat_lost="cancel")
    await sim.advance()
    sim.link.slow.add("*")
    await sim.advance(59)
    assert (runs[0].cancelled, worker.health().status) == (None, "down")
    await sim.advance(1.1)
    assert runs[0].cancelled is CancelReason.HEARTBEAT_LOST


async def test_a_start_whose_response_comes_after_the_recovery_runs_nothing(sim, work, runs):
    handle = await work.enqueue()
    await sim.program().work("other")
    await sim.jobs.work("default")
    sim.link.slow, sim.link.refused = {"start"}, {"heartbeat"}
    await sim.advance(100)
    sim.link.responds.set()
    await sim.advance()
    assert (await sim.state(handle), runs) == (("zombie", 1), [])


@pytest.mark.parametrize("step", ["fetch", "start"])
async def test_a_drain_returns_jobs_whose_response_was_late(sim, work, runs, step):
    """JC-14, JC-20"""
    handle = await work.enqueue()
    sim.link.slow.add(step)
    worker = await sim.jobs.work("default")
    await sim.advance()
    draining = asyncio.create_task(worker.close())
    await sim.advance(16)
    sim.link.responds.set()
    assert (await draining).is_clean
    assert (await sim.state(handle), runs) == (("unserved", 0), [])


async def test_a_drain_without_a_store_ends_in_time_and_names_what_is_unrecorded(sim, work):
    handle = await work.enqueue(5)
    worker = await sim.jobs.work("default")
    await sim.advance(1)
    sim.link.refused.add("*")
    draining = asyncio.create_task(worker.close())
    await sim.advance(22)
    assert (await draining).unsettled == (handle.id,)
    assert handle.id in sim.said("left.running")[0]


async def test_a_refused_idempotency_claim_costs_no_attempt(sim):
    @sim.jobs.task("pay", idempotency=JobIdempotency(key=lambda: "k", retention=timedelta(days=1)))
    async def pay(): ...

    handle = await pay.enqueue()
    sim.link.refused.add("claim")
    await sim.jobs.work("default")
    await sim.advance(30)
    sim.link.refused.clear()
    await sim.advance(10)
    assert await sim.state(handle) == ("succeeded", 1)


async def test_an_idle_worker_fetches_once_a_second(sim, work):
    await sim.jobs.work("default")
    await sim.advance(60)
    assert (sim.link.calls["fetch"], sim.link.calls["watch"]) == (61, 0)


@pytest.mark.parametrize("on_heartbeat_lost", ["continue", "cancel"])
async def test_a_job_that_starts_after_a_long_outage_has_its_lease(sim, on_heartbeat_lost):
    has_lease = []

    @sim.jobs.task("look")
    async def look(job: JobContext):
        has_lease.append(job.has_lease)

    await look.enqueue()
    await sim.jobs.work("default", on_heartbeat_lost=on_heartbeat_lost)
    sim.link.refused = {"start", "heartbeat"}
    await sim.advance(100)
    sim.link.refused.clear()
    await sim.advance(10)
    assert has_lease == [True]


async def test_an_end_that_the_store_puts_off_before_the_start_is_no_conflict(sim, work, runs):
    async def put_off_once(outcomes):
        sim.link.settle = sim.store.settle
        return [not is_released for is_released in await sim.store.release([each.job for each in outcomes])]

    handle = await work.options(expires_in=1).enqueue()
    await sim.advance(2)
    sim.link.settle = put_off_once
    await sim.jobs.work("default")
    await sim.advance(10)
    assert (await sim.state(handle), runs, sim.said("conflict")) == (("expired", 0), [], [])
