"""`Destination`: an object that knows where its payloads go, so that an outbox can send to it."""

from typing import Protocol

import msgspec

from acemq.core.headers import Headers
from acemq.engine.publishing.options import PublishOptions
from acemq.engine.publishing.read_back import DeclaredClasses
lazy from acemq.engine.publishing.encoding import Encoder


class MessageAddress(msgspec.Struct, frozen=True):
    """The destination and the options of one message."""

    exchange: str
    routing_key: str
    options: PublishOptions
    key: str | bytes | None = None
    """Messages with this key keep their order."""
    target: str | None = None
    """The kind of destination that the sender expects. See `acemq.patterns.base.targets`."""
    reserved_headers: Headers = {}
    """Headers that the pattern adds to those of the envelope."""
    declared: DeclaredClasses | None = None
    """The payload classes of the destination."""
    record_id: str | None = None
    """The id of its outbox record. `None`: that of the message."""


class Destination[T](Protocol):
    """An ordered queue, a pipeline, a stream, a bus or a publisher."""

    def address_of(
        self, payload: T, key: str | bytes | None, options: PublishOptions, encoder: Encoder, /
    ) -> MessageAddress:
        """Return the address of a message for an outbox. Refuses what a direct send would refuse. No I/O."""
        ...
