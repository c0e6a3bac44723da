"""Handlers that take the payload instead of the message."""

import threading
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated, Any, NewType, Protocol, TypedDict
from uuid import uuid4

import pytest

import acemq
from acemq import AceMQ, App, Batch, HandlerTypeError, Message, Routes, Topology
from acemq.app.app import program_of
from acemq.app.asyncapi import describe
from acemq.testing import MessageHarness
from tests.support.waiting import until


@dataclass
class Order:
    id: int


@dataclass
class RushOrder(Order): ...


class Row(TypedDict):
    id: int


class HasId(Protocol):
    id: int


Number = NewType("Number", int)


def noting(seen: list[object], annotation: object) -> Any:
    async def handle(given):
        seen.append(given)

    handle.__annotations__ = {"given": annotation}
    return handle


async def received(mq: AceMQ, queue: str, payload: Any, value: object, annotation: object) -> object:
    seen: list[object] = []
    async with mq.consume(queue, payload, noting(seen, annotation)):
        await mq.send(queue, value)
        await until(lambda: bool(seen))
    return seen[0]


@pytest.mark.parametrize(
    ("payload", "value", "annotation"),
    [
        (Order, Order(1), Order),
        (Order, Order(1), "Annotated[Order, 'a note'] | None"),
        (RushOrder, RushOrder(1), Order),
        (Order, Order(1), HasId),
        (Row, {"id": 1}, Row),
        (list[int], [1], Sequence[int]),
        (int, 1, Number),
        (acemq.one_of(int, str), "a", int | str),
        (Order, Order(1), "not_imported.Order"),
        (RushOrder, RushOrder(1), "not_imported.Order | None"),
    ],
)
async def test_the_annotation_asks_for_the_payload(mq: AceMQ, queue: str, payload, value, annotation) -> None:
    assert await received(mq, queue, payload, value, annotation) == value


@pytest.mark.parametrize(
    "annotation", [Any, object, Message, Message["Order"], "Message[Missing]", "not_imported.Message[Order]"]
)
async def test_other_annotations_get_the_message(mq: AceMQ, queue: str, annotation, caplog) -> None:
    assert isinstance(await received(mq, queue, Order, Order(1), annotation), Message)
    assert "is given the Message" not in caplog.text


async def test_a_local_payload_class_is_known_by_its_name(mq: AceMQ, queue: str) -> None:
    @dataclass
    class Parcel:
        id: int

    assert await received(mq, queue, Parcel, Parcel(1), "Parcel") == Parcel(1)


async def test_an_unknown_name_gets_the_message_as_released_and_a_warning(mq: AceMQ, queue: str, caplog) -> None:
    unknown = f"OrderMessage{uuid4().hex}"  # A process warns only once of each name.
    assert isinstance(await received(mq, queue, Order, Order(1), unknown), Message)
    assert f"'handle' is given the Message, as the name {unknown!r}" in caplog.text


@pytest.mark.parametrize("annotation", [RushOrder, list[Order], dict[str, int], "int | None"])
async def test_a_handler_of_another_payload_is_refused(mq: AceMQ, queue: str, annotation) -> None:
    with pytest.raises(HandlerTypeError, match="but the payload class is Order"):
        mq.consume(queue, Order, noting([], annotation))


@pytest.mark.parametrize(
    ("annotation", "kind"),
    [(list[int], list), (Sequence[int], list), (Sequence[Message[int]], Batch), (Batch[int], Batch), (Any, Batch)],
)
async def test_a_handler_of_batches_may_take_a_list_of_payloads(mq: AceMQ, queue: str, annotation, kind) -> None:
    seen: list[Any] = []
    await mq.send_many(queue, [1, 2])
    async with mq.consume_batches(queue, int, noting(seen, annotation), most=2):
        await until(lambda: bool(seen))
    assert type(seen[0]) is kind
    assert kind is Batch or seen == [[1, 2]]


@pytest.mark.parametrize("annotation", [list[str], list[Message[int]], int])
async def test_a_handler_of_other_batches_is_refused(mq: AceMQ, queue: str, annotation) -> None:
    with pytest.raises(HandlerTypeError):
        mq.consume_batches(queue, int, noting([], annotation))


def get_label() -> str:
    return "label"


Label = Annotated[str, acemq.Depends(get_label)]


async def test_each_part_of_an_app_takes_such_a_function_and_returns_it() -> None:
    app, seen = App(), []
    app.declare(Topology().queue("orders").queue("quotes").stream("log"))

    async def ship(order: Order, label: Label, message: Message[Order]) -> None:
        """Ships an order."""
        seen.append((order, label, message.declared_queue))

    def quote(order: Order, label: Label) -> str:
        return f"{label} {order.id}"

    ledger, log = app.ordered("ledger", Order).keyed_by(lambda order: str(order.id)), app.stream("log", Order)
    bus = app.bus(Routes().command(Order, queue="commands"))
    parts = app.consume("orders", Order), app.subscribe("events", "#", Order, group="a")
    assert all(each(ship) is ship for each in (*parts, ledger.consume(), log.read(), bus.handle(Order)))
    app.respond("quotes", Order)(quote)
    payments = app.pipeline("pay", Order).step("ship", ship)

    async with MessageHarness(app) as h:
        await h.mq.send("orders", Order(1))
        await h.mq.publish("events", "placed", Order(1))
        for send in (ledger.send, log.publish, bus.send, payments.send):
            await send(Order(1))
        assert await h.mq.request("", "quotes", Order(1), str) == "label 1"
        await h.run_until_idle()

    queues = ["commands", "events.a", "ledger", "log", "orders", "pay.ship"]
    assert sorted(seen, key=str) == [(Order(1), "label", queue) for queue in queues]
    operations = describe(program_of(app), title="shop", version="1")["operations"]
    assert [each.get("summary") for each in operations.values()].count("Ships an order.") == len(queues)


async def test_a_plain_step_runs_in_a_thread_and_a_lambda_on_the_event_loop() -> None:
    app, threads = App(), []

    def price(order: Order) -> int:
        threads.append(threading.current_thread())
        return order.id * 100

    async def store(cents: int, thread: threading.Thread) -> None:
        threads.append((cents, thread))

    prices = app.pipeline("prices", Order).step("price", price)
    prices.step("store", lambda cents: store(cents, threading.current_thread()))
    async with MessageHarness(app) as h:
        await prices.send(Order(2))
        await h.run_until_idle()

    assert threads[0] is not threading.current_thread()
    assert threads[1] == (200, threading.current_thread())


async def test_a_message_that_is_tried_in_its_place_shows_its_attempt() -> None:
    app, attempts = App(), {"ledger": [], "log": []}
    app.declare(Topology().stream("log"))
    ledger, log = app.ordered("ledger", int).partitions(1).keyed_by(str), app.stream("log", int)

    @ledger.consume()
    @log.read(attempts=3)
    async def book(message: Message[int]) -> None:
        attempts[message.declared_queue].append(message.attempt)
        assert message.envelope.attempt == 1
        if message.payload == 1 and message.attempt < 3:
            raise TimeoutError

    async with MessageHarness(app) as h:
        await ledger.send_many([1, 2])
        await log.publish_many([1, 2])
        await h.advance(5)

    assert attempts == {"ledger": [1, 2, 3, 1], "log": [1, 2, 3, 1]}
