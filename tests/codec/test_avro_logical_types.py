"""A sender and a receiver whose Avro schemas differ in their logical types."""

import json
from dataclasses import dataclass
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

import pydantic
import pytest

from acemq import AvroCodec, MemorySchemaRegistry

MOMENT, MILLISECONDS = datetime(1970, 1, 2, tzinfo=UTC), 86_400_000
ID = UUID(int=5)
MILLIS = {"type": "long", "logicalType": "timestamp-millis"}
MICROS = {"type": "long", "logicalType": "timestamp-micros"}
DATE = {"type": "int", "logicalType": "date"}
TEXT_ID = {"type": "string", "logicalType": "uuid"}
FIXED = {"type": "fixed", "name": "Amount", "size": 2}


def decimal(scale, of=None):
    return (of or {"type": "bytes"}) | {"logicalType": "decimal", "precision": 4, "scale": scale}


def record(name="Member", **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": each} for key, each in fields.items()]}


async def converted(value, sent, own, into=Any):
    registry = MemorySchemaRegistry()
    sender, receiver = (AvroCodec.registered(registry, "members", json.dumps(each)) for each in (sent, own))
    return await receiver.decode(await sender.encode(value), into)


PLACES = {
    "root": (lambda kind: kind, lambda value: value),
    "field": (lambda kind: record(born=kind), lambda value: {"born": value}),
    "union": (lambda kind: record(born=["null", kind]), lambda value: {"born": value}),
    "array": (lambda kind: {"type": "array", "items": kind}, lambda value: [value]),
    "map": (lambda kind: {"type": "map", "values": kind}, lambda value: {"a": value}),
    "recursive": (
        lambda kind: record(born=kind, parent=["null", "Member"]),
        lambda value: {"born": value, "parent": {"born": value, "parent": None}},
    ),
    "second record": (
        lambda kind: [record("Guest", host="string"), record(born=kind)],
        lambda value: {"born": value},
    ),
}


@pytest.mark.parametrize(("schema", "around"), PLACES.values(), ids=PLACES)
@pytest.mark.parametrize(
    ("plain", "stored", "logical", "value"),
    [
        ("long", MILLISECONDS, MILLIS, MOMENT),
        ("string", str(ID), TEXT_ID, ID),
        ("bytes", b"\x04\xd2", decimal(2), Decimal("12.34")),
        (FIXED, b"\x04\xd2", decimal(2, FIXED), Decimal("12.34")),
    ],
    ids=["time", "uuid", "decimal", "fixed"],
)
async def test_the_receiver_decides_if_only_one_has_a_logical_type(schema, around, plain, stored, logical, value):
    assert await converted(around(stored), schema(plain), schema(logical)) == around(value)
    assert await converted(around(value), schema(logical), schema(plain)) == around(stored)


@pytest.mark.parametrize(
    ("value", "sent", "own", "read"),
    [
        (MOMENT, MILLIS, MICROS, MOMENT),
        (MOMENT, MICROS, MILLIS, MOMENT),
        (Decimal("1.2"), decimal(1), decimal(3), Decimal("1.2")),
        (Decimal("1.2"), decimal(1), ["string", decimal(1)], Decimal("1.2")),
        (MILLISECONDS, "int", MILLIS, MOMENT),
        (MILLISECONDS, "long", ["null", MILLIS], MOMENT),
        (MILLISECONDS, ["null", "long"], MILLIS, MOMENT),
        (date(1970, 1, 3), DATE, "long", 2),
        (date(1970, 1, 3), DATE, "double", 2.0),
    ],
)
async def test_units_scales_and_promotions_keep_the_value(value, sent, own, read):
    assert await converted({"born": value}, record(born=sent), record(born=own)) == {"born": read}


async def test_a_renamed_record_and_field_are_found_by_their_aliases():
    own = record("Person") | {"aliases": ["Member"], "fields": [{"name": "at", "aliases": ["born"], "type": MILLIS}]}
    assert await converted({"born": MILLISECONDS}, record(born="long"), own) == {"at": MOMENT}


async def test_classes_of_both_builds_read_the_records_of_the_other():
    @dataclass
    class Old:
        id: str
        born: int

    class New(pydantic.BaseModel):
        id: UUID
        born: datetime

    old, new = record(id="string", born="long"), record(id=TEXT_ID, born=MILLIS)
    assert await converted(Old(str(ID), MILLISECONDS), old, new, New) == New(id=ID, born=MOMENT)
    assert await converted(New(id=ID, born=MOMENT), new, old, Old) == Old(str(ID), MILLISECONDS)
