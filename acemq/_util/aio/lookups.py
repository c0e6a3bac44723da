"""Looks up host names for acemq's connections outside the event loop's default threads, which a program can fill.

The drivers call `loop.getaddrinfo` themselves, and would check a certificate against an address given for the name.
So that method of the loop is replaced by one that differs only within `own_lookups`.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any

from acemq._util.aio.threads import in_own_thread

_is_own = ContextVar("acemq connects", default=False)


@contextmanager
def own_lookups() -> Generator[None]:
    """Give each look-up in the block a thread. A loop with a resolver of its own, such as uvloop, keeps that."""
    with suppress(RuntimeError):  # this thread has no loop
        loop: Any = asyncio.get_running_loop()
        if getattr(loop.getaddrinfo, "__func__", None) is asyncio.BaseEventLoop.getaddrinfo:
            loop.getaddrinfo = _getaddrinfo
    token = _is_own.set(True)
    try:
        yield
    finally:
        with suppress(ValueError):  # the garbage collector ends an abandoned task in another context
            _is_own.reset(token)


async def _getaddrinfo(host: Any, port: Any, **options: int) -> Any:
    if _is_own.get():
        return await in_own_thread(partial(socket.getaddrinfo, host, port, **options), "acemq looks up")
    loop: Any = asyncio.get_running_loop()
    return await asyncio.BaseEventLoop.getaddrinfo(loop, host, port, **options)
