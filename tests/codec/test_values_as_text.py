"""A number, bytes or a key that would arrive as text is refused, by one rule for messages, arguments and signals."""

import enum
from contextlib import nullcontext
from dataclasses import dataclass, make_dataclass
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, NamedTuple, NotRequired, TypedDict
from uuid import uuid4
from zoneinfo import ZoneInfo

import msgspec
import pytest
from pydantic import BaseModel

from acemq import App, EncodeError, MemoryJobStore, Topology
from acemq.errors import JobRefusedError
from acemq.jobs import JobContext, Jobs
from acemq.testing import JobsHarness
from tests.support.waiting import until

PRICE, ID = Decimal("9.90"), uuid4()


class Size(enum.StrEnum):
    LARGE = "large"


class Channel(enum.Enum):
    WEB = "web"


@dataclass
class Order:
    details: dict


@dataclass
class Line:
    price: Decimal


class Invoice(BaseModel):
    details: dict[str, Any]


class Row(TypedDict):
    total: NotRequired[str]
    extra: NotRequired[Any]


class Pair(NamedTuple):
    total: str
    extra: Any


REFUSED = [
    (Any, PRICE),
    (Any, [[PRICE]]),
    (Any, Line(PRICE)),
    (dict, {17: 3}),
    (dict, {ID: 3}),
    (dict, {Channel.WEB: 3}),
    (dict, {"sold": {date(2026, 5, 1): 2}}),
    (dict, {"signature": b"\xff\x00"}),
    (dict[str, Any], {"id": ID, "price": PRICE}),
    (dict[Any, str], {17: "a"}),
    (tuple[str, Any], ("a", PRICE)),
    (Row, {"extra": PRICE}),
    (Pair, Pair("a", PRICE)),
    (Order, {"details": {"price": PRICE}}),
    (Invoice, Invoice(details={"price": PRICE})),
]
SENT = [
    (Any, {"a": [1, 2.5, None], "b": (1, 2)}),
    (
        dict[str, Any],
        {"id": ID, "at": datetime.now(ZoneInfo("Europe/Paris")), "by": Channel.WEB, Size.LARGE: Size.LARGE},
    ),
    (dict, msgspec.to_builtins({17: PRICE}, str_keys=True)),
    (dict[int, Decimal], {17: PRICE}),
    (bytes, b"\xff"),
    (Decimal, "9.90"),
    (list[int], {1, 2}),
    (str, PRICE),
    (Annotated[str, "a note"] | None, PRICE),
    (list[str], [ID, PRICE]),
    (tuple[str, ...], (PRICE, PRICE)),
    (tuple[Any, str], ("a", PRICE)),
    (dict[str, int], {17: 3}),
    (dict[str, str], Line(PRICE)),
    (Row, {"total": PRICE}),
    (Pair, Pair(PRICE, 1)),
]


def task_of(kind):
    async def function(value): ...

    function.__annotations__ = {"value": kind}
    return Jobs(MemoryJobStore()).task("take")(function)


async def send_as_field(kind, value):
    holder = make_dataclass("Holder", [("value", kind)])
    app = App("memory://")
    queue = app.ordered("orders", holder).partitions(1)
    async with app.lifespan():
        await queue.send(holder(value), key="amy")


@pytest.mark.parametrize(("kind", "value"), REFUSED)
async def test_it_is_refused_as_an_argument_and_as_a_field(kind, value):
    with pytest.raises(JobRefusedError, match=r"`value.*would arrive as text; annotate it.*model_dump"):
        await task_of(kind).enqueue(value)
    with pytest.raises(EncodeError, match=r"`Holder\.value.*would arrive as text; annotate it.*to_builtins"):
        await send_as_field(kind, value)


@pytest.mark.parametrize(("kind", "value"), SENT)
async def test_a_json_form_and_a_place_for_text_pass(kind, value):
    await task_of(kind).enqueue(value)
    await send_as_field(kind, value)


@pytest.mark.parametrize(
    ("kind", "value"),
    [
        (Invoice, Invoice(details={"codes": {1: "a", "1": "b"}})),
        (dict, {"1": "b", 1: "a"}),
        (dict[str, str], {ID: "a", str(ID): "b"}),
    ],
)
async def test_keys_that_would_become_one_text_are_refused(kind, value):
    with pytest.raises(JobRefusedError, match="would arrive as the same text"):
        await task_of(kind).enqueue(value)
    with pytest.raises(EncodeError, match="would arrive as the same text"):
        await send_as_field(kind, value)


async def test_a_path_in_a_message_is_refused_whoever_receives_it():
    with pytest.raises(EncodeError, match="Path is not supported"):
        await send_as_field(dict, {"file": Path("a")})
    app = App("memory://")
    app.declare(Topology().queue("files"))
    async with app.lifespan():
        with pytest.raises(EncodeError, match="Path is not supported"):
            await app.mq.send("files", {"file": Path("a")})


@pytest.mark.parametrize(
    ("kind", "value", "is_refused"),
    [
        (dict, {"price": PRICE}, True),
        (dict[str, Any], {"sold": {17: 3}}, True),
        (list, [b"\xff"], True),
        (Any, PRICE, True),
        (dict, {"price": "9.90"}, False),
        (dict[int, Any], {17: 3}, False),
        (dict[int, Decimal], {17: PRICE}, False),
        (dict[str, Invoice], {"first": Invoice(details={})}, False),
        (Line, Line(PRICE), False),
    ],
)
async def test_a_signal_is_refused_for_a_wait_that_would_get_text(kind, value, is_refused):
    jobs, arrived = Jobs(MemoryJobStore()), []

    @jobs.task("bill")
    async def bill(job: JobContext) -> None:
        arrived.append(await job.wait_for("paid", kind))

    async with JobsHarness(jobs) as harness:
        handle = await bill.enqueue()
        await harness.advance(1)
        with pytest.raises(JobRefusedError, match="would arrive as text") if is_refused else nullcontext():
            await jobs.signal(handle.id, "paid", value)
        await harness.advance(1)
    assert arrived == ([] if is_refused else [value])


async def test_only_a_sender_that_knows_the_class_of_the_receiver_refuses():
    @dataclass
    class Prices:
        details: dict[int, Decimal]

    app, arrived, order = App("memory://", name="shop"), [], Order({7: PRICE})
    app.declare(Topology().queue("orders"))

    @app.consume("orders", Order)
    async def take(order: Order) -> None: ...

    @app.subscribe("prices", "#", Prices, group="catalog")
    async def note(prices: Prices) -> None:
        arrived.append(prices.details)

    async with app.lifespan():
        with pytest.raises(EncodeError, match=r"a key of `Order\.details` is int"):
            await app.mq.send("orders", order)
        await app.mq.publish("prices", "changed", order)
        await until(lambda: arrived)
    assert arrived == [{7: PRICE}]


@pytest.mark.parametrize("kind", [dict, dict[str, Any]])
async def test_a_dict_is_sent_to_a_queue_by_its_name_in_its_json_form(kind):
    app, booked = App("memory://", name="shop"), []
    app.declare(Topology().queue("ledger"))

    @app.consume("ledger", kind)
    async def book(line) -> None:
        booked.append(line.payload)

    async with app.lifespan():
        await app.mq.send("ledger", {"fee": PRICE})
        await until(lambda: booked)
    assert booked == [{"fee": "9.90"}]
