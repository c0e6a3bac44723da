"""The recipes for jobs hold what their page says, with the real Sentry SDK, structlog and stores."""

import json
import os
import runpy
import subprocess
import sys
from datetime import timedelta

import pytest
import yaml

from acemq import MovableClock
from acemq.jobs import JobContext, Jobs
from tests.docs.job_recipes import HOUR, RECIPES, ROOT, lose_a_job
from tests.jobs.databases import async_engine, execute, job_store
from tests.support.waiting import until_async


@pytest.mark.full
def test_each_death_is_one_event_in_sentry_and_one_line_of_the_log():
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SENTRY")}
    command = [sys.executable, "-m", "tests.docs.sentry_program"]  # Sentry patches its whole process
    done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=50)
    assert done.returncode == 0, done.stderr
    ids, events = json.loads(done.stdout)

    groups = {ids[event["tags"]["job"]]: event["fingerprint"] for event in events}
    assert len(events) == len(groups)
    assert groups == {
        "first": ["charge", "KeyError"],
        "second": ["charge", "KeyError"],
        "other error": ["charge", "ValueError"],
        "dependant": ["ship", "dependency"],
        "expired": ["ship", "expired"],
        "lost": ["ship", "zombie"],
    }
    failed = next(event for event in events if ids[event["tags"]["job"]] == "first")
    assert failed["exception"]["values"][0]["stacktrace"]["frames"][-1]["function"] == "charge"
    assert "4111" * 4 not in done.stdout + done.stderr

    lines = [json.loads(line) for line in done.stderr.splitlines()]
    assert sorted(ids[line["job"]] for line in lines if line["level"] == "error") == sorted(groups)
    of_handlers = [(ids[line["job"]], line["task"]) for line in lines if line["event"] == "charging"]
    assert sorted(of_handlers) == sorted([(name, "charge") for name in ("first", "second", "other error")] * 2)


@pytest.fixture(params=["postgres_url", "redis_url"])
def url(request):
    return request.getfixturevalue(request.param)


def keda_query(url):
    (trigger,) = yaml.safe_load((RECIPES / "keda.yaml").read_text())["spec"]["triggers"]
    return execute(url, trigger["metadata"]["query"])[0]


@pytest.mark.full
async def test_the_backlog_counts_the_jobs_that_need_a_worker(url):
    endpoint = runpy.run_path(str(RECIPES / "backlog.py"))["backlog"]

    async def backlog():
        return (await endpoint(jobs))["backlog"] if url.startswith("redis") else keda_query(url)

    async with Jobs(job_store(url, create_schema=True)) as jobs:
        task = jobs.task("t")(lambda: None)
        assert await backlog() == 0
        await task.options(queue="other").enqueue()
        delayed = await task.options(delay=HOUR).enqueue()
        await task.options(after=[delayed]).enqueue()
        assert await backlog() == 0
        await delayed.cancel()
        await jobs.enqueue_many([task.call(), task.call(), *[task.options(lock="l").call()] * 5])
        assert await backlog() == 3
        await lose_a_job(jobs.store, "t")
        await jobs.queues.pause("default", by="amy")
        assert await backlog() == 1
        await jobs.queues.resume("default", by="amy")
        await jobs.store.recover(10)
        async with jobs.work("default"):
            await (await task.options(lock="l").enqueue()).wait(HOUR)
        assert await backlog() == 0


async def test_a_job_with_a_lock_from_a_callers_transaction_wakes_a_worker(postgres_url):
    engine = async_engine(postgres_url)
    async with Jobs(job_store(engine, create_schema=True)) as jobs, engine.begin() as connection:
        await jobs.task("t")(lambda: None).options(lock="l").enqueue_in(connection)
    await engine.dispose()
    assert keda_query(postgres_url) == 1


async def test_a_worker_on_a_queue_without_jobs_ticks_the_schedules_of_the_others(tmp_path):
    clock = MovableClock()
    async with Jobs(job_store(f"sqlite:///{tmp_path / 'jobs.db'}", clock), clock=clock) as jobs:
        jobs.schedule("s", "@every 1s", jobs.task("t")(lambda: None).call())

        async def has_a_job():
            await clock.advance(timedelta(seconds=0.1))
            return any(queue.name == "default" and queue.pending for queue in await jobs.queues.all())

        async with jobs.work("idle"):
            await until_async(has_a_job)


@pytest.mark.full
async def test_suspended_jobs_are_no_backlog(url):
    endpoint = runpy.run_path(str(RECIPES / "backlog.py"))["backlog"]

    async def backlog():
        return (await endpoint(jobs))["backlog"] if url.startswith("redis") else keda_query(url)

    async def approve(job: JobContext) -> None:
        await job.wait_for("approval", bool)

    async with Jobs(job_store(url, create_schema=True)) as jobs:
        handles = await jobs.enqueue_many([jobs.task("t")(approve).call()] * 100)
        await jobs.run("default", until_idle=True)
        assert await backlog() == 0
        await jobs.signal(handles[0].id, "approval", True)
        assert 0 < await backlog() < 100
