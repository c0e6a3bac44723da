"""Metrics and spans of jobs."""

import asyncio
import re
import threading
from contextvars import ContextVar
from datetime import timedelta
from pathlib import Path

import pytest
from opentelemetry.trace import SpanKind, StatusCode, get_current_span

from acemq import RetryPolicy
from acemq.jobs import Breaker, Dedupe, JobContext, JobIdempotency, Until, current_job
from tests.engine.telemetry.recorded import named, points
from tests.engine.telemetry.recorded import reader as reader
from tests.engine.telemetry.recorded import spans as spans
from tests.support.waiting import until

PAGE = Path(__file__).parents[3] / "docs" / "reference" / "metrics.md"


async def test_metrics_have_the_names_and_tags_of_the_manual(reader, sim):
    once = JobIdempotency(key=lambda: "k", retention=timedelta(days=1))

    @sim.jobs.task("fail", retry=RetryPolicy.none(), breaker=Breaker(failures=1), idempotency=once)
    async def fail():
        raise OSError

    @sim.jobs.task("hang")
    async def hang():
        try:
            await sim.sleep(500)
        finally:
            await sim.sleep(10)

    for task in (fail, fail, hang):
        await task.options(queue="x", dedupe=Dedupe("k", until=Until.DONE)).enqueue()
    sim.jobs.schedule("s", "1 0 * * * *", hang.call())
    await sim.jobs.work("x")
    await sim.program().work("y")
    await sim.advance(1)
    assert points(reader)["acemq.job.running"] == [({"queue": "x"}, 1), ({"queue": "y"}, 0)]
    sim.link.refused.add("*")
    await sim.advance(100)
    sim.link.refused.clear()
    await sim.advance(30)
    measured = points(reader)
    assert measured["acemq.job.tick.total"] == [({"schedule": "s", "outcome": "made"}, 1)]
    assert measured["acemq.job.dead.total"] == [
        ({"queue": "x", "task": "fail", "reason": "transient"}, 1),
        ({"queue": "x", "task": "hang", "reason": "zombie"}, 1),
    ]
    documented = dict(re.findall(r"^\| `(acemq\.job\.\S+)` \| (.+?) \|", PAGE.read_text(), re.MULTILINE))
    assert {name: ", ".join(values[0][0]) for name, values in measured.items()} == documented


async def test_a_cancellation_is_no_error_and_counts_only_if_it_ends_a_run(reader, sim):
    @sim.jobs.task("nap")
    async def nap():
        await sim.sleep(500)

    handles = await sim.jobs.enqueue_many([nap.call()] * 3)
    await sim.jobs.work("default", concurrency=1)
    await sim.advance(1)
    for each in reversed(handles):
        await sim.jobs.cancel(each.id, by="amy")
    await sim.advance(5)

    assert [each.level for each in sim.told if each.name == "acemq.job.dead"] == ["info"] * 3
    assert points(reader)["acemq.job.dead.total"] == [({"queue": "default", "task": "nap", "reason": "cancelled"}, 1)]


async def test_the_number_of_queues_in_tags_is_limited(reader, sim):
    take = sim.jobs.task("take")(lambda: None)
    await sim.jobs.enqueue_many(take.options(queue=f"q{number}").call() for number in range(105))
    assert points(reader)["acemq.job.enqueued.total"][100:] == [({"queue": "other", "task": "take"}, 5)]


async def test_a_child_job_has_the_trace_and_correlation_of_its_parent_and_nothing_else(spans, sim):
    """JC-45"""
    children = []

    @sim.jobs.task("child")
    async def child(job: JobContext):
        children.append((job.attempt, job.tags, job.headers["correlation-id"]))
        raise OSError("down")

    @sim.jobs.task("parent")
    async def parent():
        await child.enqueue()

    handle = await parent.options(tags=["a"]).enqueue()
    await sim.jobs.work("default")
    await sim.advance()
    assert children == [(1, (), handle.id)]
    for task, status in (("parent", StatusCode.UNSET), ("child", StatusCode.ERROR)):
        enqueue, run = named(spans, f"{task} enqueue"), named(spans, f"{task} run")
        assert (enqueue.kind, run.kind, run.status.status_code) == (SpanKind.PRODUCER, SpanKind.CONSUMER, status)
        assert run.links[0].context.span_id == enqueue.context.span_id
    assert named(spans, "child enqueue").parent.span_id == named(spans, "parent run").context.span_id


@pytest.mark.full
async def test_each_job_is_cut_at_the_limit_of_its_task_and_reported_under_its_own_queue(reader, sim):
    """JC-30"""

    async def hang():
        await sim.sleep(3_600)

    cases, handles = [("a", "x", 0.3), ("b", "y", 1), ("c", "x", None)], []
    for name, queue, seconds in cases:
        task = sim.jobs.task(name, timeout=seconds and timedelta(seconds=seconds), retry=RetryPolicy.none())(hang)
        handles.append(await task.options(queue=queue, priority=7).enqueue())
    await sim.jobs.work("x", "y")
    await sim.advance(901)
    dead = [each for each in sim.told if each.name == "acemq.job.dead"]
    for (name, queue, seconds), handle, told in zip(cases, handles, dead, strict=True):
        job = await handle.get()
        assert job.finished_at - job.started_at == timedelta(seconds=seconds or 900)
        assert (job.queue, job.priority, told.queue, f"task={name}" in told.message) == (queue, 7, queue, True)
        assert ({"queue": queue, "task": name, "reason": "timeout"}, 1) in points(reader)["acemq.job.dead.total"]


async def test_variables_spans_and_progress_of_fifty_runs_stay_apart(spans, sim):
    """JC-31"""
    variable, begun, released = ContextVar("number"), [], threading.Event()

    def mark(number):
        assert variable.get(None) is None
        variable.set(number)
        get_current_span().set_attribute("number", number)
        current_job().progress(number)
        begun.append(number)

    def check(number):
        assert variable.get() == get_current_span().attributes["number"] == current_job().arguments["number"] == number

    @sim.jobs.task("async")
    async def waits(number: int):
        mark(number)
        await sim.sleep(20)
        await asyncio.create_task(asyncio.to_thread(check, number))

    @sim.jobs.task("plain")
    def blocks(number: int):
        mark(number)
        released.wait(60)
        check(number)

    handles = await sim.jobs.enqueue_many((waits, blocks)[number % 2].call(number) for number in range(50))
    worker = await sim.jobs.work("default", concurrency=50)
    await until(lambda: len(begun) == 50)
    await sim.advance(15)
    assert [(await each.get()).progress for each in handles] == list(range(50))
    released.set()
    await sim.advance(5)
    await until(lambda: not worker.in_flight)
    assert {(await each.get()).progress for each in handles} == {100}
    assert {await sim.state(each) for each in handles} == {("succeeded", 1)}


async def test_the_fence_keeps_a_stale_run_out_of_a_ledger_and_its_success_is_a_conflict(reader, sim):
    """JC-06"""
    ledger, other = [], sim.program()

    async def book(job: JobContext):
        await sim.sleep(200 if job.attempt == 1 else 0)
        if all(fence <= job.fence for fence, _ in ledger):
            ledger.append((job.fence, job.attempt))

    task, _ = (jobs.task("book", retry_after_crash=True)(book) for jobs in (sim.jobs, other))
    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(1)
    sim.link.refused.add("*")
    await other.work("default")
    await sim.advance(200)
    sim.link.refused.clear()
    await sim.advance(10)
    assert (ledger, await sim.state(handle)) == ([(2, 2)], ("succeeded", 2))
    assert points(reader)["acemq.job.conflict.total"] == [({"step": "settle"}, 1)]
