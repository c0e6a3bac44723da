"""The last release and this version can repair each other's workflows."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest

from acemq.jobs import Jobs
from tests.jobs.databases import new_database
from tests.released import shipping

SOURCE = Path(shipping.__file__).read_text()


@pytest.mark.full
@pytest.mark.parametrize("is_old_first", [True, False])
@pytest.mark.parametrize("kind", ["sqlite", "redis"])
async def test_each_version_repeats_a_step_that_has_failed_in_the_other(request, released, kind, is_old_first):
    async def old(url, *, is_new):
        command = [sys.executable, "-c", SOURCE, url, json.dumps(is_new)]
        return json.loads(await asyncio.to_thread(subprocess.check_output, command, cwd=released))

    url = new_database(request, kind)
    first, second = (old, shipping.work) if is_old_first else (shipping.work, old)
    assert await first(url, is_new=True) == ["charge", "alert", "mail"]
    async with Jobs(url) as jobs:
        (job,) = (await jobs.dead.page()).rows
        timeline = {each.name: each for each in await jobs.read.timeline(job.id)}
        assert timeline["ship"].state == "failed"
        assert {each.name for each in await jobs.dead.steps_after(job.id, "ship")} >= {"alert", "mail"}
        await jobs.dead.requeue(job.id, by="amy", repeat_step="ship")
        assert await second(url, is_new=False) == ["ship"]
        assert (await jobs.get(job.id)).state == "succeeded"
