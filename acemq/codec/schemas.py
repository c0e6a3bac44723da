"""The port to a schema registry (`fixtures/wire/CONTRACT.md`, section 12)."""

from dataclasses import dataclass
from hashlib import sha256
from typing import Protocol

from acemq.errors import ConfigurationError

MAX_NAME_BYTES = 255
MAX_DEFINITION_BYTES = 1_048_576
MAX_SCHEMA_ID = 2**32 - 1
FRAME_BYTES = 5
"""A body that names its schema begins with a zero byte, and the id in four bytes."""


@dataclass(frozen=True)
class Schema:
    """One version of a subject in a schema registry."""

    id: int
    """Names the schema in a body. It counts from 1 in each registry, and never changes."""
    subject: str
    version: int
    """Counts from 1 in each subject."""
    kind: str
    """Language of the definition, such as `avro`."""
    definition: str
    fingerprint: str
    """SHA-256 of the definition as it was given, in hexadecimal digits."""


class SchemaLookup(Protocol):
    """The part of a `SchemaRegistry` that a codec needs."""

    async def register(self, subject: str, kind: str, definition: str) -> Schema:
        """Add a definition as the next version of a subject. If the subject has it already, return that version."""
        ...

    async def by_id(self, id: int) -> Schema:
        """Return the schema with this id. Raises `SchemaNotFoundError`."""
        ...


class SchemaRegistry(SchemaLookup, Protocol):
    """Keeps schemas by id. Exceptions other than the documented ones mean that it cannot be reached now."""

    async def latest(self, subject: str) -> Schema:
        """Return the highest version of a subject. Raises `SchemaNotFoundError`."""
        ...

    async def versions(self, subject: str) -> list[Schema]:
        """Return all versions of a subject, the oldest first."""
        ...


def frame_of(id: int) -> bytes:
    return b"\0" + id.to_bytes(FRAME_BYTES - 1)


def schema_id_of(body: bytes) -> int | None:
    """Return the id in the frame of a body. `None`: it has no frame."""
    return int.from_bytes(body[:FRAME_BYTES]) if len(body) >= FRAME_BYTES and not body[0] else None


def fingerprint_of(definition: str) -> str:
    return sha256(definition.encode()).hexdigest()


def check_subject(subject: str) -> None:
    _check_text("subject", subject, 1, MAX_NAME_BYTES)


def check_registration(subject: str, kind: str, definition: str) -> None:
    """Refuse texts that a database would refuse or cut."""
    check_subject(subject)
    _check_text("kind", kind, 1, MAX_NAME_BYTES)
    _check_text("definition", definition, 0, MAX_DEFINITION_BYTES)


def _check_text(what: str, text: object, least: int, most: int) -> None:
    encoded = text.encode(errors="replace") if isinstance(text, str) else b""
    if encoded.decode() != text or b"\0" in encoded or not least <= len(encoded) <= most:
        raise ConfigurationError(f"{what}={text!r:.60} must be text of {least} to {most:,} bytes of UTF-8, without NUL")
