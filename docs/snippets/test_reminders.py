from datetime import timedelta

from acemq import MemoryJobStore
from acemq.jobs import Jobs
from acemq.testing import JobsHarness

jobs = Jobs(MemoryJobStore())  # or your real store; the harness never opens it


@jobs.task("mail.remind.v1")
async def remind(to: str) -> None:
    if to.endswith(".invalid"):
        raise ConnectionError("no mail server")


jobs.schedule("reminder", "0 9 * * MON-FRI", remind.call("amy@example.org"))


async def test_a_week_has_five_reminders() -> None:
    async with JobsHarness(jobs) as h:
        await h.advance(timedelta(weeks=1))
        assert [job.state for job in h.enqueued(remind)] == ["succeeded"] * 5


async def test_a_reminder_is_given_up_after_five_attempts() -> None:
    async with JobsHarness(jobs) as h:
        job = await h.run(await remind.enqueue("bob@mail.invalid"))
        assert (job.state, job.reason, job.attempt) == ("dead", "transient", 5)
