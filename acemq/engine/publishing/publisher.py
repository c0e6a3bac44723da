"""`Publisher`, and the protocol `Destination` by which an outbox sends to it or to a pattern."""

from collections.abc import Iterable
from typing import Protocol, Unpack

import msgspec

from acemq._util.builders import needs_await
from acemq.core.headers import Headers
from acemq.engine.publishing.encoding import Encoder
from acemq.engine.publishing.options import PublishOptions
from acemq.engine.publishing.producer import Producer
from acemq.engine.publishing.read_back import DeclaredClasses
from acemq.engine.publishing.receipt import Receipt


class Publisher[T]:
    """Publishes payloads of one class to one exchange and routing key. It needs no I/O to make; tasks can share it."""

    def __init__(
        self, outbound: Producer, exchange: str, routing_key: str, options: PublishOptions, payload: object = object
    ) -> None:
        self._producer = outbound
        self._exchange = exchange
        self._routing_key = routing_key
        self._options = options
        # A consumer may read another class than the publisher's, such as one of its subclasses.
        self._declared = DeclaredClasses(payload, only_warns=True)

    @needs_await("publish(…) of acemq.blocking")
    async def publish(
        self, payload: T, *, routing_key: str | None = None, **options: Unpack[PublishOptions]
    ) -> Receipt:
        return await self._producer.publish(
            self._exchange, self._key(routing_key), payload, self._with(options), declared=self._declared
        )

    @needs_await("publish_many(…) of acemq.blocking")
    async def publish_many(
        self, payloads: Iterable[T], *, routing_key: str | None = None, **options: Unpack[PublishOptions]
    ) -> list[Receipt]:
        return await self._producer.publish_many(
            self._exchange, self._key(routing_key), payloads, self._with(options), declared=self._declared
        )

    def address_of(
        self, payload: T, key: str | bytes | None, options: PublishOptions, encoder: Encoder, /
    ) -> MessageAddress:
        """Called by an outbox that sends to this publisher's destination."""
        return MessageAddress(self._exchange, self._routing_key, self._with(options), key, declared=self._declared)

    def _key(self, routing_key: str | None) -> str:
        return self._routing_key if routing_key is None else routing_key

    def _with(self, options: PublishOptions) -> PublishOptions:
        return {**self._options, **options} if options else self._options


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
    """An object that knows where its payloads go: an ordered queue, a pipeline, a stream, a bus or a publisher."""

    def address_of(
        self, payload: T, key: str | bytes | None, options: PublishOptions, encoder: Encoder, /
    ) -> MessageAddress:
        """Return the address of a message for an outbox. Refuses what a direct send would refuse. No I/O."""
        ...
