"""The Avro codecs, and the frame that names a schema (`fixtures/wire/CONTRACT.md`, section 12)."""

from collections.abc import Callable, Collection
from contextlib import suppress
from datetime import timedelta
from pathlib import Path
from typing import Any, ClassVar, cast

from acemq.codec.avro.payloads import converter_of
from acemq.codec.avro.schema import AvroSchema, definition_in
from acemq.codec.class_parts import MAX_CACHED_CLASSES
from acemq.codec.foreign_classes import without_refused_value
from acemq.codec.formats import UNREADABLE, class_hint, media_type
from acemq.codec.schemas import FRAME_BYTES, RegistryCalls, SchemaLookup, check_registration, frame_of, schema_id_of
from acemq.core.clock import Duration
from acemq.errors import ConfigurationError, DecodeError, EncodeError

_KIND = "avro"
type _Read = tuple[Callable[[bytes, AvroSchema], Any], Callable[[Any], Any]]
"""Reads a body of a sender's schema, and makes a payload from the result."""


class AvroCodec:
    """Avro by fastavro. Needs the extra `avro`. Make one with `fixed` or `registered`.

    Payloads are dicts, dataclasses, or classes of msgspec, pydantic or attrs. Logical types are `datetime`, `date`,
    `time`, `Decimal` and `UUID`. A timestamp needs a time zone, unless its type is a local one. `timestamp-nanos` is
    an `int`, or in a class also a `datetime`, which keeps only microseconds. A schema file may refer to a type
    `shop.Line` in the file `shop.Line.avsc` beside it.

    In a union of records, a class is written and read as the record with its name, that of a base class, or its
    msgspec tag. A dict names its record by the key `-type`. A value that names no record is written as the one whose
    fields it fits, and is refused if it fits several. To rule that out, use msgspec structs with `tag=True`.

    A codec has one schema. The steps of a pipeline, and a request and its reply, share a codec, so they need a union.
    Synchronous outboxes accept only `fixed`, and jobs need another codec. A value nests at most 200 levels deep, and
    arrays of `null` or of empty records are refused.
    """

    content_type: ClassVar[str]

    names_records = True
    """Its bodies name the branches of unions, so it reads unions of classes without tags."""

    def __init__(self, definition: str | Path, also_reads: Collection[str | None] = ()) -> None:
        if type(self) is AvroCodec:
            raise ConfigurationError("AvroCodec has two forms; call AvroCodec.fixed(…) or AvroCodec.registered(…)")
        self._definition = definition_in(definition) if isinstance(definition, Path) else definition
        self._schema = AvroSchema(self._definition)
        self._content_types = {self.content_type, *_media_types(also_reads)}
        self._readers: dict[Any, _Read] = {}
        """The reader of each payload class."""

    @staticmethod
    def fixed(definition: str | Path, *, also_reads: Collection[str | None] = ()) -> FixedAvroCodec:
        """Return a codec for one schema that never changes. `definition` is its JSON text, or the `Path` of its file.

        `also_reads`: further content types of such bodies. `None` among them stands for a missing one.
        """
        return FixedAvroCodec(definition, also_reads)

    @staticmethod
    def registered(
        registry: SchemaLookup,
        subject: str,
        definition: str | Path,
        *,
        timeout: Duration = timedelta(seconds=10),
        also_reads: Collection[str | None] = (),
    ) -> RegisteredAvroCodec:
        """Return a codec that writes with `definition`, and converts bodies of other schemas to it.

        If only one of the two schemas gives a field a logical type, `definition` decides what the handler gets.

        Its first write registers the definition under `subject`. `timeout`: longest wait for the registry.
        `definition` and `also_reads` are those of `fixed`.
        """
        return RegisteredAvroCodec(registry, subject, definition, timeout, also_reads)

    def can_decode(self, content_type: str | None) -> bool:
        return media_type(content_type) in self._content_types

    def _write(self, payload: object) -> bytes:
        try:
            return self._schema.write(payload)
        except Exception as error:  # a serializer of the payload's own class may raise anything
            said, cause = without_refused_value(error)
            raise EncodeError(
                f"{type(payload).__name__} does not fit the Avro schema {self._schema.name}: {said}"
            ) from cause

    def _read(self, body: bytes, writer: AvroSchema, into: Any) -> Any:
        try:
            read, convert = self._readers[into]
        except KeyError, TypeError:
            read, convert = self._reader_of(into)
        try:
            value = read(body, writer)
        except ValueError as error:
            raise DecodeError(str(error), content_type=self.content_type) from None
        if into is dict and type(value) is dict:
            return value  # pyright: ignore[reportUnknownVariableType]
        try:
            return convert(value)
        except UNREADABLE as error:
            said, cause = without_refused_value(error)
            raise DecodeError(said + class_hint(error, into), content_type=self.content_type) from cause

    def _reader_of(self, into: Any) -> _Read:
        making = self._schema.making(into)
        schema = self._schema
        reader: _Read
        if (make := making.make) is None:
            reader = schema.read, converter_of(into)
        elif making.needs_names:
            reader = schema.read_with_names, lambda read: make(*read)
        else:
            reader = schema.read, lambda value: make(value, {})
        if len(self._readers) >= MAX_CACHED_CLASSES:
            self._readers.clear()
        with suppress(TypeError):  # Some types are not hashable, such as `Annotated[int, ["x"]]`.
            self._readers[into] = reader
        return reader


def _media_types(given: Any) -> list[str | None]:
    if (
        isinstance(given, str)
        or not isinstance(given, Collection)
        or not all(isinstance(each, str | None) for each in cast("Any", given))
    ):
        raise ConfigurationError(f"also_reads={given!r} must be a list of content types, such as ['application/avro']")
    return [*map(media_type, cast("Collection[str | None]", given))]


class FixedAvroCodec(AvroCodec):
    """`avro/binary`: bare Avro. The body does not name its schema, so sender and receiver must have the same."""

    content_type = "avro/binary"

    def encode(self, payload: object) -> bytes:
        return self._write(payload)

    def decode(self, body: bytes, into: Any) -> Any:
        return self._read(body, self._schema, into)


class RegisteredAvroCodec(AvroCodec):
    """`application/vnd.acemq.avro`: a zero byte, the id of the schema in four bytes, and Avro. It must be awaited.

    It asks the registry once for each schema. Raises `SchemaRegistryError` if the registry cannot be reached.
    """

    content_type = "application/vnd.acemq.avro"

    def __init__(
        self,
        registry: SchemaLookup,
        subject: str,
        definition: str | Path,
        timeout: Duration,
        also_reads: Collection[str | None] = (),
    ) -> None:
        super().__init__(definition, also_reads)
        self._calls = RegistryCalls(registry, timeout, "Avro", self.content_type, self._schema.sent_with)
        check_registration(subject, _KIND, self._definition)
        self._subject = subject
        self.without_io = FixedAvroCodec(self._definition)
        self._frame: bytes | None = None

    async def encode(self, payload: object) -> bytes:
        body = self._write(payload)
        return (self._frame or await self._register()) + body

    async def decode(self, body: bytes, into: Any) -> Any:
        if (id := schema_id_of(body)) is None:
            raise DecodeError(
                "the body does not begin with a zero byte and a schema id; read bare Avro with AvroCodec.fixed(…). "
                "A schema id in the header __value_schema_id is not read, so let the producer put it before the body",
                content_type=self.content_type,
            )
        return self._read(body[FRAME_BYTES:], self._calls.known.get(id) or await self._calls.fetch(id), into)

    @staticmethod
    def schema_id_of(body: bytes) -> int | None:
        """Return the id of the schema that a body was written with. `None`: the body names none."""
        return schema_id_of(body)

    async def _register(self) -> bytes:
        async with self._calls.asking(f"register a schema of {self._subject!r}"):
            if self._frame is not None:
                return self._frame
            schema = await self._calls.registry.register(self._subject, _KIND, self._definition)
        frame = self._frame = frame_of(schema.id)
        self._calls.known[schema.id] = self._schema
        return frame
