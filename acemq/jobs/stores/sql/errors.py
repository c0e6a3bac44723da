"""Translates errors of a driver. They leave the store only from a transaction of the caller."""

from collections.abc import Generator
from contextlib import contextmanager

from sqlalchemy import exc

from acemq._drivers.sql.dialects import DIALECTS, PASSING, ErrorKind
from acemq._drivers.sql.errors import advice_for, error_code, error_text
from acemq.core.security.handshake import handshake_error
from acemq.errors import AcemqError, JobRefusedError, SchemaMissingError, StoreUnavailableError
from acemq.jobs.stores.sql.schema import create_advice

_TEXTS = {
    ErrorKind.TRANSIENT: "the database is busy with another transaction",
    ErrorKind.INTERRUPTED: "the database has interrupted a statement",
    ErrorKind.LOST: "the database does not respond",
    ErrorKind.READ_ONLY: "the database is read-only, perhaps since a failover",
    ErrorKind.DENIED: "the database denies access",
    ErrorKind.DATABASE: "there is no such database",
}


def kind_of(dialect: str, error: BaseException) -> ErrorKind:
    if isinstance(error, exc.TimeoutError):  # The wait for a connection of the pool has timed out.
        return ErrorKind.LOST
    if type(error).__name__ in ("InterfaceError", "InternalClientError") and "asyncpg" in type(error).__module__:
        return ErrorKind.LOST  # its connection was closed, and these have no code
    is_operational = type(error).__name__ == "OperationalError"  # SQLAlchemy's class, or psycopg's own
    if dialect == "postgresql" and is_operational and error_code(getattr(error, "orig", error)) is None:
        return ErrorKind.LOST  # psycopg could not connect or has lost its connection, and gives only a text
    return DIALECTS[dialect].error_kind(error)


def translate(dialect: str, error: Exception) -> AcemqError:
    """Return the error of the port that says the same."""
    kind = kind_of(dialect, error)
    text = error_text(error)
    match kind:
        case ErrorKind.SCHEMA:
            return SchemaMissingError(
                f"a table or column of the job store is missing: {text}. {create_advice(dialect)}"
            )
        case ErrorKind.VALUE:
            return JobRefusedError("value", None, f"cannot be stored in this database: {text}")
        case _ if refusal := handshake_error("the database", error):
            return StoreUnavailableError(str(refusal), transient=False)
        case ErrorKind.FULL:
            return StoreUnavailableError(f"the database has no room: {text}. Free space on its disk")
        case _:
            reason = _TEXTS.get(kind, "the database has refused a statement")
            return StoreUnavailableError(f"{reason}: {text}{advice_for(error)}", transient=kind in PASSING)


@contextmanager
def passing_driver_errors(dialect: str) -> Generator[None]:
    """Surround work in a caller's transaction.

    An error may have ended that, so the call alone must not be tried again.
    """
    try:
        yield
    except exc.DBAPIError as error:
        if kind_of(dialect, error) in (ErrorKind.SCHEMA, ErrorKind.VALUE):
            raise translate(dialect, error) from error
        raise
