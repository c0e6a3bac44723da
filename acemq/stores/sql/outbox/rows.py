"""Reads a record from a row of an outbox table. Another program may have written the row, so no column is trusted."""

from collections.abc import Callable
from typing import Any

from msgspec.structs import replace
from sqlalchemy import Row

from acemq.core.envelope import from_millis, to_millis
from acemq.stores import OutboxRecord
from acemq.stores.sql.outbox.headers import decode_headers
from acemq.stores.sql.outbox.statements import DELAYED

_NO_TIME = from_millis(0)


def read_record(row: Row[Any]) -> tuple[OutboxRecord, list[str]]:
    """Return the record, and an error for each column that cannot be read because another program wrote it."""
    faults: list[str] = []

    def read[R](column: str, reading: Callable[[Any], R], instead: R) -> R:
        try:
            return reading(getattr(row, column))
        except (ValueError, TypeError, OverflowError, RecursionError) as error:
            faults.append(f"its column {column} cannot be read: {error}")
            return instead

    record = OutboxRecord(
        id=read("id", _decode_text, repr(row.id)),
        exchange=read("exchange_name", _decode_text, repr(row.exchange_name)),
        routing_key=read("routing_key", _decode_text, repr(row.routing_key)),
        body=bytes(row.body),
        content_type=read("content_type", _decode_text, None),
        headers=read("headers", lambda stored: decode_headers(_decode_text(stored)), {}),
        key=read("order_key", _decode_text, None),
        created_at=read("created_at", from_millis, _NO_TIME),
        attempts=row.attempts,
        last_error=read("last_error", _decode_text, None),
    )
    if (marked := to_millis(record.created_at)) >= DELAYED:
        due_at = from_millis(marked - DELAYED)
        record = replace(record, created_at=due_at, due_at=due_at, key=None)
    return record, faults


def _decode_text(stored: Any) -> Any:
    """Return text, or `None` for NULL. A driver can give the text as bytes."""
    return stored.decode() if isinstance(stored, bytes) else stored
