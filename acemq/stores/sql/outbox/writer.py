"""Writes records to an outbox table, through the connection of any library. `inserts.py` explains the locks."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import batched
from typing import Any, NoReturn
from weakref import WeakSet

from sqlalchemy import RootTransaction, TextClause

from acemq._drivers.sql.dialects import DatabaseKind
from acemq._drivers.sql.upgrades import NEEDS_UPGRADE
from acemq.codec.opaque import is_opaque, is_same_payload
from acemq.core.envelope import to_millis
from acemq.errors import AcemqError, TopologyError
from acemq.stores import OutboxRecord
from acemq.stores.outbox import id_taken_error, other_message_error
from acemq.stores.sql.outbox.headers import encode_headers
from acemq.stores.sql.outbox.inserts import KeyLocks, OutboxInserts
from acemq.stores.sql.outbox.statements import DELAYED, SLOT_RANGES, text_parameter, waiting_key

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
