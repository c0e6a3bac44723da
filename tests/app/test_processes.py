"""`acemq run --processes`: several processes run the App, and their parent stops and replaces them."""

import asyncio
import os
import re
import resource
import signal
import socket
import textwrap
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from urllib.error import URLError

import pytest

from acemq import AceMQ, Message
from acemq.cli.exit_codes import ExitCode
from tests.app.as_pid_1 import AS_PID_1
from tests.app.conftest import ENDLESS_STOP, GREETER, ONE_REQUEST_SECONDS, Command, Start, shop, write
from tests.app.probing import WORKER, answers, asked
from tests.cli.terminal import CTRL_C, Pty
from tests.services import free_ports
from tests.support import processes
from tests.support.waiting import LIMIT_SECONDS, until

WORK = {"do": "wait", "seconds": 2}


def started(worker: Command, count: int) -> Callable[[], bool]:
    def started() -> bool:
        return worker.output.count("has started") >= count

    return started


@pytest.mark.full
async def test_sigterm_settles_what_has_started_in_each_process_and_leaves_the_rest(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    worker = shop(start, url, queue, "--processes", "4", *ENDLESS_STOP)
    await until(started(worker, 4))
    receipts = await mq.send_many(queue, [WORK] * 45)
    await until(lambda: len(start.recorder.ids("began")) >= 5)
    code, _ = await worker.ends_on(signal.SIGTERM)
    assert code == ExitCode.DONE, worker.output
    done = start.recorder.ids("ended")
    assert 5 <= len(done) <= 20
    assert sorted(done) == sorted(start.recorder.ids("began"))
    left = 45 - len(done)
    assert (await mq.depth(queue)).ready == left

    handled: list[str] = []

    async def handle(message: Message[object]) -> None:
        handled.append(message.id)
        assert message.attempt == 1

    async with mq.consume(queue, object, handle) as fresh:
        await until(lambda: fresh.counters.acked == left)
    assert sorted([*handled, *done]) == sorted(each.message_id for each in receipts)


@pytest.mark.full
async def test_a_killed_process_is_replaced_and_its_messages_are_handled(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    lease = "?lease=5" if url.startswith("sqlite") else ""  # until a file gives the messages to another process
    worker = shop(start, f"{url}{lease}", queue, "--processes", "2")
    await until(started(worker, 2))
    receipts = await mq.send_many(queue, [{"do": "wait", "seconds": 0.2}] * 60)
    await until(lambda: len({line.pid for line in start.recorder.lines("ended")}) == 2)
    first, second = worker.children
    os.kill(first, signal.SIGKILL)
    await worker.shows("ended with code 137, and is replaced in 1 s")
    await until(lambda: len(worker.children) == 2)
    assert second in worker.children
    assert first not in worker.children
    await until(lambda: set(start.recorder.ids("ended")) == {each.message_id for each in receipts}, within=60)
    await until(started(worker, 3))
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output


@pytest.mark.full
async def test_processes_whose_parent_was_killed_settle_what_runs_and_end(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    worker = shop(start, url, queue, "--processes", "3")
    await until(started(worker, 3))
    await mq.send_many(queue, [WORK] * 45)
    await until(lambda: len(start.recorder.ids("began")) >= 3)
    children = worker.children
    worker.send(signal.SIGKILL)
    await worker.ended()
    await until(lambda: not any(map(processes.is_running, children)))
    done = start.recorder.ids("ended")
    assert sorted(done) == sorted(start.recorder.ids("began"))
    assert len(set(done)) == len(done)
    assert (await mq.depth(queue)).ready == 45 - len(done)


STUCK = {
    "handler": f"""
import time
{GREETER.replace("App(", "App(close_timeout=timedelta(seconds=1), ").replace("async def greet(message): ...", "")}
async def greet(message):
    print("stuck", flush=True)
    while True:
        time.sleep(60)

@app.on_start
async def begin(mq):
    await mq.send("greetings", "hello")
""",
    "import": """
import time
print("stuck", flush=True)
while True:
    try:
        time.sleep(60)
    except BaseException:
        pass
""",
}


@pytest.mark.full
@pytest.mark.parametrize("where", STUCK)
async def test_processes_that_stand_still_end_when_their_parent_was_killed(start: Start, where: str) -> None:
    write(start.folder, STUCK[where])
    worker = start("shop:app", "--processes", "2", url="memory://")
    await until(lambda: worker.output.count("stuck") == 2)
    children = worker.children
    worker.send(signal.SIGKILL)
    await worker.ended()
    await until(lambda: not any(map(processes.is_running, children)))
    assert worker.output.count("main thread is blocked in") == 2, worker.output


@pytest.mark.full
async def test_as_process_1_of_a_container_it_stops_and_reaps_what_the_program_leaves(start: Start) -> None:
    leaves = """

        @app.on_start
        async def leave(mq):
            import subprocess
            subprocess.run(["sh", "-c", "sleep 2 &"], check=True)
    """
    write(start.folder, GREETER + textwrap.dedent(leaves))
    worker = start("shop:app", "--processes", "2", *ENDLESS_STOP, url="memory://", before=AS_PID_1)
    await until(started(worker, 2))
    assert len(worker.children) == 4
    await until(lambda: len(worker.children) == 2)
    os.kill(worker.children[0], signal.SIGKILL)
    await until(started(worker, 3))
    code, _ = await worker.ends_on(signal.SIGTERM)
    assert code == ExitCode.DONE, worker.output


@pytest.mark.full
@pytest.mark.skipif(not hasattr(resource, "prlimit"), reason="only Linux changes the limits of another process")
async def test_a_process_that_the_system_refuses_is_tried_again_while_the_others_work(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    worker = shop(start, url, queue, "--processes", "2")
    await until(started(worker, 2))
    first, second = worker.children
    before = resource.prlimit(worker.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(worker.process.pid, resource.RLIMIT_NOFILE, (3, before[1]))  # no new file from now on
    os.kill(first, signal.SIGKILL)
    await worker.shows("cannot be started, and is tried again in 2 s: [Errno 24] Too many open files")
    await mq.send(queue, {"do": "wait", "seconds": 0})
    await until(lambda: [line.pid for line in start.recorder.lines("ended")] == [second])
    resource.prlimit(worker.process.pid, resource.RLIMIT_NOFILE, before)
    await until(started(worker, 3))
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output
    assert "Traceback" not in worker.output


@pytest.mark.full
async def test_a_program_that_cannot_start_ends_the_command_with_its_code(start: Start) -> None:
    write(start.folder, "raise OSError('no licence')\n")
    worker = start("shop:app", "--processes", "2", url="memory://")
    assert await worker.ended() == ExitCode.ATTENTION, worker.output
    assert "OSError: no licence" in worker.output
    worker = start("nothing:app", "--processes", "2", url="memory://")
    assert await worker.ended() == ExitCode.USAGE, worker.output


@pytest.mark.full
async def test_a_process_that_cannot_start_again_is_tried_with_growing_pauses(start: Start) -> None:
    write(start.folder, GREETER)
    worker = start("shop:app", "--processes", "2", *ENDLESS_STOP, url="memory://")
    await until(started(worker, 2))
    first, second = worker.children
    write(start.folder, "raise OSError('broken')\n")
    os.kill(first, signal.SIGKILL)
    for pause in (1, 2, 4):
        await worker.shows(f"replaced in {pause} s")
    assert second in worker.children
    write(start.folder, GREETER)
    await until(started(worker, 3))
    code, _ = await worker.ends_on()
    assert code == ExitCode.DONE, worker.output


@pytest.mark.full
async def test_sigterm_to_one_process_replaces_it_at_once(start: Start, mq: AceMQ, url: str, queue: str) -> None:
    worker = shop(start, url, queue, "--processes", "2")
    await until(started(worker, 2))
    receipts = await mq.send_many(queue, [{"do": "wait", "seconds": 0.1}] * 100)
    for number in range(2):
        os.kill(worker.children[0], signal.SIGTERM)  # the older one: a new one is the last
        await until(started(worker, 3 + number))
    await until(lambda: len(start.recorder.ids("ended")) == 100)
    assert sorted(start.recorder.ids("ended")) == sorted(each.message_id for each in receipts)
    assert len(start.recorder.ids("began")) == 100
    assert "is replaced in" not in worker.output
    assert len(worker.children) == 2
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_a_second_signal_shortens_the_stop_and_one_to_all_processes_does_not(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    worker = shop(start, url, queue, "--processes", "2")
    await until(started(worker, 2))
    await mq.send(queue, {"do": "wait", "seconds": 3})
    await until(lambda: len(start.recorder.ids("began")) == 1)
    for pid in (*worker.children, worker.process.pid):  # as systemd does
        os.kill(pid, signal.SIGTERM)
    assert await worker.ended() == ExitCode.DONE, worker.output
    assert len(start.recorder.ids("ended")) == 1

    worker = shop(start, url, queue, "--processes", "2", "--close-timeout", "60s")
    await until(started(worker, 2))
    await mq.send(queue, {"do": "wait", "seconds": 60})
    await until(lambda: len(start.recorder.ids("began")) == 2)
    worker.send(signal.SIGINT)
    await worker.shows("stops, within 60 s")
    code, _ = await worker.ends_on_second(signal.SIGINT)
    assert code == ExitCode.PARTLY, worker.output
    assert (await mq.depth(queue)).ready == 1


async def test_sigterm_to_all_processes_while_they_start_is_no_failure(start: Start) -> None:
    write(start.folder, GREETER)
    worker = start("shop:app", "--processes", "2", url="memory://")
    await until(lambda: len(worker.children) == 2)
    for pid in (worker.process.pid, *worker.children):  # as systemd does
        os.kill(pid, signal.SIGTERM)
    code, output = await worker.ended(), worker.output
    assert (code, output) == (ExitCode.DONE, "")


@pytest.fixture
def terminal(start: Start, url: str, queue: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., Pty]]:
    """Starts `acemq run` with these words in a terminal of its own."""
    monkeypatch.setenv("QUEUE", queue)
    monkeypatch.setenv("RECORD", start.record)
    with ExitStack() as terminals:
        yield lambda *words: terminals.enter_context(
            Pty("run", "tests.app.shop:app", *words, url=url, output=start.folder / "terminal")
        )


@pytest.mark.full
@pytest.mark.parametrize("words", [("--processes", "2"), ("--reload",)], ids=" ".join)
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_one_ctrl_c_lets_running_handlers_finish(
    start: Start, mq: AceMQ, url: str, queue: str, words: tuple[str, ...], terminal: Callable[..., Pty]
) -> None:
    count = 2 if "--processes" in words else 1
    worker = terminal(*words)
    await until(lambda: worker.output.count("has started") == count)
    await mq.send_many(queue, [{"do": "wait", "seconds": 3}] * 30)
    await until(lambda: len({line.pid for line in start.recorder.lines("began")}) == count)
    worker.press(CTRL_C)  # the terminal sends SIGINT to its whole process group
    assert await asyncio.to_thread(worker.ended) == ExitCode.DONE, worker.output
    done = start.recorder.ids("ended")
    assert sorted(done) == sorted(start.recorder.ids("began"))
    assert (await mq.depth(queue)).ready == 30 - len(done) > 0


@pytest.mark.full
@pytest.mark.parametrize("words", [("--processes", "2"), ("--reload",)], ids=" ".join)
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_a_second_ctrl_c_returns_the_messages_of_all_processes(
    start: Start, mq: AceMQ, url: str, queue: str, words: tuple[str, ...], terminal: Callable[..., Pty]
) -> None:
    worker = terminal(*words, "--close-timeout", "60s")
    await until(lambda: "has started" in worker.output)
    await mq.send_many(queue, [{"do": "wait", "seconds": 60}] * 30)
    await until(lambda: len(start.recorder.ids("began")) >= 5)
    worker.press(CTRL_C)
    await until(lambda: "stops, within 60 s" in worker.output)
    await asyncio.sleep(ONE_REQUEST_SECONDS)
    worker.press(CTRL_C)
    code = await asyncio.to_thread(worker.ended)
    assert code == ExitCode.PARTLY, worker.output
    assert (await mq.depth(queue)).ready == 30


@pytest.mark.full
@pytest.mark.timeout(200)
async def test_a_process_replaced_every_two_seconds_loses_and_repeats_no_message(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    worker = shop(start, url, queue, "--processes", "2")
    await until(started(worker, 2))
    memory = processes.resident_bytes(worker.process.pid)
    sent: list[str] = []

    async def send() -> None:
        for _ in range(100):
            pause = asyncio.create_task(asyncio.sleep(0.1))  # 100 messages a second
            receipts = await mq.send_many(queue, [{"do": "wait", "seconds": 0.01}] * 10)
            sent.extend(each.message_id for each in receipts)
            await pause

    async def replace() -> None:
        for number in range(10):
            pause = asyncio.create_task(asyncio.sleep(2))
            os.kill(worker.children[0], signal.SIGTERM)  # the older one
            await until(started(worker, 3 + number))
            await pause

    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(send())
        tasks.create_task(replace())
    await until(lambda: len(start.recorder.ids("ended")) >= 1000)
    assert sorted(start.recorder.ids("ended")) == sorted(sent)
    assert len(start.recorder.ids("began")) == 1000
    assert [processes.is_running(pid) for pid in worker.children] == [True, True]
    assert processes.resident_bytes(worker.process.pid) - memory < 5 * 2**20
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output


# Health and metrics


@pytest.mark.full
async def test_live_tells_a_stuck_process_from_a_busy_one(start: Start) -> None:
    (port,) = free_ports(1)
    write(start.folder, WORKER)
    words = ("--processes", "2", "--health-port", str(port))
    worker = start("shop:app", *words, url="memory://")
    await until(answers(port, 200, 503, 503))  # while it is imported
    (start.folder / "imported").touch()
    await until(lambda: worker.output.count("computing") == 2)
    await until(answers(port, 200, 200, 200))
    for name in ("computed", "ended"):
        (start.folder / name).touch()
    assert (await worker.ends_on())[0] == ExitCode.DONE, worker.output

    worker = start("shop:app", *words, url="memory://", FIRST="blocks")
    await until(lambda: worker.output.count("blocking") == 2)
    children = worker.children
    assert asked(port, "/live")[0] == 200
    await until(lambda: asked(port, "/live")[0] == 503, within=60)
    (start.folder / "gone on").touch()
    await until(answers(port, 200, 200, 200))
    assert worker.children == children


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_each_process_has_a_metrics_port_of_its_own(start: Start, mq: AceMQ, url: str, queue: str) -> None:
    pytest.importorskip("opentelemetry.exporter.prometheus")
    first = free_ports_in_a_row(3)
    worker = shop(start, url, queue, "--processes", "3", "--metrics-port", str(first))
    await until(started(worker, 3))
    await mq.send_many(queue, [{"do": "wait", "seconds": 0}] * 300)
    await until(lambda: sum(acked(first + number) or 0 for number in range(3)) == 300)
    os.kill(worker.children[1], signal.SIGKILL)
    await until(started(worker, 4))
    await until(lambda: None not in [acked(first + number) for number in range(3)])


@pytest.mark.full
async def test_a_metrics_port_in_use_ends_it_before_any_process_starts(start: Start) -> None:
    write(start.folder, "print('imported')")
    first = free_ports_in_a_row(2)
    with socket.create_server(("", first + 1)):
        worker = start("shop:app", "--processes", "2", "--metrics-port", str(first), url="memory://")
        assert await worker.ended() == ExitCode.ATTENTION
    assert worker.output == f"--metrics-port={first + 1} cannot be used: Address already in use\n"


def free_ports_in_a_row(count: int) -> int:
    while True:
        (first,) = free_ports(1)
        with ExitStack() as taken:
            try:
                for number in range(count):
                    taken.enter_context(socket.create_server(("", first + number)))
            except OSError:
                continue
            return first


def acked(port: int) -> float | None:
    """Messages that the process with this metrics port has handled; `None` while nothing listens."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=LIMIT_SECONDS) as answer:
            text = answer.read().decode()
    except URLError:
        return None
    return sum(map(float, re.findall(r'^acemq_consume_total\{.*outcome="acked".*\} (\S+)$', text, re.MULTILINE)))
