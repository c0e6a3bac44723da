"""The retention deletes a large archive beside a worker. `ACEMQ_FULL_SCALE=1`: half a million rows."""

import asyncio
import os
import time
from statistics import quantiles

import pytest

from acemq.jobs import JobFilter, Place, Retention
from acemq.jobs.worker.upkeep.maintenance import PURGE_PAUSE_SECONDS, PURGED_AT_ONCE
from acemq.testing.conformance.jobs.bench import DAY
from tests.jobs.databases import execute

ROWS = 500_000 if os.environ.get("ACEMQ_FULL_SCALE") else 20_000


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_a_large_archive_is_deleted_in_steps_while_jobs_run(opened, postgres_url):
    bench, steps, during = await opened(postgres_url), [], []

    async def timed(work, times):
        began, result = time.perf_counter(), await work
        times.append(time.perf_counter() - began)
        return result

    async def run_a_job(fetches):
        await bench.add()
        (fetched,) = await timed(bench.fetch(), fetches)
        await bench.start(fetched.job)
        await bench.succeed(fetched.job)

    async def purge():
        while (await timed(bench.store.purge_expired(Retention(), PURGED_AT_ONCE), steps)).done:
            await asyncio.sleep(PURGE_PAUSE_SECONDS)

    await run_a_job([])
    copy = f"generate_series(2, {ROWS}) n, jsonb_populate_record(one, jsonb_build_object('id', n::text)) copy"
    execute(postgres_url, f"INSERT INTO acemq_jobs_done SELECT copy.* FROM acemq_jobs_done one, {copy}", "ANALYZE")
    await bench.forward(8 * DAY)
    purging, after = asyncio.create_task(purge()), []
    while not purging.done():
        await run_a_job(during)
    await purging
    for _ in range(ROWS // 200):
        await run_a_job(after)

    p99 = [round(quantiles(times, n=100)[98], 4) for times in (during, after)]
    print(f"longest step: {max(steps):.3f} s; p99 of a fetch during and after the deletion: {p99} s")
    assert len(steps) == ROWS // PURGED_AT_ONCE + 1
    assert (await bench.store.count(Place.ARCHIVE, JobFilter(), ROWS)).value == len(during) + len(after)
