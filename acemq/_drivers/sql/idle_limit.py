"""Lets the server end a transaction whose client freezes or is cut off. Its locks would stay for hours."""

from collections.abc import Generator
from contextlib import contextmanager
from functools import partial

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from .database import Work

IDLE_SECONDS = 15
"""How long a server waits for the client between two statements."""
_KEPT_LIMIT = "acemq.idle_limit"


def idle_setting(seconds: int | None = None) -> dict[str, str]:
    """The limit as a setting of PostgreSQL."""
    return {"idle_in_transaction_session_timeout": f"{seconds or IDLE_SECONDS}s"}


@contextmanager
def begin_with_idle_limit(
    connection: sa.Connection, seconds: int | None = None, is_private: bool = False, /, **on_postgresql: str
) -> Generator[None]:
    """The limit and the settings end with the transaction, since the application may use the connection next.

    `is_private`: it never does. MariaDB then keeps the limit, as it has one that spares an idle session.
    """
    seconds = seconds or IDLE_SECONDS
    must_lift = False
    try:
        if connection.dialect.name == "postgresql":
            settings = idle_setting(seconds) | on_postgresql
            calls = (f"set_config('{name}', '{value}', true)" for name, value in settings.items())
            connection.exec_driver_sql(f"SELECT {', '.join(calls)}")
        elif must_lift := not (is_private and getattr(connection.dialect, "is_mariadb", False)):
            connection.exec_driver_sql(f"SET @acemq_wait_timeout = @@wait_timeout, wait_timeout = {seconds}")
        elif connection.info.get(_KEPT_LIMIT) != seconds:
            connection.exec_driver_sql(f"SET idle_transaction_timeout = {seconds}")
            connection.info[_KEPT_LIMIT] = seconds
        yield  # The block may roll back and begin again, as a settlement on MariaDB does.
        connection.commit()
    except BaseException:
        connection.rollback()
        raise
    finally:
        if must_lift and not connection.invalidated:
            _lift_limit(connection)


def drop_kept_limit(connection: sa.Connection) -> None:
    """Precedes work that locks nothing for others, and so should outlast a blocked event loop."""
    if connection.info.pop(_KEPT_LIMIT, None):
        connection.exec_driver_sql("SET idle_transaction_timeout = DEFAULT")


def _lift_limit(connection: sa.Connection) -> None:
    """If the server refuses, the connection is given up. Raising would repeat work that is committed."""
    try:
        connection.exec_driver_sql("SET wait_timeout = COALESCE(@acemq_wait_timeout, @@wait_timeout)")
    except DBAPIError:
        if connection.invalidated:
            raise
        connection.invalidate()
        connection.rollback()


def with_idle_limit[R](work: Work[R], seconds: int | None = None) -> Work[R]:
    """Give work on a private pool the limit. A file has no such limit, and autocommit holds no lock while idle."""
    return partial(_run_limited, work, seconds)


def _run_limited[R](work: Work[R], seconds: int | None, connection: sa.Connection) -> R:
    name = connection.dialect.name
    level = connection.get_execution_options().get("isolation_level")
    if name == "sqlite" or (name, level) == ("postgresql", "AUTOCOMMIT"):
        return work(connection)
    with begin_with_idle_limit(connection, seconds, True):
        return work(connection)
