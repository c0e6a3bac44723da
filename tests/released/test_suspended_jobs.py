"""Jobs and sagas that the last release has suspended continue, also if the two versions take turns."""

import asyncio
import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.jobs.databases import new_database
from tests.released import waiting
from tests.support.tiers import in_ci

ROUNDS = [(None, ["ask a", "ask b", "charge"]), ("b", ["got b"]), ("a", ["ask c", "got a"]), ("c", ["got c"])]


@pytest.mark.full
@pytest.mark.parametrize(
    ("kind", "versions"),
    [
        *in_ci(("postgresql", "old new old new"), ("redis", "old new old new")),
        ("sqlite", "new old new old"),
        ("mariadb", "new old new old"),
        ("redis", "new old new old"),
    ],
)
async def test_each_version_continues_what_the_other_has_suspended(request, released, kind, versions):
    async def old(url, **options):
        command = [sys.executable, "-c", source, url, json.dumps(options)]
        return json.loads(await asyncio.to_thread(subprocess.check_output, command, cwd=released, timeout=60))

    url, ids, source = new_database(request, kind), [], await asyncio.to_thread(Path(waiting.__file__).read_text)
    for version, (signal, calls) in zip(versions.split(), ROUNDS, strict=True):
        found = await (old if version == "old" else waiting.work)(url, starts=not ids, signal=signal, ids=ids)
        assert (found["calls"], found["states"]) == (sorted(calls * 2), ["succeeded" if signal == "c" else "suspended"])
        ids = found["ids"]
