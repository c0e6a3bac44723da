"""Tasks under `once` that save a schedule and edit a job, in the harness and in a worker."""

from django.test import TestCase

from acemq import FatalError
from acemq.contrib.django import call_jobs, enqueue, get_job, get_jobs
from acemq.contrib.django.testing import TaskHarness
from acemq.jobs import BlockingJobs
from acemq.jobs.jobs import workers_of

jobs = get_jobs()
WAYS = {"blocking": BlockingJobs(jobs).run, "django": call_jobs}


@jobs.task("bill", queue="bills")
def bill(customer: str) -> None: ...


@jobs.task("sign-up")
@jobs.once()
def sign_up(way: str, outcome: str, job_id: str) -> None:
    async def change(jobs):
        saved = await jobs.schedules.save(f"{way}-{outcome}", "@yearly", bill.call("amy"), by="shop")
        assert (await jobs.schedules.get(saved.name)).revision == saved.revision
        await jobs.edit(job_id, revision=(await jobs.get(job_id)).revision, priority=3, by="shop")

    before = workers_of(jobs).schedules.changes
    WAYS[way](change)
    assert workers_of(jobs).schedules.changes == before
    if outcome == "declined":
        raise FatalError("the card is declined")


def check(run):
    for way in WAYS:
        for outcome, state, priority in (("declined", "dead", 0), ("accepted", "succeeded", 3)):
            before = workers_of(jobs).schedules.changes
            waiting = enqueue(bill.options(delay=7 * 86_400), "amy")
            job = enqueue(sign_up, way, outcome, waiting.id)
            run(job)
            assert (get_job(job.id).state, get_job(waiting.id).priority) == (state, priority), get_job(job.id)
            assert (workers_of(jobs).schedules.changes > before) is (outcome == "accepted")
    names = [each.name for each in call_jobs(lambda jobs: jobs.schedules.all()) if not each.declared]
    assert names == ["blocking-accepted", "django-accepted"], names


def work_until_ended(job):
    async def run(jobs):
        async with jobs.work("default", poll=0.1):
            await job.wait(60)

    with BlockingJobs(jobs) as blocking:
        blocking.run(run)


class Harness(TestCase):
    def test_it_gives_the_result_of_a_worker(self):
        with TaskHarness() as harness:
            check(lambda _: harness.advance(1))
