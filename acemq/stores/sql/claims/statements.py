"""SQL statements of `DbIdempotencyStore`, and the meaning of their errors."""

import codecs
import re
from collections.abc import Generator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from datetime import timedelta
from functools import cache
from typing import Any

import msgspec
from sqlalchemy import ARRAY, BigInteger, Connection, LargeBinary, Table, Text, TextClause, bindparam, text

from acemq._drivers.sql.watch.statements import MARK_TRANSACTION
from acemq.stores import hashed_key
from acemq.stores.sql.claims.horizons import MAX_WAIT, NO_SOURCE
from acemq.stores.sql.store_engine import NOW_MILLISECONDS, StoreEngine, quoted_name

CLAIMED = "CLAIMED"
CONFIRMED = "CONFIRMED"
REFUSED = "REFUSED"
"""The `expires_at` of such a row is negative. See `acemq.stores.sql.claims.refusals`."""
_NEVER_EXPIRES = 2**53


class Upsert(msgspec.Struct, frozen=True):
    """Inserts a claim, or replaces an expired one. MySQL needs a second statement for that; the others return the
    token."""

    insert: TextClause
    update: TextClause | None = None


class Purge(msgspec.Struct, frozen=True):
    """The statements for one kind of rows that are no longer needed."""

    find: TextClause
    """Returns a row if there is any. On SQLite, even a purge that deletes nothing would wait for all handlers."""
    delete: TextClause


class IdempotencyStatements:
    def __init__(self, table: Table, database: StoreEngine, schema: str | None = None) -> None:
        self.schema = schema
        self.kind = kind = database.kind
        self._encoding: str | None = None
        """Encoding of the PostgreSQL database; read when the first key is not ASCII."""
        t = quoted_name(table, database.dialect, schema)
        now = NOW_MILLISECONDS[kind]
        types: dict[str, Any] = {
            "key": table.c.message_id.type,
            "fingerprint": LargeBinary(),
            "state": table.c.state.type,
            "keys": ARRAY(Text()),
            "locks": ARRAY(BigInteger()),
            "sources": ARRAY(BigInteger()),
            "notes": ARRAY(LargeBinary()),
            "table": Text(),
            "name": Text(),
            "own_table": Text(),
        }

        def sql(statement: str) -> TextClause:
            names = dict.fromkeys(re.findall(r":(\w+)", statement))
            return text(statement).bindparams(*(bindparam(name, type_=types.get(name, BigInteger())) for name in names))

        columns = "message_id, state, token, fingerprint, recorded_at, expires_at, source"
        smaller = "MIN" if kind == "sqlite" else "LEAST"
        sent = f"{smaller}(:sent, {now})"

        def counts(row: str = "") -> str:
            """A lease ends by the clock. Any other claim counts for each message that was sent before its end."""
            return f"ABS({row}expires_at) > CASE WHEN {row}state = '{CLAIMED}' THEN {now} ELSE {sent} END"

        def next_source(row: str = "") -> str:
            return f"CASE WHEN {row}state = '{REFUSED}' THEN {NO_SOURCE} ELSE :source END"

        # The token is never below the time, so that it grows even if the row was purged.
        larger = "MAX" if kind == "sqlite" else "GREATEST"
        known = "token" if kind == "mysql" else "c.token"
        next_token = f"{larger}({known} + 1, {now})"

        def taking(form: str) -> Upsert:
            row = f":key, :state, {now}, :fingerprint, {now}, {now} + :length, :source"
            values = f"({columns}) {form.format(row)}"
            if kind == "mysql":
                return Upsert(
                    sql(f"INSERT INTO {t} {values}"),
                    sql(
                        # MySQL assigns from left to right, so the source comes before the state.
                        f"UPDATE {t} SET source = {next_source()}, state = :state, token = {next_token}, "
                        f"fingerprint = :fingerprint, recorded_at = {now}, expires_at = {now} + :length "
                        f"WHERE message_id = :key AND NOT {counts()}"
                    ),
                )
            return Upsert(
                sql(
                    f"INSERT INTO {t} AS c {values} ON CONFLICT (message_id) DO UPDATE SET "
                    f"state = excluded.state, token = {next_token}, fingerprint = excluded.fingerprint, "
                    f"recorded_at = excluded.recorded_at, expires_at = excluded.expires_at, "
                    f"source = {next_source('c.')} WHERE NOT {counts('c.')} RETURNING token"
                )
            )

        self.claim = self.claim_within = taking("VALUES ({})")
        self.claim_new: TextClause | None = None
        if kind == "postgresql":
            # Without the lock, it would wait for the end of another transaction that is claiming the key.
            condition = f"pg_try_advisory_xact_lock(:lock) AND {MARK_TRANSACTION}"
            if_own_table = ""
            if schema != table.schema:
                # It makes no claim if the caller sees another copy of the table, which may be a new tenant's.
                if_own_table = " AND COALESCE(to_regclass(quote_ident(:table)) = to_regclass(:own_table), true)"
            self.claim_within = taking(f"SELECT {{}} WHERE {condition}{if_own_table}")
            self.claim_new = sql(
                f"INSERT INTO {t} ({columns}) SELECT claim_key, '{CONFIRMED}', {now}, note, {now}, {now} + :length, "
                "source FROM unnest(CAST(:keys AS text[]), CAST(:locks AS bigint[]), CAST(:notes AS bytea[]), "
                "CAST(:sources AS bigint[])) AS wanted (claim_key, lock_id, note, source) "
                f"WHERE pg_try_advisory_xact_lock(lock_id){if_own_table} "
                "ON CONFLICT DO NOTHING RETURNING message_id, token"
            )
        claim_text = self.claim_within.insert.text

        @cache
        def claim_with_lookup(query: str) -> TextClause:
            """The value of the query follows the token. MySQL has no such statement."""
            return sql(f"{claim_text}, ({query})")

        self.claim_with_lookup = claim_with_lookup
        self.table_names = {"table": table.name, "own_table": t}
        self.read_token = sql(f"SELECT token FROM {t} WHERE message_id = :key")
        self.read_claim = sql(
            f"SELECT state, fingerprint, token FROM {t} WHERE message_id = :key AND {counts()}"
            # Reads the current row, not the one that the caller's transaction saw first.
            + (" LOCK IN SHARE MODE" if kind == "mysql" else "")
        )
        # A negative token marks the copy of a claim under its present key, which versions up to 0.7 have written.
        # On MySQL, a lock on the missing row would cover a gap, and block the claims of other messages.
        self.read_legacy = sql(
            f"SELECT state, fingerprint FROM {t} "
            f"WHERE message_id = :key AND expires_at > {now} AND token >= 0 AND state <> '{REFUSED}'"
        )
        self.read_many = text(
            f"SELECT message_id, state, fingerprint, recorded_at, ABS(expires_at) > {now} AS is_live "
            f"FROM {t} WHERE message_id IN :wanted"
        ).bindparams(bindparam("wanted", type_=types["key"], expanding=True))
        self.try_lock = sql("SELECT pg_try_advisory_xact_lock(:lock)") if kind == "postgresql" else None
        held = f"WHERE message_id = :key AND token = :token AND state = '{CLAIMED}'"
        self.renew = sql(f"UPDATE {t} SET expires_at = {now} + :length {held}")
        self.confirm = sql(f"UPDATE {t} SET state = '{CONFIRMED}', expires_at = {now} + :length {held}")
        # The row stays, so that the next token is larger.
        self.release = sql(f"UPDATE {t} SET expires_at = 0 {held}")
        self.undo = sql(f"UPDATE {t} SET expires_at = 0 WHERE message_id = :key AND token = :token")
        self.refuse = sql(
            f"UPDATE {t} SET state = '{REFUSED}', fingerprint = :fingerprint, expires_at = -expires_at, "
            f"source = {NO_SOURCE} {held}"
        )
        self.clear_source = sql(f"UPDATE {t} SET source = {NO_SOURCE} WHERE message_id = :key")

        def by_index(name: str) -> str:
            return f"{t} FORCE INDEX (`{table.name}_{name}`)" if kind == "mysql" else t

        def purge(index: str, condition: str, order: str) -> Purge:
            rows = f"SELECT message_id FROM {by_index(index)} WHERE {condition} ORDER BY {order}"
            # Skips claims that open transactions have locked: they may stay locked for long.
            gone = f"{rows} LIMIT :most{'' if kind == 'sqlite' else ' FOR UPDATE SKIP LOCKED'}"
            delete = (
                # In this join order it reads no other rows, whose locks it would wait for.
                f"DELETE c FROM ({gone}) AS gone STRAIGHT_JOIN {t} AS c ON c.message_id = gone.message_id"
                if kind == "mysql"
                else f"DELETE FROM {t} WHERE message_id IN ({gone})"
            )
            return Purge(sql(f"{rows} LIMIT 1"), sql(delete))

        def ended_by(time: str) -> str:
            return f"expires_at BETWEEN -{time} AND {time}"

        # With a plain `=`, PostgreSQL could take the order from the index by age, and read the rows of stopped queues.
        is_of_source = "source = ANY(ARRAY[CAST(:source AS bigint)])" if kind == "postgresql" else "source = :source"
        by_source = "expires_at" if kind == "mysql" else "source, expires_at"
        self.purge_of_source = purge("source", f"{is_of_source} AND {ended_by(sent)}", by_source)
        backwards = "expires_at DESC" if kind == "mysql" else "source DESC, expires_at DESC"
        self.last_claim_before_grace = sql(
            f"SELECT expires_at - :length FROM {by_index('source')} "
            f"WHERE {is_of_source} AND expires_at <= {now} + :length - :grace ORDER BY {backwards} LIMIT 1"
        )
        self.purges_by_clock = (
            purge("source", f"source IS NULL AND {ended_by(now)}", by_source),
            purge("expiry", ended_by(f"({now} - {MAX_WAIT // timedelta(milliseconds=1)})"), "expires_at"),
        )
        self.longest_remaining = sql(f"SELECT MAX(expires_at) - {now} FROM {t} WHERE expires_at < {_NEVER_EXPIRES}")
        self.become_writer = sql(f"DELETE FROM {t} WHERE 1 = 0")
        self.read_marker = sql(f"SELECT recorded_at - {now} FROM {t} WHERE message_id = :key")
        self.write_marker = sql(
            f"INSERT INTO {t} ({columns}) "
            f"VALUES (:key, '{CONFIRMED}', 0, NULL, {now} + :length, {_NEVER_EXPIRES}, NULL)"
            + ("" if kind == "mysql" else " ON CONFLICT DO NOTHING")
        )

    def key_parameter(self, connection: Connection, key: str) -> str | bytes:
        """Return the key for the column, or its hash if the encoding of the database lacks one of its characters."""
        if self.kind == "mysql":
            return key.encode()
        if self.kind == "sqlite" or key.isascii():
            return str(key)
        if self._encoding is None:
            self._encoding = _python_encoding(connection.exec_driver_sql("SHOW server_encoding").scalar_one())
        try:
            key.encode(self._encoding)
        except UnicodeEncodeError:
            return hashed_key(key)
        return str(key)


def _python_encoding(encoding: str) -> str:
    """Return Python's name for an encoding of PostgreSQL. If it has none, every key is taken to fit."""
    try:
        return codecs.lookup(encoding.replace("WIN", "cp")).name
    except LookupError:
        return "utf-8"


class MySqlSession(msgspec.Struct, frozen=True):
    """The settings of a connection to MySQL. Other databases have the defaults."""

    undoes_all: bool = False
    """Whether a lock timeout rolls back the whole transaction."""
    database: str | None = None


_WITH_DEFAULTS = nullcontext(MySqlSession())


def short_lock_waits(connection: Connection, kind: str) -> AbstractContextManager[MySqlSession]:
    """Let MySQL wait one second at most for a lock."""
    return _short_lock_waits(connection) if kind == "mysql" else _WITH_DEFAULTS


@contextmanager
def _short_lock_waits(connection: Connection) -> Generator[MySqlSession]:
    asked = "SELECT @@innodb_lock_wait_timeout, @@innodb_rollback_on_timeout, DATABASE()"
    limit, undoes_all, database = connection.exec_driver_sql(asked).one()
    connection.exec_driver_sql("SET SESSION innodb_lock_wait_timeout = 1")
    try:
        yield MySqlSession(bool(undoes_all), database)
    finally:
        if not connection.invalidated:
            connection.exec_driver_sql(f"SET SESSION innodb_lock_wait_timeout = {int(limit)}")
