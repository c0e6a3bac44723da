"""A build whose code does not come to all records of a job leaves it for another build."""

import asyncio

import pytest

from acemq import JobContext, Jobs, MemoryJobStore, MovableClock, Saga, current_job
from acemq.testing import JobsHarness

MINUTE = 60


class Deploys:
    """Runs one job with one build after another. A build is the list of its calls, of which `nap` is a wait."""

    def __init__(self, form):
        self._form, self._clock, self._id = form, MovableClock(), None
        self._store = MemoryJobStore(clock=self._clock)
        self.effects = []

    async def _do(self, name):
        self.effects.append(name)

    async def run(self, names, minutes, **options):
        async def code(subject):
            job = current_job()
            for name in names.split():
                await (job.sleep(name, 2 * MINUTE) if name == "nap" else job.step(name, self._do, name))

        async def handler(job: JobContext, subject: int):
            await (asyncio.gather(code(subject)) if self._form == "branch" else code(subject))

        jobs = Jobs(self._store)
        saga = Saga("s", int).step("all", code)
        task = jobs.saga(saga, **options) if self._form == "saga" else jobs.task("t", **options)(handler)
        async with JobsHarness(jobs, clock=self._clock, store=self._store, patience=60) as harness:
            self._id = self._id or (await task.enqueue(1)).id
            await harness.advance(minutes * MINUTE)
            job = await jobs.get(self._id)
        return job.view or job.state, " ".join(self.effects)


@pytest.fixture(params=["task", "branch", "saga"])
def deploys(request):
    return Deploys(request.param)


@pytest.mark.parametrize("old", ["reserve ship", "reserve"])
async def test_an_old_build_neither_passes_a_wait_nor_ends_its_job(deploys, old):
    await deploys.run("reserve nap release", 1)
    assert await deploys.run(old, 2) == ("busy", "reserve")
    assert await deploys.run("reserve nap release", 1) == ("succeeded", "reserve release")


async def test_a_higher_version_changes_its_steps_at_once(deploys):
    await deploys.run("reserve check nap ship", 1)
    assert await deploys.run("mail reserve nap ship", 2, version=2) == ("succeeded", "reserve check mail ship")


@pytest.mark.full
async def test_changed_steps_go_on_after_an_hour_without_another_build(deploys):
    await deploys.run("reserve check nap ship", 1)
    assert await deploys.run("mail reserve nap ship", 59) == ("busy", "reserve check")
    assert await deploys.run("mail reserve nap ship", 3) == ("succeeded", "reserve check mail ship")
