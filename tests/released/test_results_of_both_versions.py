"""Neither the last release nor this version reads a `Decimal` in the other's result as text."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest

from acemq.core.builds import AWAITS_BUILD
from acemq.jobs import Jobs, Place
from tests.jobs.databases import new_database
from tests.released import billing

pytestmark = pytest.mark.full
SOURCE = Path(billing.__file__).read_text()


async def old(released, url, action):
    command = [sys.executable, "-c", SOURCE, url, action]
    return json.loads(await asyncio.to_thread(subprocess.check_output, command, cwd=released))


async def make_due(url):
    """Return the text of the last run of the one active job, which then is due."""
    async with Jobs(url) as jobs:
        (job,) = (await jobs.read.page(Place.ACTIVE)).rows
        await jobs.edit(job.id, revision=job.revision, by="amy", run_at=job.created_at)
        return (await jobs.read.attempts(job.id))[-1].text


@pytest.mark.parametrize("kind", ["sqlite", "redis"])
async def test_after_a_rollback_the_job_waits_for_the_next_deploy(request, released, kind):
    url = new_database(request, kind)
    assert await billing.work(url, "enqueue") == ["charge", "Decimal('0.30')"]
    assert await old(released, url, "finish") == []
    assert AWAITS_BUILD in await make_due(url)
    assert await billing.work(url, "finish") == ["Decimal('0.30')"]


async def test_an_unfit_result_of_the_last_release_stays_unread(request, released):
    url = new_database(request, "sqlite")
    assert await old(released, url, "enqueue") == ["charge"]
    assert await billing.work(url, "finish") == []
    assert "would arrive as text" in await make_due(url)
