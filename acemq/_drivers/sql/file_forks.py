"""Keeps the SQLite files of acemq closed during a fork.

SQLite notes its locks for the whole process. A child would inherit the notes without the locks, also for its own new
connections. It could then wait for ever, or write to a log that the parent has deleted. Where a connection cannot be
closed, the child refuses the file.
"""

import asyncio
import os
import threading
from collections.abc import Generator
from contextlib import contextmanager, suppress
from typing import Protocol
from weakref import WeakSet

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._util.aio import run_in_own_thread
from acemq._util.aio.forks import never_finalize
from acemq.errors import ConfigurationError

_CLOSE_SECONDS = 10.0
"""Longest wait for the transactions of other threads. One may first wait 5 s for another process."""


class FileHolder(Protocol):
    """Has connections to a file, and opens new ones when it needs them."""

    @property
    def path(self) -> str: ...
    def close_idle(self) -> None: ...

    def disown(self) -> bool:
        """Give up the connections in a forked child, without closing them. Return whether there were any."""
        ...


class PooledFile:
    """The `FileHolder` of an engine's pool, as long as this object exists."""

    def __init__(self, engine: AsyncEngine | sa.Engine) -> None:
        self._engine = engine
        self.path = engine.url.database or ""
        close_during_forks(self)

    def close_idle(self) -> None:
        engine = self._engine
        pool = self._engine.pool
        if not isinstance(pool, sa.QueuePool) or pool.checkedout() or not pool.checkedin() or not _has_log(self.path):
            return
        if isinstance(engine, AsyncEngine):  # the thread that forks may be that of its event loop
            run_in_own_thread(lambda: asyncio.run(engine.dispose()), "acemq sqlite").result(_CLOSE_SECONDS)
        else:
            engine.dispose()

    def disown(self) -> bool:
        pool = self._engine.pool
        if not isinstance(pool, sa.QueuePool) or not (pool.checkedout() or pool.checkedin()):
            return False
        never_finalize(pool)
        (self._engine.sync_engine if isinstance(self._engine, AsyncEngine) else self._engine).dispose(close=False)
        return True


class _Gate:
    """Lets either transactions or a fork pass."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.transactions = self.forks = 0


_gate = _Gate()
_holders: WeakSet[FileHolder] = WeakSet()
_inherited: set[str] = set()


def close_during_forks(holder: FileHolder) -> None:
    with _gate.changed:
        _holders.add(holder)


@contextmanager
def between_forks() -> Generator[None]:
    """Around a thread's use of a file. A fork waits for its end."""
    gate = _gate
    with gate.changed:
        gate.changed.wait_for(lambda: not gate.forks)
        gate.transactions += 1
    try:
        yield
    finally:
        with gate.changed:
            gate.transactions -= 1
            gate.changed.notify_all()


def refuse_inherited(url: sa.URL) -> None:
    if _inherited and os.path.realpath(url.database or "") in _inherited:
        raise ConfigurationError(
            f"a connection to {url.database!r} was in use when this process was forked, so SQLite could lose what it "
            "writes here; end your sessions before the fork, or use the start method 'spawn' of multiprocessing"
        )


def _has_log(path: str) -> bool:
    """Without a write-ahead log, an idle connection has no lock, and one in use can only make others wait."""
    return os.path.exists(f"{os.path.realpath(path)}-shm")


def _before_fork() -> None:
    with _gate.changed:
        _gate.forks += 1
        _gate.changed.wait_for(lambda: not _gate.transactions, _CLOSE_SECONDS)
        for holder in list(_holders):
            with suppress(Exception):  # the child refuses its file
                holder.close_idle()


def _in_parent() -> None:
    with _gate.changed:
        _gate.forks -= 1
        _gate.changed.notify_all()


def _in_child() -> None:
    global _gate
    _gate = _Gate()
    _inherited.update(os.path.realpath(each.path) for each in _holders if each.disown() and _has_log(each.path))


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_in_parent, after_in_child=_in_child)
