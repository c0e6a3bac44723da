"""Workflows and sagas that the last release has left waiting end rightly, whatever they wait for."""

import asyncio
import json
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest

from acemq import MemoryJobStore, MovableClock
from acemq.jobs import Jobs
from acemq.testing import JobsHarness
from tests.jobs.databases import DATABASES, job_store, new_database
from tests.released import leaving

SOURCE = Path(leaving.__file__).read_text()
ENDS = {
    "sleep": ("succeeded", "first | last None"),
    "snooze": ("succeeded", "first | last None"),
    "signal": ("succeeded", "first | last yes"),
    "queued signal": ("succeeded", "first | last yes"),
    "any signal": ("succeeded", "first | last yes"),
    "branches": ("succeeded", "first | last yes"),
    "task retry": ("succeeded", "first, call | call, last None"),
    "step retry": ("succeeded", "first, call | call, last None"),
    "children": ("succeeded", "first | last child"),
    "sleep before children": ("succeeded", "first | last child"),
    "trial before children": ("succeeded", "first | last child"),
    "own lock": ("fatal", "first | "),
    "saga signal": ("succeeded", "reserve | charge yes"),
    "saga children": ("succeeded", "reserve | charge child"),
    "saga retry": ("succeeded", "reserve, charge None | charge None"),
    "saga doubt": ("unresolved", "reserve, charge None | charge None, release"),
    "saga undo": ("compensated", "reserve, charge None, release | release"),
}
"""For each place, the end of its job, and its calls in the last release and in this build."""


@pytest.mark.full
@pytest.mark.parametrize("kind", [*DATABASES, "redis"])
async def test_each_job_goes_on_where_the_last_release_has_left_it(request, released, kind):
    url = new_database(request, kind)
    command = [sys.executable, "-c", SOURCE, url, *ENDS]
    ids, earlier = json.loads(await asyncio.to_thread(subprocess.check_output, command, cwd=released, timeout=60))

    clock, program = MovableClock(datetime.now(UTC)), leaving.Program(Jobs(MemoryJobStore()), is_first=False)
    async with JobsHarness(jobs := program.jobs, clock=clock, store=job_store(url, clock=clock)) as harness:
        for place in ENDS:
            if ENDS[place][1].endswith("yes"):
                await jobs.signal(ids[place], "go", "yes")
        ends = {}
        for _ in range(15):
            await harness.advance(leaving.DAY)
            found = {place: await jobs.get(job_id) for place, job_id in ids.items()}
            ends |= {place: job.reason if job.state == "dead" else job.state for place, job in found.items() if job}

    calls = {place: f"{', '.join(earlier[place])} | {', '.join(program.calls.get(place, []))}" for place in ENDS}
    assert {place: (ends[place], calls[place]) for place in ENDS} == ENDS
