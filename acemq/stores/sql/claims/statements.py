"""SQL statements of `DbIdempotencyStore`, and the meaning of their errors."""

import codecs
import re
from functools import cache, partial
from typing import Any

import msgspec
from sqlalchemy import ARRAY, BigInteger, Connection, LargeBinary, Table, Text, TextClause, bindparam, text

from acemq._drivers.sql.install_lock import stable_hash
from acemq._drivers.sql.watch.statements import MARK_TRANSACTION
from acemq.core.claims.arrivals import LEAST_MAX_WAIT_MS
from acemq.stores import hashed_key
from acemq.stores.sql.store_engine import NOW_MILLISECONDS, StoreEngine, quoted_name

CLAIMED = "CLAIMED"
CONFIRMED = "CONFIRMED"
REFUSED = "REFUSED"
"""The `expires_at` of such a row is negative. See `acemq.stores.sql.claims.claiming`."""
_NEVER_EXPIRES = 2**53


class Upsert(msgspec.Struct, frozen=True):
    """Inserts a claim, or replaces an expired one. MySQL needs a second statement for that; the others return the
    token."""

    insert: TextClause
    update: TextClause | None = None


class IdempotencyStatements:
    def __init__(self, table: Table, database: StoreEngine, schema: str | None = None) -> None:
        self.schema = schema
        self.lock_of = partial(stable_hash, table.fullname)
        """Returns the advisory lock of a key on PostgreSQL."""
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
            """A lease ends by the clock. Any other claim counts for each message that was sent before its end.

            `handled_since` is the time of sending, too, or an earlier one if a late repeat is to meet an ended claim.
            """
            since = f"WHEN '{CLAIMED}' THEN {now} WHEN '{CONFIRMED}' THEN {smaller}(:handled_since, {now}) ELSE {sent}"
            return f"ABS({row}expires_at) > CASE {row}state {since} END"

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
                        f"UPDATE {t} SET source = :source, state = :state, token = {next_token}, "
                        f"fingerprint = :fingerprint, recorded_at = {now}, expires_at = {now} + :length "
                        f"WHERE message_id = :key AND NOT {counts()}"
                    ),
                )
            return Upsert(
                sql(
                    f"INSERT INTO {t} AS c {values} ON CONFLICT (message_id) DO UPDATE SET "
                    f"state = excluded.state, token = {next_token}, fingerprint = excluded.fingerprint, "
                    f"recorded_at = excluded.recorded_at, expires_at = excluded.expires_at, "
                    f"source = excluded.source WHERE NOT {counts('c.')} RETURNING token"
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
        # With the lock, MySQL reads the current row, not the one that the caller's transaction saw first.
        self.read_claim = sql(
            f"SELECT state, fingerprint, token, expires_at <= {sent} AS has_ended FROM {t} "
            f"WHERE message_id = :key AND {counts()}" + (" LOCK IN SHARE MODE" if kind == "mysql" else "")
        )
        # A negative token marks the copy of a claim under its present key, which versions up to 0.7 have written.
        # On MySQL, a lock on the missing row would cover a gap, and block the claims of other messages.
        self.read_legacy = sql(
            f"SELECT state, fingerprint FROM {t} "
            f"WHERE message_id = :key AND expires_at > {now} AND token >= 0 AND state <> '{REFUSED}'"
        )
        self.read_many = text(
            f"SELECT message_id, state, fingerprint, recorded_at, expires_at, ABS(expires_at) > {now} AS is_live "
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
            f"UPDATE {t} SET state = '{REFUSED}', fingerprint = :fingerprint, expires_at = -expires_at {held}"
        )
        by_age = f"{t} FORCE INDEX (`{table.name}_expiry`)" if kind == "mysql" else t
        old = (
            f"SELECT message_id, source, ABS(expires_at) FROM {by_age} "
            f"WHERE expires_at BETWEEN :max_wait - {now} AND {now} - :max_wait ORDER BY expires_at"
        )
        self.find_old = sql(f"{old} LIMIT 1")
        # This skips claims that open transactions have locked, as they may stay locked for long.
        self.lock_old = sql(f"{old} LIMIT :most{'' if kind == 'sqlite' else ' FOR UPDATE SKIP LOCKED'}")
        if kind == "postgresql":
            self.delete = sql(f"DELETE FROM {t} WHERE message_id = ANY(:keys)")
        else:
            # Without the hint, MySQL could read other rows, and wait for their locks.
            rows = f"c FROM {t} AS c FORCE INDEX (PRIMARY)" if kind == "mysql" else f"FROM {t}"
            keys = bindparam("keys", type_=types["key"], expanding=True)
            self.delete = text(f"DELETE {rows} WHERE message_id IN :keys").bindparams(keys)
        read_horizon = f"SELECT recorded_at FROM {t} WHERE message_id = :key"
        if kind == "postgresql":
            # A snapshot from before a purge lacks its horizon, but still shows a deleted claim beside the new one.
            ended = f"message_id = ANY(:keys) AND ABS(expires_at) < {now} - {LEAST_MAX_WAIT_MS}"
            read_horizon = f"SELECT GREATEST(({read_horizon}), (SELECT MAX(ABS(expires_at)) FROM {t} WHERE {ended}))"
        self.read_horizon = sql(read_horizon)
        horizon = f"({columns}) VALUES (:key, '{CONFIRMED}', 0, NULL, :ended_at, {_NEVER_EXPIRES}, NULL)"
        self.raise_horizon = sql(
            f"INSERT INTO {t} {horizon} ON DUPLICATE KEY UPDATE recorded_at = GREATEST(recorded_at, :ended_at)"
            if kind == "mysql"
            else f"INSERT INTO {t} AS c {horizon} "
            f"ON CONFLICT (message_id) DO UPDATE SET recorded_at = {larger}(c.recorded_at, :ended_at)"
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
