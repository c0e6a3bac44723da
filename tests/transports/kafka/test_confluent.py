"""Records of Confluent's own serializers, in topics of other teams."""

import json
from dataclasses import dataclass

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from acemq import App, AvroCodec, Codecs, DecodeError, From, Message, ProtobufCodec, Schema, Topology, one_of
from acemq.codec import Reader
from tests.codec.avro_schemas import record
from tests.codec.shop_messages import shop_file
from tests.support.waiting import until

WRITERS = shop_file("Money", "Refunded", "Refunded.Reason", "Refunded.Part", "Placed")
READERS = shop_file("Placed", "Refunded", "Refunded.Part")
ORDERS = one_of(*READERS.values())
PAYMENT = {"account": "a", "cents": 500}
AVRO_SCHEMA = json.dumps(record("Payment", account="string", cents="long"))
JSON_SCHEMA = json.dumps({"title": "Payment", "type": "object"})


@dataclass
class Payment:
    account: str
    cents: int


class Confluent:
    """Confluent's serializers with their registry in memory, which acemq can ask."""

    def __init__(self):
        self.client = SchemaRegistryClient.new_client({"url": "mock://"})

    async def register(self, subject, kind, definition):
        raise AssertionError("a reader registers nothing")

    async def by_id(self, id):
        found = self.client.get_schema(id)
        return Schema(id, "", 0, found.schema_type, found.schema_str, "")

    def protobuf(self, name):
        return ProtobufSerializer(WRITERS[name], self.client)(WRITERS[name](cents=500), context("orders"))

    def json(self):
        return JSONSerializer(JSON_SCHEMA, self.client)(PAYMENT, context("payments"))

    def avro(self, settings=None):
        return AvroSerializer(self.client, AVRO_SCHEMA, conf=settings)(PAYMENT, context("fees"))

    def avro_codec(self):
        return AvroCodec.registered(self, "fees-value", AVRO_SCHEMA, also_reads=[None])


def context(topic):
    return SerializationContext(topic, MessageField.VALUE, headers=[])


@pytest.fixture
def confluent():
    return Confluent()


async def test_each_protobuf_record_gets_the_class_of_its_name(confluent):
    reader = Reader(Codecs(ProtobufCodec.registered(confluent)), ORDERS)
    for name, kind in READERS.items():
        assert await reader.read_async(confluent.protobuf(name), None) == kind(cents=500)
    for name in WRITERS.keys() - READERS.keys():
        with pytest.raises(DecodeError, match=f"the record is a shop.{name},"):
            await reader.read_async(confluent.protobuf(name), None)


def test_without_a_registry_a_second_protobuf_class_is_warned_of(confluent, caplog):
    codec = ProtobufCodec()
    for name, warnings in (("Placed", 0), ("Placed", 0), ("Refunded", 1)):
        assert codec.decode(confluent.protobuf(name), READERS["Placed"]).cents == 500
        assert len(caplog.messages) == warnings


def test_the_default_codec_reads_json_and_names_the_codecs_for_the_others(confluent):
    reader = Reader(Codecs.default(), Payment)
    assert reader.read(confluent.json(), None) == Payment(**PAYMENT)
    for body in (confluent.avro(), confluent.protobuf("Placed")):
        with pytest.raises(DecodeError, match=r"schema id \d+; read it with AvroCodec.* or ProtobufCodec"):
            reader.read(body, None)


async def test_the_refusal_of_avro_with_its_schema_id_in_a_header_names_that_header(confluent):
    body = confluent.avro({"schema.id.serializer": header_schema_id_serializer})
    with pytest.raises(DecodeError, match="header __value_schema_id is not read"):
        await confluent.avro_codec().decode(body, Payment)


@pytest.mark.full
@pytest.mark.timeout(240)
async def test_one_service_reads_topics_of_three_formats_and_writes_json(confluent, url, other):
    app, seen = App(url, name="books"), {}
    app.declare(Topology().queue("alerts"))
    topics = {
        "orders": (ORDERS, ProtobufCodec.registered(confluent), map(confluent.protobuf, READERS)),
        "payments": (Payment, None, [confluent.json()]),
        "fees": (Payment, confluent.avro_codec(), [confluent.avro()]),
    }
    for name, (payload, codec, bodies) in topics.items():
        queue = app.ordered(f"books-{name}", payload, codec=codec).reading(other.create(name), start=From.first())
        other.write(name, *bodies, key="a")

        @queue.consume()
        async def book(message: Message) -> None:
            await app.mq.send("alerts", {"cents": message.payload.cents})
            seen.setdefault(message.queue, []).append(message.payload)

    async with app.lifespan():
        await until(lambda: sum(map(len, seen.values())) == 5)
    assert seen == {
        "books-orders.0": [kind(cents=500) for kind in READERS.values()],
        "books-payments.0": [Payment(**PAYMENT)],
        "books-fees.0": [Payment(**PAYMENT)],
    }
    assert [each.value() for each in other.read("alerts")] == [b'{"cents":500}'] * 5
