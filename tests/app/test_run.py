"""`acemq run`, as an operator and an orchestrator see it: signals, exit codes, log lines."""

import json
import re
import signal
import socket
import subprocess
import sys
import textwrap

import pytest

from acemq import AceMQ, Message
from acemq._util.aio.signals import HURRIED_LIMIT
from acemq.cli.exit_codes import ExitCode
from tests.app.as_pid_1 import AS_PID_1
from tests.app.conftest import ENDLESS_STOP, GREETER, Start, shop, write
from tests.services import free_ports
from tests.support.processes import process
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until

# Signals


@pytest.mark.full
async def test_sigterm_settles_five_running_handlers_and_leaves_exactly_twenty_for_a_fresh_worker(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    receipts = await mq.send_many(queue, [{"do": "wait", "seconds": 2}] * 25)
    worker = shop(start, url, queue, *ENDLESS_STOP)
    await until(lambda: len(start.recorder.ids("began")) == 5)
    code, _ = await worker.ends_on(signal.SIGTERM)
    assert code == ExitCode.DONE, worker.output
    done = start.recorder.ids("ended")
    assert len(done) == len(start.recorder.ids("began")) == 5
    assert (await mq.depth(queue)).ready == 20

    handled: list[str] = []

    async def handle(message: Message[object]) -> None:
        handled.append(message.id)
        assert message.attempt == 1

    async with mq.consume(queue, object, handle) as fresh:
        await until(lambda: fresh.counters.acked == 20)
    assert sorted([*handled, *done]) == sorted(each.message_id for each in receipts)


@pytest.mark.full
@pytest.mark.parametrize("before", [(), AS_PID_1], ids=["as a child", "as process 1"])
async def test_sigterm_during_the_import_ends_it_at_once(start: Start, before: tuple[str, ...]) -> None:
    write(start.folder, "import time\nprint('importing', flush=True)\ntime.sleep(3600)\n")
    worker = start("shop:app", *ENDLESS_STOP, before=before)
    await worker.shows("importing")
    code, _ = await worker.ends_on(signal.SIGTERM)
    assert code == ExitCode.DONE, worker.output
    assert "Traceback" not in worker.output


@pytest.mark.full
async def test_sigterm_while_the_broker_is_silent_ends_it_at_once(start: Start) -> None:
    write(start.folder, GREETER.replace("App(", "App(connect_timeout=timedelta(hours=1), "))
    with socket.create_server(("127.0.0.1", 0)) as silent:
        worker = start("shop:app", *ENDLESS_STOP, url=f"amqp://127.0.0.1:{silent.getsockname()[1]}")
        silent.settimeout(LIMIT_SECONDS)
        connection, _ = silent.accept()
        with connection:
            code, _ = await worker.ends_on(signal.SIGTERM)
    assert code == ExitCode.DONE, worker.output


@pytest.mark.full
async def test_ctrl_c_drains_where_event_loops_have_no_signal_handlers(start: Start) -> None:
    no_handlers = """
        def add_signal_handler(*_):
            raise NotImplementedError  # as on Windows

        import asyncio
        asyncio.SelectorEventLoop.add_signal_handler = add_signal_handler
    """
    write(start.folder, textwrap.dedent(no_handlers) + GREETER)
    worker = start("shop:app", url="memory://")
    await worker.shows("has started")
    assert (await worker.ends_on(signal.SIGINT))[0] == ExitCode.DONE, worker.output
    assert "greeter has stopped" in worker.output


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_a_second_ctrl_c_leaves_handlers_two_seconds(start: Start, mq: AceMQ, url: str, queue: str) -> None:
    await mq.send(queue, {"do": "wait", "seconds": 60})
    worker = shop(start, url, queue, "--close-timeout", "60s")
    await until(lambda: len(start.recorder.ids("began")) == 1)
    worker.send(signal.SIGINT)
    await worker.shows("stops, within 60 s")
    code, _ = await worker.ends_on_second(signal.SIGINT)
    assert code == ExitCode.PARTLY, worker.output
    assert (await mq.depth(queue)).ready == 1
    assert HURRIED_LIMIT.total_seconds() == 2


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_an_endless_thread_cannot_keep_the_process_or_the_services_open(
    start: Start, mq: AceMQ, url: str, queue: str
) -> None:
    await mq.send(f"{queue}.blocking", {"do": "wait", "seconds": 60})
    worker = shop(start, url, queue, "--close-timeout", "2s")
    await until(lambda: len(start.recorder.ids("began")) == 1)
    code, _ = await worker.ends_on(signal.SIGTERM)
    assert code == ExitCode.PARTLY, worker.output
    assert "stops, within 2 s" in worker.output
    assert start.recorder.ids("closed") == ["pool"]
    assert (await mq.depth(f"{queue}.gone")).ready == 1


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_tasks_that_handlers_left_running_get_a_short_time(start: Start, mq: AceMQ, url: str, queue: str) -> None:
    await mq.send_many(queue, [{"do": "leave", "seconds": 1}] * 20)
    worker = shop(start, url, queue)
    await until(lambda: len(start.recorder.ids("began")) == 20)
    code, _ = await worker.ends_on(signal.SIGTERM)
    assert (code, len(start.recorder.ids("ended"))) == (ExitCode.DONE, 20), worker.output

    await mq.send_many(queue, [{"do": "leave", "seconds": 60}] * 3)
    worker = shop(start, url, queue, "--close-timeout", "1s")
    await until(lambda: len(start.recorder.ids("began")) == 23)
    code, _ = await worker.ends_on(signal.SIGTERM)
    assert code == ExitCode.DONE, worker.output
    assert "3 tasks that handlers have started are cancelled: work" in worker.output


@pytest.mark.full
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_a_second_signal_shortens_the_wait_for_such_tasks(start, mq, url, queue):
    await mq.send(queue, {"do": "leave", "seconds": 60})
    worker = shop(start, url, queue, "--close-timeout", "60s")
    await until(lambda: len(start.recorder.ids("began")) == 1)
    worker.send(signal.SIGINT)
    await worker.shows("waits for 1 tasks")
    await worker.ends_on_second(signal.SIGINT)
    assert "1 tasks that handlers have started are cancelled" in worker.output


LEAVES = """
import asyncio, gc, os, signal
import acemq

app = acemq.App()
app.declare(acemq.Topology().queue("q").queue("audit"))

class Slow(acemq.PublishInterceptor):
    async def before_publish(self, draft):
        await asyncio.sleep(0.3)
        gc.collect()

@app.running
async def count(mq):
    await mq.send("q", 1)
    mq.intercept(Slow())
    yield
    print("audited:", (await mq.depth("audit")).ready)

async def later():
    await asyncio.sleep(0.1)
    asyncio.create_task(app.mq.send("audit", 1))

@app.consume("q", int)
async def handle(message):
    asyncio.create_task({work})
    os.kill(os.getpid(), signal.SIGTERM)
"""


@pytest.mark.parametrize("work", full_after(1, ["app.mq.send('audit', 1)", "later()"]))
async def test_a_stop_waits_for_a_publish_that_a_handler_or_its_task_has_left_running(start, work):
    write(start.folder, LEAVES.format(work=work))
    worker = start("shop:app", url="memory://")
    assert await worker.ended() == ExitCode.DONE, worker.output
    assert "audited: 1" in worker.output


KEEPS_ALIVE = """
import asyncio, os, signal
import acemq

app, tasks = acemq.App(), []
app.declare(acemq.Topology().queue("q"))

@app.running
async def client(mq):
    await mq.send("q", 1)
    yield
    print("still kept alive:", tasks[0].cancel())

@app.consume("q", int)
async def handle(message):
    tasks.append(asyncio.create_task(asyncio.Event().wait()))
    os.kill(os.getpid(), signal.SIGTERM)
"""


@pytest.mark.full
async def test_a_service_ends_the_keep_alive_task_of_its_client_long_before_the_time_limit(start):
    write(start.folder, KEEPS_ALIVE)
    worker = start("shop:app", "--close-timeout", "1h", url="memory://")
    assert await worker.ended() == ExitCode.DONE, worker.output
    assert "still kept alive: True" in worker.output
    assert "are cancelled" not in worker.output


USES_CONNECTION = """
import os, signal
import acemq

app = acemq.App()
app.declare(acemq.Topology().queue("QUEUE").queue("QUEUE.blocking").queue("QUEUE.gone"))
app.respond("QUEUE.blocking", int)(lambda message: 1)

@app.consume("QUEUE", int)
async def handle(message):
    await app.mq.send("QUEUE.gone", 1)
    await app.mq.depth("QUEUE.gone")
    await app.mq.request("", "QUEUE.blocking", 1, int)
    os.kill(os.getpid(), signal.SIGTERM)
"""


@pytest.mark.full
async def test_a_stop_does_not_wait_for_tasks_of_the_connection_that_a_handler_needed_first(start, mq, url, queue):
    await mq.send(queue, 1)
    write(start.folder, USES_CONNECTION.replace("QUEUE", queue))
    worker = start("shop:app", url=url)
    assert await worker.ended() == ExitCode.DONE, worker.output
    assert "tasks that handlers have started" not in worker.output


# What fails


FAILURES = {
    "a missing queue": (GREETER.replace("app.declare", "#"), ExitCode.ATTENTION, "there is no queue 'greetings'"),
    "an option that cannot be": (GREETER.replace('ngs", str', 'ngs", str, prefetch=0'), ExitCode.USAGE, "prefetch=0"),
    "on_start": (
        f"{GREETER}\n@app.on_start\nasync def register(mq):\n    raise OSError('no licence')\n",
        ExitCode.ATTENTION,
        "on_start function 'register' raised OSError: no licence",
    ),
    "a service": (
        f"{GREETER}\n@app.running\nasync def limited(mq):\n    import asyncio\n"
        "    async with asyncio.timeout(0.1):\n        yield\n",
        ExitCode.ATTENTION,
        "background task 'limited' raised TimeoutError",
    ),
    "a service that exits": (
        f"{GREETER}\n@app.running\nasync def pool(mq):\n    raise SystemExit(0)\n    yield\n",
        ExitCode.ATTENTION,
        "background task 'pool' raised RuntimeError: sys.exit(0) was called",
    ),
    "a group of errors": (
        f"{GREETER}\n@app.on_start\nasync def register(mq):\n    raise ExceptionGroup('tasks', [OSError('full')])\n",
        ExitCode.ATTENTION,
        "'register' raised ExceptionGroup: OSError: full",
    ),
    "an import": (
        "import nothing_of_this_name\n",
        ExitCode.ATTENTION,
        "shop cannot be imported: ModuleNotFoundError: No module named 'nothing_of_this_name' ({folder}/shop.py:1)",
    ),
    "a library": ("import json\n\njson.loads('')\n", ExitCode.ATTENTION, "(char 0) ({folder}/shop.py:3)"),
    "a wrong call of acemq": (
        "from acemq import Topology\n\nTopology().exchange('orders', 'tropic')\n",
        ExitCode.ATTENTION,
        " ({folder}/shop.py:3)",
    ),
    "a typing mistake": ("app = (\n", ExitCode.ATTENTION, "SyntaxError: '(' was never closed ({folder}/shop.py:1)"),
    "__getattr__": (
        "def __getattr__(name):\n    raise OSError('no licence')\n",
        ExitCode.ATTENTION,
        "shop:app cannot be imported: OSError: no licence ({folder}/shop.py:2)",
    ),
    "a call of exit": ("import sys\nsys.exit(0)\n", ExitCode.ATTENTION, "SystemExit: 0 ({folder}/shop.py:2)"),
    "an App without handlers": ("from acemq import App\napp = App()\n", ExitCode.USAGE, "Import the modules that"),
}


@pytest.mark.full
@pytest.mark.parametrize("what", FAILURES)
async def test_a_failure_has_its_exit_code_and_is_logged_once(start: Start, what: str) -> None:
    program, code, text = FAILURES[what]
    write(start.folder, program)
    worker = start("shop:app", url="memory://")
    assert await worker.ended() == code, worker.output
    assert text.replace("{folder}", str(start.folder)) in worker.output
    assert len(re.findall(r" (?:ERROR|CRITICAL) |^.*prefetch=0|^the App", worker.output)) == 1, worker.output
    is_of_program = code == ExitCode.ATTENTION and what not in ("a missing queue", "a typing mistake")
    assert ("Traceback" in worker.output) == is_of_program, worker.output
    assert "acemq/cli" not in worker.output


@pytest.mark.full
async def test_a_broker_that_does_not_answer_has_an_exit_code_of_its_own(start: Start) -> None:
    (port,) = free_ports(1)
    write(start.folder, GREETER.replace("App(", "App(connect_timeout=timedelta(seconds=1), "))
    worker = start("shop:app", url=f"amqp://127.0.0.1:{port}")
    assert await worker.ended() == ExitCode.UNREACHABLE, worker.output
    assert len(worker.output.splitlines()) == 1, worker.output


@pytest.mark.full
async def test_a_refused_password_has_the_exit_code_of_a_broker_that_is_away(start: Start, rabbit_url: str) -> None:
    write(start.folder, GREETER)
    worker = start("shop:app", url=re.sub(r"//.*@", "//guest:wrong@", rabbit_url))
    assert await worker.ended() == ExitCode.UNREACHABLE, worker.output
    assert "wrong" not in worker.output


@pytest.mark.full
@pytest.mark.parametrize(
    ("option", "value", "text"),
    [
        ("--health-port", "99999", "--health-port=99999 must lie between 1 and 65535"),
        ("--host", "", "--host='' is no IP address"),
        ("--health-port", "0", "--health-port=0 must lie between 1 and 65535"),
        ("--close-timeout", "9999999999d", "time '9999999999d' is too long; write at most 999999999d"),
    ],
)
async def test_a_number_out_of_range_is_wrong_usage(start: Start, option: str, value: str, text: str) -> None:
    write(start.folder, GREETER)
    worker = start("shop:app", option, value, url="memory://")
    assert await worker.ended() == ExitCode.USAGE, worker.output
    assert text in worker.output
    assert "Traceback" not in worker.output


@pytest.mark.full
async def test_the_ports_listen_only_on_the_given_host(start: Start) -> None:
    write(start.folder, GREETER)
    ports = free_ports(2)

    def addresses():
        sockets = process(worker.process.pid).net_connections("tcp")
        return [each.laddr.ip for each in sockets if each.status == "LISTEN" and each.laddr.port in ports]

    words = (f"--health-port={ports[0]}", f"--metrics-port={ports[1]}", "--host=127.0.0.1")
    worker = start("shop:app", *words, url="memory://")
    await until(lambda: len(addresses()) == 2)
    assert addresses() == ["127.0.0.1"] * 2


@pytest.mark.full
async def test_a_wrong_name_says_where_it_looked_and_what_there_is(start: Start) -> None:
    write(start.folder, GREETER, "src/shop/app.py")
    write(start.folder, "", "src/shop/__init__.py")
    write(start.folder, "raise ValueError('the module is not imported')", "alone.py")
    for program, text in (
        ("nothing:app", f"no module 'nothing' in {start.folder}"),
        ("shop.app:app", "PYTHONPATH=src"),
        ("shop.app", "must be module:name"),
        ("src/shop/app.py:app", "is a path and not a module; write shop.app:app"),
        (f"{start.folder}/src/shop/app:app", "write shop.app:app"),
        ("./shop.py", "write shop:app"),
        ("alone.py:app", "write alone:app"),
        (f"{'a' * 300}:app", f"no module {'a' * 300!r} in {start.folder}"),
    ):
        worker = start(program, url="memory://")
        assert (await worker.ended(), text in worker.output) == (ExitCode.USAGE, True), worker.output
    for program, text in (
        ("shop.app:ap", "its Apps are: shop.app:app"),
        ("shop.app:greet", "is a function and not one of the Apps"),
    ):
        worker = start(program, url="memory://", PYTHONPATH="src")
        assert (await worker.ended(), text in worker.output) == (ExitCode.USAGE, True), worker.output
    worker = start("shop.app:app", url="memory://", PYTHONPATH="src")
    await worker.shows("greeter has started and consumes greetings")
    assert (await worker.ends_on())[0] == ExitCode.DONE


# The log


LOGGING = {
    "none": "",
    "basicConfig": "logging.basicConfig(level=logging.INFO, format='own %(message)s')",
    "dictConfig": "logging.config.dictConfig({'version': 1, 'formatters': {'own': {'format': 'own %(message)s'}}, "
    "'handlers': {'own': {'class': 'logging.StreamHandler', 'formatter': 'own'}}, "
    "'root': {'handlers': ['own'], 'level': 'INFO'}})",
    "a handler of one logger": "handler = logging.StreamHandler()\n"
    "handler.setFormatter(logging.Formatter('own %(message)s'))\nlogging.getLogger('shop').addHandler(handler)",
}


@pytest.mark.full
@pytest.mark.parametrize("processes", [1, 2])
@pytest.mark.parametrize("words", [(), ("--log-format", "json")], ids=["text", "json"])
@pytest.mark.parametrize("how", LOGGING)
async def test_each_record_is_logged_once_in_the_format_of_the_program(
    start: Start, how: str, words: tuple[str, ...], processes: int
) -> None:
    says = "\n\n@app.on_start\nasync def say(mq):\n    logging.getLogger('shop').info('marked %d', 1)\n"
    write(start.folder, f"import logging, logging.config\n{GREETER}\n{LOGGING[how]}\n{says}")
    worker = start("shop:app", *words, "--processes", str(processes), url="memory://")
    await until(lambda: worker.output.count("greeter has started") == processes)
    assert (await worker.ends_on())[0] == ExitCode.DONE
    lines = worker.output.splitlines()
    marked = [line for line in lines if "marked 1" in line]
    own = [line for line in lines if "has started" in line or "stops" in line or "has stopped" in line]
    assert (len(marked), len(own)) == (processes, 3 * processes), worker.output
    assert {"own marked" in line for line in marked} == {how != "none"}
    sets_up_root = how in ("basicConfig", "dictConfig")
    warnings = [line for line in lines if "--log-format=json has no effect" in line]
    assert len(warnings) == (1 if words and sets_up_root else 0)
    assert processes > 1 or warnings in ([], lines[:1])
    if words and not sets_up_root:
        line = json.loads(own[0])
        assert (line["level"], line["logger"], line["message"][:7]) == ("info", "acemq", "greeter")


@pytest.mark.parametrize("encoding", full_after(1, ["utf-8", "ascii"]))
async def test_a_json_line_has_every_field_that_the_program_gives(start: Start, encoding: str) -> None:
    says = """

        class Unreadable:
            def __repr__(self):
                raise ValueError

        FIELDS = {"none": 0, "off": False, "empty": "", "ratio": float("nan"), "by pair": {("a", "b"): 1},
                  "unreadable": Unreadable(), "who": "J\\xfcrgen"}

        @app.on_start
        async def say(mq):
            logging.getLogger("shop").info("marked", extra=FIELDS, stack_info=True)
    """
    write(start.folder, f"import logging\n{GREETER}\n{textwrap.dedent(says)}")
    worker = start("shop:app", "--log-format", "json", url="memory://", PYTHONIOENCODING=encoding)
    await worker.shows("greeter has started")
    assert (await worker.ends_on())[0] == ExitCode.DONE

    def refuse(constant: str) -> None:
        raise AssertionError(f"{constant} is no JSON")

    lines = [json.loads(line, parse_constant=refuse) for line in worker.output.splitlines()]
    (marked,) = [line for line in lines if line["message"] == "marked"]
    assert marked.pop("process") == worker.process.pid
    assert marked.pop("stack").startswith("Stack (most recent call last)")
    assert {name: marked[name] for name in marked.keys() - {"time", "level", "logger", "message"}} == {
        "none": 0,
        "off": False,
        "empty": "",
        "ratio": "nan",
        "by pair": "{('a', 'b'): 1}",
        "unreadable": "Unreadable, whose text cannot be read",
        "who": "J\xfcrgen",
    }


@pytest.mark.full
def test_a_wrong_value_of_the_watch_switch_is_wrong_usage(tmp_path, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_WATCH", "never")
    command = [sys.executable, "-m", "acemq", "run", "shop:app"]
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (ended.returncode, "Traceback" in ended.stderr) == (ExitCode.USAGE, False)
    assert "ACEMQ_DATABASE_WATCH='never' must be true or false" in ended.stderr
