"""Translates between messages and records.

The value is the body, and a text header is its UTF-8. The numbers of the envelope are decimal text. Any other value is
JSON, and the header `x-acemq-json` lists the names of those. Each property of a message has a header of its own.

A stream processor copies the headers of a record to each record that it derives. So a checksum ties the envelope to the
key and the value for which it was written. Another record inherits only a part of it.
"""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import lru_cache
from itertools import islice, takewhile
from operator import methodcaller
from typing import Any, cast
from zlib import crc32

import msgspec
from confluent_kafka import Message
from msgspec.structs import replace

from acemq._util.murmur import murmur2
from acemq.core import headers as h
from acemq.core.envelope import message_id_in
from acemq.core.gaps import GAP_CONTENT_TYPE
from acemq.core.optional_parts import PARTITION_KEY
from acemq.core.tombstones import RECORD_HEADER
from acemq.core.transport import BadHeader, Delivery, MessageRefused, Outgoing
from acemq.errors import ConfigurationError

ROUTING_KEY = "x-acemq-routing-key"
_ORIGINAL_KEY = "x-acemq-record-key"
"""The key of a dead letter's message. The letter itself has a key that no other has."""
_IS_NULL = "x-acemq-record-null"
"""Marks the dead letter of a null value. If its own value were null, it would be a tombstone."""
_CONTENT_TYPE = "content-type"
_OWN_CONTENT_TYPE = "x-acemq-content-type"
"""Takes the place of `content-type` if the application has a header of that name."""
_MESSAGE_ID = "x-acemq-message-id"
_REPLY_TO = "x-acemq-reply-to"
_IN_JSON = "x-acemq-json"
_ODDITIES = RECORD_HEADER
"""Only a delivery has this header. With it, a copy keeps a null value, a binary key and repeated headers."""
_CHECKSUM = _ODDITIES
"""In a record, that name holds the checksum. Every consumer drops it, and so never carries it on to a new body."""
_INHERITED = (_IN_JSON, _OWN_CONTENT_TYPE, ROUTING_KEY, h.TYPE, h.VERSION, h.CORRELATION)
"""Reserved headers that still apply to a derived record."""

_NUMBERS = (h.VERSION, h.ATTEMPT, h.FIRST_SEEN)
_TEXTS = (h.ID, h.TYPE, h.CORRELATION, h.CAUSATION, h.ORIGIN, h.KEY_HASH)
_PLAIN_HEADERS = {(name, int) for name in _NUMBERS} | {(name, str) for name in _TEXTS}
_BYTES_OF_LENGTHS = 4
_MAX_SHOWN_KEY = 200
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_read_names = lru_cache(maxsize=64)(msgspec.json.Decoder(tuple[str, ...]).decode)

type RecordHeaders = list[tuple[str, str | bytes | None]]
type _Pairs = Sequence[tuple[str, bytes | None]]


class NewRecord(msgspec.Struct, gc=False):
    """A record on its way to the broker."""

    topic: str
    partition: int
    """With -1, the client chooses by the key, or else at random."""
    key: bytes | None
    value: bytes | None
    headers: RecordHeaders = []
    size: int = 0


class Origin(msgspec.Struct, frozen=True):
    """The facts that all deliveries from one partition share."""

    queue: str
    exchange: str
    routing_key: str
    """Applies to a record that has none."""
    id_prefix: str
    """With the offset, this is the id of a record that has none."""
    ordered_queue: str | None
    has_letters: bool


# Writing


def to_record(out: Outgoing, *, with_routing_key: bool) -> NewRecord:
    """Return a record without a destination. Raises `MessageRefused` if it cannot be stored unchanged."""
    record = NewRecord("", -1, None, out.body, [], len(out.body))
    key = out.headers.get(PARTITION_KEY, out.ordering_key)
    try:
        if isinstance(key, (str, bytes)):
            record.key = key.encode() if isinstance(key, str) else key
            record.size += len(record.key)
        if out.is_copy and _ODDITIES in out.headers:
            _restore_oddities(record, out.headers[_ODDITIES])
        _write_headers(record, out)
        if out.content_type is not None:
            _add(
                record, _OWN_CONTENT_TYPE if _CONTENT_TYPE in out.headers else _CONTENT_TYPE, out.content_type.encode()
            )
        if out.message_id != out.headers.get(h.ID):
            _add(record, _MESSAGE_ID, out.message_id.encode())
        if out.reply_to is not None:
            _add(record, _REPLY_TO, out.reply_to.encode())
        if with_routing_key:
            _add(record, ROUTING_KEY, out.routing_key.encode())
        record.headers.append((_CHECKSUM, _checksum(record.key, record.value)))
    except UnicodeEncodeError as error:
        raise MessageRefused(f"{error.object[:40]!r} holds half of a surrogate pair, which UTF-8 lacks") from None
    return record


def as_letter(record: NewRecord, own_key: str) -> NewRecord:
    """Make the record fit for a compacted topic."""
    # A tool that copies the letter back may keep its own key. With a checksum, the message would then lose its id.
    record.headers = [each for each in record.headers if each[0] != _CHECKSUM]
    if record.key is not None:
        _add(record, _ORIGINAL_KEY, record.key)
    if record.value is None:
        _add(record, _IS_NULL, b"true")
        record.value = b""
    record.key = own_key.encode()
    return record


def _write_headers(record: NewRecord, out: Outgoing) -> None:
    headers = out.headers
    # Most headers are those of the envelope. Written one by one, they would take a third of the time of a send.
    count, size = _plain_beginning(tuple(headers), tuple(map(type, headers.values())))
    texts = list(map(str, islice(headers.values(), count)))
    record.headers += zip(headers, texts, strict=False)
    record.size += size + len("".join(texts).encode())
    in_json: list[str] = []
    for name, value in islice(headers.items(), count, None):
        if name == h.KEY_IS_OWN and value is True:
            _add(record, name, b"true")
        elif name not in (PARTITION_KEY, _ODDITIES):
            _write_header(record, name, value, in_json, is_checked=out.is_copy)
    if in_json:
        _add(record, _IN_JSON, h.as_json(in_json))


@lru_cache(maxsize=256)
def _plain_beginning(names: tuple[str, ...], kinds: tuple[type, ...]) -> tuple[int, int]:
    """Return how many of the first headers need no check, and their size without the values."""
    plain = list(takewhile(_PLAIN_HEADERS.__contains__, zip(names, kinds, strict=True)))
    return len(plain), sum(len(name) + _BYTES_OF_LENGTHS for name, _ in plain)


def _write_header(record: NewRecord, name: str, value: h.HeaderValue, in_json: list[str], *, is_checked: bool) -> None:
    if "\0" in name:
        raise BadHeader(f"header name {name!r} holds a NUL, at which Kafka's client would cut it", name=name)
    if not is_checked:
        try:
            h.check(name, value)
        except ConfigurationError as error:
            raise BadHeader(str(error), name=name) from None
    if isinstance(value, str):
        _add(record, name, value.encode())
    elif value is None or (isinstance(value, bytes) and _text_or_bytes(value) is value):
        _add(record, name, value)
    else:
        in_json.append(name)
        _add(record, name, h.to_text({"v": value}, arrived=True).removeprefix('{"v":')[:-1].encode())


def _add(record: NewRecord, name: str, value: bytes | None) -> None:
    record.headers.append((name, value))
    record.size += len(name.encode()) + len(value or b"") + _BYTES_OF_LENGTHS


def _checksum(key: bytes | None, value: bytes | None) -> str:
    start = crc32(key, len(key)) if key else 0
    return f"{crc32(value or b'', start):08x}"


def _restore_oddities(record: NewRecord, oddities: Any) -> None:
    if oddities.get("is_null") and not record.value:
        record.value = None
    record.key = oddities.get("key", record.key)
    for name, value in oddities.get("repeated", ()):
        _add(record, name, value)


# Reading

_headers_of = methodcaller("headers")
"""For a name that is not UTF-8, the client sets an error, but returns a half-made list, whose use ends the process.

Python stops looking for such an error once it has optimized a plain call. In a call of this kind, it always looks.
"""


def routing_key_of(message: Message, default: str) -> str:
    for name, value in reversed(_pairs_of(message) or ()):
        if name == ROUTING_KEY and value is not None:
            return value.decode(errors="replace")
    return default


def headers_of(message: Message) -> h.Headers:
    return _read_headers(_pairs_of(message))[0]


def to_delivery(message: Message, origin: Origin, receipt: object, count: int, *, redelivered: bool) -> Delivery:
    pairs = _pairs_of(message)
    headers, checksum, fault = _read_headers(pairs)
    key = message.key()
    body = message.value()
    if origin.has_letters:
        key = dict(pairs or ()).get(_ORIGINAL_KEY)
        headers.pop(_ORIGINAL_KEY, None)
        body = None if headers.pop(_IS_NULL, None) else body
    is_derived = checksum is not None and checksum != _checksum(key, body)
    if is_derived:
        input_id = message_id_in(headers, _take_id(headers))
        headers, _, fault = _read_headers(_inherited(pairs or ()))
        if input_id is not None:
            headers[h.DERIVED_FROM] = input_id
    key_text = None if key is None else key.decode(errors="backslashreplace")
    if body is None:
        headers.setdefault(_ODDITIES, {})["is_null"] = True
    has_foreign_key = False
    if key is not None and key_text is not None:
        if not key.isascii() and key_text.encode() != key:
            headers.setdefault(_ODDITIES, {})["key"] = key
        if origin.ordered_queue is not None and not _names_key(headers, origin.ordered_queue):
            has_foreign_key = True
            _name_key(headers, origin.ordered_queue, key, key_text)
    named = headers.pop(ROUTING_KEY, None)
    routing_key = named if isinstance(named, str) else origin.routing_key
    if is_derived:
        headers[h.DERIVED_AS] = routing_key
    content_type = h.text(headers.pop(_OWN_CONTENT_TYPE, None) or headers.pop(_CONTENT_TYPE, None))
    if content_type == GAP_CONTENT_TYPE and origin.ordered_queue is not None:
        fault = (body or b"").decode(errors="replace")  # A replay must not bring a parked stand-in to a handler.
    delivery = Delivery(
        queue=origin.queue,
        body=body or b"",
        message_id=_take_id(headers) or f"{origin.id_prefix}{message.offset()}",
        content_type=content_type,
        reply_to=h.text(headers.pop(_REPLY_TO)) if _REPLY_TO in headers else None,
        headers=headers,
        exchange=origin.exchange,
        routing_key=routing_key,
        redelivered=redelivered,
        deliveries=count,
        enqueued_at=_time_of(message.timestamp()[1]),
        ordering_key=key_text,
        partition=origin.id_prefix,
        fault=fault,
        receipt=receipt,
    )
    # With a sixteenth keyword, Python would build a dict for the call above, which slows each record.
    return replace(delivery, has_foreign_key=True) if has_foreign_key else delivery


def _pairs_of(message: Message) -> _Pairs | None:
    """Return the headers. `None`: a name is not UTF-8, and so the client gives none of them."""
    try:
        return cast("list[tuple[str, bytes | None]]", _headers_of(message) or [])
    except UnicodeDecodeError, SystemError:
        message.set_headers([(_IN_JSON, None)])  # The client would keep its half-made list. This one is a fault, too.
        return None


def _inherited(pairs: _Pairs) -> _Pairs:
    return [(name, value) for name, value in pairs if not name.startswith(h.RESERVED) or name in _INHERITED]


def _read_headers(pairs: _Pairs | None) -> tuple[dict[str, Any], object, str | None]:
    """Return the headers, the checksum, and why some cannot be read. Of a repeated header, the last value counts."""
    if pairs is None:
        return {}, None, "the name of a header is not UTF-8"
    headers: dict[str, Any]
    try:
        headers = {name: None if value is None else value.decode() for name, value in pairs}
    except UnicodeDecodeError:
        headers = {name: None if value is None else _text_or_bytes(value) for name, value in pairs}
    has_repeats = len(headers) < len(pairs)
    fault = _read_json(headers) if _IN_JSON in headers else None
    for name in _NUMBERS:
        text = headers.get(name)
        if type(text) is str and len(text) < 19 and text.isascii() and text.isdigit():
            headers[name] = int(text)
    if headers.get(h.KEY_IS_OWN) == "true":
        headers[h.KEY_IS_OWN] = True
    checksum = headers.pop(_CHECKSUM, None)
    if has_repeats:
        last = {name: at for at, (name, _) in enumerate(pairs)}
        headers[_ODDITIES] = {"repeated": [pair for at, pair in enumerate(pairs) if at != last[pair[0]]]}
    return headers, checksum, fault


def _read_json(headers: dict[str, Any]) -> str | None:
    try:
        for name in _read_names(headers.pop(_IN_JSON)):
            if name in headers:  # A program that passes the record on may have dropped it.
                headers[name] = h.from_text(f'{{"v":{headers[name]}}}')["v"]
    except (ValueError, TypeError, msgspec.DecodeError) as error:
        return f"its headers cannot be read: {error}"
    return None


def _text_or_bytes(value: bytes) -> str | bytes:
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value


def _take_id(headers: dict[str, Any]) -> str | None:
    own = headers.pop(_MESSAGE_ID, None) or headers.get(h.ID)
    if own is None and headers.get("ce_id") and headers.get("ce_source"):
        return f"{headers['ce_source']}#{headers['ce_id']}"
    return h.identity(own)


def _names_key(headers: dict[str, Any], ordered_queue: str) -> bool:
    return h.KEY_IS_OWN in headers and str(headers.get(h.KEY_HASH)).startswith(f"{ordered_queue}:")


def _name_key(headers: dict[str, Any], ordered_queue: str, key: bytes, key_text: str) -> None:
    """Give the record of another program the headers by which an ordered queue tells keys apart."""
    headers[h.KEY_HASH] = f"{ordered_queue}:{murmur2(key)}"
    headers[h.KEY_IS_OWN] = True
    headers[h.KEY] = key_text[:_MAX_SHOWN_KEY]


@lru_cache(maxsize=16)
def _time_of(milliseconds: int) -> datetime | None:
    try:
        return _EPOCH + timedelta(milliseconds=milliseconds) if milliseconds > 0 else None
    except OverflowError:
        return None
