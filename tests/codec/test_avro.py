"""The Avro codecs alone: payload classes, logical types, changed schemas and bad input."""

import asyncio
import json
import sys
from dataclasses import asdict, dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from io import BytesIO
from typing import Any, TypedDict
from uuid import UUID

import attrs
import fastavro
import msgspec
import pydantic
import pytest
from hypothesis import given
from hypothesis import strategies as st

from acemq import (
    AvroCodec,
    ConfigurationError,
    DecodeError,
    EncodeError,
    MemorySchemaRegistry,
    MissingExtraError,
    SchemaRegistryError,
)
from tests.codec.avro_schemas import (
    BODY,
    CHAIN,
    EVERYTHING,
    FIELDS,
    INSTANT,
    MONEY,
    SIZE,
    VALUES,
    Line,
    array,
    changed,
    fixed,
    logical,
    record,
)


def number(value):
    body = BytesIO()
    fastavro.schemaless_writer(body, "long", value)
    return body.getvalue()


NANOS = logical("long", "timestamp-nanos")


def annotated(*bases, **options):
    return type(bases[0] if bases else object)(
        "Order", bases, {"__annotations__": {name: kind for name, (kind, _, _) in FIELDS.items()}}, **options
    )


CLASSES = {
    "dataclass": dataclass(annotated()),
    "msgspec": annotated(msgspec.Struct),
    "pydantic": annotated(pydantic.BaseModel),
    "pydantic dataclass": pydantic.dataclasses.dataclass(annotated()),
    "attrs": attrs.define(annotated()),
    "TypedDict": TypedDict("Order", {name: kind for name, (kind, _, _) in FIELDS.items()}),
}

# Payloads


@pytest.mark.parametrize("kind", CLASSES.values(), ids=CLASSES)
def test_each_kind_of_class_travels_with_all_types(kind):
    codec, order = fixed(EVERYTHING), kind(**VALUES)
    assert codec.encode(order) == BODY
    assert codec.decode(BODY, kind) == order


@pytest.mark.parametrize("into", [dict, Any, dict[str, Any]])
def test_a_dict_has_what_fastavro_reads(into):
    plain = {"size": "L", "pair": ["a", "b"], "tags": ["a"], "counts": {"1": True}, "lines": [asdict(Line("a", 1.5))]}
    assert fastavro.schemaless_reader(BytesIO(BODY), EVERYTHING) == VALUES | plain
    assert fixed(EVERYTHING).decode(BODY, into) == VALUES | plain


def test_fields_have_the_names_that_their_class_writes():
    class Renamed(msgspec.Struct, rename="camel"):
        home_page: str

    class Aliased(pydantic.BaseModel):
        home_page: pydantic.AnyUrl = pydantic.Field(alias="homePage")

    codec = fixed(record(homePage="string"))
    for payload in (Renamed("a:b"), Aliased(homePage="a:b")):
        assert codec.encode(payload) == b"\x06a:b"
        assert codec.decode(b"\x06a:b", type(payload)) == payload


class Placed(msgspec.Struct, tag=True):
    id: int


class Cancelled(msgspec.Struct, tag=True):
    id: int


def test_a_union_of_records_carries_tagged_structs():
    tags = {name: {"type": "enum", "name": f"Is{name}", "symbols": [name]} for name in ("Placed", "Cancelled")}
    codec = fixed([record(name, type=tag, id="int") for name, tag in tags.items()])
    assert codec.encode(Cancelled(1)) == b"\2\0\2"
    assert codec.decode(b"\2\0\2", Placed | Cancelled) == Cancelled(1)


@pytest.mark.parametrize(
    ("kind", "value", "said"),
    [
        ("boolean", "secret", "Expected `bool`, got `str` - at `$.a`"),
        ("null", "secret", "Expected `null`"),
        ("int", 2**31, "<= 2147483647"),
        ("long", 1.5, "Expected `int`"),
        ("float", 1e39, "<= 3.4028235e+38 - at `$.a`"),
        ("double", "12", "Expected `float`"),
        (array("string"), "secret", "Expected `array`"),
        (SIZE, "secret", "Invalid enum value - at `$.a`"),
        (["int", SIZE], "secret", "Invalid enum value"),
        (["null", INSTANT], datetime(2026, 1, 2), "with a timezone"),
        (logical("int", "date"), datetime(2026, 1, 2, 3, tzinfo=UTC), "Expected `date`"),
        (MONEY, Decimal("1.005"), "scale of 2; round it - at `$.a`"),
        (MONEY, Decimal("0.0001"), "scale of 2"),
        (array(MONEY), [Decimal(1), Decimal("1E+7")], "precision of 8 - at `$.a[1]`"),
        (MONEY, Decimal("NaN"), "$.a"),
        (NANOS, datetime(2026, 1, 2), "with a timezone"),
        (MONEY, 1.5, "$.a"),
        (record("In", b="int"), {}, "missing required field `b`"),
        (record("In", b="int"), {"b": 1, "c": "secret"}, "unknown field `c`"),
        (["int", record("In", b="int")], {"b": 1, "c": "secret"}, "unknown field `c`"),
        (CHAIN, {"next": {"next": None, "c": "secret"}}, "unknown field `c`"),
        ("string", pydantic.SecretStr("secret"), "SecretStr is not supported"),
    ],
)
def test_a_value_that_does_not_fit_is_refused_and_not_quoted(kind, value, said):
    with pytest.raises(EncodeError, match="dict does not fit the Avro schema 'Order'") as caught:
        fixed(record(a=kind)).encode({"a": value})
    assert said in str(caught.value)
    assert "secret" not in f"{caught.value} {caught.value.__cause__}"


def test_a_body_that_does_not_fit_the_class_names_the_field():
    with pytest.raises(DecodeError, match=r"\$\.sku`\. The body does not fit Line"):
        fixed(record(sku="int", price="int")).decode(b"\2\2", Line)


@pytest.mark.parametrize("kind", CLASSES.values(), ids=CLASSES)
def test_surplus_zeros_of_a_decimal_are_dropped(kind):
    assert fixed(EVERYTHING).encode(kind(**VALUES | {"total": Decimal("-12.5000000000")})) == BODY


def test_a_float_may_be_infinite():
    codec = fixed(array("float"))
    assert str(codec.decode(codec.encode([float("-inf"), float("nan"), 1]), list)) == "[-inf, nan, 1.0]"


def test_a_uuid_is_read_into_the_text_that_it_was_written_from():
    @dataclass
    class Order:
        id: str
        parts: list[str | None]

    uuid = logical("string", "uuid")
    codec, order = (
        fixed(record(id=uuid, parts=array(["null", uuid]))),
        Order(str(UUID(int=7)), [None, str(UUID(int=8))]),
    )
    assert codec.decode(codec.encode(order), Order) == order


@pytest.mark.parametrize("base", [msgspec.Struct, pydantic.BaseModel])
def test_nanoseconds_are_a_datetime_or_a_number(base):
    class Reading(base):
        at: datetime
        local: datetime | None
        exact: int

    codec = fixed(record(at=NANOS, local=["null", logical("long", "local-timestamp-nanos")], exact=NANOS))
    reading = Reading(at=datetime(1970, 1, 1, 0, 0, 1, 2, UTC), local=datetime(1969, 12, 31, 23, 59, 59), exact=7)
    assert codec.decode(codec.encode(reading), dict) == {"at": 1_000_002_000, "local": -(10**9), "exact": 7}
    assert codec.decode(codec.encode(reading), Reading) == reading


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
async def test_a_file_may_refer_to_records_in_files_beside_it(tmp_path, encoding):
    schemas = {
        "shop.Line.avsc": record("shop.Line", sku="string"),
        "order.avsc": record("shop.Order", first="Line", lines=array("shop.Line")),
    }
    for name, schema in schemas.items():
        (tmp_path / name).write_text(json.dumps(schema), encoding)
    assert AvroCodec.fixed(tmp_path / "shop.Line.avsc").encode({"sku": "a"}) == b"\x02a"
    registry, order = MemorySchemaRegistry(), {"first": {"sku": "a"}, "lines": [{"sku": "b"}]}
    body = await AvroCodec.registered(registry, "orders", tmp_path / "order.avsc").encode(order)
    assert AvroCodec.fixed((await registry.by_id(1)).definition).decode(body[5:], dict) == order
    (tmp_path / "shop.Line.avsc").unlink()
    with pytest.raises(ConfigurationError, match=r"order\.avsc is no usable Avro schema: .*shop\.Line"):
        AvroCodec.fixed(tmp_path / "order.avsc")


# Changed schemas


async def test_defaults_are_filled_unknown_fields_skipped_and_numbers_widened():
    old, new = record(gone=array("string"), id="int"), record(id="double", currency=("string", "GBP"))
    assert await changed(old, new, fixed(old).encode({"gone": ["a"], "id": 1})) == {"id": 1.0, "currency": "GBP"}


async def test_defaults_have_the_classes_of_their_types():
    inner = record("In", day=logical("int", "date"), raw=("bytes", "\xff"))
    new = record(at=(INSTANT, 0), total=([MONEY, "null"], "\x01"), inner=(array(inner), [{"day": 1}]))
    defaults = {
        "at": datetime(1970, 1, 1, tzinfo=UTC),
        "total": Decimal("0.01"),
        "inner": [{"day": date(1970, 1, 2), "raw": b"\xff"}],
    }
    assert await changed(record(), new, b"") == defaults
    assert fixed(new).decode(fixed(new).encode({}), dict) == defaults


@pytest.mark.parametrize("in_union", [False, True])
async def test_defaults_also_work_where_the_schema_is_no_record(in_union):
    old, new = array(record(id="int")), array(record(at=(INSTANT, 0), id=("int", 0), raw=("bytes", "a")))
    old, new, body = ([old], [new], b"\0\2\0\0") if in_union else (old, new, b"\2\0\0")
    defaults = [{"at": datetime(1970, 1, 1, tzinfo=UTC), "id": 0, "raw": b"a"}]
    assert await changed(old, new, body, list) == defaults
    assert fixed(new).decode(fixed(new).encode([{}]), list) == defaults


async def test_a_default_of_the_sender_does_not_matter():
    old, new = record(id=(logical("string", "uuid"), "")), record(id=logical("string", "uuid"))
    assert await changed(old, new, fixed(new).encode({"id": UUID(int=7)})) == {"id": UUID(int=7)}


async def test_an_invalid_default_is_refused_only_in_the_own_schema():
    registry, invalid = MemorySchemaRegistry(), json.dumps(record(default=("string", None)))
    schema = await registry.register("s", "avro", invalid)
    codec = AvroCodec.registered(registry, "s", json.dumps(record(default="string")))
    assert await codec.decode(b"\0" + schema.id.to_bytes(4) + b"\2a", dict) == {"default": "a"}
    with pytest.raises(ConfigurationError, match="no usable Avro schema"):
        AvroCodec.fixed(invalid)


async def test_a_handler_that_changes_a_default_changes_no_other_message():
    registry = MemorySchemaRegistry()
    body = await AvroCodec.registered(registry, "s", json.dumps(record())).encode({})
    codec = AvroCodec.registered(registry, "s", json.dumps(record(tags=(array("string"), []))))
    (await codec.decode(body, dict))["tags"].append("a")
    assert await codec.decode(body, dict) == {"tags": []}


@pytest.mark.parametrize("new", [record(id="string"), record(id="int", more="int"), record("Other", id="int")])
async def test_schemas_that_do_not_resolve_are_both_named(new):
    both = rf"schema 1 \('orders', version 1\) does not resolve to the schema '{new['name']}'"
    with pytest.raises(DecodeError, match=both):
        await changed(record(id="int"), new, b"\2")


# The registry


class Registry(MemorySchemaRegistry):
    def __init__(self):
        super().__init__()
        self.calls, self.hangs = 0, False

    async def _called(self):
        self.calls += 1
        await asyncio.sleep(0)
        if self.hangs:
            await asyncio.Event().wait()

    async def register(self, *call):
        await self._called()
        return await super().register(*call)

    async def by_id(self, id):
        await self._called()
        return await super().by_id(id)


async def test_the_registry_is_asked_once_for_each_schema_and_a_reader_registers_nothing():
    registry = Registry()
    sender, reader = (AvroCodec.registered(registry, "s", kind) for kind in ('"int"', '"long"'))
    for _ in range(2):
        bodies = await asyncio.gather(*map(sender.encode, range(3)))
        assert await asyncio.gather(*(reader.decode(body, int) for body in bodies)) == [0, 1, 2]
    assert registry.calls == 2
    assert len(await registry.versions("s")) == 1


async def test_a_silent_registry_is_given_up_and_asked_again():
    registry = Registry()
    codec = AvroCodec.registered(registry, "s", '"int"', timeout=timedelta(milliseconds=10))
    registry.hangs = True
    for call in (codec.encode(1), codec.decode(b"\0\0\0\0\1\2", int)):
        with pytest.raises(SchemaRegistryError, match=r"no answer within 0\.01 s"):
            await call
    registry.hangs = False
    assert await codec.encode(1) == b"\0\0\0\0\1\2"


async def test_an_id_that_is_unknown_or_not_of_avro_is_refused():
    registry = Registry()
    codec = AvroCodec.registered(registry, "s", '"int"')
    await registry.register("s", "protobuf", '"int"')
    await registry.register("s", "avro", "{")
    for id, said in ((1, "of kind 'protobuf'"), (2, "schema 2 .* cannot be used"), (3, "no schema with id 3")):
        with pytest.raises(DecodeError, match=said):
            await codec.decode(b"\0\0\0\0" + bytes((id, 2)), int)
    await registry.register("s", "avro", '"int" ')
    assert await codec.decode(b"\0\0\0\0\3\2", int) == 1


# Bad input


@pytest.mark.full
async def test_every_truncated_body_is_refused_also_in_fields_that_are_skipped():
    for length in range(len(BODY)):
        with pytest.raises(DecodeError, match=r"ends too early|bytes left"):
            await changed(EVERYTHING, record(), BODY[:length])


@pytest.mark.parametrize(
    ("kind", "body", "said"),
    [
        ("string", number(2**62) + b"a", "a length of 4,611,686,018,427,387,904 with 1 bytes left"),
        ("bytes", number(-1), "a length of -1"),
        (array("double"), number(2**62), "claims 4,611,686,018,427,387,904 items"),
        (array("double"), number(-(2**62)) + b"\0", "claims 4,611,686,018,427,387,904 items"),
        ({"type": "map", "values": "null"}, number(2**40), "claims 1,099,511,627,776 items"),
        (CHAIN, b"\2" * 1_000_000 + b"\0", "deeper than 200"),
        (record("Tree", children=array("Tree")), b"\2" * 100_000 + b"\0" * 100_001, "deeper than 200"),
        ("long", b"\xff" * 1_000_000, "more than 64 bits"),
        ("long", b"\xff" * 9 + b"\2", "more than 64 bits"),
        (MONEY, number(1_000_000) + b"\x7f" * 1_000_000, "a decimal of 8 digits has 1,000,003 bytes"),
        (["int", "null"], number(-1), "number -1 of a union"),
        (SIZE, number(-1), "number -1 of a union or enum of 2"),
        (SIZE, number(2), "number 2 of a union or enum of 2"),
        ("boolean", b"\2", "neither 0 nor 1"),
        ("int", b"\2\2", "1 bytes follow its end"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
async def test_a_malformed_body_is_refused_whether_its_field_is_read_or_skipped(kind, body, said):
    with pytest.raises(DecodeError, match=f"the body is not Avro of schema 'Order': .*{said}"):
        fixed(record(a=kind)).decode(body, dict)
    with pytest.raises(DecodeError, match=said):
        await changed(record(a=kind), record(), body)


def test_a_block_with_its_size_and_the_largest_numbers_are_read():
    items = number(2**63 - 1) + number(-(2**63))
    body = number(-2) + number(len(items)) + items + b"\2\2\0"
    assert fixed(array("long")).decode(body, list[int]) == [2**63 - 1, -(2**63), 1]


async def test_a_deep_body_of_another_schema_is_read_and_the_recursion_limit_stays():
    limit = sys.getrecursionlimit()
    chain = await changed(CHAIN, CHAIN | {"doc": "The next version."}, b"\2" * 199 + b"\0")
    for _ in range(200):
        chain = chain["next"]
    assert (chain, sys.getrecursionlimit()) == (None, limit)


def test_what_is_too_deep_to_be_read_is_not_written():
    codec, chain = fixed(CHAIN), None
    for _ in range(200):
        chain = {"next": chain}
    assert codec.decode(codec.encode(chain), dict) == chain
    with pytest.raises(EncodeError, match="deeper than 200"):
        codec.encode({"next": chain})


@given(st.integers(0, len(BODY)), st.integers(0, 12), st.binary(max_size=12))
def test_any_damage_gives_a_payload_or_a_decode_error(at, length, other):
    try:
        order = CODEC.decode(BODY[:at] + other + BODY[at + length :], CLASSES["dataclass"])
    except DecodeError:
        return
    assert isinstance(order.lines, list)


CODEC = fixed(EVERYTHING)


@pytest.mark.parametrize(
    ("definition", "said"),
    [
        (record(), "use json.dumps"),
        ("order.avsc", "JSONDecodeError"),
        ('"text"', "UnknownType"),
        ('{"type": "record"}', "no usable Avro schema"),
        ("[" * 100_000, "no usable Avro schema"),
        (json.dumps(record(a=("int", "one"))), "efault"),
        (json.dumps(array("null")), "take no bytes"),
        (json.dumps(array(record())), "take no bytes"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_bad_definition_is_refused_when_the_codec_is_made(definition, said):
    with pytest.raises(ConfigurationError, match=said):
        AvroCodec.fixed(definition)


def test_bad_arguments_are_refused_when_the_codec_is_made(monkeypatch):
    with pytest.raises(ConfigurationError, match=r"registry=.*DbSchemaRegistry"):
        AvroCodec.registered("sqlite:///schemas.db", "s", '"int"')
    with pytest.raises(ConfigurationError, match="subject=''"):
        AvroCodec.registered(Registry(), "", '"int"')
    with pytest.raises(ConfigurationError, match="must be a list of content types"):
        AvroCodec.fixed('"int"', also_reads="application/avro")
    with pytest.raises(ConfigurationError, match=r"AvroCodec\.fixed"):
        AvroCodec('"int"')
    monkeypatch.setitem(sys.modules, "fastavro", None)
    with pytest.raises(MissingExtraError, match=r"acemq\[avro\]"):
        AvroCodec.fixed('"int"')
