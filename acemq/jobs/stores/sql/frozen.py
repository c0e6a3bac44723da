"""Frees the locks of a process that freezes or is cut off in a transaction of the store's own.

They would keep other workers from its jobs. Between two statements, a time limit of the server ends the transaction.
That of PostgreSQL does not run once a statement is prepared, or while its rows are sent, so the recovery ends those.
"""

import logging

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from acemq._drivers.sql.dialects import POSTGRESQL, ErrorKind
from acemq._drivers.sql.errors import error_text
from acemq._drivers.sql.idle_limit import IDLE_SECONDS, idle_setting

log = logging.getLogger("acemq")

_OWN_NAME = "acemq job store (own transaction)"
LIMITS = idle_setting() | {"application_name": _OWN_NAME}
"""Settings of PostgreSQL under which a transaction may be ended. A caller's transaction must never have them."""
OWN_SETTINGS = {"application_name": _OWN_NAME, "enable_seqscan": "off", "jit": "off"}
"""These settings are made with the idle limit.

A plan that was made for an empty table would read all of it after a burst.
"""

_END_FROZEN = sa.text("""
SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE application_name = :name AND usename = current_user AND datname = current_database()
  AND state = 'active' AND wait_event IN ('ClientRead', 'ClientWrite')
  AND state_change < statement_timestamp() - make_interval(secs => :seconds)""")


def end_transactions(connection: sa.Connection) -> None:
    """End those that wait for their client within a statement, on PostgreSQL. Needs a transaction to itself."""
    try:
        if ended := sum(connection.scalars(_END_FROZEN, {"name": _OWN_NAME, "seconds": IDLE_SECONDS})):
            log.warning("ended %d transactions of the job store whose process is frozen or cut off", ended)
    except DBAPIError as error:
        if POSTGRESQL.error_kind(error) is not ErrorKind.DENIED:
            raise
        log.warning("a frozen worker could keep its jobs locked: %s. Grant that right", error_text(error))
