"""`--max-jobs` and `--max-memory`: a process finishes its work and is replaced."""

import asyncio
import os
import re
import signal
from collections import Counter

import pytest
import typer

import acemq
from acemq import DbJobStore, Topology
from acemq.cli.exit_codes import ExitCode
from acemq.cli.run.arguments import size
from acemq.jobs import Jobs
from tests.app.conftest import Start, write
from tests.app.job_ends import ends_of
from tests.app.probing import asked
from tests.jobs.databases import DATABASES, new_database
from tests.services import free_ports
from tests.support.waiting import until

SHOP = """
import os, time
from datetime import timedelta
from acemq import App
from acemq.jobs import BlockingJobs, Jobs

while os.path.exists("no start"):
    time.sleep(0.05)

jobs = Jobs(os.environ.get("STORE", "sqlite:///jobs.db"))
app, plain, kept = App(close_timeout=timedelta(seconds=0.5)), BlockingJobs(jobs), []

@jobs.task("work")
def work(seconds: float, megabytes: int):
    kept.append(b"x" * megabytes * 2**20)
    time.sleep(seconds)
    os.write(1, f"done in {os.getpid()}\\n".encode())

@jobs.task("apart", process=True)
def apart(seconds: float, megabytes: int):
    work(seconds, megabytes)

@jobs.task("forward", process=True)
def forward(seconds: float, megabytes: int):
    plain.enqueue(apart, seconds, megabytes)

@app.consume("orders", float)
def handle(message):
    assert message.attempt == 1
    work(message.payload, 0)
"""


@pytest.fixture
async def jobs(start: Start):
    write(start.folder, SHOP)
    async with Jobs(f"sqlite:///{start.folder}/jobs.db") as jobs:
        yield jobs


async def enqueue(jobs, *calls, task="work"):
    def work(seconds: float, megabytes: int): ...

    declared = jobs.task(task)(work)
    return await jobs.enqueue_many([declared.call(*each) for each in calls])


def work(start, *words, **environment):
    return start("shop:jobs", "default", *words, name="jobs work", **environment)


def runs_by_process(worker):
    return list(Counter(re.findall(r"done in (\d+)", worker.output)).values())


@pytest.mark.parametrize(
    ("text", "expected"),
    [("512MB", 512 * 10**6), ("1.5GiB", 3 * 2**29), ("512m", 2**29), ("512Mi", 2**29), ("2 gb", 2 * 10**9)],
)
def test_a_size_is_read_as_people_write_it(text, expected):
    assert size(text) == expected


@pytest.mark.parametrize("text", ["512", "0MB", "-1GB", "MB", "1,5GB", "1e999MB", "5 apples"])
def test_a_size_without_a_clear_meaning_is_refused(text):
    with pytest.raises(typer.BadParameter, match="write 512MB"):
        size(text)


@pytest.mark.full
async def test_one_process_takes_exactly_max_jobs_and_lets_a_job_outlast_the_drain(start, jobs):
    handles = await enqueue(jobs, (1, 0), (0, 0), (0, 0))
    worker = work(start, "--max-jobs=2", "--drain=0.2s", "--until-idle")
    assert await worker.ended(within=60) == ExitCode.DONE, worker.output
    assert runs_by_process(worker) == [2, 1]
    assert await ends_of(handles) == {("succeeded", 1)}
    assert "has reached --max-jobs=2, and is replaced" in worker.output


@pytest.mark.full
async def test_a_process_that_leaks_is_replaced_while_its_ports_answer(start, jobs):
    health, metrics = free_ports(2)
    words = ("--max-memory=250MiB", "--concurrency=1", f"--health-port={health}", f"--metrics-port={metrics}")
    worker = work(start, *words)
    await until(lambda: asked(health, "/ready")[0] == 200)
    handles, statuses = await enqueue(jobs, *[(0.3, 100)] * 5), set()

    def all_done():
        statuses.update(asked(health, path)[0] for path in ("/live", "/ready", "/health"))
        return sum(runs_by_process(worker)) == 5

    await until(all_done, within=90)
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
    assert statuses == {200}
    assert max(runs_by_process(worker)) == 2
    assert await ends_of(handles) == {("succeeded", 1)}


@pytest.mark.full
async def test_a_child_above_the_limit_is_replaced_alone(start, jobs):
    await enqueue(jobs, (0, 200), (0, 0), (0, 0), task="apart")
    worker = work(start, "--max-memory=200MiB", "--concurrency=1", "--until-idle")
    assert await worker.ended(within=60) == ExitCode.DONE, worker.output
    assert runs_by_process(worker) == [1, 2]
    assert worker.output.count("has started") == 1


@pytest.mark.full
@pytest.mark.parametrize("task", ["work", "apart"])
async def test_a_limit_that_a_new_process_exceeds_is_raised_with_a_warning(start, jobs, task):
    await enqueue(jobs, *[(0.2, 0)] * 5, task=task)
    worker = work(start, "--max-memory=1MB", "--concurrency=1", "--until-idle")
    assert await worker.ended(within=60) == ExitCode.DONE, worker.output
    assert runs_by_process(worker) == [5]
    assert "--max-memory is too low" in worker.output


@pytest.mark.full
async def test_several_processes_are_replaced_one_after_the_other(start, jobs):
    worker = work(start, "--max-jobs=1", "--processes=3", "--concurrency=1")
    await until(lambda: worker.output.count("has started") == 3)
    handles = await enqueue(jobs, *[(0.5, 0)] * 12)
    await until(lambda: sum(runs_by_process(worker)) == 12 and worker.output.count("has started") >= 6, within=90)
    events = re.findall("has reached|has started", worker.output)
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
    assert events[3:9] == ["has reached", "has started"] * 3
    assert await ends_of(handles) == {("succeeded", 1)}


@pytest.mark.full
async def test_messages_count_and_a_handler_outlasts_the_close_timeout(start, jobs):
    url = f"sqlite:///{start.folder}/broker.db"
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("orders"))
        await mq.send_many("orders", [2.0, 0.0, 0.0])
        worker = start("shop:app", "--max-jobs", "2", url=url)
        await until(lambda: worker.output.count("has started") == 2)
        await mq.send("orders", 0.0)
        await until(lambda: runs_by_process(worker) == [3, 1])
        assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
    assert "cut off" not in worker.output.replace("0 handlers cut off", "")


@pytest.mark.full
async def test_a_signal_ends_the_wait_of_a_replacement_for_a_long_job(start, jobs):
    (handle,) = await enqueue(jobs, (600, 0), task="apart")
    worker = work(start, "--max-jobs=1", "--drain=2s")
    await worker.shows("has reached")
    await asyncio.sleep(3)  # longer than the drain
    assert await ends_of([handle]) == {("running", 1)}
    assert (await worker.ends_on(signal.SIGTERM))[0] == ExitCode.DONE, worker.output
    assert await ends_of([handle]) == {("pending", 0)}


@pytest.mark.full
@pytest.mark.parametrize("store", [*DATABASES, "redis"])
async def test_children_enqueue_into_the_store_of_a_worker_that_is_replaced(start, store, request):
    url = request.getfixturevalue("redis_url") if store == "redis" else new_database(request, store)
    write(start.folder, SHOP)
    async with Jobs(url if store == "redis" else DbJobStore(url, create_schema=True)) as jobs:
        handles = await enqueue(jobs, *[(0, 0)] * 3, task="forward")
        worker = work(start, "--max-jobs=4", "--concurrency=1", "--until-idle", STORE=url)
        assert await worker.ended(within=120) == ExitCode.DONE, worker.output
        assert await ends_of(handles) == {("succeeded", 1)}
    assert runs_by_process(worker) == [1, 2]
    assert "Traceback" not in worker.output


@pytest.mark.full
@pytest.mark.parametrize("option", ["--processes=2", "--max-jobs=1"])
async def test_a_parent_is_not_ready_while_the_store_of_its_processes_is_away(start, start_redis, option):
    (port,), server = free_ports(1), start_redis()
    write(start.folder, SHOP)
    async with Jobs(server.url) as jobs:
        await enqueue(jobs, (600, 0))
    worker = work(start, option, f"--health-port={port}", STORE=server.url)
    await worker.shows("has reached" if "max" in option else "has started", within=60)
    await until(lambda: asked(port, "/ready")[0] == 200, within=60)
    server.kill()
    await until(lambda: asked(port, "/ready")[0] == asked(port, "/health")[0] == 503, within=40)
    assert asked(port, "/live")[0] == 200
    server.start()
    await until(lambda: asked(port, "/ready")[0] == 200, within=60)


@pytest.mark.full
async def test_a_successor_that_never_starts_does_not_count_as_ready_for_ever(start, jobs):
    (port,) = free_ports(1)
    write(start.folder, "from acemq.cli.run import processes\nprocesses.STAGGER_SECONDS = 1", "sitecustomize.py")
    path = os.pathsep.join([str(start.folder), *os.environ.get("PYTHONPATH", "").split(os.pathsep)])
    worker = work(start, "--max-jobs=1", f"--health-port={port}", PYTHONPATH=path)
    await until(lambda: asked(port, "/ready")[0] == 200, within=60)
    (start.folder / "no start").touch()
    await enqueue(jobs, (0, 0))
    await until(lambda: asked(port, "/ready")[0] == asked(port, "/health")[0] == 503, within=30)
    (start.folder / "no start").unlink()
    await until(lambda: asked(port, "/ready")[0] == 200, within=60)
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
