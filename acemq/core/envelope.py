"""The envelope: id, type, correlation, attempt and other data that travel beside a body, as headers.

The headers are those of `fixtures/wire/CONTRACT.md`, section 1.
"""

import os
from collections.abc import Container, Iterable, Mapping
from datetime import UTC, datetime, timedelta
from typing import Any, TypedDict, Unpack

import msgspec
from msgspec.structs import force_setattr, replace

from acemq.core import headers as h
from acemq.core.headers import Headers, HeaderValue
from acemq.core.topology import check_key
from acemq.core.transport import Delivery
from acemq.errors import ConfigurationError

ERROR_LIMIT = 1_000
"""Longest error text in a header, in characters. Longer ones are cut."""

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)


class EnvelopeFields(TypedDict, total=False):
    id: str
    version: int
    correlation_id: str
    causation_id: str | None
    attempt: int
    first_seen: datetime
    age_known: bool
    origin: str | None
    error: str | None
    claim: str | None
    route: str | None
    route_position: int
    route_id: str | None
    headers: Mapping[str, HeaderValue]


class EnvelopeChanges(EnvelopeFields, total=False):
    type: str
    carried: h.ReadOnly


class Envelope(msgspec.Struct, frozen=True, kw_only=True):
    """Data that travels beside a body. Frozen.

    `first_seen` is aware, in UTC and has whole milliseconds. `headers` are those of the application, read-only.
    """

    id: str
    type: str
    version: int = 1
    correlation_id: str
    causation_id: str | None = None
    attempt: int = 1
    first_seen: datetime
    age_known: bool = True
    origin: str | None = None
    error: str | None = None
    claim: str | None = None
    route: str | None = None
    route_position: int = 0
    route_id: str | None = None
    headers: Mapping[str, HeaderValue] = msgspec.field(default_factory=lambda: h.NONE)
    carried: Mapping[str, HeaderValue] = msgspec.field(default_factory=lambda: h.NONE)
    """Reserved headers that arrived and have no field here, such as those of a newer library. They are passed on."""

    def __post_init__(self) -> None:
        if self.first_seen.utcoffset() is None:
            raise ConfigurationError(f"first_seen={self.first_seen.isoformat()} is naive; give it a time zone")
        if self.version < 1 or self.attempt < 1:
            raise ConfigurationError(f"version={self.version} and attempt={self.attempt} must be 1 or more")
        if self.first_seen.tzinfo is not UTC or self.first_seen.microsecond % 1000:
            force_setattr(self, "first_seen", from_millis(to_millis(self.first_seen)))
        if not isinstance(self.headers, h.ReadOnly):
            force_setattr(self, "headers", h.check_application(self.headers))

    @classmethod
    def of(cls, type: str, *, now: datetime | None = None, **fields: Unpack[EnvelopeFields]) -> Envelope:
        """Create an envelope for a first attempt. Defaults: a new id, the same correlation id, first seen `now`."""
        _check_fields({"type": type, **fields})
        fields.setdefault("correlation_id", fields.setdefault("id", new_id()))
        fields.setdefault("first_seen", from_millis(to_millis(now or datetime.now(UTC))))
        return cls(type=type, **fields)

    def replace(self, **fields: Unpack[EnvelopeChanges]) -> Envelope:
        _check_fields(fields)
        return replace(self, **fields)

    def age(self, now: datetime) -> timedelta | None:
        """Time since the message was first due, also after a replay. Never negative. `None` if that is not known."""
        return max(now - self.first_seen, timedelta()) if self.age_known else None

    def to_headers(self) -> dict[str, HeaderValue]:
        """Return all headers of the message, including those of the application."""
        return write(
            id=self.id,
            type=self.type,
            version=self.version,
            correlation_id=self.correlation_id,
            causation_id=self.causation_id,
            attempt=self.attempt,
            first_seen_ms=to_millis(self.first_seen),
            origin=self.origin,
            error=self.error,
            claim=self.claim,
            route=self.route,
            route_position=self.route_position,
            route_id=self.route_id,
            headers={**self.headers, **self.carried} if self.carried else self.headers,
        )

    @classmethod
    def from_headers(
        cls, headers: Headers | None, *, routing_key: str, message_id: str | None, now: datetime | None = None
    ) -> Envelope:
        """Read the headers of a message that arrived. An invalid header reads as its default and raises nothing.

        `now` counts as the time of the first publish if the headers have none. Default: the system's clock.
        """
        headers = headers or h.NONE
        get = headers.get
        identity = message_id_in(headers, message_id) or new_id()
        seen = first_seen_in(headers)
        return cls(
            id=identity,
            type=type_in(headers, routing_key),
            version=max(h.integer(get(h.VERSION)) or 1, 1),
            correlation_id=correlation_id_in(headers) or identity,
            causation_id=h.text(get(h.CAUSATION)),
            attempt=attempt_in(headers),
            first_seen=from_millis(seen or to_millis(now or datetime.now(UTC))),
            age_known=seen is not None,
            origin=h.text(get(h.ORIGIN)),
            error=h.text(get(h.ERROR)),
            claim=h.text(get(h.CLAIM)),
            route=h.text(get(h.ROUTE)),
            route_position=max(h.integer(get(h.ROUTE_POSITION)) or 0, 0),
            route_id=h.text(get(h.ROUTE_ID)),
            headers=h.application(headers),
            carried=h.carried(headers),
        )


def _check_fields(given: Mapping[str, Any]) -> None:
    """Check fields that a program sets. Ids and types that arrived may be longer, and can be passed on unchanged."""
    for name in ("id", "type"):
        if name in given:
            check_key(name, given[name])
    for name in ("version", "attempt", "route_position"):
        if name in given and type(given[name]) is not int:
            raise ConfigurationError(f"{name}={given[name]!r} must be a whole number")
    if "first_seen" in given and not isinstance(given["first_seen"], datetime):
        raise ConfigurationError(f"first_seen={given['first_seen']!r} must be a datetime with a time zone")


def message_id_in(headers: Headers, message_id: str | None) -> str | None:
    """The id of a message that arrived. `None` if it has none; `Envelope.from_headers` then creates one."""
    found = headers.get(h.ID)
    return (found if type(found) is str else h.identity(found)) or message_id


def type_in(headers: Headers, routing_key: str) -> str:
    """The type of a message that arrived."""
    found = headers.get(h.TYPE)
    return (found if type(found) is str else h.text(found)) or routing_key


def correlation_id_in(headers: Headers) -> str | None:
    """The correlation id of a message that arrived. `None` or empty if it has none; its own id then counts."""
    found = headers.get(h.CORRELATION)
    return found if type(found) is str else h.text(found)


def attempt_in(headers: Headers) -> int:
    """The attempt of a message that arrived, from 1."""
    found = h.integer(headers.get(h.ATTEMPT))
    return found if found is not None and found > 1 else 1


def first_seen_in(headers: Headers) -> int | None:
    """The time at which a message that arrived was first due, in milliseconds of the epoch. `None` if it has none."""
    seen = h.integer(headers.get(h.FIRST_SEEN))
    if seen and h.DUE_AT in headers and attempt_in(headers) == 1:
        seen = max(seen, h.count(headers, h.DUE_AT))  # It was delayed for longer than its broker can.
    return seen if seen is not None and 0 < seen < MAX_EPOCH_MS else None


def replayed_at(headers: Headers) -> datetime | None:
    """Return the time of the last replay, if the headers have a valid one."""
    try:
        at = datetime.fromisoformat(h.text(headers.get(h.REPLAYED_AT)) or "")
        return at.replace(tzinfo=at.tzinfo or UTC).astimezone(UTC)
    except ValueError, OverflowError:
        return None


DEFAULT_TYPE = "message"
"""Type of a message that is published with an empty routing key, as to a fanout exchange."""

MAX_EPOCH_MS = 253_402_300_800_000  # the year 10000, beyond which no datetime reaches


def write(
    *,
    id: str,
    type: str,
    correlation_id: str,
    first_seen_ms: int,
    version: int = 1,
    attempt: int = 1,
    origin: str | None = None,
    causation_id: str | None = None,
    error: str | None = None,
    claim: str | None = None,
    route: str | None = None,
    route_position: int = 0,
    route_id: str | None = None,
    headers: Headers | None = None,
) -> dict[str, HeaderValue]:
    """Write the headers of an envelope. Empty values get no header."""
    out: dict[str, HeaderValue] = {
        h.ID: id,
        h.TYPE: type or DEFAULT_TYPE,
        h.VERSION: version,
        h.CORRELATION: correlation_id,
        h.ATTEMPT: attempt,
        h.FIRST_SEEN: first_seen_ms,
    }
    if origin:
        out[h.ORIGIN] = origin
    if causation_id:
        out[h.CAUSATION] = causation_id
    if error:
        out[h.ERROR] = error[:ERROR_LIMIT]
    if claim:
        out[h.CLAIM] = claim
    if route:
        out[h.ROUTE] = route
        out[h.ROUTE_POSITION] = route_position
        out[h.ROUTE_ID] = route_id or ""
    if headers:
        out.update(headers)
    return out


def to_millis(moment: datetime) -> int:
    return (moment - _EPOCH) // _MILLISECOND


def from_millis(millis: int) -> datetime:
    return _EPOCH + millis * _MILLISECOND


# A derived record is one that a stream processor on Kafka has made from another, whose headers it has passed on. It has
# an id of its own, as one input may have many outputs. It inherits the type, the version and the correlation id.


def inherited_id(headers: Headers) -> str | None:
    """Return the id of the message from which this one was derived. `None`: it is not a derived record."""
    return h.identity(headers[h.DERIVED_FROM]) if h.DERIVED_FROM in headers else None


def choose_types(arrivals: Iterable[Delivery], known: Container[str]) -> None:
    """Give each derived record its first routing key as its type, if the consumer has a class for that.

    Otherwise, a refund that was derived from a payment would be read as a payment, also in a copy or a notice.
    """
    for delivery in arrivals:
        headers = delivery.headers
        # Version 0.7 does not know the header, and passes it on to new messages, which have neither of the others.
        is_derived = h.DERIVED_AS in headers and (h.DERIVED_FROM in headers or h.NOTICE in headers)
        if is_derived and (name := h.text(headers[h.DERIVED_AS]) or "") in known:
            own = {**headers, h.TYPE: name, h.VERSION: 1}
            force_setattr(delivery, "headers", own)  # The transport knows a delivery by its identity.


# Message ids: random UUIDs of version 4, in lower case and with dashes

_IDS_AT_ONCE = 256
_DASHES = (8, 13, 18, 23)
_DIGITS = [at for at in range(36) if at not in _DASHES]
_VARIANT = bytes.maketrans(b"0123456789abcdef", b"89ab" * 4)

_ready_ids: list[str] = []


def new_id() -> str:
    try:
        return _ready_ids.pop()  # `pop` is atomic, so no two threads get the same id.
    except IndexError:
        _ready_ids.extend(_make_ids())
        return new_id()


def _make_ids() -> list[str]:
    # One read of the system's randomness for all, and one assignment for each column of digits: five times as fast as
    # uuid4(), and as random.
    digits = os.urandom(16 * _IDS_AT_ONCE).hex().encode()
    text = bytearray(b"-" * 36 * _IDS_AT_ONCE)
    for number, at in enumerate(_DIGITS):
        text[at::36] = digits[number::32]
    text[14::36] = b"4" * _IDS_AT_ONCE
    text[19::36] = text[19::36].translate(_VARIANT)
    return [text[at : at + 36].decode() for at in range(0, len(text), 36)]


# A forked child would hand out the ids its parent is about to hand out.
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_ready_ids.clear)
