"""SQL statements of `DbOutboxStore`, one set for each kind of database.

Several relays fetch from one table, and the records of one key must be published in the order of their commits. Three
rules achieve that:

- An insert locks its key until the commit, and gets its number `seq` only then. So the numbers of a key grow in the
  order of the commits to each destination. These statements are in `writer.py`.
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

A running relay fills the rest of its batch with the *following* records: those directly behind a first one that it
takes. It publishes each after the confirm of the one before. To all other relays, they wait behind a leased record.
"""

import re
from functools import lru_cache
from string import digits
from typing import Any

from sqlalchemy import (
    ARRAY,
    BigInteger,
    LargeBinary,
    SmallInteger,
    String,
    Table,
    Text,
    TextClause,
    TextualSelect,
    bindparam,
    literal_column,
    text,
)
from sqlalchemy.engine import Dialect
from sqlalchemy.types import TypeEngine

from acemq._drivers.sql.dialects import DatabaseKind
from acemq._drivers.sql.looks import STATEMENT_SECONDS, table_version
from acemq._drivers.sql.plans import TableSize
from acemq.core.envelope import MAX_EPOCH_MS
from acemq.stores.outbox import DISCARDED, LINKING_HEADERS, UNCONFIRMED
from acemq.stores.sql.outbox.due import DELAYED as DELAYED
from acemq.stores.sql.outbox.due import IS_PENDING_WITHOUT_INDEX, DueRecords, figures_of, hidden
from acemq.stores.sql.outbox.look_statements import LookStatements
from acemq.stores.sql.store_engine import NOW_MILLISECONDS, quoted_name
from acemq.stores.sql.tables import GROUP_SLOTS, SLOTS

MAX_BACKOFF_MILLISECONDS = 300_000
"""Longest pause after a failure."""

TOKEN_TAGS = 2**28
"""A fencing token is the number of fetches times this, plus a random *tag* that the relay has chosen for its fetch.

By the tag, a relay finds the rows of a fetch whose reply was lost. The tag also keeps two tokens apart when a crash of
the database has undone the first lease."""


def waiting_key(due_at: int) -> str:
    """Return the `order_key` of a delayed record until its release: one for all that are due in the same hour.

    During a backlog, a fetch goes from key to key. So it passes over all that wait for one hour in a single step.
    """
    return f"acemq:due:{due_at // 3_600_000}"


COLUMNS = (
    "seq, id, order_key, exchange_name, routing_key, body, content_type, headers, created_at, attempts, last_error"
)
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
        "held_keys": ARRAY(Text()),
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


def has_linking_header(kind: DatabaseKind) -> str:
    """Return the condition that one of `LINKING_HEADERS` is among `:ids`, up to the first quotation mark of its JSON.

    The functions for JSON would be slower, and would raise for a row that another program has written otherwise.
    """

    def value_of(name: str) -> str:
        before = f"""'"{name}":"'"""
        if kind == "postgresql":
            return f"split_part(split_part(headers, {before}, 2), '\"', 1)"
        if kind == "mysql":
            return f"SUBSTRING_INDEX(SUBSTRING_INDEX(headers, {before}, -1), '\"', 1)"
        rest = f"substr(headers, instr(headers, {before}) + length({before}))"
        return f"substr({rest}, 1, instr({rest}, '\"') - 1)"

    among = "= ANY (:ids)" if kind == "postgresql" else "IN :ids"
    return " OR ".join(f"{value_of(name)} {among}" for name in LINKING_HEADERS)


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
        due = DueRecords(t, kind, by_key)
        is_pending = IS_PENDING_WITHOUT_INDEX.format("")
        set_published = f"UPDATE {t} SET published_at = {now}, leased_until = NULL"

        def lease_all(part: str) -> str:
            token = f"(SELECT (max(lease_token) / {TOKEN_TAGS} + 1) * {TOKEN_TAGS} + :tag FROM {part})"
            return f"UPDATE {t} SET lease_token = {token}, leased_until = {now} + :lease"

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

        def fetch_on_postgresql(parts: str, last_part: str, facts: str = "", condition: str = "") -> str:
            """It returns one row at least, with the size of the table. If that has outgrown the plan, it takes none."""
            return (
                f"WITH RECURSIVE {parts}, facts AS MATERIALIZED "
                f"(SELECT pg_relation_size('{t}') AS table_bytes, {table_version(t)} AS table_version{facts}), "
                f"leased AS ({lease_all(last_part)} WHERE seq = ANY (ARRAY(SELECT seq FROM {last_part})) "
                f"AND (SELECT table_bytes <= {size.max_bytes}{condition} FROM facts) RETURNING {columns}, lease_token) "
                f"SELECT * FROM facts LEFT JOIN leased ON true"
            )

        def advance(*, deletes: bool, has_floor: bool, expects_few: bool, **numbers: int) -> TextualSelect:
            found = DueRecords(t, kind, by_key, marks=True, has_floor=has_floor)
            mark = f"DELETE FROM {t}" if deletes else set_published
            parts = (
                f"marked AS ({mark} WHERE id = ANY ({hidden('ids', 'text[]')}) AND lease_token = {hidden('token')} "
                f"AND {is_pending} RETURNING seq), "
            )
            # A lease alone does not wait for the disk or a replica, since its loss costs a duplicate at most.
            facts = (
                ", (SELECT count(*) FROM marked) AS marked, "
                "CASE WHEN NOT EXISTS (SELECT 1 FROM marked) THEN set_config('synchronous_commit', 'off', true) END"
            )
            names = ["table_bytes", "table_version", "marked", "commit_mode"]
            condition = " AND table_version = :table_version" if has_floor else ""
            if expects_few:
                parts += found.with_few(_LOCK)
                facts += f", {found.facts_of_few()}"
                names += ["fits", "is_contended"]
                condition += " AND fits"
            else:
                parts += f"{found.with_clauses(_LOCK)}, {found.with_following(_LOCK)}"
            statement = sql(_with_numbers(fetch_on_postgresql(parts, "batch", facts, condition), numbers))
            # Without the columns, SQLAlchemy would examine them anew in each result.
            return statement.columns(*map(literal_column, (*names, *COLUMNS.split(", "), "lease_token")))

        self.advance = lru_cache(maxsize=16)(advance)
        """Marks the last batch and leases the next one, with its following records, on PostgreSQL."""

        self.fetch: TextClause
        match kind:
            case "postgresql":
                self.fetch = sql(fetch_on_postgresql(due.with_clauses(_LOCK), "due"))
                self.looks = LookStatements(t, sql)
            case "sqlite":
                self.fetch = sql(
                    f"WITH RECURSIVE {due.with_clauses()} "
                    # With `IN`, SQLite may read the whole table if that was small when it was analysed.
                    f"{lease_all('due')} FROM (SELECT seq AS due_seq FROM due) WHERE seq = due_seq "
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
            return typed_statement(table, kind, _with_numbers(self.fetch.text, numbers))

        self.fetch_with = lru_cache(maxsize=16)(fetch_with)

        def find_behind(keys: int) -> TextClause:
            seqs = (f":seq{number}" for number in range(keys))
            queries = (due.behind(f"(SELECT order_key FROM {t} WHERE seq = {seq})", seq) for seq in seqs)
            return sql(f"{' UNION ALL '.join(queries)} ORDER BY turn, seq LIMIT :most")

        self.find_behind = lru_cache(maxsize=None)(find_behind)
        self.lock_following = sql(
            due.following(f"{due.unlikely('r.seq IN :seqs')} AND r.lease_token < :token")
            + (" FOR UPDATE SKIP LOCKED" if kind == "mysql" else "")
        )
        self.find_tagged = sql(
            f"SELECT seq, lease_token FROM {t}{by_age} WHERE published_at IS NULL AND created_at < {DELAYED} "
            f"AND leased_until > {now} AND (lease_token & {TOKEN_TAGS - 1}) = :tag"
        )
        self.end_lease = sql(f"UPDATE {t} SET leased_until = NULL WHERE seq IN :seqs AND lease_token = :token")

        # The rest of a fetch on MySQL. It reads locked rows as they are now, but keys as they were when the transaction
        # began.
        self.first_of_keys = sql(
            f"SELECT order_key, min(seq) AS seq FROM {t}{by_key} "
            f"WHERE published_at IS NULL AND order_key IN :keys GROUP BY order_key"
        )
        self.lease = sql(f"UPDATE {t} SET lease_token = :token, leased_until = {now} + :lease WHERE seq IN :seqs")
        self.read_leased = sql(f"SELECT {columns}, lease_token FROM {t} WHERE seq IN :seqs")

        still = f"lease_token = :token AND {is_pending}"
        held = f"{has_ids} AND {still}"
        self.published = sql(f"{set_published} WHERE {held}")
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
                f"SELECT '{kind}' AS kind, seq, created_at FROM (SELECT seq, created_at FROM {t}{by_age} "
                f"WHERE published_at IS NULL AND {condition} ORDER BY created_at LIMIT {most}) {kind}_rows"
            )

        timers = [
            by_time("due", f"{due.unlikely(f'created_at >= {DELAYED}')} AND created_at <= :until", ":most"),
            # Another program has written a value that is no time, behind the range that a fetch reads.
            by_time("beyond", f"{due.unlikely(f'created_at >= {MAX_EPOCH_MS}')} AND attempts < :ceiling", ":most"),
        ]
        others = [by_time("other", due.unlikely(f"created_at < {DELAYED}"), "1")]
        if kind == "postgresql":
            others.append(f"SELECT 'microseconds', CAST(1000000 * {STATEMENT_SECONDS} AS bigint), NULL")
        self.find_due = sql(" UNION ALL ".join(timers + others))
        self.find_only_due = sql(" UNION ALL ".join(timers))
        """For a relay with a floor. The search for any other record would read all dead entries."""
        self.next_due = sql(f"SELECT min(created_at) FROM {t} WHERE published_at IS NULL AND created_at >= {DELAYED}")
        self.lock_due = sql(f"SELECT seq FROM {t} WHERE seq IN :seqs FOR UPDATE SKIP LOCKED")
        self.release_due = sql(
            f"UPDATE {t} SET created_at = created_at - {DELAYED}, order_key = NULL, "
            f"not_before = CASE WHEN attempts > 0 THEN not_before END WHERE seq IN :seqs AND created_at >= {DELAYED}"
        )
        self.pending_count = sql(f"SELECT count(*) FROM {t} WHERE published_at IS NULL")
        self.status = sql(figures_of(f"{t} WHERE published_at IS NULL"))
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
        by_urgency = "ORDER BY CASE WHEN published_at IS NULL THEN attempts ELSE -1 END DESC, seq DESC LIMIT :most"
        self.find_related = sql(
            f"SELECT {columns}, published_at FROM {t} WHERE order_key = :key "
            f"OR REPLACE(headers, :headers, '') <> headers {by_urgency}"
        )
        self.position_of = sql(f"SELECT seq FROM {t} WHERE id = :id")
        self.position_after = sql(f"SELECT min(seq) FROM {t} WHERE seq > :seq")
        self.position_before = sql(f"SELECT max(seq) FROM {t} WHERE seq < :seq")
        among = f"SELECT {columns}, published_at FROM {t} WHERE seq >= :first AND seq <= :last"
        is_linked = has_linking_header(kind)
        # One search for a text is several times as fast as reading three headers, and rules out nearly every record.
        has_text = f"{'strpos' if kind == 'postgresql' else 'instr'}(headers, :headers) > 0"
        self.find_linked = sql(f"{among} AND (order_key = :key OR {is_linked}) {by_urgency}")
        self.find_linked_to_one = sql(f"{among} AND (order_key = :key OR ({has_text} AND ({is_linked}))) {by_urgency}")
        self.is_unattended = sql(
            f"SELECT NOT EXISTS (SELECT 1 FROM {t} WHERE published_at > {now} - :since) "
            f"AND NOT EXISTS (SELECT 1 FROM {t} WHERE published_at IS NULL AND leased_until > {now}) "
            f"AND EXISTS (SELECT 1 FROM {t} r WHERE r.published_at IS NULL AND {due.is_free} "
            f"AND COALESCE(r.not_before, r.created_at) < {now} - :since AND {due.is_first_of_key})"
        )
        self.release = sql(f"UPDATE {t} SET attempts = 0, not_before = NULL WHERE id = :id AND {is_pending}")
        was_published = (
            "published_at BETWEEN :since AND :until "
            f"AND SUBSTR(COALESCE(last_error, ''), 1, {len(DISCARDED)}) <> '{DISCARDED}'"
        )
        self.count_published = sql(f"SELECT count(*) FROM {t} WHERE {was_published}")
        self.find_published = sql(
            f"SELECT seq FROM {t} WHERE seq > :after AND {was_published} ORDER BY seq LIMIT :most"
        )
        self.release_published = sql(
            f"UPDATE {t} SET published_at = NULL, attempts = 0, not_before = NULL, last_error = NULL WHERE seq IN :seqs"
        )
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


def _with_numbers(statement: str, numbers: dict[str, int]) -> str:
    """Write these parameters into the text. With unknown limits, PostgreSQL would plan a fetch at each call."""
    return _PARAMETER.sub(lambda found: f"{numbers[found[1]]:d}" if found[1] in numbers else found[0], statement)


_LOCK = "FOR UPDATE OF r SKIP LOCKED"
_PARAMETER = re.compile(r":(\w+)")
_DEFAULT_TYPE = BigInteger()


SLOT_RANGES = (range(-SLOTS, 0), range(GROUP_SLOTS), range(GROUP_SLOTS, SLOTS))


def _fill_slots(slots: str) -> tuple[str, str, str]:
    """Return a statement for each of `SLOT_RANGES`. They are separate, because a transaction may lock the rows that
    exist for long."""
    groups = ", ".join(f"({number})" for number in range(GROUP_SLOTS))
    octal = " UNION ALL ".join(f"SELECT {digit} AS n" for digit in range(8))
    number = "a.n + 8 * b.n + 64 * c.n + 512 * d.n + 4096 * e.n"
    unless_there = "ON DUPLICATE KEY UPDATE slot = slot"  # with INSERT IGNORE, a driver logs a warning for each row
    insert = f"INSERT INTO {slots} (slot) WITH digits AS ({octal}) SELECT"
    numbers = "FROM digits a, digits b, digits c, digits d, digits e"
    return (
        f"{insert} {number} - {SLOTS} {numbers} WHERE true {unless_there}",
        f"INSERT INTO {slots} (slot) VALUES {groups} {unless_there}",
        f"{insert} {number} {numbers} WHERE {number} >= {GROUP_SLOTS} {unless_there}",
    )
