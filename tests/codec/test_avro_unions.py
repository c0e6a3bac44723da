"""Unions in Avro: a class names its branch, and a branch names its class."""

import enum
import json
import os
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Generic, Literal, TypeVar

import attrs
import msgspec
import pydantic
import pytest

import acemq
from acemq import AvroCodec, DecodeError, EncodeError, MemorySchemaRegistry, Topology
from tests.codec.avro_schemas import INSTANT, array, changed, fixed, logical, record

PAID, REFUNDED = (record(f"shop.{name}", cents="long") for name in ("Paid", "Refunded"))
EVENTS = [PAID, REFUNDED]


def made(name, *bases, **fields):
    return type(bases[0] if bases else object)(name, bases, {"__annotations__": fields})


MAKERS = {
    "dataclass": lambda name, **fields: dataclass(made(name, **fields)),
    "msgspec": lambda name, **fields: made(name, msgspec.Struct, **fields),
    "tagged": lambda name, **fields: msgspec.defstruct(f"{name}Event", list(fields.items()), tag=name),
    "pydantic": lambda name, **fields: made(name, pydantic.BaseModel, **fields),
    "pydantic dataclass": lambda name, **fields: pydantic.dataclasses.dataclass(made(name, **fields)),
    "attrs": lambda name, **fields: attrs.define(made(name, **fields)),
}
Paid, Refunded = (MAKERS["dataclass"](name, cents=int) for name in ("Paid", "Refunded"))


@pytest.mark.parametrize("make", MAKERS.values(), ids=MAKERS)
def test_records_with_equal_fields_keep_their_classes_at_any_depth(make):
    paid, refunded = make("Paid", cents=int), make("Refunded", cents=int)
    either, back = paid | refunded, refunded(cents=1)
    assert fixed(EVENTS).encode(back) == b"\2\2"
    assert fixed(EVENTS).decode(b"\2\2", either) == back

    ledger = make("Ledger", last=either | None, all=list[either], by_day=dict[int, either], any=Any)
    names = ["shop.Paid", "shop.Refunded"]
    by_day = {"type": "map", "values": names}
    codec = fixed(record("Ledger", last=["null", *EVENTS], all=array(names), by_day=by_day, any="shop.Paid"))
    for last in (back, None):
        sent = ledger(last=last, all=[paid(cents=2), back], by_day={3: back}, any={"cents": 4})
        assert codec.decode(codec.encode(sent), ledger) == sent


def test_renamed_fields_and_root_models_are_followed():
    class Renamed(msgspec.Struct, rename="camel"):
        last_event: Paid | Refunded

    class Aliased(pydantic.BaseModel):
        last_event: pydantic.RootModel[Paid | Refunded] = pydantic.Field(alias="lastEvent")

    codec = fixed(record(lastEvent=EVENTS))
    for payload in (Renamed(Refunded(1)), Aliased(lastEvent=Refunded(1))):
        assert codec.encode(payload) == b"\2\2"
        assert codec.decode(b"\2\2", type(payload)) == payload


def test_a_generic_class_takes_a_union():
    T = TypeVar("T")

    @dataclass
    class Page(Generic[T]):
        first: T
        rest: list[T]

    codec = fixed(record(first=EVENTS, rest=array(["shop.Paid", "shop.Refunded"])))
    page = Page(Refunded(1), [Paid(2), Refunded(3)])
    assert codec.decode(codec.encode(page), Page[Paid | Refunded]) == page


@dataclass
class Chain:
    event: Paid | Refunded
    next: Chain | None


def test_a_record_that_contains_itself_keeps_the_classes_within():
    codec, chain = fixed(record("Chain", event=EVENTS, next=["null", "Chain"])), None
    for number in range(150):
        chain = Chain((Paid, Refunded)[number % 2](number), chain)
    assert codec.decode(codec.encode(chain), Chain) == chain


@pytest.mark.parametrize(
    "other", [REFUNDED, record("Wider", cents="long", note=("string", "")), {"type": "map", "values": "long"}]
)
def test_a_value_that_fits_several_branches_is_refused(other):
    with pytest.raises(EncodeError, match=r"fits the branches .* and shop\.Paid of a union.* at `\$\.event`"):
        fixed(record(event=[other, PAID])).encode({"event": {"cents": 1}})


def test_a_dict_names_its_branch_or_fits_only_one():
    codec = fixed([*EVENTS, record("Shipped", parcel="string")])
    assert [codec.encode({"-type": name, "cents": 1}) for name in ("Refunded", "shop.Refunded")] == [b"\2\2"] * 2
    assert codec.encode({"parcel": ""}) == b"\4\0"
    assert codec.decode(b"\2\2", dict) == {"cents": 1}
    for wrong in ({"-type": "Shipped", "cents": 1}, {"-type": "Lost", "cents": 1}):
        with pytest.raises(EncodeError, match="unknown field"):
            codec.encode(wrong)


def test_a_class_of_another_name_goes_by_its_fields_unless_its_tag_would_be_lost():
    codec = fixed([PAID, record("Refunded", cents="long", why="string")])
    assert codec.encode(MAKERS["dataclass"]("RefundRow", cents=int, why=str)(1, "")) == b"\2\2\0"
    assert fixed(PAID).encode(Refunded(1)) == b"\2"
    with pytest.raises(EncodeError, match="the tag 'Voided' names no record of the union"):
        codec.encode(MAKERS["tagged"]("Voided", cents=int, why=str)(1, ""))
    kept = fixed([PAID, record("Other", type="string", cents="long")])
    assert kept.encode(MAKERS["tagged"]("Voided", cents=int)(1)) == b"\2\x0cVoided\2"


def test_a_record_is_not_read_as_the_class_of_another():
    with pytest.raises(DecodeError, match=r"Expected Paid, got the record shop\.Refunded"):
        fixed(EVENTS).decode(b"\2\2", Paid)
    general = MAKERS["dataclass"]("Event", cents=int)
    assert [fixed(EVENTS).decode(body, Paid | general) for body in (b"\0\2", b"\2\2")] == [Paid(1), general(1)]


def test_single_values_take_the_branch_that_keeps_them():
    moment, colour = datetime(2026, 1, 2, 3, tzinfo=UTC), enum.Enum("Colour", {"RED": "red"})
    enums = [{"type": "enum", "name": name, "symbols": ["red"]} for name in ("Wine", "Colour")]
    codec = fixed([logical("int", "date"), "float", "double", INSTANT])
    assert [codec.decode(codec.encode(value), Any) for value in (moment, 0.1)] == [moment, 0.1]
    assert fixed(enums).encode(colour.RED) == b"\2\0"


async def test_names_outlast_a_change_of_the_schema():
    ledger = MAKERS["dataclass"]("Order", event=Paid | Refunded, added=Paid | Refunded)
    new = record(added=([REFUNDED, PAID], {"cents": 9}), event=["shop.Paid", "shop.Refunded"])
    assert await changed(record(event=EVENTS), new, b"\2\2", ledger) == ledger(Refunded(1), Refunded(9))
    assert await changed(REFUNDED, EVENTS, b"\2", Paid | Refunded) == Refunded(1)


@pytest.mark.parametrize(
    ("written", "read"),
    [
        (record(event=PAID), record(added=(["null", PAID], None), event=["null", "shop.Paid"])),
        (record(gone=array(PAID), event="shop.Paid"), record(event=["null", PAID])),
        (record(event=PAID), record(added=(["null", *EVENTS], None), event=["shop.Refunded", "shop.Paid"])),
    ],
)
async def test_a_field_becomes_a_union_while_the_definition_of_its_record_moves(written, read):
    order = MAKERS["dataclass"]("Order", event=Paid | Refunded | None)
    body = b"\0\2" if len(written["fields"]) == 2 else b"\2"
    assert await changed(written, read, body, order) == order(Paid(1))


@pytest.mark.parametrize("make", MAKERS.values(), ids=MAKERS)
def test_a_list_of_a_union_may_be_missing(make):
    ledger, codec = make("Ledger", all=list[Paid | Refunded] | None), fixed(record(all=["null", array(EVENTS)]))
    for sent in (ledger(all=None), ledger(all=[Refunded(1)])):
        assert codec.decode(codec.encode(sent), ledger) == sent


@pytest.mark.parametrize(
    "make",
    [
        lambda name: msgspec.defstruct(name, [("cents", int)], tag=True),
        lambda name: pydantic.create_model(name, type=(Literal[name], name), cents=(int, ...)),
    ],
    ids=["msgspec", "pydantic"],
)
def test_a_tag_overrules_the_first_branch_which_earlier_versions_wrote(make):
    paid, refunded = make("Paid"), make("Refunded")
    codec = fixed([record(name, type="string", cents="long") for name in ("Paid", "Refunded")])
    assert codec.encode(refunded(cents=1)) == b"\2\x10Refunded\2"
    for into in (paid | refunded, refunded):
        assert codec.decode(b"\0\x10Refunded\2", into) == refunded(cents=1)
    assert codec.decode(b"\0\x08Paid\2", paid | refunded) == paid(cents=1)


@pytest.mark.parametrize(
    "wrap",
    [
        lambda codec: codec,
        lambda codec: acemq.EncryptedCodec(codec, acemq.Keyring({"k": os.urandom(32)}, current="k")),
        lambda codec: acemq.ClaimCheckCodec(codec, acemq.MemoryPayloadStore()),
    ],
    ids=["plain", "encrypted", "claim check"],
)
async def test_a_consumer_takes_a_union_of_classes_without_tags(wrap):
    codec = wrap(AvroCodec.registered(MemorySchemaRegistry(), "events", json.dumps(EVENTS)))
    async with acemq.connect("memory://", codec=codec) as mq:
        await mq.declare(Topology().queue("events"))
        await mq.send_many("events", [Refunded(1), Paid(2)])
        assert [each.payload for each in await mq.pull_many("events", Paid | Refunded)] == [Refunded(1), Paid(2)]
