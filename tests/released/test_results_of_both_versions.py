"""The last release and this version get a `Decimal` back from each other's loose results."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.jobs.databases import new_database
from tests.released import billing

pytestmark = pytest.mark.full
SOURCE = Path(billing.__file__).read_text()


@pytest.mark.parametrize("is_old_first", [True, False], ids=["upgrade", "rollback"])
@pytest.mark.parametrize("kind", ["sqlite", "redis"])
async def test_a_recorded_step_keeps_its_types(request, released, kind, is_old_first):
    async def old(url, action):
        command = [sys.executable, "-c", SOURCE, url, action]
        return json.loads(await asyncio.to_thread(subprocess.check_output, command, cwd=released))

    url = new_database(request, kind)
    first, second = (old, billing.work) if is_old_first else (billing.work, old)
    assert await first(url, "enqueue") == ["charge", "Decimal('0.30')"]
    assert await second(url, "finish") == ["Decimal('0.30')"]
