"""Sends PostgreSQL's notifications for a caller's transaction, without making commits wait for each other.

A transaction that has notified holds one lock of the whole server until its commit is flushed. So such transactions
share no flush. Each writer therefore asks, by advisory locks, whether other writers are open in its database:

    the writer is    it notifies                                  cost
    alone            within its transaction                       none
    among others     after its own commit, on its own connection  one round trip, and no flush

No writer relies on another, so the rollback of one loses no notification of the rest. Listeners see no difference.
A writer that ends between its commit and its notification leaves its work to the next notification or poll.
"""

import logging
import operator
from collections.abc import Callable
from functools import partial
from typing import Any

from sqlalchemy import Connection
from sqlalchemy.util import await_only

from .borrowed_connection import is_borrowed
from .errors import error_text
from .hooks import CALL, add_hook
from .install_lock import stable_hash

log = logging.getLogger("acemq.sql")

type NotifyLater = Callable[[str, str], None]
"""Sends a notification after the commit of the open transaction. It gets the channel and the payload."""
type _Unsent = set[tuple[str, str]]

UNSENT = "unsent"
"""The value of `notify_if_alone` if it has not notified."""
_FIRST_LOCK = stable_hash("writers that notify") // 2 * 2
_UNSENT_KEY = "acemq.unsent"
"""Key in the attributes of a connection. After a rollback, its notifications go with the next commit, which is safe."""


def notify_if_alone(channel: str, payload: str) -> str:
    """Return a SQL expression that notifies, or else has the value `UNSENT`. Both arguments are SQL.

    A writer is alone if it gets one of two locks, which the start of its transaction chooses at random. Every other
    writer shares both, as far as they are free. With only one lock, it would pass from one writer to the next during a
    burst, and the late notifications would wait for the flushes of its holders. No lock is ever waited for.
    """
    chosen = f"({_FIRST_LOCK}) + (CAST(1000 * extract(epoch FROM now()) AS bigint) & 1)"
    share_both = ", ".join(f"pg_try_advisory_xact_lock_shared({_FIRST_LOCK + each})" for each in (0, 1))
    return (
        f"CASE WHEN pg_try_advisory_xact_lock({chosen}) THEN CAST(pg_notify({channel}, {payload}) AS text) "
        f"WHEN concat({share_both}) <> '' THEN '{UNSENT}' END"
    )


def notifying(channel: str, payload: str, *, can_wait: bool) -> str:
    """Return `notify_if_alone` if the caller has a `NotifyLater`, and otherwise an expression that always notifies."""
    return notify_if_alone(channel, payload) if can_wait else f"CAST(pg_notify({channel}, {payload}) AS text)"


# SQLAlchemy


def notify_later_on(connection: Connection) -> NotifyLater | None:
    """Returns `None` for a connection of a driver, which does not report its commit."""
    return None if is_borrowed(connection.engine) else partial(_add_to_connection, connection)


def _add_to_connection(connection: Connection, channel: str, payload: str) -> None:
    _unsent_of(connection).add((channel, payload))
    add_hook(connection, "after_commit", _after_commit)


def _after_commit(connection: Connection) -> None:
    call = vars(connection.connection).get(CALL, operator.call)
    _send(connection, partial(call, _execute_without_transaction, connection))


def _execute_without_transaction(connection: Connection, statement: str) -> None:
    """Use the driver, as SQLAlchemy is still within its commit, and would add two round trips for a transaction."""
    pooled: Any = connection.connection
    if connection.dialect.driver == "asyncpg":
        await_only(pooled.driver_connection.execute(statement))
        return
    adapted = pooled.dbapi_connection
    was_autocommit = adapted.autocommit
    adapted.autocommit = True
    try:
        cursor = adapted.cursor()
        cursor.execute(statement)
        cursor.fetchall()  # In a pipeline of psycopg, only this waits for the answer.
        cursor.close()
    finally:
        try:
            adapted.autocommit = was_autocommit
        except Exception:
            # It is probably lost, and must serve no transaction in this mode. After `invalidate`, SQLAlchemy would
            # reconnect without an error, and the program would go on without the locks and settings of its session.
            adapted.close()


# Django


def notify_later_in_django(database: Any) -> NotifyLater | None:
    """Returns `None` if the program commits by hand, as Django then calls no `on_commit` function at the commit."""
    reports_commit = database.commit_on_exit if database.in_atomic_block else database.get_autocommit()
    return partial(_add_to_django, database) if reports_commit else None


def _add_to_django(database: Any, channel: str, payload: str) -> None:
    _unsent_of(database).add((channel, payload))
    # The rollback of a savepoint drops its functions, so each notification has one. The first that runs sends all.
    database.on_commit(partial(_send, database, partial(_execute_in_django, database)))


def _execute_in_django(database: Any, statement: str) -> None:
    with database.cursor() as cursor:
        cursor.execute(statement)


# Both


def _unsent_of(connection: object) -> _Unsent:
    unsent: _Unsent = vars(connection).setdefault(_UNSENT_KEY, set())
    return unsent


def _send(connection: object, execute: Callable[[str], object]) -> None:
    unsent: _Unsent = vars(connection).pop(_UNSENT_KEY, set())
    if not unsent:
        return
    # With parameters, asyncpg would prepare the statement, which fails behind a pooler outside a transaction.
    calls = ", ".join(f"({_literal(channel)}, {_literal(payload)})" for channel, payload in sorted(unsent))
    try:
        execute(f"SELECT pg_notify(channel, payload) FROM (VALUES {calls}) AS unsent (channel, payload)")
    except Exception as error:  # The commit has succeeded, and must not seem to have failed.
        log.warning("a commit was not announced, so its work waits for the next poll: %s", error_text(error))


def _literal(text: str) -> str:
    """Only hexadecimal digits reach the statement, whatever the name of a queue is."""
    return f"convert_from(decode('{text.encode().hex()}', 'hex'), 'UTF8')"
