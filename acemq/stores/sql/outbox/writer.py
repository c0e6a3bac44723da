"""Writes records to an outbox table, through the connection of any library.

A record gets its number `seq` only after its key is locked, and the lock lasts until the commit. So the numbers of a
key grow in the order of the commits. SQLite's single writer is that lock. On a server, a record takes three:

    lock                          mode        purpose
    its destination and key       exclusive   the order. Order 7 in one queue does not wait for customer 7 in another.
    its key alone                 shared      keeps out a writer on MySQL that does not know its transaction
    the group of its key          shared      PostgreSQL: keeps out a large import. MySQL: see `GROUP_SLOTS`.

Before these, the first keyed record of a transaction takes the *gate* of its key. So two transactions that send one
key to several destinations take turns, in any order of their sends. Later keys take no gate, so gates cannot
deadlock.

PostgreSQL has advisory locks for all that. MySQL locks rows of `{table}_slots`, where each kind has its own range.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from datetime import timedelta
from enum import Enum, auto
from functools import lru_cache, partial
from itertools import batched, pairwise
from typing import Any, NamedTuple, NoReturn
from weakref import WeakSet

from sqlalchemy import RootTransaction, Table, TextClause
from sqlalchemy.engine import Dialect

from acemq._drivers.sql.dialects import DatabaseKind
from acemq._drivers.sql.install_lock import stable_hash
from acemq._drivers.sql.notifying import UNSENT, notifying
from acemq._drivers.sql.upgrades import NEEDS_UPGRADE
from acemq.codec.opaque import is_opaque, is_same_payload
from acemq.core.envelope import to_millis
from acemq.core.topology.names import ordered_queue_of
from acemq.errors import AcemqError, TopologyError
from acemq.stores import OutboxRecord
from acemq.stores.outbox import DUE_TOLERANCE, id_taken_error, other_message_error
from acemq.stores.sql.outbox.rows import encode_headers
from acemq.stores.sql.outbox.statements import (
    DELAYED,
    SLOT_RANGES,
    TEXT_PARAMETERS,
    text_parameter,
    typed_statement,
    waiting_key,
)
from acemq.stores.sql.store_engine import quoted_name
from acemq.stores.sql.tables import GROUP_SLOTS, SLOTS

type Execute = Callable[[TextClause, dict[str, Any]], int | None]
"""Runs a statement. Returns the number of rows that it has changed or found, or `None` if MySQL has refused an id."""
type Query = Callable[[TextClause, dict[str, Any]], Sequence[Sequence[Any]]]
"""Runs a query in the same transaction, and returns its rows."""

MAX_RECORDS_PER_INSERT = 500
MAX_BYTES_PER_INSERT = 4 * 1024 * 1024
"""A driver may double them by escapes, and MariaDB takes 16 MiB in a statement."""
MAX_SLOTS_PER_LOCK = 900
"""From 1,000 values on, MariaDB turns a list into a join, which locks in another order."""
MAX_CANCEL_TRIES = 1_000
"""Each try follows the commit of another transaction that has changed the record."""

_PAST_THEIR_GATE: WeakSet[RootTransaction] = WeakSet()
"""Transactions on MySQL that have locked a key. PostgreSQL keeps this in a setting of the transaction."""

KEY_GROUPS = 64
"""On PostgreSQL, the number of locks that stand for all keys of a transaction with very many."""

GATE_SLOTS = 4_096
"""On MySQL, the number of negative slots that are gates. The others are for destinations."""

_COLUMNS = "id, order_key, exchange_name, routing_key, body, content_type, headers, created_at, not_before"
_VALUES = ":id, :key, :exchange, :routing_key, :body, :content_type, :headers, :created_at, :due_at"


class RowWriter:
    """Adds and cancels records in a transaction of the caller."""

    def __init__(self, table: str, kind: DatabaseKind, statements: OutboxInserts) -> None:
        self._table = table
        self._kind: DatabaseKind = kind
        self._statements = statements
        self._has_missed_slot = False
        """A search for a missing slot locks a gap, which keeps `create()` from adding the slots. So after the first
        miss, a writer looks without a lock until they are there."""

    def add(
        self,
        records: Sequence[OutboxRecord],
        execute: Execute,
        query: Query,
        transaction: RootTransaction | None = None,
    ) -> int:
        """Add the records in their order, except those whose id exists. Return the number of added ones.

        `transaction`: the caller's, if SQLAlchemy has begun it. Without it, the first key of a transaction on MySQL is
        not known, so each key is locked for all destinations.
        """
        added = self._insert(records, execute, transaction)
        if added < len(records):
            for record in records:
                self._compare_with_stored(record, query)
        return added

    def add_retired(self, record: OutboxRecord, execute: Execute) -> bool:
        """Add a record without a key. Its error quotes an id, which the character set of a connection may lack."""
        error = (record.last_error or "").encode("ascii", "backslashreplace").decode()
        given = {**self._parameters(record), "attempts": record.attempts, "error": error}
        return bool(execute(self._statements.add_retired, given))

    def body_of(self, id: str, query: Query) -> bytes | None:
        found = (row for statement in self._statements.read_body for row in query(statement, {"id": self._text(id)}))
        return next((bytes(body) for (body,) in found), None)

    def _insert(self, records: Sequence[OutboxRecord], execute: Execute, transaction: RootTransaction | None) -> int:
        keyed = [(record, record.key) for record in records if record.key is not None]
        if not keyed or self._kind == "sqlite":
            return self._add_without_locks(records, execute)
        # In ascending order, two transactions with the same keys wait for each other, and do not deadlock.
        locks = sorted({self._statements.locks_of(record, key) for record, key in keyed})
        gate = self._statements.gate_of(keyed[0][1])
        if self._kind == "postgresql":
            return self._add_with_advisory_locks(records, gate, locks, execute)
        if transaction is None:
            return self._add_with_slots(records, None, locks, execute)
        if transaction in _PAST_THEIR_GATE:
            gate = locks[0].of_destination  # It takes this lock anyway, so the same statement serves.
        _PAST_THEIR_GATE.add(transaction)
        return self._add_with_slots(records, gate, locks, execute)

    def cancel(self, id: str, execute: Execute) -> bool:
        """Delete a delayed record. If it were only marked, a later message with its id would be skipped."""
        given = {"id": self._text(id)}
        if self._kind != "postgresql":
            return execute(self._statements.cancel, given) == 1
        # A statement that has waited for a move of the timer finds the old record gone, and cannot see the new one.
        for _ in range(MAX_CANCEL_TRIES):
            if (rows := execute(self._statements.find_and_cancel, given)) != 1:
                return rows == 2
        raise AcemqError(
            f"message {id} still waits, as {MAX_CANCEL_TRIES} tries have not deleted it. Other transactions keep "
            f"moving it, or a policy or trigger of the table {self._table!r} prevents that"
        )

    def _add_with_advisory_locks(
        self, records: Sequence[OutboxRecord], gate: int, locks: Sequence[KeyLocks], execute: Execute
    ) -> int:
        sql = self._statements
        if len(records) == 1:
            return execute(sql.add_keyed, {**self._parameters(records[0]), **locks[0]._asdict(), "gate": gate}) or 0
        arrays = {f"locks_{name}": [getattr(each, name) for each in locks] for name in KeyLocks._fields}
        execute(sql.lock_keys, {**arrays, "gate": gate})
        return self._add_without_locks(records, execute)

    def _add_with_slots(
        self, records: Sequence[OutboxRecord], gate: int | None, locks: Sequence[KeyLocks], execute: Execute
    ) -> int:
        """Without a gate, lock each key for all destinations. If a slot is missing, add nothing, and raise."""
        sql = self._statements
        if self._has_missed_slot:
            if execute(sql.find_slot_ranges, {}) != len(SLOT_RANGES):
                self._refuse_missing_slot()
            self._has_missed_slot = False
        if len(records) == 1:
            statement = sql.add_keyed_without_gate if gate is None else sql.add_keyed
            added = execute(statement, {**self._parameters(records[0]), **locks[0]._asdict(), "gate": gate})
            if added == 0:
                self._refuse_missing_slot()
            return added or 0
        if gate is not None:
            self._lock_slots({gate}, execute, is_shared=False)
            self._lock_slots({each.of_destination for each in locks}, execute, is_shared=False)
        self._lock_slots({each.of_key for each in locks}, execute, is_shared=gate is not None)
        self._lock_slots({each.of_group for each in locks}, execute, is_shared=True)
        return self._add_without_locks(records, execute)

    def _lock_slots(self, slots: set[int], execute: Execute, *, is_shared: bool) -> None:
        for part in batched(sorted(slots), MAX_SLOTS_PER_LOCK, strict=False):
            if execute(self._statements.lock_slots(part, is_shared=is_shared), {}) != len(part):
                self._refuse_missing_slot()

    def _refuse_missing_slot(self) -> NoReturn:
        self._has_missed_slot = True
        raise missing_slots_error(self._table)

    def _add_without_locks(self, records: Sequence[OutboxRecord], execute: Execute) -> int:
        if len(records) == 1:
            return self._add_one(records[0], execute)
        return sum(self._add_part(part, execute) for part in _parts_of(records))

    def _add_one(self, record: OutboxRecord, execute: Execute) -> int:
        return 1 if execute(self._statements.add, self._parameters(record)) else 0

    def _add_part(self, records: Sequence[OutboxRecord], execute: Execute) -> int:
        given = {
            f"{name}{number}": value
            for number, record in enumerate(records)
            for name, value in self._parameters(record).items()
        }
        added = execute(self._statements.add_many(len(records)), given) or 0
        if added < len(records):
            # An id exists already. MySQL has then added none of the records.
            added += sum(self._add_one(record, execute) for record in records)
        return added

    def _compare_with_stored(self, record: OutboxRecord, query: Query) -> None:
        """Raise unless the stored record is the same message. Only its sender can compare an opaque body."""
        sql = self._statements
        given = {**self._parameters(record), "key": self._text(record.key)}
        read_alike = partial(sql.read_alike, is_delayed=record.due_at is not None)
        rows = query(read_alike(is_latest=False), given)
        # The queries for the latest record come last, because on MySQL their lock can hold up a relay.
        if not rows and not query(sql.has_same_target, given):
            if query(sql.has_other_target, given):
                raise id_taken_error(record)
            rows = query(read_alike(is_latest=True), given)
        if not any(is_opaque(record.body) or is_same_payload(record.body, bytes(body)) for (body,) in rows):
            raise other_message_error(record)

    def _parameters(self, record: OutboxRecord) -> dict[str, Any]:
        due_at = None if record.due_at is None else to_millis(record.due_at)
        texts: dict[str, Any] = {
            "id": record.id,
            "key": record.key if due_at is None else waiting_key(due_at),
            "exchange": record.exchange,
            "routing_key": record.routing_key,
            "content_type": record.content_type,
        }
        if self._kind == "mysql":
            texts = {name: self._text(text) for name, text in texts.items()}
        return {
            **texts,
            "body": record.body,
            "headers": encode_headers(record.headers),
            "created_at": to_millis(record.created_at) if due_at is None else DELAYED + due_at,
            "due_at": due_at,
        }

    def _text(self, text: str | None) -> str | bytes | None:
        return None if text is None else text_parameter(self._kind, text)


def missing_slots_error(table: str) -> TopologyError:
    """Return the error for an outbox on MySQL from before 0.4, or from a generated migration."""
    return TopologyError(
        f"table '{table}_slots' {NEEDS_UPGRADE}, as it lacks rows that keys lock",
        advice="Add them: `acemq tables create --only outbox --app module:app` (or --database URL), or await create()",
    )


def _parts_of(records: Sequence[OutboxRecord]) -> Iterator[Sequence[OutboxRecord]]:
    """Split the records into the parts that one statement takes."""
    part: list[OutboxRecord] = []
    size = 0
    for record in records:
        size += len(record.body)
        if part and (len(part) == MAX_RECORDS_PER_INSERT or size > MAX_BYTES_PER_INSERT):
            yield part
            part = []
            size = len(record.body)
        part.append(record)
    if part:
        yield part


# Statements


_LOCK_KEY = """
    CASE
        WHEN COALESCE(current_setting('acemq.keyed_records', true), '') <> '' THEN false
        ELSE concat(pg_advisory_xact_lock(:gate)) <> ''
    END OR CASE
        WHEN 2 * CAST(set_config('acemq.keyed_records', CAST(1 + CAST(
                '0' || COALESCE(current_setting('acemq.keyed_records', true), '') AS integer) AS text), true) AS integer
            ) <= CAST(current_setting('max_locks_per_transaction') AS integer)
                * CAST(current_setting('max_connections') AS integer) THEN false
        ELSE pg_try_advisory_xact_lock(:of_group)
    END OR concat(
        pg_advisory_xact_lock(:of_destination), pg_advisory_xact_lock_shared(:of_key),
        pg_advisory_xact_lock_shared(:of_group)
    ) = ''"""
"""Takes the locks of a record on PostgreSQL.

All sessions of a server have one table of locks. A transaction that may have used its nominal size locks whole groups
instead. It never waits for a group, since two such transactions would deadlock; it then locks the key as before."""


class KeyLocks(NamedTuple):
    """The numbers of the three locks of a record. The names are parameters of the statements."""

    of_destination: int
    of_key: int
    of_group: int


class Notifying(Enum):
    """When an insert on PostgreSQL notifies. If it returns `UNSENT`, its caller wakes a relay after the commit."""

    NEVER = auto()
    AT_ONCE = auto()
    IF_ALONE = auto()
    LATER = auto()

    def returned(self, channel: str | None) -> str:
        """Return the SQL expression that the insert selects for each new row."""
        match self:
            case Notifying.NEVER:
                return "seq"
            case Notifying.LATER:
                return f"'{UNSENT}'"
            case _:
                return notifying(f"'{channel}'", "''", can_wait=self is Notifying.IF_ALONE)


class OutboxInserts:
    """The statements for one table in one schema."""

    def __init__(
        self,
        table: Table,
        slots: Table,
        dialect: Dialect,
        kind: DatabaseKind,
        schema: str | None,
        when: Notifying,
        channel: str | None,
    ) -> None:
        self._kind = kind
        self._name = table.fullname
        self._first_group = stable_hash("groups", table.schema or "", table.name) // KEY_GROUPS * KEY_GROUPS
        self._table = quoted_name(table, dialect, schema)
        self._slots = quoted_name(slots, dialect, schema)
        self._returned = when.returned(channel)
        self._sql = partial(typed_statement, table, kind)
        self._values = _VALUES
        if kind == "mysql":
            # Texts are sent as bytes: a connection with another character set would replace unknown characters by `?`.
            for given in TEXT_PARAMETERS.values():
                self._values = self._values.replace(f":{given}", f"CONVERT(:{given} USING utf8mb4)")

        self.add = self._insert(f"VALUES ({self._values})")
        self.add_retired = self._insert(
            f"VALUES ({self._values}, :attempts, :error)",
            columns=f"{_COLUMNS}, attempts, last_error",
        )
        self.add_keyed = self._add_keyed()
        """The insert for a record with a key. On MySQL, it adds no row if one of its slots is missing."""
        self.add_keyed_without_gate = self._add_with_slots(exclusive=("of_key",), shared=("of_group",))
        """The same for a writer on MySQL that does not know its transaction. It locks the key for all destinations."""
        starts = ", ".join(str(each.start) for each in SLOT_RANGES)
        self.find_slot_ranges = self._sql(f"SELECT slot FROM {self._slots} WHERE slot IN ({starts})")
        """Returns a row for each of `SLOT_RANGES` that MySQL's table has, and locks nothing."""
        self.add_many = lru_cache(maxsize=16)(self._add_many)
        """Returns the insert of so many records, which locks no key. Each parameter ends in its record's number."""
        self.lock_keys = self._sql(
            f"SELECT count({_LOCK_KEY.replace(':of_', 'of_')}) FROM unnest("
            + ", ".join(f"CAST(:locks_{name} AS bigint[])" for name in KeyLocks._fields)
            + f") AS locks ({', '.join(KeyLocks._fields)})"
        )
        """Takes the locks of many records on PostgreSQL, in the order of the arrays."""
        self._with_id = f"SELECT 1 FROM {self._table} WHERE id = :id"
        # Without a lock, MySQL misses a record that is younger than the caller's snapshot.
        self._latest = " LOCK IN SHARE MODE" if kind == "mysql" else ""
        self.has_same_target = self._sql(f"{self._with_id} AND {self._is_same_target()}")
        self.has_other_target = self._sql(f"{self._with_id} AND NOT ({self._is_same_target()}){self._latest}")
        self._body_with_id = f"SELECT body FROM {self._table} WHERE id = :id"
        self.read_alike = lru_cache(self._read_alike)
        self.read_body = (self._sql(self._body_with_id), self._sql(self._body_with_id + self._latest))
        """The second query also finds a record that is younger than the caller's snapshot."""
        # A relay up to 0.2 has fetched a due record without releasing it, which only the token shows.
        waiting = f"FROM {self._table} WHERE id = :id AND created_at >= {DELAYED} AND lease_token = 0"
        self.cancel = self._sql(f"DELETE {waiting}")
        self.find_and_cancel = self._sql(
            f"WITH gone AS (DELETE {waiting} RETURNING 1) SELECT 1 FROM gone UNION ALL SELECT 1 {waiting}"
        )
        """For PostgreSQL. It returns one row if it has seen the waiting record, and a second if it has deleted that."""

    def locks_of(self, record: OutboxRecord, key: str) -> KeyLocks:
        # Senders with different numbers of partitions must meet at one lock.
        destination = record.exchange or ordered_queue_of(record.routing_key) or record.routing_key
        of_destination = stable_hash(self._name, key, destination)
        of_key = stable_hash(self._name, key)
        if self._kind != "mysql":
            return KeyLocks(of_destination, of_key, self._first_group + of_key % KEY_GROUPS)
        return KeyLocks(
            of_destination=of_destination % (SLOTS - GATE_SLOTS) - SLOTS,
            of_key=GROUP_SLOTS + of_key % (SLOTS - GROUP_SLOTS),
            of_group=of_key % GROUP_SLOTS,
        )

    def gate_of(self, key: str) -> int:
        gate = stable_hash("gate", self._name, key)
        return gate % GATE_SLOTS - GATE_SLOTS if self._kind == "mysql" else gate

    def lock_slots(self, slots: Sequence[int], *, is_shared: bool) -> TextClause:
        """Return a statement for MySQL that locks these slots in ascending order, and returns a row for each."""
        numbers = ", ".join(f"{slot:d}" for slot in slots)
        mode = "LOCK IN SHARE MODE" if is_shared else "FOR UPDATE"
        return self._sql(
            f"SELECT slot FROM {self._slots} FORCE INDEX (PRIMARY) WHERE slot IN ({numbers}) ORDER BY slot {mode}"
        )

    def _insert(self, source: str, locking: str = "", columns: str = _COLUMNS) -> TextClause:
        insert = f"INSERT INTO {self._table} ({columns}) {source}"
        if self._kind != "mysql":
            insert += " ON CONFLICT (id) DO NOTHING"
        if self._kind == "postgresql":
            insert = f"WITH {locking}added AS ({insert} RETURNING seq) SELECT {self._returned} FROM added"
        return self._sql(insert)

    def _add_keyed(self) -> TextClause:
        if self._kind == "sqlite":
            return self.add
        if self._kind == "postgresql":
            return self._insert(f"SELECT {self._values} FROM held", f"held AS MATERIALIZED (SELECT {_LOCK_KEY}), ")
        return self._add_with_slots(exclusive=("gate", "of_destination"), shared=("of_key", "of_group"))

    def _add_with_slots(self, exclusive: tuple[str, ...], shared: tuple[str, ...]) -> TextClause:
        # Each lock refers to the one before it (`+ 0 *`), so that it is taken only after that one. Without the hint,
        # MySQL reads the subquery as a join, and locks in an order of its own.
        condition = ""
        for before, name in reversed(list(pairwise((*exclusive, *shared)))):
            mode = "LOCK IN SHARE MODE" if name in shared else "FOR UPDATE"
            condition = (
                f"AND EXISTS (SELECT /*+ NO_SEMIJOIN() */ 1 FROM {self._slots} AS {name} "
                f"WHERE {name}.slot = :{name} + 0 * {before}.slot {condition} {mode})"
            )
        first = exclusive[0]
        return self._insert(
            f"SELECT {self._values} FROM {self._slots} AS {first} WHERE {first}.slot = :{first} {condition} FOR UPDATE"
        )

    def _add_many(self, count: int) -> TextClause:
        row = re.sub(r":\w+", r"\g<0>{0}", f"({self._values})")
        return self._insert(f"VALUES {', '.join(row.format(number) for number in range(count))}")

    def _is_same_target(self) -> str:
        exact = "CAST({} AS BINARY)" if self._kind == "mysql" else "{}"
        return (
            f"{exact.format('exchange_name')} = :exchange AND {exact.format('routing_key')} = :routing_key "
            f"AND (COALESCE(order_key = :key, true) OR created_at >= {DELAYED})"
        )

    def _read_alike(self, *, is_delayed: bool, is_latest: bool) -> TextClause:
        """Return the query for the body of a record with this id, destination, key and due time.

        While a delayed record waits, any later due time counts as the same, because a repeat has one.
        """
        waits = f"created_at BETWEEN {DELAYED} AND :created_at + {DUE_TOLERANCE // timedelta(milliseconds=1)}"
        # A record that has become due has its due time in `created_at`.
        time = f"({waits} OR created_at = :due_at)" if is_delayed else f"created_at < {DELAYED}"
        lock = self._latest if is_latest else ""
        return self._sql(f"{self._body_with_id} AND {self._is_same_target()} AND {time}{lock}")
