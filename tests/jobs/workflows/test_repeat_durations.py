"""What the repeat of a failed step does to the durations in a timeline."""

from datetime import timedelta

from acemq import RetryPolicy
from acemq.core.clock import sleep
from acemq.jobs import JobContext

HOUR = timedelta(hours=1)


async def test_a_repeat_changes_only_the_end_of_the_repeated_step(world, jobs, start):
    down = {"ship"}
    began = world.clock.now()

    async def work(name, minutes):
        await sleep(world.clock, 60 * minutes)
        if name in down:
            raise ConnectionError("the carrier is away")

    async def handler(job: JobContext):
        await job.step("charge", work, "charge", 2)
        try:
            await job.step("ship", work, "ship", 3, retry=RetryPolicy.fixed(2, 300))
        except ConnectionError:
            await job.step("alert", work, "alert", 1)
            raise
        await job.step("thank", work, "thank", 4)

    async def minutes():
        return {
            each.name: tuple(round((at - began).total_seconds() / 60) for at in (each.began_at, each.ended_at))
            for each in await jobs.read.timeline(handle.id)
        }

    handle = await start(handler, timeout=HOUR, retry=RetryPolicy.none())
    await world.advance(HOUR)
    assert await minutes() == {"charge": (0, 2), "ship": (2, 13), "alert": (13, 14)}
    down.clear()
    await jobs.dead.requeue(handle.id, by="amy", repeat_step="ship")
    await world.advance(HOUR)
    assert await minutes() == {"charge": (0, 2), "ship": (2, 63), "alert": (13, 14), "thank": (63, 67)}
