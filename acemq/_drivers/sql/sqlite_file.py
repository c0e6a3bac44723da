"""Keeps a SQLite file open that other processes use too.

The files of acemq are closed during a fork. SQLite notes its locks for the whole process. A child would inherit the
notes without the locks, also for its own new connections. It could then wait for ever, or write to a log that the
parent has deleted. Where a connection cannot be closed, the child refuses the file.
"""

import asyncio
import logging
import os
import sqlite3
import threading
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from typing import Literal, Protocol, cast
from weakref import WeakSet

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.untraced import stop_tracing
from acemq._util.aio import SingleThreadExecutor, run_in_own_thread
from acemq._util.aio.forks import never_finalize
from acemq.core.direct_calls import unwatched
from acemq.errors import ConfigurationError

log = logging.getLogger("acemq.sql")

type Durability = Literal["power", "process"]
"""The failure that a commit survives."""

BUSY_SECONDS = 5.0
"""How long SQLite waits for another connection to end its transaction."""

_CLOSE_SECONDS = 10.0
"""Longest wait for the transactions of other threads. One may first wait 5 s for another process."""


class SqliteFile:
    """An open file. Every call blocks. One thread at a time may use it."""

    def __init__(self, url: sa.URL, durability: str) -> None:
        refuse_inherited(url)
        self.path = url.database or ""
        options = {"timeout": BUSY_SECONDS, "check_same_thread": False}  # the thread that forks closes it
        self._engine = sa.create_engine(url, poolclass=sa.StaticPool, connect_args=options)
        with unwatched():
            self._connection = self._engine.connect()
        self._driver = cast("sqlite3.Connection", self._connection.connection.driver_connection)
        self._driver.isolation_level = None  # `run` begins the transactions
        try:
            self._pragma(f"synchronous={'FULL' if durability == 'power' else 'NORMAL'}")
            self._pragma("fullfsync=ON")  # on macOS, `fsync` leaves the data in the cache of the drive
            self._pragma("journal_size_limit=67108864")
        except BaseException:
            self.close()
            raise

    def run[T](self, work: Callable[[sa.Connection], T], read_only: bool = False) -> T:
        """Run `work` in a transaction and commit it."""
        try:
            with self._connection.begin():
                # A transaction that reads first and then writes fails at once if another has written meanwhile.
                self._driver.execute("BEGIN" if read_only else "BEGIN IMMEDIATE").close()
                return work(self._connection)
        finally:
            if self._driver.in_transaction:
                self._driver.rollback()  # its commit has failed, and SQLAlchemy then leaves it open

    def use_write_ahead_log(self) -> None:
        """Change the file so that readers and the writer do not wait for each other."""
        if _retry_while_locked(lambda: self._pragma("journal_mode=WAL")) != ("wal",):
            log.warning(
                "sqlite:///%s: its file system has no shared memory, so there is no write-ahead log. All works, but "
                "slowly; keep the file on a local disk",
                self.path,
            )

    def data_version(self) -> object:
        """Return a value that changes with each commit of another connection, and when the file is opened anew."""
        return self, self._pragma("data_version")

    def close(self) -> None:
        with suppress(Exception):
            self._connection.close()
        self._engine.dispose()

    def _pragma(self, text: str) -> object:
        return self._driver.execute(f"PRAGMA {text}").fetchone()


class FileThread:
    """A thread that keeps a SQLite file open, from the first call until `close`.

    One change of thread for each transaction is faster than one for each statement, as an asynchronous driver does it.
    """

    def __init__(self, name: str, open_file: Callable[[], SqliteFile]) -> None:
        self._name = name
        self._open_file = open_file
        self._thread: SingleThreadExecutor | None = None
        self._kept: _KeptFile
        """A thread may outlast `close`, so its successor gets a new one."""

    async def call[T](self, work: Callable[[SqliteFile], T], *, reopen: bool = False) -> T:
        if self._thread is None:
            self._kept = _KeptFile(self._open_file)
            self._thread = SingleThreadExecutor(self._name)
            self._thread.submit(stop_tracing)  # The thread never has the trace of its caller.
        return await asyncio.get_running_loop().run_in_executor(self._thread, self._kept.call, work, reopen)

    async def close(self, within: float) -> None:
        thread = self._thread
        self._thread = None
        if thread is not None:
            # The last process that closes the file moves the write-ahead log into it, so that it can be copied.
            closed = asyncio.wrap_future(thread.submit(self._kept.close))
            thread.shutdown()
            await asyncio.wait({closed}, timeout=within)


class _KeptFile:
    """The `FileHolder` of a `FileThread`."""

    def __init__(self, open_file: Callable[[], SqliteFile]) -> None:
        self._open_file = open_file
        self._file: SqliteFile | None = None
        self._is_in_use = False
        self.path = ""
        close_during_forks(self)

    def call[T](self, work: Callable[[SqliteFile], T], reopen: bool) -> T:
        with between_forks():
            if reopen:
                self.close_idle()
            self._is_in_use = True
            try:
                if self._file is None:
                    self._file = self._open_file()
                    self.path = self._file.path
                return work(self._file)
            finally:
                self._is_in_use = False

    def close(self) -> None:
        with between_forks():
            self.close_idle()

    def close_idle(self) -> None:
        if self._file is not None and not self._is_in_use:
            file = self._file
            self._file = None
            file.close()

    def disown(self) -> bool:
        file = self._file
        self._file = None
        if file is not None:
            never_finalize(file)
        return file is not None


def _retry_while_locked[T](call: Callable[[], T]) -> T:
    """Try again while the file is locked: unlike other statements, the change to WAL does not wait."""
    deadline = time.monotonic() + BUSY_SECONDS
    while True:
        try:
            return call()
        except sqlite3.OperationalError as error:
            if "locked" not in str(error) or time.monotonic() > deadline:
                raise
            time.sleep(0.01)


# Forks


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
