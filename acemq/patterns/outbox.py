"""Outbox: messages are written in the caller's transaction, and published once it is committed."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Unpack

from acemq._util.aio import Opening
from acemq._util.checks import check_range
from acemq._util.inspection import implements
from acemq.core.clock import check_duration
from acemq.core.codec import Codecs
from acemq.core.connection import Connection, Runtime, runtime_of
from acemq.core.publishing import Draft, PublishOptions
from acemq.core.topology import check_key
from acemq.core.transport import Outgoing
from acemq.errors import ConfigurationError
from acemq.patterns.relay import OutboxPublisher, OutboxRelay, RelaySweep
from acemq.stores import OutboxRecord, OutboxStore, OutboxWriter

if TYPE_CHECKING:
    from acemq._drivers.sql.joining import AsyncTransaction, SyncTransaction

MAX_BATCH_SIZE = 1_000
_UNSUPPORTED_OPTIONS = (
    *("delay", "timeout", "persistent", "priority", "expires_in", "reply_to", "ordering_key"),
    *("transaction", "track"),
)
"""Options that a record does not keep, or that the relay decides."""


class Outbox:
    """An outbox store, and the connection that publishes its records. Nothing is open until a relay is started."""

    def __init__(self, connection: Connection, store: OutboxStore) -> None:
        if not implements(store, OutboxStore):
            raise ConfigurationError(
                f"store={store!r} is not an outbox store; "
                "it needs claim, published, failed, give_back and pending_count"
            )
        self.connection, self.store = connection, store

    def bind(self, within: AsyncTransaction) -> BoundOutbox:
        """Return an outbox for one transaction of the caller. It never commits, rolls back or flushes."""
        return BoundOutbox(self.connection, self._writer(), within)

    def bind_sync(self, within: SyncTransaction) -> BoundSyncOutbox:
        """Return an outbox for a synchronous session or connection, in any thread."""
        return BoundSyncOutbox(self.connection, self._writer(), within)

    def relay(self, *, interval: timedelta = timedelta(seconds=1), batch: int = 100) -> Opening[OutboxRelay]:
        """Publish committed records until the relay is closed. Any number of processes can have one.

        A record is published at once if the store can wake the relay, and within `interval` in any case. Opening raises
        `TopologyError` if the table of the store does not fit. A running relay raises nothing.
        """
        check_duration("interval", interval)
        check_range("batch", batch, 1, MAX_BATCH_SIZE)
        relay = OutboxRelay(self.connection, self.store, interval=interval, batch=batch)
        return Opening(
            f"relay of {getattr(self.store, 'name', 'an outbox')}", relay.start, lambda opened: opened.close()
        )

    async def sweep(self, most: int = 100) -> RelaySweep:
        """Publish up to `most` due records, those of one key in their order, and mark them. Each is tried once.

        Raises what the store raises for a fetch.
        """
        check_range("most", most, 1, MAX_BATCH_SIZE)
        return await OutboxPublisher(runtime_of(self.connection), self.store).sweep(most)

    def _writer(self) -> OutboxWriter:
        if implements(self.store, OutboxWriter):
            return self.store
        raise ConfigurationError(f"{type(self.store).__name__} has no add(), so it can be relayed, but not written to")


class BoundOutbox:
    """Writes messages to the outbox in one transaction. They are published only if it is committed."""

    def __init__(self, connection: Connection, store: OutboxWriter, within: AsyncTransaction) -> None:
        self._runtime, self._store, self._within = runtime_of(connection), store, within

    async def publish(
        self,
        exchange: str,
        routing_key: str,
        payload: object,
        *,
        key: str | None = None,
        **options: Unpack[PublishOptions],
    ) -> OutboxRecord:
        """Write an encoded message. It is published after the commit, at least once.

        Records with the same `key` are published in the order of their commits. Options that a record does not keep are
        refused: `delay`, `timeout`, `persistent`, `priority`, `expires_in`, `reply_to`, `ordering_key`. Use
        `mandatory=False` for an event that no queue has to receive.

        A message whose id the outbox has already is not written again. Raises `ConfigurationError` if that id has
        another exchange or routing key.
        """
        draft = _build_draft(self._runtime, exchange, routing_key, payload, key, options)
        chain = self._runtime.producer.chain
        if chain is not None:
            await chain.run_before(draft)
        try:
            codecs = Codecs.of(draft.codec or self._runtime.codecs)
            encoded = await codecs.write_async(draft.payload, options.get("content_type")) if codecs.is_async else None
            record = _build_record(self._runtime, draft, key, encoded)
        except Exception as error:
            if chain is not None:
                await chain.run_after(draft, error)
            raise
        await self._store.add(record, self._within)
        return record

    async def send(
        self, queue: str, payload: object, *, key: str | None = None, **options: Unpack[PublishOptions]
    ) -> OutboxRecord:
        """Write a message for one queue, as `publish` does."""
        return await self.publish("", queue, payload, key=key, **options)


class BoundSyncOutbox:
    """Like `BoundOutbox`, for a synchronous session. Its codec and its `before_publish` hooks must not be `async`."""

    def __init__(self, connection: Connection, store: OutboxWriter, within: SyncTransaction) -> None:
        self._runtime, self._store, self._within = runtime_of(connection), store, within

    def publish(
        self,
        exchange: str,
        routing_key: str,
        payload: object,
        *,
        key: str | None = None,
        **options: Unpack[PublishOptions],
    ) -> OutboxRecord:
        """See `BoundOutbox.publish`."""
        draft = _build_draft(self._runtime, exchange, routing_key, payload, key, options)
        chain = self._runtime.producer.chain
        if chain is not None:
            chain.run_before_sync(draft)
        record = _build_record(self._runtime, draft, key)
        self._store.add_sync(record, self._within)
        return record

    def send(
        self, queue: str, payload: object, *, key: str | None = None, **options: Unpack[PublishOptions]
    ) -> OutboxRecord:
        """Write a message for one queue, as `publish` does."""
        return self.publish("", queue, payload, key=key, **options)


def _build_draft(
    runtime: Runtime, exchange: str, routing_key: str, payload: object, key: str | None, options: PublishOptions
) -> Draft:
    given = [name for name in _UNSUPPORTED_OPTIONS if name in options]
    if given:
        raise ConfigurationError(
            f"{given[0]}= is not kept by an outbox record; relayed messages are persistent and sent at once"
        )
    if key is not None:
        check_key("key", key)
    draft = Draft(exchange, routing_key, payload, **options)
    draft.complete(runtime.producer.encoder.envelope, runtime.codecs)
    return draft


def _build_record(
    runtime: Runtime, draft: Draft, key: str | None, encoded: tuple[bytes, str] | None = None
) -> OutboxRecord:
    if not draft.persistent:
        raise ConfigurationError("a hook made the message not persistent; outbox records always are")
    outgoing: Outgoing = runtime.producer.encoder.encode(
        draft.exchange, draft.routing_key, draft.payload, draft.options(), encoded
    )
    return OutboxRecord.written(
        outgoing.exchange,
        outgoing.routing_key,
        outgoing.body,
        content_type=outgoing.content_type,
        headers={**outgoing.headers, **runtime.telemetry.trace_headers()},
        key=key,
        now=runtime.clock.now(),
        mandatory=draft.mandatory,
    )
