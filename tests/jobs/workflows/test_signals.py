"""Signals as a queue, signals that nothing reads, and what programs and operators see of a workflow."""

from contextlib import suppress
from datetime import timedelta

import pytest

from acemq import JobRefusedError, NotWaitingError, RetryPolicy
from acemq.jobs import Failure, JobContext, JobIdempotency, JobStep
from acemq.jobs.values import Progress
from acemq.ops.attention.stalled_jobs import stalled_findings
from acemq.ops.facts import job_facts
from acemq.ops.jobs.jobs import details

HOUR, DAY = timedelta(hours=1), timedelta(days=1)


async def test_while_no_worker_runs_a_late_signal_is_refused_or_stays_for_the_next_wait(world, jobs, start):
    async def handler(job: JobContext) -> int:
        with suppress(TimeoutError):
            await job.wait_for("single", None, timeout=HOUR)
        for number in range(3):
            with suppress(TimeoutError):
                await job.wait_for(f"round {number}", None, signal="queued", timeout=HOUR)
                return number
        return -1

    handle = await start(handler)
    await world.advance(1)
    await world.clock.advance(DAY)
    with pytest.raises(NotWaitingError, match="timeout"):
        await jobs.signal(handle.id, "single")
    await world.advance(1)
    await world.clock.advance(DAY)
    assert await jobs.signal(handle.id, "queued")
    assert await world.result(handle) == 1


async def test_a_signal_that_nothing_reads_is_refused_or_reported(world, jobs, start):
    async def handler(job: JobContext):
        await job.wait_for("month 1", bool, signal="cancel")

    handle = await start(handler)
    await world.advance(1)
    with pytest.raises(NotWaitingError, match="send 'cancel'"):
        await jobs.signal(handle.id, "month 1", True)
    with pytest.raises(JobRefusedError, match="not of type bool"):
        await jobs.signal(handle.id, "cancel", "yes")
    await jobs.signal(handle.id, "cancle", True)
    assert [each.name for each in await jobs.read.waits(handle.id)] == ["month 1"]
    await jobs.signal(handle.id, "cancel", True, id="a")
    await world.advance(1)
    assert world.said("signal.unread") == ["the job has ended without reading 1 of its signals: 'cancle'"]
    for id in "ab":
        with pytest.raises(NotWaitingError) as refusal:
            await jobs.signal(handle.id, "cancel", True, id=id)
        assert refusal.value.is_repeat is (id == "a")


async def test_a_duplicate_sleeps_and_passes_its_signals_on(world, jobs):
    @jobs.task("order", idempotency=JobIdempotency(key=lambda: "k", retention=DAY), keep_result=DAY)
    async def order(job: JobContext) -> str:
        return await job.wait_for("approval", str)

    first, twin = await order.enqueue(), await order.enqueue()
    await world.advance(HOUR)
    assert (await twin.get()).fence < 60
    await jobs.signal(twin.id, "approval", "amy")
    assert [await world.result(first, 0), await world.result(twin), world.said("signal.unread")] == ["amy", "amy", []]


@pytest.mark.parametrize("signal", [None, "approval"])
async def test_a_requeue_renews_a_wait_whose_timeout_has_ended_the_job(world, jobs, start, signal):
    async def handler(job: JobContext) -> str:
        answer = await job.wait_for("approval", str, signal=signal, timeout=HOUR)
        await job.sleep("nap", HOUR)
        return answer

    handle = await start(handler)
    for hour in (1, 2):
        assert ((await world.run(handle)).error_type, world.clock.now().hour) == ("WaitTimeoutError", hour)
        await jobs.dead.requeue(handle.id, by="amy")
    assert await jobs.signal(handle.id, "approval", "amy")
    assert await world.result(handle) == "amy"


async def test_a_requeue_does_not_renew_a_timeout_on_which_the_handler_has_acted(world, jobs, start):
    async def handler(job: JobContext):
        try:
            await job.wait_for("approval", None, timeout=HOUR)
        except TimeoutError:
            await job.step("release", world.do, "release")
            raise

    await world.run(handle := await start(handler))
    await jobs.dead.requeue(handle.id, by="amy")
    assert (await world.run(handle, 0)).error_type == "WaitTimeoutError"


async def test_the_overview_names_a_renamed_wait_until_the_rollback(world, jobs, start):
    async def handler(job: JobContext):
        await job.wait_for(name, None)

    async def entries():
        await world.advance(200)
        return [(each.what, each.subject) for each in (await stalled_findings(world.link, world.clock.now())).entries]

    name, handle = "approval", await start(handler)
    assert await entries() == []
    await jobs.signal(handle.id, name := "decision")
    assert (await entries(), len((await jobs.audit.page()).rows)) == ([("stalled", handle.id)], 1)
    name = "approval"
    assert await entries() == []


async def test_the_overview_looks_past_the_stalled_jobs_that_were_repaired(world, jobs, monkeypatch):
    @jobs.task("t")
    async def handler(job: JobContext):
        await job.wait_for(name, None)

    monkeypatch.setattr("acemq.ops.attention.stalled_jobs.MAX_CHECKED_JOBS", 1)
    name = "approval"
    handles = [await handler.enqueue() for _ in range(3)]
    await world.advance(200)
    for each in handles:
        await jobs.signal(each.id, name := "decision")
        await world.advance(1)
    await jobs.cancel(handles[2].id, by="amy")
    found = await stalled_findings(world.link, world.clock.now())
    assert [each.subject for each in found.entries] == [handles[1].id]
    assert not found.is_whole  # The first job is beyond the limit, so it is not counted.
    name = "approval"
    await world.advance(200)
    found = await stalled_findings(world.link, world.clock.now())
    assert (found.entries, found.is_whole) == ((), False)


async def test_the_steps_the_waits_and_the_last_progress_can_be_read(world, jobs, start):
    async def handler(job: JobContext):
        for number in (9, 10):
            await job.step(f"item {number}", dict, cents=number)
        with suppress(ValueError):
            await job.step("mail", int, "a")
        job.progress(40, "packed")
        await job.wait_for_any("decision", {"yes": int, "no": str})

    handle = await start(handler)
    await world.advance(1)
    assert await jobs.read.steps(handle.id) == [
        JobStep("item 9", "done", {"cents": 9}),
        JobStep("item 10", "done", {"cents": 10}),
        JobStep("mail", "failed", error_type="ValueError"),
    ]
    assert await jobs.read.progress(handle.id) == Progress(40, "packed")
    facts = dict(job_facts(await details(jobs, handle.id)))
    assert [facts[name] for name in ("timeline", "waits for", "progress")] == [
        "2 steps done, 1 step failed, 1 wait open",
        "signal 'yes' or 'no' of type int or str in 'decision'",
        "40 % packed",
    ]


@pytest.mark.parametrize(
    ("wait", "text"),
    [
        (lambda job: job.wait_for("a", int, signal=["b", "c"]), "use wait_for_any()"),
        (lambda job: job.wait_for("a", int, signal=""), "signal name ''"),
        (lambda job: job.wait_for_any("a", ["b"]), "the type of each signal"),
        (lambda job: job.wait_for_any("a", {}), "the type of each signal"),
        (lambda job: job.wait_for_jobs("a", [job.id]), "a list of handles"),
    ],
)
async def test_a_wrong_wait_says_what_to_write(world, start, wait, text):
    async def handler(job: JobContext):
        await wait(job)

    job = await world.run(await start(handler))
    assert (job.reason, text in job.last_error) == ("fatal", True), job.last_error


async def test_a_timeout_that_the_task_calls_transient_uses_up_the_attempts(world, start):
    async def handler(job: JobContext):
        await job.wait_for("approval", None, timeout=1)

    handle = await start(handler, classify=lambda error: Failure.TRANSIENT, retry=RetryPolicy.fixed(3, 60))
    assert (await world.run(handle, HOUR)).reason == "transient"
