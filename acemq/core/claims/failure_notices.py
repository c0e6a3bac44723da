"""The notice of a failure: a new message with the body of the dead letter, and with its failure in one header.

The headers of a dead letter would not do. A retry of the notice removes them, and its own failure replaces them.

That header holds only texts and whole numbers.
"""

import msgspec

from acemq.core import headers as h
from acemq.core.headers import Headers, HeaderValue
from acemq.core.optional_parts import PARTITION_KEY
from acemq.core.tombstones import RECORD_HEADER, is_tombstone

KEY = "key"
"""The ordering key of the failed message."""
SKIPPED = "skipped"
"""Is 1 if an operator has given the message up."""
_TOMBSTONE = "tombstone"
"""Is 1 if the failed record has a null value. The notice has an empty one, so that no reader sees a deletion."""

_OF_FAILURE = (h.ERROR, *h.FORENSICS)
_OF_ITS_WAY = (
    h.ROUTE,
    h.ROUTE_POSITION,
    h.ROUTE_ID,
    h.ROUTE_LAP,
    h.ROUTING_SLIP,
    h.REPLY_TO,
    h.KEY,
    h.KEY_HASH,
    h.KEY_IS_OWN,
    PARTITION_KEY,
    h.STREAM_OFFSET,
    h.DERIVED_FROM,
    RECORD_HEADER,
    h.REPLAYED_FROM,
    h.REPLAYED_AT,
    h.REPLAY_COUNT,
    h.REFUSALS,
    *h.LEGACY_REPLAY,
)
"""Headers about the way of the failed message, which the notice does not continue."""


def notice_headers(letter: Headers, id: str, *, key: str | None, is_skip: bool) -> dict[str, HeaderValue]:
    """Return the headers of the notice for a dead letter. Its new id keeps `once` from taking it for a duplicate."""
    left_out = {*_OF_FAILURE, *_OF_ITS_WAY}
    kept = {name: value for name, value in h.without_broker_headers(letter).items() if name not in left_out}
    failure = {name: letter[name] for name in _OF_FAILURE if name in letter}
    if key is not None:
        failure[KEY] = key
    if is_skip:
        failure[SKIPPED] = 1
    if stands_for_tombstone(letter):
        failure[_TOMBSTONE] = 1
    return kept | {
        h.ID: id,
        h.CAUSATION: letter[h.ID],
        h.ATTEMPT: 1,
        h.FIRST_SEEN: letter[h.FAILED_AT],
        h.NOTICE: msgspec.json.encode(failure).decode(),
    }


def noticed_failure(headers: Headers) -> Headers:
    """Return the headers of the failure that a notice tells of, and the fields above. Any other message has none."""
    try:
        return msgspec.json.decode(h.text(headers.get(h.NOTICE)) or "{}", type=dict[str, str | int])
    except msgspec.DecodeError:
        return h.NONE


def stands_for_tombstone(headers: Headers) -> bool:
    """Whether a message with an empty body is a tombstone, or the notice of one."""
    return is_tombstone(headers) or _TOMBSTONE in noticed_failure(headers)
