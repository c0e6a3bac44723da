"""A connection to a SQLite file that other processes use too, and the thread that keeps it open."""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Literal, cast

import sqlalchemy as sa

from acemq._drivers.sql.file_forks import between_forks, close_during_forks, refuse_inherited
from acemq._drivers.untraced import stop_tracing
from acemq._util.aio import SingleThreadExecutor
from acemq._util.aio.forks import never_finalize
from acemq.core.direct_calls import unwatched

log = logging.getLogger("acemq.sql")

type Durability = Literal["power", "process"]
"""The failure that a commit survives."""

BUSY_SECONDS = 5.0
"""How long SQLite waits for another connection to end its transaction."""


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
        self._name, self._open_file = name, open_file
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
        thread, self._thread = self._thread, None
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
            file, self._file = self._file, None
            file.close()

    def disown(self) -> bool:
        file, self._file = self._file, None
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
