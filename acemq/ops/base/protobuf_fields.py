"""Splits a Protobuf body into its fields without its class, so it also finds those that a service's class lacks."""

from collections.abc import Iterator
from importlib import import_module
from typing import Any

from acemq.codec import Codecs
from acemq.codec.protobuf import ProtobufCodec, split_place

MAX_DEPTH = 100
"""Protobuf itself reads no deeper."""


def has_protobuf(codecs: Codecs) -> bool:
    """Whether one of the codecs reads Protobuf, also within an encryption."""
    return codecs.reads_protobuf or any(isinstance(each.without_io, ProtobufCodec) for each in codecs.acemq_ciphers)


def fields_in(body: bytes) -> list[object] | None:
    """Return the values of all fields, also of nested messages. `None`: the body is not Protobuf."""
    try:
        fields = _split(split_place(body)[1] if body.startswith(b"\0") else body)
    except ValueError:
        return None
    return None if fields is None else list(_values(fields, 0))


def is_text(body: bytes) -> bool:
    return "".join(body.decode(errors="surrogateescape").split()).isprintable()


def _values(fields: Any, depth: int) -> Iterator[object]:
    for data in (each.data for each in fields):
        if isinstance(data, int | bytes):
            yield data
            nested = None if isinstance(data, int) or _begins_with_word(data) else _split(data)
        else:
            nested = data  # a group of proto2
        if nested is not None and depth < MAX_DEPTH:
            yield from _values(nested, depth + 1)


def _begins_with_word(data: bytes) -> bool:
    """A text may happen to be valid Protobuf. If it were split, the end of another address could count as a field.

    A nested message may happen to be text, too. The tag of its field 1 is a line break.
    """
    return is_text(data) and data.decode()[:1].isalnum()


def _split(message: bytes) -> Any:
    try:
        parsed = import_module("google.protobuf.empty_pb2").Empty.FromString(message)
    except import_module("google.protobuf.message").DecodeError:
        return None
    return import_module("google.protobuf.unknown_fields").UnknownFieldSet(parsed)
