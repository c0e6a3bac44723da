"""SQL that finds the due records of an outbox, by the rules in `statements.py`.

Much of it steers the query planners. An outbox is nearly empty most of the time, and huge after an outage. A plan
that was chosen for the empty table would read the whole backlog at each fetch.
"""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

from acemq._drivers.sql.dialects import DatabaseKind
from acemq.core.envelope import from_millis, to_millis
from acemq.stores.outbox import OutboxStatus
from acemq.stores.sql.store_engine import NOW_MILLISECONDS

MAX_BATCH_BYTES = 8 * 1024 * 1024
"""A fetch ends with the record whose body and headers reach this sum."""

DELAYED = 10**14
"""Added to the due time of a delayed record, in its column `created_at`, until a relay releases it.

That puts it in the year 5000, and so behind all other records in the index by age: a fetch reads none of a million
reminders. The column `not_before` has the true due time."""

_DUE_COLUMNS = "r.seq, r.lease_token, r.created_at, r.id, r.order_key, r.last_error"

IS_PENDING_WITHOUT_INDEX = "{}published_at + 0 IS NULL"
"""Tests whether a row that is found by `seq` or `id` is pending.

While its statistics say that nothing is pending, a planner would rather read a whole index of pending records for each
of them. With `+ 0`, no such index fits.
"""


def hidden(parameter: str, sql_type: str = "bigint") -> str:
    """Hide the value of a parameter from the planner of PostgreSQL, which then keeps one plan for all values."""
    return f"CAST((SELECT CAST(:{parameter} AS {sql_type})) AS {sql_type})"


class DueRecords:
    """SQL that finds the records a relay may fetch. Of each key that is only the first pending record: while that is
    leased, retired or waiting after a failure, the records behind it wait.

    The statements first search the `:looked_at` oldest available records, which nearly always suffice. If most of those
    wait behind others, they search from key to key, so that the number of records of a key does not matter.
    """

    def __init__(
        self, table: str, kind: DatabaseKind, by_key: str, *, marks: bool = False, has_floor: bool = False
    ) -> None:
        """`marks`: the statement begins with the part `marked`. `has_floor`: see `floors.py`."""
        self._table = table
        self._kind = kind
        self._by_key = by_key
        self._has_floor = has_floor
        now = NOW_MILLISECONDS[kind]
        # The condition is written exactly as in the index `{table}_order`, so that the planner can use that index.
        self._is_pending = "{0}.published_at IS NULL" if kind == "mysql" else "COALESCE({0}.published_at, 0) = 0"
        length = "length" if kind == "sqlite" else "octet_length"
        self.bytes = f"{length}(r.body) + {length}(r.headers) AS bytes"
        self.is_free = (
            f"r.attempts < :ceiling AND (r.leased_until IS NULL OR r.leased_until <= {now}) "
            f"AND (r.not_before IS NULL OR r.not_before <= {now})"
        )
        # SQLite compares a plain number with its samples, if it has any. It then ignores `unlikely`, and the index.
        delayed = f"{DELAYED} + 0" if kind == "sqlite" else DELAYED
        self._is_due = f"{self.is_free} AND r.created_at < {delayed}"
        self._from_age = ""
        self._may_search_key = ""
        if marks:  # A statement does not see its own changes.
            is_unmarked = " AND {0}.seq <> ALL (ARRAY(SELECT seq FROM marked))"
            self._is_pending += is_unmarked
            self._is_due += is_unmarked.format("r")
        if has_floor:
            self._is_pending += f" AND {{0}}.seq >= {hidden('floor_seq')}"
            # Unlike a plain bound, this one does not make the planner expect so few records that it would sort them.
            self._from_age = f" AND (r.created_at, r.id) >= ({hidden('floor_created_at')}, '')"
            self._may_search_key = f" AND {{0}} <> ALL ({hidden('held_keys', 'text[]')})"
        self.is_available = f"{IS_PENDING_WITHOUT_INDEX.format('r.')} AND {self._is_due}"
        self.is_first_of_key = f"(r.order_key IS NULL OR r.seq = {self._first_of_key('r.order_key')})"

    def oldest(self, index: str = "") -> str:
        # This condition is always true, and only makes SQLite use the index by age. An empty index has no statistics,
        # so SQLite would otherwise sort the whole of a table that was small when it was analysed.
        by_age = f" AND {self.unlikely('r.created_at > -9e999 + 0')}" if self._kind == "sqlite" else ""
        return (
            f"(SELECT r.seq, r.created_at, r.id, r.order_key FROM {self._table} r{index} "
            f"WHERE r.published_at IS NULL{by_age}{self._from_age} AND {self._is_due} "
            f"ORDER BY r.created_at, r.id LIMIT :looked_at) o"
        )

    def with_clauses(self, lock: str = "") -> str:
        """Return the parts of a `WITH RECURSIVE` for PostgreSQL and SQLite. The last one is `due`."""
        t = self._table
        measured = f"{_DUE_COLUMNS}, {self.bytes}"
        columns = measured if self._kind == "sqlite" else f"{_DUE_COLUMNS}, r.bytes"
        first_of_oldest = self._join("o.seq", f"{self.is_available} AND {self.is_first_of_key}", lock)
        first_of_each_key = self._join(self._first_of_key("keys.order_key"), self.is_available, lock)
        # SQLite would check `EXISTS` for each record of the backlog. At a limit of 0 it reads none.
        most = ":most * (SELECT count(*) FROM others)" if self._kind == "sqlite" else ":most"
        # While the estimated cost is above its past average, PostgreSQL plans each call. A hidden limit keeps it low.
        all_candidates = ":looked_at" if self._kind == "sqlite" else hidden("looked_at")
        return f"""
            looked_at AS MATERIALIZED (SELECT * FROM {self.oldest()}),
            candidates AS (
                SELECT seq, created_at, id FROM (
                    SELECT *, min(seq) OVER (PARTITION BY order_key) AS first_seq FROM looked_at
                ) o WHERE order_key IS NULL OR seq = first_seq ORDER BY created_at, id LIMIT {all_candidates}
            ),
            oldest AS MATERIALIZED (
                SELECT {columns} FROM candidates o {first_of_oldest} ORDER BY o.created_at, o.id LIMIT :most
            ),
            others AS MATERIALIZED (
                SELECT 1 AS may_be
                WHERE (SELECT count(*) FROM oldest) < :most AND (SELECT count(*) FROM looked_at) = :looked_at
            ),
            keys (order_key) AS (
                SELECT {self._lowest_key("IS NOT NULL")} FROM others
                UNION ALL
                SELECT {self._lowest_key("> keys.order_key")} FROM keys WHERE keys.order_key IS NOT NULL
            ),
            keyed AS MATERIALIZED (
                SELECT {columns} FROM keys {first_of_each_key}
                WHERE {self.unlikely("keys.order_key IS NOT NULL")} LIMIT :most
            ),
            keyless AS MATERIALIZED (
                SELECT {measured} FROM {t} r
                WHERE {self.unlikely("r.order_key IS NULL")} AND {self._is_pending.format("r")}
                AND EXISTS (SELECT 1 FROM others) AND {self._is_due} ORDER BY r.order_key, r.seq LIMIT {most} {lock}
            ),
            chosen AS (
                SELECT * FROM oldest UNION SELECT * FROM keyed UNION SELECT * FROM keyless
                ORDER BY created_at, id LIMIT :most
            ),
            due AS MATERIALIZED (
                SELECT * FROM (
                    SELECT *, sum(bytes) OVER (ORDER BY created_at, id) - bytes AS earlier FROM chosen
                ) summed WHERE earlier < {MAX_BATCH_BYTES}
            )"""

    def with_following(self, lock: str) -> str:
        """Return further parts for PostgreSQL. The last one is `batch`: the records of `due`, and the following ones.

        The keys share the room in turns. Each key ends before its first record that cannot be taken.
        """
        room = "(SELECT :most - count(*) FROM due)"
        return f"""
            behind AS MATERIALIZED (
                SELECT n.* FROM due
                CROSS JOIN LATERAL ({self.behind("due.order_key", "due.seq")} LIMIT {room}) n
                WHERE due.order_key IS NOT NULL AND due.last_error IS NULL ORDER BY n.turn, n.seq LIMIT {room}
            ),
            locked AS (
                SELECT b.seq, r.lease_token,
                    bool_and(r.seq IS NOT NULL) OVER (PARTITION BY b.first_seq ORDER BY b.seq) AS has_no_gap,
                    sum(r.bytes) OVER (ORDER BY b.turn, b.seq) - r.bytes AS earlier
                FROM behind b LEFT JOIN LATERAL ({self.following("r.seq = b.seq")} {lock}) r ON true
            ),
            batch AS MATERIALIZED (
                SELECT seq, lease_token FROM due UNION ALL SELECT seq, lease_token FROM locked
                WHERE has_no_gap AND earlier + (SELECT sum(bytes) FROM due) < {MAX_BATCH_BYTES}
            )"""

    def with_few(self, lock: str) -> str:
        """Return short parts for PostgreSQL that need no search. They serve if all pending records fit one batch.

        A record is taken if all earlier ones of its key are. One that has failed goes alone, as the first.
        No record behind a leased one is locked, because the relay with that lease would then skip it.
        """
        t = self._table
        return f"""
            pending AS MATERIALIZED (
                SELECT seq, leased_until, CASE WHEN order_key IS NULL THEN is_free
                    ELSE bool_and(is_free) OVER (PARTITION BY order_key ORDER BY seq) END AS is_free
                FROM (
                    SELECT seq, order_key, leased_until, {self.is_free} AS is_free FROM {t} r
                    WHERE published_at IS NULL AND created_at < {DELAYED} AND seq <> ALL (ARRAY(SELECT seq FROM marked))
                    ORDER BY created_at, id LIMIT :most
                ) oldest
            ),
            locked AS MATERIALIZED (
                SELECT r.* FROM pending o {self._join("o.seq", self.is_available, lock)}
                WHERE o.is_free AND (SELECT count(*) FROM pending) < :most
            ),
            batch AS MATERIALIZED (
                SELECT seq, lease_token FROM locked r WHERE order_key IS NULL OR (
                    SELECT f.seq FROM {t} f
                    WHERE f.order_key = r.order_key AND {self._is_pending.format("f")} AND f.seq < r.seq AND (
                        r.last_error IS NOT NULL
                        OR f.seq <> ALL (ARRAY(SELECT seq FROM locked WHERE last_error IS NULL))
                    ) ORDER BY f.seq LIMIT 1
                ) IS NULL
            )"""

    def facts_of_few(self) -> str:
        """Return two columns for `with_few`. `is_contended`: a record is locked, or was leased in the last second."""
        fresh_lease = f"{NOW_MILLISECONDS['postgresql']} + :lease"
        return f"""
            (SELECT count(*) FROM pending) < :most
                AND (SELECT COALESCE(sum(bytes), 0) FROM locked) < {MAX_BATCH_BYTES} AS fits,
            EXISTS (
                SELECT 1 FROM pending WHERE seq <> ALL (ARRAY(SELECT seq FROM locked))
                AND (is_free OR abs({fresh_lease} - leased_until) < 1000)
            ) AS is_contended"""

    def behind(self, key: str, seq: str) -> str:
        """Return a query for the next pending records of a key. `turn` counts them."""
        # MySQL found the first record with an earlier statement. A transaction may since have committed records on both
        # sides of it, for another destination, and the later one must not go without the earlier one.
        is_other = f"f.seq + 0 <> {seq}" if self._kind == "mysql" else f"f.seq > {seq}"
        return (
            f"SELECT seq, {seq} AS first_seq, row_number() OVER (ORDER BY seq) AS turn FROM ("
            f"SELECT f.seq FROM {self._table} f{self._by_key} "
            f"WHERE {self.unlikely(f'f.order_key = {key}')} AND {self._is_pending.format('f')} AND {is_other} "
            "ORDER BY f.seq LIMIT :most) of_key"
        )

    def following(self, condition: str) -> str:
        """Return a query for records that may follow another one. A record that has failed goes only as the first."""
        return (
            f"SELECT r.seq, r.lease_token, {self.bytes} FROM {self._table} r "
            f"WHERE {condition} AND {self.is_available} AND r.last_error IS NULL"
        )

    def _join(self, seq: str, condition: str, lock: str) -> str:
        """Return a join with the record `r` of this number, if it meets the condition."""
        if self._kind == "sqlite":
            return f"CROSS JOIN {self._table} r ON r.seq = {seq} AND {condition}"
        # With a plain join and old statistics, PostgreSQL may read the whole table, even once for each record.
        found = f"SELECT {_DUE_COLUMNS}, {self.bytes} FROM {self._table} r WHERE r.seq = {seq} AND {condition} {lock}"
        return f"CROSS JOIN LATERAL ({found}) r"

    def unlikely(self, condition: str) -> str:
        """Tell SQLite that the condition is rare. Without that, it reads the whole table once it has statistics."""
        return f"likelihood({condition}, 0.00001)" if self._kind == "sqlite" else condition

    def _lowest_key(self, condition: str) -> str:
        """Return a query for the lowest key that has a pending record and meets the condition."""
        is_pending = self._is_pending.format("f")
        search = f"SELECT min(f.order_key) FROM {self._table} f WHERE {is_pending} AND f.order_key {condition}"
        if not self._has_floor:
            return f"({search})"
        # A search that enters a key reads all its entries below the floor. So it stops before a key that is known.
        known = f"(SELECT min(o.order_key) FROM oldest o WHERE o.order_key {condition})"
        return f"COALESCE(({search} AND f.order_key < {known}), {known}, ({search}))"

    def _first_of_key(self, key: str) -> str:
        # Asked for an order, MySQL and MariaDB may read and sort all records of the key. The forced index has them in
        # the order of `seq` anyway, and `first_of_keys` checks the result.
        order = "" if self._kind == "mysql" else " ORDER BY f.seq"
        has_key = self.unlikely(f"f.order_key = {key}") + self._may_search_key.format(key)
        return (
            f"(SELECT f.seq FROM {self._table} f{self._by_key} "
            f"WHERE {has_key} AND {self._is_pending.format('f')}{order} LIMIT 1)"
        )


# The figures of the pending records


def figures_of(pending: str) -> str:
    """Return the query. `pending` follows its `FROM`."""
    return (
        f"SELECT count(*), count(CASE WHEN attempts >= :ceiling THEN 1 END), "
        f"min(CASE WHEN attempts >= :ceiling OR created_at > :until THEN NULL "
        f"WHEN created_at >= {DELAYED} THEN created_at - {DELAYED} ELSE created_at END), "
        f"count(CASE WHEN attempts < :ceiling AND created_at > :until THEN 1 END) FROM {pending}"
    )


def figure_parameters(max_attempts: int) -> dict[str, int]:
    # Programs wrote the times, so their clock is compared; that of the database may differ.
    return {"ceiling": max_attempts, "until": DELAYED + to_millis(datetime.now(UTC))}


def read_status(row: Sequence[Any]) -> OutboxStatus:
    pending, retired, oldest, delayed = row[:4]
    return OutboxStatus(int(pending), int(retired), None if oldest is None else _age(oldest), int(delayed))


def _age(written_at: Any) -> timedelta:
    """Return the age; zero if another program has written a value that is not a time."""
    try:
        return max(datetime.now(UTC) - from_millis(int(written_at)), timedelta())
    except ValueError, OverflowError:
        return timedelta()
