"""By default, the retention deletes no failed job."""

from datetime import timedelta

import pytest

from acemq import ConfigurationError, FatalError, MemoryJobStore
from acemq.jobs import Jobs, Retention
from acemq.testing import JobsHarness

DAY = timedelta(days=1)


@pytest.mark.parametrize(
    ("retention", "failed", "cancelled"),
    [
        (Retention(), True, False),
        (Retention(done=DAY), True, False),
        (Retention(done=60 * DAY), True, True),
        (Retention(done=None), True, True),
        (Retention(dead=None), True, True),
        (Retention(dead=30 * DAY), False, False),
        (Retention(dead=60 * DAY), True, True),
    ],
)
async def test_which_dead_jobs_are_left_after_31_days(retention, failed, cancelled):
    jobs = Jobs(MemoryJobStore(), retention=retention)

    @jobs.task("refund")
    async def refund() -> None:
        raise FatalError("the account is locked")

    chain = [refund.call(), refund.options(after=[0]).call(), refund.options(after=[1]).call()]
    async with JobsHarness(jobs) as harness:
        failing, unwanted = await jobs.enqueue_many(chain), await jobs.enqueue_many(chain)
        await unwanted[0].cancel()
        await harness.advance(31 * DAY)
        assert [await each.get() is not None for each in (*failing, *unwanted)] == [failed] * 3 + [cancelled] * 3


def test_the_field_of_the_stores_is_refused_as_an_option():
    with pytest.raises(ConfigurationError, match="give dead="):
        Retention(cancelled=DAY)
