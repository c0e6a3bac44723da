"""Tasks that handlers start and do not await. A stop waits for them for a short time."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Coroutine
from contextvars import Context
from typing import Any

from acemq.message import CURRENT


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
