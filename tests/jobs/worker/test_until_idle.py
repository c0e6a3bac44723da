"""A worker that stops by itself."""

from datetime import timedelta

from acemq.jobs import Place


async def test_it_runs_due_occurrences_and_the_jobs_that_they_make_and_leaves_later_ones(sim):
    @sim.jobs.task("count")
    async def count(left: int):
        await sim.sleep(30)  # longer than a drain
        await count.options(delay=timedelta(days=0 if left else 1)).enqueue(left - 1)

    sim.jobs.schedule("hourly", "@hourly", count.call(2))
    await sim.jobs.run("default", until_idle=True)
    await sim.advance(3_700)
    worker = await sim.jobs.work("default", until_idle=True)
    await sim.advance(90)

    assert (await worker.stopped()).interrupted == ()
    assert [(await sim.jobs.read.count(place)).value for place in (Place.ARCHIVE, Place.ACTIVE)] == [3, 1]


async def test_it_recovers_the_job_of_a_lost_worker_and_waits_for_no_live_one(sim):
    other = sim.program()
    other.task("t")(sim.sleep)
    task = sim.jobs.task("t")(sim.sleep).options(lock="a")
    first, second = await task.enqueue(200), await task.enqueue(0)
    await other.work("default")
    await sim.advance()
    await sim.jobs.run("default", until_idle=True)

    other.store.refused.add("*")
    await sim.advance(90)
    worker = await sim.jobs.work("default", until_idle=True)
    await sim.advance(10)
    assert await sim.state(first) == ("running", 1)  # after an outage of the store, its worker would come back now
    await sim.advance(30)
    await worker.stopped()
    assert [await sim.state(first), await sim.state(second)] == [("zombie", 1), ("succeeded", 1)]


async def test_it_deletes_old_jobs_unless_another_worker_has_the_lease(sim):
    handle = await sim.jobs.task("t")(sim.sleep).enqueue(0)
    await sim.jobs.run("default", until_idle=True)
    await sim.advance(8 * 86_400)
    async with sim.jobs:
        await handle.get()
        await sim.store.lease_retention("other", timedelta(seconds=30))
    for is_kept in (True, False):
        await sim.jobs.run("default", until_idle=True)
        assert (await handle.get() is not None) == is_kept
        await sim.advance(30)
