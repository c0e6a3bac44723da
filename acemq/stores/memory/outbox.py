"""An outbox in the memory of one process."""

import itertools
import warnings
from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
lazy import asyncio

import msgspec
from msgspec.structs import replace

from acemq.codec.opaque import is_opaque, is_same_payload
from acemq.core.clock import Clock, Duration, check_duration
from acemq.core.headers import CORRELATION
from acemq.stores import (
    ERROR_LIMIT,
    MAX_ATTEMPTS,
    RELAY_LEASE,
    OutboxBatch,
    OutboxRecord,
    OutboxStatus,
)
from acemq.stores.memory.clock import DEFAULT_CLOCK
from acemq.stores.outbox import (
    DISCARDED,
    DUE_TOLERANCE,
    UNCONFIRMED,
    check_max_attempts,
    id_taken_error,
    is_unconfirmed,
    other_message_error,
)


class _OutboxRow(msgspec.Struct):
    record: OutboxRecord
    seq: int
    token: int = 0
    leased_until: datetime | None = None
    published_at: datetime | None = None
    failed_at: datetime | None = None


class MemoryOutboxStore:
    """An outbox in memory, for tests only: it joins no transaction, and a restart loses its records."""

    name = "memory"
    max_attempts = MAX_ATTEMPTS

    def __init__(
        self, *, max_attempts: int = MAX_ATTEMPTS, lease: Duration = RELAY_LEASE, clock: Clock = DEFAULT_CLOCK
    ) -> None:
        self.max_attempts = check_max_attempts(max_attempts)
        self._lease = check_duration("lease", lease)
        self._clock = clock
        self._rows: dict[str, _OutboxRow] = {}
        self._sequence = itertools.count()
        self._listeners: list[Callable[[], None]] = []
        warnings.warn(
            "MemoryOutboxStore is no outbox: it joins no transaction and forgets everything at a restart. "
            "Use it in tests; DbOutboxStore is for production",
            stacklevel=2,
        )

    async def add(self, record: OutboxRecord, within: object = None, /) -> bool:
        """Add the record at once. `within` is accepted, so that tested code need not differ, and ignored."""
        return self.add_sync(record, within)

    def add_sync(self, record: OutboxRecord, within: object = None, /) -> bool:
        if (known := self._rows.get(record.id)) is not None:
            if (known.record.exchange, known.record.routing_key) != (record.exchange, record.routing_key):
                raise id_taken_error(record)
            if None not in (known.record.key, record.key) and known.record.key != record.key:
                raise id_taken_error(record)
            if not _is_same_message(record, known.record):
                raise other_message_error(record)
            return False
        self._rows[record.id] = _OutboxRow(record, next(self._sequence))
        for wake in self._listeners:
            wake()
        return True

    async def add_retired(self, record: OutboxRecord, within: object = None, /) -> bool:
        """Called by a send whose id exists with another body or due time."""
        return self.add_retired_sync(record, within)

    def add_retired_sync(self, record: OutboxRecord, within: object = None, /) -> bool:
        return record.id not in self._rows and self.add_sync(record, within)

    async def body_of(self, id: str, within: object = None, /) -> bytes | None:
        """Called by a send whose id exists."""
        return self.body_of_sync(id, within)

    def body_of_sync(self, id: str, within: object = None, /) -> bytes | None:
        return self._rows[id].record.body if id in self._rows else None

    async def cancel(self, id: str, within: object = None, /) -> bool:
        """Delete a delayed record at once. Returns False if no record with this id still waits."""
        return self.cancel_sync(id, within)

    def cancel_sync(self, id: str, within: object = None, /) -> bool:
        row = self._rows.get(id)
        if row is None or row.record.due_at is None:
            return False
        del self._rows[id]
        return True

    async def listen(self, wake: Callable[[], None], /) -> None:
        self._listeners.append(wake)
        try:
            await asyncio.Event().wait()
        finally:
            self._listeners.remove(wake)

    # For the relay

    async def claim(self, most: int, /) -> OutboxBatch:
        return self._lease_rows(self._firsts(most), [])

    async def advance(self, most: int, published: Sequence[str], token: int, /) -> OutboxBatch:
        marked = await self.published(published, token) if published else 0
        firsts = self._firsts(most)
        return replace(self._lease_rows(firsts, self._following(firsts)[: most - len(firsts)]), marked=marked)

    def _firsts(self, most: int) -> list[_OutboxRow]:
        first_attempts_first = sorted(self._due(), key=lambda row: (row.record.attempts > 0, _by_age(row)))
        return sorted(first_attempts_first[:most], key=_by_age)

    def _following(self, firsts: Sequence[_OutboxRow]) -> list[_OutboxRow]:
        first_of = {row.record.key: row for row in firsts}
        following: list[_OutboxRow] = []
        for row in self._pending():
            record = row.record
            if record.last_error is not None or record.due_at or self._is_leased(row) or self._is_retired(row):
                first_of.pop(record.key, None)
            elif record.key is not None and first_of.get(record.key, row) is not row:
                following.append(row)
        return following

    def _lease_rows(self, firsts: list[_OutboxRow], following: list[_OutboxRow]) -> OutboxBatch:
        until = self._clock.now() + self._lease
        token = max((row.token for row in firsts + following), default=0) + 1
        for row in firsts + following:
            row.token = token
            row.leased_until = until
        records = [row.record for row in firsts]
        return OutboxBatch(records, token, self._lease, fetches=token, following=[row.record for row in following])

    async def release_due(self, now: datetime, most: int, /) -> int:
        delayed = [(row.record.due_at, row) for row in self._pending() if row.record.due_at is not None]
        due = sorted(((at, row) for at, row in delayed if at <= now), key=lambda each: each[0])[:most]
        for at, row in due:
            row.record = replace(row.record, created_at=at, due_at=None)
        return len(due)

    async def next_due(self) -> datetime | None:
        return min((row.record.due_at for row in self._pending() if row.record.due_at is not None), default=None)

    async def published(self, ids: Sequence[str], token: int, /) -> int:
        held = self._leased_rows(ids, token)
        for row in held:
            row.published_at = self._clock.now()
            row.leased_until = None
        return len(held)

    original_methods: tuple[object, ...] = (claim, published, advance)
    """If a subclass or a wrapper replaces one of these, a relay fetches one record of each key at a time."""

    async def failed(self, id: str, error: str, token: int, /) -> bool:
        return self._record_error(id, error, token)

    async def retire(self, id: str, error: str, token: int, /) -> bool:
        return self._record_error(id, error, token, attempts=self.max_attempts)

    def _record_error(self, id: str, error: str, token: int, *, attempts: int | None = None) -> bool:
        for row in self._leased_rows([id], token):
            row.leased_until = None
            row.failed_at = self._clock.now()
            count = row.record.attempts + 1 if attempts is None else attempts
            row.record = replace(row.record, attempts=count, last_error=error[:ERROR_LIMIT])
            return True
        return False

    async def give_back(self, ids: Sequence[str], token: int, /) -> int:
        held = self._leased_rows(ids, token)
        for row in held:
            row.leased_until = None
        return len(held)

    async def postpone(self, ids: Sequence[str], token: int, /, *, by: timedelta) -> int:
        held = self._leased_rows(ids, token)
        for row in held:
            row.leased_until = self._clock.now() + by
        return len(held)

    async def note_unconfirmed(self, ids: Sequence[str], error: str, token: int, /) -> None:
        for row in self._leased_rows(ids, token):
            row.record = replace(row.record, last_error=f"{UNCONFIRMED}{error}"[:ERROR_LIMIT])

    async def pending_count(self) -> int:
        return len(self._pending())

    # For an operator

    async def check(self) -> None:
        """Do nothing: this store has no table that could be missing."""

    async def status(self) -> OutboxStatus:
        pending = self._pending()
        now = self._clock.now()
        live = [row.record for row in pending if not self._is_retired(row)]
        due = [each.due_at or each.created_at for each in live if each.due_at is None or each.due_at <= now]
        oldest = max(now - min(due), timedelta()) if due else None
        return OutboxStatus(len(pending), len(pending) - len(live), oldest, len(live) - len(due))

    async def retired(self, most: int = 100, /) -> list[OutboxRecord]:
        return [row.record for row in sorted(self._pending(), key=_by_age) if self._is_retired(row)][:most]

    async def failing(self, most: int = 100, /) -> list[OutboxRecord]:
        rows = sorted(self._pending(), key=_by_age)
        records = (row.record for row in rows if not self._is_retired(row))
        return [record for record in records if record.attempts or is_unconfirmed(record)][:most]

    async def is_unattended(self, since: timedelta, /) -> bool:
        start = self._clock.now() - since
        waiting = [row.failed_at or row.record.created_at for row in self._due()]
        waiting += [row.record.due_at for row in self._pending() if row.record.due_at is not None]
        return any(at < start for at in waiting) and not any(
            self._is_leased(row) or (row.published_at or start) > start for row in self._rows.values()
        )

    async def find(self, id: str, /) -> tuple[OutboxRecord, datetime | None] | None:
        row = self._rows.get(id)
        return None if row is None else (row.record, row.published_at)

    async def find_related(self, text: str, most: int, /) -> list[tuple[OutboxRecord, datetime | None]]:
        newest = reversed(self._rows.values())
        rows = [row for row in newest if text in (row.record.key, row.record.headers.get(CORRELATION))]
        rows.sort(key=lambda row: row.record.attempts if row.published_at is None else -1, reverse=True)
        return [(row.record, row.published_at) for row in rows[:most]]

    async def release(self, id: str, /) -> bool:
        row = self._rows.get(id)
        if row is None or row.published_at is not None:
            return False
        row.record = replace(row.record, attempts=0)
        for wake in self._listeners:
            wake()
        return True

    async def discard(self, id: str, reason: str, /) -> bool:
        row = self._rows.get(id)
        if row is None or row.published_at is not None:
            return False
        if not is_unconfirmed(row.record) and (not row.record.attempts or self._is_leased(row)):
            return False
        row.published_at = self._clock.now()
        row.record = replace(row.record, last_error=f"{DISCARDED}{reason}"[:ERROR_LIMIT])
        return True

    async def purge(self, *, before: datetime | None = None, batch: int = 1_000) -> int:
        limit = self._clock.now() if before is None else before
        gone = [id for id, row in self._rows.items() if row.published_at is not None and row.published_at < limit]
        for id in gone[:batch]:
            del self._rows[id]
        return len(gone[:batch])

    def _pending(self) -> list[_OutboxRow]:
        return [row for row in self._rows.values() if row.published_at is None]

    def _due(self) -> list[_OutboxRow]:
        pending = self._pending()
        heads = {row.record.key: row.seq for row in reversed(pending)}
        return [
            row
            for row in pending
            if not self._is_retired(row)
            and not self._is_leased(row)
            and row.record.due_at is None
            and (row.record.key is None or heads[row.record.key] == row.seq)
        ]

    def _is_leased(self, row: _OutboxRow) -> bool:
        return row.leased_until is not None and row.leased_until > self._clock.now()

    def _is_retired(self, row: _OutboxRow) -> bool:
        return row.record.attempts >= self.max_attempts

    def _leased_rows(self, ids: Sequence[str], token: int) -> list[_OutboxRow]:
        rows = [self._rows[id] for id in ids if id in self._rows]
        return [row for row in rows if row.token == token and row.published_at is None]


def _by_age(row: _OutboxRow) -> tuple[datetime, str]:
    return row.record.created_at, row.record.id


def _is_same_message(new: OutboxRecord, known: OutboxRecord) -> bool:
    """A record that has become due has its due time in `created_at`."""
    if known.due_at is None:
        is_due_alike = new.due_at in (None, known.created_at)
    else:
        is_due_alike = new.due_at is not None and known.due_at <= new.due_at + DUE_TOLERANCE
    return is_due_alike and (is_opaque(new.body) or is_same_payload(new.body, known.body))
