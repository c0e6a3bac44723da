"""Keeps background tasks until they end. An event loop refers to its tasks only weakly."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any


def mark_as_read(done: asyncio.Future[Any]) -> None:
    """Keep asyncio from logging the exception of a future whose callers may be gone."""
    if not done.cancelled():
        done.exception()


def resolve(waiting: asyncio.Future[None]) -> None:
    """End a wait, unless it has ended or was cancelled."""
    if not waiting.done():
        waiting.set_result(None)


class TaskSet(set[asyncio.Task[Any]]):
    """The unfinished tasks of one owner. `on_error` gets the name and the exception of a task that has failed."""

    def __init__(self, on_error: Callable[[str, BaseException], None] | None = None) -> None:
        super().__init__()
        self._on_error = on_error

    def start[T](self, work: Coroutine[Any, Any, T], name: str | None = None) -> asyncio.Task[T]:
        task = asyncio.create_task(work, name=name)
        self.add(task)
        task.add_done_callback(self._ended)
        return task

    async def wait(self) -> None:
        """Wait for the tasks that have been started so far."""
        if self:
            await asyncio.wait(self)

    def _ended(self, task: asyncio.Task[Any]) -> None:
        self.discard(task)
        if self._on_error is not None and not task.cancelled() and (error := task.exception()) is not None:
            self._on_error(task.get_name(), error)
