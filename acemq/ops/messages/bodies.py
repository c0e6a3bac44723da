"""Reads and writes the body of a dead letter with the codec and the class of its handler."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import msgspec

from acemq.codec import ClaimCheckCodec, Codecs, JsonCodec, Payload, Reader
from acemq.core.topology.names import ordered_queue_of
from acemq.engine.connection import Connection, runtime_of
from acemq.errors import ConfigurationError, DecodeError, EncodeError, HandlerTypeError
from acemq.ops.base.typed_numbers import check_none_is_rounded, quoting_decimals
from acemq.ops.base.wording import quoted
from acemq.ops.messages.dead_letters import DeadLetter
from acemq.ops.messages.edits import keeping_marks, new_unknown_fields
lazy from acemq.app.parts import Input
lazy from acemq.app.program import Program

_JSON = "application/json"
MAX_JSON_BYTES = 512 * 1024 * 1024
"""No transport carries a larger message."""
MAX_NAMED_FIELDS = 5
_ROOM_FOR_LAYOUT = 8
"""A body that is indented and saved as UTF-16 can be so many times as long."""


def handler_of(message: DeadLetter, source: str, program: Program | None) -> Input | None:
    """Return the handler of the queue in which the message has failed. A bus has one for each type."""
    queue = message.failed_queue or source.rpartition(".")[0]
    handlers = program.handlers if program else ()
    of_queue = [each for each in handlers if each.source == queue]
    of_partitions = [each for each in handlers if each.partitions and each.source == ordered_queue_of(queue)]
    for each in of_queue or of_partitions:
        if not each.types or message.type in each.types:
            return each
    return None


class _JsonForm(NamedTuple):
    text: bytes
    kind: Payload[Any] | None
    """The class into which the text is read for the codec. `None`: the body is JSON itself, and keeps its digits."""


class MessageBody:
    """The body of one dead letter. Its methods raise `ConfigurationError` for what this process cannot do."""

    def __init__(self, mq: Connection, source: str, message: DeadLetter, program: Program | None) -> None:
        self._message = message
        limit = mq.capabilities.max_message or MAX_JSON_BYTES
        self._max_bytes = max(limit, len(message.body))  # A copy of the message may be as large as it is.
        self.handler = handler_of(message, source, program)
        codec = self.handler.codec if self.handler else None
        self._codecs = runtime_of(mq).codecs if codec is None else Codecs.of(codec)
        self._class: Payload[Any] = self.handler.payload if self.handler else object

    async def as_json(self) -> bytes:
        """Return the body as JSON. One that was meant to be JSON and has a mistake is returned as it is."""
        return (await self._json_form()).text

    async def max_json_bytes(self) -> int:
        """Return the size beyond which a text for `with_json` need not be read."""
        original = await self.as_json()
        codec = self._codecs.reader_of(self._message.content_type)
        has_store = self._codecs.is_async or isinstance(codec, ClaimCheckCodec)
        return MAX_JSON_BYTES if has_store else self._max_bytes + _ROOM_FOR_LAYOUT * len(original)

    async def unknown_fields(self, body: bytes) -> list[str]:
        """Return the fields that a new body has added, and that the handler would not get, such as misspelt ones."""
        original = None
        with suppress(DecodeError):
            original = await self.read(self._message.body, object)
        with suppress(DecodeError, RecursionError):
            return new_unknown_fields(original, await self.read(body, object), self._class)
        return []

    async def with_json(self, text: bytes) -> bytes:
        """Return a body of the same format for this JSON. An unset field stays so, unless it has changed."""
        form = await self._json_form()
        try:
            msgspec.json.decode(text)
            text = keeping_marks(form.text if is_json(form.text) else b"", text)
        except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
            raise ConfigurationError(f"the new body is not JSON: {error}") from None
        text = self._with_exact_decimals(text, form)
        if form.kind is None:
            return await self.with_payload(text)
        try:
            return await self.with_payload(self._read_json(text, form.kind))
        except ConfigurationError:
            if form.kind is self._class:
                raise
        return await self.with_payload(self._read_json(text, self._class))  # A codec with schemas needs the class.

    async def with_payload(self, payload: object) -> bytes:
        """Return a body of the same format for this payload, which the handler can read."""
        await self._check_decodable()
        content_type = self._message.content_type
        try:
            # The codec that reads the body also writes it, so that an encrypted one stays encrypted.
            body, _ = await Codecs(self._codecs.reader_of(content_type)).write_async(payload)
        except (EncodeError, DecodeError) as error:
            raise ConfigurationError(f"the new body cannot be encoded as {content_type}: {error}") from error
        if len(body) > self._max_bytes:
            raise ConfigurationError(
                f"the new body has {len(body):,} bytes, and {self._max_bytes:,} are allowed; nothing was changed"
            )
        try:
            await self.read(body)
        except DecodeError as error:
            if isinstance(payload, bytes):  # Unlike a codec that encrypts, this names the field.
                self._read_json(payload, self._class)
            raise _misfit(error) from error
        return body

    async def read(self, body: bytes, kind: Payload[Any] | None = None) -> Any:
        """Return the payload that the handler would get, or one of another class. Raises `DecodeError`."""
        reader = Reader(self._codecs, kind or self._class)
        return await reader.read_async(body, self._message.content_type, self._message.type)

    def _with_exact_decimals(self, text: bytes, form: _JsonForm) -> bytes:
        """A body in another format than JSON is written from plain values, in which each fraction is a `float`."""
        if self.handler is None and form.kind is not None:
            check_none_is_rounded(text)

        def as_handled(variant: bytes) -> object:
            written = variant if form.kind is None else msgspec.json.encode(msgspec.json.decode(variant))
            return self._read_json(written, self._class)

        return quoting_decimals(text, as_handled) if self.handler else text

    async def _check_decodable(self) -> None:
        with suppress(DecodeError):
            await self.read(self._message.body, object)
            return
        try:
            await self.read(self._message.body)
        except DecodeError as error:
            if await self._broken_json() is not None:
                return
            advice = "send a new message instead" if self.handler else "use the App that has its codec, as with --app"
            raise ConfigurationError(f"this process cannot decode the body: {error}; {advice}") from error

    async def _broken_json(self) -> bytes | None:
        """Return the text of a body that should be JSON and is not, as with a comma too many."""
        body = self._message.body
        with suppress(DecodeError, UnicodeError):
            text: bytes = await self.read(body, bytes)
            text.decode()
            is_unwrapped = text != body
            if is_unwrapped or isinstance(self._codecs.reader_of(self._message.content_type), JsonCodec):
                return None if is_json(text) else text
        return None

    async def _json_form(self) -> _JsonForm:
        """Prefer the forms that need no class, as it would drop the fields that it does not know."""
        await self._check_decodable()
        body = self._message.body
        with suppress(DecodeError, msgspec.DecodeError, UnicodeError):
            unwrapped: bytes = await self.read(body, bytes)
            if msgspec.json.decode(unwrapped) == await self.read(body, object):
                return _JsonForm(unwrapped, None)
        kinds: list[Payload[Any]] = [object, self._class]
        for kind in kinds:
            with suppress(DecodeError, EncodeError, ConfigurationError):
                value = await self.read(body, kind)
                text = JsonCodec().encode(value)
                if self._read_json(text, kind) == value:
                    return _JsonForm(text, kind)
        if (broken := await self._broken_json()) is not None:
            return _JsonForm(broken, None)
        raise ConfigurationError("the body has values that JSON cannot hold; call correct_dead_letter() in Python")

    def _read_json(self, text: bytes, kind: Payload[Any]) -> Any:
        try:
            return Reader(Codecs.default(), kind).read(text, _JSON, self._message.type)
        except (DecodeError, HandlerTypeError) as error:
            raise _misfit(error) from error


def is_json(text: bytes) -> bool:
    try:
        msgspec.json.decode(text)
    except msgspec.DecodeError, UnicodeError, RecursionError:
        return False
    return True


def unknown_fields_text(paths: Sequence[str]) -> str:
    more = f" and {len(paths) - MAX_NAMED_FIELDS:,} more" if paths[MAX_NAMED_FIELDS:] else ""
    names = ", ".join(map(quoted, paths[:MAX_NAMED_FIELDS]))
    return f"the handler's class does not have {names}{more}, and would ignore that; check the spelling"


def _misfit(error: Exception) -> ConfigurationError:
    reason = error.__cause__ or error  # The advice of the codec is meant for a sender.
    return ConfigurationError(f"the new body does not fit its handler: {reason}; nothing was changed")
