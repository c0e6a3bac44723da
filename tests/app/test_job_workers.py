"""`acemq jobs work`, and `acemq run` with an `App` that has only jobs: one process, one way to stop."""

import asyncio
import os
import signal
import urllib.request

import pytest

from acemq.cli.exit_codes import ExitCode
from acemq.jobs import Jobs
from tests.app.conftest import write
from tests.app.probing import answers, asked
from tests.services import free_ports
from tests.support.waiting import LIMIT_SECONDS, until

pytestmark = pytest.mark.full

PROGRAM = """
import asyncio, multiprocessing, os, signal, time
from datetime import timedelta
from acemq import App
from acemq.jobs import Jobs

jobs = Jobs(os.environ.get("STORE", "sqlite:///jobs.db"))
app = App()
app.work(jobs, "default")
if "OWN_HANDLER" in os.environ:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
if "SIGNAL_AT_EXIT" in os.environ:
    class Launcher:
        def __del__(self, kill=os.kill, write=os.write, pid=os.getpid()):
            write(1, b"a late signal\\n")
            kill(pid, 15)
    os.launcher = Launcher()

def wait():
    print("it runs", flush=True)
    while not os.access("go", os.F_OK):  # has no Python frame, so the innermost one is always this
        time.sleep(0.01)

jobs.task("plain")(wait)
jobs.task("hangs", timeout=timedelta(seconds=0.1))(wait)

@jobs.task("blocks")
async def blocks():
    wait()

@jobs.task("hides")
async def hides():
    await asyncio.to_thread(wait)

@jobs.task("waits")
async def waits():
    print("it runs", flush=True)
    await asyncio.Event().wait()

@jobs.task("forks")
def forks():
    codes = set()
    for _ in range(10):
        child = multiprocessing.get_context("fork").Process(target=time.sleep, args=(5,))
        child.start()
        child.terminate()
        child.join()
        codes.add(child.exitcode)
    print("children ended with", codes, flush=True)
"""

both = pytest.mark.parametrize("command", ["run", "jobs work"])


@pytest.fixture
def worker(start):
    write(start.folder, PROGRAM)

    def worker(command, *words, **environment):
        program = ("shop:app",) if command == "run" else ("shop:jobs", "default")
        return start(*program, *words, name=command, **environment)

    return worker


@pytest.fixture
async def enqueue(start):
    async with Jobs(f"sqlite:///{start.folder}/jobs.db") as jobs:
        tasks = {
            name: jobs.task(name)(lambda: None) for name in ("plain", "hangs", "blocks", "hides", "waits", "forks")
        }
        yield lambda name: tasks[name].enqueue()


@both
async def test_two_signals_end_a_process_whose_event_loop_is_blocked(worker, enqueue, command):
    await enqueue("blocks")
    process = worker(command, "--close-timeout=1h" if command == "run" else "--drain=1h")
    await process.shows("it runs")
    process.send(signal.SIGTERM)
    await process.shows("the event loop is blocked")
    code, _ = await process.ends_on_second(signal.SIGTERM)
    assert code == ExitCode.PARTLY, process.output
    assert "main thread is blocked in 'wait'" in process.output


async def test_further_signals_do_not_put_off_the_end(worker, enqueue):
    await enqueue("blocks")
    process = worker("jobs work")
    await process.shows("it runs")
    for _ in range(20):
        process.process.terminate()
        await asyncio.sleep(0.3)
    assert process.process.poll() == ExitCode.PARTLY, process.output


@pytest.mark.parametrize("processes", [1, pytest.param(2, marks=pytest.mark.full)])
async def test_one_stop_that_arrives_as_several_signals_cancels_no_job(start, worker, enqueue, processes):
    handle = await enqueue("hides")
    process = worker("jobs work", f"--processes={processes}", OWN_HANDLER="1")
    await until(lambda: "it runs" in process.output and process.output.count("acemq has started") == processes)
    for _ in range(2):  # from systemd, and from a launcher that passes its own on
        for pid in (*process.children, process.process.pid):
            os.kill(pid, signal.SIGTERM)
        await asyncio.sleep(0.05)
    await process.shows("stops, within 20 s")
    (start.folder / "go").touch()
    assert await process.ended() == ExitCode.DONE, process.output
    assert (await handle.get()).state == "succeeded"


async def test_a_repeated_signal_while_python_exits_does_not_change_the_exit_code(worker):
    process = worker("jobs work", SIGNAL_AT_EXIT="1")
    await process.shows("acemq has started")
    process.send(signal.SIGTERM)
    assert await process.ended() == ExitCode.DONE, process.output
    await process.shows("a late signal")


@both
async def test_a_second_signal_gives_jobs_back_which_only_jobs_work_counts_as_cut_off(worker, enqueue, command):
    handle = await enqueue("waits")
    process = worker(command)
    await process.shows("it runs")
    process.send(signal.SIGINT)
    await process.shows("stops, within")
    code, _ = await process.ends_on_second(signal.SIGINT)
    assert code == {"run": ExitCode.DONE, "jobs work": ExitCode.PARTLY}[command], process.output
    assert (await handle.get()).state == "pending"


async def test_a_thread_of_a_job_that_was_given_back_ends_with_the_drain(worker, enqueue):
    handle = await enqueue("hides")
    process = worker("jobs work", "--drain=3s")
    await process.shows("it runs")
    code, _ = await process.ends_on()
    assert code == ExitCode.PARTLY, process.output
    assert (await handle.get()).state == "pending"


async def test_a_job_ends_its_forked_children_and_its_worker_goes_on(worker, enqueue):
    await enqueue("forks")
    process = worker("jobs work", "--until-idle")
    assert await process.ended() == ExitCode.DONE, process.output
    assert "children ended with {-15}" in process.output


async def test_ten_hanging_threads_end_the_process_with_a_failure(worker, enqueue):
    for _ in range(10):
        await enqueue("hangs")
    process = worker("jobs work", "--drain=1s")
    assert await process.ended() == ExitCode.ATTENTION, process.output
    assert process.output.count("10 threads hang in hangs") == 1


async def test_ten_threads_that_a_drain_leaves_behind_are_no_failure(worker, enqueue):
    for _ in range(10):
        await enqueue("plain")
    process = worker("jobs work", "--drain=1s")
    await until(lambda: process.output.count("it runs") == 10)
    assert (await process.ends_on())[0] == ExitCode.PARTLY, process.output
    assert "threads hang" not in process.output


async def test_a_worker_for_jobs_has_health_and_metrics_and_connects_to_no_broker(start, worker, enqueue):
    pytest.importorskip("opentelemetry.exporter.prometheus")
    health, metrics, closed = free_ports(3)
    (start.folder / "go").touch()
    await enqueue("plain")
    worker("jobs work", f"--health-port={health}", f"--metrics-port={metrics}", url=f"amqp://127.0.0.1:{closed}")
    await until(answers(health, 200, 200, 200))
    assert [part["name"] for part in asked(health, "/health")[1]["parts"]] == ["jobs"]

    def counted():
        with urllib.request.urlopen(f"http://127.0.0.1:{metrics}/metrics", timeout=LIMIT_SECONDS) as answer:
            return b'outcome="succeeded"' in answer.read()

    await until(counted)


async def test_processes_that_are_idle_are_not_replaced(start, worker, enqueue):
    (start.folder / "go").touch()
    handle = await enqueue("plain")
    process = worker("jobs work", "--until-idle", "--processes=2")
    assert await process.ended() == ExitCode.DONE, process.output
    assert (process.output.count("acemq has started"), (await handle.get()).state) == (2, "succeeded")


async def test_a_changed_file_starts_a_worker_for_jobs_again(start, worker):
    pytest.importorskip("watchfiles")
    process = worker("jobs work", "--reload")
    await process.shows("acemq has started")
    write(start.folder, f"{PROGRAM}\nprint('second build', flush=True)\n")
    await process.shows("second build")
    assert (await process.ends_on())[0] == ExitCode.DONE, process.output


@both
async def test_each_command_has_its_exit_code_for_a_job_store_that_is_away(worker, command):
    (closed,) = free_ports(1)
    process = worker(command, STORE=f"postgresql://shop@127.0.0.1:{closed}/shop")
    assert await process.ended() == {"run": 1, "jobs work": 4}[command], process.output
    assert "Traceback" not in process.output


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
async def test_a_signal_during_the_import_interrupts_jobs_work(start, number):
    write(start.folder, "import time\nprint('importing', flush=True)\ntime.sleep(30)\n")
    process = start("shop:jobs", "default", name="jobs work")
    await process.shows("importing")
    assert (await process.ends_on(number))[0] == 130, process.output


async def test_an_app_outlives_a_worker_that_has_become_idle(start):
    write(start.folder, PROGRAM.replace('app.work(jobs, "default")', 'app.work(jobs, "default", until_idle=True)'))
    (health,) = free_ports(1)
    process = start("shop:app", f"--health-port={health}")
    await process.shows("acemq has started")
    await until(lambda: "the worker has stopped" in str(asked(health, "/ready")))
    assert (await process.ends_on())[0] == ExitCode.DONE, process.output
