"""The place of a message in its `.proto` file, by which Confluent's serializers name the class of a record.

`(1, 0)` is the first message within the second message of the file. Enums and services are not counted.
"""

import re
from base64 import b64decode
from collections.abc import Iterable, Iterator
from importlib import import_module
from typing import Any

import msgspec

from acemq.codec.schemas import FRAME_BYTES
from acemq.errors import ConfigurationError

type Place = tuple[int, ...]

_MAX_DEPTH = 64
_TOKEN = re.compile(r"""//[^\n]*|/\*.*?(?:\*/|\Z)|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|[\w.]+|\S""", re.DOTALL)


def split_place(body: bytes) -> tuple[Place, bytes]:
    """Return the place that follows a schema id, and the message behind it. Raises `ValueError`.

    The place is a count and as many numbers, all of them zigzag varints. A count below 64 is one byte with its double,
    and a count of 0 stands for the first message.
    """
    at = FRAME_BYTES
    place: list[int] = []
    try:
        count, is_negative = divmod(body[at], 2)
        if is_negative or count >= _MAX_DEPTH:
            raise ValueError("it begins with a zero byte")
        for _ in range(count):
            start = at = at + 1
            while body[at] & 0x80:
                at += 1
            place.append(_number_in(body[start : at + 1]))
    except IndexError:
        raise ValueError("it ends within its schema id") from None
    return tuple(place) or (0,), body[at + 1 :]


def _number_in(varint: bytes) -> int:
    zigzag = sum((byte & 0x7F) << 7 * at for at, byte in enumerate(varint[:10]))
    return (zigzag >> 1) ^ -(zigzag & 1)


def names_by_place(definition: str) -> dict[Place, str]:
    """Return the full name of each message. Raises `ConfigurationError` if the definition has none.

    A registry returns the text of the file. Confluent's Python client registers its descriptor in base64 instead, and
    a registry that does not parse schemas returns that.
    """
    names = _in_text(definition) if "{" in definition else _in_descriptor(definition)
    if not names:
        raise ConfigurationError("it defines no Protobuf message")
    return names


class _Block(msgspec.Struct):
    """The file, or a message whose braces are open."""

    place: Place
    name: str
    messages: int = 0


def _in_text(text: str) -> dict[Place, str]:
    names: dict[Place, str] = {}
    package = ""
    blocks: list[_Block | None] = [_Block((), "")]
    """`None` stands for other braces, such as those of an enum or of the value of an option."""
    statement: list[str] = []
    for token in _TOKEN.findall(text):
        if token.startswith(("//", "/*")):
            continue
        if token not in ("{", "}", ";"):
            statement.append(token)
            continue
        outer = blocks[-1]
        if token == "{" and outer is not None and statement[-2:-1] == ["message"] and len(blocks) < _MAX_DEPTH:
            inner = _Block((*outer.place, outer.messages), f"{outer.name}.{statement[-1]}")
            outer.messages += 1
            names[inner.place] = inner.name
            blocks.append(inner)
        elif token == "{":
            blocks.append(None)
        elif token == "}" and len(blocks) > 1:
            blocks.pop()
        elif len(blocks) == 1 and statement[:1] == ["package"]:
            package = "".join(statement[1:])
        statement = []
    return {place: (package + name).removeprefix(".") for place, name in names.items()}


def _in_descriptor(encoded: str) -> dict[Place, str]:
    descriptors: Any = import_module("google.protobuf.descriptor_pb2")
    try:
        file = descriptors.FileDescriptorProto.FromString(b64decode(encoded, validate=True))
    except ValueError, import_module("google.protobuf.message").DecodeError:
        return {}
    return dict(_with_nested(file.message_type, (), file.package))


def _with_nested(messages: Iterable[Any], outer_place: Place, outer_name: str) -> Iterator[tuple[Place, str]]:
    for number, message in enumerate(messages):
        place, name = (*outer_place, number), f"{outer_name}.{message.name}".removeprefix(".")
        yield place, name
        yield from _with_nested(message.nested_type, place, name)
