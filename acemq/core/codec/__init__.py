"""Codecs between payloads and bytes: formats, payload classes, claim check, encryption."""

from acemq.core.codec.claim_check import (
    DEFAULT_THRESHOLD_BYTES,
    INLINE,
    STORED,
    ClaimCheckCodec,
    FilePayloadStore,
    MemoryPayloadStore,
    PayloadStore,
)
from acemq.core.codec.class_parts import MAX_CACHED_CLASSES
from acemq.core.codec.codecs import Codecs
from acemq.core.codec.encryption import EncryptedCodec, Keyring
from acemq.core.codec.formats import (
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
from acemq.core.codec.reader import Payload, PayloadType, Reader, one_of
from acemq.core.codec.unset_fields import without_marks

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
    "media_type",
    "one_of",
    "without_marks",
]
