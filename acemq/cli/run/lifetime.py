"""The life of a worker's process: signals stop its `App` within one time limit, and the result is its exit code.

After that limit the process is ended, even if Python would wait longer for its threads.
"""

import asyncio
import atexit
import logging
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Collection, Coroutine
from contextvars import Context
from datetime import timedelta
from functools import partial
from typing import Any

from acemq._util.aio import Deadline
from acemq._util.aio.signals import HURRIED_LIMIT, StopSignals
from acemq.cli.exit_codes import ExitCode, exit_code_of
from acemq.cli.logs import set_up_logging
from acemq.cli.run.parent import FINISHED, MAKES_ROOM, NOT_READY, READY, STOPPING, TURNED, Parent
from acemq.cli.run.probes import RunProbes
from acemq.core.message import CURRENT
from acemq.errors import AcemqError, ConnectionFailedError, StoreUnavailableError
lazy from acemq.app import Run
lazy from acemq.cli.run.limits import LimitWatch

log = logging.getLogger("acemq")

TURN_LIMIT = timedelta(seconds=1)
"""Time by which a stop may exceed its limit. Then the event loop must be blocked, and the process is ended."""
LAST_WRITES_LIMIT = timedelta(seconds=1.5)
"""Further time for a job store to record the last outcomes, if the event loop is not blocked."""

EXIT_SECONDS = 0.3
"""Seconds after the time limit in which Python may still exit by itself."""
LOG_SECONDS = 0.5
"""Seconds to wait for the last log line. Logging itself may be blocked."""


class Lifetime:
    """Handles signals from before the import of the program to the end of the process."""

    def __init__(self, socket_of_parent: int | None, *, is_for_jobs: bool) -> None:
        """`is_for_jobs`: it is `acemq jobs work`, which ends with its worker, and has exit codes of its own."""
        self._is_for_jobs = is_for_jobs
        self._deadline = Deadline()
        self._forced_end = ForcedEnd()
        self.signals = StopSignals(self._interrupt_import)
        self.signals.begin()
        # It is registered before the program's own exit functions, so it runs after them.
        atexit.register(self._ignore_repeated_signal)
        self.probes = RunProbes(self.signals, on_turn=self._turned)
        self.free_port: Callable[[], None] = lambda: None
        """Frees the metrics port for the successor."""
        self._leaving: asyncio.Task[None] | None = None
        self._parent = None if socket_of_parent is None else Parent(socket_of_parent, self.signals, self.probes)

    async def run(self, start: Callable[[], Run], watch_limits: Callable[[Run], LimitWatch] | None = None) -> ExitCode:
        run = start()
        run.is_alone = True
        run.left_running = HandlerTasks(run.loop).running
        self.probes.watch(run)
        self.signals.react_by(partial(self._told_to_stop, run))
        try:
            code = await self._until_ended(run, watch_limits)
        except Exception as error:
            is_away = isinstance(error, ConnectionFailedError) and not run.failed_in_program
            code = ExitCode.UNREACHABLE if is_away else ExitCode.ATTENTION
            if self._is_for_jobs and isinstance(error, AcemqError):
                code = ExitCode.UNREACHABLE if isinstance(error, StoreUnavailableError) else exit_code_of(error)
        self._forced_end.code = code
        before = self.signals.count
        self.signals.react_by(lambda: self._forced_end.within(HURRIED_LIMIT) if self.signals.count > before else None)
        self._forced_end.within(run.time_left)
        return code

    async def _until_ended(self, run: Run, watch_limits: Callable[[Run], LimitWatch] | None) -> ExitCode:
        await run.started()
        if not run.task.done():
            self._tell_parent(READY)
            if watch_limits is not None and self._parent is not None:
                self._leaving = asyncio.create_task(self._leave(watch_limits(run), self._parent), name="acemq limits")
        for worker in run.workers:
            worker.on_stuck = lambda problem: run.fail(AcemqError(problem), "a worker is stuck:")
        is_cut_short = False
        if self._is_for_jobs and run.workers:
            is_cut_short = bool((await run.workers[0].stopped()).interrupted) and self.signals.count > 1
            if not run.is_stopping:
                self._tell_parent(FINISHED)
                run.stop()
        drained = await run.ended()
        return ExitCode.DONE if drained.finished and not is_cut_short else ExitCode.PARTLY

    async def _leave(self, limits: LimitWatch, parent: Parent) -> None:
        """Stop as on a signal, once the process has reached a limit, has its turn, and has finished its work."""

        def make_room(concurrency: int) -> None:
            self.free_port()
            parent.tell(MAKES_ROOM, str(concurrency))

        await parent.wait_for_turn(await limits.reached())
        await limits.finish_work(make_room)
        if not self.signals.count:
            self.signals.pass_on(1)

    def _turned(self) -> None:
        if self._parent is not None:
            self._parent.tell(TURNED, "" if self.probes.ready()[0] else NOT_READY)

    def _ignore_repeated_signal(self) -> None:
        """Python removes its handlers while it exits. A launcher's second SIGTERM would then give the code 143."""
        if self.signals.count:
            signal.signal(signal.SIGTERM, signal.SIG_IGN)

    def _interrupt_import(self) -> None:
        main = threading.main_thread()
        if threading.current_thread() is main:
            raise KeyboardInterrupt
        self._forced_end.within(HURRIED_LIMIT)  # a module may ignore the interruption
        if sys.platform != "win32":  # Only a child process gets here, and Windows has none.
            signal.pthread_kill(main.ident or 0, signal.SIGTERM)

    def _told_to_stop(self, run: Run) -> None:
        """Start the time limit here, as a blocked event loop calls `_stop` late or never."""
        self._deadline.within(run.time_left)
        if self.signals.count > 1:
            self._deadline.within(HURRIED_LIMIT)
        self._forced_end.within(self._deadline.left + TURN_LIMIT)
        run.loop.call_soon_threadsafe(self._stop, run)

    def _stop(self, run: Run) -> None:
        self._tell_parent(STOPPING)
        run.within(left := self._deadline.left)
        run.stop()
        if run.workers:
            run.loop.call_later(left.total_seconds(), self._forced_end.postpone, LAST_WRITES_LIMIT)

    def _tell_parent(self, what: str) -> None:
        if self._parent is not None:
            self._parent.tell(what)


class HandlerTasks:
    """Tasks that inherit a handler's context. It keeps them, as an event loop does not, so that none disappears."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._tasks: set[asyncio.Future[Any]] = set()
        self._make: Any = loop.get_task_factory() or _make_task
        loop.set_task_factory(self._create)

    def running(self) -> Collection[asyncio.Task[Any]]:
        return [task for task in self._tasks if isinstance(task, asyncio.Task)]

    def _create(self, loop: asyncio.AbstractEventLoop, work: Any, /, **options: Any) -> asyncio.Future[Any]:
        task: asyncio.Future[Any] = self._make(loop, work, **options)
        context: Context | None = options.get("context")
        if (CURRENT.get() if context is None else context.get(CURRENT)) is not None:
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        return task


def _make_task(loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, Any], **options: Any) -> asyncio.Task[Any]:
    return asyncio.Task(work, loop=loop, **options)


class ForcedEnd:
    """A thread that ends the process, even if the event loop is blocked or functions still run in threads."""

    def __init__(self) -> None:
        self.code: ExitCode | None = None
        """Exit code of the `App`, once it has ended. Then only functions in threads can hold the process up."""
        self._extra = timedelta()

    def within(self, limit: timedelta) -> None:
        """End the process after this time. The earliest end counts. Safe in a signal handler or a thread."""
        timer = threading.Timer(limit.total_seconds() + EXIT_SECONDS, self._end)
        timer.daemon = True
        timer.start()

    def postpone(self, extra: timedelta) -> None:
        """Give an `App` that has not ended this much more time, once."""
        self._extra = extra

    def _end(self) -> None:
        if self.code is None:
            time.sleep(self._extra.total_seconds())
        try:
            saying = threading.Thread(target=_say_why, args=(self.code is not None,), daemon=True)
            saying.start()
            saying.join(LOG_SECONDS)
        finally:
            os._exit(self.code or ExitCode.PARTLY)


def _say_why(has_run: bool) -> None:
    set_up_logging(None)  # normally set up after the import, which may not have ended
    frame = sys._current_frames().get(threading.main_thread().ident or 0)  # pyright: ignore[reportPrivateUsage]
    if has_run or frame is None:
        log.warning("the process ends, though functions still run in threads")
    else:
        place = f"{frame.f_code.co_name!r} ({frame.f_code.co_filename}:{frame.f_lineno})"
        log.error("the process is ended, because its main thread is blocked in %s", place)
    logging.shutdown()
    for stream in (sys.stdout, sys.stderr):
        stream.flush()
