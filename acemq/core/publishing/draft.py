"""`Draft`: a message before it is encoded, for hooks and for batches with several destinations."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from typing import Any, Unpack, cast

from acemq._util.checks import check_option_names
from acemq.core.codec import AnyCodec
from acemq.core.envelope import Envelope
from acemq.core.message import current_message
from acemq.core.publishing.options import PUBLISH_OPTIONS, PublishOptions, delay_of, with_envelope
from acemq.errors import ConfigurationError


class Draft:
    """A message that is not encoded yet. Hooks can change it.

    You make drafts for `publish_batch`. The library makes them for the hooks of a `PublishInterceptor`. The envelope is
    frozen, so a hook replaces it: `draft.envelope = draft.envelope.replace(headers=…)`.
    """

    __slots__ = (
        "_codec",
        "_envelope",
        "_options",
        "_type",
        "exchange",
        "mandatory",
        "payload",
        "persistent",
        "routing_key",
    )

    def __init__(self, exchange: str, routing_key: str, payload: object, **options: Unpack[PublishOptions]) -> None:
        """Takes the options of a publish, except `timeout` and `transaction`."""
        check_option_names("Draft", options, PUBLISH_OPTIONS)
        if "timeout" in options:
            raise ConfigurationError("timeout= is for the whole batch; pass it to publish_batch(timeout=…)")
        if "transaction" in options:
            raise ConfigurationError("transaction= does not work with drafts; use send, publish or their _many")
        self.exchange, self.routing_key, self.payload = exchange, routing_key, payload
        self.persistent, self.mandatory = options.get("persistent", True), options.get("mandatory", True)
        self._type = routing_key
        self._codec = options.get("codec")
        self._envelope = options.get("envelope")
        self._options = options

    @property
    def envelope(self) -> Envelope:
        """Envelope of the message, made when it is first needed. Its origin is added when the message is sent."""
        if self._envelope is None:
            self._envelope = _build_envelope(self._type, self._options)
        return self._envelope

    @envelope.setter
    def envelope(self, envelope: Envelope) -> None:
        self._envelope = envelope

    @property
    def codec(self) -> AnyCodec | None:
        """Codec of the payload. `None`: that of the connection."""
        return self._codec

    @codec.setter
    def codec(self, codec: AnyCodec) -> None:
        self._codec = codec

    @property
    def given(self) -> PublishOptions:
        """The options as they were given."""
        return self._options

    @property
    def delay(self) -> timedelta | None:
        return delay_of(self._options)

    def complete(self, envelope: Callable[[str, PublishOptions], Envelope], codec: AnyCodec) -> None:
        """Fill in what the connection decides. Refuses options that contradict each other."""
        made = envelope(self._type, self._options) if self._envelope is None or "envelope" in self._options else None
        self._envelope, self._codec = self._envelope or made, self._codec or codec

    def options(self) -> PublishOptions:
        """Return the options to publish this draft. The values of the envelope win."""
        options = with_envelope(self.envelope, self._options)
        options["persistent"], options["mandatory"] = self.persistent, self.mandatory
        if self._codec is not None:
            options["codec"] = self._codec
        return options

    def options_without_envelope(self) -> PublishOptions:
        """Return the given options and what hooks have added, for a message that gets another envelope on its way."""
        options = self._options.copy()
        if self.envelope.headers:
            options["headers"] = self.envelope.headers
        options["persistent"], options["mandatory"] = self.persistent, self.mandatory
        if self._codec is not None:
            options["codec"] = self._codec
        return options

    def __repr__(self) -> str:
        return f"<Draft for {self.exchange or 'queue'} {self.routing_key!r}>"


def build_draft(exchange: str, routing_key: str, payload: object, options: PublishOptions | None) -> Draft:
    """Return the draft of one publish, whose time limit and transaction stay with the call."""
    rest = {name: value for name, value in options.items() if name not in _CALL_OPTIONS} if options else {}
    return Draft(exchange, routing_key, payload, **cast("PublishOptions", rest))


def _build_envelope(type: str, options: PublishOptions) -> Envelope:
    given: dict[str, Any] = {name: value for name, value in options.items() if name in _ENVELOPE_ARGUMENTS}
    if "message_id" in options:
        given["id"] = options["message_id"]
    handled = current_message() if not given.keys() & {"correlation_id", "causation_id"} else None
    if handled is not None:
        given |= {"correlation_id": handled.correlation_id, "causation_id": handled.id}
    return Envelope.of(options.get("type", type), **given)


_CALL_OPTIONS = frozenset({"timeout", "transaction"})
"""Options of a call, which a draft cannot have."""
_ENVELOPE_ARGUMENTS = frozenset({"headers", "version", "correlation_id", "causation_id", "claim"})
