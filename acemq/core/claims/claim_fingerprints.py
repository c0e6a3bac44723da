"""The note that a claim keeps of its message, to tell a duplicate from other work under the same key.

A note is stored in the place of a program's fingerprint. It has a prefix, which names its kind, and a short hash.
"""

from collections.abc import Callable, Iterator
from enum import Enum, auto
from functools import lru_cache
from hashlib import sha256

from acemq.core.claims.replay_marks import OTHER_BODY, OTHER_QUEUE, Doubt
from acemq.core.marks import without_marks

BODY = b"\xacmq\x01"
"""The kind that `once` writes under the default key."""
LEASED_BODY = b"\xacmq\x02"
"""The same for `idempotency=`. Version 0.7 takes a row of the first kind for handled, even during its lease."""
QUEUE = b"\xacmq\x03"
"""The kind under a program's own key, whose purpose is to match different bodies."""

_KINDS = (BODY, LEASED_BODY, QUEUE)
_KIND_BYTES = len(BODY)
HASH_BYTES = 8

type PlainHashes = Callable[[], Iterator[bytes]]
"""Yields the hashes of a body without its encryption and claim check, or none if that is not known.

The first is the one to store. The others are those that a process with another codec or current key has stored.
"""


class KeyKind(Enum):
    """Which messages a key is meant to match."""

    DEFAULT = auto()
    """Messages are the same if they have one queue, one id and one body."""
    OWN = auto()
    """Any messages of one queue."""
    SHARED = auto()
    """Any messages."""


def body_hash(body: bytes) -> bytes:
    return sha256(without_marks(body)).digest()


def note_of(body: bytes, kind: bytes = BODY) -> bytes:
    return kind + body_hash(body)[:HASH_BYTES]


def plain_notes(hashes: PlainHashes | None, kind: bytes) -> Iterator[bytes]:
    return iter(()) if hashes is None else (kind + each[:HASH_BYTES] for each in hashes())


@lru_cache(1_024)
def queue_note(queue: str, reader: str) -> bytes:
    return QUEUE + sha256(f"{queue}\0{reader}".encode(errors="surrogatepass")).digest()[:HASH_BYTES]


def is_note(fingerprint: bytes) -> bool:
    return fingerprint.startswith(_KINDS)


def kind_of(note: bytes) -> bytes:
    return note[:_KIND_BYTES]


def is_of_same_body(known: bytes, note: bytes, hashes: PlainHashes | None) -> bool:
    """Whether a stored fingerprint is a note of the body that has this note. `once` or a lease may have written it."""
    kind = kind_of(known)
    if kind not in (BODY, LEASED_BODY):
        return False
    return known == kind + note[_KIND_BYTES:] or known in plain_notes(hashes, kind)


def is_conflict(given: bytes | None, known: bytes | None, *, is_confirmed: bool) -> bool:
    """Whether a claim with one fingerprint must be refused, because its key has another.

    A note counts only against one of its kind, and only after a success: the message that has the lease may yet fail.
    """
    if given is None or known is None or given == known:
        return False
    if is_note(given) or is_note(known):
        return is_confirmed and kind_of(given) == kind_of(known)
    return True


def doubt_about(note: bytes) -> Doubt:
    """Return the mark of a message whose note conflicts with that of the handled one."""
    return Doubt(OTHER_QUEUE) if kind_of(note) == QUEUE else Doubt(OTHER_BODY, note[_KIND_BYTES:].hex())
