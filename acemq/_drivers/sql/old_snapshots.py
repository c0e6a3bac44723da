"""Warns of a snapshot that keeps PostgreSQL from removing dead rows, and names who holds it."""

import logging
import time
from collections import deque
from datetime import timedelta

import sqlalchemy as sa
from sqlalchemy.exc import DBAPIError

from .dialects import POSTGRESQL, ErrorKind
from .errors import error_text

log = logging.getLogger("acemq.sql")

OLD_SNAPSHOT_AGE = timedelta(minutes=10)
CHECK_SECONDS = 60.0
"""Shortest time between two checks."""

# A transaction that has written holds back the snapshots of all others, in every database. So it comes first among
# those of the same age. A vacuum keeps no dead rows, and only its workers have no role.
_OLDEST = sa.text("""
WITH session AS (
  SELECT backend_xid, backend_xmin, datname, xact_start,
    CASE WHEN datname IS NULL THEN 'standby' ELSE 'session' END AS kind, concat(
      CASE WHEN datname IS NULL THEN 'the standby or replication client with ' END, 'process ', pid, ' of role ',
      quote_ident(usename), ' (' || nullif(application_name, '') || ')') AS holder
  FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND usename IS NOT NULL
    AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)),
 held (xid, place, holder, since, kind) AS (
  SELECT backend_xid, 1, holder, xact_start, kind FROM session
  UNION ALL SELECT transaction, 1, concat('the prepared transaction ', quote_literal(gid), ' of role ',
    quote_ident(owner)), prepared, 'prepared' FROM pg_prepared_xacts
  UNION ALL SELECT backend_xmin, 2, holder, xact_start, kind FROM session
    WHERE datname IS NULL OR datname = current_database()
  UNION ALL SELECT xmin, 2, concat('the replication slot ', slot_name), NULL,
    CASE WHEN active THEN 'standby' ELSE 'idle slot' END FROM pg_replication_slots)
SELECT CAST(xid AS text) AS xid, holder, kind, CAST(extract(epoch FROM since) AS text) AS since,
  CAST(coalesce(extract(epoch FROM clock_timestamp() - since), 0) AS float8) AS seconds
FROM held WHERE age(xid) > 0 AND xid IS NOT NULL ORDER BY age(held.xid) DESC, place, held.since LIMIT 1""")

_ADVICE = {
    "session": "If it is not a backup or a report that you expect, find it in pg_stat_activity and end it",
    "standby": "The cause is probably a query on that standby; find it in pg_stat_activity there",
    "idle slot": "Nothing is connected to this slot; start its standby, or drop the slot if that is gone for good",
    "prepared": "Let its transaction manager commit it or roll it back",
}

_warned_of = deque[tuple[str, ...]](maxlen=1_000)
"""The last snapshots and transactions that were logged. A program's outbox, jobs and queues share one warning."""


class SnapshotWatch:
    """Checks one database. PostgreSQL hides when another role's transaction began, so this counts the time itself."""

    def __init__(self, endpoint: str) -> None:
        self._endpoint = endpoint
        self._checked_at = time.monotonic()
        self._oldest: str | None = None
        self._first_seen_at = 0.0
        self._is_denied = False

    @property
    def is_due(self) -> bool:
        return not self._is_denied and time.monotonic() - self._checked_at >= CHECK_SECONDS

    def check(self, connection: sa.Connection) -> None:
        """Log an old snapshot once. It needs a transaction to itself, and raises only if the connection is lost."""
        self._checked_at = now = time.monotonic()
        try:
            found = connection.execute(_OLDEST).first()
        except DBAPIError as error:
            if (kind := POSTGRESQL.error_kind(error)) is ErrorKind.LOST:
                raise
            self._is_denied = kind is ErrorKind.DENIED
            level = logging.INFO if self._is_denied else logging.DEBUG
            log.log(level, "%s: old snapshots cannot be reported: %s", self._endpoint, error_text(error))
            return
        if found is None:
            return
        if found.xid != self._oldest:
            self._oldest = found.xid
            self._first_seen_at = now
        seconds = max(found.seconds, now - self._first_seen_at)
        # Several processes can share a snapshot. Under READ COMMITTED, one transaction has a new one in each statement.
        names = {(self._endpoint, found.xid), (self._endpoint, found.holder, found.since or found.xid)}
        if seconds >= OLD_SNAPSHOT_AGE.total_seconds() and names.isdisjoint(_warned_of):
            _warned_of.extend(names)
            log.warning(
                "%s: %s has held its snapshot for at least %d s. Until it ends, the rows of handled messages and jobs "
                "are not removed, and their tables grow. %s",
                self._endpoint,
                found.holder,
                seconds,
                _ADVICE[found.kind],
            )
