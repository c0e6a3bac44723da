"""Looks up host names for acemq's connections outside the event loop's default threads, which a program can fill.

The drivers call `loop.getaddrinfo` themselves, and would check a certificate against an address given for the name.
So `own_lookups` wraps that method of the loop for the time of its block. The look-ups of other tasks stay as they are.
"""

import asyncio
import socket
from collections.abc import Awaitable, Callable, Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any

from acemq._util.aio.loop_methods import unwrapped, wrap_method
from acemq._util.aio.threads import in_own_thread

_is_own = ContextVar("acemq connects", default=False)


@contextmanager
def own_lookups() -> Generator[None]:
    """Give each look-up in the block a thread. A loop with a resolver of its own, such as uvloop, keeps that."""
    restore = None
    with suppress(RuntimeError):  # This thread may have no loop.
        loop = asyncio.get_running_loop()
        if getattr(unwrapped(loop.getaddrinfo), "__func__", None) is asyncio.BaseEventLoop.getaddrinfo:
            restore = wrap_method(loop, "getaddrinfo", _getaddrinfo)
    token = _is_own.set(True)
    try:
        yield
    finally:
        if restore is not None:
            restore()
        with suppress(ValueError):  # The garbage collector ends an abandoned task in another context.
            _is_own.reset(token)


async def _getaddrinfo(original: Callable[..., Awaitable[Any]], host: Any, port: Any, **options: int) -> Any:
    if _is_own.get():
        return await in_own_thread(partial(socket.getaddrinfo, host, port, **options), "acemq looks up")
    return await original(host, port, **options)
