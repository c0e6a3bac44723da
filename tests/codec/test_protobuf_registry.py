"""Records that name their Protobuf class by a schema id, and by its place in the writer's file."""

from dataclasses import dataclass

import pytest
from hypothesis import given
from hypothesis import strategies as st

from acemq import (
    App,
    Codecs,
    ConfigurationError,
    DecodeError,
    HandlerTypeError,
    JsonCodec,
    MemorySchemaRegistry,
    Message,
    ProtobufCodec,
    one_of,
)
from acemq.codec import Reader
from acemq.codec.protobuf import names_by_place
from acemq.testing import MessageHarness
from tests.codec.shop_messages import shop_file

# The writer has added a message at the top, so its refund has the place of the reader's order.
Refunded, Placed = shop_file("Refunded", "Placed").values()
WRITERS_FILE = 'syntax = "proto3"; package shop; message Money {} message Refunded {} message Placed {}'
FIELDS = {"order": "o1", "cents": 500}
NAMES = {"in": Placed, "out": Refunded}


def record(place, schema=1):
    return b"\0" + schema.to_bytes(4) + place + Placed(**FIELDS).SerializeToString()


MONEY, REFUND, ORDER = record(b"\0"), record(b"\2\2"), record(b"\2\4")


class Registry(MemorySchemaRegistry):
    is_away = False
    lookups = 0

    async def by_id(self, id):
        self.lookups += 1
        if self.is_away:
            raise ConnectionError("the registry is away")
        return await super().by_id(id)


@pytest.fixture
async def registry():
    made = Registry()
    await made.register("orders-value", "PROTOBUF", WRITERS_FILE)
    return made


@pytest.mark.parametrize("names", [None, NAMES])
async def test_the_schema_of_the_writer_chooses_the_class(names, registry):
    reader = Reader(Codecs(ProtobufCodec.registered(registry)), one_of(Placed, Refunded, names=names))
    read = [await reader.read_async(each, None, "orders") for each in (REFUND, ORDER)]
    assert (read, registry.lookups) == ([Refunded(**FIELDS), Placed(**FIELDS)], 1)


@pytest.mark.parametrize(
    ("body", "into", "text"),
    [
        (REFUND, Placed, "is a shop.Refunded, and not a shop.Placed"),
        (REFUND, Placed | None, "is a shop.Refunded"),
        (MONEY, Placed | Refunded, "is a shop.Money, and not a shop.Placed or shop.Refunded"),
        (record(b"\2\6"), Placed, r"schema 1 has no message at \[3\]"),
        (record(b"\2\1"), Placed, r"no message at \[-1\]"),
        (record(b"\0", schema=2), Placed, "of kind 'avro', not Protobuf"),
        (record(b"\0", schema=3), Placed, "defines no Protobuf message"),
        (record(b"\0", schema=9), Placed, "has no schema with id 9"),
        (ORDER[:5], Placed, "ends within its schema id"),
        (ORDER[:-1], Placed, "not Protobuf of Placed"),
        (ORDER[7:], Placed | Refunded, "no schema id to choose"),
        (ORDER, dict, "one class from protoc"),
    ],
)
async def test_a_record_of_another_class_or_schema_is_refused(body, into, text, registry):
    await registry.register("other", "avro", '"string"')
    await registry.register("other", "PROTOBUF", 'syntax = "proto3";')
    with pytest.raises(DecodeError, match=text):
        await ProtobufCodec.registered(registry).decode(body, into)


async def test_a_partition_waits_for_the_registry_and_a_test_can_send_its_classes(registry, caplog):
    app, seen = App(), []
    codec = ProtobufCodec.registered(registry)
    orders = app.ordered("books", one_of(Placed, Refunded, names=NAMES), codec=codec).reading("orders")

    @orders.consume()
    async def book(message: Message) -> None:
        seen.append((type(message.payload), message.attempt))

    async with MessageHarness(app) as harness:
        registry.is_away = True
        await orders.send(REFUND, key="o1", content_type="application/x-protobuf")
        await orders.send(Placed(**FIELDS), key="o1")
        await harness.advance(300)
        assert (seen, (await orders.declared()).halted_partitions) == ([], {})
        registry.is_away = False
        await harness.advance(300)
    assert seen == [(Refunded, 1), (Placed, 1)]
    assert len(await registry.versions("orders-value")) == 1


@dataclass
class Paid:
    cents: int


@dataclass
class Repaid:
    cents: int


async def test_only_protobuf_classes_with_a_registry_need_no_names(registry):
    with pytest.raises(HandlerTypeError, match=r"ProtobufCodec.registered.*names="):
        Reader(Codecs(ProtobufCodec()), one_of(Placed, Refunded))
    for codec in (ProtobufCodec(), ProtobufCodec.registered(registry)):
        with pytest.raises(HandlerTypeError, match="tag the classes"):
            Reader(Codecs(JsonCodec(), codec), one_of(Paid, Repaid))


def test_without_a_registry_the_place_in_the_own_copy_does_not_count(caplog):
    codecs = Codecs(ProtobufCodec())
    for payload in (Refunded, one_of(Refunded, None), one_of(Placed, Refunded, names=NAMES)):
        assert Reader(codecs, payload).read(REFUND, None, "out") == Refunded(**FIELDS)
    assert codecs.decode(ORDER, Placed) == Placed(**FIELDS)
    # A later schema has moved the class, and the first place has two spellings.
    for body in (record(b"\0", schema=2), record(b"\2\0", schema=2)):
        assert codecs.decode(body, Refunded) == Refunded(**FIELDS)
    assert not caplog.records


@pytest.mark.parametrize("payload", [Placed, one_of(Placed, None)])
def test_without_a_registry_two_classes_that_are_read_as_one_give_one_warning(payload, caplog):
    reader = Reader(Codecs(ProtobufCodec()), payload)
    assert [reader.read(each, None) for each in (ORDER, REFUND, MONEY, REFUND)] == [Placed(**FIELDS)] * 4
    (warning,) = caplog.messages
    assert "several classes of schema 1 are all read as Placed" in warning


def test_only_the_messages_of_a_file_have_places():
    text = """
        // message Gone {
        edition = "2024";
        option (note) = "message Quoted { \\" }";
        option (tree) = { message Value { a: '}' } };
        enum Kind { NONE = 0; }
        export message Order { /* } message Hidden { */
          map<string, int64> prices = 1 [(rule) = { min: 1 }];
          oneof message { string text = 2; }
          enum State { OPEN = 0; }
          message Line { message Tax {} }
          string package = 3;
          message
            Note{}
        };
        service Shop { rpc Place (Order) returns (Order) {} }
        package shop . v1;
        message Refund {}
    """
    names = {(0,): "Order", (0, 0): "Order.Line", (0, 0, 0): "Order.Line.Tax", (0, 1): "Order.Note", (1,): "Refund"}
    assert names_by_place(text) == {place: f"shop.v1.{name}" for place, name in names.items()}
    assert names_by_place("message A {}") == {(0,): "A"}


@given(st.lists(st.sampled_from([*"{};\"'\\ \né", "message ", "package ", "A", "//", "/*", "*/", "CgE="])).map("".join))
def test_any_definition_gives_names_or_a_refusal(text):
    try:
        assert names_by_place(text)
    except ConfigurationError:
        return
