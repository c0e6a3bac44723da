"""The statements of a watch. They need no table and no right beyond the login.

A worker *marks* its sessions with an advisory lock, and its probe holds further locks as a heartbeat. A marked session
without a heartbeat is an *orphan*, and so is one whose worker has closed the connection without the server noticing.
The sessions of other programs and of older versions have no mark.
"""

from __future__ import annotations

from collections.abc import Set
from contextlib import closing
from contextvars import ContextVar
from typing import Any, TypeAlias

HEARTBEAT_SECONDS = 20
"""A heartbeat is valid for this time."""

_MARK = 0x6163_656D
_TRANSACTION_MARK = _MARK + 1
_HEARTBEAT = 0x6164_0000
"""These are first keys of locks on PostgreSQL. A heartbeat adds the low 16 bits of the server's time in seconds."""

MARK_TRANSACTION = f"pg_try_advisory_xact_lock_shared({_TRANSACTION_MARK}, CAST(:watch AS integer))"
"""A claim on PostgreSQL includes this condition, because a connection to a pooler has no session to mark."""
CLAIMING_WATCH = ContextVar("acemq claiming watch", default=0)
"""The id of the watch for that condition. With 0, the mark has no effect."""


def execute(connection: Any, statement: str) -> list[Any]:
    """Run a statement on a connection of PEP 249, past the listeners of the program."""
    with closing(connection.cursor()) as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else []


class PostgresStatements:
    def set_up(self) -> list[str]:
        return []

    def mark(self, watch: int, session: int) -> str:
        return f"SELECT pg_try_advisory_lock_shared({_MARK}, {watch}) WHERE pg_backend_pid() = {session}"

    def unmark(self, watch: int, session: int) -> str:
        return f"SELECT pg_advisory_unlock_shared({_MARK}, {watch})"

    def survey(self, watch: int, own: Set[int], closed: Set[int]) -> str:
        """Renew the heartbeat, and return a row for each session.

        The columns are the server, the own session unless this is a replica, a session, whether that is running, and
        its transaction if it is an orphan. Behind a pooler, heartbeats stay on any session, so each survey releases
        the old ones that it finds on its own.
        """
        second = "floor(extract(epoch FROM clock_timestamp()))::bigint"
        return f"""
WITH locks AS (
    SELECT pid, classid::bigint AS kind, objid::bigint AS watch FROM pg_locks
    WHERE locktype = 'advisory' AND objsubid = 2 AND mode = 'ShareLock'
), heartbeats AS (
    SELECT *, (({second} - kind) & 65535) > {HEARTBEAT_SECONDS} AS is_old FROM locks
    WHERE kind - {_HEARTBEAT} BETWEEN 0 AND 65535
)
SELECT extract(epoch FROM pg_postmaster_start_time())::text,
    CASE WHEN NOT pg_is_in_recovery() THEN pg_backend_pid() END,
    pid,
    wait_event_type IS DISTINCT FROM 'Client',
    CASE WHEN pid IN (
        SELECT pid FROM locks WHERE kind IN ({_MARK}, {_TRANSACTION_MARK}) AND watch NOT IN (0, {watch})
        AND watch NOT IN (SELECT watch FROM heartbeats WHERE NOT is_old)
        UNION ALL
        SELECT pid FROM locks WHERE kind = {_MARK} AND watch = {watch} AND pid <> ALL(ARRAY{sorted(own)}::int[])
    ) AND datname = current_database() THEN (extract(epoch FROM xact_start) * 1000)::bigint END,
    (SELECT pg_try_advisory_lock_shared(({_HEARTBEAT} + ({second} & 65535))::int, {watch})),
    (SELECT count(pg_advisory_unlock_shared(kind::int, watch::int)) FROM heartbeats
        WHERE is_old AND pid = pg_backend_pid())
FROM pg_stat_activity"""

    def end(self, session: int, transaction: int) -> str:
        return (
            f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = {session} "
            f"AND (extract(epoch FROM xact_start) * 1000)::bigint = {transaction}"
        )


class MySqlStatements:
    """MySQL shows transactions only to administrators, so the idle sessions of a frozen worker are orphans, too."""

    def set_up(self) -> list[str]:
        """The heartbeat ends with the session of the probe."""
        return [f"SET wait_timeout = {HEARTBEAT_SECONDS}"]

    def mark(self, watch: int, session: int) -> str:
        return f"SELECT GET_LOCK('acemq session {session}', 0) FROM DUAL WHERE CONNECTION_ID() = {session}"

    def unmark(self, watch: int, session: int) -> str:
        return f"SELECT RELEASE_LOCK('acemq session {session}')"

    def survey(self, watch: int, own: Set[int], closed: Set[int]) -> str:
        """Return the same columns as on PostgreSQL. The probe holds one lock for each session of its process."""
        name = "'acemq heartbeat {}'".format
        locks = [f"IF(IS_FREE_LOCK({name(each)}), GET_LOCK({name(each)}, 0), 0)" for each in own]
        locks += [f"RELEASE_LOCK({name(each)})" for each in closed]
        return f"""
SELECT CONCAT_WS(' ', @@hostname, @@port, @@server_id),
    IF(CONCAT(@@read_only) IN ('0', 'OFF') AND NOT @@innodb_read_only, CONNECTION_ID(), NULL),
    id,
    command <> 'Sleep' OR time < 1,
    IF(db = DATABASE() AND IS_USED_LOCK(CONCAT('acemq session ', id)) = id
        AND IS_FREE_LOCK(CONCAT('acemq heartbeat ', id)), 0, NULL),
    IF(id = CONNECTION_ID(), CONCAT_WS('', {", ".join(locks) or 0}), NULL)
FROM information_schema.processlist"""

    def end(self, session: int, transaction: int) -> str:
        return f"KILL {session}"


WatchStatements: TypeAlias = PostgresStatements | MySqlStatements
