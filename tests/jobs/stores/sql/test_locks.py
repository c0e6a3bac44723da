"""Transactions of the application that stay open beside a worker."""

import asyncio

import pytest
import sqlalchemy as sa

from acemq import DbJobStore
from acemq.jobs import Dedupe, JobContext, Jobs, Until
from tests.jobs.databases import async_engine, new_database
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until, until_async


@pytest.fixture(params=full_after(1, ["postgresql", "mariadb"]))
def url(request):
    return new_database(request, request.param)


@pytest.fixture
async def jobs(url):
    async with Jobs(DbJobStore(url, create_schema=True)) as jobs:
        yield jobs


def transaction(url):
    return async_engine(url, poolclass=sa.NullPool, isolation_level="READ COMMITTED").begin()


@pytest.mark.full
async def test_one_locked_job_does_not_stop_the_heartbeats_of_its_worker(url, jobs):
    runs, may_end = [], asyncio.Event()

    @jobs.task("wait")
    async def wait(job: JobContext):
        runs.append(job)
        await may_end.wait()

    async def has_progress():
        return (await jobs.get(runs[1].id)).progress == 50

    handles = await jobs.enqueue_many([wait.call()] * 2)
    await jobs.work("default")
    await until(lambda: len(runs) == 2)
    async with transaction(url) as within:
        await within.execute(sa.text("SELECT 1 FROM acemq_jobs WHERE id = :id FOR UPDATE"), {"id": runs[0].id})
        for run in runs:
            run.progress(50)
        await until_async(has_progress)
    may_end.set()
    assert [(await handle.wait(LIMIT)).state for handle in handles] == ["succeeded"] * 2


@pytest.mark.parametrize("url", ["postgresql"], indirect=True)
async def test_a_duplicate_in_an_open_transaction_does_not_delay_the_end_of_the_first_job(url, jobs):
    once = jobs.task("take")(lambda: None).options(dedupe=Dedupe("key", until=Until.DONE))
    first = await once.enqueue()
    async with transaction(url) as within:
        assert not (await once.enqueue_in(within)).was_new
        await jobs.work("default")
        assert (await first.wait(LIMIT)).state == "succeeded"


async def test_a_key_that_was_freed_after_the_snapshot_of_a_caller_drops_no_job(url, jobs):
    once = jobs.task("take")(lambda: None).options(dedupe=Dedupe("key", until=Until.DONE))
    first = await once.enqueue()
    async with async_engine(url, poolclass=sa.NullPool, isolation_level="REPEATABLE READ").begin() as within:
        await within.execute(sa.text("SELECT 1 FROM acemq_jobs"))
        await first.cancel()
        assert (await once.enqueue_in(within)).was_new
