"""`on_death=`: a job follows each death, also one that another process has recorded."""

from datetime import timedelta

import pytest

from acemq import ConfigurationError, FatalError, MemoryJobStore
from acemq.jobs import Dedupe, JobContext, Jobs, Retention, Until
from acemq.testing import JobsHarness
from acemq.testing.conformance.jobs.bench import DAY, HOUR
from tests.jobs.worker.each_store import bench as bench
from tests.support.waiting import until


def program(store, **options):
    jobs, seen = Jobs(store, **options), []

    @jobs.task("mourn", queue="q")
    async def mourn(job: JobContext, job_id: str) -> None:
        seen.append((job_id, (await jobs.get(job_id)).reason, job.headers.get("tenant")))

    @jobs.task("t", queue="q", on_death=mourn, aliases=["old"])
    async def fail() -> None:
        raise FatalError("no")

    return jobs, fail, seen


async def test_deaths_of_processes_without_the_hook_get_it_once_from_later_workers(bench):
    await bench.add(headers={"tenant": "acme"})
    lost = await bench.run_one()
    (dependant,) = await bench.add(after=(lost.id,), task="old")
    await bench.add(after=(lost.id,), task="without-hook")
    (cancelled,) = await bench.add(delay=DAY)
    await bench.forward(HOUR)
    await bench.store.recover(10)
    jobs, fail, seen = program(bench.store, clock=bench.clock)
    async with jobs:
        await jobs.cancel(cancelled, by="amy")
        failed = await fail.enqueue()
        for _ in range(2):
            await jobs.run("q", until_idle=True, poll=0.01)
    expected = [(lost.id, "zombie", "acme"), (dependant, "dependency", None), (cancelled, "cancelled", None)]
    assert sorted(seen) == sorted([*expected, (failed.id, "fatal", None)])


async def test_running_workers_follow_their_own_deaths_and_each_death_after_a_requeue():
    jobs, fail, seen = program(MemoryJobStore())
    async with jobs, jobs.work("q"), jobs.work("q"):
        await (await fail.enqueue()).wait()
        handle = await fail.enqueue()
        await until(lambda: len(seen) == 2)
        await jobs.dead.requeue(handle.id, by="amy")
        await until(lambda: len(seen) == 3)
    assert [job_id for job_id, *_ in seen[1:]] == [handle.id] * 2


async def test_more_deaths_than_a_page_are_followed_in_a_harness():
    jobs, fail, seen = program(MemoryJobStore())
    async with JobsHarness(jobs) as harness:
        handles = await jobs.enqueue_many([fail.call()] * 450)
        await harness.run_until_idle()
        await harness.advance(3 * DAY)
    assert sorted(job_id for job_id, *_ in seen) == [handle.id for handle in handles]


@pytest.mark.parametrize("bench", ["memory"], indirect=True)
@pytest.mark.parametrize("of_queue", [False, True])
async def test_a_hook_does_not_run_again_after_its_job_is_deleted(bench, of_queue):
    retention = Retention() if of_queue else Retention(done=timedelta(minutes=5))
    jobs, fail, seen = program(bench.store, clock=bench.clock, retention=retention)
    async with jobs:
        await fail.enqueue()
        if of_queue:
            await jobs.queues.keep("q", done=timedelta(minutes=5), dead=None, by="amy")
        await jobs.run("q", until_idle=True)
        await bench.forward(HOUR)
        assert (await bench.store.purge_expired(retention, 10)).total >= 1
        await jobs.run("q", until_idle=True)
    assert len(seen) == 1


def test_a_hook_that_cannot_work_is_refused():
    jobs, other = Jobs(MemoryJobStore()), Jobs(MemoryJobStore())

    def takes_id(job_id: str) -> None: ...
    def takes_number(number: int) -> None: ...

    for hook, reason in [
        (takes_id, "must be a task of these Jobs"),
        (other.task("other")(takes_id), "must be a task of these Jobs"),
        (jobs.task("nothing")(lambda: None), "must take the id of a job"),
        (jobs.task("number")(takes_number), "must take the id of a job"),
        (jobs.task("once")(takes_id).options(dedupe=Dedupe("k", until=Until.DONE)), "for a single job"),
    ]:
        with pytest.raises(ConfigurationError, match=reason):
            jobs.task("t", on_death=hook)
