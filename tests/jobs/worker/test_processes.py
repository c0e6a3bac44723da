"""Tasks with `process=True`, in real child processes."""

import asyncio
import logging
import os
import signal
import subprocess
import sys
import traceback
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

from acemq import ChildDiedError, MemoryJobStore, RetryPolicy, TaskDefinitionError
from acemq.core.clock import MovableClock
from acemq.engine.telemetry import LogContext
from acemq.jobs import Jobs
from acemq.jobs.worker.children import pool
from acemq.testing import JobsHarness
from tests.jobs import child_tasks
from tests.jobs.worker.children import (
    HOUR,
    MOMENT,
    all_gone,
    ended,
    failures,
    in_child,
    own_children,
    result_of,
)
from tests.support.processes import is_running
from tests.support.waiting import until, until_async

ROOT = Path(__file__).parents[3]


async def pids_in(note):
    await until(note.exists)
    return [int(word) for word in note.read_text().split()]


async def test_a_value_that_acemq_refuses_in_a_child_is_not_retried(jobs):
    passing_on = in_child(jobs, child_tasks.pass_on_numbered_keys, retry=RetryPolicy.fixed(3, MOMENT))
    async with jobs.work("default"):
        job = await ended(await passing_on.enqueue())
    assert (job.reason, job.error_type) == ("fatal", "ChangedArgumentError")


async def test_a_child_is_used_again_has_the_facts_of_its_job_and_ends_with_the_worker(jobs):
    pid, echo = in_child(jobs, child_tasks.pid), in_child(jobs, child_tasks.echo)
    facts = in_child(jobs, child_tasks.facts, retry=RetryPolicy.fixed(3, HOUR), timeout=HOUR)
    async with jobs.work("default"):
        child = await result_of(pid)
        assert child != os.getpid()
        assert await result_of(echo, "x" * 60_000) == "x" * 60_000
        first = await echo.enqueue("hello")
        handle = await facts.options(after=[first], headers={"tenant": "acme"}, timeout=2 * HOUR).enqueue(3)
        job, found = await ended(handle), await handle.result()
        assert await result_of(pid) == child
    assert found == {
        "id": handle.id,
        "attempt": [1, 3],
        "arguments": {"size": 3},
        "headers": {**job.headers, "tenant": "acme"},
        "results": {first.id: "hello"},
        "has_lease": True,
        "seconds": pytest.approx(7200, abs=60),
    }
    assert not is_running(child)


async def test_exceptions_keep_class_attributes_cause_and_traceback(jobs, told):
    fail = in_child(jobs, child_tasks.fail, keep_result=None)
    async with jobs.work("default") as worker:
        hows = ("declined", "local", "group", "file", "exit")
        declined_job, *_ = [await ended(await fail.enqueue(how)) for how in hows]
        rejected = await ended(await fail.enqueue("reject"))
        snoozed = await fail.enqueue("snooze")
        await until(lambda: worker.jobs_taken == len(hows) + 2)
    declined, local, group, file, exit = failures(told)

    assert (type(declined), str(declined), declined.code) == (child_tasks.Declined, "card 4242 is declined", 51)
    assert repr(declined.__cause__) == "KeyError('card')"
    last = traceback.extract_tb(declined.__traceback__)[-1]
    assert (last.name, last.line) == ("charge", 'raise Declined("4242", code=51) from missing')
    assert "in charge" in (await jobs.read.attempts(declined_job.id))[0].traceback
    assert isinstance(local, LookupError)
    assert (type(local).__name__, str(local)) == ("Local", "not here")
    assert "cannot be sent between processes" in local.__notes__[0]
    assert [type(each) for each in group.exceptions] == [ValueError, child_tasks.Declined]
    assert (type(file), file.errno, file.filename) == (FileNotFoundError, 2, "/no/such/file")
    assert str(exit) == "SystemExit raised in a child process: 2"
    job = await snoozed.get()
    assert (job.state, job.attempt, job.due_at - job.created_at >= HOUR) == ("pending", 0, True)
    assert rejected.reason == "rejected"
    assert "card 7 is declined" in rejected.last_error


async def test_what_a_child_cannot_do_is_refused_with_the_reason_and_the_worker_goes_on(jobs):
    fail, pid = in_child(jobs, child_tasks.fail, keep_result=None), in_child(jobs, child_tasks.pid)
    takes, returns = in_child(jobs, child_tasks.takes_a_lock), in_child(jobs, child_tasks.returns_a_lock)
    unsendable = jobs.task("unsendable", process=True)(partial(lambda: None))
    refusals = {
        "cannot record steps": fail.call("step"),
        "cannot record the end of its job": fail.call("finish_in"),
        "the arguments of task 'takes_a_lock' cannot be sent": takes.call(child_tasks.Locked("door")),
        "the result of task 'returns_a_lock' cannot be sent": returns.call(),
        "define its function at the top level": unsendable.call(),
    }
    async with jobs.work("default"):
        child = await result_of(pid)
        for text, call in refusals.items():
            job = await ended(*await jobs.enqueue_many([call]))
            assert job.reason == "fatal"
            assert text in job.last_error
        assert await result_of(pid) == child


def test_a_function_that_no_child_can_run_is_refused_at_its_definition():
    jobs = Jobs(MemoryJobStore())

    def local(): ...

    with pytest.raises(TaskDefinitionError, match="at the top level of a module"):
        in_child(jobs, local)
    with pytest.raises(TaskDefinitionError, match="write `def`, not `async def`"):
        in_child(jobs, ended)


async def test_log_lines_reach_the_handlers_of_the_worker_with_their_job(jobs, caplog):
    caplog.set_level(logging.INFO, "shop")
    caplog.handler.addFilter(context := LogContext())
    talk = in_child(jobs, child_tasks.talk)
    async with jobs.work("default"):
        job = await ended(await talk.enqueue())
    caplog.handler.removeFilter(context)
    order, money = (each for each in caplog.records if each.name == "shop")
    assert (order.msg, order.getMessage(), order.items) == ("order %d of %s", "order 7 of Ada", [1, 2])
    assert (order.message_id, order.task, order.funcName) == (job.id, "talk", "talk")
    assert money.getMessage() == "no money in PosixPath('till')"
    assert money.exc_info[0] is child_tasks.Declined


async def test_the_time_limit_kills_child_and_grandchild_and_does_not_count_the_start(tmp_path):
    clock = MovableClock(datetime(2027, 1, 1, tzinfo=UTC))
    async with Jobs(MemoryJobStore(clock=clock), clock=clock) as jobs:
        spin = in_child(jobs, child_tasks.spin, timeout=timedelta(seconds=2), retry=RetryPolicy.fixed(2, HOUR))
        handle = await spin.enqueue(str(tmp_path / "pids"), with_grandchild=True)
        async with jobs.work("default") as worker:
            await until(lambda: worker.running)
            await clock.advance(timedelta(seconds=3))
            pids = await pids_in(tmp_path / "pids")
            await clock.advance(timedelta(seconds=1))
            assert all(map(is_running, pids))
            await clock.advance(timedelta(seconds=1))
            await all_gone(pids)
        job = await handle.get()
    assert (job.state, job.attempt) == ("pending", 1)
    assert "timed out after 2 s" in job.last_error


@pytest.mark.full
async def test_a_cancel_kills_one_child_and_the_end_of_the_drain_the_other(jobs, tmp_path):
    spin = in_child(jobs, child_tasks.spin, retry_after_crash=True)
    cancelled, interrupted = [await spin.enqueue(str(tmp_path / name)) for name in "ab"]
    worker = await jobs.work("default", drain=timedelta(seconds=5), stop_grace=timedelta(seconds=4.9))
    (first,), (second,) = await pids_in(tmp_path / "a"), await pids_in(tmp_path / "b")
    await jobs.cancel(cancelled.id, by="ada")
    assert (await ended(cancelled)).reason == "cancelled"
    assert (is_running(first), is_running(second)) == (False, True)
    drained = await worker.close()
    job = await interrupted.get()
    assert (drained.is_clean, job.state, job.attempt, is_running(second)) == (True, "pending", 0, False)


@pytest.mark.parametrize(
    ("how", "facts", "text"),
    [
        ("segfault beside a fork", ("SIGSEGV", -11), "was killed by SIGSEGV"),
        pytest.param("kill", ("SIGKILL", -9), "when memory runs out", marks=pytest.mark.full),
        pytest.param("exit", (None, 3), "has exited with code 3", marks=pytest.mark.full),
    ],
)
async def test_a_crash_fails_its_job_alone_and_names_the_signal(jobs, told, tmp_path, how, facts, text):
    die = in_child(jobs, child_tasks.die, retry=RetryPolicy.fixed(2, MOMENT))
    wait_for = in_child(jobs, child_tasks.wait_for)
    async with jobs.work("default"):
        beside = await wait_for.enqueue(str(tmp_path / "go"))
        crashed = await ended(await die.enqueue(how))
        (tmp_path / "go").touch()
        beside = await ended(beside)
    (error,) = failures(told)
    assert (type(error), error.signal, error.exit_code) == (ChildDiedError, *facts)
    assert (crashed.reason, crashed.attempt) == ("fatal", 1)
    assert text in crashed.last_error
    assert (beside.state, beside.attempt) == ("succeeded", 1)


@pytest.mark.full
async def test_a_job_runs_again_after_a_crash_if_its_task_allows_that(jobs):
    die = in_child(jobs, child_tasks.die, retry=RetryPolicy.fixed(2, MOMENT), retry_after_crash=True)
    async with jobs.work("default"):
        crashed = await ended(await die.enqueue("kill"))
    assert (crashed.reason, crashed.attempt) == ("transient", 2)


@pytest.mark.full
async def test_the_span_of_a_run_is_the_current_one_in_its_child(monkeypatch):
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    monkeypatch.setattr(trace, "get_tracer_provider", lambda: provider)
    async with Jobs(MemoryJobStore()) as jobs:
        span_id = in_child(jobs, child_tasks.span_id)
        async with jobs.work("default"):
            seen = [await result_of(span_id), await result_of(span_id)]
    runs = [span for span in exporter.get_finished_spans() if span.name == "span_id run"]
    assert seen == [f"{span.context.span_id:x}" for span in runs]


async def test_a_child_reports_progress_and_ignores_stop_signals_but_its_own_processes_do_not(jobs, tmp_path):
    pid, wait_for = in_child(jobs, child_tasks.pid), in_child(jobs, child_tasks.wait_for)
    end_own = in_child(jobs, child_tasks.end_own_processes)
    async with jobs.work("default", heartbeat=timedelta(seconds=0.1)):
        child = await result_of(pid)
        handle = await wait_for.enqueue(str(tmp_path / "go"))

        async def is_half_done():
            return (await handle.get()).progress == 50

        await until_async(is_half_done)
        os.kill(child, signal.SIGTERM)
        os.kill(child, signal.SIGINT)
        (tmp_path / "go").touch()
        assert (await ended(handle)).state == "succeeded"
        assert await result_of(end_own) == [-signal.SIGTERM, -signal.SIGTERM]


@pytest.mark.full
async def test_a_stop_signal_during_the_start_of_a_child_does_not_end_it(jobs):
    before = own_children()
    handle = await in_child(jobs, child_tasks.pid).enqueue()
    async with jobs.work("default"):
        await until(lambda: own_children() - before)
        (child,) = own_children() - before
        os.kill(child, signal.SIGTERM)
        assert await handle.result() == child


@pytest.mark.full
async def test_a_child_that_leaks_is_replaced_but_keeps_what_its_first_job_loads(jobs, monkeypatch):
    monkeypatch.setattr(pool, "MAX_GROWTH_BYTES", 15 * 2**20)
    leak = in_child(jobs, child_tasks.leak)
    async with jobs.work("default"):
        *before, after = [await result_of(leak, megabytes) for megabytes in (30, 10, 10, 0)]
        assert before == [before[0]] * 3
        assert after != before[0]
        await all_gone(before)


@pytest.mark.full
async def test_a_child_that_dies_or_rests_between_jobs_costs_no_attempt(jobs, caplog, monkeypatch):
    pid = in_child(jobs, child_tasks.pid)
    async with jobs.work("default"):
        os.kill(await result_of(pid), signal.SIGKILL)
        await until(lambda: "between two jobs" in caplog.text)
        monkeypatch.setattr(pool, "IDLE_SECONDS", 0.1)
        await all_gone([await result_of(pid)])
        await result_of(pid)


async def test_a_child_that_cannot_be_started_costs_no_attempt(jobs, caplog, monkeypatch):
    monkeypatch.setattr(sys, "executable", "/no/python")
    handle = await in_child(jobs, child_tasks.pid).enqueue()
    async with jobs.work("default"):
        await until(lambda: "no child process can be started" in caplog.text)
    job = await handle.get()
    assert (job.state, job.attempt) == ("pending", 0)


@pytest.mark.parametrize(
    ("in_a_child", "text"),
    [
        ("import no_such_module", "cannot import task 'work': ModuleNotFoundError: No module named 'no_such_module'"),
        pytest.param("os._exit(3)", "cannot import task 'work': child process", marks=pytest.mark.full),
        pytest.param("time.sleep(60)", "cannot import task 'work' within 3 s", marks=pytest.mark.full),
    ],
)
async def test_a_module_that_a_child_cannot_import_fails_the_job(jobs, tmp_path, monkeypatch, in_a_child, text):
    source = f"import os, time\nif os.getpid() != {os.getpid()}:\n    {in_a_child}\ndef work(): ..."
    (tmp_path / f"{tmp_path.name}.py").write_text(source)
    monkeypatch.syspath_prepend(tmp_path)
    if "sleep" in in_a_child:
        monkeypatch.setattr(pool, "IMPORT_SECONDS", 3)
    work = in_child(jobs, __import__(tmp_path.name).work)
    async with jobs.work("default"):
        job = await ended(await work.enqueue())
    assert job.reason == "transient"
    assert text in job.last_error


async def test_an_integration_prepares_each_child_once(jobs, request):
    request.addfinalizer(partial(pool.HOOKS.__setitem__, slice(None), list(pool.HOOKS)))
    pool.prepare_children(partial(child_tasks.prepare, "prepared"))
    read = in_child(jobs, child_tasks.read_kept)
    async with jobs.work("default"):
        await result_of(read)
        assert await result_of(read) == ["prepared"]


async def test_a_harness_runs_the_function_in_the_process_of_the_test_and_refuses_the_same():
    jobs = Jobs(MemoryJobStore())
    pid, fail = in_child(jobs, child_tasks.pid), in_child(jobs, child_tasks.fail, keep_result=None)
    async with JobsHarness(jobs) as harness:
        await harness.run(handle := await pid.enqueue())
        assert await handle.result() == os.getpid()
        assert "cannot record steps" in (await harness.run(await fail.enqueue("step"))).last_error
        assert "cannot record the end" in (await harness.run(await fail.enqueue("finish_in"))).last_error


SCRIPT = """
import asyncio, dataclasses, datetime, logging
from acemq import MemoryJobStore, RetryPolicy
from acemq.jobs import Jobs

logging.basicConfig(format="%(message)s")
jobs = Jobs(MemoryJobStore(), retry=RetryPolicy.none())

@dataclasses.dataclass
class Size:
    width: int

@jobs.task("double", process=True, keep_result=datetime.timedelta(hours=1))
def double(size: Size) -> Size:
    logging.warning("doubling")
    return Size(2 * size.width)

async def main():
    async with jobs, jobs.work("default"):
        print(await (await double.enqueue(Size(2))).result())

"""


def run_script(tmp_path, source):
    (tmp_path / "script.py").write_text(source)
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    return subprocess.Popen(
        [sys.executable, "script.py"], cwd=tmp_path, env=environment, text=True, stdout=-1, stderr=-1
    )


@pytest.mark.full
def test_a_task_may_be_defined_in_the_main_script(tmp_path):
    with run_script(tmp_path, SCRIPT + "if __name__ == '__main__':\n    asyncio.run(main())") as script:
        printed, logged = script.communicate(timeout=60)
    assert (printed, logged.count("doubling")) == ("Size(width=4)\n", 1)


@pytest.mark.full
@pytest.mark.parametrize(
    ("end", "text"),
    [
        ("asyncio.run(main())", "would run the program again"),
        ("asyncio.run(main())  # '__main__'", "a child process of a worker cannot open a worker"),
    ],
)
def test_a_script_that_starts_at_its_import_is_refused(tmp_path, end, text):
    with run_script(tmp_path, SCRIPT + end) as script:
        assert text in script.communicate(timeout=60)[1]


SPINNING = """
import asyncio, fcntl, multiprocessing, os, time
from acemq import MemoryJobStore
from acemq.jobs import Jobs
from tests.jobs.child_tasks import spin

async def main():
    jobs = Jobs(MemoryJobStore())
    await jobs.task("spin", process=True)(spin).enqueue("pids", with_grandchild=True)
    async with jobs.work("default"):
        while not os.path.exists("pids"):
            await asyncio.sleep(0.01)
        forked = multiprocessing.get_context("fork").Process(target=time.sleep, args=(60,))
        forked.start()
        print(forked.pid, flush=True)
        await asyncio.sleep(60)

"""


@pytest.mark.parametrize(
    "system", [pytest.param("", id="Linux"), pytest.param("del fcntl.F_SETSIG", id="others", marks=pytest.mark.full)]
)
async def test_no_child_outlives_a_killed_worker_even_beside_a_fork_of_the_worker(tmp_path, system):
    with run_script(tmp_path, f"{SPINNING}{system}\nasyncio.run(main())") as worker:
        forked = int(await asyncio.to_thread(worker.stdout.readline))
        pids = await pids_in(tmp_path / "pids")
        worker.kill()
        try:
            await all_gone(pids)
        finally:
            for pid in filter(is_running, [forked, *pids]):
                os.kill(pid, signal.SIGKILL)


@pytest.mark.full
async def test_jobs_that_spin_crash_and_leak_cost_a_thousand_good_jobs_nothing(tmp_path):
    async with Jobs(f"sqlite:///{tmp_path}/jobs.db") as jobs:
        spin = in_child(jobs, child_tasks.spin, timeout=timedelta(seconds=1))
        die, leak, pid = (in_child(jobs, each) for each in (child_tasks.die, child_tasks.leak, child_tasks.pid))
        calls = []
        for _ in range(20):
            calls += [leak.call(100), *(pid.call() for _ in range(50))]
        calls[10:10] = calls[500:500] = [spin.call(str(tmp_path / "pids")), die.call("segfault")]
        handles = await jobs.enqueue_many(calls)
        async with jobs.work("default", concurrency=4):
            records = [await ended(handle) for handle in handles]
        children = [await each.result() for each, job in zip(handles, records, strict=True) if job.task == "leak"]

    ends = {(job.task, job.state, job.reason, job.attempt) for job in records}
    assert ends == {
        ("pid", "succeeded", None, 1),
        ("leak", "succeeded", None, 1),
        ("spin", "dead", "timeout", 1),
        ("die", "dead", "fatal", 1),
    }
    assert all("SIGSEGV" in job.last_error for job in records if job.task == "die")
    assert max(map(children.count, children)) <= 4
    assert not any(map(is_running, children))


async def test_dependencies_are_called_in_the_child():
    jobs = Jobs(MemoryJobStore())
    book = in_child(jobs, child_tasks.book)
    async with jobs, jobs.work("default"):
        assert await result_of(book, "entry") != os.getpid()
        failed = await ended(await book.enqueue("conflict"))
    assert "the commit of book is refused (raised by the dependency 'get_ledger' in its clean-up)" in failed.last_error


def test_the_declaration_warns_of_a_step_that_a_child_cannot_record(caplog):
    jobs = Jobs(MemoryJobStore())
    in_child(jobs, child_tasks.pid)
    assert not caplog.text
    in_child(jobs, child_tasks.fail, keep_result=None)
    assert "has process=True and calls step_sync()" in caplog.text
