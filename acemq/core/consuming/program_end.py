"""Stops consumers with plain functions as handlers when the main thread ends.

Python then closes its thread pools: before it calls `atexit` functions, and while other threads still run. Every later
message would fail, as no thread could run its handler.
"""

from __future__ import annotations

import asyncio
import os
import threading
from concurrent.futures import thread as _  # noqa: F401  # registers its exit first, to run after ours
from concurrent.futures import wait
from contextlib import suppress
from typing import TYPE_CHECKING
from weakref import WeakKeyDictionary

from acemq.core.consuming.shutdown import Stage
from acemq.errors import ClosedError

if TYPE_CHECKING:
    from acemq.core.consuming.consumer import Consumer

_POLL_SECONDS = 1.0

_running: WeakKeyDictionary[Consumer, asyncio.AbstractEventLoop] = WeakKeyDictionary()
_lock = threading.Lock()
_is_over = False


def drain_at_program_end(consumer: Consumer) -> None:
    """Drain the consumer when the main thread ends, if its event loop runs then. `ClosedError`: it has ended."""
    with _lock:
        if _is_over:
            raise ClosedError(
                f"{consumer.queue!r} cannot be consumed by a plain function once the main thread has ended, as Python "
                "starts no more work in threads; keep the main thread, or make the handler `async def`"
            )
        _running[consumer] = asyncio.get_running_loop()


def _drain_all() -> None:
    global _is_over
    with _lock:
        _is_over = True
        running = list(_running.items())
    for stage in Stage:
        # All consumers of a stage at once. Otherwise each would wait for the handlers of the one before it.
        stops = [
            (asyncio.run_coroutine_threadsafe(consumer.drain(), loop), loop)
            for consumer, loop in running
            if consumer.stage is stage and loop.is_running()
        ]
        for stop, loop in stops:
            while not stop.done() and loop.is_running():
                wait([stop], _POLL_SECONDS)


def _forget() -> None:
    """Forget all consumers in a forked child, as their event loops run only in the parent."""
    global _lock
    _lock = threading.Lock()
    _running.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget)
with suppress(RuntimeError):  # imported by an `atexit` function, after the pools were closed
    # No public function registers a call before the pools close.
    threading._register_atexit(_drain_all)  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
