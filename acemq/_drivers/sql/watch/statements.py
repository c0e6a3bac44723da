"""The statements of a watch. They need no table and no right beyond the login.

A worker *marks* its sessions with an advisory lock, and its probe holds further locks as a heartbeat. A marked session
is an *orphan* if that heartbeat has grown old although the probe could renew it, or if its worker has closed the
connection without the server noticing. A missing heartbeat proves nothing, as the probe may be refused or on another
server. The sessions of other programs have no mark.

A pooler shares its sessions among processes. Behind one, a watch takes no lock of a session, and only its own claims
can be orphans.
"""

from collections.abc import Set
from contextlib import closing
from typing import Any, NamedTuple

HEARTBEAT_SECONDS = 20
"""A heartbeat is valid for this time."""

_MARK = 0x6163_656D
_TRANSACTION_MARK = _MARK + 1
_CLIENT_MARK = _MARK + 2
_HEARTBEAT = 0x6164_0000
"""These are first keys of locks on PostgreSQL. A heartbeat adds the low 16 bits of the server's time in seconds."""

MARK_TRANSACTION = (
    f"pg_try_advisory_xact_lock_shared({_TRANSACTION_MARK}, CAST(:watch AS integer)) "
    f"AND pg_try_advisory_xact_lock_shared({_CLIENT_MARK}, CAST(:client AS integer))"
)
"""A claim on PostgreSQL includes this condition, because a connection to a pooler has no session to mark."""


class ClaimMark(NamedTuple):
    """The parameters of that condition. With 0, a mark has no effect."""

    watch: int = 0
    client: int = 0
    """The number that a pooler has given the connection."""


NO_MARK = ClaimMark()


def execute(connection: Any, statement: str) -> list[Any]:
    """Run a statement on a connection of PEP 249, past the listeners of the program."""
    with closing(connection.cursor()) as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else []


class PostgresStatements:
    _SERVER = "extract(epoch FROM pg_postmaster_start_time())::text"
    _POOL = "CASE WHEN NOT pg_is_in_recovery() THEN concat(session_user, ' ', current_database()) END"
    """A pooler has a pool for each user and database. One that leads to a replica may lead to further servers."""

    def locate(self, session: int) -> str:
        """Return the server, the pool, and whether this is that session. It only reads, to be routed as queries are."""
        return f"SELECT {self._SERVER}, {self._POOL}, pg_backend_pid() = {session}"

    def mark(self, watch: int, session: int) -> str:
        return f"SELECT pg_try_advisory_lock_shared({_MARK}, {watch}) WHERE pg_backend_pid() = {session}"

    def survey(self, watch: int, probe: int, own: Set[int], closed: Set[int]) -> str:
        """Renew the heartbeat, and return a row for each session.

        The columns are the server, the own session unless this is a replica, a session, its state, its transaction if
        it is an orphan, whether it is busy with slow work, its client if a claim of this watch has marked that, and
        the own pool. `probe` is the number that the probe got at its login, which a pooler makes up.
        """
        second = "floor(extract(epoch FROM clock_timestamp()))::bigint"
        return f"""
WITH locks AS (
    SELECT pid, classid::bigint AS kind, objid::int AS watch FROM pg_locks
    WHERE locktype = 'advisory' AND objsubid = 2 AND mode = 'ShareLock'
), heartbeats AS (
    SELECT *, ({second} - kind) & 65535 AS age FROM locks
    WHERE kind - {_HEARTBEAT} BETWEEN 0 AND 65535
), clients AS (
    SELECT DISTINCT pid, locks.watch AS client FROM locks JOIN locks AS marks USING (pid)
    WHERE locks.kind = {_CLIENT_MARK} AND locks.watch <> 0
    AND marks.kind = {_TRANSACTION_MARK} AND marks.watch = {watch}
), frozen AS (
    SELECT watch FROM heartbeats JOIN pg_stat_activity USING (pid)
    WHERE watch <> {watch} AND pg_backend_pid() = {probe}
    GROUP BY watch HAVING min(age) > {HEARTBEAT_SECONDS} AND bool_or(state = 'idle')
)
SELECT {self._SERVER},
    CASE WHEN NOT pg_is_in_recovery() THEN pg_backend_pid() END,
    pid,
    CASE WHEN wait_event_type IS DISTINCT FROM 'Client' THEN 'running'
        WHEN wait_event = 'ClientWrite' THEN 'writing'
        WHEN state ~ '^idle' THEN 'idle'
        WHEN state = 'active' AND query !~* 'copy' THEN 'reading'
        ELSE 'copying' END,
    CASE WHEN pid IN (
        SELECT pid FROM locks JOIN frozen USING (watch) WHERE kind = {_MARK}
        UNION ALL
        SELECT pid FROM locks WHERE kind = {_MARK} AND watch = {watch} AND pid <> ALL(ARRAY{sorted(own)}::int[])
        UNION ALL
        SELECT pid FROM clients WHERE client <> ALL(ARRAY{sorted(own)}::int[])
    ) AND datname = current_database() THEN (extract(epoch FROM xact_start) * 1000)::bigint END,
    datname = current_database() AND usename = session_user AND pid <> pg_backend_pid() AND COALESCE(
        backend_type = 'client backend' AND state !~ '^idle'
        AND LEAST(query_start, xact_start) < now() - interval '1 second', true),
    client,
    {self._POOL},
    (SELECT pg_try_advisory_lock_shared(({_HEARTBEAT} + ({second} & 65535))::int, {watch})
        WHERE pg_backend_pid() = {probe}),
    (SELECT count(pg_advisory_unlock_shared(kind::int, watch)) FROM heartbeats
        WHERE pid = pg_backend_pid() AND age > {2 * HEARTBEAT_SECONDS} AND watch = {watch})
FROM pg_stat_activity LEFT JOIN clients USING (pid)"""

    def end(self, session: int, transaction: int) -> str:
        return (
            f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = {session} "
            f"AND (extract(epoch FROM xact_start) * 1000)::bigint = {transaction}"
        )


class MySqlStatements:
    """MySQL shows transactions only to administrators, so the idle sessions of a frozen worker are orphans, too."""

    _SERVER = "CONCAT_WS(' ', @@hostname, @@port, @@server_id)"

    def locate(self, session: int) -> str:
        return f"SELECT {self._SERVER}, NULL, CONNECTION_ID() = {session}"

    def mark(self, watch: int, session: int) -> str:
        probe = f"COALESCE(IS_USED_LOCK('acemq watch {watch}'), 0)"
        locks = f"{_take(_mark_name(session, watch))}, {_take(_link_name(session, probe))}"
        return f"SELECT {locks} FROM DUAL WHERE CONNECTION_ID() = {session}"

    def survey(self, watch: int, probe: int, own: Set[int], closed: Set[int]) -> str:
        """Return the same columns as on PostgreSQL. The age of a heartbeat is the idle time of its probe.

        MySQL cannot list locks, so a further one links each marked session to its probe. The later of the two takes it.
        """
        this = "CONNECTION_ID()"
        locks = [_take(f"'acemq watch {watch}'"), _take(f"CONCAT('acemq probe ', {this})")]
        locks += [f"IF(IS_USED_LOCK({_mark_name(each, watch)}), {_take(_link_name(each, this))}, 0)" for each in own]
        locks += [f"RELEASE_LOCK({_link_name(each, this)})" for each in closed]
        is_linked = f"IS_USED_LOCK({_link_name('sessions.id', 'probe')})"
        return f"""
WITH probes AS (
    SELECT DISTINCT id AS probe, command = 'Sleep' AND time > {HEARTBEAT_SECONDS} AS is_old
    FROM information_schema.processlist WHERE IS_USED_LOCK(CONCAT('acemq probe ', id))
)
SELECT {self._SERVER},
    IF(CONCAT(@@read_only) IN ('0', 'OFF') AND NOT @@innodb_read_only, {this}, NULL),
    id,
    IF(command <> 'Sleep' OR time < 1, 'running', 'idle'),
    CASE WHEN IS_USED_LOCK({_mark_name("id", watch)}) THEN IF(id IN ({", ".join(map(str, own)) or 0}), NULL, 0)
        WHEN {this} = {probe} AND db = DATABASE() AND EXISTS (SELECT 1 FROM probes WHERE is_old AND {is_linked})
        THEN IF(EXISTS (SELECT 1 FROM probes WHERE NOT is_old AND {is_linked}), NULL, 0) END,
    command IN ('Query', 'Execute') AND time >= 1,
    NULL,
    NULL,
    IF(id = {this} AND id = {probe}, CONCAT_WS('', {", ".join(locks)}), NULL)
FROM information_schema.processlist AS sessions"""

    def end(self, session: int, transaction: int) -> str:
        return f"KILL {session}"


def _mark_name(session: int | str, watch: int) -> str:
    return f"CONCAT('acemq session ', {session}, ' of watch {watch}')"


def _link_name(session: int | str, probe: str) -> str:
    return f"CONCAT('acemq session ', {session}, ' of probe ', {probe})"


def _take(name: str) -> str:
    """MySQL counts how often a session has taken a lock, and would need as many releases."""
    return f"IF(IS_FREE_LOCK({name}), GET_LOCK({name}, 0), 0)"


type WatchStatements = PostgresStatements | MySqlStatements
