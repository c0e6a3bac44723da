"""Encodes and decodes the few AMQP frames that travel with every message. aiormq handles all others.

A frame: type (1 method, 2 content header, 3 body), channel, size, payload, 0xCE.
"""

from collections.abc import Callable
from datetime import timedelta
from functools import lru_cache
from struct import Struct

import msgspec

from acemq.core.headers import ID, NONE, Headers
from acemq.core.security import redact_user
from acemq.core.transport import AmqpProperties, MessageTooLarge, Outgoing, TransportError, Unroutable
from acemq.errors import AcemqError, CapabilityError

from . import field_table

METHOD = 1
HEADER = 2
BODY = 3
HEARTBEAT = 8
FRAME_END = b"\xce"
FRAME_END_BYTE = 0xCE
HEARTBEAT_FRAME = b"\x08\x00\x00\x00\x00\x00\x00\xce"

# Methods, as class id and method id in one number.
CONNECTION_CLOSE = 10 << 16 | 50
CONNECTION_BLOCKED = 10 << 16 | 60
CONNECTION_UNBLOCKED = 10 << 16 | 61
CHANNEL_CLOSE = 20 << 16 | 40
CHANNEL_CLOSE_OK = 20 << 16 | 41
BASIC_CANCEL = 60 << 16 | 30
BASIC_PUBLISH = 60 << 16 | 40
BASIC_RETURN = 60 << 16 | 50
BASIC_DELIVER = 60 << 16 | 60
BASIC_GET = 60 << 16 | 70
BASIC_GET_OK = 60 << 16 | 71
BASIC_GET_EMPTY = 60 << 16 | 72
BASIC_ACK = 60 << 16 | 80
BASIC_NACK = 60 << 16 | 120

METHODS_WITH_CONTENT = frozenset((BASIC_RETURN, BASIC_DELIVER, BASIC_GET_OK))
"""Methods that a broker sends with a content header and a body."""

_CONTENT_HEADER_BYTES = 14
MAX_MESSAGE_BYTES = 16 * 1024 * 1024
"""Largest message, properties included. AMQP does not report the broker's limit; this is the default of RabbitMQ 4."""
MAX_RECEIVED_BODY_BYTES = 512 * 1024 * 1024
"""The largest body that RabbitMQ can be configured to carry. Messages of other clients must not stop a consumer."""
MAX_SHORT_STRING_BYTES = 255
"""Longest name, routing key, content type or message id."""
MAX_EXPIRY = timedelta(milliseconds=2**32 - 1)
"""Longest lifetime of a message. RabbitMQ closes the channel for a longer one."""


class MalformedFrameError(Exception):
    """The received bytes are not AMQP. The bytes after them cannot be trusted, so the connection is closed."""


# Typed here, because `unpack_from` only promises a tuple.
head_at: Callable[[bytes, int], tuple[int, int, int]] = Struct(">BHI").unpack_from
content_head_at: Callable[[bytes, int], tuple[int, int, int, int]] = Struct(">BHI4xQ").unpack_from
"""Type, channel and size of a content header, and the size of its body."""
end_and_head_at: Callable[[bytes, int], tuple[int, int, int, int]] = Struct(">BBHI").unpack_from
"""Last byte of a frame, and type, channel and size of the next."""
u16_at: Callable[[bytes, int], tuple[int]] = Struct(">H").unpack_from
u32_at: Callable[[bytes, int], tuple[int]] = Struct(">I").unpack_from
u64_at: Callable[[bytes, int], tuple[int]] = Struct(">Q").unpack_from

_pack_frame_head = Struct(">BHI").pack
_pack_settlement = Struct(">BHIIQBB").pack
_pack_content_header = Struct(">BHIHHQH").pack
_FRAME_OVERHEAD_BYTES = 8
"""Bytes of a frame without its payload."""
_MILLISECOND = timedelta(milliseconds=1)


# Writing


def ack(channel: int, tag: int, multiple: bool = False) -> bytes:
    return _pack_settlement(METHOD, channel, 13, BASIC_ACK, tag, multiple, FRAME_END_BYTE)


def nack(channel: int, tag: int, multiple: bool = False) -> bytes:
    """Requeue one message, or all up to this one."""
    return _pack_settlement(METHOD, channel, 13, BASIC_NACK, tag, 3 if multiple else 2, FRAME_END_BYTE)


def reject(channel: int, tag: int) -> bytes:
    """Let the queue dead-letter a message. A queue without a dead-letter exchange drops it."""
    return _pack_settlement(METHOD, channel, 13, BASIC_NACK, tag, 0, FRAME_END_BYTE)


def cancel(channel: int, consumer: str) -> bytes:
    """Cancel a consumer without asking for an answer."""
    return _method(channel, BASIC_CANCEL, _short_string(consumer), b"\x01")


def get(channel: int, queue: str) -> bytes:
    return _method(channel, BASIC_GET, b"\0\0", _short_string(queue), b"\0")


def _method(channel: int, method: int, *arguments: bytes) -> bytes:
    payload = method.to_bytes(4, "big") + b"".join(arguments)
    return _pack_frame_head(METHOD, channel, len(payload)) + payload + FRAME_END


@lru_cache(4096)
def _short_string(text: str) -> bytes:
    raw = text.encode()
    return bytes((len(raw),)) + raw


@lru_cache(4096)
def _publish_method(channel: int, exchange: str, routing_key: str, mandatory: bool) -> bytes:
    size = len(routing_key.encode())
    if size > MAX_SHORT_STRING_BYTES:
        raise TransportError(
            f"routing key {routing_key[:40]!r}… has {size} bytes; AMQP allows {MAX_SHORT_STRING_BYTES}"
        )
    return _method(
        channel, BASIC_PUBLISH, b"\0\0", _short_string(exchange), _short_string(routing_key), bytes((mandatory,))
    )


def size_of(message: Outgoing, frame_max: int | None) -> int:
    """Return the bytes that count towards `MAX_MESSAGE_BYTES`. `frame_max` is `None` without a connection."""
    payload = _CONTENT_HEADER_BYTES + len(_properties(message)[1])
    if frame_max is not None and payload > frame_max - _FRAME_OVERHEAD_BYTES:
        raise _headers_too_large(payload, frame_max - _FRAME_OVERHEAD_BYTES)
    return payload + len(message.body)


def _headers_too_large(size: int, room: int) -> MessageTooLarge:
    text = f"headers and properties have {size} bytes; they must fit one frame of {room}"
    return MessageTooLarge(text, size=size, limit=room)


class PublishFrames:
    """Encodes messages as frames for one channel."""

    def __init__(self, channel: int, frame_max: int) -> None:
        self._channel = channel
        self._room = frame_max - _FRAME_OVERHEAD_BYTES

    def append_to(self, out: list[bytes], message: Outgoing) -> int:
        """Append all frames of a message and return their size in bytes.

        Raises `TransportError` or `CapabilityError`, and appends nothing, if the message cannot be sent. The error
        becomes that of the result.
        """
        channel = self._channel
        body = message.body
        room = self._room
        if message.delay:
            raise CapabilityError("rabbitmq", "delayed publishing", "delay")
        try:
            method = _publish_method(channel, message.exchange, message.routing_key, message.mandatory)
            flags, properties = _properties(message)
        except UnicodeEncodeError as error:
            raise TransportError(f"half of a surrogate pair in {error.object!r}, which no UTF-8 can carry") from None
        size = len(body)
        payload = _CONTENT_HEADER_BYTES + len(properties)
        if payload > room:
            raise _headers_too_large(payload, room)
        limit = MAX_RECEIVED_BODY_BYTES if message.is_copy else MAX_MESSAGE_BYTES
        if size + payload > limit:
            raise MessageTooLarge(
                f"the message has {size + payload} bytes with its headers; at most {limit} are sent",
                size=size + payload,
                limit=limit,
            )
        head = _pack_content_header(HEADER, channel, payload, 60, 0, size, flags)
        if size <= room:
            if size:
                out += (method, head, properties, FRAME_END, _pack_frame_head(BODY, channel, size), body, FRAME_END)
            else:
                out += (method, head, properties, FRAME_END)
            return len(method) + payload + size + 2 * _FRAME_OVERHEAD_BYTES
        out += (method, head, properties, FRAME_END)
        for at in range(0, size, room):
            part = body[at : at + room]
            out += (_pack_frame_head(BODY, channel, len(part)), part, FRAME_END)
        return len(method) + payload + size + (size // room + 2) * _FRAME_OVERHEAD_BYTES


def _properties(message: Outgoing) -> tuple[int, bytes]:
    """Flags and values of the properties: those of fixtures/wire/CONTRACT.md section 1 and no others, in AMQP's
    order."""
    flags = 0
    out: list[bytes] = []
    amqp = message.amqp
    if message.content_type:
        flags |= 0x8000
        out.append(_short_property("content type", message.content_type))
    if amqp is not None and amqp.content_encoding is not None:
        flags |= 0x4000
        out.append(_short_property("content encoding", amqp.content_encoding))
    if message.headers:
        flags |= 0x2000
        out.append(field_table.encode(message.headers))
    flags |= 0x1000
    out.append(b"\x02" if message.persistent else b"\x01")
    if message.priority is not None:
        flags |= 0x0800
        out.append(_priority(message.priority))
    if amqp is not None and amqp.correlation_id is not None:
        flags |= 0x0400
        # Correlation ids are not cached, because each is used once.
        raw = amqp.correlation_id.encode()
        if len(raw) > MAX_SHORT_STRING_BYTES:
            raise _too_long("correlation id", amqp.correlation_id)
        out.append(bytes((len(raw),)) + raw)
    if message.reply_to:
        flags |= 0x0200
        out.append(_short_property("reply_to", message.reply_to))
    if message.expires_in is not None:
        flags |= 0x0100
        out.append(_expiration(message.expires_in))
    if message.message_id:
        raw = message.message_id.encode()
        if len(raw) <= MAX_SHORT_STRING_BYTES:
            flags |= 0x0080
            out.append(bytes((len(raw),)))
            out.append(raw)
        elif not message.is_copy and ID not in message.headers:  # that header has no limit
            raise _too_long("message id", message.message_id)
    if amqp is not None:
        if amqp.timestamp is not None:
            flags |= 0x0040
            out.append(amqp.timestamp.to_bytes(8, "big"))
        if amqp.type is not None:
            flags |= 0x0020
            out.append(_short_property("type", amqp.type))
        if amqp.app_id is not None:
            flags |= 0x0008
            out.append(_short_property("app id", amqp.app_id))
    return flags, b"".join(out)


@lru_cache(1024)
def _short_property(what: str, text: str) -> bytes:
    if len(text.encode()) > MAX_SHORT_STRING_BYTES:
        raise _too_long(what, text)
    return _short_string(text)


def _too_long(what: str, text: str) -> TransportError:
    return TransportError(f"{what} {text[:40]!r}… is longer than {MAX_SHORT_STRING_BYTES} bytes")


def _priority(priority: int) -> bytes:
    if not 0 <= priority <= 255:
        raise CapabilityError("rabbitmq", "priorities beyond 0 to 255", f"priority={priority}")
    return bytes((priority,))


def _expiration(expires_in: timedelta) -> bytes:
    if expires_in > MAX_EXPIRY:
        raise CapabilityError("rabbitmq", f"an expiry of more than {MAX_EXPIRY}", f"expires_in={expires_in}")
    millis = max(0, -(-expires_in // _MILLISECOND))  # rounded up: a message must not expire early
    return _short_string(str(millis))


ENCODING_ERRORS: tuple[type[AcemqError], ...] = (TransportError, CapabilityError)
"""Errors that `PublishFrames.append_to` may raise."""


# Reading


class MessageProperties(msgspec.Struct, frozen=True):
    """Properties of a delivery, without the reserved one and `user_id`, which only that user may publish."""

    content_type: str | None
    headers: Headers
    priority: int | None
    reply_to: str | None
    expiration: str | None
    message_id: str | None
    amqp: AmqpProperties | None


NO_PROPERTIES = MessageProperties(None, NONE, None, None, None, None, None)
_USUAL_FLAGS = 0xB080
"""Content type, headers, delivery mode and message id: what acemq sends without options."""


def read_properties(raw: bytes) -> MessageProperties:
    """Decode the properties of a content header, from the flags on. Raises `IndexError` or `struct.error` for malformed
    ones."""
    (flags,) = u16_at(raw, 0)
    if flags == _USUAL_FLAGS:
        type_end = 3 + raw[2]
        table_end = type_end + 4 + u32_at(raw, type_end)[0]
        usual_id = raw[table_end + 2 :]
        if len(usual_id) == raw[table_end + 1] and usual_id.isascii():
            table = field_table.read_headers(raw[type_end + 4 : table_end])
            return MessageProperties(cached_text(raw[3:type_end]), table, None, None, None, usual_id.decode(), None)
    if not flags & 0xEFE8:
        return NO_PROPERTIES
    at = 2
    content_type = reply_to = expiration = message_id = encoding = correlation_id = None
    headers: Headers = NONE
    priority = None
    if flags & 0x8000:
        end = at + 1 + raw[at]
        content_type = cached_text(raw[at + 1 : end])
        at = end
    if flags & 0x4000:
        end = at + 1 + raw[at]
        encoding = cached_text(raw[at + 1 : end])
        at = end
    if flags & 0x2000:
        end = at + 4 + u32_at(raw, at)[0]
        headers = field_table.read_headers(raw[at + 4 : end])
        at = end
    if flags & 0x1000:  # delivery mode
        at += 1
    if flags & 0x0800:
        priority = raw[at]
        at += 1
    if flags & 0x0400:
        end = at + 1 + raw[at]
        correlation_id = field_table.read_text(raw[at + 1 : end])
        at = end
    if flags & 0x0200:
        end = at + 1 + raw[at]
        reply_to = cached_text(raw[at + 1 : end])
        at = end
    if flags & 0x0100:
        end = at + 1 + raw[at]
        expiration = cached_text(raw[at + 1 : end])
        at = end
    if flags & 0x0080:
        end = at + 1 + raw[at]
        message_id = raw[at + 1 : end].decode(errors="backslashreplace")  # different ids must stay different
        at = end
    others = None
    if flags & 0x4468:
        others, at = _read_rare_properties(raw, at, flags, encoding, correlation_id)
    if at > len(raw):
        raise IndexError
    return MessageProperties(content_type, headers, priority, reply_to, expiration, message_id, others)


def _read_rare_properties(
    raw: bytes, at: int, flags: int, encoding: str | None, correlation_id: str | None
) -> tuple[AmqpProperties, int]:
    """Decode properties that only other clients write. Also returns the position after them."""
    timestamp = kind = app_id = None
    if flags & 0x0040:
        timestamp = u64_at(raw, at)[0]
        at = at + 8
    if flags & 0x0020:
        kind = cached_text(raw[at + 1 : at + 1 + raw[at]])
        at = at + 1 + raw[at]
    if flags & 0x0010:  # user id
        at += 1 + raw[at]
    if flags & 0x0008:
        app_id = cached_text(raw[at + 1 : at + 1 + raw[at]])
        at = at + 1 + raw[at]
    found = AmqpProperties(
        content_encoding=encoding, correlation_id=correlation_id, timestamp=timestamp, type=kind, app_id=app_id
    )
    return found, at


cached_text = field_table.cached_text


@lru_cache(4096)
def read_route(raw: bytes) -> tuple[str, str]:
    """Decode exchange and routing key: two short strings and nothing after them."""
    middle = 1 + raw[0]
    if middle + 1 + raw[middle] != len(raw):
        raise IndexError
    return cached_text(raw[1:middle]), cached_text(raw[middle + 1 : middle + 1 + raw[middle]])


def parse_expiration(expiration: str | None) -> timedelta | None:
    try:
        return None if expiration is None else int(expiration) * _MILLISECOND
    except ValueError, OverflowError:
        return None


def read_close(arguments: bytes) -> tuple[int, str]:
    """Code and text of Connection.Close and Channel.Close."""
    return u16_at(arguments, 0)[0], redact_user(read_short_string(arguments, 2))


def read_return(arguments: bytes) -> tuple[Unroutable, tuple[str, str]]:
    """Error and route (exchange, routing key) of Basic.Return."""
    code, text = read_close(arguments)
    exchange, routing_key = read_route(arguments[3 + arguments[2] :])
    if not exchange:
        where = f"queue {routing_key!r}"
    else:
        where = f"exchange {exchange!r} with key {routing_key!r}"
    return Unroutable(f"{code} {text}: no queue gets messages for {where}", code=code), (exchange, routing_key)


def read_short_string(data: bytes, at: int) -> str:
    return data[at + 1 : at + 1 + data[at]].decode(errors="replace")
