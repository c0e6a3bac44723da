from datetime import timedelta

from acemq import JobContext, Jobs, JobSnooze, MemoryJobStore
from acemq.testing import JobsHarness

DAY = timedelta(days=1)
jobs = Jobs(MemoryJobStore())
reminders: list[str] = []


@jobs.task("order.remind.v1")
async def remind(job_id: str) -> JobSnooze | None:
    if not await jobs.read.waits(job_id):
        return None
    reminders.append(job_id)
    return JobSnooze(DAY)


@jobs.task("order.approve.v1")
async def approve(job: JobContext) -> None:
    await job.step("remind", remind.options(delay=DAY).enqueue, job.id)
    await job.wait_for("approval", bool)


async def test_reminders_end_with_the_approval() -> None:
    async with JobsHarness(jobs) as h:
        order = await approve.enqueue()
        await h.advance(3.5 * DAY)
        await jobs.signal(order.id, "approval", True)
        await h.advance(30 * DAY)
    assert len(reminders) == 3
