"""Both checkers accept a `type` alias and a union as a payload class, and see the same type. Never run."""

from typing import assert_type

from acemq import AceMQ, App, BlockingMQ, Message, Payload, Pipeline, Routes, Saga, one_of
from acemq.jobs import JobContext
from acemq.testing import Handling, MessageHarness, Sent
from tests.typing.accepts import Order, Priced

type Event = Order | Priced
type Orders = list[Order]
type Placed = Order
type Maybe[T] = T | None

CHANGES = one_of(Placed, Priced, names={"placed": Placed, "priced": Priced})


async def on_event(event: Event) -> None: ...
async def on_events(events: list[Event]) -> None: ...
async def on_order(order: Order) -> None: ...
async def on_message(message: Message[Order | None]) -> None: ...


async def connection(mq: AceMQ) -> None:
    mq.consume("q", Event, on_event)
    mq.consume("q", Order | Priced, on_event)
    mq.consume("q", CHANGES, on_event)
    mq.consume("q", Maybe[Order], on_message)
    mq.consume_group("q", Event, on_event, size=2)
    mq.consume_batches("q", Event, on_events)
    mq.respond("q", Event, on_event)
    mq.subscribe("events", "#", Event, on_event, group="g")
    mq.bus(Routes().command(Placed).event(Placed)).handle(Placed, on_order)
    assert_type(await mq.request("", "q", 1, reply=Event), Order | Priced)
    assert_type(await mq.request("", "q", 1, reply=Order | None), Order | None)
    assert_type(await mq.request("", "q", 1, reply=one_of(Orders, None)), list[Order] | None)
    assert_type(mq.pipeline("p", Event).elsewhere("there", Orders), Pipeline[Order | Priced, list[Order]])
    if pulled := await mq.pull("q", Orders):
        assert_type(pulled.payload, list[Order])
    mq.publisher("events", "key", Event)
    mq.receive("q", Event)
    mq.ordered("q", Event)
    mq.stream("q", Order | Priced)
    assert_type(Saga("s", Event), Saga[Order | Priced])


def blocking(mq: BlockingMQ) -> None:
    assert_type(mq.request("", "q", 1, reply=Event), Order | Priced)
    mq.pull("q", Order | None)


def application(app: App) -> None:
    app.consume("q", Event)(on_event)
    app.consume_batches("q", Order | Priced)(on_events)
    app.respond("q", Event)(on_event)
    app.subscribe("events", "#", Event, group="g")(on_event)
    app.ordered("q", Event)
    app.stream("q", Event)
    app.pipeline("p", Event)


async def harness(harness: MessageHarness) -> None:
    assert_type(harness.published(Event), list[Sent[Order | Priced]])
    assert_type(harness.handled(Order | Priced), list[Handling[Order | Priced]])
    assert_type(await harness.dead_letters("q", Orders), list[Message[list[Order]]])


async def signal(job: JobContext) -> None:
    assert_type(await job.wait_for("paid", Event), Order | Priced)
    assert_type(job.wait_for_sync("paid", int | None), int | None)


async def passed_on[T](mq: AceMQ, kind: type[T], payload: Payload[T]) -> tuple[T, T]:
    return await mq.request("", "q", 1, reply=kind), await mq.request("", "q", 1, reply=payload)
