"""Recorded steps: a later attempt does not repeat them."""

import asyncio
import sys
import threading
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from uuid import UUID, uuid4

import pytest

from acemq import LeaseLostError
from acemq.jobs import JobContext, JobHandle, current_job
from tests.jobs.cluster import end_of, on
from tests.jobs.program import AT_ONCE, times
from tests.support.waiting import until

SECOND = timedelta(seconds=1)


@dataclass
class Receipt:
    amount: int


class Bank:
    """Notes the key of each call."""

    def __init__(self):
        self.keys = []

    def __call__(self, amount: int = 1) -> Receipt:
        self.keys.append(current_job().step_key)
        return Receipt(amount)

    async def charge(self, amount: int = 1) -> Receipt:
        await asyncio.sleep(0)
        return self(amount)

    @property
    def steps(self):
        return [key.partition("/")[2] for key in self.keys]


@pytest.fixture
def bank():
    return Bank()


async def run(jobs, handler):
    handle = await jobs.task("t", retry=AT_ONCE)(handler).enqueue()
    async with jobs.work("default", **times()):
        return await handle.wait(60 * SECOND)


async def test_a_retry_gets_the_results_of_finished_steps_with_their_types(jobs, bank):
    seen = []

    async def handler(job: JobContext):
        receipts = await asyncio.gather(
            job.step("a", bank.charge, 1), job.step("b", bank.charge, amount=2), job.step("plain", bank, 3)
        )
        seen.append([*receipts, await job.step("lambda", lambda: asyncio.sleep(0, job.attempt))])
        assert await job.step("thread", threading.get_ident) != threading.get_ident()
        assert await job.step("keywords", dict, name=1, call=2) == {"name": 1, "call": 2}
        await job.step("flaky", lambda: 1 / (job.attempt - 1))

    job = await run(jobs, handler)
    assert (job.state, seen) == ("succeeded", [[Receipt(1), Receipt(2), Receipt(3), 1]] * 2)
    assert sorted(bank.keys) == [f"{job.id}/{name}" for name in ("a", "b", "plain")]


async def test_a_plain_handler_records_steps_in_its_own_thread(jobs, bank):
    def handler(job: JobContext):
        assert job.step_sync("a", bank, 5) == Receipt(5)
        job.step_sync("flaky", lambda: 1 / (job.attempt - 1))
        assert job.step_sync("thread", threading.get_ident) == threading.get_ident()

    job = await run(jobs, handler)
    assert (job.state, job.fence, bank.steps) == ("succeeded", 2, ["a"])


async def test_a_failed_step_may_be_tried_again_in_the_same_run(jobs, bank):
    async def handler(job: JobContext):
        with suppress(ValueError):
            await job.step("a", int, "one")
        await job.step("a", bank)
        with pytest.raises(LookupError, match="no step runs here"):
            _ = job.step_key

    assert ((await run(jobs, handler)).state, bank.steps) == ("succeeded", ["a"])


async def test_a_direct_call_makes_each_step_without_the_store(sim, bank):
    @sim.jobs.task("async")
    async def first(job: JobContext):
        return await job.step("a", bank.charge), await job.step("b", bank)

    @sim.jobs.task("plain")
    def second(job: JobContext):
        return job.step_sync("c", bank)

    assert [*await first(), second()] == [Receipt(1)] * 3
    assert (bank.steps, sim.link.calls) == (["a", "b", "c"], {})


def makes_lock() -> asyncio.Lock:
    pytest.fail("the step has run")


def makes_unknown() -> Unknown:  # noqa: F821
    pytest.fail("the step has run")


@pytest.mark.parametrize(
    ("step", "text"),
    [
        (lambda job: job.step("x" * 128, int), "occurs twice in this run"),
        (lambda job: job.step("x" * 129, int), "must be a text of 1 to 128 characters"),
        (lambda job: job.step("", int), "must be a text of 1 to 128 characters"),
        (lambda job: job.step("\0", int), "has a NUL"),
        (lambda job: job.step("a", "text"), "step 'a' got a str; pass the function"),
        (lambda job: job.step("a", str, "x" * 999_988), "step 'a' has 1,000,001 bytes, and may have 1,000,000"),
        (lambda job: job.step("a", object), "step 'a' cannot be encoded"),
        (lambda job: job.step("a", makes_lock), "step 'a' cannot be recorded"),
        (lambda job: job.step("a", makes_unknown), "return annotation cannot be resolved"),
        (lambda job: job.step_sync("a", int), "would block the event loop"),
        (lambda job: job.step_sync("a", asyncio.sleep, 0), "step 'a' must be awaited"),
    ],
)
async def test_a_wrong_step_ends_the_job_without_a_retry(jobs, step, text):
    """JC-43."""

    async def handler(job: JobContext):
        await job.step("x" * 128, int)
        await step(job)

    job = await run(jobs, handler)
    assert (job.reason, job.attempt) == ("fatal", 1)
    assert text in job.last_error


async def test_all_attempts_together_have_at_most_1000_steps(jobs, bank):
    async def handler(job: JobContext):
        for number in range(600):
            await job.step(f"{job.attempt}-{number}", bank.charge)
        raise OSError("again")

    assert "at most 1,000 steps" in (await run(jobs, handler)).last_error
    assert len(bank.keys) == 1_000


@pytest.mark.parametrize("call", [sys.exit, lambda: next(iter(()))])
async def test_a_step_that_raises_what_stops_loops_fails_only_its_job(jobs, call):
    """JC-29."""

    async def handler(job: JobContext):
        await job.step("a", call)

    job = await run(jobs, handler)
    assert (job.reason, job.attempt) == ("transient", 3)


async def test_an_unreadable_step_is_not_repeated_after_its_annotation_is_corrected(jobs, bank):
    """JC-39."""

    def wrong() -> int:
        return bank()

    versions = iter((lambda: bank(), lambda: bank(), wrong, bank))

    @jobs.task("t")
    async def task(job: JobContext):
        assert await job.step("a", next(versions)) == Receipt(1)

    handle = await task.enqueue()
    await jobs.work("default", unreadable_after=0)
    for _ in range(3):
        assert await end_of(handle) == ("unreadable", 1)
        await jobs.dead.requeue(handle.id, by="amy")
    assert (await end_of(handle), bank.steps) == (("succeeded", 1), ["a"])


async def test_a_step_with_changed_data_is_refused_in_each_run_until_its_annotation_fits(jobs):
    def as_text() -> list[str]:
        return [b"\xff"]

    def as_bytes() -> list[bytes]:
        pytest.fail("the step has run again")

    versions, seen = iter((as_text, as_text, as_bytes)), []

    @jobs.task("t")
    async def task(job: JobContext):
        seen.append(await job.step("a", next(versions)))

    handle = await task.enqueue()
    await jobs.work("default", unreadable_after=0)
    for _ in range(2):
        assert await end_of(handle) == ("unreadable", 1)
        await jobs.dead.requeue(handle.id, by="amy")
    assert (await end_of(handle), seen) == (("succeeded", 1), [[b"\xff"]])


async def test_a_random_id_and_the_time_need_no_annotation(jobs):
    seen = []

    async def handler(job: JobContext):
        seen.append((await job.step("id", uuid4), await job.step("now", datetime.now, UTC)))
        raise OSError("again")

    await run(jobs, handler)
    assert seen == [seen[0]] * 3
    assert [type(each) for each in seen[0]] == [UUID, datetime]


async def test_a_step_enqueues_a_job_once_and_returns_its_handle(jobs):
    follow, seen = jobs.task("follow", queue="later")(lambda: None), []

    async def annotated() -> JobHandle[None]:
        return await follow.enqueue()

    async def handler(job: JobContext):
        for name, call in {"a": follow.enqueue, "b": lambda: follow.enqueue(), "c": annotated}.items():
            handle = await job.step(name, call)
            seen.append(((await handle.get()).id, handle.task, handle.queue, handle.was_new))
        raise OSError("again")

    await run(jobs, handler)
    assert seen == seen[:3] * 3
    assert {each[1:] for each in seen} == {("follow", "later", True)}
    assert (await jobs.read.count("active")).value == 3


async def enqueue_two_steps(sim, bank, **options):
    @sim.jobs.task("t", **options)
    async def task(job: JobContext):
        for name in "ab":
            with suppress(LeaseLostError):
                await job.step(name, bank.charge)

    return await task.enqueue()


async def test_a_step_waits_for_the_store_and_survives_a_lost_response(sim, bank):
    """JC-08, JC-11."""
    handle = await enqueue_two_steps(sim, bank)
    sim.link.refused.add("record_step")
    sim.link.lost_once.add("record_step")
    await sim.jobs.work("default")
    await sim.advance(30)
    assert bank.steps == ["a"]
    sim.link.refused.clear()
    await sim.advance(3)
    assert (await sim.state(handle), bank.steps, sim.link.calls["steps"]) == (("succeeded", 1), ["a", "b"], 0)


@pytest.mark.parametrize(("store_returns", "recorded"), [(True, ["a"]), (False, [])])
async def test_a_timeout_gives_the_record_of_a_finished_step_one_more_try(sim, bank, store_returns, recorded):
    handle = await enqueue_two_steps(sim, bank, timeout=2.2 * SECOND)
    sim.link.refused.add("record_step")
    await sim.jobs.work("default")
    await sim.advance(2.5)
    if store_returns:
        sim.link.refused.clear()
    await sim.advance(1)
    assert (await sim.state(handle), list(await sim.store.steps(handle.id))) == (("retrying", 1), recorded)


@pytest.mark.parametrize("is_async", [True, False])
async def test_a_job_that_times_out_while_the_record_of_a_step_hangs_is_retried(sim, bank, is_async):
    async def awaiting(job: JobContext):
        await job.step("a", bank.charge)

    def plain(job: JobContext):
        job.step_sync("a", bank)

    await sim.advance(60)
    handle = await sim.jobs.task("t", timeout=SECOND)(awaiting if is_async else plain).enqueue()
    sim.link.slow.add("record_step")
    worker = await sim.jobs.work("default", stop_grace=4 * SECOND)
    await until(lambda: sim.link.calls["record_step"])
    await sim.advance(4.5)
    await until(lambda: not worker.in_flight)
    assert await sim.state(handle) == ("retrying", 1)


async def test_a_run_that_has_lost_its_job_records_nothing_and_begins_no_step(sim, bank):
    """JC-06."""
    handle = await enqueue_two_steps(sim, bank)
    sim.link.refused.add("record_step")
    await sim.jobs.work("default")
    sim.link.refused.add("heartbeat")
    await sim.advance(90)
    await sim.store.recover(1)
    sim.link.refused.remove("record_step")
    await sim.advance(2)
    assert (await sim.state(handle), bank.steps, await sim.store.steps(handle.id)) == (("zombie", 1), ["a"], {})


@pytest.mark.parametrize("is_async", [True, False])
async def test_a_shutdown_records_the_step_in_a_thread_and_begins_no_other(jobs, bank, is_async):
    """JC-16."""
    running, go_on = [], threading.Event()

    def slow() -> Receipt:
        running.append(current_job())
        go_on.wait(60)
        return bank()

    async def awaiting(job: JobContext):
        await job.step("a", slow)
        await job.step("b", bank)

    def plain(job: JobContext):
        job.step_sync("a", slow)
        job.step_sync("b", bank)

    handle = await jobs.task("t")(awaiting if is_async else plain).enqueue()
    async with jobs.work("default", drain=60 * SECOND, stop_grace=59.99 * SECOND) as worker:
        await until(lambda: running)
        worker.stop()
        await until(lambda: running[0].cancelled)
        go_on.set()
    assert bank.steps == ["a"]
    await jobs.work("default")
    assert (await end_of(handle), bank.steps) == (("succeeded", 1), ["a", "b"])


async def test_threads_of_steps_that_hang_count_as_abandoned(sim):
    """JC-25."""
    go_on = threading.Event()

    @sim.jobs.task("t", timeout=SECOND)
    async def task(job: JobContext):
        await job.step("a", go_on.wait, 60)

    handles = await sim.jobs.enqueue_many([task.call()] * 10)
    worker = await sim.jobs.work("default")
    await sim.advance(7)
    fault = worker.health().detail
    go_on.set()
    assert "10 threads hang in t" in fault
    await until(lambda: worker.health().status == "up")
    assert {((await each.get()).abandoned, len(await sim.store.steps(each.id))) for each in handles} == {(True, 0)}


@on("sqlite")
async def test_a_step_after_finish_in_is_refused_and_waits_for_no_lock(cluster, bank):
    async def handler(job: JobContext):
        async with cluster.tasks.engine.begin() as connection:
            await job.step("finish", job.finish_in, connection)
            await job.step("late", bank)

    assert "step 'late' comes after finish_in()" in (await run(cluster.jobs, handler)).last_error
    assert bank.steps == []
