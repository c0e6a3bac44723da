"""Claim check: a large payload is kept in a store, and the message has only its key.

The bodies are those of `fixtures/wire/CONTRACT.md`, section 10.
"""

import asyncio
import os
import re
from collections.abc import Awaitable, Callable
from datetime import timedelta
from pathlib import Path
from typing import Any, Protocol

from acemq._util.aio import is_cancelled
from acemq._util.inspection import implements
from acemq.codec.codecs import ciphers_in, without_io
from acemq.codec.formats import AnyCodec, WrappingCodec, as_bytes, names_records
from acemq.core.clock import Duration, check_duration
from acemq.core.envelope import new_id
from acemq.errors import AcemqError, ConfigurationError, DecodeError, PayloadStoreError

DEFAULT_THRESHOLD_BYTES = 65_536
INLINE = b"\xac\x01\x00"
STORED = b"\xac\x01\x01"

_PARTIAL = ".partial"
PAYLOAD_KEY = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}")


class PayloadStore(Protocol):
    """Store of large payloads. Exceptions other than the documented ones mean that the store cannot be reached now."""

    async def put(self, payload: bytes) -> str:
        """Store a payload and return its key."""
        ...

    async def get(self, key: str) -> bytes:
        """Return a payload. Raises `KeyError` if the store has none with this key.

        The key comes from a message, and its sender may be an attacker. Check it before you use it in a path or query.
        """
        ...

    async def delete(self, key: str) -> None:
        """Delete a payload, if it exists. acemq never calls this: only the application knows when a payload can go."""
        ...


class MemoryPayloadStore:
    """Keeps payloads in this process; for tests, and for programs of one process."""

    def __init__(self) -> None:
        self._payloads: dict[str, bytes] = {}

    def __len__(self) -> int:
        return len(self._payloads)

    async def put(self, payload: bytes) -> str:
        key = new_id()
        self._payloads[key] = payload
        return key

    async def get(self, key: str) -> bytes:
        return self._payloads[key]

    async def delete(self, key: str) -> None:
        self._payloads.pop(key, None)


class FilePayloadStore:
    """Keeps each payload as a file of one folder, which several processes and machines may share.

    A file has its final name only when all of it is on the disk. Nothing outside of the folder is touched, regardless
    of the key that a message names.
    """

    def __init__(self, folder: str | Path) -> None:
        self._folder = Path(folder)

    async def put(self, payload: bytes) -> str:
        key = new_id()
        await asyncio.to_thread(self._write, key, payload)
        return key

    async def get(self, key: str) -> bytes:
        path = self._path(key)
        try:
            return await asyncio.to_thread(path.read_bytes)
        except FileNotFoundError:
            if not await asyncio.to_thread(self._folder.is_dir):
                raise  # the folder itself is missing
            raise KeyError(key) from None

    async def delete(self, key: str) -> None:
        path = self._path(key)
        await asyncio.to_thread(path.unlink, missing_ok=True)

    def _path(self, key: str) -> Path:
        if not PAYLOAD_KEY.fullmatch(key) or key.endswith(_PARTIAL):
            raise KeyError(key)
        return self._folder / key

    def _write(self, key: str, payload: bytes) -> None:
        path = self._path(key)
        partial = path.with_name(key + _PARTIAL)
        try:
            with partial.open("xb") as file:
                file.write(payload)
                file.flush()
                os.fsync(file.fileno())
            partial.rename(path)
        except BaseException:
            partial.unlink(missing_ok=True)
            raise
        _sync_folder(self._folder)


def _sync_folder(folder: Path) -> None:
    """Write the folder to the disk, so that the new file name survives a power cut."""
    if os.name != "posix":
        return
    opened = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(opened)
    finally:
        os.close(opened)


class ClaimCheckCodec:
    """Encodes with `inner`, and puts bodies of at least `threshold` bytes into the store.

    It also decodes bodies that were sent without a claim check. Raises `PayloadStoreError` if the store cannot be
    reached within `timeout`: the publish is refused, or the message waits with the same attempt. A key that the store
    does not have is a `DecodeError`.
    """

    def __init__(
        self,
        inner: AnyCodec,
        store: PayloadStore,
        *,
        threshold: int = DEFAULT_THRESHOLD_BYTES,
        timeout: Duration = timedelta(seconds=30),
    ) -> None:
        if threshold < 0:
            raise ConfigurationError(f"threshold={threshold} must be 0 or more bytes; 0 stores everything")
        self._inner = inner
        self._store = store
        self._threshold = threshold
        self.acemq_ciphers = ciphers_in(inner)
        self._timeout = check_duration("timeout", timeout).total_seconds()
        self._wrapping = inner if implements(inner, WrappingCodec) else None
        self.content_type = inner.content_type
        self.names_records = names_records(inner)
        self.without_io = without_io(inner)

    def can_decode(self, content_type: str | None) -> bool:
        return self._inner.can_decode(content_type)

    def unwraps(self, content_type: str | None) -> bool:
        return self._wrapping is None or self._wrapping.unwraps(content_type)

    def label(self, content_type: str) -> str:
        return content_type if self._wrapping is None else self._wrapping.label(content_type)

    async def encode(self, payload: object) -> bytes:
        raw = as_bytes(payload) if self._wrapping is None else None
        body: bytes = raw if raw is not None else await _awaited(self._inner.encode(payload))
        if len(body) < self._threshold:
            return INLINE + body
        key = await self._reached(lambda: self._store.put(body), "a payload could not be put into")
        if not key:
            raise PayloadStoreError("the payload store gave an empty key for a payload")
        return STORED + key.encode()

    async def decode(self, body: bytes, into: Any) -> Any:
        if body.startswith(INLINE):
            body = body[len(INLINE) :]
        elif (key := self.key_of(body)) is not None:
            body = await self._fetched(key)
        if into is bytes and self._wrapping is None:
            return body
        return await _awaited(self._inner.decode(body, into))

    async def acemq_inlined(self, body: bytes) -> bytes:
        """For acemq itself. Return the body as it would be if its payload were not in the store."""
        key = self.key_of(body)
        return body if key is None else INLINE + await self._fetched(key)

    @staticmethod
    def key_of(body: bytes) -> str | None:
        """Return the key in a body; `None` if the body contains the payload itself."""
        return body[len(STORED) :].decode(errors="replace") if body.startswith(STORED) else None

    async def _fetched(self, key: str) -> bytes:
        try:
            return await self._reached(lambda: self._store.get(key), f"payload {key!r} could not be read from")
        except PayloadStoreError as error:
            if isinstance(error.__cause__, TimeoutError | ConnectionError | AcemqError):
                raise
            # A guess would park good messages: a folder that is not mounted also says "not found".
            advice = "If this means that the payload is gone, `get` must raise KeyError, which parks the message"
            raise PayloadStoreError(f"{error}. {advice}") from error.__cause__
        except KeyError:
            missing = f"payload {key!r} is not in the payload store; it was deleted, or this is another store"
        raise DecodeError(missing, content_type=self.content_type)

    async def _reached[T](self, ask: Callable[[], Awaitable[T]], what: str) -> T:
        try:
            async with asyncio.timeout(self._timeout):
                return await ask()
        except KeyError:
            raise
        except (Exception, asyncio.CancelledError) as error:
            if isinstance(error, asyncio.CancelledError) and is_cancelled():
                raise
            why = f"no answer within {self._timeout:g} s" if isinstance(error, TimeoutError) else str(error)
            raise PayloadStoreError(f"{what} the payload store: {type(error).__name__}: {why}") from error


async def _awaited(made: Any) -> Any:
    return await made if asyncio.iscoroutine(made) else made
