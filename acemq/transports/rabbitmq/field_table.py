"""Encodes and decodes AMQP field tables, which carry message headers.

pamqp is not used for them. It writes floats as 32 bits, refuses `bytes`, cuts long names silently and takes five times
as long.

Types written: `l` integer, `d` float, `S` text, `x` bytes, `t` bool, `T` datetime, `V` None, `A` list, `F` dict. Every
type that RabbitMQ knows is read.
"""

from collections.abc import Callable, Mapping
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import lru_cache
from math import isfinite
from struct import Struct
from struct import error as StructError
from typing import cast

from acemq.core import headers as h
from acemq.core.headers import Headers, HeaderValue, check
from acemq.core.transport import BadHeader
from acemq.errors import ConfigurationError

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MAX_TIMESTAMP_SECONDS = 253_402_300_799
"""Last second of the year 9999. Later timestamps, such as milliseconds by mistake, are read as integers."""

_MAX_NAME_BYTES = 255

_LENGTH = Struct(">I")
_TEXT = Struct(">cI")
_INTEGER = Struct(">cq")
_DOUBLE = Struct(">cd")
_TIMESTAMP = Struct(">cQ")
_DECIMAL = Struct(">cBi")
_length_at: Callable[[bytes, int], tuple[int]] = _LENGTH.unpack_from
_integer_at: Callable[[bytes, int], tuple[int]] = Struct(">q").unpack_from


class _OutOfRangeTimestamp(int):
    """An AMQP timestamp beyond the range of `datetime`. A copy of the message carries it unchanged."""


class _UndecodedValue(bytes):
    """A table or list that is nested too deep to decode, with its type. A copy of the message carries it unchanged."""


_MAX_DEPTH = 50
"""Deeper levels are not decoded: each costs stack space, which is limited."""


class NotUtf8(str):
    """A name or property that is not UTF-8. Invalid bytes are shown as `\ufffd`; a copy of the message carries the
    original."""

    __slots__ = ("raw",)
    raw: bytes

    def __new__(cls, raw: bytes) -> NotUtf8:
        made = super().__new__(cls, raw.decode(errors="replace"))
        made.raw = raw
        return made

    def encode(self, encoding: str = "utf-8", errors: str = "strict") -> bytes:
        return self.raw

    def __reduce__(self) -> tuple[type[NotUtf8], tuple[bytes]]:
        return NotUtf8, (self.raw,)

    # Two of them may have the same text, and caches must keep them apart.

    def __eq__(self, other: object) -> bool:
        return isinstance(other, NotUtf8) and self.raw == other.raw

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.raw)


# Writing


def encode(headers: Headers) -> bytes:
    """Encode a table with its length. `BadHeader` names the header that AMQP cannot carry."""
    entries = _encode_entries(headers)
    return _LENGTH.pack(len(entries)) + entries


def _encode_entries(table: Mapping[str, HeaderValue]) -> bytes:
    out: list[bytes] = []
    for name, value in table.items():
        try:
            if type(value) is str:
                if name in _CACHED_HEADERS and len(value) <= _MAX_CACHED_TEXT_LENGTH:
                    out.append(_encode_cached_text(name, value))
                else:
                    text = value.encode()
                    out.append(_encode_text_head(name, len(text)))
                    out.append(text)
            elif type(value) is int:
                if name in _CACHED_INTEGERS:
                    out.append(_encode_cached_integer(name, value))
                else:
                    out.append(_encode_name(name) + _INTEGER.pack(b"l", value))
            else:
                out.append(_encode_name(name) + _encode_value(value))
        except BadHeader:
            raise
        except Exception as error:
            raise _header_error(name, value, error) from None
    return b"".join(out)


_CACHED_HEADERS = frozenset({h.TYPE, h.ORIGIN, h.SCHEDULE_EXCHANGE, h.SCHEDULE_ROUTING_KEY, h.SCHEDULE_CONTENT_TYPE})
"""Headers whose text is often the same in many messages."""
_CACHED_INTEGERS = frozenset({h.VERSION, h.ATTEMPT})
_MAX_CACHED_TEXT_LENGTH = 256


@lru_cache(1_024)
def _encode_cached_text(name: str, text: str) -> bytes:
    value = text.encode()
    return _encode_text_head(name, len(value)) + value


@lru_cache(1_024)
def _encode_cached_integer(name: str, value: int) -> bytes:
    return _encode_name(name) + _INTEGER.pack(b"l", value)


@lru_cache(1_024)
def _encode_text_head(name: str, size: int) -> bytes:
    """Encode the name of a header, and type and size of its text. Cached, because ids have the same length."""
    return _encode_name(name) + _TEXT.pack(b"S", size)


@lru_cache(4096)
def _encode_name(name: str) -> bytes:
    """Encode a name: its length in one byte, then UTF-8. Cached, because names are repeated.

    Other clients send names that acemq refuses to applications: an empty one, or one of over 128 bytes. A copy of such
    a message must carry them.
    """
    text = name.encode()
    if len(text) > _MAX_NAME_BYTES:
        raise BadHeader(f"header name {name[:40]!r} has {len(text)} bytes; AMQP carries {_MAX_NAME_BYTES}", name=name)
    return bytes((len(text),)) + text


def _encode_value(value: HeaderValue | Decimal) -> bytes:
    match value:
        case None:
            return b"V"
        case bool():
            return b"t\x01" if value else b"t\x00"
        case str():
            text = value.encode()
            return _TEXT.pack(b"S", len(text)) + text
        case _OutOfRangeTimestamp():
            return _TIMESTAMP.pack(b"T", value)
        case int():
            return _INTEGER.pack(b"l", value)
        case float():
            if not isfinite(value):
                raise ValueError("RabbitMQ accepts finite numbers only, and closes the connection for others")
            return _DOUBLE.pack(b"d", value)
        case _UndecodedValue():
            return bytes(value)
        case bytes():
            return _TEXT.pack(b"x", len(value)) + value
        case datetime():
            if value.microsecond:
                raise ValueError("AMQP carries whole seconds only")
            return _TIMESTAMP.pack(b"T", (value - _EPOCH) // timedelta(seconds=1))
        case Decimal():  # only other clients write decimals
            sign, digits, exponent = value.as_tuple()
            unscaled = int("".join(map(str, digits)))
            return _DECIMAL.pack(b"D", -int(exponent), -unscaled if sign else unscaled)
        case Mapping():
            entries = _encode_entries(value)
            return _TEXT.pack(b"F", len(entries)) + entries
        case _:
            if not isinstance(value, list | tuple):
                raise TypeError(type(value).__name__)
            items = b"".join(map(_encode_value, value))
            return _TEXT.pack(b"A", len(items)) + items


def _header_error(name: object, value: object, error: Exception) -> BadHeader:
    """Raise the error that headers get when a call checks them. Without one, show the driver's error."""
    try:
        check(cast("str", name), value)
    except ConfigurationError as refusal:
        return BadHeader(str(refusal), name=str(name))
    return BadHeader(f"header {name!r} cannot be carried: {error}", name=str(name))


# Reading


class _Layout:
    """Reads in one step the tables with the names and lengths of a given one, and only texts, integers and booleans."""

    __slots__ = ("_heads", "_names", "_struct", "_texts")

    def __init__(self, like: Mapping[str, HeaderValue]) -> None:
        fields = [_head_and_format(name, value) for name, value in like.items()]
        self._names = tuple(like)
        self._texts = tuple(name for name, value in like.items() if type(value) is str)
        self._heads = tuple(head for head, _ in fields)
        """All bytes that are not values. A table that has them in the same places has this layout."""
        self._struct = Struct(">" + "".join(f"{len(head)}s{of_value}" for head, of_value in fields))

    def read(self, raw: bytes) -> dict[str, HeaderValue] | None:
        """Return `None` for a table with another layout."""
        try:
            parts = self._struct.unpack(raw)
            if parts[::2] != self._heads:
                return None
            entries = dict(zip(self._names, parts[1::2]))  # noqa: B905 (the keyword takes as long as the rest)
            for name in self._texts:
                entries[name] = entries[name].decode()
        except StructError, UnicodeDecodeError:
            return None
        return entries


def _head_and_format(name: str, value: HeaderValue) -> tuple[bytes, str]:
    """Return the bytes before a value, and the format in which `Struct` reads it."""
    if type(value) is str:
        size = len(value.encode())
        return _encode_text_head(name, size), f"{size}s"
    if type(value) is bool:
        return _encode_name(name) + b"t", "?"
    return _encode_name(name) + b"l", "q"


_MAX_LAYOUT_BYTES = 1_024
_layouts: dict[int, _Layout] = {}
"""Layout of the first table of each size. It is never replaced: making one takes longer than `decode`."""


def read_headers(raw: bytes) -> dict[str, HeaderValue]:
    """Decode a table. This beats `decode` for the messages of one sender, which mostly differ in values only."""
    layout = _layouts.get(len(raw))
    if layout is not None:
        return layout.read(raw) or decode(raw)
    entries = decode(raw)
    if len(raw) <= _MAX_LAYOUT_BYTES:
        _layouts[len(raw)] = _Layout(entries)
    return entries


def decode(raw: bytes, depth: int = 0) -> dict[str, HeaderValue]:
    """Decode the entries of a table without its length, up to the first malformed one."""
    out: dict[str, HeaderValue] = {}
    at = 0
    end = len(raw)
    try:
        while at < end:
            name_end = at + 1 + raw[at]
            name = cached_text(raw[at + 1 : name_end])
            kind = raw[name_end]
            if kind == 83:  # S, by far the most frequent
                at = name_end + 5 + _length_at(raw, name_end + 1)[0]
                if at > end:
                    break
                out[name] = _decode_string(raw[name_end + 5 : at])
            elif kind == 108:  # l, all numbers of an envelope
                out[name] = _integer_at(raw, name_end + 1)[0]
                at = name_end + 9
            else:
                out[name], at = _READERS[kind](raw, name_end + 1, depth)
    except IndexError, KeyError, StructError:
        pass
    return out


def read_text(raw: bytes) -> str:
    """Decode a name, or the text of a property."""
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return NotUtf8(raw)


cached_text = lru_cache(4096)(read_text)
"""A cached `read_text`, for texts that are repeated."""


def _decode_string(raw: bytes) -> str | bytes:
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return raw  # bytes, so that a copy of the message carries the same


type _Reader = Callable[[bytes, int, int], tuple[HeaderValue, int]]
"""Takes the bytes, the position after the type and the number of levels above. Returns the value and the position after
it."""


def _fixed_size(layout: str, make: Callable[..., HeaderValue] | None = None) -> _Reader:
    shape = Struct(f">{layout}")
    unpack = shape.unpack_from
    size = shape.size

    def read(raw: bytes, at: int, _: int) -> tuple[HeaderValue, int]:
        values = unpack(raw, at)
        return (make(*values) if make else cast("HeaderValue", values[0])), at + size

    return read


def _length_prefixed(make: Callable[[bytes], HeaderValue]) -> _Reader:
    def read(raw: bytes, at: int, _: int) -> tuple[HeaderValue, int]:
        end = _end_of(raw, at)
        return make(raw[at + 4 : end]), end

    return read


def _nested(kind: bytes, make: Callable[[bytes, int], HeaderValue]) -> _Reader:
    def read(raw: bytes, at: int, depth: int) -> tuple[HeaderValue, int]:
        end = _end_of(raw, at)
        if depth >= _MAX_DEPTH:
            return _UndecodedValue(kind + raw[at:end]), end
        return make(raw[at + 4 : end], depth + 1), end

    return read


def _end_of(raw: bytes, at: int) -> int:
    """Position after a value that begins with its length."""
    end = at + 4 + _length_at(raw, at)[0]
    if end > len(raw):
        raise IndexError
    return end


def _decode_timestamp(seconds: int) -> HeaderValue:
    if seconds <= _MAX_TIMESTAMP_SECONDS:
        return _EPOCH + timedelta(seconds=seconds)
    return _OutOfRangeTimestamp(seconds)


def _decode_decimal(scale: int, unscaled: int) -> HeaderValue:
    # Applications cannot send a Decimal, since headers are checked. A copy of another client's message must carry it.
    return cast("HeaderValue", Decimal(unscaled).scaleb(-scale))


def _decode_list(raw: bytes, depth: int) -> HeaderValue:
    out: list[HeaderValue] = []
    at = 0
    while at < len(raw):
        value, at = _READERS[raw[at]](raw, at + 1, depth)
        out.append(value)
    return out


_READERS: dict[int, _Reader] = {
    ord("S"): _length_prefixed(_decode_string),
    ord("x"): _length_prefixed(bytes),
    ord("F"): _nested(b"F", decode),
    ord("A"): _nested(b"A", _decode_list),
    ord("t"): _fixed_size("?"),
    ord("b"): _fixed_size("b"),
    ord("B"): _fixed_size("B"),
    ord("s"): _fixed_size("h"),
    ord("U"): _fixed_size("h"),
    ord("u"): _fixed_size("H"),
    ord("I"): _fixed_size("i"),
    ord("i"): _fixed_size("I"),
    ord("l"): _fixed_size("q"),
    ord("L"): _fixed_size("q"),
    ord("f"): _fixed_size("f"),
    ord("d"): _fixed_size("d"),
    ord("D"): _fixed_size("Bi", _decode_decimal),  # signed, as every client writes it
    ord("T"): _fixed_size("Q", _decode_timestamp),
    ord("V"): lambda _, at, __: (None, at),
}
