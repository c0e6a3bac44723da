"""On Redis, the search for a dedupe key finds what the last release has done, although that writes no index of keys."""

import asyncio
import subprocess
import sys

import pytest

from acemq.jobs import Dedupe, JobFilter, Jobs, Place, Until

OLD_PROGRAM = """
import asyncio, sys
from acemq.jobs import Jobs

async def main(url, action, job_id):
    async with Jobs(url) as jobs:
        await (jobs.cancel if action == "cancel" else jobs.dead.requeue)(job_id, by="old")

asyncio.run(main(*sys.argv[1:]))
"""


@pytest.mark.full
@pytest.mark.ci
async def test_the_dead_jobs_of_a_key_are_those_of_both_versions(released, redis_url):
    async def old(action, job_id):
        command = [sys.executable, "-c", OLD_PROGRAM, redis_url, action, job_id]
        await asyncio.to_thread(subprocess.run, command, cwd=released, timeout=60, check=True)

    async def enqueue(key):
        return (await task.options(dedupe=Dedupe(key, until=Until.DONE)).enqueue()).id

    async def cancelled(key):
        await jobs.cancel(job_id := await enqueue(key), by="new")
        return job_id

    async def dead(key):
        return [job.id for job in (await jobs.store.page(Place.DEAD, JobFilter(dedupe_key=key), None, 9)).rows]

    async with Jobs(redis_url) as jobs:
        task = jobs.task("t")(lambda: None)
        first = await cancelled("a")
        await old("requeue", first)
        assert await dead("a") == []

        await old("cancel", first)
        assert await dead("a") == [first]
        second, third = await cancelled("a"), await cancelled("a")
        assert await dead("a") == [third, second, first]

        await jobs.dead.purge([first], by="new")
        assert await dead("a") == [third, second]
        await jobs.dead.purge([second], by="new")
        assert await dead("a") == [third]
