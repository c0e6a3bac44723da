"""A worker that stops by itself."""

from datetime import timedelta

from acemq import Place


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
