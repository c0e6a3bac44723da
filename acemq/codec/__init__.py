"""Codecs between payloads and bytes: formats, payload classes, claim check, encryption."""

from acemq.codec.claim_check import (
    DEFAULT_THRESHOLD_BYTES,
    INLINE,
    STORED,
    ClaimCheckCodec,
    FilePayloadStore,
    MemoryPayloadStore,
    PayloadStore,
)
from acemq.codec.class_parts import MAX_CACHED_CLASSES
from acemq.codec.codecs import Codecs
from acemq.codec.encryption import EncryptedCodec, Keyring
from acemq.codec.formats import (
    OCTET_STREAM,
    AnyCodec,
    AsyncCodec,
    BytesCodec,
    Codec,
    JsonCodec,
    MsgpackCodec,
    TextCodec,
    WrappingCodec,
    media_type,
)
from acemq.codec.pydantic_models import lacking_fields, rows_in
from acemq.codec.reader import Payload, PayloadType, Reader, classes_of, one_of
from acemq.core.marks import without_marks

__all__ = [
    "DEFAULT_THRESHOLD_BYTES",
    "INLINE",
    "MAX_CACHED_CLASSES",
    "OCTET_STREAM",
    "STORED",
    "AnyCodec",
    "AsyncCodec",
    "BytesCodec",
    "ClaimCheckCodec",
    "Codec",
    "Codecs",
    "EncryptedCodec",
    "FilePayloadStore",
    "JsonCodec",
    "Keyring",
    "MemoryPayloadStore",
    "MsgpackCodec",
    "Payload",
    "PayloadStore",
    "PayloadType",
    "Reader",
    "TextCodec",
    "WrappingCodec",
    "classes_of",
    "lacking_fields",
    "media_type",
    "one_of",
    "rows_in",
    "without_marks",
]
