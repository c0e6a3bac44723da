"""Tells a repeated send from other work under the same id, where the store cannot, as the body is opaque."""

from contextlib import suppress
from typing import Any

from acemq._util.inspection import implements
from acemq.codec import Codecs, Reader
from acemq.codec.opaque import is_opaque, is_same_payload
from acemq.errors import DecodeError
from acemq.stores import OutboxRecord, OutboxWriter
from acemq.stores.outbox import OutboxComparing, other_message_error


async def check_repeat(record: OutboxRecord, store: OutboxWriter, within: Any, codecs: Codecs) -> None:
    """Raise `IdempotencyConflictError` unless a record that was not written has the payload of the stored one."""
    if not (is_opaque(record.body) and implements(store, OutboxComparing)):
        return
    if (stored := await store.body_of(record.id, within)) is not None:
        reader = Reader(codecs, bytes)
        with suppress(DecodeError):  # Its key is retired, or its payload is deleted.
            old = await reader.read_async(stored, record.content_type) if is_opaque(stored) else stored
            if is_same_payload(old, await reader.read_async(record.body, record.content_type)):
                return
    raise other_message_error(record)


def check_repeat_sync(record: OutboxRecord, store: OutboxWriter, within: Any, codecs: Codecs) -> None:
    if not (is_opaque(record.body) and implements(store, OutboxComparing)):
        return
    if (stored := store.body_of_sync(record.id, within)) is not None:
        reader = Reader(codecs, bytes)
        with suppress(DecodeError):
            old = reader.read(stored, record.content_type) if is_opaque(stored) else stored
            if is_same_payload(old, reader.read(record.body, record.content_type)):
                return
    raise other_message_error(record)
