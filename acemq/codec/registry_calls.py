"""The calls of a codec to its schema registry."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from weakref import WeakValueDictionary

from acemq._util.checks import check_object
from acemq.codec.schemas import SchemaLookup
from acemq.core.clock import Duration, check_duration
from acemq.core.reasons import text_of
from acemq.errors import ConfigurationError, DecodeError, SchemaNotFoundError, SchemaRegistryError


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
        self._kind, self._content_type, self._parse = kind, content_type, parse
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
