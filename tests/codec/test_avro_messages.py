"""Avro wherever a codec is accepted, and what becomes of a message that cannot be read now, or ever."""

import os
from dataclasses import dataclass
from datetime import timedelta

import pytest

import acemq
from acemq import (
    AvroCodec,
    ClaimCheckCodec,
    ConfigurationError,
    DecodeError,
    EncodeError,
    EncryptedCodec,
    Keyring,
    MemoryOutboxStore,
    MemoryPayloadStore,
    MemorySchemaRegistry,
    OutboxRecord,
    RetryPolicy,
    SchemaRegistryError,
    Topology,
)
from acemq.engine.consuming.handling import processor
from acemq.engine.telemetry import REGISTRY_FAILED
from tests.codec.avro_versions import NEW, OLD
from tests.support.waiting import until, until_async

KEYS = Keyring({"k": os.urandom(32)}, current="k")
in_memory = pytest.mark.parametrize("url", ["memory"], indirect=True)


@dataclass
class Order:
    id: str
    currency: str


class Registry(MemorySchemaRegistry):
    is_down, refused = False, 0

    def _answer(self):
        if self.is_down:
            self.refused += 1
            raise ConnectionRefusedError("the database is away")

    async def register(self, *call):
        self._answer()
        return await super().register(*call)

    async def by_id(self, id):
        self._answer()
        return await super().by_id(id)


@pytest.fixture
def registry(monkeypatch):
    monkeypatch.setattr(processor, "PUT_BACK_AFTER", timedelta(milliseconds=10))
    return Registry()


@pytest.fixture
def old(registry):
    return AvroCodec.registered(registry, "orders", OLD)


@pytest.fixture
def new(registry):
    return AvroCodec.registered(registry, "orders", NEW)


class Seen(list):
    async def handle(self, message):
        self.append((message.payload, message.attempt))

    async def handle_batch(self, batch):
        for message in batch:
            await self.handle(message)


async def test_the_default_of_the_reader_appears_on_a_message_that_lacks_the_field(mq, queue, old, new):
    seen = Seen()
    await mq.send(queue, {"id": "o-1"}, codec=old)
    await mq.send(queue, Order("o-2", "EUR"), codec=new)
    async with mq.consume(queue, Order, seen.handle, codec=new):
        await until(lambda: len(seen) == 2)
    assert seen == [(Order("o-1", "GBP"), 1), (Order("o-2", "EUR"), 1)]


@in_memory
async def test_a_message_with_an_unknown_id_is_parked_and_can_be_replayed(mq, queue, old, new):
    seen = Seen()
    await mq.send(queue, b"\0\0\0\0\1\x06o-1", content_type=new.content_type)
    async with mq.consume(queue, Order, seen.handle, codec=new) as consumer:
        await until(lambda: consumer.counters.parked == 1)
        parked = await mq.pull(f"{queue}.parked", bytes)
        assert "the schema registry has no schema with id 1" in parked.envelope.error
        await parked.release()
        await old.encode({"id": "registers the schema"})
        assert (await mq.replay(f"{queue}.parked").run()).replayed == 1
        await until(lambda: seen == [(Order("o-1", "GBP"), 1)])


@in_memory
async def test_nothing_is_sent_while_the_registry_is_away(mq, queue, registry, old):
    registry.is_down = True
    with pytest.raises(SchemaRegistryError, match=r"could not register a schema of 'orders'.*database is away"):
        await mq.send(queue, {"id": "o-1"}, codec=old)
    assert await mq.pull(queue, bytes) is None


@in_memory
@pytest.mark.parametrize("form", ["single", "batch", "ordered", "encrypted"])
async def test_a_registry_that_is_away_uses_up_no_attempt_and_is_reported(url, form, registry, old, new, diagnostics):
    if form == "encrypted":
        old, new = EncryptedCodec(old, KEYS), EncryptedCodec(new, KEYS)
    seen, once = Seen(), RetryPolicy.none()
    async with acemq.connect(url, codec=new, on_diagnostic=diagnostics.append) as mq:
        if form == "ordered":
            ledger = await mq.ordered("q", Order).partitions(1).keyed_by(lambda order: "one").declare()
            await ledger.send({"id": "o-1"}, codec=old)
            consuming = ledger.consume(seen.handle)
        else:
            await mq.declare(Topology().queue("q"))
            await mq.send("q", {"id": "o-1"}, codec=old)
            if form == "batch":
                consuming = mq.consume_batches("q", Order, seen.handle_batch, retry=once)
            else:
                consuming = mq.consume("q", Order, seen.handle, retry=once)
        registry.is_down = True
        async with consuming:
            await until(lambda: registry.refused >= 3)
            assert "could not return schema 1" in str(await mq.health())
            registry.is_down = False
            await until(lambda: seen == [(Order("o-1", "GBP"), 1)])
            assert "could not return" not in str(await mq.health())
    (told,) = [each for each in diagnostics if each.name == REGISTRY_FAILED]
    assert "the database is away" in told.message


WRAPPERS = {
    "claim check": lambda codec, store: ClaimCheckCodec(codec, store, threshold=0),
    "encryption": lambda codec, store: EncryptedCodec(codec, KEYS),
    "both": lambda codec, store: ClaimCheckCodec(EncryptedCodec(codec, KEYS), store, threshold=0),
}


@in_memory
@pytest.mark.parametrize("wrap", WRAPPERS.values(), ids=WRAPPERS)
async def test_both_forms_can_be_wrapped(mq, queue, wrap, old, new):
    store, fixed = MemoryPayloadStore(), AvroCodec.fixed(NEW)
    for writing, reading in ((old, new), (fixed, fixed)):
        await mq.send(queue, {"id": "o-1 is secret"}, codec=wrap(writing, store))
        pulled = await mq.pull(queue, Order, codec=wrap(reading, store))
        assert pulled.payload == Order("o-1 is secret", "GBP")
        assert b"secret" not in pulled.body
        await pulled.accept()


async def test_an_error_about_a_decrypted_body_tells_nothing_of_it(new):
    codec = EncryptedCodec(new, KEYS)
    with pytest.raises(DecodeError, match="the decrypted body of key 'k' does not fit Order") as caught:
        await codec.decode(await codec.encode(b"secret"), Order)
    assert caught.value.__context__ is None


@in_memory
async def test_a_pipeline_and_a_responder_pass_avro_on(url, new):
    seen = []

    async def price(order: Order) -> Order:
        return Order(order.id, "EUR")

    async def answer(message):
        return await price(message.payload)

    async def ship(order: Order) -> None:
        seen.append((order, acemq.current_message().content_type))

    async with acemq.connect(url, codec=new) as mq:
        async with mq.pipeline("sales", Order).step("price", price).step("ship", ship).start() as pipeline:
            await pipeline.send(Order("o-1", "GBP"))
            await until(lambda: seen == [(Order("o-1", "EUR"), new.content_type)])
        await mq.declare(Topology().queue("prices"))
        async with mq.respond("prices", Order, answer):
            assert await mq.request("", "prices", Order("o-2", "GBP"), Order) == Order("o-2", "EUR")


@in_memory
@pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")
async def test_an_outbox_keeps_avro(mq, queue, old, new):
    store = MemoryOutboxStore()
    outbox = mq.outbox(store)
    await outbox.bind(None).send(queue, {"id": "o-1"}, codec=old)

    async def is_empty():
        return await store.pending_count() == 0

    async with outbox.relay():
        await until_async(is_empty)
    assert (await mq.pull(queue, Order, codec=new)).payload == Order("o-1", "GBP")


def test_where_nothing_is_awaited_only_a_fixed_schema_is_accepted(new):
    assert OutboxRecord.of("", "q", {"id": "o"}, codec=AvroCodec.fixed(OLD)).body == b"\2o"
    with pytest.raises(ConfigurationError, match="has to be awaited"):
        OutboxRecord.of("", "q", {"id": "o"}, codec=new)


def test_a_blocking_connection_sends_and_pulls_avro(name, old, new):
    with acemq.blocking.connect(f"memory://{name}", codec=old) as mq:
        mq.declare(Topology().queue("q"))
        mq.send("q", {"id": "o-1"})
        assert mq.pull("q", Order, codec=new).payload == Order("o-1", "GBP")


@in_memory
async def test_jobs_refuse_avro(url, new):
    async def ship(order: Order) -> None: ...

    async with acemq.connect(url, codec=new) as mq, mq.jobs() as jobs:
        with pytest.raises(ConfigurationError, match="give another one"):
            jobs.task(name="ship")(ship)
    async with acemq.connect(url, codec=AvroCodec.fixed(NEW)) as mq, mq.jobs() as jobs:
        with pytest.raises(EncodeError, match="does not fit the Avro schema 'Order'"):
            await jobs.task(name="ship")(ship).enqueue(Order("o-1", "GBP"))
