"""Lets event loops in background threads finish their work when the program ends."""

import asyncio
import threading
from collections.abc import Callable, Coroutine, Iterable
from concurrent.futures import thread as _  # noqa: F401  # It registers its exit first, which then runs after ours.
from concurrent.futures import wait
from contextlib import suppress
from typing import Any

_POLL_SECONDS = 1.0


def before_pools_close(call: Callable[[], None]) -> None:
    """Make the call when the main thread ends, before Python closes its thread pools. `atexit` would be too late."""
    with suppress(RuntimeError):  # An `atexit` function may import acemq after the pools were closed.
        threading._register_atexit(call)  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]


def finish_in_loops(calls: Iterable[tuple[Coroutine[Any, Any, object], asyncio.AbstractEventLoop]]) -> None:
    """Start all calls, each in its event loop. Block until each has ended or its loop has stopped."""
    started = [(asyncio.run_coroutine_threadsafe(call, loop), loop) for call, loop in calls]
    for outcome, loop in started:
        while not outcome.done() and loop.is_running():
            wait([outcome], _POLL_SECONDS)
