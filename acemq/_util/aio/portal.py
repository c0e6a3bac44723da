"""Calls from any thread onto an event loop in another thread."""

import asyncio
import os
import threading
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import suppress
from contextvars import Context
from functools import partial
from typing import Any

from acemq._util.aio.daemons import is_in_last_finalizer, paused_at_exit
from acemq._util.aio.event_loops import chosen_loop
from acemq._util.aio.greenlets import start_in_real_thread
from acemq._util.aio.log_thread import LogThread
from acemq.errors import ClosedError, LoopError

_LOOP_CHECK_SECONDS = 1.0
"""How often a waiting call checks that its event loop still runs."""
_BLOCKED_CHECKS = 30
"""So many checks without an answer mean that a loop is blocked. Unlike time, they stop with a suspended process."""

# `asyncio.run` stops its loop between the steps of its end. On a busy machine that takes a while.
_BETWEEN_RUNS_CHECKS = 50
_BETWEEN_RUNS_SECONDS = 0.01

_STOP_SECONDS = 5.0
"""Longest wait for the remaining tasks of a loop that stops."""
_STOP_CHECK_SECONDS = 0.005
_BLOCKED_TEXT = (
    "the event loop that serves this call is blocked, and may be waiting for it; "
    "await the call in that loop, or wait there with asyncio.to_thread(…)"
)
_GREENLETS_TEXT = (
    "gevent or eventlet has replaced this program's threads, and an event loop needs a real one; run the program with "
    "threads, such as `gunicorn -k gthread`"
)


class Portal:
    """Makes calls on an event loop that runs in another thread, and waits for their results."""

    def __init__(self, loop: asyncio.AbstractEventLoop, what: str, *, is_patient: bool = False) -> None:
        """Unless it `is_patient`, a loop that stays blocked is a `LoopError`: it may be waiting for the caller."""
        self._loop = loop
        self._what = what
        self._process = os.getpid()
        self._is_patient = is_patient

    @property
    def is_of_parent(self) -> bool:
        """Whether this is a forked child, in which the loop does not run."""
        return os.getpid() != self._process

    def call[T](self, work: Callable[[], Awaitable[T]]) -> T:
        """Return or raise what `work` does. A `KeyboardInterrupt` cancels `work` and is raised once that has ended.

        `work` runs in the context of the caller: in a handler, what it publishes is correlated with the message.
        """
        self._check()
        done: Future[T] = Future()
        tasks: list[asyncio.Task[T]] = []

        async def run() -> T:
            return await work()

        def start() -> None:
            task = self._loop.create_task(run())
            tasks.append(task)
            # This comes a turn later, so a write that the call has scheduled has left when the caller continues.
            task.add_done_callback(partial(_hand_over, done, self._closed))

        def cancel() -> None:
            for task in tasks:
                task.cancel()

        try:
            self._loop.call_soon_threadsafe(start)  # The callback runs in the context of this thread.
        except RuntimeError:
            raise self._closed() from None
        try:
            return self._result_of(done, cancel)
        except KeyboardInterrupt:
            # A second interrupt leaves without waiting.
            self._loop.call_soon_threadsafe(cancel)
            done.exception()
            raise

    def _result_of[T](self, done: Future[T], cancel: Callable[[], None]) -> T:
        unanswered: list[None] = []
        while True:
            try:
                done.exception(_LOOP_CHECK_SECONDS)
            except TimeoutError:
                # A loop that has ended meanwhile never sets the result.
                if self._loop.is_closed():
                    raise self._closed() from None
            else:
                return done.result()
            if not self._is_patient and _stays_blocked(self._loop, unanswered):
                with suppress(RuntimeError):  # the loop is closed
                    self._loop.call_soon_threadsafe(cancel)
                raise LoopError(_BLOCKED_TEXT)

    def _check(self) -> None:
        if self.is_of_parent:
            raise LoopError(f"{self._what} was opened before this process was forked; connect again after the fork")
        if is_in_a_loop():
            raise LoopError(
                f"a blocking call of {self._what} inside a running event loop would stop that loop; "
                "await the asynchronous connection there, or make the call in a thread: asyncio.to_thread(…)"
            )
        if is_in_last_finalizer():
            raise ClosedError(f"{self._what} has ended with the program; make a last call in an `atexit` function")
        if not self._loop.is_running():
            raise self._closed()

    def _closed(self) -> ClosedError:
        return ClosedError(f"{self._what} is closed; connect again")


def is_in_a_loop() -> bool:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


class LoopEndedError(Exception):
    """The other event loop has stopped, or has cancelled the call."""


async def call_in[T](
    loop: asyncio.AbstractEventLoop, work: Callable[[], Awaitable[T]], *, is_patient: bool = False
) -> T:
    """Await `work` in that loop, in the context of the caller. Cancelling the caller cancels `work`.

    Unless the caller `is_patient`, a loop that stays blocked is a `LoopError`: it may be waiting for the caller.
    """
    if loop is asyncio.get_running_loop():
        return await work()
    outcome: Future[T] = Future()
    unanswered: list[None] = []

    async def run() -> T:
        return await work()

    def start() -> None:
        def cancel(_: object) -> None:
            if outcome.cancelled():
                with suppress(RuntimeError):  # the loop is closed
                    loop.call_soon_threadsafe(task.cancel)

        if not outcome.cancelled():
            task = loop.create_task(run())
            task.add_done_callback(partial(_hand_over, outcome, LoopEndedError))
            outcome.add_done_callback(cancel)

    try:
        loop.call_soon_threadsafe(start)
    except RuntimeError:
        raise LoopEndedError from None
    waiting = asyncio.wrap_future(outcome)
    try:
        while not (await asyncio.wait((waiting,), timeout=_LOOP_CHECK_SECONDS))[0]:
            if await has_stopped(loop) and not outcome.done():
                raise LoopEndedError
            if not is_patient and _stays_blocked(loop, unanswered):
                raise LoopError(_BLOCKED_TEXT)
        return waiting.result()
    finally:
        outcome.cancel()
        waiting.cancel()


def _stays_blocked(loop: asyncio.AbstractEventLoop, unanswered: list[None]) -> bool:
    """Make one more check, which the loop answers by clearing the list."""
    unanswered.append(None)
    with suppress(RuntimeError):  # the loop is closed
        loop.call_soon_threadsafe(unanswered.clear)
    return len(unanswered) > _BLOCKED_CHECKS


async def has_stopped(loop: asyncio.AbstractEventLoop) -> bool:
    """Whether the loop is closed, or has not run for a moment."""
    for _ in range(_BETWEEN_RUNS_CHECKS):
        if loop.is_running():
            return False
        if loop.is_closed():
            break
        await asyncio.sleep(_BETWEEN_RUNS_SECONDS)
    return True


def _hand_over[T](outcome: Future[T], if_cancelled: Callable[[], Exception], task: asyncio.Task[T]) -> None:
    error = if_cancelled() if task.cancelled() else task.exception()
    if not outcome.set_running_or_notify_cancel():
        return
    if error is None:
        outcome.set_result(task.result())
    else:
        outcome.set_exception(error)


class LoopThread:
    """An event loop in a thread of its own, from `start` to `stop`."""

    def __init__(self, name: str, *, beside_gevent: bool = False) -> None:
        """`beside_gevent`: run even under gevent, where the threads that the loop starts take turns with it."""
        self._name = name
        self._beside_gevent = beside_gevent
        self._over: asyncio.Event
        self._loop: asyncio.AbstractEventLoop
        self._thread: threading.Thread | None = None
        self._log: LogThread

    def start(self) -> asyncio.AbstractEventLoop:
        """Start the thread and return its running loop."""
        running: Future[None] = Future()
        self._log = LogThread(f"{self._name} log")
        # Python does not wait for it at the end of the program.
        serve = partial(self._serve, running, threading.get_native_id())
        self._thread = threading.Thread(target=serve, name=self._name, daemon=True)
        if self._beside_gevent:
            start_in_real_thread(self._thread)
        else:
            self._thread.start()
        running.result()
        return self._loop

    def _serve(self, running: Future[None], starter: int) -> None:
        async def until_over() -> None:
            self._over = asyncio.Event()
            self._loop = asyncio.get_running_loop()
            running.set_result(None)
            await self._over.wait()

        if threading.get_native_id() == starter:
            running.set_exception(LoopError(_GREENLETS_TEXT))
            return
        try:
            runner = asyncio.Runner(loop_factory=chosen_loop())
            runner.get_loop()
        except Exception as error:  # The setting may be wrong, or there may be no more open files.
            running.set_exception(error)
            return
        self._log.serve()
        try:
            with paused_at_exit(runner.get_loop()), runner:
                runner.run(until_over())
        finally:
            self._log.end()

    def stop(self) -> None:
        """Cancel the remaining tasks and end the loop, within 10 s. Idempotent."""
        if self._thread is not None and self._thread.is_alive() and not self._loop.is_closed():
            self.begin_stop()
            self.join()

    def begin_stop(self) -> None:
        """Let the running loop end, and return at once."""
        self._loop.call_soon_threadsafe(self._over.set)

    def stop_after(self, last: Callable[[], Awaitable[object]]) -> None:
        """Stop once `last` has ended. Returns at once."""

        async def end() -> None:
            try:
                await last()
            finally:
                self._over.set()

        # The stop gets a context of its own, as it does not belong to the handler that may have asked for it.
        Context().run(asyncio.run_coroutine_threadsafe, end(), self._loop)

    def join(self) -> None:
        """Return when the loop has ended and its log lines are written, or after 10 s."""
        if self._thread is not None:
            self._thread.join(_STOP_SECONDS)
            self._log.join(_STOP_SECONDS)

    async def ended(self) -> None:
        """Wait as `join` does, in a coroutine. It polls, because a program that ends may start no more threads."""

        def is_alive(thread: threading.Thread | None) -> bool:
            return thread is not None and thread.is_alive()

        if threading.current_thread() not in (self._thread, self._log.thread):
            deadline = time.monotonic() + 2 * _STOP_SECONDS
            while (is_alive(self._thread) or is_alive(self._log.thread)) and time.monotonic() < deadline:
                await asyncio.sleep(_STOP_CHECK_SECONDS)


class WaitingThread:
    """A thread that waits for a coroutine in another thread, and meanwhile makes the calls that only it can make.

    It serves one coroutine, which hands it calls such as those on the thread's database connection.
    """

    def __init__(self) -> None:
        self._calls: asyncio.Queue[tuple[Callable[[], object], Future[Any]]] = asyncio.Queue()
        self._served: int | None = None

    @property
    def serves_caller(self) -> bool:
        """Whether the coroutine is under way, and runs in the thread of the caller."""
        return threading.get_ident() == self._served

    def wait_for[T](self, portal: Portal, work: Callable[[], Awaitable[T]]) -> T:
        """Run `work` in the loop of the portal, and return or raise what it does."""

        async def run() -> T:
            self._served = threading.get_ident()
            try:
                return await work()
            finally:
                self._served = None
                self._calls.shutdown()

        async def start() -> asyncio.Task[T]:
            return asyncio.create_task(run())

        task = portal.call(start)
        try:
            with suppress(asyncio.QueueShutDown):
                while True:
                    _answer(*portal.call(self._calls.get))
            return portal.call(lambda: task)
        finally:
            # If the wait was interrupted, no call gets an answer.
            with suppress(RuntimeError):  # The loop is closed.
                task.get_loop().call_soon_threadsafe(task.cancel)

    async def call[T](self, work: Callable[[], T]) -> T:
        """Make a call in the waiting thread."""
        answer = Future[T]()
        self._calls.put_nowait((work, answer))
        return await asyncio.wrap_future(answer)


def _answer(work: Callable[[], object], answer: Future[Any]) -> None:
    if answer.set_running_or_notify_cancel():
        try:
            answer.set_result(work())
        except Exception as error:
            answer.set_exception(error)
