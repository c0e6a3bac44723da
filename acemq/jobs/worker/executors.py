"""Follows the calls that an `async` handler leaves to a thread pool, as by `asyncio.to_thread` or `sync_to_async`.

asyncio forgets such a call when its caller is cancelled, but the thread goes on. All of them pass through the event
loop's `run_in_executor`, so a worker wraps that method while it runs. Outside of jobs it changes nothing.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from typing import Any

from acemq._util.aio.loop_methods import wrap_method
from acemq.jobs.context import CURRENT_JOB, run_of


def follow_executor_calls(loop: asyncio.AbstractEventLoop) -> Callable[[], None]:
    """Make the loop give the end of each such call to the run that has made it. Returns a function that ends this."""
    return wrap_method(loop, "run_in_executor", _run_in_executor)


def _run_in_executor(
    submit: Callable[..., asyncio.Future[Any]], executor: Executor | None, func: Callable[..., Any], *args: Any
) -> asyncio.Future[Any]:
    job = CURRENT_JOB.get()
    follow = None if job is None else getattr(run_of(job), "follow", None)
    # The look-up of a host has no effect, and other executors may pickle the function.
    if follow is None or func is socket.getaddrinfo or not isinstance(executor, ThreadPoolExecutor | None):
        return submit(executor, func, *args)
    end: Future[None] = Future()

    def call() -> Any:
        if not end.set_running_or_notify_cancel():
            return None
        try:
            return func(*args)
        finally:
            end.set_result(None)

    outcome = submit(executor, call)
    outcome.add_done_callback(lambda _: end.cancel())  # The cancel succeeds only before the call has begun.
    follow(end)
    return outcome
