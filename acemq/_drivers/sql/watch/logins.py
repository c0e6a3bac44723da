"""Logins that a watch can give up. A frozen server accepts connections, and some drivers then wait without end."""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Any

from sqlalchemy.util import greenlet_spawn

from acemq._util.aio import run_in_own_thread

from .connections import PendingLogin

_NO_ANSWER = "the database has not answered this login"
_GRACE_TURNS = 50
_TURN_SECONDS = 0.02
"""A login may have waited for a blocked event loop, so it gets another second in which that loop runs."""


async def log_in_on_loop(connect: Callable[[], Any], pending: set[PendingLogin], now: int) -> Any:
    loop = asyncio.get_running_loop()
    limit = asyncio.timeout(None)

    def expire_after(turns: int) -> None:
        if login not in pending or limit.expired():
            return
        if turns:
            loop.call_later(_TURN_SECONDS, expire_after, turns - 1)
        else:
            limit.reschedule(loop.time())

    def give_up() -> None:
        try:
            loop.call_soon_threadsafe(expire_after, _GRACE_TURNS)
        except RuntimeError:  # The loop is closed.
            pending.discard(login)

    pending.add(login := PendingLogin(give_up, now))
    try:
        async with limit:
            return await greenlet_spawn(connect)
    except TimeoutError:
        if limit.expired():
            raise TimeoutError(_NO_ANSWER) from None
        raise
    finally:
        pending.discard(login)


def log_in_from_thread(connect: Callable[[], Any], pending: set[PendingLogin], now: int) -> Any:
    """The driver runs in another thread, which is left behind if the watch gives up."""
    is_over = threading.Event()
    try:
        opening = run_in_own_thread(connect, "acemq logs in")
    except RuntimeError:  # The program ends, and starts no more threads.
        return connect()
    opening.add_done_callback(lambda _: is_over.set())
    pending.add(login := PendingLogin(is_over.set, now))
    try:
        is_over.wait()
    finally:
        pending.discard(login)
    if opening.done():
        return opening.result()
    opening.add_done_callback(_close_late)
    raise TimeoutError(_NO_ANSWER)


def _close_late(opening: Future[Any]) -> None:
    with suppress(Exception):  # Its caller has had an error already.
        opening.result().close()
