"""Runs single statements on asyncpg's own connection, because a transaction of SQLAlchemy takes three round trips."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from acemq._drivers.sql.engines import connecting
from acemq.jobs.stores.sql.database import CALL_SECONDS, JobDatabase
from acemq.jobs.stores.sql.frozen import LIMITS

_PLANNING = ("enable_seqscan = off", "enable_bitmapscan = off", "plan_cache_mode = force_generic_plan", "jit = off")
"""Makes plans independent of statistics. One that was made for an empty table would read all of it after a burst."""

_OF_SESSION = (*_PLANNING, *LIMITS, "default_transaction_isolation = 'read committed'")
_FOR_SESSION = "; ".join(f"SET {each}" for each in _OF_SESSION)
_RESET = "; ".join(f"RESET {each.split()[0]}" for each in _OF_SESSION)
_FOR_TRANSACTION = "; SET LOCAL ".join(("BEGIN ISOLATION LEVEL READ COMMITTED", *_PLANNING, *LIMITS))


class KeptAsyncpgConnection:
    """A connection of the pool that stays open between calls. No other user of the pool ever gets its settings."""

    def __init__(self, database: JobDatabase, *, keeps: bool) -> None:
        """`keeps`: false if the pool cannot spare a connection. Each call then borrows one."""
        self._database, self._keeps = database, keeps
        self._lock = asyncio.Lock()
        self._connection: AsyncConnection | None = None
        self._driver: Any = None
        database.give_backs.append(self._give_back)

    def fetch(self, statement: str, *values: Any) -> Awaitable[list[Any]]:
        """Return the rows of a statement, once it is committed."""
        return self._database.to_end(self._fetch(statement, values))

    async def close(self) -> None:
        """Call it after the database has ended the calls under way. A later call connects again."""
        await self._drop()

    async def _fetch(self, statement: str, values: Sequence[Any]) -> Any:
        async with asyncio.timeout(CALL_SECONDS):
            async with self._lock:
                if self._driver is not None:
                    return await self._run(statement, values)
            # A call that has the turn may need the lock, to take the connection back.
            return await self._database.in_turn(partial(self._run_locked, statement, values))

    async def _run_locked(self, statement: str, values: Sequence[Any]) -> Any:
        async with self._lock:
            return await self._run(statement, values)

    async def _run(self, statement: str, values: Sequence[Any]) -> Any:
        try:
            while self._driver is None or self._driver.is_closed():
                await self._connect()
            if self._keeps:
                return await self._driver.fetch(statement, *values)
            return await self._fetch_and_return(statement, values)
        except BaseException:
            await self._drop()
            raise

    async def _fetch_and_return(self, statement: str, values: Sequence[Any]) -> Any:
        connection = self._connection
        driver = self._driver
        assert connection is not None
        await driver.execute(_FOR_TRANSACTION)
        rows = await driver.fetch(statement, *values)
        await driver.execute("COMMIT")
        self._connection = self._driver = None
        await connection.close()
        return rows

    async def _give_back(self) -> bool:
        async with self._lock:
            if (connection := self._connection) is None:
                return False
            try:
                await self._driver.execute(_RESET)
            except BaseException:
                await self._drop()
                raise
            self._connection = self._driver = None
            await connection.close()
            return True

    async def _connect(self) -> None:
        await self._drop()
        assert isinstance(self._database.engine, AsyncEngine)
        with connecting():
            self._connection = await self._database.engine.connect()
        driver: Any = (await self._connection.get_raw_connection()).driver_connection
        self._driver = driver
        if self._keeps and not driver.is_closed():
            # A pooler such as PgBouncer reports a process id of its own, and shares the session with other clients.
            self._keeps = await driver.fetchval("SELECT pg_backend_pid()") == driver.get_server_pid()
            if self._keeps:
                await driver.execute(_FOR_SESSION)

    async def _drop(self) -> None:
        connection = self._connection
        driver = self._driver
        self._connection = self._driver = None
        if driver is not None:
            driver.terminate()
        if connection is not None:
            with suppress(Exception):
                await connection.invalidate()
                await connection.close()
