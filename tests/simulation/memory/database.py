"""A SQLite file in virtual time. Its statements run at once on the event loop, not in aiosqlite's threads."""

import asyncio
import re
import sqlite3
from contextlib import closing
from pathlib import Path

import aiosqlite
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbIdempotencyStore, DbOutboxStore, with_savepoints
from acemq.stores.sql.held import DbHeldStore

BUSY_SECONDS = 30
"""Longest wait for another writer."""
BUSY_POLL_SECONDS = 0.25
UNIX_EPOCH_AS_JULIAN_DAY = 2440587.5
CONNECTION_LOST = "no active connection"
"""The text by which SQLAlchemy knows a lost connection of this driver."""
EFFECTS = """CREATE TABLE effects (
    run INTEGER PRIMARY KEY, cause INTEGER REFERENCES effects DEFERRABLE INITIALLY DEFERRED
);"""
"""A row with an unknown cause lets the commit fail, and SQLite then keeps the transaction open."""
_WRITE = re.compile(r"\b(INSERT|UPDATE|DELETE)\b")


class Database:
    def __init__(self, folder, world):
        self._path, self._clock, self._world = Path(folder, "simulation.db"), world.clock, world
        self.commits_to_lose = 0
        self.lacks_room = None
        """While the disk is full, this function says whether a `write` or a `commit` fails."""
        self._connections = {}
        """Connections by the loop that has opened them."""
        engine = create_engine(f"sqlite:///{self._path}")
        tables = "".join(each(engine).create_table_sql() for each in (DbOutboxStore, DbIdempotencyStore, DbHeldStore))
        self._own = self._connect()
        self._own.executescript(f"PRAGMA journal_mode = WAL; {tables} {EFFECTS}")

    def engine(self):
        async def connect():
            connection = self._connect()
            self._connections.setdefault(asyncio.get_running_loop(), []).append(connection)
            return _Connection(connection, self)

        return with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{self._path}", async_creator=connect))

    def _connect(self):
        connection = sqlite3.connect(self._path, timeout=0)
        connection.execute("PRAGMA synchronous = OFF")
        connection.execute("PRAGMA foreign_keys = ON")
        connection.create_function("julianday", 1, self._julian_day)
        return connection

    def _julian_day(self, _):
        return UNIX_EPOCH_AS_JULIAN_DAY + self._clock.now().timestamp() / 86_400

    def disconnect(self, loop):
        """Close the connections of a process, as its death does. Its transactions are rolled back."""
        for connection in self._connections.pop(loop, ()):
            connection.close()

    def check_present(self):
        if self._world.store_away.is_on:
            raise sqlite3.OperationalError(CONNECTION_LOST)

    def check_room(self, step, connection):
        """SQLite rolls back the whole transaction when its disk is full."""
        if self.lacks_room and self.lacks_room(step):
            connection.rollback()
            error = sqlite3.OperationalError("database or disk is full")
            error.sqlite_errorcode = sqlite3.SQLITE_FULL
            raise error

    def answer_commit(self):
        self._world.reach("commit")
        if self.commits_to_lose:
            self.commits_to_lose -= 1
            self._world.note("lost_commit", asyncio.get_running_loop().name)
            raise sqlite3.OperationalError(CONNECTION_LOST)

    def effects(self):
        """Return the indexes of the runs whose rows are committed."""
        return self._column("SELECT run FROM effects")

    def unpublished(self):
        """Return the bodies of the outbox records that wait."""
        return self._column("SELECT body FROM acemq_outbox WHERE published_at IS NULL")

    def charged(self):
        """Return the bodies of the outbox records that have used an attempt."""
        return self._column("SELECT body FROM acemq_outbox WHERE attempts > 0")

    def forget_publishes(self):
        """Let the relays send all records again, as they do with a batch after a crash."""
        self._own.executescript("UPDATE acemq_outbox SET published_at = NULL")

    def claims(self):
        return self._column("SELECT message_id FROM acemq_idempotency")

    def held(self):
        """Return the ids of the messages of held keys."""
        return self._column("SELECT message_id FROM acemq_held")

    def _column(self, query):
        with closing(self._own.execute(query)) as rows:
            return [value for (value,) in rows]

    def close(self):
        for loop in list(self._connections):
            self.disconnect(loop)
        self._own.close()


class _Connection(aiosqlite.Connection):
    __module__ = "aiosqlite"  # acemq tells drivers apart by their package

    def __init__(self, connection, database):
        super().__init__(lambda: connection, iter_chunk_size=64)
        self._connection, self._database = connection, database
        self._has_written = False

    async def _execute(self, function, *arguments, **options):
        is_statement = function.__name__ in ("execute", "executemany", "commit")
        if is_statement:
            await asyncio.sleep(0)  # the process can be killed or cancelled here
            # `with_savepoints` begins past SQLAlchemy, which alone takes this error for a lost connection.
            if not str(*arguments[:1]).startswith("BEGIN"):
                self._database.check_present()
            self._check_room(*arguments[:1])
        answer = await self._when_free(function, *arguments, **options)
        if function.__name__ == "commit":
            self._database.answer_commit()
        return answer

    def _check_room(self, statement="COMMIT"):
        if statement.startswith("BEGIN"):
            self._has_written = False
        elif _WRITE.search(statement):
            self._has_written = True
            self._database.check_room("write", self._connection)
        elif statement == "COMMIT" and self._has_written:
            self._database.check_room("commit", self._connection)

    async def _when_free(self, function, *arguments, **options):
        for _ in range(int(BUSY_SECONDS / BUSY_POLL_SECONDS)):
            try:
                return function(*arguments, **options)
            except sqlite3.OperationalError as error:
                if error.sqlite_errorcode != sqlite3.SQLITE_BUSY:
                    raise
            await asyncio.sleep(BUSY_POLL_SECONDS)
        return function(*arguments, **options)

    async def close(self):
        self.stop()

    def stop(self):
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def __del__(self):
        """The database closes what a killed process has left open."""
