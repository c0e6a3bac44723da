"""Running workers store the declared schedules again that Redis has lost."""

import pytest
from msgspec.structs import replace

from acemq.jobs import Jobs
from acemq.jobs.values.schedules import ScheduleChange
from tests.jobs.program import times
from tests.jobs.stores.redis.server import until_up
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async


@pytest.mark.parametrize("how", full_after(1, ["flush", "restart"]))
async def test_schedules_run_again_on_an_emptied_server(redis_server, how):
    async with Jobs(redis_server.url) as jobs:
        runs = []
        jobs.schedule("s", "* * * * * *", jobs.task("note")(lambda: runs.append(None)).call())
        await jobs.work("default", **times())
        redis_server.execute("FLUSHALL") if how == "flush" else redis_server.restart_empty()
        await until_up(jobs)
        await until_async(lambda: jobs.store.schedule("s"))
        runs.clear()
        await until(lambda: runs)


async def test_the_highest_declared_version_returns(redis_server):
    async with Jobs(redis_server.url) as old, Jobs(redis_server.url) as new:
        for version, jobs in enumerate((old, new), start=1):
            jobs.schedule("s", "@yearly", jobs.task("note")(lambda: None).call(), version=version)
        await old.work("default", **times())
        redis_server.execute("COPY", key := "{acemq:jobs}:schedule:s", "backup")
        await new.work("default", **times())
        redis_server.execute("RENAME", "backup", key)

        async def has_returned():
            return (await new.store.schedule("s")).version == 2

        await until_async(has_returned)


async def test_a_schedule_with_an_option_of_a_later_version_hides_no_other(redis_server):
    async with Jobs(redis_server.url) as jobs:
        jobs.schedule("known", "@yearly", jobs.task("note")(lambda: None).call())
        await jobs.work("default", **times())
        later = replace(await jobs.store.schedule("known"), name="later", misfire="sometimes")
        assert await jobs.store.save_schedule(ScheduleChange(record=later, restart=True))
        known, later = await jobs.schedules.all()
        assert known.unreadable is None
        assert "sometimes" in later.unreadable
