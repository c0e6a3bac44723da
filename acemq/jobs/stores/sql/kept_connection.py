"""Runs single statements on the driver's own connection, as a transaction of SQLAlchemy takes three round trips."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial
from importlib import import_module
from typing import Any, cast

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from acemq._drivers.sql.driver_connection import is_ended_by_server, session_id, terminate
from acemq._drivers.sql.engines import connecting
from acemq._drivers.sql.errors import error_code
from acemq.jobs.stores.sql.database import CALL_SECONDS, JobDatabase
from acemq.jobs.stores.sql.frozen import LIMITS
from acemq.jobs.stores.sql.rows import Row, to_text_array

_PLANNING = {"enable_seqscan": "off", "enable_bitmapscan": "off", "plan_cache_mode": "force_generic_plan", "jit": "off"}
"""Makes plans independent of statistics. One that was made for an empty table would read all of it after a burst."""

_OF_SESSION = {**_PLANNING, **LIMITS, "default_transaction_isolation": "read committed"}
_FOR_SESSION = "; ".join(f"SET {name} = '{value}'" for name, value in _OF_SESSION.items())
_RESET = "; ".join(f"RESET {name}" for name in _OF_SESSION)
_BEGIN = "BEGIN ISOLATION LEVEL READ COMMITTED"
_FOR_TRANSACTION = "SELECT " + ", ".join(
    f"set_config('{name}', '{value}', true)" for name, value in (_PLANNING | LIMITS).items()
)
"""A pipeline takes no text with several statements."""
_LOCK_TIMEOUT = "55P03"


class KeptDriverConnection:
    """A connection of the pool that stays open between calls. No other user of the pool ever gets its settings."""

    # Each new connection sets these two for its driver.
    _query: Callable[..., Awaitable[list[Row]]]
    _is_ended: Callable[[], bool]

    def __init__(self, database: JobDatabase, *, keeps: bool) -> None:
        """`keeps`: false if the pool cannot spare a connection. Each call then borrows one."""
        self._database = database
        self._keeps = keeps
        self._is_psycopg = database.engine.dialect.driver == "psycopg"
        self._lock = asyncio.Lock()
        self._connection: AsyncConnection | None = None
        self._driver: Any = None
        database.give_backs.append(self._give_back)

    def fetch(self, statement: str, *values: Any) -> Awaitable[list[Row]]:
        """Return the rows of a statement, once it is committed."""
        return self._database.to_end(self._fetch(statement, values))

    async def close(self) -> None:
        """Call it while no statement runs. A later call connects again."""
        connection, driver = self._connection, self._driver
        self._connection = self._driver = None
        if driver is not None:
            terminate(driver)
        if connection is not None:
            with suppress(Exception):
                await connection.invalidate()
                await connection.close()

    async def _fetch(self, statement: str, values: Sequence[Any]) -> list[Row]:
        async with asyncio.timeout(CALL_SECONDS):
            async with self._lock:
                if self._driver is not None:
                    return await self._run(statement, values)
            # A call that has the turn may need the lock, to take the connection back.
            return await self._database.in_turn(partial(self._run_locked, statement, values))

    async def _run_locked(self, statement: str, values: Sequence[Any]) -> list[Row]:
        async with self._lock:
            return await self._run(statement, values)

    async def _run(self, statement: str, values: Sequence[Any]) -> list[Row]:
        try:
            while self._driver is None or self._is_ended():
                await self._connect()
            if self._keeps:
                return await self._query(statement, *values)
            rows = await self._query_in_transaction(statement, values)
        except BaseException as error:
            if not (self._keeps and has_given_up_wait(error)):
                await self.close()
            raise
        await self._return_to_pool()
        return rows

    async def _query_in_transaction(self, statement: str, values: Sequence[Any]) -> list[Row]:
        """psycopg sends the whole transaction in one round trip. asyncpg has no pipeline."""
        if not self._is_psycopg:
            await self._execute(f"{_BEGIN}; {_FOR_TRANSACTION}")
            rows = await self._query(statement, *values)
            await self._execute("COMMIT")
            return rows
        async with self._driver.pipeline():
            await self._execute(_BEGIN)
            await self._execute(_FOR_TRANSACTION)
            cursor = await _send_psycopg(self._driver, statement, values)
            await self._execute("COMMIT")
        return cast("list[Row]", await cursor.fetchall())

    async def _give_back(self) -> bool:
        async with self._lock:
            if self._connection is None:
                return False
            try:
                await self._execute(_RESET)
            except BaseException:
                await self.close()
                raise
            await self._return_to_pool()
            return True

    async def _return_to_pool(self) -> None:
        connection, self._connection, self._driver = self._connection, None, None
        assert connection is not None
        await connection.close()

    async def _connect(self) -> None:
        await self.close()
        assert isinstance(self._database.engine, AsyncEngine)
        with connecting():
            self._connection = await self._database.engine.connect()
        driver: Any = (await self._connection.get_raw_connection()).driver_connection
        self._driver = driver
        if self._is_psycopg:
            self._query = partial(_query_psycopg, driver)
            self._is_ended = partial(is_ended_by_server, driver)
            # SQLAlchemy undoes this when the connection returns to the pool.
            await self._connection.execution_options(isolation_level="AUTOCOMMIT")
        else:
            self._query = driver.fetch
            self._is_ended = driver.is_closed
        if self._keeps and not self._is_ended():
            # A pooler such as PgBouncer reports a process id of its own, and shares the session with other clients.
            (session,) = await self._query("SELECT pg_backend_pid() AS id")
            self._keeps = session["id"] == session_id(self._driver)
            if self._keeps:
                await self._execute(_FOR_SESSION)

    async def _execute(self, commands: str) -> None:
        await (self._driver.execute(commands, prepare=False) if self._is_psycopg else self._driver.execute(commands))


def has_given_up_wait(error: BaseException) -> bool:
    """Whether a statement has failed because of its `lock_timeout`. It has then written nothing."""
    return isinstance(error, Exception) and error_code(error) == _LOCK_TIMEOUT


async def _query_psycopg(driver: Any, statement: str, *values: Any) -> list[Row]:
    cursor = await _send_psycopg(driver, statement, values)
    return cast("list[Row]", await cursor.fetchall())


async def _send_psycopg(driver: Any, statement: str, values: Sequence[Any]) -> Any:
    psycopg = import_module("psycopg")
    cursor = psycopg.AsyncRawCursor(driver, row_factory=psycopg.rows.dict_row)
    given = [to_text_array(each) if type(each) in (list, tuple) else each for each in values]
    await cursor.execute(statement, given)
    return cursor
