"""Publishes within the caller's transaction, through a connection that the caller begins, commits and closes."""

from __future__ import annotations

import asyncio
import warnings
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, TypeVar, cast

import sqlalchemy as sa
from sqlalchemy import event, exc
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
from sqlalchemy.orm import Session
from sqlalchemy.util import greenlet_spawn

from acemq._sql.caller_transaction import is_autocommit, is_outside_transaction, may_lose_savepoint
from acemq._sql.commits import Committer, wake_after_commit
from acemq._sql.dialects import DIALECTS, ErrorKind
from acemq._sql.driver_connection import DriverConnection, find_driver
from acemq._sql.errors import error_text
from acemq.errors import CapabilityError
from acemq.transport import Published, PublishResult, TransportError

from .publish import PreparedMessage, WriteResult, split_batch, write_messages

if TYPE_CHECKING:
    from .operations import SqlOperations

T = TypeVar("T")


async def publish_in_transaction(
    transaction: object, operations: SqlOperations, batch: Sequence[PreparedMessage], within: float
) -> Sequence[PublishResult]:
    """Write the messages in the caller's transaction.

    `ROUTED` means that a message is written and exists once the caller commits. This function never commits, rolls back
    or changes settings.
    """
    results: list[PublishResult] = []
    database = operations.database

    def work(connection: sa.Connection) -> list[WriteResult]:
        _check_same(connection, operations)
        if not isinstance(connection, DriverConnection):
            _check_begun(connection)
        return [
            write_messages(
                connection, operations.now(), database.dialect, database.statements, operations.routes, portion,
                notice=operations.caller_notification(),
            )
            for portion in split_batch(batch)
        ]  # fmt: skip

    try:
        async with asyncio.timeout(within):
            everything = await _run(transaction, work)
    except TimeoutError:
        return [PublishResult(Published.FAILED, TransportError("no answer within the time"))] * len(batch)
    except (TransportError, CapabilityError) as error:
        return [PublishResult(Published.REFUSED, error)] * len(batch)
    except (exc.SQLAlchemyError, ValueError, OverflowError) as error:
        outcome = Published.FAILED if _may_be_written(error, operations, batch) else Published.REFUSED
        return [PublishResult(outcome, _translate(error, operations))] * len(batch)
    queue_ids: set[int] = set()
    for written in everything:
        results.extend(written.results)
        queue_ids |= written.queue_ids
    if operations.caller_notification() is None:  # the consumers of other processes poll
        for queue in queue_ids:
            wake_after_commit(_committer(transaction), operations.loop, operations.wake_consumers, queue)
    return results


async def _run(transaction: object, work: Callable[[sa.Connection], T]) -> T:
    match transaction:
        case AsyncSession():
            return await transaction.run_sync(lambda session: work(session.connection()))
        case AsyncConnection():
            return await transaction.run_sync(work)
        case Session():
            return work(transaction.connection())
        case sa.Connection():
            return work(transaction)
        case _:
            return await _run_raw(transaction, work)


async def _run_raw(transaction: object, work: Callable[[sa.Connection], T]) -> T:
    driver = find_driver(transaction)
    if driver is None:
        raise TransportError(
            f"transaction= is of type {type(transaction).__name__}; give SQLAlchemy's AsyncSession, AsyncConnection, "
            "Session or Connection, or a connection of asyncpg, psycopg, aiosqlite, sqlite3 or asyncmy"
        )
    try:
        idle = await greenlet_spawn(is_outside_transaction, transaction)
    except Exception as error:  # drivers have different errors for a closed connection
        raise TransportError(f"the connection given cannot be used: {error_text(error)}") from error
    if idle:
        raise TransportError(
            f"no transaction is in progress on the {type(transaction).__module__} connection: begin one first"
        )
    return await greenlet_spawn(work, cast("sa.Connection", DriverConnection(driver, transaction)))


def _check_same(connection: sa.Connection, operations: SqlOperations) -> None:
    """Refuse a transaction on another kind of database. Another database of the same kind lacks the table or the
    queue."""
    dialect = DIALECTS.get(connection.dialect.name)
    if dialect is None or dialect.kind != operations.database.dialect.kind:
        raise TransportError(
            f"the transaction is on {connection.dialect.name}, and the messages are in "
            f"{operations.database.address.endpoint}: give one on the same database"
        )


def _check_begun(connection: sa.Connection) -> None:
    if is_autocommit(connection):
        raise TransportError(
            "the transaction given is in autocommit mode, where each statement is committed at once: give a session or "
            "connection with a transaction"
        )
    if connection.in_nested_transaction() and connection.info.get(_BEGUN_BY_SAVEPOINT):
        warnings.warn(
            "this savepoint was begun before any transaction, since Python's SQLite driver begins one at the first "
            "write: its messages stay when the session is rolled back. The documentation of SQLite says how to "
            "avoid that",
            stacklevel=2,
        )


_BEGUN_BY_SAVEPOINT = "acemq.savepoint_stands_alone"


@event.listens_for(sa.Engine, "savepoint")
def _savepoint(connection: sa.Connection, name: str) -> None:
    """Remember whether releasing this savepoint will commit. SQLite does not show later what began a transaction."""
    if not connection.in_nested_transaction():
        connection.info[_BEGUN_BY_SAVEPOINT] = may_lose_savepoint(connection)


def _may_be_written(error: Exception, operations: SqlOperations, batch: Sequence[PreparedMessage]) -> bool:
    """Whether some messages may be written in spite of the error. A refused statement has no effect, but without arrays
    each row is a statement, and earlier ones may have succeeded."""
    if isinstance(error, exc.SQLAlchemyError) and not isinstance(error, exc.DBAPIError):
        return False  # nothing was sent
    dialect = operations.database.dialect
    return dialect.error_kind(error) is ErrorKind.LOST or not (dialect.array_statements or len(batch) == 1)


def _translate(error: Exception, operations: SqlOperations) -> TransportError:
    translated = operations.database.translate(error)
    if operations.database.dialect.error_kind(error) is ErrorKind.SCHEMA:
        table = operations.database.tables.fill("{t}message", operations.database.dialect)
        return type(translated)(
            f"the transaction given does not see {table}: is it one on another database than "
            f"{operations.database.address.endpoint}?"
        )
    return translated


def _committer(transaction: object) -> Committer:
    given = getattr(transaction, "sync_session", None) or getattr(transaction, "sync_connection", transaction)
    return given if isinstance(given, Session | sa.Connection) else None
