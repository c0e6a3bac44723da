from datetime import timedelta

from acemq.jobs import Jobs
from acemq.testing import JobsHarness

jobs = Jobs("sqlite:///jobs.db")  # in your project, import jobs and tasks


@jobs.task("mail.remind.v1")
async def remind(to: str) -> None: ...


jobs.schedule("reminder", "0 9 * * MON-FRI", remind.call("amy@example.org"))


async def test_a_week_has_five_reminders() -> None:
    async with JobsHarness(jobs) as h:
        await h.advance(timedelta(weeks=1))
        assert [job.state for job in h.enqueued(remind)] == ["succeeded"] * 5
