"""A number of seconds has the effect of its `timedelta`, and a value that is no duration is refused at the call."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest

import acemq
from acemq import (
    Ack,
    Backoff,
    ConfigurationError,
    From,
    Idempotency,
    MemoryIdempotencyStore,
    MemoryJobStore,
    PartitionFailure,
    RetryPolicy,
    Saga,
    ThrottledError,
    Topology,
)
from acemq.jobs import Breaker, Dedupe, Failure, JobIdempotency, JobLimits, Jobs, JobSnooze, JobState, Rate, Retention
from acemq.testing import JobsHarness, MessageHarness
from acemq.testing.conformance import Timing
from acemq.transports.memory import MemoryBroker, delay
from tests.support.waiting import until

SECOND = timedelta(seconds=1)
STORE = MemoryIdempotencyStore()
NO_DURATIONS = (-1, -SECOND, True, float("nan"), float("inf"), 10**400, "5")


async def nothing(*_): ...
async def work(): ...


def task(**options):
    return Jobs(MemoryJobStore()).task("work", **options)(work)


def call_options(**options):
    return task().options(**options).call().options


VALUES = {
    "fixed": lambda d: RetryPolicy.fixed(3, d),
    "exponential": lambda d: RetryPolicy.exponential(3, first=d, ceiling=d),
    "delays": lambda d: RetryPolicy.delays(SECOND, d),
    "forever": lambda d: RetryPolicy.forever(first=d),
    "give_up_after": lambda d: RetryPolicy.none().give_up_after(d),
    "wait_in_broker_from": lambda d: RetryPolicy.none().wait_in_broker_from(d),
    "with_rungs": lambda d: RetryPolicy.none().with_rungs(d),
    "Backoff": lambda d: Backoff(first=d, ceiling=d),
    "retry": lambda d: Ack.retry(delay=d),
    "in_progress": Ack.in_progress,
    "Idempotency": lambda d: Idempotency(store=STORE, lease=d, retention=d, put_back_after=d),
    "queue": lambda d: Topology().queue("q", ttl=d, lease=d),
    "stream": lambda d: Topology().stream("s", max_age=d),
    "back": From.back,
    "JobSnooze": JobSnooze,
    "throttled": lambda d: Failure("throttled", d),
    "Rate": lambda d: Rate(5, per=d),
    "Breaker": lambda d: Breaker(within=d, open_for=d),
    "Retention": lambda d: Retention(done=d, dead=d, audit=d, series=d, occurrences=d, every=d),
    "JobLimits": lambda d: JobLimits(idempotency_retention=d),
    "lag": lambda d: JobLimits(lag={"q": (d, d)}),
    "Dedupe": lambda d: Dedupe("k", until=d),
    "JobIdempotency": lambda d: JobIdempotency(key=str, retention=d),
    "task": lambda d: task(timeout=d, max_age=d, keep_result=d).defaults,
    "Jobs": lambda d: Jobs(MemoryJobStore(), timeout=d).task("work")(work).defaults,
    "saga": lambda d: (
        Jobs(MemoryJobStore())
        .saga(Saga("s", int).step("a", nothing, timeout=d).undo(nothing, delay=d, timeout=d), timeout=d)
        .defaults
    ),
    "delay of a job": lambda d: call_options(delay=d, timeout=d),
    "expiry of a job": lambda d: call_options(expires_in=d),
    "MemoryBroker": lambda d: MemoryBroker(lease=d).capabilities,
    "fault": delay,
    "Timing": lambda d: Timing(late=d),
}


@pytest.mark.parametrize("make", VALUES.values(), ids=VALUES)
def test_a_value_holds_seconds_as_a_timedelta_and_refuses_what_is_no_duration(make):
    assert make(90) == make(90.0) == make(90 * SECOND)
    for wrong in NO_DURATIONS:
        with pytest.raises(ConfigurationError):
            make(wrong)


@pytest.mark.parametrize(
    ("wrong", "text"),
    [
        (-5, "delay=-5 must be zero or more"),
        (True, "delay=True must be a timedelta or a number of seconds"),
        ("5", "delay='5' must be a timedelta or a number of seconds"),
        (float("nan"), "delay=nan must be a finite number of seconds"),
    ],
)
def test_the_error_shows_the_value_as_it_was_given(wrong, text):
    with pytest.raises(ConfigurationError, match=text):
        RetryPolicy.fixed(3, wrong)


def test_a_throttled_error_holds_seconds_as_a_timedelta():
    assert ThrottledError(retry_after=1.5).retry_after == 1.5 * SECOND


def now():
    return asyncio.get_running_loop().time()


@pytest.fixture
async def mq():
    async with acemq.connect("memory://", publish_timeout=5, connect_timeout=5, close_timeout=7) as mq:
        await mq.declare(Topology().queue("q", dead_letter=True))
        yield mq


@pytest.mark.virtual_time
async def test_a_message_waits_for_its_delay_its_time_limit_and_its_retries(mq):
    began, seen = now(), []

    async def handle(message):
        seen.append(now() - began)
        if message.attempt == 1:
            await asyncio.Event().wait()
        return Ack.retry(delay=0.5) if message.attempt == 2 else None

    await mq.send("q", 1, delay=4, expires_in=60, timeout=5)
    async with mq.consume("q", int, handle, handler_timeout=2, retry=RetryPolicy.fixed(3, 3)):
        await until(lambda: len(seen) == 3)

    assert seen == pytest.approx([4, 9, 9.5], abs=0.1)


@pytest.mark.virtual_time
async def test_a_pull_and_a_batch_wait_for_seconds(mq):
    began, seen = now(), []
    assert await mq.pull("q", int, wait=2) is None
    await mq.send("q", 1)

    async def handle(batch):
        seen.append(now() - began)

    async with mq.consume_batches("q", int, handle, within=4):
        await until(lambda: seen)

    assert seen == pytest.approx([6], abs=0.1)


async def ordered(mq, handle):
    queue = await mq.ordered("o", int).keyed_by(str).on_failure(PartitionFailure.STOP, delay=1).declare()
    await queue.send(1, timeout=5)
    return await queue.consume(handle, handler_timeout=600, hold=60)


async def consumer(mq, handle):
    await mq.send("q", 1)
    return await mq.consume("q", int, handle)


STOPS = {
    "close_timeout": (consumer, lambda mq, _: mq.close(), 7),
    "close": (consumer, lambda mq, _: mq.close(3), 3),
    "consumer": (consumer, lambda _, started: started.close(3), 3),
    "ordered": (ordered, lambda _, started: started.close(3), 3),
}


@pytest.mark.virtual_time
@pytest.mark.parametrize(("start", "stop", "seconds"), STOPS.values(), ids=STOPS)
async def test_a_stop_has_a_limit_in_seconds(mq, start, stop, seconds):
    running = asyncio.Event()

    async def handle(message):
        running.set()
        await asyncio.Event().wait()

    started = await start(mq, handle)
    await running.wait()
    for wrong in NO_DURATIONS:
        for call in (mq.close, started.close):
            with pytest.raises(ConfigurationError, match="timeout="):
                await call(wrong)
    began = now()

    assert not (await stop(mq, started)).finished
    assert now() - began == pytest.approx(seconds, abs=1)


def relay(mq):
    with pytest.warns(UserWarning, match="is no outbox"):
        return mq.outbox(acemq.MemoryOutboxStore(lease=30)).relay(interval=0.5)


PARTS = {
    "relay": relay,
    "scheduler": lambda mq: mq.scheduler(),
    "group": lambda mq: mq.consume_group("q", int, nothing, size=2),
    "responder": lambda mq: mq.respond("q", int, nothing, handler_timeout=5),
    "receive": lambda mq: mq.receive("q", int),
    "pipeline": lambda mq: mq.pipeline("p", int).step("a", nothing, handler_timeout=5).start(),
}


@pytest.mark.parametrize("start", PARTS.values(), ids=PARTS)
async def test_each_part_stops_within_seconds_and_refuses_what_is_no_duration(mq, start):
    async with start(mq) as part:
        for wrong in NO_DURATIONS:
            with pytest.raises(ConfigurationError, match="timeout="):
                await part.close(wrong)
        await part.close(3)


@pytest.mark.virtual_time
async def test_a_request_waits_for_seconds(mq):
    with pytest.raises(acemq.RequestTimeoutError) as late:
        await mq.request("", "q", 1, int, timeout=2, expires_in=2)

    assert late.value.after == 2 * SECOND


async def test_an_app_and_its_harness_take_seconds():
    app, jobs, seen = acemq.App("memory://", close_timeout=30), Jobs(MemoryJobStore()), []
    app.declare(Topology().queue("q", dead_letter=True))
    app.work(jobs, "default", drain=25)

    @app.consume("q", int, handler_timeout=5, retry=RetryPolicy.fixed(2, 20))
    async def handle(message):
        seen.append(harness.clock.monotonic())
        return Ack.retry()

    async with MessageHarness(app, patience=30) as harness:
        await app.mq.send("q", 1, delay=10)
        await harness.advance(11)
        await harness.run_until_idle(60)

    assert seen == pytest.approx([10, 30], abs=0.1)


async def test_a_job_is_delayed_snoozed_throttled_and_requeued_by_seconds():
    jobs, seen = Jobs(MemoryJobStore()), []

    @jobs.task("work", retry=RetryPolicy.fixed(3, 7))
    async def flaky():
        seen.append(harness.clock.monotonic())
        if len(seen) == 1:
            return JobSnooze(20)
        if len(seen) == 2:
            raise ThrottledError(retry_after=30)
        raise OSError("down")

    async with JobsHarness(jobs, patience=30) as harness:
        handle = await flaky.options(delay=10).enqueue()
        assert (await harness.run(handle, 100)).state is JobState.DEAD
        await jobs.dead.requeue(handle.id, by="amy", delay=33)
        await harness.advance(34)

    assert seen == pytest.approx([10, 30, 60, 67, 100], abs=0.1)


async def test_schedules_and_queues_store_seconds_as_timedeltas():
    async with Jobs(MemoryJobStore()) as jobs:
        each = jobs.task("work")(work)
        jobs.schedule("declared", "0 2 * * *", each.call(), window=600, tolerance=30, node_timeout=900)
        saved = await jobs.schedules.save("saved", "0 2 * * *", each.call(), by="amy", window=600, tolerance=30)
        edited = await jobs.schedules.edit("saved", revision=saved.revision, by="amy", window=300)
        async with jobs.work("default", drain=8, stop_grace=1, heartbeat=2, heartbeat_timeout=60, poll=0.5) as worker:
            assert (await (await each.enqueue()).wait(30)).state is JobState.SUCCEEDED
            await worker.close(30)
        declared = await jobs.schedules.get("declared")
        await jobs.queues.keep("default", done=60, dead=120, by="amy")
        (queue,) = await jobs.queues.all()
        assert await jobs.read.series(since=datetime.now(UTC) - 3600 * SECOND, step=60)

    assert (declared.window, declared.tolerance, declared.node_timeout) == (600 * SECOND, 30 * SECOND, 900 * SECOND)
    assert (saved.window, saved.tolerance, edited.window) == (600 * SECOND, 30 * SECOND, 300 * SECOND)
    assert (queue.keep_done, queue.keep_dead) == (60 * SECOND, 120 * SECOND)
