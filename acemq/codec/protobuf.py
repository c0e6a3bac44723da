"""Protocol Buffers, with the classes that `protoc` generates.

Confluent's serializers name the class of a record by the place of its message in the `.proto` file. `(1, 0)` is the
first message within the second message of the file. Enums and services are not counted.
"""

import logging
import re
from base64 import b64decode
from collections.abc import Iterable, Iterator
from datetime import timedelta
from importlib import import_module
from typing import Any

import msgspec

from acemq._util.inspection import type_name
from acemq.codec.class_parts import MAX_CACHED_CLASSES, is_protobuf, union_members
from acemq.codec.formats import media_type
from acemq.codec.schemas import FRAME_BYTES, RegistryCalls, SchemaLookup, schema_id_of
from acemq.core.clock import Duration
from acemq.errors import ConfigurationError, DecodeError, EncodeError, MissingExtraError

log = logging.getLogger("acemq")

_READ = (None, "application/x-protobuf", "application/protobuf", "application/vnd.google.protobuf")


type Place = tuple[int, ...]
_MAX_DEPTH = 64
_TOKEN = re.compile(r"""//[^\n]*|/\*.*?(?:\*/|\Z)|"(?:\\.|[^"\\])*"?|'(?:\\.|[^'\\])*'?|[\w.]+|\S""", re.DOTALL)


class ProtobufCodec:
    """`application/x-protobuf`: the classes that `protoc` generates. Needs the extra `protobuf`.

    It also reads `application/protobuf`, `application/vnd.google.protobuf` and a missing content type. A body does not
    name its class, so the consumer's class decides. For several classes in one queue, use `one_of` with `names=`.

    It passes over the schema id that Confluent's serializer puts before a body, but does not write one. It warns once
    if it has read several classes of one schema as the same. To tell those apart, use `registered`.
    """

    content_type = "application/x-protobuf"

    def __init__(self) -> None:
        self._library = _library()
        self._places: dict[tuple[bytes, type], Place] = {}
        """The place in the first record with each schema id that was read as each class."""
        self._warned_of: set[type] = set()

    @staticmethod
    def registered(registry: SchemaLookup, *, timeout: Duration = timedelta(seconds=10)) -> RegisteredProtobufCodec:
        """Return a codec that chooses the class of a record by its schema. `timeout`: longest wait for the registry."""
        return RegisteredProtobufCodec(registry, timeout)

    def can_decode(self, content_type: str | None) -> bool:
        return media_type(content_type) in _READ

    def encode(self, payload: Any) -> bytes:
        name = type(payload).__name__
        if not self._is_generated(payload.__class__):
            raise EncodeError(f"{name} cannot be written as Protobuf; send an object of a class from protoc")
        try:
            # Otherwise the entries of a map have no fixed order, and a repeated send would look like another message.
            body: bytes = payload.SerializeToString(deterministic=True)
        except self._library.EncodeError as error:
            raise EncodeError(f"{name} cannot be written as Protobuf: {error}") from error
        return body

    def decode(self, body: bytes, into: Any) -> Any:
        kind = into if self._is_generated(into) else self._class_in(into)
        # No field has the number 0, so a message itself never begins with that byte.
        if not body.startswith(b"\0"):
            return _parse(kind, body)
        try:
            place, message = split_place(body)
        except ValueError as error:
            raise _refusal(f"the body is not Protobuf of {kind.__name__}: {error}") from error
        payload = _parse(kind, message)
        self._note_place(body[:FRAME_BYTES], kind, place)
        return payload

    def _note_place(self, frame: bytes, kind: type, place: Place) -> None:
        """Two places in one schema are two classes, whatever the order in the reader's copy of the file."""
        if len(self._places) >= MAX_CACHED_CLASSES:
            self._places.clear()
        if self._places.setdefault((frame, kind), place) != place and kind not in self._warned_of:
            self._warned_of.add(kind)
            log.warning(
                "records of several classes of schema %s are all read as %s; to tell them apart, use "
                "ProtobufCodec.registered(registry) and one_of()",
                schema_id_of(frame), kind.__name__,
            )  # fmt: skip

    def _is_generated(self, kind: Any) -> bool:
        return isinstance(kind, type) and issubclass(kind, self._library.Message)

    def _class_in(self, into: Any) -> Any:
        kinds = [each for each in union_members(into) if each is not type(None)]
        if len(kinds) != 1 or not self._is_generated(kinds[0]):
            raise _refusal(f"Protobuf cannot be read as {type_name(into)}; give one class from protoc")
        return kinds[0]


class RegisteredProtobufCodec:
    """Protobuf whose class a schema registry names. Made by `ProtobufCodec.registered`. It must be awaited.

    It reads a record of Confluent's serializers as the class with the full name that the writer's schema has, and
    raises `DecodeError` if the payload has no such class. So `one_of` needs no `names=`. It asks the registry once for
    each schema, and raises `SchemaRegistryError` if that cannot be reached.

    It registers nothing, and writes no schema id. A body without one is read as `ProtobufCodec` does, also if its id is
    in a header. To read your own messages of several classes beside such records, give `one_of` its `names=`.
    """

    content_type = ProtobufCodec.content_type

    def __init__(self, registry: SchemaLookup, timeout: Duration) -> None:
        self.without_io = ProtobufCodec()
        self._calls = RegistryCalls(
            registry, timeout, "Protobuf", self.content_type, lambda definition, _: names_by_place(definition)
        )

    def can_decode(self, content_type: str | None) -> bool:
        return self.without_io.can_decode(content_type)

    async def encode(self, payload: Any) -> bytes:
        return self.without_io.encode(payload)

    async def decode(self, body: bytes, into: Any) -> Any:
        kinds = [*filter(is_protobuf, union_members(into))]
        id = schema_id_of(body)
        if id is None and len(kinds) > 1:
            raise _refusal(f"the body has no schema id to choose among {type_name(into)}; give one_of() its names=")
        if id is None or not kinds:
            return self.without_io.decode(body, into)
        try:
            place, message = split_place(body)
        except ValueError as error:
            raise _refusal(f"the body is not Protobuf: {error}") from error
        name = (self._calls.known.get(id) or await self._calls.fetch(id)).get(place)
        if name is None:
            raise _refusal(f"schema {id} has no message at {list(place)}; does the sender use another registry?")
        for kind in kinds:
            if kind.DESCRIPTOR.full_name == name:
                return _parse(kind, message)
        known = " or ".join(kind.DESCRIPTOR.full_name for kind in kinds)
        raise _refusal(f"the record is a {name}, and not a {known}; add its class with one_of()")


def _parse(kind: Any, message: bytes) -> Any:
    try:
        payload = kind.FromString(message)
    except (_library().DecodeError, ValueError) as error:
        raise _refusal(f"the body is not Protobuf of {kind.__name__}: {error}") from error
    if not payload.IsInitialized():
        missing = ", ".join(payload.FindInitializationErrors())
        raise _refusal(f"the body lacks required fields of {kind.__name__}: {missing}")
    return payload


def _library() -> Any:
    try:
        return import_module("google.protobuf.message")
    except ModuleNotFoundError:
        raise MissingExtraError("ProtobufCodec", "protobuf") from None


def _refusal(text: str) -> DecodeError:
    return DecodeError(text, content_type=ProtobufCodec.content_type)


# The place of a message in its `.proto` file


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
        place = (*outer_place, number)
        name = f"{outer_name}.{message.name}".removeprefix(".")
        yield place, name
        yield from _with_nested(message.nested_type, place, name)
