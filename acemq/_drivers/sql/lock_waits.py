"""Limits the wait for a row that a transaction of the program may keep locked for any time."""

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext

import msgspec
from sqlalchemy import Connection, func, select
from sqlalchemy.exc import DBAPIError

from .errors import error_code, is_lock_timeout

WAIT_SECONDS = 1
_TIMEOUTS_OF_POSTGRESQL = ("55P03", "57014")
"""The codes of `lock_timeout`, and of a `statement_timeout`, which may be even shorter."""


class MySqlSession(msgspec.Struct, frozen=True):
    """The settings of a connection to MySQL. Other databases have the defaults."""

    undoes_all: bool = False
    """Whether a lock timeout rolls back the whole transaction."""
    database: str | None = None


_WITH_DEFAULTS = nullcontext(MySqlSession())


def short_lock_waits(connection: Connection, kind: str) -> AbstractContextManager[MySqlSession]:
    """Let MySQL wait one second at most for a lock."""
    return _short_lock_waits(connection) if kind == "mysql" else _WITH_DEFAULTS


@contextmanager
def _short_lock_waits(connection: Connection) -> Generator[MySqlSession]:
    asked = "SELECT @@innodb_lock_wait_timeout, @@innodb_rollback_on_timeout, DATABASE()"
    limit, undoes_all, database = connection.exec_driver_sql(asked).one()
    connection.exec_driver_sql(f"SET SESSION innodb_lock_wait_timeout = {WAIT_SECONDS}")
    try:
        yield MySqlSession(bool(undoes_all), database)
    finally:
        if not connection.invalidated:
            connection.exec_driver_sql(f"SET SESSION innodb_lock_wait_timeout = {int(limit)}")


def lock_briefly(connection: Connection, lock: Callable[[], object]) -> bool:
    """Return whether `lock` has succeeded. If not, a MySQL that `undoes_all` has rolled back the transaction."""
    try:
        if connection.dialect.name != "postgresql":
            with _short_lock_waits(connection):
                lock()
            return True
        with connection.begin_nested():
            usual = connection.scalar(select(func.current_setting("lock_timeout")))
            connection.exec_driver_sql(f"SET LOCAL lock_timeout = '{WAIT_SECONDS}s'")
            lock()
            connection.execute(select(func.set_config("lock_timeout", usual, True)))
    except DBAPIError as error:
        if is_lock_timeout(error) or error_code(error.orig) in _TIMEOUTS_OF_POSTGRESQL:
            return False
        raise
    return True
