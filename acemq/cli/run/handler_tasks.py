"""Tasks that handlers start and do not await. A stop waits for them."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Collection, Coroutine
from types import FrameType
from typing import Any

from acemq.message import current_message

_DRIVERS = frozenset({"acemq", "aiormq", "aiosqlite", "asyncmy", "asyncpg", "psycopg", "sqlalchemy"})
"""Packages whose tasks are not those of handlers, even where a handler was the first to need them."""


class HandlerTasks:
    """Tasks that handlers start. It keeps them, as an event loop does not, so that none disappears before its end."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._tasks: set[asyncio.Future[Any]] = set()
        self._make: Any = loop.get_task_factory() or _make_task
        loop.set_task_factory(self._create)

    def running(self) -> Collection[asyncio.Task[Any]]:
        return [task for task in self._tasks if isinstance(task, asyncio.Task)]

    def _create(self, loop: asyncio.AbstractEventLoop, work: Any, /, **options: Any) -> asyncio.Future[Any]:
        task: asyncio.Future[Any] = self._make(loop, work, **options)
        is_in_handler = current_message() is not None or (self._tasks and asyncio.current_task(loop) in self._tasks)
        if is_in_handler and _is_of_program(work, inspect.currentframe()):
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)
        return task


def _make_task(loop: asyncio.AbstractEventLoop, work: Coroutine[Any, Any, Any], **options: Any) -> asyncio.Task[Any]:
    return asyncio.Task(work, loop=loop, **options)


def _is_of_program(work: Any, factory: FrameType | None) -> bool:
    """Whether the program has written this coroutine, or starts it itself, as in `create_task(mq.send(…))`."""
    caller = factory and factory.f_back
    while caller is not None and _package_of(caller) == "asyncio":
        caller = caller.f_back
    return not {_package_of(getattr(work, "cr_frame", None)), _package_of(caller)} <= _DRIVERS


def _package_of(frame: FrameType | None) -> str:
    return "" if frame is None else str(frame.f_globals.get("__name__")).partition(".")[0]
