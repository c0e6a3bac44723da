"""Wakes the consumers, relays and workers of this process when a caller commits."""

import asyncio
from collections.abc import Callable, Hashable
from contextlib import suppress
from weakref import WeakKeyDictionary

from sqlalchemy import Connection
from sqlalchemy.orm import Session, SessionTransaction

from .hooks import add_hook
from .session_hooks import add_session_hook

type Committer = Session | Connection | None
"""The object that reports the commit. `None` for a connection of a driver, which reports nothing."""
type _Wake = tuple[asyncio.AbstractEventLoop, Callable[..., object], tuple[Hashable, ...]]

_WAITING: WeakKeyDictionary[Session | Connection, dict[_Wake, None]] = WeakKeyDictionary()
"""Calls that wait for the end of the current transaction, in order."""


def wake_after_commit(
    committer: Committer, loop: asyncio.AbstractEventLoop, wake: Callable[..., object], *arguments: Hashable
) -> None:
    """Call `wake` on its loop after the commit, in whichever thread that happens. A rollback may call it, too."""
    if committer is None:
        return
    if isinstance(committer, Connection):
        add_hook(committer, "after_commit", _wake_waiting)
    else:
        add_session_hook(committer, "after_transaction_end", _session_ended)
    _WAITING.setdefault(committer, {})[loop, wake, arguments] = None


def _session_ended(session: Session, transaction: SessionTransaction) -> None:
    if transaction.parent is None:
        _wake_waiting(session)


def _wake_waiting(committer: Session | Connection) -> None:
    waiting, _WAITING[committer] = _WAITING[committer], {}
    try:
        running = asyncio.get_running_loop()
    except RuntimeError:  # This thread has no loop.
        running = None
    for loop, wake, arguments in waiting:
        call_soon = loop.call_soon if loop is running else loop.call_soon_threadsafe  # The latter writes to a socket.
        with suppress(RuntimeError):  # the loop is closed
            call_soon(wake, *arguments)


class CommitNotifier:
    """Wakes the listeners of this process that wait for one table."""

    def __init__(self) -> None:
        self._listeners: list[tuple[asyncio.AbstractEventLoop, Callable[[], None]]] = []

    def notify_after_commit(self, committer: Committer) -> None:
        for loop, wake in tuple(self._listeners):
            wake_after_commit(committer, loop, wake)

    def notify(self) -> None:
        for loop, wake in tuple(self._listeners):
            with suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(wake)

    async def listen(self, wake: Callable[[], None]) -> None:
        self._listeners.append(listener := (asyncio.get_running_loop(), wake))
        try:
            await asyncio.Event().wait()
        finally:
            self._listeners.remove(listener)
