"""When a worker sends heartbeats, what they carry, and when they allow it to recover the jobs of others."""

import random
from datetime import timedelta

import pytest

from acemq.jobs import CancelReason, JobContext

LONGEST_INTERVAL_SECONDS = 12


@pytest.fixture
async def job(sim, monkeypatch):
    """The context of a running job. No wait has jitter, so its worker sends a heartbeat every ten seconds."""
    monkeypatch.setattr(random, "uniform", lambda low, high: (low + high) / 2)
    runs = []

    @sim.jobs.task("work")
    async def work(job: JobContext):
        runs.append(job)
        await sim.sleep(250)

    await work.enqueue()
    await sim.jobs.work("default")
    await sim.advance()
    return runs[0]


@pytest.mark.parametrize("event", ["refusals", "silence", "clock step"])
async def test_after_an_event_that_ends_all_leases_recovery_waits_for_the_next_heartbeats(sim, job, monkeypatch, event):
    other = sim.program()
    await other.work("other", recovery_interval=1)
    await sim.advance(39.5)
    sim.link.refused.add("*")
    if event == "clock step":
        now = sim.clock.now
        monkeypatch.setattr(sim.clock, "now", lambda: now() + timedelta(seconds=70))
    else:
        calls = other.store.refused if event == "refusals" else other.store.slow
        calls.add("heartbeat")
        await sim.advance(70)
        calls.clear()
        other.store.responds.set()
    await sim.advance(LONGEST_INTERVAL_SECONDS)
    assert await sim.state(job) == ("running", 1)
    await sim.advance(30)
    assert await sim.state(job) == ("zombie", 1)


async def test_a_short_outage_in_which_a_lease_ends_also_delays_the_recovery(sim, job):
    other = sim.program()
    await other.work("other", recovery_interval=1)
    sim.link.refused.add("*")
    await sim.advance(45)
    other.store.refused.add("*")
    await sim.advance(20)
    other.store.refused.clear()
    await sim.advance(LONGEST_INTERVAL_SECONDS)
    assert await sim.state(job) == ("running", 1)


async def test_a_refused_heartbeat_is_repeated_at_least_twice_in_each_interval(sim, job):
    sim.link.refused.add("heartbeat")
    await sim.advance(40)
    sim.link.calls.clear()
    await sim.advance(30)
    assert sim.link.calls["heartbeat"] >= 6


async def test_one_heartbeat_in_each_interval_keeps_the_lease(sim, job):
    sim.link.calls.clear()
    await sim.advance(75)
    assert (sim.link.calls["heartbeat"], job.has_lease, job.cancelled) == (7, True, None)


@pytest.mark.parametrize(("refused", "seconds"), [("heartbeat", 1), ("watch", 10)])
async def test_a_cancel_request_reaches_the_handler_by_either_of_two_calls(sim, job, refused, seconds):
    sim.link.refused.add(refused)
    await sim.jobs.cancel(job.id, by="amy")
    await sim.advance(seconds)
    assert job.cancelled is CancelReason.CANCELLED
