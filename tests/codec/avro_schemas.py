"""Avro schemas, and a record with a field of each type."""

import enum
import json
from dataclasses import dataclass
from datetime import UTC, date, datetime, time
from decimal import Decimal
from uuid import UUID

from acemq import AvroCodec, MemorySchemaRegistry


def record(name="Order", /, **types):
    """A tuple is a type and its default."""
    fields = [
        {"name": key, "type": kind[0], "default": kind[1]} if isinstance(kind, tuple) else {"name": key, "type": kind}
        for key, kind in types.items()
    ]
    return {"type": "record", "name": name, "fields": fields}


def logical(kind, name, **more):
    return {"type": kind, "logicalType": name, **more}


def array(items):
    return {"type": "array", "items": items}


def fixed(schema):
    return AvroCodec.fixed(json.dumps(schema))


async def changed(written, read, body, into=dict):
    """Read a body of one schema with a codec for another."""
    registry = MemorySchemaRegistry()
    await registry.register("orders", "avro", json.dumps(written))
    return await AvroCodec.registered(registry, "orders", json.dumps(read)).decode(b"\0\0\0\0\1" + body, into)


MONEY = logical("bytes", "decimal", precision=8, scale=2)


INSTANT = logical("long", "timestamp-micros")


SIZE = {"type": "enum", "name": "Size", "symbols": ["S", "L"]}


CHAIN = record("Link", next=["null", "Link"])


class Size(enum.Enum):
    SMALL = "S"
    LARGE = "L"


@dataclass
class Line:
    sku: str
    price: float


FIELDS = {
    "id": (UUID, logical("string", "uuid"), UUID(int=7)),
    "at": (datetime, INSTANT, datetime(2026, 1, 2, 3, 4, 5, 6, UTC)),
    "local": (datetime, logical("long", "local-timestamp-millis"), datetime(2026, 1, 2)),
    "day": (date, logical("int", "date"), date(1960, 1, 2)),
    "hour": (time, logical("int", "time-millis"), time(3, 4)),
    "total": (Decimal, MONEY, Decimal("-12.50")),
    "tax": (Decimal | None, ["null", MONEY | {"type": "fixed", "name": "Tax", "size": 4}], Decimal("1.25")),
    "raw": (bytes, "bytes", b"\xff\0"),
    "size": (Size, SIZE, Size.LARGE),
    "note": (str | None, ["null", "string"], None),
    "either": (int | str, ["long", "string"], "é" * 100),
    "pair": (tuple[str, str] | None, ["null", array("string")], ("a", "b")),
    "tags": (set[str], array("string"), {"a"}),
    "counts": (dict[int, bool], {"type": "map", "values": "boolean"}, {1: True}),
    "lines": (list[Line], array(record("Line", sku="string", price="double")), [Line("a", 1.5)]),
}


EVERYTHING = record(**{name: schema for name, (_, schema, _) in FIELDS.items()})


VALUES = {name: value for name, (_, _, value) in FIELDS.items()}


BODY = fixed(EVERYTHING).encode(VALUES)
