"""A worker of the last release obeys the holds of this build, and runs a group that this build has reset."""

import asyncio
import subprocess
import sys
from datetime import timedelta

import pytest

from acemq.jobs import Jobs, Rate
from tests.jobs.databases import job_store, new_database
from tests.support.handlers import nothing

OLD_WORKER = """
import asyncio, sys
from acemq.jobs import JobContext, Jobs, Rate

jobs = Jobs(sys.argv[1])

@jobs.task("report", group_rate=Rate(1, per=30 * 86_400))
async def report(job: JobContext) -> None:
    print(job.group)

async def main():
    async with jobs:
        await jobs.run("default", until_idle=True)

asyncio.run(main())
"""


@pytest.mark.full
@pytest.mark.parametrize("kind", ["postgresql", "redis"])
async def test_a_reset_frees_a_group_for_a_worker_of_the_last_release(request, released, kind):
    url = new_database(request, kind)

    async def started_by_old_worker():
        command = [sys.executable, "-c", OLD_WORKER, url]
        printed = await asyncio.to_thread(subprocess.check_output, command, cwd=released, text=True, timeout=60)
        return sorted(printed.split())

    async with Jobs(job_store(url, create_schema=True)) as jobs:
        report = jobs.task("report", group_rate=Rate(1, per=30 * 86_400))(nothing)
        await jobs.enqueue_many(report.options(group=each).call() for each in ("pays", "stays", "throttled") * 3)
        await jobs.store.hold_group("default", "throttled", timedelta(hours=1))
        assert await started_by_old_worker() == ["pays", "stays"]
        assert await jobs.queues.reset_group("default", "pays")
        assert await started_by_old_worker() == ["pays"]
        assert all(each.held_until for each in await jobs.queues.groups("default"))
