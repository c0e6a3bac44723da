"""The tasks of `steps.py`, in the harness and in a worker."""

from django.test import TestCase

from acemq.contrib.django import get_job, get_jobs
from acemq.contrib.django.testing import TaskHarness
from acemq.jobs import BlockingJobs, Place
from depot import steps
from depot.models import labels
from tests.support.waiting import until_async


def check(run):
    results = [each.enqueue() for each in steps.TASKS]
    run()
    unsuccessful = {job.task: job.last_error for job in map(get_job, results) if job.state != "succeeded"}
    assert sorted(unsuccessful) == steps.DEAD, unsuccessful
    assert sorted(labels()) == sorted(steps.EXPECTED), labels()
    assert steps.single.get_result(results[steps.TASKS.index(steps.single)].id).return_value == "flaky"


def work(**options):
    async def run(jobs):
        async def is_empty():
            return not (await jobs.read.page(Place.ACTIVE)).rows

        async with jobs.work("default", poll=0.1, **options):
            await until_async(is_empty)

    with BlockingJobs(get_jobs()) as blocking:
        blocking.run(run)


class Harness(TestCase):
    def test_it_gives_the_result_of_a_worker(self):
        with TaskHarness() as harness:
            check(harness.run_until_idle)

    def test_a_snooze_warns_once_of_the_writes_that_it_loses(self):
        with TaskHarness() as harness, self.assertLogs("acemq", "WARNING") as logs:
            for each in (steps.snoozing, steps.snoozing_once, steps.polling):
                each.enqueue()
            harness.run_until_idle()
        warned = sorted(each.args[0] for each in logs.records if "returned a snooze" in each.msg)
        assert (warned, labels()) == (["depot.steps.snoozing", "depot.steps.snoozing_once"], [])
