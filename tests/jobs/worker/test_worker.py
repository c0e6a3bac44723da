"""The worker: how runs end, and what a stop leaves behind."""

import asyncio
import contextlib
import time
from datetime import timedelta

import pytest

from acemq import Ack, ConfigurationError, RetryPolicy
from acemq.errors import ThrottledError
from acemq.jobs import CancelReason, Failure, JobContext, JobIdempotency, JobState, current_job
from acemq.jobs.values import JobFilter, Place
from tests.support.waiting import LIMIT, until

AT_ONCE = RetryPolicy.fixed(2, timedelta(0))


class HttpDecodeError(OSError, ValueError): ...


@pytest.mark.parametrize(
    ("raised", "reason"),
    [
        (HttpDecodeError("x"), "transient"),
        (TypeError("x"), "transient"),
        (asyncio.CancelledError(), "transient"),
        (SystemExit(3), "transient"),
        (GeneratorExit(), "transient"),
        (StopAsyncIteration(), "transient"),
        (ExceptionGroup("two", [ValueError("a"), OSError("b")]), "transient"),
        (ThrottledError(retry_after=timedelta(milliseconds=1)), "throttled"),
    ],
    ids=lambda value: type(value).__name__,
)
async def test_whatever_a_handler_raises_is_a_failure_of_its_job(jobs, raised, reason):
    """JC-29"""
    runs = []

    @jobs.task("fail", retry=AT_ONCE)
    async def fail():
        runs.append(asyncio.current_task().cancelling())
        raise raised

    @jobs.task("other")
    async def other(): ...

    async with jobs.work("default"):
        record = await (await fail.enqueue()).wait(LIMIT)
        assert (record.state, record.reason, record.attempt) == (JobState.DEAD, reason, 2)
        assert runs == [0, 0]
        assert (await (await other.enqueue()).wait(LIMIT)).state is JobState.SUCCEEDED


@pytest.mark.parametrize(
    ("answer", "state", "reason"),
    [
        (Ack.accept(), JobState.SUCCEEDED, None),
        (Ack.reject("no such account"), JobState.DEAD, "rejected"),
        (Ack.park("look"), JobState.DEAD, "rejected"),
        (Ack.retry("later", delay=timedelta(0)), JobState.DEAD, "transient"),
        ("a value", JobState.SUCCEEDED, None),
    ],
    ids=str,
)
async def test_a_handler_may_return_a_decision(jobs, answer, state, reason):
    @jobs.task("answer", retry=AT_ONCE)
    def decide():
        return answer

    async with jobs.work("default"):
        record = await (await decide.enqueue()).wait(LIMIT)
    assert (record.state, record.reason) == (state, reason)


async def test_a_release_costs_no_attempt(jobs):
    attempts = []

    @jobs.task("wait")
    async def wait(job: JobContext):
        attempts.append(job.attempt)
        return Ack.in_progress(timedelta(milliseconds=1)) if len(attempts) < 4 else None

    async with jobs.work("default"):
        await (await wait.enqueue()).wait(LIMIT)
    assert attempts == [1, 1, 1, 1]


async def test_three_ways_to_take_a_time_limit(sim):
    """JC-24. Cleaning up and ending, swallowing the cancellation and going on, and returning in time."""
    quick = []

    @sim.jobs.task("ends", timeout=timedelta(seconds=0.2), retry=AT_ONCE)
    async def ends():
        await sim.sleep(30)

    @sim.jobs.task("goes-on", timeout=timedelta(seconds=0.2), retry=AT_ONCE)
    async def goes_on():
        for _ in range(2):
            with contextlib.suppress(asyncio.CancelledError):
                await sim.sleep(10)

    @sim.jobs.task("returns", timeout=timedelta(seconds=0.2))
    async def returns():
        try:
            await sim.sleep(30)
        except asyncio.CancelledError:
            return

    @sim.jobs.task("quick")
    async def at_once():
        quick.append(1)

    async with sim.jobs.work("default", concurrency=1):
        handles = [await task.enqueue() for task in (ends, goes_on, returns, at_once)]
        await sim.advance(11)
        first, second, third, fourth = [await handle.get() for handle in handles]
    assert (first.state, first.reason, first.attempt) == (JobState.DEAD, "timeout", 2)
    assert (second.state, second.reason, second.attempt, second.abandoned) == (JobState.DEAD, "timeout", 1, True)
    assert third.state is fourth.state is JobState.SUCCEEDED
    assert sim.said("abandoned")


async def test_a_plain_function_is_asked_to_stop(jobs):
    seen = []

    @jobs.task("poll", timeout=timedelta(seconds=0.1), retry=RetryPolicy.none())
    def poll(job: JobContext):
        while job.cancelled is None:
            time.sleep(0.01)
        seen.append(job.cancelled)
        job.raise_if_cancelled()

    async with jobs.work("default"):
        record = await (await poll.enqueue()).wait(LIMIT)
    assert (record.reason, seen) == ("timeout", [CancelReason.TIMEOUT])


@pytest.mark.full
async def test_a_cancelled_job_ends_its_handler_and_is_not_retried(jobs):
    ended = []

    @jobs.task("long")
    async def long():
        try:
            await asyncio.sleep(60)
        finally:
            await asyncio.sleep(0.05)
            ended.append(True)

    async with jobs.work("default") as worker:
        handle = await long.enqueue()
        await until(lambda: bool(worker.running))
        assert await handle.cancel(by="amy") == "requested"
        record = await handle.wait(LIMIT)
        assert await handle.cancel(by="amy") == "too_late"
    assert (record.state, record.reason, record.cancel_requested_by, ended) == (
        JobState.DEAD,
        "cancelled",
        "amy",
        [True],
    )


async def test_a_stop_tells_finished_interrupted_failed_and_hanging_jobs_apart(sim):
    begun = []

    @sim.jobs.task("run", retry=RetryPolicy.fixed(5, timedelta(hours=1)))
    async def run(kind: str):
        begun.append(kind)
        match kind:
            case "ends":
                await sim.sleep(0.3)
            case "fails":
                await sim.sleep(0.2)
                raise ValueError("by itself")
            case "honours":
                await sim.sleep(30)
            case "ignores":
                while True:
                    try:
                        await sim.sleep(20)
                        return
                    except asyncio.CancelledError:
                        pass

    kinds = ("ends", "fails", "honours", "ignores", "waits")
    worker = await sim.jobs.work("default", concurrency=4)
    handles = {kind: await run.enqueue(kind) for kind in kinds}
    await until(lambda: len(begun) == 4)
    draining = asyncio.create_task(worker.close())
    await sim.advance(21)
    drained = await draining
    await sim.advance(20)  # the handler that was left behind returns
    assert drained.abandoned == (handles["ignores"].id,)
    assert not drained.is_clean
    after = {kind: await handles[kind].get() for kind in kinds}
    assert {kind: (record.state, record.attempt, record.interruptions) for kind, record in after.items()} == {
        "ends": (JobState.SUCCEEDED, 1, 0),
        "fails": (JobState.PENDING, 1, 0),
        "honours": (JobState.PENDING, 0, 1),
        "ignores": (JobState.RUNNING, 1, 0),
        "waits": (JobState.PENDING, 0, 0),
    }


async def test_arguments_that_do_not_fit_make_the_job_unreadable(jobs):
    ran = []

    @jobs.task("take")
    async def old(a: int): ...

    handle = await old.enqueue(1)
    jobs._tasks.clear()

    @jobs.task("take")
    async def new(b: int):
        ran.append(b)

    async with jobs.work("default", unreadable_after=0):
        record = await handle.wait(LIMIT)
    assert (record.state, record.reason, record.attempt, ran) == (JobState.DEAD, "unreadable", 0, [])
    assert "`b`" in record.last_error or "`a`" in record.last_error


async def test_middlewares_wrap_the_run_in_their_order(jobs):
    """JC-36"""
    order = []

    def middleware(name):
        async def wrap(job, proceed):
            order.append(f"{name} in")
            result = await proceed()
            order.append(f"{name} out")
            return result

        return wrap

    jobs.use(middleware("a"))
    jobs.use(middleware("b"))

    @jobs.task("take")
    async def take():
        order.append(current_job().task)

    async with jobs.work("default"):
        await (await take.enqueue()).wait(LIMIT)
    assert order == ["a in", "b in", "take", "b out", "a out"]


async def test_a_rule_of_the_task_for_its_errors_comes_first(jobs):
    @jobs.task("take", retry=AT_ONCE, classify=lambda error: Failure.FATAL if isinstance(error, KeyError) else None)
    async def take(fatal: bool):
        raise KeyError("k") if fatal else ValueError("v")

    async with jobs.work("default"):
        fatal = await (await take.enqueue(True)).wait(LIMIT)
        usual = await (await take.enqueue(False)).wait(LIMIT)
    assert (fatal.reason, fatal.attempt, usual.reason, usual.attempt) == ("fatal", 1, "transient", 2)


async def test_one_key_runs_once(jobs):
    runs = []

    @jobs.task("charge", idempotency=JobIdempotency(key=lambda order: order, retention=timedelta(days=1)))
    async def charge(order: str, amount: int = 1):
        runs.append(order)
        await asyncio.sleep(0.05)

    async with jobs.work("default"):
        first = await (await charge.enqueue("o-1")).wait(LIMIT)
        second = await (await charge.enqueue("o-1", 2)).wait(LIMIT)
    assert (runs, first.outcome, second.outcome) == (["o-1"], "succeeded", "duplicate")


async def test_fifty_runs_at_once_see_only_their_own_job(jobs):
    """JC-31"""
    wrong = []

    @jobs.task("async")
    async def run(job: JobContext, number: int):
        await asyncio.sleep(0.01)
        job.progress(percent=number, note=str(number))
        inner = await asyncio.create_task(asyncio.sleep(0, current_job().id))
        if (current_job(), inner) != (job, job.id):
            wrong.append(number)

    @jobs.task("sync")
    def run_plain(job: JobContext, number: int):
        time.sleep(0.01)
        if current_job() is not job:
            wrong.append(number)

    async with jobs.work("default", concurrency=50):
        handles = await jobs.enqueue_many(task.call(number) for number in range(25) for task in (run, run_plain))
        for handle in handles:
            assert (await handle.wait(LIMIT)).state is JobState.SUCCEEDED
    assert not wrong


async def test_concurrency_changes_while_it_works(sim):
    running = set()

    @sim.jobs.task("take")
    async def take(number: int):
        running.add(number)
        await sim.sleep(0.2)
        running.discard(number)

    async with sim.jobs.work("default", concurrency=0) as worker:
        await sim.jobs.enqueue_many(take.call(number) for number in range(20))
        await sim.advance(3)
        assert not running
        worker.resize(5)
        await until(lambda: len(running) == 5)
        worker.resize(20)
        await until(lambda: len(running) == 20)
        await sim.advance(1)


@pytest.mark.parametrize(
    "options",
    [
        {"concurrency": -1},
        {"heartbeat_timeout": timedelta(seconds=20)},
        {"stop_grace": timedelta(seconds=20)},
        {"on_heartbeat_lost": "stop"},
        {"poll": timedelta()},
        {"drain": "20"},
        {"heartbeat": 30},
    ],
)
def test_bad_options_of_a_worker_are_refused(jobs, options):
    with pytest.raises(ConfigurationError):
        jobs.work("default", **options)


def test_a_worker_needs_a_queue(jobs):
    with pytest.raises(ConfigurationError, match="needs the name of a queue"):
        jobs.work()
    with pytest.raises(TypeError, match="unexpected keyword argument 'concurency'"):
        jobs.work("default", concurency=1)


async def test_time_limits_that_do_not_nest_are_refused_before_the_store_opens(sim):
    """JC-19"""
    drain = timedelta(seconds=30)
    with pytest.raises(ConfigurationError, match=r"can take 35 s.* kill comes after 30 s"):
        await sim.jobs.run("default", drain=drain, kill_after=drain)
    with pytest.raises(ConfigurationError, match="stop_grace"):
        await sim.jobs.run("default", drain=drain, stop_grace=drain)
    assert not sim.link.calls
    running = asyncio.create_task(sim.jobs.run("default", drain=drain, kill_after=timedelta(seconds=36)))
    await until(lambda: sim.link.calls["fetch"])
    await sim.jobs.close()
    assert (await running).is_clean


@pytest.mark.full
async def test_10_000_jobs_leave_nothing_behind(jobs):
    @jobs.task("empty")
    async def empty(): ...

    async with jobs.work("default", concurrency=200) as worker:
        tasks = len(asyncio.all_tasks())
        for _ in range(5):
            handles = await jobs.enqueue_many([empty.call()] * 2_000)
            for handle in handles[-200:]:
                await handle.wait(LIMIT)
        await until(lambda: worker.in_flight == 0)
        assert len(asyncio.all_tasks()) <= tasks + 2  # it may wait for the store, and for its own runs
    assert (await jobs.store.count(Place.ACTIVE, JobFilter(), 10)).value == 0
