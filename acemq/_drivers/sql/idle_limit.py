"""Lets the server end a transaction whose client freezes or is cut off. Its locks would stay for hours."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from functools import partial
from typing import TypeVar

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from .database import Work

R = TypeVar("R")

IDLE_SECONDS = 15
"""How long a server waits for the client between two statements."""


def idle_setting(seconds: int | None = None) -> dict[str, str]:
    """The limit as a setting of PostgreSQL."""
    return {"idle_in_transaction_session_timeout": f"{seconds or IDLE_SECONDS}s"}


@contextmanager
def begin_with_idle_limit(
    connection: sa.Connection, seconds: int | None = None, /, **on_postgresql: str
) -> Generator[None]:
    """The limit and the settings end with the transaction, since the application may use the connection next."""
    seconds = seconds or IDLE_SECONDS
    if connection.dialect.name == "postgresql":
        settings = (
            f"set_config('{name}', '{value}', true)" for name, value in (idle_setting(seconds) | on_postgresql).items()
        )
        with _transaction(connection):
            connection.exec_driver_sql(f"SELECT {', '.join(settings)}")
            yield
        return
    try:
        with _transaction(connection):
            connection.exec_driver_sql(f"SET @acemq_wait_timeout = @@wait_timeout, wait_timeout = {seconds}")
            yield
    finally:
        if not connection.invalidated:
            _lift_limit(connection)


def _lift_limit(connection: sa.Connection) -> None:
    """If the server refuses, the connection is given up. Raising would repeat work that is committed."""
    try:
        connection.exec_driver_sql("SET wait_timeout = COALESCE(@acemq_wait_timeout, @@wait_timeout)")
    except DBAPIError:
        if connection.invalidated:
            raise
        connection.invalidate()
        connection.rollback()


def with_idle_limit(work: Work[R], seconds: int | None = None) -> Work[R]:
    """Give work a transaction with the limit. A file has no such limit, and autocommit holds no lock while idle."""
    return partial(_run_limited, work, seconds)


def _run_limited(work: Work[R], seconds: int | None, connection: sa.Connection) -> R:
    name = connection.dialect.name
    level = connection.get_execution_options().get("isolation_level")
    if name == "sqlite" or (name, level) == ("postgresql", "AUTOCOMMIT"):
        return work(connection)
    with begin_with_idle_limit(connection, seconds):
        return work(connection)


@contextmanager
def _transaction(connection: sa.Connection) -> Generator[None]:
    """Run the block in a transaction. It may roll back and begin again, as a settlement on MariaDB does."""
    try:
        yield
        connection.commit()
    except BaseException:
        connection.rollback()
        raise
