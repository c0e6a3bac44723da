"""`--shake SEED` holds up threads and event loops at random, as a busy machine does now and then.

A test that fails only with it assumes an order that nothing enforces, or a speed. Virtual time is left alone.
"""

import asyncio
import random
import threading
from collections import Counter
from concurrent.futures import Future
from functools import wraps
from selectors import DefaultSelector
from time import sleep, thread_time

import pytest

from acemq._util.aio import threads
from acemq.jobs.worker.handling import threads as job_threads
from tests.support.virtual_time import is_virtual

THREAD_PAUSE_SECONDS = (0.01, 0.06)
LOOP_PAUSE_SECONDS = (0.1, 0.3)
WORK_BETWEEN_LOOP_PAUSES = 0.04
"""Mean seconds of processor time."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--shake", type=int, metavar="SEED", help="hold up threads and event loops at random")


class Shaker:
    def __init__(self, seed: str) -> None:
        self._random = random.Random(seed)
        self._hand_overs = Counter[int]()
        self._next_pause = self._draw_next_pause()

    def _draw_next_pause(self) -> float:
        return thread_time() + self._random.expovariate(1 / WORK_BETWEEN_LOOP_PAUSES)

    def hold_thread(self) -> None:
        """The first hand-overs of a thread are held most often, as a short thread has no others."""
        if threading.current_thread() is not threading.main_thread() and not is_virtual():
            self._hand_overs[thread := threading.get_ident()] += 1
            if self._random.random() < max(0.5 / self._hand_overs[thread], 0.01):
                sleep(self._random.uniform(*THREAD_PAUSE_SECONDS))

    def hold_loop(self) -> None:
        if threading.current_thread() is threading.main_thread() and thread_time() > self._next_pause:
            if not is_virtual():
                sleep(self._random.uniform(*LOOP_PAUSE_SECONDS))
            self._next_pause = self._draw_next_pause()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item):
    if item.config.option.shake is None:
        return (yield)
    shaker = Shaker(f"{item.config.option.shake} {item.nodeid}")
    with pytest.MonkeyPatch.context() as patch:

        def hold(owner, name, *, before=lambda: None, after=lambda: None):
            original = getattr(owner, name)

            @wraps(original)
            def call(*args, **options):
                before()
                result = original(*args, **options)
                after()
                return result

            patch.setattr(owner, name, call)

        hold(asyncio.BaseEventLoop, "call_soon_threadsafe", before=shaker.hold_thread)
        hold(threads, "call_handler", before=shaker.hold_thread)
        hold(job_threads, "call_handler", before=shaker.hold_thread)
        hold(threading.Event, "wait", after=shaker.hold_thread)
        hold(Future, "result", after=shaker.hold_thread)
        hold(DefaultSelector, "select", before=shaker.hold_loop)
        return (yield)
