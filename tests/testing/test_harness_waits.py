"""The harnesses with jobs that sleep, or wait for signals."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import JobRefusedError, MemoryJobStore, NotWaitingError, WaitTimeoutError, with_savepoints
from acemq.jobs import Dedupe, JobContext, Jobs
from acemq.testing import JobsHarness, MessageHarness

START = datetime(2027, 1, 1, tzinfo=UTC)
DAY, TEN_YEARS = timedelta(days=1), timedelta(days=3_650)


def declare_order(jobs):
    @jobs.task("order", keep_result=DAY)
    async def order(job: JobContext, days: int | None = None) -> int:
        try:
            return await job.wait_for("paid", int, timeout=days and days * DAY)
        except WaitTimeoutError:
            return 0

    return order


@pytest.fixture
def jobs():
    return Jobs(MemoryJobStore())


@pytest.fixture
def order(jobs):
    return declare_order(jobs)


@pytest.fixture(params=["jobs", "messages"])
async def h(request, jobs, order):
    async with JobsHarness(jobs) if request.param == "jobs" else MessageHarness(jobs=jobs) as harness:
        yield harness


async def test_a_month_of_sleeps_and_timeouts_passes_at_once(jobs, h):
    @jobs.task("trial")
    async def trial(job: JobContext) -> None:
        for day in range(20):
            await job.sleep(f"day {day}", DAY)
        with pytest.raises(WaitTimeoutError):
            await job.wait_for("paid", int, timeout=10 * DAY)

    job = await h.run(await trial.enqueue(), bound=31 * DAY)
    assert (job.state, job.attempt) == ("succeeded", 1)
    assert abs(job.finished_at - START - 30 * DAY) < timedelta(milliseconds=1)


@pytest.mark.parametrize(("days", "bound"), [(None, 10), (None, TEN_YEARS - DAY), (3, 10)])
async def test_a_job_that_waits_for_a_signal_is_idle(jobs, order, h, days, bound):
    handle = await order.options(lock="l").enqueue(days)
    behind = [await order.options(**each).enqueue() for each in ({"lock": "l"}, {"after": [handle]})]
    await h.run_until_idle(bound)
    assert (h.clock.now(), (await handle.get()).view) == (START, "suspended")
    for each in (handle, *behind):
        assert await jobs.signal(each.id, "paid", 7)
    await h.run_until_idle()
    assert [await each.result() for each in (handle, *behind)] == [7] * 3


@pytest.mark.parametrize(("days", "bound"), [(None, 7 * DAY), (None, TEN_YEARS), (8, 7 * DAY)])
async def test_run_names_the_missing_signal_and_leaves_the_clock(jobs, order, h, days, bound):
    handle = await order.enqueue(days)
    with pytest.raises(AssertionError, match="waits for signal 'paid'"):
        await h.run(handle, bound)
    assert h.clock.now() == START
    await jobs.signal(handle.id, "paid", 7)
    assert (await h.run(handle)).state == "succeeded"


async def test_run_reaches_the_job_that_sends_the_signal(jobs, order, h):
    @jobs.task("pay")
    async def pay(job_id: str) -> None:
        await jobs.signal(job_id, "paid", 7)

    handle = await order.enqueue()
    await pay.options(delay=DAY).enqueue(handle.id)
    assert (await h.run(handle)).finished_at == START + DAY


async def test_run_until_idle_passes_a_timeout_within_its_bound(order, h):
    handle = await order.enqueue(3)
    await h.run_until_idle(4 * DAY)
    assert await handle.result() == 0


async def test_waiting_jobs_hide_no_unfinished_one(jobs, order):
    @jobs.task("nap")
    async def nap(job: JobContext) -> None:
        await job.sleep("night", DAY)

    async with JobsHarness(jobs) as h:
        await nap.enqueue()
        for _ in range(12):
            await order.enqueue()
        with pytest.raises(AssertionError, match=r"^unfinished after [^;]* 'nap' is suspended until 2027-01-02[^;]*$"):
            await h.run_until_idle()
        await h.run_until_idle(TEN_YEARS)
        assert h.clock.now() == START + DAY


async def test_a_signal_of_a_transaction_arrives_at_its_commit(tmp_path):
    order = declare_order(jobs := Jobs(f"sqlite:///{tmp_path}/real.db"))
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/test.db"))
    async with MessageHarness(jobs=jobs) as h, engine.connect() as connection:
        waiting, cancelled = await order.enqueue(), await order.enqueue()
        await h.run_until_idle()
        await jobs.signal_in(connection, waiting.id, "paid", 1)
        await connection.rollback()
        with pytest.raises(JobRefusedError, match="not of type int"):
            await jobs.signal_in(connection, waiting.id, "paid", "much")
        with pytest.raises(NotWaitingError):
            await jobs.signal_in(connection, "01941f29-7c00-7000-8000-000000000000", "paid", 1)
        new = await order.enqueue_in(connection)
        for handle in (cancelled, waiting, new):
            assert [await jobs.signal_in(connection, handle.id, "paid", each) for each in (2, 3)] == [True, False]
        await cancelled.cancel()
        await h.run_until_idle()
        assert (await waiting.get()).view == "suspended"
        await connection.commit()
        await h.run_until_idle()
        assert [await each.result() for each in (waiting, new)] == [2, 2]
    await engine.dispose()


async def test_a_thread_signals_in_its_transaction_and_meets_the_key_of_a_former_name(tmp_path):
    old, new = (Jobs(f"sqlite:///{tmp_path}/real.db") for _ in range(2))
    order, renamed = declare_order(old), new.task("order.v2", aliases=["order"])(lambda: None)
    engine, once = with_savepoints(create_engine(f"sqlite:///{tmp_path}/test.db")), Dedupe("k", until=DAY)

    def view():
        with engine.begin() as connection:
            twin = renamed.options(dedupe=once).enqueue_in_sync(connection)
            return twin.was_new, new.signal_in_sync(connection, twin.id, "paid", 7)

    async with MessageHarness(jobs=old) as h:
        handle = await order.options(dedupe=once).enqueue()
        assert await asyncio.to_thread(view) == (False, True)
        await h.run(handle)
        assert await handle.result() == 7
    engine.dispose()
