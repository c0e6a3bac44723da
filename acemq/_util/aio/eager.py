"""Eager tasks: the first step runs at once, so that a task that never waits needs no turn of the event loop."""

import asyncio
import sys
from collections.abc import Coroutine
from contextvars import Context
from typing import Any


def start_eagerly[T](
    work: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop, *, name: str, context: Context
) -> asyncio.Task[T]:
    """Start a task and return once it has ended or waits for the first time. Call it in a task of `loop`."""
    if sys.version_info >= (3, 12):
        return asyncio.Task(work, loop=loop, name=name, context=context, eager_start=True)
    task: asyncio.Task[T] = asyncio.Task(work, loop=loop, name=name, context=context)
    # Python 3.11, which is not changed any more, keeps the first step here. Another loop takes it in its next turn.
    ready = getattr(loop, "_ready", None)
    if not ready:
        return task
    step = ready.pop()
    if getattr(step._callback, "__self__", None) is task:
        _run(step, loop)
    else:
        ready.append(step)  # another thread has added a step in between
    return task


def _run(step: asyncio.Handle, loop: asyncio.AbstractEventLoop) -> None:
    caller: Any = asyncio.current_task(loop)
    asyncio.tasks._leave_task(loop, caller)
    try:
        step._run()
    finally:
        asyncio.tasks._enter_task(loop, caller)
