"""The program around the jobs: its clock, its time zone, its event loops and its web server."""

import asyncio
import signal
import sys
import time
from datetime import UTC, datetime, timedelta, timezone

import pytest

from acemq import DbJobStore
from acemq.jobs import Jobs
from tests.app.conftest import Command
from tests.crash.process import ROOT
from tests.jobs.cluster import AheadClock, end_of, on, state_of
from tests.jobs.databases import DATABASES
from tests.jobs.program import times
from tests.support.waiting import until

WEB = """
import asyncio, contextlib, os, signal
from fastapi import FastAPI
import acemq

@contextlib.asynccontextmanager
async def lifespan(web):
    handler = signal.getsignal(signal.SIGTERM)
    async with acemq.connect("memory://") as mq:
        jobs, stopping = mq.jobs(acemq.DbJobStore(os.environ["JOBS"])), asyncio.Event()

        @jobs.task("once")
        async def once() -> None:
            print("the job runs", flush=True)
            await stopping.wait()
            await asyncio.sleep(0.1)

        await jobs.work("default")
        yield
        stopping.set()
    assert signal.getsignal(signal.SIGTERM) == handler

web = FastAPI(lifespan=lifespan)
"""


@pytest.mark.full
@on("sqlite")
async def test_a_worker_in_a_web_application_drains_with_it_and_leaves_its_signals_alone(cluster, tmp_path):
    """JC-18"""
    handle = await cluster.tasks.once.enqueue()
    (tmp_path / "web.py").write_text(WEB)
    command = [sys.executable, "-W", "always::ResourceWarning", "-m", "uvicorn", "web:web", "--port", "0"]
    with Command(command, tmp_path, tmp_path / "uvicorn", {"PYTHONPATH": str(ROOT), "JOBS": cluster.url}) as web:
        await until(lambda: "the job runs" in web.output and "Uvicorn running" in web.output, within=60)
        code, _ = await web.ends_on()

    assert code in (0, -signal.SIGTERM)
    assert "Application shutdown complete" in web.output
    assert [line for line in web.output.splitlines() if not line.startswith("INFO")] == ["the job runs"]
    assert await state_of(handle) == ("succeeded", 1)


@pytest.mark.full
@on("postgresql", "mariadb", "redis")
async def test_a_host_with_a_wrong_clock_starts_nothing_early_and_takes_no_live_job(cluster):
    """JC-13"""
    behind, ahead = [await cluster.program(clock=AheadClock(timedelta(hours=hours))) for hours in (-1, 1)]
    live = await behind.wait.enqueue()
    later = await behind.once.options(delay=timedelta(minutes=30)).enqueue()
    async with behind.jobs.work("default", **times()):
        await cluster.noted("began")
        async with ahead.jobs.work("default", **times(heartbeat=0.1, recovery_interval=0.1)):
            assert await end_of(await ahead.once.options(delay=timedelta(seconds=1)).enqueue()) == ("succeeded", 1)
        cluster.recorder.note("go")

    assert (await state_of(live), await state_of(later)) == (("succeeded", 1), ("pending", 0))


@on(*DATABASES, "redis")
async def test_a_due_time_is_the_same_instant_in_every_zone_of_the_process(cluster):
    """JC-44"""
    due = datetime.now(UTC) + timedelta(hours=1)
    cluster.callback(time.tzset)
    with pytest.MonkeyPatch.context() as patch:
        for zone in ("EST5EDT", "IST-5:30", "UTC"):
            patch.setenv("TZ", zone)
            time.tzset()
            for given in (due, due.astimezone(), due.astimezone(timezone(timedelta(hours=5.5)))):
                job = await (await cluster.tasks.once.options(run_at=given).enqueue()).get()
                assert (job.due_at, job.due_at.utcoffset(), job.view) == (due, timedelta(), "delayed")


def test_jobs_that_were_closed_work_in_another_event_loop(cluster_url):
    """JC-70"""
    jobs = Jobs(DbJobStore(cluster_url, create_schema=True))
    task = jobs.task("nothing")(lambda: None)

    async def main():
        async with jobs, jobs.work("default", **times()), jobs.work("default", **times()):
            return [await end_of(each) for each in await asyncio.gather(*(task.enqueue() for _ in range(3)))]

    for _ in range(2):
        with asyncio.Runner(loop_factory=asyncio.new_event_loop) as runner:
            assert runner.run(main()) == [("succeeded", 1)] * 3
