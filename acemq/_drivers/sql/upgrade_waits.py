"""Finds the transactions that an upgrade of a table waits for, and decides how long a change may wait for them.

All later statements wait behind a change. Beside a backup, it must therefore give up soon. But beside handlers that
overlap, it only gets the table if it waits for the slowest of them. The two differ in that handlers come and go.
"""

import logging
import time
from collections.abc import Callable, Collection
from contextlib import AbstractContextManager
from itertools import islice
from math import ceil
from typing import Any

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from acemq.errors import StoreUnavailableError

from .dialects import find_dialect
from .errors import error_code
from .statements import decode_text

log = logging.getLogger("acemq")

SHORT_WAIT_SECONDS = 1
LONGEST_WAIT_SECONDS = 30
MAX_LONG_WAITS = 3
"""Long waits that may fail. Without a limit, still slower handlers would stop the service again and again."""
_MAX_NAMED_SESSIONS = 3
_LACKS_PROCESS_PRIVILEGE = "1227"
_REPEAT = "repeat `acemq tables create`"

# Autovacuum has no user, and gives way. A prepared transaction has no process.
_IN_POSTGRESQL = sa.text("""
SELECT virtualtransaction, CASE WHEN pid IS NULL THEN 'a prepared transaction' ELSE concat(
  'process ', pid, ' of role ', quote_ident(usename), ' (' || nullif(application_name, '') || ')') END
FROM pg_locks LEFT JOIN pg_stat_activity USING (pid)
WHERE granted AND (pid IS NULL OR pid <> pg_backend_pid() AND usename IS NOT NULL) AND (
  relation = to_regclass(:table) AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
  OR :with_snapshots AND datname = current_database() AND backend_xmin IS NOT NULL)
ORDER BY age(backend_xmin) DESC NULLS LAST, xact_start""")
# A transaction that has only read has no id of its own. MySQL refuses a user only if it reads the first table.
_IN_MYSQL = sa.text("""
SELECT concat(id, ' ', trx_started), concat('connection ', id, ' of user ', user),
  coalesce(db = coalesce(:schema, DATABASE()), true)
FROM information_schema.innodb_trx STRAIGHT_JOIN information_schema.processlist ON id = trx_mysql_thread_id
WHERE id <> CONNECTION_ID() ORDER BY trx_started""")
_STATEMENT_TIMEOUT = sa.text("SELECT CAST(setting AS integer) FROM pg_settings WHERE name = 'statement_timeout'")


class UpgradeWaits:
    """The waits of one table's upgrade. `transaction` returns a short transaction on the connection."""

    def __init__(
        self, connection: sa.Connection, table: sa.Table, transaction: Callable[[], AbstractContextManager[object]]
    ) -> None:
        self._connection = connection
        self._table = table
        self._transaction = transaction
        self._kind = find_dialect(connection.dialect.name).kind
        self._noted: dict[str, str] = {}
        self._noted_at = 0.0
        self._long_waits_left = MAX_LONG_WAITS
        self._is_denied = False
        self._has_told = False

    # A change that locks the table

    def seconds_for_next_try(self) -> int:
        """Return the short wait, or, once all noted transactions have ended, twice the time that this took."""
        found = self.open_transactions()
        if not found.keys().isdisjoint(self._noted):
            return SHORT_WAIT_SECONDS
        have_changed = bool(found and self._noted)
        now = time.monotonic()
        took = now - self._noted_at
        self._noted = found
        self._noted_at = now
        if not have_changed or not self._long_waits_left:
            return SHORT_WAIT_SECONDS
        seconds = min(ceil(2 * took), LONGEST_WAIT_SECONDS)
        if limit := self.statement_timeout():
            seconds = min(seconds, ceil(limit) - 1)
        if seconds <= SHORT_WAIT_SECONDS:
            return SHORT_WAIT_SECONDS
        text = "the upgrade of %r holds up new transactions for %d s at most, until the running ones have ended"
        log.warning(text, self._table.fullname, seconds)
        return seconds

    def note_failed_try(self, seconds: int) -> None:
        if seconds > SHORT_WAIT_SECONDS:
            self._long_waits_left -= 1
        if not self._has_told:
            self._has_told = True
            sessions = _listed(self.open_transactions().values())
            log.warning("the upgrade of %r waits for the open transactions on it%s", self._table.fullname, sessions)

    def in_use_error(self) -> StoreUnavailableError:
        sessions = _listed(self.open_transactions().values())
        advice = f"End them, or stop its workers for a moment, and {_REPEAT}"
        if self._is_denied:
            advice += ". As a user with the privilege PROCESS, the command can wait for slow handlers"
        return StoreUnavailableError(
            f"the table {self._table.fullname!r} was not upgraded, as open transactions keep it in use{sessions}. "
            + advice
        )

    # A concurrent build on PostgreSQL, which waits for each older snapshot of the database

    def tell_of_older_transactions(self, pause: Callable[[], None]) -> None:
        """Log the transactions that outlast a pause. A busy database always has some that end at once."""
        if before := self.open_transactions(with_snapshots=True):
            pause()
            now = self.open_transactions(with_snapshots=True)
            if lasting := [session for each, session in now.items() if each in before]:
                text = "the new index of %r waits for older transactions%s. The table can be used meanwhile"
                log.warning(text, self._table.fullname, _listed(lasting))

    def timeout_error(self, limit: float) -> StoreUnavailableError:
        advice = f"Raise that limit for this user, and {_REPEAT}"
        if sessions := _listed(self.open_transactions(with_snapshots=True).values()):
            advice = f"It waits for older transactions{sessions}. Let them end or raise that limit, and {_REPEAT}"
        return StoreUnavailableError(
            f"the upgrade of the table {self._table.fullname!r} was cancelled under a statement_timeout of "
            f"{limit:g} s. {advice}"
        )

    # What the server tells

    def statement_timeout(self) -> float:
        """Return PostgreSQL's limit in seconds, or 0. To change it for the session would leak behind a pooler."""
        if self._kind != "postgresql":
            return 0
        with self._transaction():
            milliseconds: int = self._connection.execute(_STATEMENT_TIMEOUT).scalar_one()
        return milliseconds / 1_000

    def open_transactions(self, *, with_snapshots: bool = False) -> dict[str, str]:
        """Return the session of each transaction that may have the table open, the oldest first."""
        if self._kind == "postgresql":
            name = self._connection.dialect.identifier_preparer.format_table(self._table)
            with self._transaction():
                rows = self._connection.execute(_IN_POSTGRESQL, {"table": name, "with_snapshots": with_snapshots}).all()
        else:
            rows = self._transactions_in_mysql() if self._kind == "mysql" else []
        return {decode_text(row[0]): decode_text(row[1]) for row in rows}

    def _transactions_in_mysql(self) -> list[sa.Row[*tuple[Any, ...]]]:
        """InnoDB does not tell their tables. Those of other databases count only if this database has none."""
        try:
            with self._transaction():
                rows = self._connection.execute(_IN_MYSQL, {"schema": self._table.schema}).all()
        except DBAPIError as error:
            if error_code(error.orig) != _LACKS_PROCESS_PRIVILEGE:
                raise
            self._is_denied = True
            return []
        return [row for row in rows if row[2]] or list(rows)


def _listed(sessions: Collection[str]) -> str:
    """Return the end of a sentence that names these sessions, if there are any."""
    more = len(sessions) - _MAX_NAMED_SESSIONS
    named = ", ".join(islice(sessions, _MAX_NAMED_SESSIONS)) + (f" and {more} more" if more > 0 else "")
    return named and f": {named}"
