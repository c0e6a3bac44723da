"""Schedules that a program stores at run time."""

import asyncio

import pytest

from acemq import ConfigurationError, DbJobStore, MemoryJobStore, StaleRevisionError
from acemq.jobs import JobContext, Jobs
from tests.jobs.databases import job_store, new_database
from tests.support.tiers import full_after


async def test_the_workers_of_another_program_run_a_saved_schedule_until_it_is_removed(sim):
    runs, web = [], sim.program()

    async def remind(who: str):
        runs.append((who, round(sim.clock.monotonic())))

    _, task = (jobs.task("remind")(remind) for jobs in (sim.jobs, web))
    await sim.jobs.work("default")
    for who in ("amy", "bob"):
        record = await web.schedules.save("user-7", "* * * * *", task.call(who), by=who)
        await sim.advance(70)
    await web.schedules.remove("user-7", revision=record.revision, by="bob")
    await sim.advance(70)

    assert runs == [("amy", 60), ("bob", 120)]
    assert [each.by for each in (await web.audit.page()).rows] == ["bob", "bob", "amy"]


async def test_saves_at_once_follow_each_other_and_leave_declared_schedules_alone(cluster_url):
    store = DbJobStore(cluster_url, create_schema=True)
    async with Jobs(store) as web, Jobs(store) as worker:
        call, _ = (jobs.task("remind")(lambda: None).call() for jobs in (web, worker))
        saved = await asyncio.gather(*(web.schedules.save("user-7", "@daily", call, by="amy") for _ in range(4)))
        assert sorted(record.revision for record in saved) == [1, 2, 3, 4]

        worker.schedule("nightly", "@daily", call)
        await worker.run("default", until_idle=True)
        with pytest.raises(ConfigurationError, match="declared in a program"):
            await web.schedules.save("nightly", "@hourly", call, by="amy")


def with_report(jobs, queue, runs):
    @jobs.task("report", queue=queue)
    async def report(job: JobContext) -> None:
        runs.append((job.queue, dict(job.headers)))

    return report


@pytest.mark.full
async def test_a_saved_schedule_follows_its_task_and_the_replaced_build_does_not_undo_that(sim):
    runs, old, shell = [], sim.program(), sim.program()
    call = with_report(old, "default", runs).options(group="c-7").call()
    await old.schedules.save("c-7", "@hourly", call, by="web")
    replaced = await old.work("default")
    with_report(sim.jobs, "reports", runs)
    await sim.jobs.work("reports")
    await sim.advance(100)
    replaced.stop()
    await shell.schedules.trigger("c-7", by="amy", unchecked=True)
    await sim.advance(3_600)

    assert runs == [("reports", {"acemq-group": "c-7"})] * 2
    assert (await shell.schedules.get("c-7")).revision == 2


async def test_a_schedule_with_its_own_queue_says_why_it_stands_still(sim):
    """A schedule that an earlier version has saved is stored in the same form."""
    runs = []
    call = with_report(sim.jobs, "reports", runs).options(queue="default").call()
    await sim.jobs.schedules.save("c-7", "* * * * *", call, by="web")
    await sim.jobs.work("reports")
    await sim.advance(200)

    (said,), health = sim.said("schedule.stalled"), await sim.jobs.health()
    assert (runs, health.status) == ([], "degraded")
    for text in (said, health.parts[-1].detail):
        assert "c-7" in text
        assert "waits in queue 'default', where no live worker has task 'report'" in text

    await sim.jobs.work("default")
    await sim.advance(60)
    assert ([queue for queue, _ in runs], (await sim.jobs.health()).status) == (["default"] * 2, "up")


@pytest.mark.parametrize("kind", full_after(1, ["memory", "sqlite", "postgresql", "mariadb", "redis"]))
async def test_an_edit_of_a_removed_schedule_does_not_overwrite_its_namesake(request, kind):
    store = MemoryJobStore() if kind == "memory" else job_store(new_database(request, kind), create_schema=True)
    async with Jobs(store) as jobs:
        call = jobs.task("remind")(lambda: None).call()
        for revision in (1, 2):
            assert (await jobs.schedules.save("nightly", "@daily", call, by="amy")).revision == revision
            await jobs.schedules.remove("nightly", revision=revision, by="amy")
        jobs.schedule("nightly", "@daily", call)
        await jobs.run("default", until_idle=True)
        with pytest.raises(StaleRevisionError):
            await jobs.schedules.edit("nightly", revision=1, by="ben", cron="@hourly")
        assert (await jobs.schedules.edit("nightly", revision=3, by="ben", cron="@hourly")).revision == 4
