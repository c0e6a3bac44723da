"""The port to a schema registry, with the calls that a codec makes to it (`fixtures/wire/CONTRACT.md`, section 12)."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from hashlib import sha256
from typing import Protocol
from weakref import WeakValueDictionary

from acemq._util.checks import check_object
from acemq.core.clock import Duration, check_duration
from acemq.core.reasons import text_of
from acemq.errors import ConfigurationError, DecodeError, SchemaNotFoundError, SchemaRegistryError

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


class RegistryCalls[S]:
    """Fetches the schemas of one kind, each once, and keeps them in the form `S` that the codec needs."""

    def __init__(
        self, registry: SchemaLookup, timeout: Duration, kind: str, content_type: str, parse: Callable[[str, str], S]
    ) -> None:
        """`parse` gets a definition and the schema's name for errors. It raises `ConfigurationError` for a bad one."""
        check_object("registry", registry)
        self.registry = registry
        self.known: dict[int, S] = {}
        self._timeout = check_duration("timeout", timeout).total_seconds()
        self._kind = kind
        self._content_type = content_type
        self._parse = parse
        self._turns: WeakValueDictionary[asyncio.AbstractEventLoop, asyncio.Lock] = WeakValueDictionary()

    async def fetch(self, id: int) -> S:
        """Raises `DecodeError` if the schema is missing or of no use, and `SchemaRegistryError` without an answer."""
        try:
            async with self.asking(f"return schema {id}"):
                if id in self.known:
                    return self.known[id]
                found = await self.registry.by_id(id)
        except SchemaNotFoundError as error:
            raise self._refusal(f"{error}; does the sender use another one?") from error
        name = f"{id} ({found.subject!r}, version {found.version})" if found.subject else str(id)
        if found.kind.lower() != self._kind.lower():
            raise self._refusal(f"schema {name} is of kind {found.kind!r}, not {self._kind}")
        try:
            parsed = self.known[id] = self._parse(found.definition, name)
        except ConfigurationError as error:
            raise self._refusal(f"schema {name} cannot be used: {error}") from error
        return parsed

    @asynccontextmanager
    async def asking(self, what: str) -> AsyncGenerator[None]:
        """Let one task of an event loop ask at a time. A burst of first messages would overload the registry."""
        turn = self._turns.setdefault(asyncio.get_running_loop(), asyncio.Lock())
        try:
            async with asyncio.timeout(self._timeout), turn:
                yield
        except SchemaNotFoundError:
            raise
        except Exception as error:
            cause = getattr(error, "orig", None) or error  # SQLAlchemy's own text has the whole statement
            why = f"no answer within {self._timeout:g} s" if isinstance(error, TimeoutError) else text_of(cause)
            raise SchemaRegistryError(f"the schema registry could not {what}: {type(error).__name__}: {why}") from error

    def _refusal(self, text: str) -> DecodeError:
        return DecodeError(text, content_type=self._content_type)
