"""The past that the last release has recorded is guarded, and that release leaves a job that has restarted."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.jobs.databases import new_database
from tests.released import renewing


@pytest.mark.full
@pytest.mark.parametrize("kind", ["sqlite", "redis"])
async def test_a_subscription_of_the_last_release_stalls_takes_a_change_and_restarts(request, released, kind):
    async def old(month):
        command = [sys.executable, "-c", source, url, json.dumps({"month": month})]
        return json.loads(await asyncio.to_thread(subprocess.check_output, command, cwd=released, timeout=60))

    url, source = new_database(request, kind), await asyncio.to_thread(Path(renewing.__file__).read_text)
    assert (await old(0))["calls"] == ["plan 0", "plan 1"]

    stalled = await renewing.work(url, 1, fee="careless")
    assert (stalled["calls"], "the new step 'fee 0'" in stalled["note"]) == ([], True)
    assert (await old(None))["calls"] == ["plan 2"], "an old worker with the old code continues a stalled job"

    assert (await renewing.work(url, 2, fee="changed", restarts=True))["calls"] == ["plan 3", "fee 3"]
    left = await old(3)
    assert (left["calls"], "the job needs version" in left["note"]) == ([], True)
    assert (await renewing.work(url, None, fee="changed", restarts=True))["calls"] == ["plan 4", "fee 4"]
