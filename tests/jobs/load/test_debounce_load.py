"""Debounce while workers fetch and callers hold transactions open."""

import asyncio
import random
from datetime import timedelta

import pytest

from acemq.jobs import Dedupe, Jobs, Place, Until
from tests.jobs.cluster import SERVERS, on
from tests.jobs.databases import async_engine, job_store
from tests.support.waiting import until_async

KEYS, CALLERS, CALLS = "ab", 4, 60


@pytest.mark.full
@on(*SERVERS)
async def test_no_caller_deadlocks_and_each_call_is_followed_by_a_run(cluster_url):
    engine, runs, last_call = async_engine(cluster_url), {}, {}
    jobs = Jobs(job_store(cluster_url, create_schema=True))

    @jobs.task("t")
    async def task(key: str, number: int) -> None:
        runs.setdefault(key, []).append(number)

    async def call(first):
        for number in range(first, first + CALLS):
            key, delay = random.choice(KEYS), timedelta(milliseconds=random.choice((0, 0, 20)))
            debounced = task.options(dedupe=Dedupe(key, until=Until.STARTED, replace=True), delay=delay)
            async with engine.begin() as connection:
                await connection.exec_driver_sql("SELECT count(*) FROM acemq_jobs")  # takes a snapshot
                await asyncio.sleep(random.random() / 50)
                handle = await debounced.enqueue_in(connection, key, number)
                last_call[handle.id] = number  # in the order of the commits, as the key is locked
            await asyncio.sleep(random.random() / 20)

    async def is_idle():
        return not (await jobs.read.count(Place.ACTIVE)).value

    async with jobs, jobs.work("default"), jobs.work("default"):
        await asyncio.gather(*(call(caller * CALLS) for caller in range(CALLERS)))
        await until_async(is_idle)
    await engine.dispose()
    assert sorted(number for key in KEYS for number in runs[key]) == sorted(last_call.values())
    assert len(KEYS) < len(last_call) < CALLERS * CALLS
