"""Finds the field in which a message, a job or an outbox record mentions a value, such as a person's address.

A Protobuf body is split into its fields without its class, so those that a service's class lacks are found, too.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from importlib import import_module
from typing import Any, cast

from acemq.codec import Codecs, Reader
from acemq.codec.protobuf import ProtobufCodec, split_place
from acemq.errors import ConfigurationError, DecodeError
from acemq.jobs.tasks.arguments import from_stored

MIN_CHARACTERS = 4
MIN_DIGITS = 8

MAX_PROTOBUF_DEPTH = 100
"""Protobuf itself reads no deeper."""


class Mention:
    """A value as a whole word, in any case. So `amy@example.org` is not found in `t.amy@example.org`."""

    def __init__(self, value: str) -> None:
        value = value.strip()
        if len(value) < MIN_CHARACTERS:
            raise ConfigurationError(
                f"a value of fewer than {MIN_CHARACTERS} characters would match the data of others; "
                "give one that names only this person, such as an address"
            )
        if value.isdecimal() and len(value) < MIN_DIGITS:
            raise ConfigurationError(
                f"a number of fewer than {MIN_DIGITS} digits would match the amounts and ids of others; "
                "give an address, or select with `acemq dlq purge --where` and `acemq jobs ls --arg`"
            )
        self._value = value.casefold()
        self._pattern = re.compile(rf"(?<!\w)(?<!\w[-+.@']){re.escape(self._value)}(?![-+.@]?\w)")

    def field_in(self, fields: Mapping[str, object]) -> str | None:
        """Return the path of the first field that has the value, such as `body.customer.email`."""
        return next((path for path, text in _texts_in(fields) if self._pattern.search(text)), None)

    def is_part_of(self, fields: Mapping[str, object]) -> bool:
        """Whether a field has the value at all, even inside a longer word."""
        return any(self._value in text for _, text in _texts_in(fields))


def _texts_in(fields: Mapping[str, object]) -> Iterator[tuple[str, str]]:
    """Yield the path of each name and value, and its text in small letters."""
    left = list(fields.items())[::-1]
    while left:
        path, value = left.pop()
        if isinstance(value, Mapping):
            members = cast("Mapping[object, object]", value)
            left += ((f"{path}.{name}", each) for name, each in members.items())
            left += ((path, name) for name in members)
        elif isinstance(value, list | tuple):
            left += ((path, each) for each in cast("Sequence[object]", value))
        elif value is not None:
            text = value.decode(errors="replace") if isinstance(value, bytes) else str(value)
            yield path, text.casefold()


class PayloadReader:
    """Decodes payloads without their classes, as a format may escape or encrypt the value."""

    def __init__(self, *codecs: Codecs) -> None:
        self._readers = [Reader(each, object) for each in (*codecs, Codecs.default())]
        self._of_protobuf = [(each, Reader(each, object)) for each in codecs if _has_protobuf(each)]
        self.unreadable = 0
        """The number of payloads that were neither decoded nor plain text."""

    async def read(self, body: bytes, content_type: str | None) -> object:
        for reader in self._readers:
            with suppress(DecodeError):
                if not isinstance(value := await reader.read_async(body, content_type), bytes):
                    return value
        if content_type is None and _is_text(body):
            return body
        for codecs, reader in self._of_protobuf:
            with suppress(DecodeError):
                is_meant = codecs.can_decode(content_type)
                if is_meant and (fields := _fields_in(await reader.unwrapped(body, content_type))) is not None:
                    return fields
        if not _is_text(body):
            self.unreadable += 1
        return body

    async def read_stored(self, payload: str, content_type: str) -> object:
        """Decode a payload in the form in which job stores keep it."""
        try:
            return await self.read(*from_stored(payload, content_type))
        except DecodeError:
            return payload


# Protobuf bodies


def _has_protobuf(codecs: Codecs) -> bool:
    """Whether one of the codecs reads Protobuf, also within an encryption."""
    return codecs.reads_protobuf or any(isinstance(each.without_io, ProtobufCodec) for each in codecs.acemq_ciphers)


def _fields_in(body: bytes) -> list[object] | None:
    """Return the values of all fields, also of nested messages. `None`: the body is not Protobuf."""
    try:
        fields = _split(split_place(body)[1] if body.startswith(b"\0") else body)
    except ValueError:
        return None
    return None if fields is None else list(_values(fields, 0))


def _is_text(body: bytes) -> bool:
    return "".join(body.decode(errors="surrogateescape").split()).isprintable()


def _values(fields: Any, depth: int) -> Iterator[object]:
    for data in (each.data for each in fields):
        if isinstance(data, int | bytes):
            yield data
            nested = None if isinstance(data, int) or _begins_with_word(data) else _split(data)
        else:
            nested = data  # a group of proto2
        if nested is not None and depth < MAX_PROTOBUF_DEPTH:
            yield from _values(nested, depth + 1)


def _begins_with_word(data: bytes) -> bool:
    """A text may happen to be valid Protobuf. If it were split, the end of another address could count as a field.

    A nested message may happen to be text, too. The tag of its field 1 is a line break.
    """
    return _is_text(data) and data.decode()[:1].isalnum()


def _split(message: bytes) -> Any:
    try:
        parsed = import_module("google.protobuf.empty_pb2").Empty.FromString(message)
    except import_module("google.protobuf.message").DecodeError:
        return None
    return import_module("google.protobuf.unknown_fields").UnknownFieldSet(parsed)
