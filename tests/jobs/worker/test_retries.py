"""When a job runs again: policies, age, circuit breakers, idempotency keys and middlewares."""

from datetime import timedelta
from itertools import pairwise

import pytest

from acemq import Ack, FatalError, MemoryJobStore, RetryPolicy, ThrottledError
from acemq.jobs import Breaker, JobContext, JobIdempotency, Jobs
from acemq.testing import JobsHarness

DAY = timedelta(days=1)
BY_ORDER = JobIdempotency(key=lambda order: order, retention=timedelta(days=1))


async def test_a_series_of_delays_survives_a_restart(sim):
    starts = []

    @sim.jobs.task("fail")
    async def fail():
        starts.append(sim.clock.monotonic())
        raise OSError("down")

    handle = await fail.enqueue()
    for seconds in (15, 300):
        async with sim.jobs.work("default", poll=timedelta(hours=1)):
            await sim.advance(seconds)
    assert [later - first for first, later in pairwise(starts)] == pytest.approx([10, 20, 40, 80], rel=0.21)
    assert (await sim.state(handle), len(await sim.jobs.read.attempts(handle.id))) == (("transient", 5), 5)


WEEKLY = RetryPolicy.forever(first=7 * DAY).with_jitter(0)


@pytest.mark.parametrize(
    ("policy", "options", "days", "reason"),
    [
        (RetryPolicy.delays(2 * DAY, 5 * DAY), {}, [3, 5, 10], "transient"),
        (RetryPolicy.fixed(3, 7 * DAY), {}, [3, 10, 17], "transient"),
        (WEEKLY, {}, [3, 10, 17, 24], "succeeded"),
        (WEEKLY.give_up_after(12 * DAY), {}, [3, 10], "expired"),
        (WEEKLY.give_up_after(12 * DAY), {"max_age": 20 * DAY}, [3, 10], "expired"),
        (WEEKLY.give_up_after(12 * DAY), {"max_age": 5 * DAY}, [3], "expired"),
    ],
)
async def test_only_the_given_limits_end_the_retries(policy, options, days, reason):
    jobs, starts = Jobs(MemoryJobStore()), []

    @jobs.task("collect", retry=policy, **options)
    async def collect():
        starts.append(harness.clock.now())
        if len(starts) < 4:
            raise ConnectionError("declined")

    async with JobsHarness(jobs) as harness:
        await jobs.queues.pause("default", by="amy")
        handle, begin = await collect.enqueue(), harness.clock.now()
        await harness.advance(3 * DAY)
        await jobs.queues.resume("default", by="amy")
        job = await harness.run(handle, 30 * DAY)
    end = job.reason if job.state == "dead" else job.state
    assert ([(at - begin).days for at in starts], end) == (days, reason)


async def test_a_step_without_a_limit_is_retried_until_it_succeeds():
    jobs, errors = Jobs(MemoryJobStore()), [ConnectionError] * 3

    async def call() -> None:
        if errors:
            raise errors.pop()

    @jobs.task("collect")
    async def collect(job: JobContext):
        await job.step("call", call, retry=RetryPolicy.forever(first=DAY))

    async with JobsHarness(jobs) as harness:
        job = await harness.run(await collect.enqueue(), 4 * DAY)
    assert job.state == "succeeded", job.last_error


async def test_a_wait_without_an_end_is_ten_years(sim):
    handle = await sim.jobs.task("t", retry=RetryPolicy.fixed(2, timedelta.max))(lambda: None).enqueue()

    async def fail(job, proceed):
        raise OSError

    sim.jobs.use(fail)
    await sim.jobs.work("default")
    await sim.advance()
    assert (await handle.get()).due_at - sim.clock.now() == 3_653 * DAY


@pytest.mark.parametrize(("options", "days"), [({}, 1), ({"max_age": None}, 400), ({"max_age": 500 * DAY}, 400)])
async def test_only_a_given_maximum_age_lets_a_service_ask_for_more_than_a_day(sim, caplog, options, days):
    @sim.jobs.task("call", **options)
    async def call():
        raise ThrottledError(retry_after=400 * DAY)

    handle = await call.enqueue()
    await sim.jobs.work("default")
    await sim.advance()
    assert (await handle.get()).due_at - sim.clock.now() == days * DAY
    assert ("max_age= allows more" in caplog.text) == (days == 1)


@pytest.mark.parametrize("in_step", [False, True])
@pytest.mark.parametrize(
    ("failure", "waits"),
    [(ThrottledError(retry_after=1), [10, 20, 40]), (ThrottledError(retry_after=30), [30, 30, 40])],
)
async def test_a_throttled_job_waits_at_least_as_long_as_a_failed_one(sim, failure, waits, in_step):
    starts, policy = [], RetryPolicy.delays(10, 20, 40).with_jitter(0)

    async def call():
        starts.append(sim.clock.monotonic())
        raise failure

    @sim.jobs.task("call", retry=RetryPolicy.none() if in_step else policy)
    async def task(job: JobContext):
        await (job.step("call", call, retry=policy) if in_step else call())

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(300)
    assert [later - first for first, later in pairwise(starts)] == pytest.approx(waits, abs=0.1)


async def test_the_delay_of_an_ack_is_exact_even_if_the_policy_waits_longer(sim):
    @sim.jobs.task("call")
    async def call():
        return Ack.retry(ThrottledError(retry_after=5), delay=1)

    handle = await call.enqueue()
    await sim.jobs.work("default")
    await sim.advance()
    assert (await handle.get()).due_at - sim.clock.now() == timedelta(seconds=1)


async def test_a_retry_beyond_the_maximum_age_is_reported_as_dead(sim):
    @sim.jobs.task("call", max_age=timedelta(hours=1))
    async def call():
        raise ThrottledError(retry_after=timedelta(hours=2))

    handle = await call.enqueue()
    await sim.jobs.work("default")
    await sim.advance()
    assert (await sim.state(handle), sim.said("retrying")) == (("expired", 1), [])
    assert "expired" in sim.said("dead")[0]


async def test_after_two_days_of_waiting_each_job_has_one_attempt_and_a_requeue_gives_all(sim):
    @sim.jobs.task("take", max_age=timedelta(days=1))
    async def take(fails: bool):
        return Ack.retry("down") if fails else None

    good, bad = await take.enqueue(False), await take.enqueue(True)
    await sim.advance(2 * 86_400)
    await sim.jobs.work("default")
    await sim.advance()
    assert (await sim.state(good), await sim.state(bad)) == (("succeeded", 1), ("expired", 1))
    await sim.jobs.dead.requeue(bad.id, by="amy")
    await sim.advance(200)
    assert await sim.state(bad) == ("transient", 5)


async def test_each_task_has_its_own_timeout_which_records_where_it_waited(sim):
    async def hang():
        await sim.sleep(3_600)

    short = await sim.jobs.task("short", timeout=timedelta(seconds=3), retry=RetryPolicy.none())(hang).enqueue()
    usual = await sim.jobs.task("usual")(hang).enqueue()
    await sim.jobs.work("default")
    await sim.advance(3)
    assert (await sim.state(short), await sim.state(usual)) == (("timeout", 1), ("running", 1))
    job = await short.get()
    assert job.error_type == "HandlerTimeoutError"
    assert "in hang" in job.traceback


class Unspeakable(Exception):
    def __str__(self):
        raise RuntimeError

    @property
    def retry_after(self):
        raise KeyError("Retry-After")


@pytest.mark.parametrize("error", [Unspeakable, OSError("\0\ud800"), OSError("x" * 10**6)], ids=range(3))
async def test_errors_that_are_hard_to_store_or_to_classify_are_retried(sim, error):
    @sim.jobs.task("fail", classify=lambda error: 1 / 0)
    async def fail():
        raise error

    handle = await fail.enqueue()
    await sim.jobs.work("default")
    await sim.advance()
    assert await sim.state(handle) == ("retrying", 1)
    assert b"\0" not in (await handle.get()).last_error.encode()


async def test_an_open_breaker_holds_jobs_and_lets_one_probe_until_it_succeeds(sim):
    starts = []

    @sim.jobs.task("call", breaker=Breaker())
    async def call():
        starts.append(sim.clock.monotonic())
        if starts[-1] < 80:
            raise OSError("down")

    handles = await sim.jobs.enqueue_many([call.call()] * 20)
    await sim.jobs.work("default", concurrency=1, poll=timedelta(hours=1))
    await sim.advance(80)
    assert starts == [0, 0, 0, 0, 0, 30, 60]
    assert await sim.state(handles[-1]) == ("held", 0)
    assert (await sim.jobs.health()).status == "degraded"
    await sim.advance(12)
    assert {(await handle.get()).state for handle in handles} == {"succeeded"}
    assert [breaker.state for breaker in await sim.jobs.breakers.all()] == ["closed"]
    assert ["open" in line for line in sim.said("breaker")] == [True, True, True, False]


@pytest.mark.parametrize("kinds", [["fatal", "rejected", 5] * 6, ["good", "good", "failed"] * 6])
async def test_bad_jobs_and_a_minority_of_failures_open_no_breaker(sim, kinds):
    @sim.jobs.task("call", breaker=Breaker())
    async def call(kind: str):
        if kind == "fatal":
            raise FatalError("no")
        return {"rejected": Ack.reject("no"), "failed": Ack.retry("down")}.get(kind)

    untyped = sim.program().task("call")(lambda kind: None)
    handles = await sim.jobs.enqueue_many(untyped.call(kind) for kind in [*kinds, "good"])
    await sim.jobs.work("default", concurrency=1)
    await sim.advance(2)
    assert await sim.state(handles[-1]) == ("succeeded", 1)


@pytest.mark.parametrize("order", ["o-1", "o" * 256, "o\0"], ids=["short", "long", "NUL"])
async def test_of_two_jobs_with_one_key_the_second_waits_and_ends_as_a_duplicate(sim, order):
    """JC-40"""

    async def accept(job, proceed):
        await proceed()
        return Ack.accept()

    @sim.jobs.task("pay", idempotency=BY_ORDER)
    async def pay(order: str):
        await sim.sleep(3)

    sim.jobs.use(accept)
    first, second = await pay.enqueue(order), await pay.enqueue(order)
    await sim.jobs.work("default")
    await sim.advance(1)
    assert await sim.state(second) == ("busy", 0)
    await sim.advance(5)
    assert await sim.state(second) == ("duplicate", 1)
    assert first.id in (await second.get()).note


async def swallows(job, proceed):
    try:
        await proceed()
    except OSError:
        return


async def raises(job, proceed):
    await proceed()
    raise OSError


async def returns_a_value(job, proceed):
    await proceed()
    return 5


async def skips(job, proceed): ...


@pytest.mark.parametrize(
    ("middleware", "does", "state"),
    [
        (swallows, "raise", "succeeded"),
        (raises, "return", "retrying"),
        (returns_a_value, "reject", "rejected"),
        (skips, "reject", "succeeded"),
    ],
)
async def test_a_middleware_changes_the_outcome_by_what_it_raises_or_catches(sim, middleware, does, state):
    """JC-36"""

    @sim.jobs.task("take")
    async def take():
        if does == "raise":
            raise OSError
        return Ack.reject("no") if does == "reject" else None

    sim.jobs.use(middleware)
    handle = await take.enqueue()
    await sim.jobs.work("default")
    await sim.advance()
    assert await sim.state(handle) == (state, 1)


async def test_a_keyboard_interrupt_in_a_handler_stops_the_worker_and_costs_no_attempt(sim):
    """JC-29"""

    @sim.jobs.task("take")
    async def take(job: JobContext):
        raise KeyboardInterrupt

    handle = await take.enqueue()
    await (await sim.jobs.work("default")).stopped()
    assert await sim.state(handle) == ("unserved", 0)
