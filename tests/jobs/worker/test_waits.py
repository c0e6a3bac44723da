"""Jobs that sleep, and wait for signals."""

import asyncio
import threading
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal
from typing import Annotated, Literal

import msgspec
import pydantic
import pytest

from acemq import (
    CapabilityError,
    ConfigurationError,
    Depends,
    JobRefusedError,
    MemoryJobStore,
    NotWaitingError,
    RetryPolicy,
)
from acemq.core.clock import MovableClock
from acemq.jobs import JobContext, Jobs, JobWait
from acemq.testing import JobsHarness
from tests.jobs.cluster import end_of
from tests.jobs.databases import async_engine, job_store, new_database, sync_engine
from tests.jobs.program import times
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

MINUTE, HOUR, DAY = timedelta(minutes=1), timedelta(hours=1), timedelta(days=1)
STORES = ["sqlite", "postgresql", "redis", pytest.param("mariadb", marks=pytest.mark.full)]


@dataclass
class Approval:
    by: str
    verdict: Literal["yes", "no"] = "yes"

    def __post_init__(self):
        if self.by == "nobody":
            raise ValueError("a person must approve")


class Payment(pydantic.BaseModel):
    cents: int
    approvals: list[Approval] = []


class Aliased(pydantic.BaseModel, populate_by_name=True):
    cents: int = pydantic.Field(validation_alias="minor")


@dataclass
class Veto(Approval):
    reason: str = ""


@pytest.fixture
def calls():
    return []


def ordering(jobs, calls, name="approval", kind=Approval, **options):
    @jobs.task("order", **{"retry": RetryPolicy.none(), **options})
    async def order(job: JobContext, timeout: float | None = None) -> None:
        await job.step("reserve", calls.append, "reserve")
        try:
            value = await job.wait_for(name, kind, timeout=timeout)
        except TimeoutError:
            value = "timeout"
        await job.step("ship", calls.append, value)

    return order


async def suspended(handle):
    async def is_suspended():
        return (await handle.get()).view == "suspended"

    await until_async(is_suspended)
    return handle


# Waiting


async def test_a_job_waits_without_an_attempt_and_beyond_its_maximum_age(jobs, harness, calls):
    handle, began = await ordering(jobs, calls, max_age=HOUR).enqueue(), harness.clock.now()
    await harness.advance(400 * DAY)
    job = await handle.get()
    assert (job.view, job.attempt, calls) == ("suspended", 0, ["reserve"])
    assert await jobs.read.waits(handle.id) == [JobWait("approval", "Approval", began, None)]
    assert (await jobs.read.explain(handle.id))[-1].detail == "waits for signal 'approval'"

    assert await jobs.signal(handle.id, "approval", Approval("amy"), by="web") is True
    job = await harness.run(handle, MINUTE)
    assert (job.state, job.attempt, calls) == ("succeeded", 1, ["reserve", Approval("amy")])
    assert await jobs.read.waits(handle.id) == []
    assert ("signal", "web") in [(each.kind, each.by) for each in await jobs.read.explain(handle.id)]


async def test_a_month_of_sleeps_ends_on_time_whatever_signals_and_failures_come(jobs, harness, calls):
    @jobs.task("remind", retry=RetryPolicy.fixed(2, timedelta(seconds=1)))
    def remind(job: JobContext) -> None:
        for day in range(30):
            job.sleep_sync(f"day-{day}", began + (day + 1) * DAY - harness.clock.now())
            job.step_sync(f"mail-{day}", calls.append, harness.clock.now() - began)
            if (day, harness.clock.now() - began) == (10, 11 * DAY):
                raise ConnectionError
        calls.append(job.wait_for_sync("other", int))

    handle, began = await remind.enqueue(), harness.clock.now()
    await harness.advance(HOUR)
    await jobs.signal(handle.id, "other", 7)
    await harness.advance(HOUR)
    assert len(await jobs.read.attempts(handle.id)) == 2  # each signal wakes its job
    with pytest.raises(NotWaitingError, match="sleeps"):
        await jobs.signal(handle.id, "day-0")
    assert (await harness.run(handle, 31 * DAY)).state == "succeeded"
    assert calls == [*((day + 1) * DAY for day in range(30)), 7]


async def test_an_early_signal_is_kept_and_the_first_of_several_counts(jobs, harness, calls):
    handle = await ordering(jobs, calls).enqueue()
    sent = [await jobs.signal(handle.id, "approval", Approval(by)) for by in ("amy", "amy", "bob")]
    await harness.run(handle)
    assert (sent, calls, await jobs.read.attempts(handle.id)) == (
        [True, False, False],
        ["reserve", Approval("amy")],
        [],
    )


async def test_a_subclass_arrives_whole_and_a_repeat_after_the_end_is_told_from_a_late_signal(jobs, harness, calls):
    order, veto = ordering(jobs, calls), Veto("amy", "no", "too dear")
    approved, timed_out = await order.enqueue(), await order.enqueue(0)
    await jobs.signal(approved.id, "approval", veto)
    await harness.run_until_idle()
    assert veto in calls
    for handle in (approved, timed_out):
        with pytest.raises(NotWaitingError) as refusal:
            await jobs.signal(handle.id, "approval", veto)
        assert refusal.value.is_repeat is (handle is approved)


async def test_a_timeout_is_recorded_and_a_later_signal_is_refused(jobs, harness, calls):
    @jobs.task("order", retry=RetryPolicy.fixed(3, DAY))
    async def order(job: JobContext) -> None:
        calls.append(job.attempt)
        with suppress(*([TimeoutError] if job.attempt == 1 else [])):
            await job.wait_for("approval", bool, timeout=HOUR)
        raise ConnectionError

    handle = await order.enqueue()
    await harness.advance(2 * HOUR)
    with pytest.raises(NotWaitingError, match="timeout"):
        await jobs.signal(handle.id, "approval", True)
    job = await harness.run(handle)
    assert (job.reason, job.error_type, calls) == ("fatal", "WaitTimeoutError", [1, 1, 2])


@pytest.mark.parametrize("caught", [Exception, BaseException])
async def test_no_handler_can_swallow_the_suspension(jobs, harness, calls, caught):
    @jobs.task("order", keep_result=DAY)
    async def order(job: JobContext) -> int:
        try:
            return await job.wait_for("approval", int)
        except caught:
            return "swallowed"
        finally:
            with suppress(caught):
                await job.step("clean", calls.append, "clean")

    handle = await order.enqueue()
    await harness.advance(DAY)
    assert ((await handle.get()).view, calls) == ("suspended", [])
    await jobs.signal(handle.id, "approval", 7)
    await harness.run(handle)
    assert (await handle.result(), calls) == (7, ["clean"])


@pytest.mark.parametrize("in_group", [False, True])
async def test_waits_and_steps_run_side_by_side(jobs, harness, calls, in_group):
    async def slowly() -> None:
        calls.append("begin")
        await asyncio.sleep(0.02)
        calls.append("end")

    @jobs.task("order")
    async def order(job: JobContext) -> None:
        async def twice() -> int:
            return await job.wait_for("a", int) + await job.wait_for("c", int)

        work = [twice(), job.wait_for("b", int), job.step("slow", slowly)]
        if in_group:
            async with asyncio.TaskGroup() as group:
                work = [group.create_task(each) for each in work]
        calls.append(await asyncio.gather(*work))

    handle = await order.enqueue()
    for name, value, waits in (("a", 1, "ab"), ("b", 10, "bc"), ("c", 2, "c")):
        await harness.advance(timedelta(seconds=1))
        assert "".join(each.name for each in await jobs.read.waits(handle.id)) == waits
        await jobs.signal(handle.id, name, value)
    await harness.run(handle, timedelta(seconds=1))
    assert calls == ["begin", "end", [3, 10, None]]


async def test_dependencies_commit_at_a_wait_and_middlewares_see_no_error(jobs, harness, calls):
    async def session():
        yield calls
        calls.append("commit")

    async def middleware(job, proceed):
        await proceed()
        calls.append("after")

    @jobs.task("order")
    async def order(job: JobContext, writes: list = Depends(session)) -> None:
        await job.step("write", writes.append, "write")
        await job.sleep("cool-off", DAY)

    jobs.use(middleware)
    handle = await order.enqueue()
    await harness.advance(HOUR)
    assert ((await handle.get()).view, calls) == ("suspended", ["write", "commit", "after"])


async def test_a_waiting_job_can_be_cancelled_and_continues_after_a_requeue(jobs, harness, calls):
    handle = await ordering(jobs, calls).enqueue()
    await harness.advance(HOUR)
    assert await handle.cancel() == "done"
    with pytest.raises(NotWaitingError, match="is dead; requeue it"):
        await jobs.signal(handle.id, "approval", Approval("amy"))
    await jobs.dead.requeue(handle.id, by="amy")
    await jobs.signal(handle.id, "approval", Approval("amy"))
    assert ((await harness.run(handle)).state, calls) == ("succeeded", ["reserve", Approval("amy")])


async def test_a_wait_lasts_until_the_expiry_of_its_job(jobs, harness, calls):
    order = ordering(jobs, calls).options(expires_in=DAY)
    signalled, forgotten = await order.enqueue(), await order.enqueue()
    await harness.advance(HOUR)
    await jobs.signal(signalled.id, "approval", Approval("amy"))
    assert ((await harness.run(forgotten, DAY)).reason, (await signalled.get()).state) == ("expired", "succeeded")


# Deploys


async def test_a_job_whose_wait_was_renamed_keeps_waiting_until_a_version_fits(calls, told):
    clock = MovableClock()
    store = MemoryJobStore(clock=clock)

    async def deployed(name, act):
        ordering(jobs := Jobs(store, on_diagnostic=told.append), calls, name)
        async with JobsHarness(jobs, clock=clock, store=store) as harness:
            job_id = await act(jobs)
            await harness.advance(5 * MINUTE)
            return await jobs.get(job_id), await jobs.read.waits(job_id)

    async def enqueue(jobs):
        return (await jobs._tasks["order"].enqueue()).id

    async def approve(jobs):
        await jobs.signal(job.id, "approval", Approval("amy"))
        return job.id

    job, waits = await deployed("approval", enqueue)
    stalled, same = await deployed("consent", approve)
    assert (stalled.view, stalled.attempt, same, calls) == ("suspended", 0, waits, ["reserve"])
    (text,) = {each.message.partition(" [")[0] for each in told if each.name == "acemq.job.wait.stalled"}
    assert "has recorded the wait 'approval', but its code now reaches 'consent'" in text
    job, _ = await deployed("approval", approve)
    assert (job.state, calls) == ("succeeded", ["reserve", Approval("amy")])


# Bad input


@pytest.mark.parametrize(
    ("kind", "wrong", "text", "right"),
    [
        (Approval, "yes", "the value must be of JSON type object, not str", {"by": "amy", "more": 1}),
        (Approval, {"verdict": "no"}, "lacks the field 'by'", Approval("amy")),
        (Approval, {"by": "amy", "verdict": "maybe"}, r"'verdict' must be one of \['no', 'yes'\]", Approval("amy")),
        (Payment, {"cents": 1, "approvals": [{"by": 7}]}, "field 'by' must be of JSON type string", Payment(cents=1)),
        (int | None, True, "not bool", None),
        (dict[str, float], {"a": "1"}, "an item of the value", {"a": 1}),
        (None, 0, "null", None),
        (Decimal, [1], "not list", 12.5),
        (Decimal, "12,50", "not in the format decimal", "12.50"),
        (Annotated[int, msgspec.Meta(gt=0)], 0, "beyond its exclusiveMinimum of 0", 1),
        (Aliased, {"amount": 1}, "lacks the field", Aliased(cents=1)),
        (str, "x" * 70_000, "may have 65,536", "x" * 60_000),
        (str, object(), "cannot be encoded", ""),
    ],
    ids=lambda value: str(value)[:20].partition(" at")[0].strip("<"),
)
async def test_a_signal_that_does_not_fit_is_refused_and_the_job_waits_on(
    jobs, harness, calls, kind, wrong, text, right
):
    handle = await ordering(jobs, calls, kind=kind).enqueue()
    await harness.advance(HOUR)
    before = await handle.get()
    with pytest.raises(JobRefusedError, match=text):
        await jobs.signal(handle.id, "approval", wrong)
    assert await handle.get() == before
    assert await jobs.signal(handle.id, "approval", right)
    assert (await harness.run(handle, MINUTE)).state == "succeeded"


async def test_the_worker_passes_over_signals_that_the_sender_could_not_check(jobs, harness, calls, names_of):
    handle = await ordering(jobs, calls).enqueue()
    await jobs.signal(handle.id, "approval", "before the wait has named its type")
    await harness.advance(HOUR)
    await jobs.signal(handle.id, "approval", {"by": "nobody"})
    await harness.advance(HOUR)
    assert "a person must approve" in (await jobs.read.attempts(handle.id))[-1].text
    assert "acemq.job.wait.stalled" in names_of()
    await jobs.signal(handle.id, "approval", Approval("amy"))
    assert ((await harness.run(handle, MINUTE)).attempt, calls) == (1, ["reserve", Approval("amy")])


async def test_an_early_signal_does_not_arrive_as_text(jobs, harness, calls):
    deployed = [dict]

    @jobs.task("order")
    async def order(job: JobContext) -> None:
        calls.append(await job.wait_for("paid", deployed[-1]))

    handle = await order.enqueue()
    assert await jobs.signal(handle.id, "paid", {"amount": Decimal("12.50")})
    job = await harness.run(handle, HOUR)
    assert (job.state, job.attempt, calls) == ("dead", 1, [])
    assert "would arrive as text at a wait for dict; name the contents" in job.last_error
    deployed.append(dict[str, Decimal])
    await jobs.dead.requeue(handle.id, by="operator")
    assert ((await harness.run(handle, HOUR)).state, calls) == ("succeeded", [{"amount": Decimal("12.50")}])


async def test_a_signal_needs_an_unfinished_job_and_a_name(jobs, harness, calls):
    await harness.run(ended := await ordering(jobs, calls).enqueue(timeout=0))
    for job_id, name, kind, text in (
        (ended.id, "other", NotWaitingError, "has succeeded already"),
        ("unknown", "approval", NotWaitingError, "is not in the store"),
        (ended, "approval", JobRefusedError, "handle.id"),
        *((ended.id, name, JobRefusedError, "signal name") for name in ("", "x" * 101, "a\nb", None)),
    ):
        with pytest.raises(kind, match=text):
            await jobs.signal(job_id, name, True)
    with pytest.raises(CapabilityError, match=r"Use signal\(\)"):
        await jobs.signal_in(None, ended.id, "approval")


@pytest.mark.parametrize(
    ("wait", "text"),
    [
        (lambda job: job.step("pay", job.sleep, "nap", 1), "wait 'nap' is inside step 'pay'"),
        (lambda job: asyncio.gather(job.sleep("nap", 0), job.sleep("nap", 0)), "occurs twice"),
        (lambda job: job.sleep("", 1), "wait name ''"),
        (lambda job: job.sleep("nap", None), "duration=None"),
        (lambda job: job.sleep("nap", 4_000 * DAY), "ten years"),
        (lambda job: job.wait_for("approval", threading.Event), "cannot decode its signal"),
        (lambda job: job.sleep_sync("nap", 1), "would block the event loop"),
    ],
)
async def test_a_wrong_wait_is_fatal(jobs, harness, wait, text):
    @jobs.task("order")
    async def order(job: JobContext) -> None:
        await wait(job)

    job = await harness.run(await order.enqueue())
    assert (job.reason, text in job.last_error) == ("fatal", True), job.last_error


async def test_a_direct_call_cannot_wait(jobs, calls):
    with pytest.raises(ConfigurationError, match="needs a job"):
        await ordering(jobs, calls)()


# Stores


@pytest.mark.parametrize("kind", full_after(1, ["memory", *STORES]))
async def test_signals_that_race_with_the_wait_and_its_timeout_continue_the_job_once(request, kind):
    store = MemoryJobStore() if kind == "memory" else job_store(new_database(request, kind), create_schema=True)
    ends = []

    async def send(handle, delay, value):
        await asyncio.sleep(delay)
        with suppress(NotWaitingError):
            return value if await jobs.signal(handle.id, "approval", value) else None

    async def race(number):
        # Without a timeout, a lost wake-up would leave the job asleep.
        handle = await order.enqueue(0.05 if number % 2 else None)
        await until(lambda: number % 3 == 0 or handle.id in begun)
        first = [each for each in await asyncio.gather(*(send(handle, number / 400, n) for n in (1, 2))) if each]
        assert await end_of(handle) == ("succeeded", 1)
        assert [value for job_id, value in ends if job_id == handle.id] == (first or ["timeout"])

    async with Jobs(store) as jobs:
        begun = set()

        @jobs.task("order")
        async def order(job: JobContext, timeout: float | None) -> None:
            begun.add(job.id)
            try:
                ends.append((job.id, await job.wait_for("approval", int, timeout=timeout)))
            except TimeoutError:
                ends.append((job.id, "timeout"))

        async with jobs.work("default", concurrency=8, **times()):
            for first in range(4):
                await asyncio.gather(*map(race, range(first, 40, 4)))


@pytest.mark.parametrize("kind", full_after(1, ["memory", "sqlite", "redis"]))
async def test_a_signal_wakes_a_job_whose_due_time_was_edited(request, kind, calls):
    store = MemoryJobStore() if kind == "memory" else job_store(new_database(request, kind), create_schema=True)
    async with Jobs(store) as jobs:
        order = ordering(jobs, calls)
        await jobs.work("default", **times())
        job = await (handle := await suspended(await order.enqueue())).get()
        await jobs.edit(job.id, revision=job.revision, by="amy", run_at=job.created_at + DAY)
        await jobs.signal(job.id, "approval", Approval("amy"))
        assert await end_of(handle) == ("succeeded", 1)
        with pytest.raises(NotWaitingError) as refusal:
            await jobs.signal(job.id, "approval", Approval("amy"))
    assert refusal.value.is_repeat


@pytest.mark.parametrize("kind", ["postgresql", pytest.param("mariadb", marks=pytest.mark.full)])
async def test_a_signal_that_waits_for_its_uncommitted_twin_holds_up_no_other_job(request, kind, calls):
    engine = async_engine(url := new_database(request, kind))
    async with Jobs(job_store(url, create_schema=True)) as jobs:
        order = ordering(jobs, calls)
        await jobs.work("default", **times())
        handle = await suspended(await order.enqueue())
        async with engine.begin() as connection:
            await jobs.signal_in(connection, handle.id, "approval", Approval("amy"))
            twin = asyncio.create_task(jobs.signal(handle.id, "approval", Approval("amy")))
            other = await suspended(await order.enqueue())
            await jobs.signal(other.id, "approval", Approval("bob"))
            assert (await end_of(other), twin.done()) == (("succeeded", 1), False)
        assert (await twin, await end_of(handle)) == (False, ("succeeded", 1))
    await engine.dispose()


@pytest.mark.parametrize("kind", full_after(1, ["sqlite", "postgresql", "mariadb"]))
async def test_a_signal_in_a_transaction_counts_from_its_commit(request, kind, calls):
    url = new_database(request, kind)
    engine, plain = async_engine(url), sync_engine(url)
    async with Jobs(job_store(url, create_schema=True)) as jobs:
        order = ordering(jobs, calls)
        await jobs.work("default", **times())
        handle = await suspended(await order.enqueue())

        def send():
            with plain.begin() as connection:
                return jobs.signal_in_sync(connection, handle.id, "approval", Approval("bob"))

        async with engine.connect() as connection, connection.begin() as transaction:
            assert await jobs.signal_in(connection, handle.id, "approval", Approval("amy"))
            assert not await jobs.signal_in(connection, handle.id, "approval", Approval("amy"))
            await transaction.rollback()
        assert await asyncio.to_thread(send)
        assert await end_of(handle) == ("succeeded", 1)

        async with engine.begin() as connection:
            handle = await order.enqueue_in(connection)
            await jobs.signal_in(connection, handle.id, "approval", Approval("cy"))
        assert await end_of(handle) == ("succeeded", 1)
    await engine.dispose()
    plain.dispose()
    assert calls == ["reserve", Approval("bob"), "reserve", Approval("cy")]
