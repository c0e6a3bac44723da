"""What a start and a heartbeat change in a database, and what they leave alone."""

import asyncio

import pytest
import sqlalchemy as sa

from acemq.jobs import Dedupe, Until
from acemq.jobs.values import Heartbeat
from acemq.testing.conformance.jobs.bench import HEARTBEAT_TIMEOUT, SECOND
from tests.jobs.databases import async_engine
from tests.support.waiting import LIMIT_SECONDS


@pytest.fixture
async def bench(opened, tmp_path):
    return await opened(f"sqlite:///{tmp_path}/jobs.db")


async def test_a_start_that_runs_no_handler_keeps_the_dedupe_key(bench):
    key = Dedupe("k", Until.STARTED)
    first = await bench.add(dedupe=key)
    await bench.run_one(limits={"runs_handler": False})
    assert await bench.add(dedupe=key) == first


async def test_the_heartbeat_of_an_old_run_does_not_delay_the_recovery_of_the_next(bench):
    await bench.add()
    old = await bench.run_one("A")
    await bench.fail(old, SECOND)
    await bench.forward(SECOND)
    await bench.run_one("B")
    await bench.forward(HEARTBEAT_TIMEOUT + SECOND)
    await bench.heartbeat(old, worker="A")
    assert (await bench.store.recover(10)).total == 1


async def test_the_standby_waits_for_no_lock_and_keeps_a_locked_job_until_its_lease_ends(opened, postgres_url):
    bench = await opened(postgres_url)
    await bench.add(2)
    locked, free = await bench.run(2)
    heartbeat = Heartbeat(worker=bench.worker("w"), jobs=(locked, free), lease=HEARTBEAT_TIMEOUT)
    await bench.store.heartbeat(heartbeat)

    async def kept():
        async with asyncio.timeout(LIMIT_SECONDS):
            return (await asyncio.to_thread(bench.store.standby_heartbeat, heartbeat)).kept

    async with async_engine(postgres_url, poolclass=sa.NullPool).begin() as other:
        await other.execute(sa.text("SELECT 1 FROM acemq_job_workers FOR UPDATE"))
        await other.execute(sa.text("SELECT 1 FROM acemq_jobs WHERE id = :id FOR UPDATE"), {"id": locked.id})
        assert await kept() == {locked, free}
        await bench.forward(HEARTBEAT_TIMEOUT + SECOND)
        assert await kept() == {free}
