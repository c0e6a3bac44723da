"""Makes the engines with which acemq connects to a database server."""

from __future__ import annotations

import sys
from collections.abc import AsyncGenerator, Generator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from importlib.util import find_spec
from typing import Any

import sqlalchemy as sa
from sqlalchemy import event, exc
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, create_async_engine

from acemq.errors import AcemqError

from . import asyncmy_driver
from .driver_connection import is_ended_by_server


def create_server_engine(url: sa.URL, *, keeps_session: bool, **pool: int) -> AsyncEngine:
    """Return an engine whose users end each of their transactions.

    `keeps_session`: false if a pooler may run the next statement on another session, which has not prepared it.
    """
    given: dict[str, Any] = {}
    if url.get_driver_name() == "asyncmy":
        given["async_creator_fn"] = asyncmy_driver.connect
    elif url.get_driver_name() == "psycopg":
        given["client_encoding"] = "utf8"  # the database may have no encoding
        if not keeps_session:
            given["prepare_threshold"] = None
    # A ROLLBACK after a COMMIT would be a wasted round trip.
    engine = create_async_engine(
        url, isolation_level="READ COMMITTED", pool_reset_on_return=None, connect_args=given, **pool
    )
    event.listen(engine.sync_engine, "checkout", _refuse_ended)
    return engine


def url_for_pooler(url: sa.URL) -> sa.URL:
    """Use psycopg if possible. asyncpg prepares each statement, and a pooler may run it on another session."""
    return url if sys.platform == "win32" or find_spec("psycopg") is None else url.set(drivername="postgresql+psycopg")


def _refuse_ended(connection: Any, record: object, proxy: object) -> None:
    """Let SQLAlchemy reconnect. Servers end connections that are idle for long (`idle_session_timeout`,
    `wait_timeout`)."""
    if is_ended_by_server(connection.driver_connection):
        raise exc.DisconnectionError("the server has ended this connection")


@asynccontextmanager
async def connection_of(engine: AsyncEngine) -> AsyncGenerator[AsyncConnection]:
    """Like `engine.connect()`, with the errors of `connecting`."""
    async with AsyncExitStack() as stack:
        with connecting():
            connection = await stack.enter_async_context(engine.connect())
        yield connection


@contextmanager
def connecting() -> Generator[None]:
    """Around the taking of a connection. A `ValueError` from there must not pass for a value that cannot be stored."""
    try:
        yield
    except (ValueError, OverflowError) as error:
        if isinstance(error, OSError | AcemqError):  # a refused certificate is both
            raise
        # The text of a `UnicodeError` would show a part of the password.
        reason = "the driver cannot encode its user or password" if isinstance(error, UnicodeError) else error
        raise ConnectionError(f"no connection could be opened: {reason}") from None
