"""Opaque bodies, which have other bytes at each send of one payload, and how they are compared all the same."""

from collections.abc import Iterator, Sequence
from typing import Any

from acemq.codec.claim_check import INLINE, STORED
from acemq.codec.encryption import MAGIC
from acemq.codec.formats import ENCRYPTED, Cipher, media_type
from acemq.core.claims.claim_fingerprints import KeyKind, body_hash, note_of, plain_notes, queue_note
from acemq.core.claims.identity import is_same_content
from acemq.core.marks import without_marks
from acemq.core.message import Message
from acemq.core.transport import Delivery
from acemq.errors import DecryptError

_BEGINNINGS = (MAGIC, INLINE + MAGIC, STORED)


def is_opaque(body: bytes) -> bool:
    """Whether the body is encrypted, or is the key of a claim check."""
    return body.startswith(_BEGINNINGS)


def has_encrypted_body(delivery: Delivery) -> bool:
    """The body of a claim check tells nothing, and another client may have dropped the content type."""
    return media_type(delivery.content_type) == ENCRYPTED or delivery.body.startswith((MAGIC, INLINE + MAGIC))


def is_same_payload(one: bytes, other: bytes) -> bool:
    """Compare two bodies that are not opaque."""
    return is_same_content(one.removeprefix(INLINE), other.removeprefix(INLINE))


def plain_hashes(body: bytes, ciphers: Sequence[Cipher]) -> Iterator[bytes]:
    """See `PlainHashes`. The hash of an encrypted body is keyed, or a reader of the claims could test guesses at it."""
    inner = body.removeprefix(INLINE)
    if (plain := _decrypted(inner, ciphers) if is_opaque(body) else inner) is None:
        return
    if not is_opaque(body):
        yield body_hash(body)
    for cipher in ciphers:
        yield from cipher.acemq_hashes(without_marks(plain))
    # The first send may have been made before the program began to encrypt, or to use claim checks.
    yield body_hash(plain)
    yield body_hash(INLINE + plain)


def _decrypted(body: bytes, ciphers: Sequence[Cipher]) -> bytes | None:
    for cipher in ciphers:
        try:
            return cipher.open(body)
        except DecryptError:
            continue
    return None


def note_for(message: Message[Any], key_kind: KeyKind, kind: bytes) -> bytes | None:
    """Return what the claim of a message keeps of it. `kind`: that of a note of its body."""
    if key_kind is KeyKind.DEFAULT:
        body = message.delivery.body
        return next(plain_notes(message.plain_hashes, kind), None) if is_opaque(body) else note_of(body, kind)
    return queue_note(message.declared_queue, message.reader) if key_kind is KeyKind.OWN else None
