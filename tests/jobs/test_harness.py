"""`JobsHarness`, as a user's tests use it."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import (
    Ack,
    ClosedError,
    ConfigurationError,
    DbJobStore,
    MemoryJobStore,
    MovableClock,
    RetryPolicy,
    Topology,
    with_savepoints,
)
from acemq.jobs import Breaker, JobContext, Place, Rate, Scope
from acemq.testing import JobsHarness, MessageHarness

START = datetime(2027, 1, 1, tzinfo=UTC)
MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)


@pytest.fixture
async def h(jobs):
    async with JobsHarness(jobs, patience=MINUTE) as harness:
        yield harness


async def two_days(jobs, h):
    runs = []

    @jobs.task("act", retry=RetryPolicy.fixed(5, 25 * MINUTE))
    def act(how: str):
        runs.append((how, (h.clock.now() - START) / MINUTE))
        if how == "fail":
            raise OSError("down")

    jobs.schedule("nightly", "0 2 * * *", act.call("night"))
    await act.options(delay=HOUR, queue="other").enqueue("late")
    await act.enqueue("fail")
    await h.advance(2 * DAY)

    failures = [("fail", minute) for minute in (0, 25, 50, 75, 100)]
    assert runs == [*failures[:3], ("late", 60), *failures[3:], ("night", 120), ("night", 1_560)]
    assert [(job.reason, job.attempt) for job in await h.dead()] == [("transient", 5)]
    assert h.clock.now() == START + 2 * DAY


async def test_delays_retries_and_occurrences_happen_at_their_own_times(jobs, h):
    """JC-69."""
    await two_days(jobs, h)


async def test_the_times_are_the_same_on_a_database(jobs, cluster_url):
    clock = MovableClock()
    async with JobsHarness(jobs, clock=clock, store=DbJobStore(cluster_url, clock=clock, create_schema=True)) as h:
        await two_days(jobs, h)


@pytest.mark.full
async def test_a_day_has_each_minute_once_and_needs_no_node_name(jobs, h):
    @jobs.task("poll")
    async def poll(): ...

    jobs.schedule("poll", "* * * * *", poll.call(), scope=Scope.NODE)
    await h.advance(DAY)
    assert [job.finished_at for job in h.enqueued(poll)] == [START + each * MINUTE for each in range(1, 1_441)]


async def test_nothing_runs_until_the_test_asks(jobs, h):
    send = jobs.task("send")(lambda to: None)
    await jobs.enqueue_many([send.call("amy"), jobs.task("other")(lambda: None).call(), send.call("bob")])
    await h.clock.advance(HOUR)
    assert [(job.arguments["to"], job.state) for job in h.enqueued(send)] == [("amy", "pending"), ("bob", "pending")]
    await h.run_until_idle(timedelta())
    assert {job.state for job in h.enqueued(send)} == {"succeeded"}


async def test_an_unfinished_job_is_named_with_its_reason(jobs, h):
    handle = await jobs.task("call")(lambda: Ack.retry("down", delay=HOUR)).enqueue()
    with pytest.raises(AssertionError, match=f"{handle.id} of 'call' is retrying until 2027-01-01 01:00:00 UTC.*down"):
        await h.run_until_idle()
    assert (await h.run(handle)).finished_at == h.clock.now() == START + 4 * HOUR


async def test_rates_dependencies_and_results_work_on_the_moved_clock(jobs, h):
    @jobs.task("part", rate=Rate(2, per=HOUR), keep_result=DAY)
    async def part(job: JobContext, number: int) -> int:
        return await job.step("square", lambda: number**2)

    @jobs.task("total", keep_result=DAY)
    async def total(job: JobContext) -> int:
        return sum(job.results.values())

    parts = await jobs.enqueue_many(part.options(lock="one").call(number) for number in range(5))
    handle = await total.options(after=parts).enqueue()
    assert ((await h.run(handle)).finished_at - START) // MINUTE == 120
    assert await handle.result() == 30


async def test_an_open_breaker_lets_its_probe_run_on_time(jobs, h):
    @jobs.task("call", retry=RetryPolicy.fixed(2, MINUTE), breaker=Breaker(failures=1, open_for=HOUR))
    async def call(job: JobContext):
        assert job.attempt == 2

    assert ((await h.run(await call.enqueue())).finished_at - START) // MINUTE == 60


async def test_a_handler_that_hangs_meets_its_timeout_a_cancel_or_the_end_of_the_block(jobs):
    ended, before = [], asyncio.all_tasks()

    @jobs.task("hang", timeout=HOUR, retry=RetryPolicy.none())
    async def hang(job: JobContext):
        try:
            await asyncio.Event().wait()
        finally:
            ended.append(job.cancelled)

    async with JobsHarness(jobs, patience=timedelta(milliseconds=10)) as h:
        assert (await h.run(await hang.enqueue())).finished_at == START + HOUR
        first, _ = await hang.enqueue(), await hang.enqueue()
        await h.advance(MINUTE)
        await first.cancel()
        assert (await h.run(first, timedelta())).reason == "cancelled"
    assert ended == ["timeout", "cancelled", "shutdown"]
    assert asyncio.all_tasks() <= before


async def test_a_job_that_repeats_itself_at_once_fails_the_test(jobs, h, monkeypatch):
    monkeypatch.setattr("acemq.testing.stepped_worker.MAX_RUNS_PER_INSTANT", 20)

    @jobs.task("again")
    async def again():
        await again.enqueue()

    await again.enqueue()
    with pytest.raises(AssertionError, match="while the clock stood, the last of task 'again'"):
        await h.run_until_idle()


async def test_the_own_store_is_untouched_and_back_after_a_failed_test(jobs):
    take = jobs.task("take")(lambda: None)
    own = await take.enqueue()
    with pytest.raises(AssertionError, match="not in the store of this harness"):  # noqa: PT012
        async with JobsHarness(jobs) as h:
            await jobs.close()  # as the lifespan of a web application does
            await h.run(await take.enqueue())
            await h.run(own)
    assert [job.id for job in (await jobs.read.page(Place.ACTIVE)).rows] == [own.id]
    with pytest.raises(ClosedError):
        await h.advance(HOUR)


async def test_a_second_harness_a_running_worker_and_another_clock_are_refused(jobs):
    async def refused(text, **options):
        with pytest.raises(ConfigurationError, match=text):
            await JobsHarness(jobs, **options).__aenter__()

    await refused("another clock", store=MemoryJobStore())
    async with JobsHarness(jobs):
        await refused("one at a time")
    async with jobs.work("default"):
        await refused("a worker runs")


async def test_messages_and_jobs_share_one_clock(jobs):
    take = jobs.task("take")(lambda: None)

    async def on_order(message):
        await take.options(delay=HOUR).enqueue()

    async with MessageHarness() as messages, JobsHarness(jobs, clock=messages.clock) as h:
        await messages.mq.declare(Topology().queue("orders"))
        await messages.mq.consume("orders", str, on_order)
        await messages.mq.send("orders", "o-1", delay=HOUR)
        await h.advance(DAY)
        assert [(job.finished_at - START) // MINUTE for job in h.enqueued(take)] == [120]


async def test_with_a_database_store_transactions_commit_and_roll_back(jobs, tmp_path):
    engine, clock = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db")), MovableClock()

    @jobs.task("charge")
    async def charge(job: JobContext):
        async with engine.begin() as connection:
            await job.finish_in(connection)

    async with JobsHarness(jobs, clock=clock, store=DbJobStore(engine, clock=clock)) as h:
        async with engine.begin() as connection:
            lost = await charge.enqueue_in(connection)
            await connection.rollback()
        async with engine.begin() as connection:
            kept = await charge.enqueue_in(connection)
        assert ((await h.run(kept)).state, await lost.get()) == ("succeeded", None)
    await engine.dispose()


async def test_the_retention_deletes_old_jobs_for_the_program_but_not_for_the_test(jobs, h):
    @jobs.task("check")
    async def check(passes: bool) -> Ack:
        return Ack.accept() if passes else Ack.reject("no")

    good, bad = await check.enqueue(True), await check.enqueue(False)
    await bad.cancel()
    await h.advance(7 * DAY - HOUR)
    assert await good.get()
    await h.advance(3 * HOUR)
    assert (await good.get(), (await bad.get()).state) == (None, "dead")
    await h.advance(30 * DAY)
    assert await bad.get() is None
    assert h.enqueued(check) == [await h.run(good), *await h.dead()]
    assert [job.arguments for job in h.enqueued(check)] == [{"passes": True}, {"passes": False}]
