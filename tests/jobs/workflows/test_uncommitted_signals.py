"""A signal whose transaction is still open when its wait or its job would end."""

import asyncio
from contextlib import suppress
from datetime import timedelta

import pytest
import sqlalchemy as sa

from acemq import MemoryJobStore, Saga
from acemq.core.clock import MovableClock
from acemq.jobs import JobContext, Jobs, current_job
from acemq.ops.facts import job_facts
from acemq.ops.jobs.jobs import details
from acemq.testing import JobsHarness
from tests.jobs.databases import async_engine, job_store, new_database

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


@pytest.fixture(params=["postgresql", pytest.param("mariadb", marks=pytest.mark.full)])
def url(request):
    return new_database(request, request.param)


@pytest.fixture
async def harness(jobs, url):
    clock = MovableClock()
    async with JobsHarness(jobs, clock=clock, store=job_store(url, create_schema=True, clock=clock)) as harness:
        yield harness


@pytest.fixture
def jobs(reports):
    return Jobs(MemoryJobStore(), on_diagnostic=reports.append)


@pytest.fixture
def reports():
    return []


@pytest.fixture
async def connection(url, harness):
    engine = async_engine(url)
    async with engine.connect() as connection:
        yield await connection.execution_options(isolation_level="REPEATABLE READ")
    await engine.dispose()


async def run_beside(connection, run, end):
    """End the transaction once the run waits for it, or has ended without that."""
    blocked = "pg_locks WHERE pg_backend_pid() = ANY (pg_blocking_pids(pid))"
    if connection.dialect.name != "postgresql":
        blocked = "information_schema.innodb_lock_waits"
    running = asyncio.create_task(run)
    while not running.done() and not await connection.scalar(sa.text(f"SELECT count(*) FROM {blocked}")):
        await asyncio.wait([running], timeout=0.15)  # MariaDB renews its table only after 0.1 s without a read
    await end()
    return await running


def deciding(jobs):
    @jobs.task("decide", keep_result=DAY)
    async def decide(job: JobContext) -> str:
        with suppress(TimeoutError):
            return (await job.wait_for_any("decision", {"yes": None, "no": None}, timeout=HOUR))[0]
        return "expired"

    return decide


def unread(reports):
    return [(each.message_id, each.message) for each in reports if each.name == "acemq.job.signal.unread"]


@pytest.mark.parametrize(("end", "result"), [("commit", "yes"), ("rollback", "expired")])
async def test_a_timeout_waits_for_the_transaction_of_a_signal(jobs, harness, connection, reports, end, result):
    handle = await deciding(jobs).enqueue()
    await harness.advance(1)
    assert await jobs.signal_in(connection, handle.id, "yes")
    await harness.clock.advance(HOUR)
    await run_beside(connection, harness.advance(1), getattr(connection, end))
    assert (await handle.result(), unread(reports)) == (result, [])
    assert "unread signals" not in dict(job_facts(await details(jobs, handle.id)))


@pytest.mark.full
async def test_a_later_signal_does_not_overtake_an_uncommitted_one(jobs, harness, connection):
    handle = await deciding(jobs).enqueue()
    await harness.advance(1)
    await jobs.signal_in(connection, handle.id, "yes")
    await harness.clock.advance(1)
    await jobs.signal(handle.id, "no")
    await run_beside(connection, harness.advance(1), connection.commit)
    assert (await handle.result(), dict(job_facts(await details(jobs, handle.id))).get("unread signals")) == (
        "yes",
        "no",
    )


@pytest.mark.full
async def test_the_timeout_of_a_saga_waits_for_the_transaction_of_a_signal(jobs, harness, connection):
    async def approve(order: int) -> None:
        await current_job().wait_for("decision", None, signal="yes")

    handle = await jobs.saga(Saga("order", int).step("approve", approve), timeout=HOUR).enqueue(1)
    await harness.advance(1)
    await jobs.signal_in(connection, handle.id, "yes")
    await harness.clock.advance(HOUR)
    await run_beside(connection, harness.advance(1), connection.commit)
    assert (await handle.get()).state == "succeeded"


@pytest.mark.full
async def test_signals_that_commit_after_the_end_of_their_job_are_reported(jobs, harness, connection, reports):
    handle = await deciding(jobs).enqueue()
    await harness.advance(1)
    assert await jobs.signal_in(connection, handle.id, "other")
    await harness.clock.advance(HOUR)
    await harness.advance(1)
    assert await jobs.signal_in(connection, handle.id, "yes")  # in this snapshot, the job still waits
    await connection.commit()
    await harness.advance(1)
    assert unread(reports) == [(handle.id, "the job has ended without reading 2 of its signals: 'other', 'yes'")]
    assert dict(job_facts(await details(jobs, handle.id)))["unread signals"] == "other, yes"
