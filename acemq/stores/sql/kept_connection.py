"""Keeps a connection to PostgreSQL between the calls of a store. Taking one from a pool costs as much as a fetch."""

import time
from typing import NamedTuple

from sqlalchemy import Connection
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from acemq._drivers.sql.database import Work
from acemq._drivers.sql.driver_connection import is_ended_by_server
from acemq._drivers.sql.engines import connecting
from acemq._drivers.sql.isolation import begin_at, can_autocommit
from acemq._util.aio import shielded

KEEP_SECONDS = 5.0
"""After this time, the next call goes through the pool again, so that `pool_pre_ping` and `pool_recycle` apply."""


class _Taken(NamedTuple):
    connection: AsyncConnection
    until: float


class KeptConnection:
    """It serves only a pool of acemq's own. Concurrent calls take further connections, and the last one keeps its."""

    def __init__(self, engine: AsyncEngine) -> None:
        self._engine = engine
        self._idle: _Taken | None = None
        self._calls = 0
        self._is_closed = False

    async def run[R](self, work: Work[R]) -> R:
        """Run the work once, in autocommit if that is possible."""
        self._calls += 1
        taken = None
        try:
            taken = await self._take()
            result = await taken.connection.run_sync(_run, work)
            if self._calls == 1 and not self._is_closed:
                self._idle = taken
                taken = None
            return result
        finally:
            self._calls -= 1
            if taken is not None:
                await shielded(taken.connection.close(), expected=Exception)

    async def give_back(self) -> None:
        """Return the idle connection to the pool, for a caller that needs room there."""
        if (idle := self._idle) is not None:
            self._idle = None
            if _has_ended(idle.connection):
                await idle.connection.invalidate()
            await idle.connection.close()

    async def close(self) -> None:
        self._is_closed = True
        await self.give_back()

    async def _take(self) -> _Taken:
        idle = self._idle
        if idle is not None and time.monotonic() < idle.until and not _has_ended(idle.connection):
            self._idle = None
            return idle
        await self.give_back()
        with connecting():
            return _Taken(await self._engine.connect(), time.monotonic() + KEEP_SECONDS)


def _run[R](connection: Connection, work: Work[R]) -> R:
    """In autocommit, the transaction of SQLAlchemy stays open between calls. The server knows nothing of it."""
    if not connection.in_transaction():
        if not can_autocommit(connection):
            with begin_at("READ COMMITTED", connection):
                return work(connection)
        connection.execution_options(isolation_level="AUTOCOMMIT")
    return work(connection)


def _has_ended(connection: AsyncConnection) -> bool:
    plain = connection.sync_connection
    return plain is None or plain.invalidated or is_ended_by_server(plain.connection.driver_connection)
