"""A result comes after its work. So it gets its types back if it can, and is otherwise kept for a person."""

import enum
import json
from collections import defaultdict
from dataclasses import dataclass
from datetime import UTC, date, datetime
from decimal import Decimal
from math import inf, nan
from typing import Any, NamedTuple, TypedDict
from uuid import uuid4

import msgspec
import pytest
from pydantic import BaseModel, Field, RootModel, field_validator

from acemq import FatalError, MemoryJobStore, MsgpackCodec, RetryPolicy, UnreadableResultError
from acemq.codec import Codecs
from acemq.jobs import JobContext, Jobs
from acemq.jobs.tasks.results import ResultCodec
from acemq.testing import JobsHarness

PRICE, ID, NOON = Decimal("9.90"), uuid4(), datetime(2027, 1, 2, 12, tzinfo=UTC)


@dataclass(frozen=True, slots=True)
class Order:
    details: dict


class Line(msgspec.Struct, frozen=True, rename="camel"):
    unit_price: Any


class Invoice(BaseModel, extra="allow", frozen=True):
    details: dict[str, Any] = Field(serialization_alias="Details")


class Report(BaseModel):
    sums: defaultdict[str, list[Any]]


class Pair(NamedTuple):
    label: str
    extra: Any


class Row(TypedDict):
    total: str
    extra: Any


class Channel(enum.Enum):
    WEB = "web"


def returning(value, annotation, calls):
    async def function():
        calls.append(value)
        return value

    function.__annotations__ = {"return": annotation}
    return function


async def through_step_and_job(value, annotation, codec=None):
    """Return what the first run gets from a step, what its replay gets, and the result of the job."""
    jobs, calls, seen = Jobs(MemoryJobStore(), codec=codec, retry=RetryPolicy.none()), [], []

    async def run(job: JobContext):
        seen.append(await job.step("read", returning(value, annotation, calls)))
        await job.sleep("nap", 60)
        return value

    run.__annotations__["return"] = annotation
    task = jobs.task("t", keep_result=3600)(run)
    async with JobsHarness(jobs) as harness:
        handle = await task.enqueue()
        await harness.advance(120)
        assert len(calls) == 1
        return [*seen, await handle.result(1)]


@pytest.mark.parametrize("codec", [None, MsgpackCodec()])
@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (dict[str, Any], {"lines": 2, "cents": Decimal(800), "note": "800", "signature": b"\xff\x00"}),
        (Any, {"sold": {17: PRICE}}),
        (dict, {"by day": {date(2027, 1, 2): {ID: PRICE}}}),
        (dict[int, Any], {17: PRICE}),
        (list[dict[str, Any]], [{"fee": PRICE}, {"fee": None}, {}, {"fee": 3}]),
        (list[Any], [PRICE, "9.90", "free", b"9.90"]),
        (list[tuple[str, Any]], [("9.90", PRICE)]),
        (list[dict], [{1: "a"}, {"1": "a"}]),
        (Order | None, Order({"price": PRICE})),
        (Line, Line(PRICE)),
        (Pair, Pair("a", PRICE)),
        (Report, Report(sums={"a": [PRICE]})),
        (Invoice, Invoice(details={"price": PRICE, "code": b"abcd"}, fee=PRICE)),
        (Invoice, Invoice(details={"score": nan, "limits": [-inf, 1.5, None, "nan"]}, most=inf)),
        (list[dict[str, Any]], [{"score": nan}, {"score": "1.5"}, {"score": PRICE}]),
        (Any, {"score": nan}),
        (Invoice, Invoice(details={"signature": b"\xff", "parts": [b"abcd", b"\xfe", "/w=="]}, seal=b"\x80")),
        (list[Invoice], [Invoice(details={"code": b"abcd"}), Invoice(details={"code": b"\xff"})]),
    ],
)
async def test_numbers_bytes_and_keys_come_back_with_their_types(annotation, value, codec):
    assert [*map(repr, await through_step_and_job(value, annotation, codec))] == [repr(value)] * 3


@pytest.mark.parametrize(
    ("annotation", "value", "expected"),
    [
        (dict[str, Any], {"id": ID, "at": NOON}, {"id": str(ID), "at": "2027-01-02T12:00:00Z"}),
        (dict[str, Any], {"id": ID, "pair": (1, PRICE)}, {"id": str(ID), "pair": [1, PRICE]}),
        (dict[str, Any], {17: PRICE}, {"17": PRICE}),
        (Row, {"total": PRICE, "extra": PRICE}, {"total": "9.90", "extra": PRICE}),
    ],
)
async def test_other_values_keep_their_json_form(annotation, value, expected):
    assert await through_step_and_job(value, annotation) == [expected] * 3


def stored(value, annotation):
    return ResultCodec(annotation, Codecs.default()).encode(value, "it")


def read(encoded, annotation):
    return ResultCodec(annotation, Codecs.default()).decode(encoded, "it")


def test_the_items_of_a_list_share_a_place_and_a_plain_result_has_none():
    assert json.loads(stored([{"fee": PRICE}] * 900, list[dict]).payload)["places"] == '[[null,"fee","Decimal"]]'
    assert json.loads(stored({"fee": 1}, dict).payload) == {"result": {"fee": 1}}


@pytest.mark.parametrize(
    ("later", "expected"), [(dict | None, PRICE), (dict[str, Decimal], PRICE), (dict[str, str], "9.90")]
)
def test_a_deploy_may_change_the_annotation(later, expected):
    assert read(stored({"fee": PRICE}, dict[str, Any]), later) == {"fee": expected}


@pytest.mark.parametrize(
    ("value", "fitting"),
    [
        ({f"employee-{each:06}": PRICE for each in range(2000)}, dict[str, Decimal]),
        ({Channel.WEB: 1}, dict[Channel, int]),
    ],
    ids=["too large with its places", "without a place"],
)
def test_a_result_that_cannot_be_restored_is_kept_for_a_better_annotation(value, fitting):
    encoded = stored(value, dict)
    with pytest.raises(UnreadableResultError, match="would arrive as text"):
        read(encoded, dict)
    assert read(encoded, fitting) == value


def test_a_result_is_kept_even_if_its_class_raises_while_it_is_restored():
    @dataclass
    class Unique:
        fee: Any

        def __copy__(self):
            raise RuntimeError("there is only one")

    encoded = stored(Unique(PRICE), Unique)
    with pytest.raises(UnreadableResultError, match="would arrive as text"):
        read(encoded, Unique)
    assert read(encoded, dict[str, Decimal]) == {"fee": PRICE}


def test_a_field_of_bytes_gets_no_text_that_it_would_read_as_other_bytes():
    class Scan(BaseModel):
        image: bytes

    class Scans(BaseModel, extra="allow"):
        __pydantic_extra__: dict[str, bytes]

    for value in (Scan(image=b"\xff"), Scans(first=b"\xff")):
        with pytest.raises(FatalError, match="cannot be encoded"):
            stored(value, type(value))


def test_a_place_of_a_later_version_is_not_read_as_text():
    encoded = stored({"fee": PRICE}, dict)
    later = msgspec.structs.replace(encoded, payload=encoded.payload.replace(r"\"Decimal\"", r"\"Money\""))
    with pytest.raises(UnreadableResultError, match="upgrade this worker"):
        read(later, dict)


@pytest.mark.parametrize("fee", [None, PRICE])
async def test_a_result_that_its_class_converts_again_waits_for_a_corrected_class(fee):
    jobs, calls, seen, factor = Jobs(MemoryJobStore(), retry=RetryPolicy.none()), [], [], 100

    @dataclass
    class Charge:
        cents: int
        fee: Any

        def __post_init__(self):
            self.cents *= factor

    @jobs.task("order")
    async def order(job: JobContext) -> None:
        seen.append(await job.step("charge", returning(Charge(5, fee), Charge, calls)))

    async with JobsHarness(jobs) as harness:
        await order.enqueue()
        await harness.advance(2 * 3600)
        (dead,) = await harness.dead()
        assert (seen, dead.reason, "its class converts it" in dead.last_error) == ([], "unreadable", True)
        factor = 1
        await jobs.dead.requeue(dead.id, by="amy")
        await harness.advance(1)
    assert (seen, len(calls)) == ([Charge(500, fee)], 1)


@pytest.mark.parametrize("is_root", [False, True])
def test_a_conversion_that_comes_to_rest_is_not_taken_for_a_corrected_class(is_root):
    divisor = 100

    class Charge(BaseModel):
        amount: float = Field(serialization_alias="Amount")
        currency: str = "EUR"

        @field_validator("amount", "currency")
        @classmethod
        def convert(cls, value):
            return value.upper() if isinstance(value, str) else round(value / divisor, 2)

    class Amount(RootModel[float]):
        @field_validator("root")
        @classmethod
        def convert(cls, value):
            return round(value / divisor, 2)

    value = Amount(1234) if is_root else Charge(amount=1234).model_copy(update={"currency": "usd"})
    encoded = stored(value, type(value))
    with pytest.raises(UnreadableResultError, match="its class converts it"):
        read(encoded, type(value))
    divisor = 1
    assert read(encoded, type(value)) == (Amount(12.34) if is_root else Charge(amount=12.34, currency="USD"))
