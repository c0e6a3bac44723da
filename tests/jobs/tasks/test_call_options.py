"""The options of one call: expiry, time limit, headers and debounce, and a handler that puts its job off."""

import asyncio
import threading
import time
from contextvars import ContextVar
from datetime import UTC, datetime, timedelta
from enum import Enum

import pytest

from acemq import (
    ConfigurationError,
    JobRefusedError,
    MemoryJobStore,
    MovableClock,
    RetryPolicy,
    ScheduleConflictError,
)
from acemq.jobs import BlockingJobs, Dedupe, JobContext, JobLimits, Jobs, JobSnooze, Until
from acemq.jobs.values import NewJob
from acemq.testing import JobsHarness
from tests.jobs.cluster import on
from tests.jobs.databases import DATABASES, job_store, sync_engine
from tests.support.waiting import LIMIT, until

START = datetime(2027, 1, 1, tzinfo=UTC)
SECOND, MINUTE, HOUR, DAY = timedelta(seconds=1), timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
DEBOUNCE = Dedupe("k", until=Until.STARTED, replace=True)


@pytest.fixture
async def h(jobs):
    async with JobsHarness(jobs, patience=timedelta(milliseconds=50)) as harness:
        yield harness


@pytest.fixture
def act(jobs, runs):
    @jobs.task("act", retry=RetryPolicy.fixed(5, 10 * MINUTE))
    async def act(job: JobContext, how: str = "") -> None:
        runs.append(how)
        if how == "fail":
            raise OSError("down")

    return act


async def held_up(jobs, h, span):
    await jobs.queues.pause("default", by="amy")
    await h.advance(span)
    await jobs.queues.resume("default", by="amy")
    await h.advance(timedelta())


@pytest.mark.full
@on(*DATABASES, "redis")
async def test_each_option_holds_on_each_store(jobs, act, runs, cluster_url):
    clock, seen = MovableClock(), []

    @jobs.task("nap")
    async def nap(job: JobContext) -> JobSnooze | None:
        seen.append((job.attempt, job.headers["tenant"], job.deadline - clock.now()))
        return JobSnooze(400 * DAY) if len(seen) == 1 else None

    async with JobsHarness(jobs, clock=clock, store=job_store(cluster_url, clock, create_schema=True)) as h:
        late = await act.options(expires_in=MINUTE).enqueue("late")
        await act.options(expires_at=START + HOUR).enqueue("in time")
        await jobs.enqueue_many(act.options(dedupe=DEBOUNCE, delay=DAY).call(text) for text in "abc")
        await act.options(dedupe=DEBOUNCE, delay=2 * MINUTE).enqueue("last")
        await held_up(jobs, h, HOUR)
        dead = await late.get()
        assert (sorted(runs), dead.reason, dead.attempt) == (["in time", "last"], "expired", 0)

        await jobs.dead.requeue(late.id, by="amy")
        assert (await h.run(late)).state == "succeeded", "a requeue lifts the expiry"

        napping = await nap.options(headers={"tenant": "é"}, timeout=HOUR).enqueue()
        await h.advance(MINUTE)
        assert (await napping.get()).due_at == START + HOUR + 400 * DAY
        assert (await h.run(napping, 401 * DAY)).attempt == 1
        assert seen == [(1, "é", HOUR)] * 2


# Expiry


@pytest.mark.parametrize(("wait", "state"), [(10 * MINUTE, "succeeded"), (10 * MINUTE + SECOND, "dead")])
async def test_expires_in_counts_from_the_enqueue_also_with_a_delay(jobs, h, act, wait, state):
    handle = await act.options(expires_in=10 * MINUTE).options(delay=4 * MINUTE).enqueue()
    await held_up(jobs, h, wait)
    assert (await handle.get()).state == state


async def test_a_job_whose_retry_would_come_too_late_is_dead_at_once_with_its_error(h, act, told):
    job = await h.run(await act.options(expires_in=15 * MINUTE).enqueue("fail"))
    assert (job.reason, job.attempt, job.last_error, job.finished_at) == ("expired", 2, "down", START + 10 * MINUTE)
    assert [type(each.failure) for each in told if each.name == "acemq.job.dead"] == [OSError]


async def test_the_dependants_and_the_lock_of_an_expired_job_go_on_as_after_any_death(jobs, h, act, runs):
    first = act.options(expires_in=MINUTE, lock="l").call("first")
    rest = act.options(after=[0]).call("child"), act.options(after=[0], after_end=True).call("cleanup")
    await jobs.enqueue_many([first, *rest, act.options(lock="l").call("next")])
    await held_up(jobs, h, HOUR)
    assert sorted(runs) == ["cleanup", "next"]
    assert sorted(job.reason for job in await h.dead()) == ["dependency", "expired"]


async def test_each_job_of_a_schedule_expires_after_its_own_occurrence(jobs, act, h, runs):
    jobs.schedule("hourly", "0 * * * *", act.options(expires_in=5 * MINUTE).call())
    await h.advance(MINUTE)
    await held_up(jobs, h, HOUR + 5 * MINUTE)
    await h.advance(HOUR)
    assert [job.reason for job in h.enqueued(act)] == ["expired", None]
    assert len(runs) == 1


async def test_a_job_does_not_begin_if_it_expires_while_the_store_records_its_start():
    clock, runs = MovableClock(), []

    class SlowStore(MemoryJobStore):
        async def start(self, starts):
            await clock.advance(2 * SECOND)
            return await super().start(starts)

    jobs = Jobs(MemoryJobStore())
    task = jobs.task("t")(lambda: runs.append(1))
    async with JobsHarness(jobs, clock=clock, store=SlowStore(clock=clock)) as h:
        job = await h.run(await task.options(expires_in=SECOND).enqueue())
    assert (job.reason, runs) == ("expired", [])


async def test_the_clock_of_the_store_decides_on_the_expiry():
    async with Jobs(MemoryJobStore(clock=MovableClock(START - 900 * DAY))) as jobs:
        handle = await jobs.task("t")(lambda: None).options(expires_in=MINUTE).enqueue()
        async with jobs.work("default"):
            assert (await handle.wait(LIMIT)).state == "succeeded"


async def test_damaged_options_count_as_missing(jobs, h, act, runs):
    for number, text in enumerate(("", "nan", "-1", "1e99", "0001-01-01T00:00+14:00", "9999-12-31T23:59Z")):
        for name in ("acemq-timeout", "acemq-start-within", "acemq-expires-at"):
            job = NewJob(id=f"{number}{name}", task="act", queue="default", payload="{}", headers={name: text})
            await jobs.store.insert([job])
    await h.run_until_idle()
    assert len(runs) == 18


# Time limit


async def test_the_time_limit_of_a_call_replaces_that_of_its_task_for_this_job_alone(jobs, h):
    @jobs.task("hang", timeout=MINUTE, retry=RetryPolicy.none())
    async def hang() -> None:
        await asyncio.Event().wait()

    limits = (2 * SECOND, HOUR, None)
    handles = await jobs.enqueue_many(hang.options(timeout=limit).call() for limit in limits)
    ended = [await h.run(handle) for handle in handles]
    assert [job.finished_at - START for job in ended] == [2 * SECOND, HOUR, MINUTE]
    assert {job.reason for job in ended} == {"timeout"}
    assert len({job.last_error for job in ended}) == 3, "each names its own limit"


# Headers


async def test_the_context_is_read_at_each_enqueue_and_headers_of_the_call_win():
    class Plan(str, Enum):  # noqa: UP042 - its str() is not its value
        FREE = "free"

    tenant, seen = ContextVar("tenant", default=None), []
    jobs = Jobs(MemoryJobStore(), context=lambda: {"tenant": tenant.get(), "plan": Plan.FREE})

    @jobs.task("t")
    async def task(job: JobContext) -> None:
        seen.append(dict(job.headers))
        with pytest.raises(TypeError):
            job.headers["plan"] = "gold"

    async with JobsHarness(jobs) as h:
        await task.enqueue()
        call = task.call()
        tenant.set("acme")
        await jobs.enqueue_many([call, task.options(headers={"plan": "paid"}).call()])
        await h.run_until_idle()
        assert not await h.dead()
    assert seen == [{"plan": "free"}, {"tenant": "acme", "plan": "free"}, {"tenant": "acme", "plan": "paid"}]


def test_synchronous_enqueues_read_the_context_in_the_thread_of_their_caller(tmp_path):
    request, engine = threading.local(), sync_engine(f"sqlite:///{tmp_path}/jobs.db")
    request.id = "r-1"
    jobs = Jobs(job_store(engine), context=lambda: {"request": request.id})
    task = jobs.task("t")(lambda number: None)
    with BlockingJobs(jobs) as plain:
        handles = [plain.enqueue(task, 0), *plain.enqueue_many([task.call(0)])]
        with engine.begin() as connection:
            handles += [task.options(dedupe=DEBOUNCE).enqueue_in_sync(connection, number) for number in (1, 2)]
        stored = [plain.get(handle.id) for handle in handles]
    engine.dispose()
    assert [(job.headers["request"], job.arguments["number"]) for job in stored] == [("r-1", n) for n in (0, 0, 2, 2)]


@pytest.mark.parametrize(
    ("headers", "text"),
    [
        *(({name: "secret"}, "belongs to acemq") for name in ("redact", "Correlation-ID", "traceparent")),
        *(({name: "secret"}, "belongs to acemq") for name in ("acemq-timeout", "X-AceMQ-later")),
        ({"a b": "secret"}, "letters, digits"),
        ({1: "secret"}, "letters, digits"),
        ({"a": b"secret"}, "must be a text, not bytes"),
        ({"a": "secret\0"}, "NUL"),
        ({"a": "secret" * 200}, "over 1,024 characters"),
        ({f"h{number}": "secret" for number in range(33)}, "at most 32"),
        ([("a", "secret")], "must be a dict"),
    ],
)
async def test_bad_headers_are_refused_without_showing_a_value(act, headers, text):
    with pytest.raises(ConfigurationError, match=text) as of_call:
        act.options(headers=headers)
    async with Jobs(MemoryJobStore(), context=lambda: headers) as jobs:
        with pytest.raises(ConfigurationError, match=f"context=.*{text}") as of_context:
            await jobs.task("t")(lambda: None).enqueue()
    assert "secret" not in f"{of_call.value} {of_context.value}"


async def test_headers_count_toward_the_limit_of_the_payload():
    async with Jobs(MemoryJobStore(), limits=JobLimits(payload=1_000)) as jobs:
        with pytest.raises(JobRefusedError, match="with its headers"):
            await jobs.task("t")(lambda: None).options(headers={"a": "é" * 500}).enqueue()


async def test_a_schedule_passes_on_its_options_and_needs_a_new_version_for_others():
    store = MemoryJobStore()

    def program(**options):
        jobs = Jobs(store, context=lambda: 1 / 0)
        jobs.schedule("s", "0 0 1 1 *", jobs.task("t")(lambda: None).options(**options).call())
        return jobs

    async with program(headers={"tenant": "acme"}, timeout=HOUR) as jobs, jobs.work("default"):
        job = await (await jobs.schedules.trigger("s", by="amy")).get()
        assert job.headers == {"tenant": "acme", "acemq-timeout": "3600.0"}
    async with program(headers={"tenant": "acme"}, timeout=MINUTE) as jobs:
        with pytest.raises(ScheduleConflictError):
            await jobs.work("default")


# Debounce


async def test_a_burst_runs_once_with_its_last_call_and_the_expiry_of_that(h, act, runs):
    handles = []
    for text in "abc":
        handles.append(await act.options(dedupe=DEBOUNCE, delay=MINUTE, expires_in=61 * SECOND).enqueue(text))
        await h.advance(50 * SECOND)
    job = await h.run(handles[0])
    assert [(each.id, each.was_new) for each in handles] == [(job.id, True), (job.id, False), (job.id, False)]
    assert (runs, job.started_at) == (["c"], START + 160 * SECOND)


async def test_a_call_during_the_run_gets_a_job_of_its_own(jobs):
    runs, go_on = [], asyncio.Event()

    @jobs.task("t")
    async def task(text: str) -> None:
        runs.append(text)
        await go_on.wait()

    debounced = task.options(dedupe=DEBOUNCE, lock="k")
    async with jobs.work("default"):
        await debounced.enqueue("a")
        await until(lambda: runs)
        second, third = await debounced.enqueue("b"), await debounced.enqueue("c")
        go_on.set()
        await third.wait(LIMIT)
    assert (runs, second.was_new, third.id) == (["a", "c"], True, second.id)


# Putting off


async def test_putting_off_uses_no_attempt_and_ends_at_the_expiry(jobs, h):
    @jobs.task("poll", retry=RetryPolicy.none(), keep_result=HOUR)
    def poll(days: int) -> int | JobSnooze:
        return JobSnooze(DAY) if h.clock.now() < START + days * DAY else days

    patient, bounded = await poll.enqueue(3), await poll.options(expires_in=36 * HOUR).enqueue(3)
    assert (await h.run(patient)).attempt == 1
    assert await patient.result() == 3
    assert ((job := await bounded.get()).reason, job.finished_at) == ("expired", START + DAY)


def do_as_told(job: JobContext) -> JobSnooze:
    time.sleep(float(job.headers["sleep"]))
    return JobSnooze(DAY)


@pytest.mark.full
async def test_a_task_in_a_process_has_the_options_of_its_call(jobs):
    task = jobs.task("t", process=True, retry=RetryPolicy.none())(do_as_told)
    napping = await task.options(headers={"sleep": "0"}).enqueue()
    hanging = await task.options(headers={"sleep": "3600"}, timeout=SECOND / 5).enqueue()
    async with jobs.work("default", concurrency=1):
        assert (await hanging.wait(MINUTE)).reason == "timeout"
    assert ((job := await napping.get()).view, job.attempt) == ("busy", 0)


# Bad input


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"expires_in": "60"}, "timedelta"),
        ({"expires_in": timedelta()}, "expires_in"),
        ({"expires_at": datetime(2027, 1, 1)}, "time zone"),
        ({"expires_at": datetime.max.replace(tzinfo=UTC)}, "ten years"),
        ({"expires_in": HOUR, "expires_at": START}, "exclude each other"),
        ({"expires_in": HOUR, "delay": HOUR}, "before it is due"),
        ({"expires_at": START, "run_at": START}, "before it is due"),
        ({"expires_in": HOUR, "run_at": START}, "give expires_at="),
        ({"timeout": True}, "timedelta"),
        ({"timeout": -HOUR}, "timeout"),
        ({"dedupe": DEBOUNCE, "after": ["job"]}, "leave out after="),
    ],
)
def test_options_that_cannot_hold_are_refused_at_the_call(act, options, text):
    with pytest.raises(ConfigurationError, match=text):
        act.options(**options)


async def test_other_mistakes_are_refused_where_they_are_made(jobs, act):
    async def context(): ...

    mistakes = {
        "until=Until.STARTED": lambda: Dedupe("k", until=Until.DONE, replace=True),
        "True or False": lambda: Dedupe("k", until=Until.STARTED, replace="no"),
        "ten years": lambda: JobSnooze(4_000 * DAY),
        "async def": lambda: Jobs(MemoryJobStore(), context=context),
        "must be a function": lambda: Jobs(MemoryJobStore(), context=lambda request: {}),
        "for a single job": lambda: jobs.schedule("s", "* * * * *", act.options(expires_at=START).call()),
    }
    for text, mistake in mistakes.items():
        with pytest.raises(ConfigurationError, match=text):
            mistake()
