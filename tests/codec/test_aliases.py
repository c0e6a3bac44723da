"""A `type` alias means what its value means, wherever a payload class is expected."""

from collections.abc import Awaitable
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal
from typing import Annotated, Any, Literal, Never, ReadOnly, TypedDict
from uuid import uuid4

import msgspec
import pydantic
import pytest

from acemq import (
    AceMQ,
    Ack,
    App,
    Codecs,
    DecodeError,
    HandlerTypeError,
    JobFailedError,
    JsonCodec,
    MemoryJobStore,
    PipelineTypeError,
    Routes,
    TaskDefinitionError,
    UnreadableResultError,
    one_of,
)
from acemq.app import program_of
from acemq.app.asyncapi import describe
from acemq.codec import Reader
from acemq.jobs import JobContext, JobHandle, Jobs
from acemq.jobs.tasks.arguments import Arguments
from acemq.jobs.tasks.results import ResultCodec, result_type
from acemq.jobs.values import EncodedResult
from acemq.testing import MessageHarness
from tests.codec.avro_schemas import fixed, logical, record
from tests.support.waiting import LIMIT_SECONDS, until, until_async

HOUR = timedelta(hours=1)


class Placed(msgspec.Struct, tag=True):
    id: int


class Cancelled(msgspec.Struct, tag=True):
    reason: str


type Order = Placed
type Event = Placed | Cancelled
type Image = bytes
type Maybe[T] = T | None
type Many[T] = list[T]
type Json = dict[str, Json] | list[Json] | str | int | None
type Tree[T] = list[Tree[T]] | T


def read(into: Any, body: bytes) -> Any:
    return Reader(Codecs.default(), into).read(body, None)


async def test_an_alias_of_bytes_gets_the_body(mq: AceMQ, queue: str) -> None:
    seen = []

    async def handle(image: Image) -> None:
        seen.append(image)

    async with mq.consume(queue, Image, handle):
        await mq.send(queue, b"\xff\0")
        await until(lambda: seen == [b"\xff\0"])


def test_asyncapi_describes_an_alias_of_bytes_as_the_body() -> None:
    app = App("memory://")

    @app.consume("images", Image)
    async def handle(image: Image) -> None: ...

    assert "'format': 'binary'" in str(describe(program_of(app), title="a", version="1"))


async def test_a_handler_is_compared_with_the_members_of_an_alias(mq: AceMQ, queue: str) -> None:
    async def handle(order: Order) -> None: ...
    async def handle_all(orders: Many[Order]) -> None: ...

    with pytest.raises(HandlerTypeError, match="takes Placed, but the payload class is Event"):
        mq.consume(queue, Event, handle)
    with pytest.raises(HandlerTypeError, match="takes Placed, but the payload class is Event"):
        mq.consume_batches(queue, Event, handle_all)


async def test_the_sender_names_the_type_of_a_class_behind_an_alias(mq: AceMQ, queue: str) -> None:
    changes = one_of(Order, Cancelled, names={"placed": Order, "cancelled": Cancelled})
    await mq.publisher("", queue, changes).publish(Placed(7))
    pulled = await mq.pull(queue, changes, wait=timedelta(seconds=5))
    assert pulled is not None
    assert pulled.payload == Placed(7)


async def test_the_steps_of_a_pipeline_are_compared_through_aliases(mq: AceMQ) -> None:
    type Outcome[T] = T | Ack
    type Later[T] = Awaitable[T]

    def place(id: int) -> Later[Outcome[Order]]: ...
    async def ship(order: Order) -> None: ...
    async def refund(cancelled: Maybe[Cancelled]) -> None: ...

    placed = mq.pipeline("orders", int).step("place", place)
    assert placed.step("ship", ship).steps[1].takes is Placed
    with pytest.raises(PipelineTypeError):
        placed.step("refund", refund)
    with pytest.raises(PipelineTypeError, match="called once with the whole value"):
        mq.pipeline("orders", Many[Order]).step("ship", ship)


async def test_a_bus_and_the_harness_take_aliases() -> None:
    async def handle(order: Order) -> None: ...

    async with MessageHarness() as harness:
        bus = harness.mq.bus(Routes().command(Order).command(Cancelled)).handle(Order, handle)
        async with bus.start():
            await bus.send(Placed(7))
            await until(lambda: harness.handled(Order))
        assert [(sent.routing_key, sent.payload) for sent in harness.published(Event)] == [("placed", Placed(7))]
        assert harness.published(Maybe[Cancelled]) == []


def test_avro_follows_a_generic_alias() -> None:
    @dataclass
    class Batch:
        ids: Many[str]

    codec = fixed(record(ids={"type": "array", "items": logical("string", "uuid")}))
    id = uuid4()
    assert codec.decode(codec.encode({"ids": [id]}), Batch) == Batch([str(id)])


async def test_a_step_may_give_an_alias_of_handles_and_a_wait_may_take_an_alias() -> None:
    type Handle = JobHandle[None]
    jobs = Jobs(MemoryJobStore())

    @jobs.task("child")
    async def child() -> None: ...

    async def start() -> Many[Handle]:
        return [await child.enqueue()]

    @jobs.task("parent", keep_result=HOUR)
    async def parent(job: JobContext) -> Event:
        await job.step("start", start)
        return await job.wait_for("change", Event)

    async with jobs, jobs.work("default"):
        handle = await parent.enqueue()
        await jobs.signal(handle.id, "change", Placed(7))
        assert await handle.result(timeout=LIMIT_SECONDS) == Placed(7)


type PaidTag = Literal["Paid"]
type RefundedTag = Literal["Refunded"]


class Paid(pydantic.BaseModel):
    type: PaidTag = "Paid"


class Refunded(pydantic.BaseModel):
    type: RefundedTag = "Refunded"


def test_an_alias_of_a_literal_is_a_tag() -> None:
    assert read(Paid | Refunded, JsonCodec().encode(Refunded())) == Refunded()
    assert read(Paid | Refunded, JsonCodec(exclude_unset=True).encode(Refunded())) == Refunded()
    codec = fixed([record(name, type="string") for name in ("Paid", "Refunded")])
    assert codec.decode(b"\0\x10Refunded", Paid | Refunded) == Refunded()


# Generic aliases that reorder or ignore their parameters

type Priced[P, K] = tuple[K, P]
type Index[V, K] = dict[K, V]
type Second[A, B] = list[B]
type Same[T] = T
type Price = Priced[Decimal, str]
type Prices[T] = list[Priced[T, str]]

PRICE = ("007", Decimal("1.50"))
BODY = b'["007", "1.50"]'


@dataclass
class Box[T]:
    item: T


class Page[T](pydantic.BaseModel):
    item: T


type Pages[T] = list[Page[T]]
type PagesBy[T] = dict[T, Page[T]]


@pytest.mark.parametrize(
    ("into", "body", "value"),
    [
        (Price, BODY, PRICE),
        (list[Priced[Decimal, str]], b"[%s]" % BODY, [PRICE]),
        (Many[Price], b"[%s]" % BODY, [PRICE]),
        (Prices[Decimal] | None, b"[%s]" % BODY, [PRICE]),
        (Annotated[Price, ["unhashable"]], BODY, PRICE),
        (Box[Price], b'{"item": %s}' % BODY, Box(PRICE)),
        (list[Priced[Priced[Decimal, str], int]], b"[[1, %s]]" % BODY, [(1, PRICE)]),
        (list[Second[str, Decimal]], b'[["1.50"]]', [[Decimal("1.50")]]),
        (list[Same[Decimal]], b'["1.50"]', [Decimal("1.50")]),
        (Pages[Decimal], b'[{"item": "1.50"}]', [Page[Decimal](item=Decimal("1.50"))]),
        (PagesBy[int], b'{"1": {"item": "2"}}', {1: Page[int](item=2)}),
    ],
)
def test_the_arguments_of_an_alias_follow_its_declaration(into: Any, body: bytes, value: object) -> None:
    assert read(into, body) == value


async def test_a_handler_gets_such_an_alias_within_a_list(mq: AceMQ, queue: str) -> None:
    seen: list[object] = []

    async def handle(prices: list[Price]) -> None:
        seen.append(prices)

    async with mq.consume(queue, list[Price], handle):
        await mq.send(queue, [PRICE])
        await until(lambda: bool(seen))
    assert seen == [[PRICE]]


async def test_such_an_alias_may_be_an_argument_a_result_and_a_signal() -> None:
    jobs = Jobs(MemoryJobStore())

    @jobs.task("quote", keep_result=HOUR)
    async def quote(job: JobContext, prices: Index[Decimal, str]) -> list[Priced[Decimal, str]]:
        counts = await job.wait_for("counts", Index[int, str])
        return [(name, price * counts[name]) for name, price in prices.items()]

    async def is_waiting() -> bool:
        return (await handle.get()).view is not None

    async with jobs, jobs.work("default"):
        handle = await quote.enqueue({"007": Decimal("0.75")})
        await until_async(is_waiting)
        await jobs.signal(handle.id, "counts", {"007": 2})
        assert await handle.result(timeout=LIMIT_SECONDS) == [PRICE]


@dataclass
class Line:
    item: Priced[Decimal, str]


class Lines(TypedDict):
    items: Prices[Decimal]


class Amounts(msgspec.Struct):
    items: Second[str, Decimal]


@dataclass
class PriceBox(Box[Price]):
    pass


@pydantic.dataclasses.dataclass
class SignedLine:
    item: Price
    signature: bytes


@pytest.mark.parametrize("into", [Line, list[Line], Lines, Amounts, PriceBox, SignedLine])
def test_such_an_alias_is_refused_in_a_field(into: Any) -> None:
    with pytest.raises(
        HandlerTypeError, match=r"alias (Priced|Second) would be mixed up; .* in the order of their use"
    ):
        Reader(Codecs.default(), into)


def test_a_field_may_have_such_an_alias_if_it_is_read_correctly() -> None:
    @dataclass
    class Names:
        item: Priced[str, str]

    @pydantic.dataclasses.dataclass
    class CheckedLine:
        item: Price

    @dataclass
    class Book:
        pages: Pages[int]

    assert read(Book, b'{"pages": [{"item": "2"}]}') == Book([Page[int](item=2)])
    assert read(Names, b'{"item": %s}' % BODY).item == ("007", "1.50")
    assert read(CheckedLine, b'{"item": %s}' % BODY).item == PRICE
    assert read(Page[Price], b'{"item": %s}' % BODY).item == PRICE


def test_the_errors_of_a_task_name_its_arguments() -> None:
    def bill(line: Line) -> None: ...
    def count(number: int) -> None: ...

    with pytest.raises(TaskDefinitionError, match="parameter 'line': the task's arguments cannot be read: in a field"):
        Arguments("bill", bill, Codecs.default())
    with pytest.raises(DecodeError, match="does not fit the task's arguments"):
        Arguments("count", count, Codecs.default()).decode('{"number": "a"}', "application/json")


# Stored data


def test_a_stored_result_names_a_generic_alias_as_it_is_written() -> None:
    def bill() -> Many[int]: ...

    body = msgspec.json.encode({"result": [1], "unfit": [repr(Many[int]), "it is a set"]}).decode()
    with pytest.raises(UnreadableResultError, match="it is a set"):
        ResultCodec(result_type(bill), Codecs.default()).decode(EncodedResult(body, "application/json"), "the result")


def test_the_field_names_of_a_stored_call_do_not_follow_aliases() -> None:
    def bill(order: Order, others: Many[Cancelled]) -> None: ...

    assert Arguments("bill", bill, Codecs.default()).field_names == ["order", "others", "reason"]


# Types that msgspec cannot read


@dataclass
class Webhook:
    body: Json


@pydantic.dataclasses.dataclass
class CheckedWebhook:
    body: Json


type Children = list[Node]


@dataclass
class Node:
    children: Children


@pytest.mark.parametrize(
    ("into", "alias"), [(Webhook, "Json"), (CheckedWebhook, "Json"), (Json, "Json"), (Tree[int], "Tree")]
)
def test_an_alias_that_contains_itself_is_refused_by_its_name(into: Any, alias: str) -> None:
    with pytest.raises(HandlerTypeError, match=f"the alias {alias} contains itself; use Any"):
        read(into, b"{}")


def test_a_class_may_contain_itself_and_a_model_may_have_such_an_alias() -> None:
    class Hook(pydantic.BaseModel):
        body: Json

    assert read(Children, b'[{"children": [{"children": []}]}]') == [Node([Node([])])]
    assert read(list[Hook], b'[{"body": [[1]]}]') == [Hook(body=[[1]])]


async def test_a_step_with_such_an_alias_fails_before_it_runs() -> None:
    jobs = Jobs(MemoryJobStore())
    calls = []

    async def fetch() -> Json:
        calls.append(1)

    @jobs.task("sync", keep_result=HOUR)
    async def sync(job: JobContext) -> None:
        await job.step("fetch", fetch)

    async with jobs, jobs.work("default"):
        with pytest.raises(JobFailedError, match="the alias Json contains itself"):
            await (await sync.enqueue()).result(timeout=LIMIT_SECONDS)
    assert calls == []


class Reading(TypedDict, extra_items=int):
    sensor: str


class DatedReading(Reading):
    day: int


@pytest.mark.parametrize("into", [Reading, DatedReading, Many[Reading]])
def test_the_extra_items_of_a_typed_dict_are_refused(into: Any) -> None:
    with pytest.raises(HandlerTypeError, match=r"the extra_items of \w*Reading would be dropped; declare each key"):
        read(into, b"{}")


def test_a_read_only_key_is_refused() -> None:
    class Sensor(TypedDict):
        id: ReadOnly[int]

    with pytest.raises(HandlerTypeError, match="ReadOnly"):
        Reader(Codecs.default(), Sensor)


def test_a_typed_dict_may_be_closed_and_a_model_keeps_its_extra_items() -> None:
    class Closed(TypedDict, extra_items=Never):
        sensor: str

    class Report(pydantic.BaseModel):
        reading: Reading

    assert read(Closed, b'{"sensor": "a"}') == {"sensor": "a"}
    assert read(Report, b'{"reading": {"sensor": "a", "celsius": 21}}').reading == {"sensor": "a", "celsius": 21}
