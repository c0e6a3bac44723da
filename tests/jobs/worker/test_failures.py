"""What each kind of failure makes of a job. Only the store's clock is movable, so that databases can take part."""

import asyncio
import gc
import json
import tracemalloc
from datetime import timedelta

import pytest

from acemq import FatalError, MemoryJobStore, MovableClock, RetryPolicy
from acemq.jobs import Breaker, JobFilter, JobIdempotency, Jobs, Place
from tests.jobs.cluster import SERVERS, end_of, state_of
from tests.jobs.databases import job_store, new_database
from tests.jobs.program import AT_ONCE, times
from tests.support.clock import clock as clock
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

SECOND, MINUTE = timedelta(seconds=1), timedelta(minutes=1)


def in_stores(*stores):
    return pytest.mark.parametrize("store", full_after(1, stores), indirect=True)


@pytest.fixture(params=["memory", "sqlite"])
def store(request, clock):
    if request.param == "memory":
        return MemoryJobStore(clock=clock)
    return job_store(new_database(request, request.param), clock=clock, create_schema=True)


@pytest.fixture
async def jobs(store):
    async with Jobs(store, retry=RetryPolicy.exponential(5, first=10 * SECOND, ceiling=MINUTE, jitter=0)) as jobs:
        yield jobs


async def run_due(jobs, **options):
    """Run the jobs that are due with a new worker, and drain it."""

    async def all_have_started():
        return not any(queue.oldest_due for queue in await jobs.queues.all()) and not any(
            queue.fetched or queue.running for queue in await jobs.queues.all()
        )

    async with jobs.work("default", **options):
        await until_async(all_have_started, within=100)


async def failing_with(jobs, errors, **options):
    async def fail(number: int):
        raise errors[number]

    task = jobs.task(f"fail-{len(options)}", **options)(fail)
    return await jobs.enqueue_many(map(task.call, range(len(errors))))


async def test_each_delay_of_a_series_is_exact_across_restarts(jobs, clock):
    """JC-32"""
    (handle,) = await failing_with(jobs, [OSError()])
    for seconds in (10, 20, 40, 60):
        await run_due(jobs)
        assert (await handle.get()).due_at == clock.now() + seconds * SECOND
        await clock.advance(seconds * SECOND)
    await run_due(jobs)
    assert (await state_of(handle), len(await jobs.read.attempts(handle.id))) == (("transient", 5), 5)


@in_stores("memory")
async def test_a_service_may_say_when_to_try_again(jobs, clock, caplog):
    """JC-33"""
    valid, invalid = [timedelta(hours=2), 7200, 7200.0, "7200"], ["soon", -5, float("nan")]
    errors = [type("Limited", (Exception,), {"retry_after": each}) for each in (*valid, *invalid, 0, None, 10**12)]
    *retried, too_late = await failing_with(jobs, errors, max_age=timedelta(days=1))
    await run_due(jobs)
    assert [((await each.get()).due_at - clock.now()) / SECOND for each in retried] == [7200] * 4 + [10] * 5
    assert await state_of(too_late) == ("expired", 1)
    assert caplog.text.count("retry_after=") == len(invalid)


@in_stores("memory")
async def test_only_errors_that_are_declared_fatal_end_a_job_at_once(jobs):
    """JC-34"""

    class HttpDecodeError(OSError, ValueError): ...

    class NoAccountError(FatalError): ...

    caused = OSError()
    caused.__cause__ = FatalError("cause")
    decoding = [json.JSONDecodeError("x", "", 0), UnicodeDecodeError("utf-8", b"", 0, 1, "x"), HttpDecodeError]
    retried = await failing_with(jobs, [*decoding, TypeError, LookupError, NotImplementedError, caused])
    policy = AT_ONCE.except_for(NotImplementedError)
    fatal = await failing_with(jobs, [FatalError("x"), NoAccountError("x"), NotImplementedError], retry=policy)
    await run_due(jobs)
    assert {await state_of(each) for each in retried} == {("pending", 1)}
    assert {await state_of(each) for each in fatal} == {("fatal", 1)}


async def test_what_ends_loops_is_only_a_failure_of_its_job(jobs):
    """JC-29"""

    @jobs.task("child")
    async def awaits_cancelled_child():
        (child := asyncio.create_task(asyncio.Event().wait())).cancel()
        await child

    @jobs.task("limit")
    async def has_own_limit():
        with pytest.raises(TimeoutError) as expired:
            async with asyncio.timeout(0):
                await asyncio.Event().wait()
        raise expired.value

    errors = [asyncio.CancelledError, SystemExit, GeneratorExit, ExceptionGroup("two", [OSError()]), StopIteration]
    handles = await failing_with(jobs, errors * 10)
    exhausts = jobs.task("plain")(lambda: next(iter(())))
    handles += [await each.enqueue() for each in (awaits_cancelled_child, has_own_limit, exhausts)]
    other = await jobs.task("other")(lambda: None).enqueue()
    await run_due(jobs)
    for handle in handles:
        (attempt,) = await jobs.read.attempts(handle.id)
        assert (attempt.outcome, attempt.reason, bool(attempt.error_type)) == ("retried", "transient", True)
    assert await state_of(other) == ("succeeded", 1)


@pytest.mark.full
async def test_a_pause_beyond_the_maximum_age_is_healthy_and_leaves_each_job_one_attempt(jobs, clock):
    """JC-35, JC-66"""
    good = await jobs.enqueue_many([jobs.task("good")(lambda: None).call()] * 50)
    bad = await failing_with(jobs, [OSError] * 50, retry=AT_ONCE, max_age=timedelta(days=1))
    since, pause = clock.now(), timedelta(days=2)
    await jobs.queues.pause("default", by="amy")
    await clock.advance(pause)
    (queue,) = await jobs.queues.all()
    assert (queue.paused_by, queue.paused_since, queue.oldest_paused, queue.oldest_due) == ("amy", since, since, None)
    assert {part.name: part.status for part in (await jobs.health()).parts if part.status != "up"} == {
        "jobs.queue default": "degraded"
    }

    await jobs.queues.resume("default", by="amy")
    assert (await jobs.read.lag("default")).runnable == pause
    await run_due(jobs)
    assert [await state_of(each) for each in good + bad] == [("succeeded", 1)] * 50 + [("expired", 1)] * 50
    await jobs.dead.requeue(bad[0].id, by="amy")
    async with jobs.work("default"):
        assert await end_of(bad[0]) == ("transient", 3)


@in_stores("memory")
async def test_a_middleware_or_rule_that_breaks_before_the_handler_loses_no_job(jobs, caplog):
    """JC-36"""
    ran = []

    async def breaks(job, proceed):
        raise OSError

    jobs.use(breaks)
    handle = await jobs.task("take", classify=lambda error: 1 / 0)(lambda: ran.append(1)).enqueue()
    await run_due(jobs)
    assert (await state_of(handle), ran, caplog.text.count("the usual rule applies")) == (("pending", 1), [], 1)


@pytest.mark.full
@in_stores("memory", *SERVERS)
async def test_errors_that_are_hard_to_store_are_cut_and_keep_no_local_variable(jobs, caplog):
    """JC-37"""
    caplog.set_level("CRITICAL", "acemq")

    class Unspeakable(Exception):
        def __str__(self):
            raise RuntimeError

    def descend(frames):
        return descend(frames - 1) if frames else 1 / 0

    @jobs.task("fail")
    async def fail(kind: int):
        secret = "hunter2" * 150_000
        if kind == 3:
            descend(300)
        raise (OSError("x" * len(secret)), OSError("\0\ud800"), Unspeakable())[kind]

    handles = await jobs.enqueue_many([fail.call(kind) for kind in (3, *(0, 1, 2) * 15)])
    tracemalloc.start()
    try:
        async with jobs.work("default"):
            await until_async(lambda: jobs.read.attempts(handles[-1].id))
            gc.collect()
            assert tracemalloc.get_traced_memory()[0] < 20e6  # each run has had 2 MB
    finally:
        tracemalloc.stop()
    assert {await state_of(each) for each in handles} == {("pending", 1)}
    stored = repr([await jobs.read.attempts(each.id) for each in handles[:4]])
    assert len(stored) < 100_000
    assert "hunter2" not in stored


@pytest.mark.full
@in_stores("sqlite", "postgresql")
async def test_arguments_of_another_build_cost_no_attempt_and_run_once_edited(jobs):
    """JC-39"""
    ran, handles = [], []

    @jobs.task("take", retry=AT_ONCE, breaker=Breaker(failures=1))
    async def take(amount: int):
        ran.append(amount)

    for function, given in ((lambda amount, unit: None, (1, "m")), (lambda: None, ()), (lambda amount: None, ("one",))):
        async with Jobs(jobs.store) as build:
            handles.append(await build.task("take", retry=AT_ONCE)(function).enqueue(*given))
    readable = await take.enqueue(0)
    await run_due(jobs, unreadable_after=0)
    assert (ran, await state_of(readable)) == ([0], ("succeeded", 1))
    assert {each.state for each in await jobs.breakers.all()} <= {"closed"}
    for handle, parameter in zip(handles, ("unit", "amount", "amount"), strict=True):
        job = await jobs.get(handle.id)
        assert (job.reason, job.attempt, parameter in job.last_error) == ("unreadable", 0, True)
        await jobs.dead.edit(job.id, revision=1, by="amy", arguments={"amount": 7})
        await jobs.dead.requeue(job.id, by="amy")
    await run_due(jobs)
    assert ran == [0, 7, 7, 7]


@pytest.mark.full
@in_stores("sqlite", *SERVERS)
async def test_a_cancel_frees_an_idempotency_key_and_a_success_keeps_it(jobs):
    """JC-40"""
    runs = []

    @jobs.task("pay", idempotency=JobIdempotency(key=lambda: "k", retention=MINUTE))
    async def pay(hangs: bool):
        runs.append(hangs)
        if hangs:
            await asyncio.Event().wait()

    async with jobs.work("default", **times()):
        cancelled = await pay.enqueue(True)
        await until(lambda: runs)
        await cancelled.cancel(by="amy")
        assert await end_of(cancelled) == ("cancelled", 1)
        assert await end_of(paid := await pay.enqueue(False)) == ("succeeded", 1)
        for handle in await jobs.enqueue_many([pay.call(False)] * 10):
            job = await handle.wait(MINUTE)
            assert (job.outcome, paid.id in job.note) == ("duplicate", True)
    assert runs == [True, False]


@in_stores("sqlite", *SERVERS, "redis")
async def test_a_timeout_frees_the_idempotency_key_and_the_place_of_its_job(store):
    """JC-24, JC-40"""
    begun, clock, released = [], MovableClock(), asyncio.Event()
    jobs = Jobs(store, clock=clock, timeout=SECOND, retry=RetryPolicy.fixed(2, timedelta()))

    @jobs.task("take", idempotency=JobIdempotency(key=lambda: "k", retention=MINUTE))
    async def take(how: str):
        begun.append(how)
        try:
            await released.wait()
        except asyncio.CancelledError:
            if how == "ends":
                raise
            if how == "goes on":
                await released.wait()

    async with jobs, jobs.work("default", concurrency=1, stop_grace=SECOND / 2):
        for how, end, attempts in (("ends", "timeout", 2), ("goes on", "timeout", 1), ("returns", "succeeded", 1)):
            handle = await take.enqueue(how)
            for attempt in range(attempts):
                await until(lambda how=how, attempt=attempt: begun.count(how) > attempt)
                await clock.advance(1.5 * SECOND if how == "goes on" else SECOND)
            await until_async(lambda: is_empty(jobs))
            assert (await state_of(handle), (await handle.get()).abandoned) == ((end, attempts), how == "goes on")
            if how == "goes on":  # an abandoned job keeps its key until a person has looked at it
                await jobs.dead.purge([handle.id], by="amy")
        released.set()


async def is_empty(jobs):
    return not (await jobs.read.count(Place.ACTIVE, JobFilter())).value
