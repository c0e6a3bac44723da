"""The threads of plain handlers at the end of a program."""

import subprocess
import sys

import pytest

from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS

START = """
import asyncio, multiprocessing, threading, time
import acemq
from acemq._util.aio import threads

threads.EXIT_WAIT_SECONDS = 600
has_begun = threading.Event()

def finish_during_exit():
    has_begun.set()
    threads._MAIN_THREAD_HAS_ENDED.wait()
    time.sleep(0.3)
    print("finished")

def hang():
    threads.EXIT_WAIT_SECONDS = 0
    has_begun.set()
    threading.Event().wait()

def fork():
    (child := multiprocessing.get_context("fork").Process(target=int)).start()
    child.join()
    print(child.exitcode)
    has_begun.set()

def begin(mq, work):
    def handle(message: acemq.Message[int]):
        work()

    mq.declare(acemq.Topology().queue("orders"))
    mq.consume("orders", int, handle)
    mq.send("orders", 1)
    has_begun.wait()
    return mq

def blocking(work):
    return begin(acemq.blocking.connect("memory://", close_timeout=0.1).open(), work)

async def unclosed(work):
    mq = await acemq.connect("memory://", close_timeout=0.1)
    await asyncio.to_thread(begin, mq.blocking, work)

async def closed_by_handler():
    mq = await acemq.connect("memory://", close_timeout=0.1)
    await mq.declare(acemq.Topology().queue("orders"))
    loop = asyncio.get_running_loop()

    def handle(message: acemq.Message[int]):
        asyncio.run_coroutine_threadsafe(consumer.close(), loop).result()
        hang()

    consumer = await mq.consume("orders", int, handle)
    await mq.send("orders", 1)
    await asyncio.to_thread(has_begun.wait)

async def unclosed_and_late():
    mq = await acemq.connect("memory://", close_timeout=0.1)
    await mq.declare(acemq.Topology().queue("orders"))
    consumer = await mq.consume("orders", int, lambda message: hang(), handler_timeout=0.05)
    await mq.send("orders", 1)
    while not consumer.stuck:
        await asyncio.sleep(0.01)
"""
each_end = pytest.mark.parametrize(
    "program",
    full_after(
        1,
        [
            "blocking({}).close()",
            "mq = blocking({})",
            "asyncio.run(unclosed({}))",
        ],
    ),
)


def run(program):
    command = [sys.executable, "-c", START + program]
    return subprocess.run(command, capture_output=True, text=True, timeout=LIMIT_SECONDS, check=True)


@each_end
def test_the_exit_gives_up_on_a_handler_that_never_returns(program):
    assert "the exit no longer waits" in run(program.format("hang")).stderr


def test_the_exit_gives_up_on_a_handler_that_has_closed_its_own_consumer():
    assert "the exit no longer waits" in run("asyncio.run(closed_by_handler())").stderr


def test_a_handler_beyond_its_time_limit_gets_no_further_attempt_at_the_end_of_the_event_loop():
    assert run("asyncio.run(unclosed_and_late())").stderr.count(" handler_") == 1


@each_end
def test_the_exit_waits_for_a_slow_handler(program):
    ended = run(program.format("finish_during_exit"))
    assert (ended.stdout, "the exit no longer waits" in ended.stderr) == ("finished\n", False)


def test_the_exit_waits_for_a_thread_that_a_handler_has_started():
    assert run("blocking(lambda: threading.Thread(target=finish_during_exit).start()).close()").stdout == "finished\n"


def test_the_exit_does_not_wait_for_the_idle_threads_of_an_open_pool():
    program = "pool = threads.ThreadPool(2, 'idle')\nasyncio.run(pool.start(int))"
    assert run(program).stderr == ""


def test_a_process_that_a_handler_forks_ends_without_an_error():
    ended = run("blocking(fork).close()")
    assert (ended.stdout, "Traceback" in ended.stderr) == ("0\n", False)
