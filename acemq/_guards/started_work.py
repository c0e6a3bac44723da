"""Follows the tasks that a handler starts, and its calls in thread pools, as by `asyncio.to_thread`.

Both go on when the handler ends, and asyncio does not say whose they are. So a worker wraps the event loop's
`create_task` and `run_in_executor`, and so does a consumer once a handler on its loop has dependencies to clean up.
Outside of handlers that changes nothing.
"""

import asyncio
import socket
import sys
import threading
from collections.abc import Callable, Generator
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary, WeakSet
lazy from concurrent.futures import InterpreterPoolExecutor

from acemq._util.aio.loop_methods import wrap_method

type OnTask = Callable[[asyncio.Task[Any]], None]

STARTED_WORK: ContextVar[StartedWork | None] = ContextVar("acemq_started_work", default=None)
_ON_DEMAND: WeakKeyDictionary[asyncio.AbstractEventLoop, set[ExitStack]] = WeakKeyDictionary()
"""For each loop, the users of `follow_started_work` that have not wrapped it yet."""
REFUSED = (
    "this work is refused, as the handler or step that has started it has ended; "
    "let it wait for its threads and tasks, or give them sessions of their own"
)


class StartedWork:
    """The work that one job, handler or step has started."""

    tasks: WeakSet[asyncio.Task[Any]] | None = None
    has_steps = False
    """Its tasks are the branches of a workflow, which has its own rules for them."""
    has_cleanup = False
    """Whether the cleanup of dependencies follows."""
    has_ended = has_failed = False
    """These describe its handler or step, once that has left work behind."""
    is_hurried = False
    """Its job was cancelled, and will soon be abandoned."""
    waiters = 0
    """So many handlers and steps within it have ended, and only wait for their work."""

    def __init__(self, outer: StartedWork | None = None, on_task: OnTask | None = None) -> None:
        self._outer = outer
        self._on_task: OnTask | None = on_task if outer is None else outer._on_task
        self.calls: set[PoolCall] = set()
        """The unfinished calls, also those of inner handlers and steps."""

    def with_outer(self) -> list[StartedWork]:
        return [self] if self._outer is None else [self, *self._outer.with_outer()]

    @contextmanager
    def awaited(self) -> Generator[None]:
        for each in self.with_outer():
            each.waiters += 1
        try:
            yield
        finally:
            for each in self.with_outer():
                each.waiters -= 1

    def add_task(self, task: asyncio.Task[Any]) -> None:
        if self.tasks is None:
            self.tasks = WeakSet()
        self.tasks.add(task)
        if self._on_task is not None:
            self._on_task(task)


class PoolCall:
    def __init__(self, work: StartedWork, function: Callable[[], object]) -> None:
        self.work = work
        self.function = function
        self.end: Future[None] = Future()
        self._thread = 0
        self.has_raised = False
        self.is_given_up = False
        """One wait for it has run out, so outer handlers need not wait again."""
        for each in work.with_outer():
            each.calls.add(self)

    def done(self) -> bool:
        return self.end.done()

    def is_in_package(self, package: str) -> bool:
        frame = sys._current_frames().get(self._thread)  # pyright: ignore[reportPrivateUsage]
        while frame is not None and not frame.f_globals.get("__name__", "").startswith(f"{package}."):
            frame = frame.f_back
        return frame is not None

    def run(self) -> object:
        if not self.end.set_running_or_notify_cancel():
            return None
        self._thread = threading.get_ident()
        token = STARTED_WORK.set(self.work)  # `run_in_executor` passes no context on.
        try:
            return self.function()
        except BaseException:
            self.has_raised = True
            raise
        finally:
            STARTED_WORK.reset(token)
            self._forget()
            self.end.set_result(None)

    def drop_unless_begun(self, *_: object) -> None:
        if self.end.cancel():
            self._forget()

    def _forget(self) -> None:
        for each in self.work.with_outer():
            each.calls.discard(self)


def follow_started_work(loop: asyncio.AbstractEventLoop, *, on_demand: bool = False) -> Callable[[], None]:
    """Make the loop add tasks and calls to `STARTED_WORK`. Returns a function that ends this.

    `on_demand`: leave the loop alone until `demand_started_work` is called on it.
    """
    ends = ExitStack()
    if on_demand:
        waiting = _ON_DEMAND.setdefault(loop, set())
        waiting.add(ends)
        ends.callback(waiting.discard, ends)
    else:
        _wrap(loop, ends)
    return ends.close


def demand_started_work() -> None:
    try:
        loop = asyncio.get_running_loop()
    except RuntimeError:  # A coroutine may run in a thread without a loop.
        return
    waiting = _ON_DEMAND.get(loop)
    while waiting:
        _wrap(loop, waiting.pop())


def _wrap(loop: asyncio.AbstractEventLoop, ends: ExitStack) -> None:
    ends.callback(wrap_method(loop, "create_task", _create_task))
    ends.callback(wrap_method(loop, "run_in_executor", _run_in_executor))


def _create_task(create: Callable[..., asyncio.Task[Any]], /, *args: Any, **options: Any) -> asyncio.Task[Any]:
    task = create(*args, **options)
    if (work := STARTED_WORK.get()) is not None:
        work.add_task(task)
    return task


def _shares_objects(executor: Executor | None) -> bool:
    """Whether it calls functions in threads of this interpreter."""
    if executor is None:
        return True
    return isinstance(executor, ThreadPoolExecutor) and not isinstance(executor, InterpreterPoolExecutor)


def _run_in_executor(
    submit: Callable[..., asyncio.Future[Any]], executor: Executor | None, func: Callable[..., Any], *args: Any
) -> asyncio.Future[Any]:
    work = STARTED_WORK.get()
    # The look-up of a host has no effect, and other executors may pickle the function.
    if work is None or func is socket.getaddrinfo or not _shares_objects(executor):
        return submit(executor, func, *args)
    call = PoolCall(work, partial(func, *args))
    try:
        outcome = submit(executor, call.run)
    except BaseException:
        call.drop_unless_begun()
        raise
    outcome.add_done_callback(call.drop_unless_begun)
    return outcome
