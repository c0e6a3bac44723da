"""The rule by which `once` tells whether two messages with one key are the same.

The manual has the same table, in `docs/patterns/failures.md`.
"""

from collections.abc import Iterator
from enum import Enum, auto
from hashlib import sha256

import msgspec

from acemq.core import headers as h
from acemq.core.claims.claim_fingerprints import BODY, HASH_BYTES, PlainHashes, is_conflict, kind_of, plain_notes
from acemq.core.envelope import Envelope, replayed_at, to_millis
from acemq.core.headers import Headers
from acemq.core.marks import without_marks
from acemq.core.routes import is_result_of_step


class Later(Enum):
    """What a message is, compared with an earlier one that has its key."""

    COPY = auto()
    """The same send, which a relay, a scheduler or the broker has delivered again."""
    REPEAT = auto()
    """A new send with the same id and body. After a failure, the order of the keys in JSON does not count."""
    NEW_REQUEST = auto()
    """A send with another id or another body."""
    REPLAY = auto()
    """A message that has come back from a dead-letter queue since."""


class Ending(Enum):
    """How the earlier message has ended."""

    SUCCESS = auto()
    DECISION = auto()
    """It was rejected, parked or skipped."""
    LAST_ATTEMPT = auto()
    """It has run out of attempts, which decides nothing about its work."""


class Action(Enum):
    """What `once` does with the later message."""

    SKIP = auto()
    PARK = auto()
    """It may be a repeat or other work, which only a person can tell."""
    REFUSE = auto()
    RUN = auto()


# fmt: off
_COLUMNS =             (Ending.SUCCESS,         Ending.DECISION, Ending.LAST_ATTEMPT)
_ROWS = {
    Later.COPY:        (Action.SKIP,            Action.REFUSE,   Action.REFUSE),
    Later.REPEAT:      (Action.SKIP,            Action.REFUSE,   Action.RUN),
    Later.NEW_REQUEST: (Action.PARK,            Action.RUN,      Action.RUN),
    Later.REPLAY:      (Action.SKIP,            Action.RUN,      Action.RUN),
}
# fmt: on


def action_for(later: Later, *, after: Ending) -> Action:
    return _ROWS[later][_COLUMNS.index(after)]


class Claimant(msgspec.Struct, frozen=True):
    """The message for which `once` claims a key."""

    queue: str
    id: str
    """Empty if its sender has given it none."""
    body: bytes
    headers: Headers
    note: bytes | None
    """What its claim keeps of it. `None`: each later message with its key is a duplicate."""
    plain_hashes: PlainHashes | None = None
    """Only a message of a consumer with encryption or claim checks has them."""


class Send(msgspec.Struct, frozen=True):
    """What tells a message from others with its key. Queue, id and body are hashed."""

    returns: int
    queue: str
    id: str
    body: str
    first_seen: int
    """Milliseconds of the epoch, or 0 if the message does not say."""
    replayed_at: int
    """Seconds of the epoch, or 0 before the first replay."""
    content: str
    """A hash that JSON bodies share if only the order of their keys differs. Empty if it is not known.

    Of an opaque body, it is the hash of the plain bytes.
    """

    @staticmethod
    def of(claimant: Claimant) -> Send:
        # A retry writes the time as the envelope has it, which for a delayed message is not that of the header.
        envelope = Envelope.from_headers(claimant.headers, routing_key="", message_id=None)
        replayed = replayed_at(claimant.headers)
        return Send(
            returns=h.return_count(claimant.headers),
            queue=_short_hash(claimant.queue.encode(errors="surrogatepass")),
            id=_short_hash(claimant.id.encode(errors="surrogatepass")) if claimant.id else "",
            body=_short_hash(without_marks(claimant.body)),
            first_seen=to_millis(envelope.first_seen) if envelope.age_known else 0,
            replayed_at=0 if replayed is None else int(replayed.timestamp()),
            content=next(_content_hashes(claimant), ""),
        )


def compare(claimant: Claimant, earlier: Send, *, copies_may_vary: bool) -> Later:
    """Compare a message with one that has failed. What a message does not say counts as equal.

    `copies_may_vary`: whether a copy of this message can have another body.
    """
    later = Send.of(claimant)
    # The duplicate of a dead letter has a lower count than its original, if that was replayed and has failed again.
    if later.returns > earlier.returns or later.replayed_at > earlier.replayed_at:
        return Later.REPLAY
    # With `key=`, the consumer of a dead-letter queue may have the same key.
    if later.queue != earlier.queue or _differ(later.id, earlier.id):
        return Later.NEW_REQUEST
    is_new_send = _differ(later.first_seen, earlier.first_seen)
    if later.body == earlier.body:
        return Later.REPEAT if is_new_send else Later.COPY
    is_same_envelope = bool(later.id and earlier.id) and not is_new_send
    if copies_may_vary and is_same_envelope:
        return Later.COPY
    # Other bytes show that it is a new send, even if it does not say when it was made.
    return Later.REPEAT if earlier.content in _content_hashes(claimant) else Later.NEW_REQUEST


def _differ(one: object, other: object) -> bool:
    return bool(one and other) and one != other


_decode_json = msgspec.json.Decoder(float_hook=msgspec.Raw).decode
"""Keeps the digits of a fraction, since two amounts may give the same `float`."""


def _sorted_json(body: bytes) -> bytes | None:
    """The items of a list keep their order, because a correction may swap two of them."""
    try:
        return msgspec.json.encode(_decode_json(body), order="sorted")
    except ValueError, RecursionError:
        return None


def is_same_content(one: bytes, other: bytes) -> bool:
    """Whether two bodies are equal, or are JSON that differs only in its spacing and the order of its keys."""
    return one == other or ((content := _sorted_json(one)) is not None and content == _sorted_json(other))


def _content_hashes(claimant: Claimant) -> Iterator[str]:
    if (content := _sorted_json(claimant.body)) is not None:
        yield _short_hash(content)[:16]
    elif claimant.plain_hashes is not None:
        yield from (each[:HASH_BYTES].hex() for each in claimant.plain_hashes())


def _short_hash(data: bytes) -> str:
    return sha256(data).hexdigest()[:32]


def action_after_success(claimant: Claimant, note: bytes | None) -> Action:
    """`note`: that of the handled message. Copies, repeats and replays have the same action, so they count as one."""
    return action_for(Later.NEW_REQUEST if _is_other_work(claimant, note) else Later.COPY, after=Ending.SUCCESS)


def _is_other_work(claimant: Claimant, note: bytes | None) -> bool:
    if note is None or not is_conflict(claimant.note, note, is_confirmed=True):
        return False
    if kind_of(note) != BODY:
        return True
    return not is_result_of_step(claimant.headers) and note not in plain_notes(claimant.plain_hashes, BODY)


class OnceRefusal(msgspec.Struct, frozen=True):
    """How a message has failed for good."""

    how: str
    """In the words of `FailureInfo.how`."""
    ending: Ending
    faults: tuple[str, ...]
    """The `FailureInfo.faults` of its dead letter."""
    is_skip: bool = False
    """Whether an operator has given the message up. Only its notice says so; the stored refusal does not."""
