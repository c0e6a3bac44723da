"""Judges a send whose id the outbox has. If it differs from the first, it is kept for a person, and the caller commits.

An error would make a provider repeat its webhook until the outbox has forgotten the id.
"""

import logging
from contextlib import suppress
from typing import Any

from msgspec.structs import replace

from acemq._util.inspection import implements
from acemq.codec import Codecs, Reader
from acemq.codec.opaque import is_opaque, is_same_payload
from acemq.core import headers as h
from acemq.core.claims.claim_fingerprints import HASH_BYTES, body_hash
from acemq.core.claims.replay_marks import OTHER_BODY, Doubt
from acemq.core.marks import without_marks
from acemq.errors import DecodeError, IdempotencyConflictError
from acemq.stores import OutboxKeeper, OutboxRecord, OutboxWriter
from acemq.stores.outbox import ALL_ATTEMPTS, MAY_BE_REPEAT, describe_target, other_message_error

log = logging.getLogger("acemq")


async def add_or_keep(record: OutboxRecord, store: OutboxWriter, within: Any, codecs: Codecs) -> bool:
    """Return whether the record is written as it is. A store that cannot keep a doubtful one raises its error."""
    try:
        if await store.add(record, within) is not False:
            return True
        await _check_opaque(record, store, within, codecs)
    except IdempotencyConflictError:
        if not implements(store, OutboxKeeper):
            raise
        kept = _retired_copy(record, await _plain(record.body, record, codecs), codecs)
        _warn(record, kept, is_new=await store.add_retired(kept, within))
    return False


def add_or_keep_sync(record: OutboxRecord, store: OutboxWriter, within: Any, codecs: Codecs | None) -> bool:
    """Without the `codecs` of the record, an opaque body counts as the same."""
    try:
        if store.add_sync(record, within) is not False:
            return True
        if codecs is not None:
            _check_opaque_sync(record, store, within, codecs)
    except IdempotencyConflictError:
        if not implements(store, OutboxKeeper):
            raise
        codecs = codecs or Codecs.default()
        kept = _retired_copy(record, _plain_sync(record.body, record, codecs), codecs)
        _warn(record, kept, is_new=store.add_retired_sync(kept, within))
    return False


async def _check_opaque(record: OutboxRecord, store: OutboxWriter, within: Any, codecs: Codecs) -> None:
    """Raise unless the stored record has this payload. A store cannot compare an opaque body."""
    if is_opaque(record.body) and implements(store, OutboxKeeper):
        stored = await store.body_of(record.id, within)
        old = None if stored is None else await _plain(stored, record, codecs)
        _compare(record, old, await _plain(record.body, record, codecs))


def _check_opaque_sync(record: OutboxRecord, store: OutboxWriter, within: Any, codecs: Codecs) -> None:
    if is_opaque(record.body) and implements(store, OutboxKeeper):
        stored = store.body_of_sync(record.id, within)
        old = None if stored is None else _plain_sync(stored, record, codecs)
        _compare(record, old, _plain_sync(record.body, record, codecs))


def _compare(record: OutboxRecord, old: bytes | None, new: bytes | None) -> None:
    if old is None or new is None or not is_same_payload(old, new):
        raise other_message_error(record)


async def _plain(body: bytes, record: OutboxRecord, codecs: Codecs) -> bytes | None:
    """Return a body without encryption and claim check. `None`: its key is retired, or its payload is deleted."""
    with suppress(DecodeError):
        return await Reader(codecs, bytes).read_async(body, record.content_type) if is_opaque(body) else body
    return None


def _plain_sync(body: bytes, record: OutboxRecord, codecs: Codecs) -> bytes | None:
    with suppress(DecodeError):
        return Reader(codecs, bytes).read(body, record.content_type) if is_opaque(body) else body
    return None


def _retired_copy(record: OutboxRecord, plain: bytes | None, codecs: Codecs) -> OutboxRecord:
    """The copy has the id of a forced replay, so equal sends share it. It has no key, so it holds no record back."""
    digest = body_hash(record.body if plain is None else plain)
    if plain is not None and is_opaque(record.body):
        # The hash of an encrypted body is keyed, or a reader of the id could test guesses at it.
        keyed = (each for cipher in codecs.acemq_ciphers for each in cipher.acemq_hashes(without_marks(plain)))
        digest = next(keyed, digest)
    if record.due_at is not None:  # Timers with one body are different work.
        digest = body_hash(digest + record.due_at.isoformat().encode())
    id = Doubt(OTHER_BODY, digest[:HASH_BYTES].hex()).forced_id(record.id)
    due = "" if record.due_at is None else f"; it was to be due at {record.due_at.isoformat(timespec='seconds')}"
    return replace(
        record,
        id=id,
        headers={**record.headers, h.ID: id},
        key=None,
        due_at=None,
        attempts=ALL_ATTEMPTS,
        last_error=f"{MAY_BE_REPEAT}the outbox has message {record.id} with another body or due time{due}",
    )


def _warn(record: OutboxRecord, kept: OutboxRecord, *, is_new: bool) -> None:
    if is_new:
        outcome = (
            f"The commit keeps it as a retired record. If it is other work, run `acemq outbox release {kept.id}`. If "
            f"it is a repeat, run `acemq outbox discard {kept.id} --reason repeat`"
        )
    else:
        outcome = f"It counts as a repeat of record {kept.id}. Give other work an id of its own"
    target = describe_target(record.exchange, record.routing_key)
    reason = "the outbox has this id with another body or due time"
    log.warning("message %s to %s is not sent: %s. %s", record.id, target, reason, outcome)
