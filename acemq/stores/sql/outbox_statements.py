"""SQL statements of `DbOutboxStore`, one set for each kind of database.

Several relays fetch from one table, and the records of one key must be published in the order of their commits. Three
rules achieve that:

- An insert locks its key until the commit, and gets its number `seq` only then. So the numbers of a key grow in the
  order of the commits to each destination. These statements are in `outbox_inserts.py`.
- A fetch takes only the first pending record of each key. A record is pending while `published_at` is null.
- A fetch leases its records under a new, higher fencing token, `lease_token`. The relay's later writes name that token,
  so they change nothing once another relay has fetched the record.

An example of a fetch, with `max_attempts=10`:

    seq   order_key   state of the pending record      fetched?
    1     order-7     `leased_until` is in the future  no, another relay has it
    2     order-7     free                             no, it waits behind 1
    3     order-8     `attempts` is 10                 no, it is retired
    4     order-8     free                             no, it waits until 3 is published or discarded
    5     order-9     free                             yes
    6     null        free                             yes, a record without a key waits for no other

Much of the rest steers the query planners. An outbox is nearly empty most of the time, and huge after an outage. A plan
that was chosen for the empty table would read the whole backlog at each fetch.
"""

from __future__ import annotations

import re
from functools import lru_cache
from string import digits
from typing import Any

from sqlalchemy import ARRAY, BigInteger, LargeBinary, SmallInteger, String, Table, Text, TextClause, bindparam, text
from sqlalchemy.engine import Dialect
from sqlalchemy.types import TypeEngine

from acemq._drivers.sql.dialects import DatabaseKind
from acemq._drivers.sql.plans import TableSize
from acemq.core.envelope import MAX_EPOCH_MS
from acemq.stores.outbox import UNCONFIRMED
from acemq.stores.sql.store_engine import NOW_MILLISECONDS, quoted_name
from acemq.stores.sql.tables import LEGACY_SLOTS, SLOTS

MAX_BACKOFF_MILLISECONDS = 300_000
"""Longest pause after a failure."""

MAX_BATCH_BYTES = 8 * 1024 * 1024
"""A fetch ends with the record whose body and headers reach this sum."""

DELAYED = 10**14
"""Added to the due time of a delayed record, in its column `created_at`, until a relay releases it.

That puts it in the year 5000, and so behind all other records in the index by age: a fetch reads none of a million
reminders. The column `not_before` has the true due time, which the released relays obey."""


def waiting_key(due_at: int) -> str:
    """Return the `order_key` of a delayed record until its release: one for all that are due in the same hour.

    During a backlog, a fetch goes from key to key, and through all records without one. With one key for all delayed
    records, a released relay would keep a short delay waiting behind a long one.
    """
    return f"acemq:due:{due_at // 3_600_000}"


COLUMNS = (
    "seq, id, order_key, exchange_name, routing_key, body, content_type, headers, created_at, attempts, last_error"
)
_DUE_COLUMNS = "r.seq, r.lease_token, r.created_at, r.id"
_INTEGERS = ("seq", "created_at", "attempts")
TEXT_PARAMETERS = {"exchange_name": "exchange", "routing_key": "routing_key", "content_type": "content_type"}


def text_parameter(kind: DatabaseKind, value: str) -> str | bytes:
    return value.encode() if kind == "mysql" else value


def typed_statement(table: Table, kind: DatabaseKind, statement: str) -> TextClause:
    """Give each parameter the type that its name stands for, without the digits at its end."""
    types: dict[str, TypeEngine[Any]] = {
        **dict.fromkeys(("id", "ids"), table.c.id.type),
        **dict.fromkeys(("key", "keys"), table.c.order_key.type),
        **dict.fromkeys(TEXT_PARAMETERS.values(), LargeBinary() if kind == "mysql" else String()),
        **dict.fromkeys(("locks_of_destination", "locks_of_key", "locks_of_group"), ARRAY(BigInteger())),
        "error": String(),
        "body": LargeBinary(),
        "headers": Text(),
        "doublings": SmallInteger(),  # PostgreSQL shifts by an INTEGER at most
    }
    lists = {"ids", "keys", "seqs"}
    if kind == "postgresql":
        # As a list, each number of ids would be another statement, which each connection prepares and plans.
        lists.remove("ids")
        types["ids"] = ARRAY(Text())
    given = [
        bindparam(name, type_=types.get(name.rstrip(digits), _DEFAULT_TYPE), expanding=name in lists)
        for name in dict.fromkeys(_PARAMETER.findall(statement))
    ]
    return text(statement).bindparams(*given)


class OutboxStatements:
    """The statements for one table. Only the quoted names of tables and indexes are inserted into them; every value of
    the application is a parameter."""

    def __init__(
        self,
        table: Table,
        slots: Table,
        dialect: Dialect,
        kind: DatabaseKind,
        channel: str | None,
        schema: str | None,
        size: TableSize,
    ) -> None:
        self.schema = schema
        self.size = size
        t = quoted_name(table, dialect, schema)
        now = NOW_MILLISECONDS[kind]
        has_ids = "id = ANY (:ids)" if kind == "postgresql" else "id IN :ids"

        def sql(statement: str) -> TextClause:
            return typed_statement(table, kind, statement + size.comment)

        # MySQL and MariaDB are told each index: by their statistics they would read the whole backlog.
        name = dialect.identifier_preparer.quote
        by_age, by_key = (
            f" FORCE INDEX ({name(f'{table.name}_{each}')})" if kind == "mysql" else "" for each in ("pending", "order")
        )
        due = _DueRecords(t, kind, by_key)
        taken = f"SET lease_token = 1 + (SELECT max(lease_token) FROM due), leased_until = {now} + :lease"
        columns = COLUMNS
        if kind == "mysql":
            # Texts are read as bytes: a connection with another character set would replace unknown characters by `?`.
            for column in TEXT_PARAMETERS:
                columns = columns.replace(column, f"CAST({column} AS BINARY) AS {column}")
        elif kind == "sqlite":
            # SQLite stores any bytes that another program has written, and its driver raises for text that is not
            # UTF-8.
            columns = ", ".join(
                column if column in _INTEGERS else f"CAST({column} AS BLOB) AS {column}"
                for column in columns.split(", ")
            )

        self.fetch: TextClause
        match kind:
            case "postgresql":
                # It returns one row at least, with the size of the table. If that has outgrown the plan, it takes none.
                self.fetch = sql(
                    f"WITH RECURSIVE {due.with_clauses('FOR UPDATE OF r SKIP LOCKED')}, "
                    f"size AS MATERIALIZED (SELECT pg_relation_size('{t}') AS table_bytes), "
                    f"leased AS (UPDATE {t} {taken} WHERE seq = ANY (ARRAY(SELECT seq FROM due)) "
                    f"AND (SELECT table_bytes FROM size) <= {size.max_bytes} RETURNING {columns}, lease_token) "
                    f"SELECT * FROM size LEFT JOIN leased ON true"
                )
            case "sqlite":
                self.fetch = sql(
                    f"WITH RECURSIVE {due.with_clauses()} "
                    # With `IN`, SQLite may read the whole table if that was small when it was analysed.
                    f"UPDATE {t} {taken} FROM (SELECT seq AS due_seq FROM due) WHERE seq = due_seq "
                    f"RETURNING {columns}, lease_token"
                )
            case "mysql":
                taking = f"SELECT r.seq, r.order_key, r.lease_token, {due.bytes} FROM"
                locking = "FOR UPDATE SKIP LOCKED"
                self.fetch = sql(
                    # The rows keep the order of `o`: sorting would lock more rows than are taken.
                    f"{taking} {due.oldest(by_age)} STRAIGHT_JOIN {t} r ON r.seq = o.seq "
                    f"WHERE {due.is_available} AND {due.is_first_of_key} LIMIT :most {locking}"
                )
                self.find_others, self.others_of_few = (
                    sql(
                        f"SELECT seq FROM (SELECT r.seq, r.created_at, r.id FROM (SELECT min(f.seq) AS seq "
                        f"FROM {t} f{index} WHERE f.published_at IS NULL{undelayed} AND f.order_key > '' "
                        f"GROUP BY f.order_key) o "
                        f"STRAIGHT_JOIN {t} r ON r.seq = o.seq WHERE {due.is_available} UNION ALL "
                        f"(SELECT r.seq, r.created_at, r.id FROM {t} r{by_key} "
                        f"WHERE r.order_key IS NULL AND r.published_at IS NULL AND {due.is_available} "
                        f"ORDER BY r.seq LIMIT :most)) o "
                        f"ORDER BY created_at, id LIMIT :most"
                    )
                    for index, undelayed in ((by_key, ""), (by_age, f" AND f.created_at < {DELAYED}"))
                )
                self.fetch_others = sql(f"{taking} {t} r WHERE r.seq IN :seqs AND {due.is_available} {locking}")
                self.count_pending = sql(
                    f"SELECT count(*) FROM (SELECT 1 FROM {t}{by_age} WHERE published_at IS NULL "
                    f"AND created_at < {DELAYED} LIMIT :looked_at) o"
                )

        def fetch_with(**numbers: int) -> TextClause:
            return text(_PARAMETER.sub(lambda found: f"{numbers[found[1]]:d}", self.fetch.text))

        self.fetch_with = lru_cache(maxsize=16)(fetch_with)
        """The fetch with its numbers in the text. With unknown limits, PostgreSQL would plan it at each call."""

        # The rest of a fetch on MySQL. It reads locked rows as they are now, but keys as they were when the transaction
        # began.
        self.first_of_keys = sql(
            f"SELECT order_key, min(seq) AS seq FROM {t}{by_key} "
            f"WHERE published_at IS NULL AND order_key IN :keys GROUP BY order_key"
        )
        self.lease = sql(f"UPDATE {t} SET lease_token = :token, leased_until = {now} + :lease WHERE seq IN :seqs")
        self.read_leased = sql(f"SELECT {columns}, lease_token FROM {t} WHERE seq IN :seqs")

        is_pending = _IS_PENDING_WITHOUT_INDEX.format("")
        still = f"lease_token = :token AND {is_pending}"
        held = f"{has_ids} AND {still}"
        self.published = sql(f"UPDATE {t} SET published_at = {now}, leased_until = NULL WHERE {held}")
        self.delete_leased = sql(f"DELETE FROM {t} WHERE {held}")
        self.give_back = sql(f"UPDATE {t} SET leased_until = NULL WHERE {held}")
        self.postpone = sql(f"UPDATE {t} SET leased_until = {now} + :lease WHERE {held}")
        self.note_error = sql(f"UPDATE {t} SET last_error = :error WHERE {held}")
        wait = ":backoff * (1 << (attempts * :doublings))"
        is_long = f"attempts * :doublings > 20 OR {wait} > {MAX_BACKOFF_MILLISECONDS}"

        def failed(count: int) -> TextClause:
            errors = " ".join(f"WHEN :id{number} THEN :error{number}" for number in range(count))
            return sql(
                f"UPDATE {t} SET last_error = CASE id {errors} END, leased_until = NULL, not_before = {now} + "
                f"CASE WHEN :backoff = 0 THEN 0 WHEN {is_long} THEN {MAX_BACKOFF_MILLISECONDS} ELSE {wait} END, "
                # Last, because MySQL assigns from left to right, and would use the new number above.
                f"attempts = attempts + 1 WHERE {held}"
            )

        self.failed = lru_cache(maxsize=16)(failed)
        self.retire, self.retire_unreadable = (
            sql(f"UPDATE {t} SET last_error = :error, leased_until = NULL, attempts = :ceiling WHERE {it} AND {still}")
            for it in ("id = :id", "seq = :seq")
        )

        def by_time(kind: str, condition: str, most: str) -> str:
            return (
                f"SELECT '{kind}' AS kind, seq FROM (SELECT seq FROM {t}{by_age} WHERE published_at IS NULL "
                f"AND {condition} ORDER BY created_at LIMIT {most}) {kind}_rows"
            )

        self.find_due = sql(
            " UNION ALL ".join(
                (
                    by_time("due", f"{due.unlikely(f'created_at >= {DELAYED}')} AND created_at <= :until", ":most"),
                    by_time("other", due.unlikely(f"created_at < {DELAYED}"), "1"),
                    # Another program has written a value that is no time, behind the range that a fetch reads.
                    by_time(
                        "beyond", f"{due.unlikely(f'created_at >= {MAX_EPOCH_MS}')} AND attempts < :ceiling", ":most"
                    ),
                )
            )
        )
        self.next_due = sql(f"SELECT min(created_at) FROM {t} WHERE published_at IS NULL AND created_at >= {DELAYED}")
        self.release_due = sql(
            f"UPDATE {t} SET created_at = created_at - {DELAYED}, order_key = NULL, "
            f"not_before = CASE WHEN attempts > 0 THEN not_before END WHERE seq IN :seqs AND created_at >= {DELAYED}"
        )
        self.pending_count = sql(f"SELECT count(*) FROM {t} WHERE published_at IS NULL")
        self.status = sql(
            f"SELECT count(*), count(CASE WHEN attempts >= :ceiling THEN 1 END), "
            f"min(CASE WHEN attempts >= :ceiling OR created_at > :until THEN NULL "
            f"WHEN created_at >= {DELAYED} THEN created_at - {DELAYED} ELSE created_at END), "
            f"count(CASE WHEN attempts < :ceiling AND created_at > :until THEN 1 END) "
            f"FROM {t} WHERE published_at IS NULL"
        )
        is_unconfirmed = f"SUBSTR(last_error, 1, {len(UNCONFIRMED)}) = '{UNCONFIRMED}'"
        self.retired, self.failing = (
            sql(
                f"SELECT {columns}, lease_token FROM {t} WHERE published_at IS NULL AND {attempts} "
                f"ORDER BY created_at, id LIMIT :most"
            )
            for attempts in ("attempts >= :ceiling", f"(attempts > 0 OR {is_unconfirmed}) AND attempts < :ceiling")
        )
        self.find = sql(f"SELECT {columns}, published_at FROM {t} WHERE id = :id")
        self.records_after = sql(f"SELECT {columns}, published_at FROM {t} WHERE seq > :after ORDER BY seq LIMIT :most")
        self.delete_published = sql(f"DELETE FROM {t} WHERE {has_ids} AND published_at IS NOT NULL")
        in_index = "published_at IS NULL" if kind == "mysql" else "COALESCE(published_at, 0) = 0"
        self.pending_with_key = sql(f"SELECT count(*) FROM {t} WHERE order_key = :key AND {in_index}")
        # Unlike `LIKE`, `REPLACE` has no wildcards, and tells capitals from small letters in every database.
        self.find_related = sql(
            f"SELECT {columns}, published_at FROM {t} WHERE order_key = :key "
            "OR REPLACE(headers, :headers, '') <> headers "
            "ORDER BY CASE WHEN published_at IS NULL THEN attempts ELSE -1 END DESC, seq DESC LIMIT :most"
        )
        self.is_unattended = sql(
            f"SELECT NOT EXISTS (SELECT 1 FROM {t} WHERE published_at > {now} - :since) "
            f"AND NOT EXISTS (SELECT 1 FROM {t} WHERE published_at IS NULL AND leased_until > {now}) "
            f"AND EXISTS (SELECT 1 FROM {t} r WHERE r.published_at IS NULL AND {due.is_free} "
            f"AND COALESCE(r.not_before, r.created_at) < {now} - :since AND {due.is_first_of_key})"
        )
        self.release = sql(f"UPDATE {t} SET attempts = 0, not_before = NULL WHERE id = :id AND {is_pending}")
        self.discard = sql(
            f"UPDATE {t} SET published_at = {now}, leased_until = NULL, last_error = :error "
            f"WHERE id = :id AND {is_pending} "
            f"AND ({is_unconfirmed} OR (attempts > 0 AND COALESCE(leased_until, 0) <= {now}))"
        )
        old = "published_at < :before ORDER BY published_at LIMIT :most"
        skipping = " FOR UPDATE SKIP LOCKED" if kind == "postgresql" else ""
        self.purge = sql(
            f"DELETE FROM {t} WHERE {old}"
            if kind == "mysql"
            else f"DELETE FROM {t} WHERE seq IN (SELECT seq FROM {t} WHERE {old}{skipping})"
        )
        self.now = sql(f"SELECT {now}")
        self.notify = sql(f"SELECT pg_notify('{channel}', '')") if channel else None
        self.count_slots = sql(f"SELECT count(*) FROM {quoted_name(slots, dialect)} WHERE slot >= :low AND slot < :end")
        self.fill_slots = _fill_slots(quoted_name(slots, dialect))


class _DueRecords:
    """SQL that finds the records a relay may fetch. Of each key that is only the first pending record: while that is
    leased, retired or waiting after a failure, the records behind it wait.

    The statements first search the `:looked_at` oldest available records, which nearly always suffice. If most of those
    wait behind others, they search from key to key, so that the number of records of a key does not matter.
    """

    def __init__(self, table: str, kind: DatabaseKind, by_key: str) -> None:
        self._table = table
        self._kind = kind
        self._by_key = by_key
        now = NOW_MILLISECONDS[kind]
        # The condition is written exactly as in the index `{table}_order`, so that the planner can use that index.
        self._is_pending = "{}.published_at IS NULL" if kind == "mysql" else "COALESCE({}.published_at, 0) = 0"
        length = "length" if kind == "sqlite" else "octet_length"
        self.bytes = f"{length}(r.body) + {length}(r.headers) AS bytes"
        self.is_free = (
            f"r.attempts < :ceiling AND (r.leased_until IS NULL OR r.leased_until <= {now}) "
            f"AND (r.not_before IS NULL OR r.not_before <= {now})"
        )
        # SQLite compares a plain number with its samples, if it has any. It then ignores `unlikely`, and the index.
        delayed = f"{DELAYED} + 0" if kind == "sqlite" else DELAYED
        self._is_due = f"{self.is_free} AND r.created_at < {delayed}"
        self.is_available = f"{_IS_PENDING_WITHOUT_INDEX.format('r.')} AND {self._is_due}"
        self.is_first_of_key = f"(r.order_key IS NULL OR r.seq = {self._first_of_key('r.order_key')})"

    def oldest(self, index: str = "") -> str:
        # This condition is always true, and only makes SQLite use the index by age. An empty index has no statistics,
        # so SQLite would otherwise sort the whole of a table that was small when it was analysed.
        by_age = f" AND {self.unlikely('r.created_at > -9e999 + 0')}" if self._kind == "sqlite" else ""
        return (
            f"(SELECT r.seq, r.created_at, r.id FROM {self._table} r{index} WHERE r.published_at IS NULL{by_age} "
            f"AND {self._is_due} ORDER BY r.created_at, r.id LIMIT :looked_at) o"
        )

    def with_clauses(self, lock: str = "") -> str:
        """Return the parts of a `WITH RECURSIVE` for PostgreSQL and SQLite. The last one is `due`."""
        t = self._table
        is_pending = self._is_pending.format("f")
        measured = f"{_DUE_COLUMNS}, {self.bytes}"
        columns = measured if self._kind == "sqlite" else f"{_DUE_COLUMNS}, r.bytes"
        first_of_oldest = self._join("o.seq", f"{self.is_available} AND {self.is_first_of_key}", lock)
        first_of_each_key = self._join(self._first_of_key("keys.order_key"), self.is_available, lock)
        # SQLite would check `EXISTS` for each record of the backlog. At a limit of 0 it reads none.
        most = ":most * (SELECT count(*) FROM others)" if self._kind == "sqlite" else ":most"
        return f"""
            oldest AS MATERIALIZED (
                SELECT {columns} FROM {self.oldest()} {first_of_oldest} ORDER BY o.created_at, o.id LIMIT :most
            ),
            others AS MATERIALIZED (
                SELECT 1 AS may_be
                WHERE (SELECT count(*) FROM oldest) < :most AND (SELECT count(*) FROM {self.oldest()}) = :looked_at
            ),
            keys (order_key) AS (
                SELECT (SELECT min(f.order_key) FROM {t} f WHERE {is_pending}) FROM others
                UNION ALL
                SELECT (SELECT min(f.order_key) FROM {t} f WHERE {is_pending} AND f.order_key > keys.order_key)
                FROM keys WHERE keys.order_key IS NOT NULL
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
                SELECT seq, lease_token FROM (
                    SELECT seq, lease_token, sum(bytes) OVER (ORDER BY created_at, id) - bytes AS earlier FROM chosen
                ) summed WHERE earlier < {MAX_BATCH_BYTES}
            )"""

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

    def _first_of_key(self, key: str) -> str:
        # Asked for an order, MySQL and MariaDB may read and sort all records of the key. The forced index has them in
        # the order of `seq` anyway, and `first_of_keys` checks the result.
        order = "" if self._kind == "mysql" else " ORDER BY f.seq"
        has_key = self.unlikely(f"f.order_key = {key}")
        return (
            f"(SELECT f.seq FROM {self._table} f{self._by_key} "
            f"WHERE {has_key} AND {self._is_pending.format('f')}{order} LIMIT 1)"
        )


_IS_PENDING_WITHOUT_INDEX = "{}published_at + 0 IS NULL"
"""Tests whether a row that is found by `seq` or `id` is pending.

While its statistics say that nothing is pending, a planner would rather read a whole index of pending records for each
of them. With `+ 0`, no such index fits.
"""

_PARAMETER = re.compile(r":(\w+)")
_DEFAULT_TYPE = BigInteger()


SLOT_RANGES = (range(-SLOTS, 0), range(LEGACY_SLOTS), range(LEGACY_SLOTS, SLOTS))


def _fill_slots(slots: str) -> tuple[str, str, str]:
    """Return a statement for each of `SLOT_RANGES`. They are separate, because a transaction may lock the rows that
    exist for long."""
    former = ", ".join(f"({number})" for number in range(LEGACY_SLOTS))
    octal = " UNION ALL ".join(f"SELECT {digit} AS n" for digit in range(8))
    number = "a.n + 8 * b.n + 64 * c.n + 512 * d.n + 4096 * e.n"
    unless_there = "ON DUPLICATE KEY UPDATE slot = slot"  # with INSERT IGNORE, a driver logs a warning for each row
    insert = f"INSERT INTO {slots} (slot) WITH digits AS ({octal}) SELECT"
    numbers = "FROM digits a, digits b, digits c, digits d, digits e"
    return (
        f"{insert} {number} - {SLOTS} {numbers} WHERE true {unless_there}",
        f"INSERT INTO {slots} (slot) VALUES {former} {unless_there}",
        f"{insert} {number} {numbers} WHERE {number} >= {LEGACY_SLOTS} {unless_there}",
    )
