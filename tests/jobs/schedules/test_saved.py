"""Schedules that a program stores at run time."""

import asyncio

import pytest

from acemq import ConfigurationError, DbJobStore, Jobs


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
