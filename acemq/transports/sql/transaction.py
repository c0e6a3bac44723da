"""Publishes within the caller's transaction, through a connection that the caller begins, commits and closes."""

import asyncio
import warnings
from collections.abc import Sequence
from functools import partial
from typing import Any

import sqlalchemy as sa
from sqlalchemy import event, exc
from sqlalchemy.dialects.sqlite.base import SQLiteDialect

from acemq._drivers.sql.caller_transaction import may_lose_savepoint
from acemq._drivers.sql.commits import Committer, wake_after_commit
from acemq._drivers.sql.dialects import DIALECTS, ErrorKind
from acemq._drivers.sql.joining import CallerTransactions
from acemq.core.transport import Published, PublishResult, TransportError
from acemq.errors import CapabilityError, ConfigurationError

from .publish import PreparedMessage, split_batch, write_messages
lazy from .parts import SqlParts


async def publish_in_transaction(
    transaction: object, parts: SqlParts, batch: Sequence[PreparedMessage], within: float
) -> Sequence[PublishResult]:
    """Write the messages in the caller's transaction.

    `ROUTED` means that a message is written and exists once the caller commits. This function never commits, rolls back
    or changes settings.
    """
    database = parts.database

    def work(connection: sa.Connection, committer: Committer) -> list[PublishResult]:
        results: list[PublishResult] = []
        statements = database.statements_for(connection)
        notice = parts.wake_ups.caller_notification(connection)
        if database.dialect.name == "sqlite":
            # Waits for the write lock, and removes nothing. After a read, SQLite would fail at once instead.
            connection.execute(statements["delete_meta"], {"name": ""})
        for portion in split_batch(batch):
            written = write_messages(
                connection, parts.database.now(), database.dialect, statements, parts.topology.routes, portion,
                notice=notice,
            )  # fmt: skip
            results += written.results
            if notice is None:  # the consumers of other processes poll
                for queue in written.queue_ids:
                    wake_after_commit(committer, parts.loop, parts.wake_ups.wake_consumers, queue)
        return results

    callers = CallerTransactions(partial(_check_same, parts), argument="transaction=", warn=_warn_of_savepoint)
    try:
        async with asyncio.timeout(within):
            return await callers.join_either(transaction, work)
    except TimeoutError:
        failure = PublishResult(Published.FAILED, TransportError("no answer within the time"))
    except (TransportError, CapabilityError) as error:
        failure = PublishResult(Published.REFUSED, error)
    except ConfigurationError as error:
        failure = PublishResult(Published.REFUSED, TransportError(str(error)))
    except (exc.SQLAlchemyError, ValueError, OverflowError) as error:
        outcome = Published.FAILED if _may_be_written(error, parts, batch) else Published.REFUSED
        failure = PublishResult(outcome, _translate(error, parts))
    return [failure] * len(batch)


def _check_same(parts: SqlParts, engine: sa.Engine) -> None:
    """Refuse a transaction on another kind of database. Another database of the same kind lacks the table or the
    queue."""
    dialect = DIALECTS.get(engine.dialect.name)
    if dialect is None or dialect.kind != parts.database.dialect.kind:
        raise TransportError(
            f"the transaction is on {engine.dialect.name}, and the messages are in "
            f"{parts.database.address.endpoint}: give one on the same database"
        )


def _warn_of_savepoint(connection: sa.Connection) -> None:
    if connection.in_nested_transaction() and connection.info.get(_BEGUN_BY_SAVEPOINT):
        warnings.warn(
            "this savepoint was begun before any transaction, since Python's SQLite driver begins one at the first "
            "write: its messages stay when the session is rolled back. The documentation of SQLite says how to "
            "avoid that",
            stacklevel=2,
        )


_BEGUN_BY_SAVEPOINT = "acemq.savepoint_stands_alone"


@event.listens_for(SQLiteDialect, "do_execute")
def _note_savepoint(cursor: object, statement: str, parameters: object, context: Any) -> None:
    """Remember whether releasing this savepoint will commit. SQLite does not show later what began a transaction."""
    if statement.startswith("SAVEPOINT") and not (connection := context.root_connection).in_nested_transaction():
        connection.info[_BEGUN_BY_SAVEPOINT] = may_lose_savepoint(connection)


def _may_be_written(error: Exception, parts: SqlParts, batch: Sequence[PreparedMessage]) -> bool:
    """Whether some messages may be written in spite of the error. A refused statement has no effect, but without arrays
    each row is a statement, and earlier ones may have succeeded."""
    if isinstance(error, exc.SQLAlchemyError) and not isinstance(error, exc.DBAPIError):
        return False  # nothing was sent
    dialect = parts.database.dialect
    return dialect.error_kind(error) is ErrorKind.LOST or not (dialect.array_statements or len(batch) == 1)


def _translate(error: Exception, parts: SqlParts) -> TransportError:
    translated = parts.database.translate(error)
    if parts.database.dialect.error_kind(error) is ErrorKind.SCHEMA:
        table = parts.database.tables.fill("{t}message", parts.database.dialect)
        return type(translated)(
            f"the transaction given does not see {table}: is it one on another database than "
            f"{parts.database.address.endpoint}?"
        )
    return translated
