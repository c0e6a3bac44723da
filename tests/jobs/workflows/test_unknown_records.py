"""A build whose code does not come to all records of a job leaves it for another build."""

import asyncio
from contextlib import suppress

import pytest

from acemq import MemoryJobStore, MovableClock, Saga
from acemq.jobs import JobContext, Jobs, current_job
from acemq.ops.attention.jobs import left_findings
from acemq.testing import JobsHarness

MINUTE = 60


class Deploys:
    """Runs one job with one build after another. A build is the list of its calls, of which `nap` and `ok` wait."""

    def __init__(self, form):
        self._form, self._clock, self._id = form, MovableClock(), None
        self._store = MemoryJobStore(clock=self._clock)
        self.effects = []

    async def _do(self, name):
        self.effects.append(name)

    async def overview(self):
        async with Jobs(self._store):
            return str(await left_findings(self._store, self._clock.now()))

    async def requeue(self):
        async with Jobs(self._store) as jobs:
            dead = await jobs.get(self._id)
            await jobs.dead.requeue(self._id, by="amy")
        return dead

    async def run(self, names, minutes, **options):
        async def code(subject):
            job = current_job()
            for name in names.split():
                if name == "ok":
                    with suppress(TimeoutError):
                        await job.wait_for(name, bool, timeout=2 * MINUTE)
                else:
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
    await deploys.run("reserve ok release", 1)
    assert await deploys.run(old, 2) == ("busy", "reserve")
    assert await deploys.run("reserve ok release", 1) == ("succeeded", "reserve release")


async def test_a_higher_version_changes_its_steps_at_once(deploys, caplog):
    await deploys.run("reserve check ok ship", 1)
    assert await deploys.run("mail reserve ok ship", 2, version=2) == ("succeeded", "reserve check mail ship")
    assert "renamed" not in caplog.text


@pytest.mark.parametrize("form", ["task", "saga"])
async def test_changed_steps_go_on_at_once_if_they_pass_no_wait_for_a_signal(form):
    deploys = Deploys(form)
    await deploys.run("ok reserve check nap ship", 3)
    assert await deploys.run("ok mail reserve nap ship", 2) == ("succeeded", "reserve check mail ship")


async def test_changed_steps_after_the_outcome_of_a_branch_need_a_higher_version():
    deploys = Deploys("branch")
    await deploys.run("reserve check nap ship", 1)
    assert await deploys.run("reserve nap ship", 2) == ("busy", "reserve check")
    assert await deploys.run("reserve nap ship", 1, version=2) == ("succeeded", "reserve check ship")


@pytest.mark.full
@pytest.mark.parametrize("new", ["reserve mail ok", "reserve mail"])
async def test_a_forgotten_version_is_named_everywhere_and_can_be_made_up_for(deploys, new, caplog):
    await deploys.run("reserve ok", 1)
    await deploys.run(new, 2)
    assert "version=" in caplog.text
    assert ("job.changed" in caplog.text) is ("task=saga." not in caplog.text), "a saga cannot call it"
    assert "version=" in await deploys.overview()
    assert await deploys.run(new, 61) == ("dead", "reserve")
    assert "version=" in (await deploys.requeue()).last_error
    assert await deploys.run(new, 1, version=2) == ("succeeded", "reserve mail")


@pytest.mark.full
async def test_an_old_build_does_not_pass_a_wait_after_an_hour_either(deploys):
    await deploys.run("reserve ok release", 1)
    assert await deploys.run("reserve ship", 63) == ("dead", "reserve")


@pytest.mark.parametrize(
    ("limit", "expected"),
    [(28, ("busy", "succeeded", ["check"])), (10, (None, "succeeded", ["check", "ship"]))],
)
async def test_unknown_steps_are_left_to_a_younger_worker_until_the_job_would_be_buried(limit, expected):
    async def check(job: JobContext):
        await job.step("check", asyncio.sleep, 0)
        await job.sleep("nap", 3)

    async def ship(job: JobContext):
        await job.step("ship", asyncio.sleep, 0)

    async def block():
        await is_free.wait()

    clock, is_free = MovableClock(), asyncio.Event()
    store = MemoryJobStore(clock=clock)
    old, new = Jobs(store, clock=clock), Jobs(store, clock=clock)
    old.task("t")(ship)
    task, block_old, block_new = new.task("t")(check), old.task("old")(block), new.task("new")(block)
    async with old, new:
        blocker = await block_old.enqueue()
        await old.work("default", concurrency=1, unreadable_after=limit)
        await clock.advance(1)
        handle = await task.enqueue()
        await block_new.enqueue()
        await new.work("default", concurrency=1)
        await clock.advance(1)
        await old.cancel(blocker.id, by="amy")
        await clock.advance(20)
        view = (await handle.get()).view
        is_free.set()
        await clock.advance(MINUTE)
        steps = [each.name for each in await new.read.steps(handle.id)]
        assert (view, (await handle.get()).state, steps) == expected
