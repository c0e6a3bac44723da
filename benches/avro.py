"""Measures the Avro codec against fastavro called by hand, with the same frame and the same payload class."""

import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from decimal import Decimal
from functools import partial
from importlib import import_module
from io import BytesIO
from typing import Any

from acemq import AvroCodec, MemorySchemaRegistry
from benches.rounds import Measure
from benches.running import Figures
from benches.targets import Target

OURS, BY_HAND = "acemq", "fastavro by hand"
ACTS = ("write", "read", "read an older schema", "write and read")
KINDS = ("dict", "dataclass")
TARGETS = tuple(
    Target(name=f"{act}, {kind}, of {BY_HAND}", measure=f"{act}, {kind}", ours=OURS, peer=BY_HAND)
    for kind in KINDS
    for act in ACTS
)


@dataclass
class Line:
    sku: str
    quantity: int
    price: float


@dataclass
class Order:
    id: str
    customer: int
    placed: datetime
    total: Decimal
    note: str | None
    lines: list[Line]
    currency: str


def _record(name: str, **types: object) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": key, "type": kind} for key, kind in types.items()]}


_OLDER = _record(
    "Order",
    id="string",
    customer="long",
    placed={"type": "long", "logicalType": "timestamp-millis"},
    total={"type": "bytes", "logicalType": "decimal", "precision": 10, "scale": 2},
    note=["null", "string"],
    lines={"type": "array", "items": _record("Line", sku="string", quantity="int", price="double")},
)
_SCHEMA = _OLDER | {"fields": [*_OLDER["fields"], {"name": "currency", "type": "string", "default": "GBP"}]}
_LINES = [Line(f"sku-{number}", number, 9.5) for number in (1, 2, 3)]
_ORDER = Order("order-20261", 48_213, datetime(2026, 1, 2, tzinfo=UTC), Decimal("57.00"), "at the door", _LINES, "GBP")
_CALLS_PER_TRY = 200


class _ByHand:
    """What a program without acemq would write. It checks nothing."""

    def __init__(self) -> None:
        fastavro = import_module("fastavro")  # the other suites run without it

        self._write, self._read = fastavro.schemaless_writer, fastavro.schemaless_reader
        self._schema = fastavro.parse_schema(_SCHEMA)
        self._writers = {1: self._schema, 2: fastavro.parse_schema(_OLDER)}

    async def encode(self, payload: Any) -> bytes:
        if isinstance(payload, Order):
            payload = vars(payload) | {"lines": [vars(line) for line in payload.lines]}
        body = BytesIO()
        body.write(b"\0\0\0\0\1")
        self._write(body, self._schema, payload)
        return body.getvalue()

    async def decode(self, body: bytes, into: Any) -> Any:
        writer = self._writers[int.from_bytes(body[1:5])]
        value: Any = self._read(BytesIO(body[5:]), writer, self._schema)
        if into is dict:
            return value
        value["lines"] = [Line(**line) for line in value["lines"]]
        return Order(**value)


def measures(*, quick: bool = False) -> Sequence[Measure]:
    tries = 25 if quick else 100
    return [
        Measure(
            name=f"{act}, {kind}", candidates={who: partial(_run, who, act, kind, tries) for who in (OURS, BY_HAND)}
        )
        for kind in KINDS
        for act in ACTS
    ]


def _run(who: str, act: str, kind: str, tries: int) -> Figures:
    return asyncio.run(_measure(who, act, _ORDER if kind == "dataclass" else asdict(_ORDER), tries))


async def _measure(who: str, act: str, payload: object, tries: int) -> Figures:
    """Return the calls per second of processor time in the fastest try."""
    registry, into = MemorySchemaRegistry(), type(payload)
    ours, older = (AvroCodec.registered(registry, "orders", json.dumps(each)) for each in (_SCHEMA, _OLDER))
    body = await ours.encode(payload)
    old_body = await older.encode({name: value for name, value in asdict(_ORDER).items() if name != "currency"})
    codec = ours if who == OURS else _ByHand()

    async def both() -> object:
        return await codec.decode(await codec.encode(payload), into)

    calls = (partial(codec.encode, payload), partial(codec.decode, body, into), partial(codec.decode, old_body, into))
    call: Callable[[], Awaitable[object]] = (*calls, both)[ACTS.index(act)]
    if await call() != (body if act == "write" else payload):
        raise RuntimeError(f"{who} gives a wrong result for {act!r}")
    return {"rate": round(_CALLS_PER_TRY / min([await _seconds(call) for _ in range(tries)]))}


async def _seconds(call: Callable[[], Awaitable[object]]) -> float:
    began = time.process_time()
    for _ in range(_CALLS_PER_TRY):
        await call()
    return time.process_time() - began
