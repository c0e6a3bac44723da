"""Tells an outage of the database from a failure of the handler."""

from __future__ import annotations

from sqlalchemy import exc

from acemq._drivers.sql.dialects import DIALECTS, ErrorKind
from acemq._drivers.sql.errors import error_code, is_refused_login
from acemq.core.reasons import flatten_errors

_NOT_ACCEPTING_CONNECTIONS = "55000"


def is_connection_lost(error: Exception) -> bool:
    """Whether a statement has failed because the connection is lost or the server is read-only."""
    failed = [each for each in flatten_errors(error) if isinstance(each, exc.DBAPIError)]
    kinds = (dialect.error_kind(each) for each in failed for dialect in DIALECTS.values())
    return any(each.connection_invalidated for each in failed) or ErrorKind.READ_ONLY in kinds


def is_unreachable(error: Exception) -> bool:
    """Whether a dependency could not prepare its session, as the pool or the server gave it no working connection."""
    if isinstance(error, exc.TimeoutError) or (isinstance(error, exc.DBAPIError) and error.statement is None):
        return True
    # SQLAlchemy passes on the errors of asyncpg's `connect` as they are.
    if is_refused_login(error) or error_code(error) == _NOT_ACCEPTING_CONNECTIONS:
        return True
    is_of_socket = isinstance(error, OSError) and error.filename is None
    is_of_driver = is_of_socket or isinstance(error, exc.DBAPIError) or hasattr(error, "sqlstate")
    kinds = {dialect.error_kind(error) for dialect in DIALECTS.values()}
    return is_of_driver and not kinds.isdisjoint((ErrorKind.LOST, ErrorKind.READ_ONLY, ErrorKind.TRANSIENT))
