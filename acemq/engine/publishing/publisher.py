"""`Publisher`: publishes payloads of one class to one destination."""

from collections.abc import Iterable
from typing import Unpack

from acemq._util.builders import needs_await
from acemq.engine.publishing.destination import MessageAddress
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
        self._producer, self._exchange, self._routing_key, self._options = outbound, exchange, routing_key, options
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
