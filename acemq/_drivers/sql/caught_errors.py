"""Makes a commit raise if an error that the application has caught has ended the transaction.

No database says so. PostgreSQL answers the commit with a rollback and no error. MySQL and SQLite go on in a new
transaction, and commit only what came after the error. A transaction without errors costs no round trip here,
unless the engine has another listener for errors.
"""

from weakref import WeakSet

from sqlalchemy import Connection, Dialect, RootTransaction, event
from sqlalchemy.engine import ExceptionContext
from sqlalchemy.exc import DBAPIError

from acemq.errors import AcemqError

from .caller_transaction import sqlite_connection
from .errors import error_code, is_lock_timeout, is_rolled_back
from .hooks import add_hook

_IN_ABORTED_TRANSACTION = "25P02"
_LOCK_TABLE_FULL = "1206"

_WATCHED: WeakSet[RootTransaction] = WeakSet()
_DIALECTS: WeakSet[Dialect] = WeakSet()
_CAUGHT = "acemq.caught_error"
"""Key in the `info` of a connection: a watched transaction, and the error that may have ended it, if one was seen."""


def refuse_commit_after_rollback(connection: Connection) -> None:
    """Watch the open transaction from now on. If the database rolls it back, its commit raises.

    That is the caught error itself after a deadlock or a conflict, which may be tried again, or else `AcemqError`.
    """
    if connection.dialect not in _DIALECTS:
        event.listen(connection.dialect, "handle_error", _note_error)
        _DIALECTS.add(connection.dialect)
    if (transaction := connection.get_transaction()) is not None and transaction not in _WATCHED:
        _WATCHED.add(transaction)
        # An earlier listener that raises an error of its own hides the database's from ours.
        if connection.dialect.name == "postgresql" and len(connection.dialect.dispatch.handle_error) > 1:
            _check_before_commit(connection, transaction, None)


def _check_before_commit(connection: Connection, transaction: RootTransaction, error: DBAPIError | None) -> None:
    connection.info[_CAUGHT] = transaction, error
    add_hook(connection, "before_commit", _check_commit)


def _note_error(context: ExceptionContext) -> None:
    connection = context.connection
    error = context.sqlalchemy_exception
    if connection is None or (transaction := connection.get_transaction()) is None:
        return
    if context.is_disconnect or connection.invalidated:
        return  # after a disconnect, SQLAlchemy refuses the commit
    if transaction not in _WATCHED:
        return
    if not isinstance(error, DBAPIError):
        if connection.dialect.name == "postgresql":  # a cursor of asyncpg raises the driver's own errors
            _check_before_commit(connection, transaction, None)
    elif _may_end_transaction(connection, error):
        _check_before_commit(connection, transaction, error)
        if not _is_in_doubt(connection, error):
            # The watch ends, so that no later error takes the place of this one.
            _WATCHED.discard(transaction)


def _may_end_transaction(connection: Connection, error: DBAPIError) -> bool:
    match connection.dialect.name:
        case "postgresql":
            return error_code(error.orig) != _IN_ABORTED_TRANSACTION
        case "sqlite":
            return not sqlite_connection(connection.connection.driver_connection).in_transaction
        case _:
            return is_rolled_back(error) or is_lock_timeout(error) or error_code(error.orig) == _LOCK_TABLE_FULL


def _is_in_doubt(connection: Connection, error: DBAPIError) -> bool:
    """On PostgreSQL a savepoint may undo the error. On MySQL a setting decides what a lock's time limit ends."""
    name = connection.dialect.name
    return name == "postgresql" or (name != "sqlite" and is_lock_timeout(error))


def _has_ended(connection: Connection) -> bool:
    if connection.dialect.name != "postgresql":
        return bool(connection.exec_driver_sql("SELECT @@innodb_rollback_on_timeout").scalar())
    try:
        connection.exec_driver_sql("SELECT 1")
    except DBAPIError as error:
        if error_code(error.orig) != _IN_ABORTED_TRANSACTION:
            raise
        return True
    return False


def _check_commit(connection: Connection) -> None:
    if connection.invalidated or _CAUGHT not in connection.info:
        return
    transaction, error = connection.info.pop(_CAUGHT)
    if transaction is not connection.get_transaction():
        return
    try:
        _raise_if_ended(connection, error)
    except Exception:
        if not connection.invalidated:  # SQLAlchemy sends no rollback after a commit that has raised
            connection.dialect.do_rollback(connection.connection)
        raise


def _raise_if_ended(connection: Connection, error: DBAPIError | None) -> None:
    if (error is None or _is_in_doubt(connection, error)) and not _has_ended(connection):
        return
    if error is not None and is_rolled_back(error):
        raise error
    kind = "unknown kind" if error is None else type(error).__name__
    raise AcemqError(
        f"nothing is committed: the database rolled back the transaction for an error ({kind}) that "
        "the handler caught. Let that error pass, or run its statement within begin_nested()"
    ) from error


def check_not_rolled_back(connection: Connection) -> None:
    """Raise now what the commit of a watched transaction would. A further statement would hide that cause."""
    if not connection.invalidated and _CAUGHT in connection.info:
        transaction, error = connection.info[_CAUGHT]
        if transaction is connection.get_transaction():
            _raise_if_ended(connection, error)
