"""Frees the locks of a process that freezes or is cut off in a transaction of the store's own.

They would keep other workers from its jobs. Between two statements, a time limit of the server ends the transaction.
That of PostgreSQL does not run once a statement is prepared, or while its rows are sent, so the recovery ends those.
"""

from __future__ import annotations

import logging
from collections.abc import Generator
from contextlib import contextmanager

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from acemq._sql.dialects import POSTGRESQL, ErrorKind
from acemq._sql.errors import error_text

log = logging.getLogger("acemq")

IDLE_SECONDS = 15
"""How long a server waits for the client of a transaction that writes."""

_OWN_NAME = "acemq job store (own transaction)"
_SETTINGS = {"idle_in_transaction_session_timeout": f"{IDLE_SECONDS}s", "application_name": _OWN_NAME}
LIMITS = tuple(f"{name} = '{value}'" for name, value in _SETTINGS.items())
"""Settings of PostgreSQL under which a transaction may be ended. A caller's transaction must never have them."""
_BY_INDEX = {"enable_seqscan": "off", "jit": "off"}
"""Set in the same round trip. A plan that was made for an empty table would read all of it after a burst."""
_SET_LIMITS = "SELECT " + ", ".join(
    f"set_config('{name}', '{value}', true)" for name, value in (_SETTINGS | _BY_INDEX).items()
)

_END_FROZEN = sa.text("""
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE application_name = :name AND usename = current_user AND datname = current_database()
  AND state = 'active' AND wait_event IN ('ClientRead', 'ClientWrite')
  AND state_change < statement_timestamp() - make_interval(secs => :seconds)""")


@contextmanager
def begin_with_idle_limit(connection: sa.Connection) -> Generator[None]:
    """The limit ends with the transaction, since the application may use the connection next."""
    if connection.dialect.name == "postgresql":
        with connection.begin():
            connection.exec_driver_sql(_SET_LIMITS)
            yield
        return
    try:
        with connection.begin():
            connection.exec_driver_sql(f"SET @acemq_wait_timeout = @@wait_timeout, wait_timeout = {IDLE_SECONDS}")
            yield
    finally:
        if not connection.invalidated:
            connection.exec_driver_sql("SET wait_timeout = COALESCE(@acemq_wait_timeout, @@wait_timeout)")


def end_transactions(connection: sa.Connection) -> None:
    """End those that wait for their client within a statement, on PostgreSQL. Needs a transaction to itself."""
    try:
        if ended := sum(connection.scalars(_END_FROZEN, {"name": _OWN_NAME, "seconds": IDLE_SECONDS})):
            log.warning("ended %d transactions of the job store whose process is frozen or cut off", ended)
    except DBAPIError as error:
        if POSTGRESQL.error_kind(error) is not ErrorKind.DENIED:
            raise
        log.warning("a frozen worker could keep its jobs locked: %s. Grant that right", error_text(error))
