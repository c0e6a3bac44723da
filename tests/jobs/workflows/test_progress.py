"""The progress of a workflow does not go back with a replay, and a job keeps its last report."""

import asyncio

import pytest

from acemq import RetryPolicy
from acemq.jobs import JobContext, Jobs, current_job
from acemq.jobs.values import Progress

DAY = 86_400


async def translate(percent: int = 80) -> None:
    current_job().progress(percent, "page 8")


@pytest.mark.parametrize("takes_context", [True, False])
async def test_a_replay_does_not_repeat_earlier_reports(world, jobs, start, takes_context):
    async def document() -> None:
        job = current_job()
        job.progress(0, "queued")
        await job.step("translate", translate)
        await job.wait_for("approval", str)
        await job.sleep("embargo", DAY)

    async def with_context(job: JobContext) -> None:
        await document()

    handle = await start(with_context if takes_context else document)
    await world.advance(60)
    await jobs.signal(handle.id, "approval", "editor")
    await world.advance(60)
    assert [wait.name for wait in await jobs.read.waits(handle.id)] == ["embargo"]
    assert await jobs.read.progress(handle.id) == Progress(80, "page 8")


@pytest.mark.virtual_time
async def test_a_live_feed_never_goes_back_during_a_slow_replay():
    jobs = Jobs("memory://")

    @jobs.task("document")
    async def handler(job: JobContext) -> None:
        job.progress(10)
        await asyncio.sleep(3)
        await job.step("translate", translate)
        job.progress(85)
        await asyncio.sleep(3)
        await job.step("check", translate, 90)
        await job.sleep("pause", 5)
        await job.step("publish", asyncio.sleep, 3)
        await job.sleep("embargo", DAY)

    async with jobs, jobs.work("default"):
        handle, seen = await handler.enqueue(), []
        for _ in range(80):
            await asyncio.sleep(0.5)
            seen.append(getattr(await jobs.read.progress(handle.id), "percent", 0))
        assert [wait.name for wait in await jobs.read.waits(handle.id)] == ["embargo"]
    assert seen == sorted(seen)
    assert {10, 85, 90} <= set(seen)


async def test_the_next_phase_may_begin_lower(world, jobs, start):
    async def handler(job: JobContext) -> None:
        job.progress(90, "download")
        await job.sleep("scan", 60)
        job.progress(10, "upload")
        await job.sleep("cool down", 60)
        await job.wait_for("uploaded", None)

    handle = await start(handler)
    for seconds in (90, 60):
        await world.advance(seconds)
        assert await jobs.read.progress(handle.id) == Progress(10, "upload")


async def test_a_retry_keeps_a_report_that_came_after_the_last_wait(world, jobs, start):
    async def handler(job: JobContext) -> None:
        job.progress(40)
        await job.sleep("first", 1)
        job.progress(50)
        await job.step("recorded", int)
        if not failed:
            failed.append(True)
            raise ConnectionError
        await job.wait_for("second", None)

    failed = []
    handle = await start(handler, retry=RetryPolicy.fixed(2, 1))
    await world.advance(60)
    assert (failed, await jobs.read.progress(handle.id)) == ([True], Progress(50))


async def test_the_last_report_stays_after_the_success(world, jobs, start):
    async def handler(job: JobContext) -> None:
        job.progress(50, "waiting")
        await job.sleep("review", 60)
        job.progress(100, "approved")

    await world.result(handle := await start(handler))
    assert await jobs.read.progress(handle.id) == Progress(100, "approved")


@pytest.mark.virtual_time
async def test_a_retry_reports_the_work_that_it_repeats_before_and_between_recorded_steps():
    jobs = Jobs("memory://")

    @jobs.task("import", retry=RetryPolicy.fixed(2, 1))
    async def handler(job: JobContext) -> None:
        for percent in (10, 50):
            job.progress(percent + job.attempt)
            await asyncio.sleep(3)
            await job.step(f"part {percent}", asyncio.sleep, 0)
        if job.attempt == 1:
            raise ConnectionError

    async with jobs, jobs.work("default"):
        handle = await handler.enqueue()
        seen = [update.percent async for update in handle.watch()]
    assert {11, 51, 12, 52} <= set(seen)
