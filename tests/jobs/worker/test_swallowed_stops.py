"""A stop never looks like a success, also in handlers that catch `Exception`."""

import asyncio
import os
import signal
import sys
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import pytest
from uv import find_uv_bin

from acemq import Ack, Depends, JobStoppedError
from acemq.jobs import Failure, JobContext
from tests.jobs.newsletters import MAILS, SLOW_MAIL, program
from tests.support.waiting import until

AT_ONCE = {"drain": timedelta(seconds=20.001), "stop_grace": timedelta(seconds=20)}


def sent_in(folder):
    return set((folder / "sent").read_text().splitlines()) if (folder / "sent").exists() else set()


async def until_slow_mail(folder, handles):
    await until(lambda: sent_in(folder) >= {f"{each.id} {SLOW_MAIL}" for each in handles}, within=90)


async def check_all_sent(jobs, folder, handles):
    await jobs.run("default", until_idle=True)
    records = [await each.get() for each in handles]
    assert {(job.state, job.attempt) for job in records} == {("succeeded", 1)}
    for job in records:
        assert {run.outcome for run in await jobs.read.attempts(job.id)} == {"given_back"}
    assert sent_in(folder) == {f"{each.id} {mail}" for each in handles for mail in range(MAILS)}


async def test_except_exception_does_not_swallow_a_stop(tmp_path):
    jobs, tasks = program(tmp_path)
    async with jobs:
        handles = await jobs.enqueue_many([task.call() for task in tasks])
        async with jobs.work("default", **AT_ONCE):
            await until_slow_mail(tmp_path, handles)
        await check_all_sent(jobs, tmp_path, handles)


@pytest.mark.full
async def test_five_deploys_under_uv_run_leave_no_job_half_done_or_dead(tmp_path):
    launcher = (find_uv_bin(), "run", "--no-project", "--offline", "--python", sys.executable, "python", "-m", "acemq")
    command = (*launcher, "jobs", "work", "tests.jobs.newsletters:jobs", "default", "--drain", "5.1s")
    environment = os.environ | {"NEWSLETTERS": str(tmp_path), "UV_CACHE_DIR": str(tmp_path / "uv")}
    (jobs, tasks), handles = program(tmp_path), []
    async with jobs:
        for _ in range(5):
            handles += await jobs.enqueue_many([task.call() for task in tasks])
            worker = await asyncio.create_subprocess_exec(
                *command, cwd=Path(__file__).parents[3], env=environment, start_new_session=True
            )
            try:
                await until_slow_mail(tmp_path, handles)
                os.killpg(worker.pid, signal.SIGTERM)
                assert await worker.wait() == 0
            finally:
                if worker.returncode is None:
                    with suppress(ProcessLookupError):
                        os.killpg(worker.pid, signal.SIGKILL)
                    await worker.wait()
        await check_all_sent(jobs, tmp_path, handles)


async def stop_during(jobs, then, **options):
    """Return the record of a plain function that calls `then` once its worker has told it to stop."""
    began = []

    @jobs.task("export", **options)
    def export(job: JobContext) -> object:
        began.append(job)
        asyncio.run(until(lambda: job.cancelled))
        return then(job)

    handle = await export.enqueue()
    async with jobs.work("default", **AT_ONCE):
        await until(lambda: began)
    return await handle.get()


async def test_a_stop_is_not_classified(jobs):
    job = await stop_during(jobs, JobContext.raise_if_cancelled, classify=lambda error: Failure.FATAL)

    assert (job.state, job.attempt) == ("pending", 0)


async def test_a_task_that_sees_a_stop_and_returns_nothing_is_dead(jobs):
    job = await stop_during(jobs, lambda job: None)

    assert (job.state, job.reason) == ("dead", "fatal")
    assert "was 'shutdown', so it may be half done; to stop, call job.raise_if_cancelled()" in job.last_error


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("result", [None, "done"])
async def test_a_step_that_sees_a_stop_is_recorded_only_with_a_result(jobs, is_async, result):
    calls = []

    async def load(job):
        calls.append(job.attempt)
        while len(calls) == 1 and not job.cancelled:
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(0.01)
        return result

    @jobs.task("load")
    async def task(job: JobContext) -> str:
        await job.step("load", load if is_async else lambda job: asyncio.run(load(job)), job)
        return "loaded"

    handle = await task.enqueue()
    async with jobs.work("default"):
        await until(lambda: calls)
        await handle.cancel(by="amy")
        job = await handle.wait()
        if job.state == "dead":
            await jobs.dead.requeue(handle.id, by="amy", inspected=True)
            await handle.wait()

    assert len(calls) == (1 if result else 2)


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("looks", [False, True])
async def test_dependencies_commit_unless_the_task_has_seen_its_time_limit(jobs, is_async, looks):
    ends = []

    def session():
        try:
            yield
            ends.append("commit")
        except Exception:
            ends.append("rollback")
            raise

    async def load(job: JobContext, _: None = Depends(session)) -> None:
        with suppress(JobStoppedError):
            while not (looks and job.cancelled):
                if not looks:
                    job.raise_if_cancelled()
                with suppress(asyncio.CancelledError):
                    await asyncio.sleep(0.01)

    def load_sync(job: JobContext, _: None = Depends(session)) -> None:
        asyncio.run(load(job))

    handle = await jobs.task("load", timeout=0.5)(load if is_async else load_sync).enqueue()
    async with jobs.work("default"):
        job = await handle.wait()

    assert (job.state, ends) == (("dead", ["rollback"]) if looks else ("succeeded", ["commit"]))


@pytest.mark.parametrize("result", [Ack.accept(), 0], ids=repr)
async def test_another_return_after_a_stop_leaves_a_note_and_a_warning(jobs, told, result):
    job = await stop_during(jobs, lambda job: result)

    assert (job.state, job.note) == ("succeeded", "ended by itself after a request to stop with its worker")
    assert [(each.name, each.message_id) for each in told if each.level == "warning"] == [
        ("acemq.job.stop.ignored", job.id)
    ]


async def test_a_stop_while_steps_wait_for_the_store_is_not_swallowed(sim):
    @sim.jobs.task("mail", timeout=timedelta(seconds=3))
    def mail(job: JobContext) -> None:
        with suppress(Exception):
            job.step_sync("first", int)

    handle = await mail.enqueue()
    sim.link.refused.add("record_step")
    await sim.jobs.work("default")
    await until(lambda: sim.link.calls["record_step"])
    await sim.advance(4)
    await until(lambda: sim.said("retrying"))

    assert await sim.state(handle) == ("retrying", 1)
