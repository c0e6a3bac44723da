"""Formats of a body: JSON, MessagePack, text and bytes, and the protocols that any codec implements."""

from codecs import BOM_UTF8
from collections.abc import Callable, Iterator
from typing import Any, Protocol, runtime_checkable
lazy from json import detect_encoding

import msgspec

from acemq._util.checks import check_switch
from acemq._util.inspection import type_name
from acemq.codec.class_parts import MAX_CACHED_CLASSES
from acemq.codec.foreign_classes import (
    PLAIN_CLASSES,
    SECRET_MASK,
    check_numbers,
    check_secrets,
    converted,
    decode_foreign,
    encoding_hook,
    has_bytes,
    has_converters,
    pydantic_reader,
    with_all_fields,
    without_refused_value,
)
from acemq.codec.pydantic_models import contains_rows, may_have_unset_fields, with_validated_rows
from acemq.codec.pydantic_types import as_original, for_msgspec
from acemq.codec.schemas import FRAME_BYTES, schema_id_of
from acemq.codec.unset_fields import keeping_unset
from acemq.core.reasons import text_of
from acemq.errors import DecodeError, EncodeError

OCTET_STREAM = "application/octet-stream"
ENCRYPTED = "application/vnd.acemq.encrypted"
"""Content type of encrypted bodies, also inside a claim check."""
CLASS_HINT = ". The body does not fit "
"""Begins the advice at the end of a `DecodeError`, which is meant for the receiver of a message."""


class Codec(Protocol):
    """Encodes payloads into one content type, and decodes it.

    `encode` raises `EncodeError`, `decode` raises `DecodeError`. Any other exception counts as these, and neither is
    retried. A codec that cannot reach a service raises `PayloadStoreError`.
    """

    @property
    def content_type(self) -> str: ...
    def can_decode(self, content_type: str | None) -> bool: ...
    def encode(self, payload: object) -> bytes: ...
    def decode(self, body: bytes, into: Any) -> Any: ...


class AsyncCodec(Protocol):
    """A codec whose calls are awaited, for example because it uses a store. A `PayloadStoreError` costs no attempt."""

    @property
    def content_type(self) -> str: ...
    def can_decode(self, content_type: str | None) -> bool: ...
    async def encode(self, payload: object) -> bytes: ...
    async def decode(self, body: bytes, into: Any) -> Any: ...


type AnyCodec = Codec | AsyncCodec
"""Type alias: a `Codec` or an `AsyncCodec`."""


@runtime_checkable
class WrappingCodec(Protocol):
    """Further methods of a codec that wraps another one. It also gets `bytes` payloads, which other codecs never do."""

    def unwraps(self, content_type: str | None) -> bool:
        """Whether it decodes a body of this content type when the payload class is `bytes`."""
        ...

    def label(self, content_type: str) -> str:
        """Content type of the body that it makes from a `bytes` payload of this content type."""
        ...


UNREADABLE = (ValueError, TypeError, RecursionError)
"""Exceptions for bodies that cannot be decoded: ValueErrors of msgspec, pydantic and UTF-8, TypeErrors of attrs."""


class Cipher(Protocol):
    """A codec that encrypts, as acemq uses it for headers and hashes of its own. `EncryptedCodec` is one."""

    @property
    def without_io(self) -> Codec | None:
        """The codec of the plain body, if it needs no store or registry."""
        ...

    def seal(self, plaintext: bytes, /) -> bytes: ...
    def open(self, body: bytes, /) -> bytes: ...
    def acemq_hashes(self, data: bytes, /) -> Iterator[bytes]: ...


class JsonCodec:
    """`application/json` by msgspec. Also reads `text/json`, `application/*+json` and a missing content type.

    NaN and infinity raise `EncodeError`; `MsgpackCodec` can send them. To send a secret type of pydantic, give its
    model a `field_serializer` that returns `get_secret_value()`. In a field of type `Any` or `object`, an attrs object
    loses its private fields.

    Unset fields of a pydantic model are written with their values, and with a mark that is lost if a tool rewrites the
    JSON. `exclude_unset=True` leaves them out, so that a partial update stays partial for every reader. It still writes
    `Literal` fields, and values that the receiver could not restore, such as a new UUID.

    It passes over the schema id that Confluent's serializer puts before an object or an array. It does not write one,
    and does not check the body against that schema.
    """

    content_type = "application/json"

    def __init__(self, *, exclude_unset: bool = False) -> None:
        check_switch("exclude_unset", exclude_unset)
        self._encoder = msgspec.json.Encoder(enc_hook=encoding_hook(has_marks=True, exclude_unset=exclude_unset))
        self._decoders = Decoders(msgspec.json.Decoder)

    def can_decode(self, content_type: str | None) -> bool:
        kind = media_type(content_type)
        return kind in (None, "application/json", "text/json") or (
            kind.startswith("application/") and kind.endswith("+json")
        )

    def encode(self, payload: object) -> bytes:
        try:
            body = _encode(self._encoder, payload)
            if body.find(b"null") >= 0 and PLAIN_CLASSES.get(type(payload), True):  # `in` is twice as slow
                check_numbers(payload)
            return body
        except Exception as error:  # an encoding hook of the payload's own class may raise anything
            raise EncodeError(f"{type(payload).__name__} cannot be written as JSON: {text_of(error)}") from error

    def decode(self, body: bytes, into: Any) -> Any:
        try:
            decode = self._decoders[into]
        except TypeError:
            decode = self._decoders.of_unhashable(into)
        try:
            return decode(body.removeprefix(BOM_UTF8))  # .NET writes a byte order mark
        except UNREADABLE as error:
            if _is_json_in_frame(body):
                return self.decode(body[FRAME_BYTES:], into)
            said, cause = without_refused_value(error)
            text = _other_format(body) or said + class_hint(error, into)
            raise DecodeError(text if body else "the body is empty", content_type=self.content_type) from cause


class MsgpackCodec:
    """`application/msgpack`, also read as `application/x-msgpack`, by msgspec.

    Unset fields of a pydantic model arrive as set, with a warning. `exclude_unset` leaves them out as in `JsonCodec`.
    """

    content_type = "application/msgpack"

    def __init__(self, *, exclude_unset: bool = False) -> None:
        check_switch("exclude_unset", exclude_unset)
        self._encoder = msgspec.msgpack.Encoder(enc_hook=encoding_hook(has_marks=False, exclude_unset=exclude_unset))
        self._decoders = Decoders(msgspec.msgpack.Decoder)

    def can_decode(self, content_type: str | None) -> bool:
        return media_type(content_type) in ("application/msgpack", "application/x-msgpack")

    def encode(self, payload: object) -> bytes:
        try:
            return _encode(self._encoder, payload)
        except Exception as error:  # An encoding hook of the payload's own class may raise anything.
            raise EncodeError(f"{type(payload).__name__} cannot be written as MessagePack: {text_of(error)}") from error

    def decode(self, body: bytes, into: Any) -> Any:
        try:
            decode = self._decoders[into]
        except TypeError:
            decode = self._decoders.of_unhashable(into)
        try:
            return decode(body)
        except UNREADABLE as error:
            said, cause = without_refused_value(error)
            raise DecodeError(said + class_hint(error, into), content_type=self.content_type) from cause


def class_hint(error: BaseException, into: Any) -> str:
    """Advice for a body that can be parsed but does not fit the payload class."""
    is_broken = type(error) is msgspec.DecodeError or isinstance(error, RecursionError)
    return "" if is_broken else f"{CLASS_HINT}{type_name(into)}: correct the sender or the class"


def _encode(encoder: msgspec.json.Encoder | msgspec.msgpack.Encoder, payload: object) -> bytes:
    if type(payload) in PLAIN_CLASSES:
        return encoder.encode(payload)
    body = encoder.encode(with_all_fields(payload))
    if body.find(SECRET_MASK) >= 0:
        check_secrets(payload, type(encoder))
    return body


def _is_json_in_frame(body: bytes) -> bool:
    """Only an object or an array counts, because a short record of Avro can look like a number."""
    return (
        schema_id_of(body) is not None and body.startswith((b"{", b"["), FRAME_BYTES) and _is_json(body[FRAME_BYTES:])
    )


def _is_json(text: bytes) -> bool:
    try:
        msgspec.json.decode(text, type=msgspec.Raw)
    except UNREADABLE:
        return False
    return True


def _other_format(body: bytes) -> str | None:
    """Return the error text for a body that is compressed, has a schema id, or is in another encoding than UTF-8."""
    encoding = "gzip" if body.startswith(b"\x1f\x8b") else detect_encoding(body)
    # JSON in UTF-16 and UTF-32 can begin with a zero byte, too.
    if (id := schema_id_of(body)) is not None and not _is_json(body.decode(encoding, "replace").encode()):
        return (
            f"the body is not JSON, and seems to begin with the schema id {id}; "
            "read it with AvroCodec.registered(…) or ProtobufCodec"
        )
    return None if encoding.startswith("utf-8") else f"the body is in {encoding}, which is not read; send UTF-8"


class Decoders(dict[Any, Callable[[Any], Any]]):
    """Decoders by payload class, each built at its first use."""

    def __init__(self, kind: Callable[..., Any]) -> None:
        self._kind = kind
        self._unhashable: dict[int, tuple[Any, Callable[[bytes], Any]]] = {}

    def of_unhashable(self, into: Any) -> Callable[[bytes], Any]:
        """Return the decoder for a class that is not hashable, such as `Annotated[int, ["x"]]`."""
        found = self._unhashable.get(id(into))
        if found is None:
            if len(self._unhashable) >= MAX_CACHED_CLASSES:
                self._unhashable.clear()
            # The class is kept, too. Otherwise another one could get its id.
            found = self._unhashable[id(into)] = into, _decoder(self._kind, into)
        return found[1]

    def __missing__(self, into: Any) -> Callable[[bytes], Any]:
        if len(self) >= MAX_CACHED_CLASSES:
            self.clear()
        decode = self[into] = _decoder(self._kind, into)
        return decode


def _decoder(kind: Callable[..., Any], into: Any) -> Callable[[bytes], Any]:
    readable = for_msgspec(into)
    decode = _decoder_by_msgspec(kind, readable)
    if readable is not into:
        decode = _then(decode, as_original)
    if contains_rows(into):
        decode = _then(decode, with_validated_rows)
    return keeping_unset(decode, into) if kind is msgspec.json.Decoder and may_have_unset_fields(into) else decode


def _then(decode: Callable[[bytes], Any], finish: Callable[[Any], Any]) -> Callable[[bytes], Any]:
    return lambda body: finish(decode(body))


def _decoder_by_msgspec(kind: Callable[..., Any], into: Any) -> Callable[[bytes], Any]:
    convert = pydantic_reader(into)
    if convert is None:
        decode: Callable[[bytes], Any] = kind(into, dec_hook=decode_foreign).decode
        return (lambda body: converted(decode(body))) if has_converters(into) else decode
    read = kind().decode
    if not has_bytes(into):
        return lambda body: convert(read(body))
    typed: Callable[[bytes], Any] = kind(into, dec_hook=decode_foreign).decode

    def read_bytes(body: bytes) -> Any:
        """Let msgspec decode the base64 of `bytes`. Pydantic would take that text for the bytes themselves."""
        try:
            value = typed(body)
        except msgspec.ValidationError:  # other services may use aliases, and write as pydantic does
            return convert(read(body))
        return converted(value)

    return read_bytes


class TextCodec:
    """`text/plain` in UTF-8; `str` only."""

    content_type = "text/plain; charset=utf-8"

    def can_decode(self, content_type: str | None) -> bool:
        return media_type(content_type) == "text/plain"

    def encode(self, payload: object) -> bytes:
        if not isinstance(payload, str):
            raise EncodeError(f"text/plain carries str, not {type(payload).__name__}")
        try:
            return payload.encode()
        except UnicodeEncodeError as error:
            raise EncodeError(f"no UTF-8 can carry this text: {error}") from error

    def decode(self, body: bytes, into: Any) -> Any:
        try:
            text = body.decode()
        except UnicodeDecodeError as error:
            raise DecodeError(f"not valid UTF-8: {error}", content_type=self.content_type) from error
        if into in (str, object, Any):
            return text
        try:
            return msgspec.convert(text, into, strict=False)
        except ValueError as error:
            said, cause = without_refused_value(error)
            raise DecodeError(said, content_type=self.content_type) from cause


class BytesCodec:
    """`application/octet-stream`: the payload is the body, unchanged. Reads every content type."""

    content_type = OCTET_STREAM

    def can_decode(self, content_type: str | None) -> bool:
        return True

    def encode(self, payload: object) -> bytes:
        body = as_bytes(payload)
        if body is None:
            raise EncodeError(f"{OCTET_STREAM} carries bytes, not {type(payload).__name__}")
        return body

    def decode(self, body: bytes, into: Any) -> Any:
        if into in (bytes, object, Any):
            return body
        raise DecodeError(f"{OCTET_STREAM} gives bytes, not {type_name(into)}", content_type=self.content_type)


def as_bytes(payload: object) -> bytes | None:
    if isinstance(payload, bytes):
        return payload
    if isinstance(payload, bytearray):
        return bytes(payload)
    return payload.tobytes() if isinstance(payload, memoryview) else None


def names_records(codec: object) -> bool:
    """Whether the bodies of a codec name the branches of unions, as Avro's do."""
    return getattr(codec, "names_records", False) is True


def media_type(content_type: str | None) -> str | None:
    return content_type.partition(";")[0].strip().lower() or None if content_type else None
