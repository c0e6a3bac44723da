"""Tells an outage of the database from a failure of the handler."""

from collections.abc import Iterator

from sqlalchemy import exc

from acemq._drivers import django
from acemq._drivers.sql.dialects import MYSQL, PASSING, POSTGRESQL, ErrorKind, kind_of_error
from acemq._drivers.sql.errors import (
    error_code,
    error_text,
    is_ended_while_idle,
    is_lock_timeout,
    is_refused_login,
    is_rolled_back,
)
from acemq.core.reasons import flatten_errors

LONG_ROOM_WAIT_SECONDS = 600.0
"""After this time, the log and the health name the message or job that waits for room."""
_NOT_ACCEPTING_CONNECTIONS = "55000"


def is_connection_lost(error: Exception) -> bool:
    """Whether a statement has failed because the connection is lost or the server is read-only."""
    if any(map(is_ended_while_idle, flatten_errors(error))):
        return True
    return any(
        each.connection_invalidated or kind_of_error(each) is ErrorKind.READ_ONLY for each in _database_errors(error)
    )


def full_disk_in(error: Exception) -> str | None:
    """Return the words of the database, if a statement or a login has failed because the disk is full."""
    of_login = [error] if hasattr(error, "sqlstate") else []  # SQLAlchemy does not wrap that of asyncpg.
    for each in (*_database_errors(error), *of_login):
        if kind_of_error(each) is ErrorKind.FULL:
            return error_text(each)
    return None


def no_room_text(cause: str, work: str, waited: float) -> str:
    """Return the problem for an operator. The error does not tell a full disk from a statement that never fits."""
    if waited < LONG_ROOM_WAIT_SECONDS:
        return f"the database has no room: {cause}. Free space on its disk"
    return (
        f"the database has no room for {work}, which has waited {waited // 60:.0f} min. "
        f"If the disk has room, its own statement may be too large: {cause}"
    )


def is_interrupted(error: Exception) -> bool:
    """Whether the database has ended a statement, as at a time limit. A program's own statement may be at fault."""
    return any(kind_of_error(each) in (ErrorKind.TRANSIENT, ErrorKind.INTERRUPTED) for each in _database_errors(error))


def is_undone(error: Exception) -> bool:
    """Whether the database has rolled back the transaction after a deadlock or a serialization conflict."""
    return any(map(is_rolled_back, _database_errors(error)))


def is_locked_out(error: Exception) -> bool:
    """Whether a statement has waited too long for a lock."""
    return any(map(is_lock_timeout, _database_errors(error)))


def is_unreachable(error: Exception) -> bool:
    """Whether a dependency could not prepare its session, as the pool or the server gave it no working connection."""
    if isinstance(error, exc.TimeoutError) or (isinstance(error, exc.DBAPIError) and error.statement is None):
        return True
    # SQLAlchemy passes on the errors of asyncpg's `connect` as they are.
    if is_refused_login(error) or error_code(error) == _NOT_ACCEPTING_CONNECTIONS:
        return True
    is_of_socket = isinstance(error, OSError) and error.filename is None
    is_of_driver = is_of_socket or isinstance(error, exc.DBAPIError) or hasattr(error, "sqlstate")
    return is_of_driver and kind_of_error(error) in PASSING - {ErrorKind.INTERRUPTED}


def is_passing(error: Exception) -> bool:
    """Whether a statement of acemq's own may succeed later."""
    has_passing_code = any(kind_of_error(each) in PASSING for each in _database_errors(error))
    return has_passing_code or is_unreachable(error) or is_connection_lost(error)


def _database_errors(error: Exception) -> Iterator[exc.DBAPIError]:
    """Yield the errors of drivers as SQLAlchemy wraps them, also those that Django has wrapped."""
    for each in flatten_errors(error):
        if isinstance(each, exc.DBAPIError):
            yield each
        for of_driver in django.driver_errors(each):
            yield exc.DBAPIError(None, None, of_driver, connection_invalidated=_is_disconnect(of_driver))


def _is_disconnect(error: BaseException) -> bool:
    if error_code(error) in (None, "0"):  # no server has answered
        return type(error).__name__ in ("OperationalError", "InterfaceError")
    return any(dialect.error_kind(error) is ErrorKind.LOST for dialect in (POSTGRESQL, MYSQL))
