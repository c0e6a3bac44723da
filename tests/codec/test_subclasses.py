"""A sender that knows the class of its consumers refuses an object that would arrive as its base class."""

import pickle
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Annotated, Any, TypedDict

import msgspec
import pydantic
import pytest

from acemq import App, BatchPublishError, EncodeError, JsonCodec, MemoryOutboxStore, Topology, connect, one_of
from acemq.testing import MessageHarness


@dataclass
class Refund:
    order: str


@dataclass
class PartialRefund(Refund):
    cents: int


@dataclass
class Batch:
    refunds: dict[str, list[Refund]]


@dataclass
class Box[T]:
    content: T


class Typed(TypedDict):
    refund: Refund


class Event(msgspec.Struct, tag=True): ...


class Paid(Event): ...


class Page[T](pydantic.BaseModel):
    items: list[T]


PARTIAL = PartialRefund("o-7", 500)


@asynccontextmanager
async def stream_of(into):
    app = App(name="shop")
    app.declare(Topology().stream("log"))
    async with MessageHarness(app):
        yield app.mq.stream("log", into)


async def send(into, *payloads, **options):
    async with stream_of(into) as stream:
        for payload in payloads:
            await stream.publish(payload, **options)


@pytest.mark.parametrize(
    ("into", "payload"),
    [
        (Refund, PARTIAL),
        (one_of(Refund, None), PARTIAL),
        (Annotated[Refund, []], PARTIAL),
        (Batch, Batch({"a": [Refund("o-1"), PARTIAL]})),
        (Box[Refund], Box(PARTIAL)),
        (Typed, {"refund": PARTIAL}),
        (Page[Refund], Page[Refund](items=[PARTIAL])),
        (Event, Paid()),
    ],
)
async def test_an_object_of_a_subclass_is_refused(into, payload):
    with pytest.raises(EncodeError, match=r"PartialRefund, and would arrive as Refund|Paid .* read as Event"):
        await send(into, payload)


@pytest.mark.parametrize(
    ("into", "payload"),
    [
        (Refund, Refund("o-7")),
        (Refund, {"order": "o-7"}),
        (Refund, b"{}"),
        (Any, PARTIAL),
        (dict, PARTIAL),
        (Batch, Batch({"a": [Refund("o-1")]})),
        (one_of(Event, Paid), Paid()),
        (one_of(Refund, PartialRefund, names={"all": Refund, "part": PartialRefund}), PARTIAL),
        (Page, Page[int](items=[1])),
    ],
)
async def test_any_other_payload_passes(into, payload):
    await send(into, payload)


async def test_a_subclass_in_a_field_is_refused_also_after_a_value_has_passed():
    with pytest.raises(EncodeError, match="would arrive as Refund"):
        await send(Batch, Batch({}), Batch({"a": [PARTIAL]}))


@pytest.mark.parametrize(
    ("good", "bad"), [(Refund("o-1"), PARTIAL), (Batch({}), Batch({"a": [PARTIAL]})), (Event(), Paid())]
)
async def test_a_stream_appends_nothing_of_a_list_with_a_subclass(good, bad):
    async with stream_of(type(good)) as stream:
        with pytest.raises(EncodeError, match="send the class that is declared"):
            await stream.publish_many([good, bad, good])


async def test_a_codec_that_keeps_classes_may_send_a_subclass():
    class Pickle(JsonCodec):
        def encode(self, payload):
            return pickle.dumps(payload)

        def decode(self, body, into):
            return pickle.loads(body)

    await send(Refund, PARTIAL, codec=Pickle())


async def test_an_ordered_queue_refuses_a_subclass_and_sends_nothing_later_of_its_key():
    async with connect("memory://") as mq:
        refunds = await mq.ordered("refunds", Refund).keyed_by(lambda refund: refund.order).declare()
        with pytest.raises(EncodeError, match="would arrive as Refund"):
            await refunds.send(PARTIAL)
        with pytest.raises(BatchPublishError) as raised:
            await refunds.send_many([Refund("o-7"), PARTIAL, Refund("o-7"), Refund("o-8")])
        kinds = [type(each).__name__ for each in raised.value.results]
        assert kinds == ["Receipt", "EncodeError", "PublishRefusedError", "Receipt"]


async def test_a_pipeline_refuses_a_subclass_at_its_start_and_from_a_step():
    async def decide(refund: Refund) -> Refund:
        return PARTIAL

    async def pay(refund: Refund) -> None: ...

    async with connect("memory://") as mq:
        refunds = await mq.pipeline("refunds", Refund).step("decide", decide).step("pay", pay).start()
        with pytest.raises(EncodeError, match="would arrive as Refund"):
            await refunds.send(PARTIAL)
        await refunds.send(Refund("o-7"))
        parked = await mq.pull(f"{refunds.queue_for(refunds.steps[1])}.parked", PartialRefund, wait=30)
        assert "PartialRefund, and would arrive as Refund" in parked.failure.text
        assert parked.payload == PARTIAL


@pytest.mark.filterwarnings("ignore:MemoryOutboxStore is no outbox")
async def test_an_outbox_refuses_a_subclass_for_an_ordered_queue_and_a_stream():
    app, store = App("memory://"), MemoryOutboxStore()
    ordered = app.ordered("refunds", Refund).keyed_by(lambda refund: refund.order)
    async with connect("memory://") as mq:
        for destination in (ordered, app.stream("log", Refund)):
            with pytest.raises(EncodeError, match="would arrive as Refund"):
                await mq.outbox(store).bind(None).send(destination, PARTIAL)


async def test_a_subclass_that_is_defined_after_the_first_send_is_refused():
    @dataclass
    class Line: ...

    async with stream_of(list[Line]) as stream:
        await stream.publish([Line()])

        class Discount(Line): ...

        with pytest.raises(EncodeError, match="would arrive as Line"):
            await stream.publish([Discount()])
