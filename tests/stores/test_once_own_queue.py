"""A handler with `once` that sends its own message to its queue again."""

import pytest

from acemq import Batch, Message, PartitionFailure, RoutingSlip, Topology, UnitOfWork
from tests.stores.shop import running
from tests.stores.shop import shop as shop

SENDS = {
    "direct": lambda mq, unit, to, call: mq.send(to, "again", envelope=call.envelope, delay=1),
    "outbox": lambda mq, unit, to, call: unit.send(to, "again", envelope=call.envelope),
    "by id": lambda mq, unit, to, call: unit.send(to, "again", message_id=call.id),
}


@pytest.mark.parametrize("form", ["handler", "batch"])
@pytest.mark.parametrize("send", SENDS.values(), ids=SENDS)
async def test_a_send_that_would_be_a_duplicate_of_the_handled_message_is_refused(shop, send, form):
    app = shop.app()
    app.declare(Topology().queue("calls"))

    async def call(message: Message[str], unit: UnitOfWork):
        await send(app.mq, unit, "calls", message)

    async def call_all(messages: Batch[str], unit: UnitOfWork):
        await call(messages[-1], unit)

    if form == "batch":
        app.consume_batches("calls", str)(app.once()(call_all))
    else:
        app.consume("calls", str)(app.once()(call))
    async with running(app, app.outbox()) as h:
        await h.mq.send_many("calls", ["ada", "bob"])
        await h.advance(5)
        letters = await h.dead_letters("calls", str)
    assert ["Ack.in_progress(delay)" in each.failure.reason for each in letters] == [True, True]


@pytest.mark.parametrize("is_direct", [True, False], ids=["direct", "outbox"])
async def test_the_same_holds_for_an_ordered_queue(shop, is_direct):
    app = shop.app()
    calls = app.ordered("calls", str).partitions(4).keyed_by(str).on_failure(PartitionFailure.SKIP)

    @calls.consume()
    @app.once()
    async def call(message: Message[str], unit: UnitOfWork):
        if is_direct:
            await calls.send("bob", envelope=message.envelope)
        else:
            await unit.send(calls, "bob", envelope=message.envelope)

    async with running(app, app.outbox()) as h:
        await calls.send("ada")
        await h.advance(5)
        (fault,) = await h.mq.replay("calls.dlq").faults()
    assert "Ack.in_progress(delay)" in fault.text


@pytest.mark.parametrize("case", ["own key", "slip", "other queue"])
async def test_a_send_that_gets_another_key_is_handled(shop, case):
    app, seen = shop.app(), []
    app.declare(Topology().queue("calls").queue("others"))

    async def call(message: Message[str], unit: UnitOfWork):
        seen.append(message.payload)
        if message.payload == "ada":
            envelope = RoutingSlip.of(message).advance().on(message.envelope) if case == "slip" else message.envelope
            await app.mq.send("others" if case == "other queue" else "calls", "again", envelope=envelope)

    once = app.once(key=lambda m: m.payload) if case == "own key" else app.once()
    for queue in ("calls", "others"):
        app.consume(queue, str)(once(call))
    async with running(app) as h:
        if case == "slip":
            await h.mq.send_along(RoutingSlip.start_of("calls", "calls"), "ada")
        else:
            await h.mq.send("calls", "ada")
        await h.advance(10)
    assert seen == ["ada", "again"]


async def test_a_plain_queue_with_a_name_like_that_of_a_partition_is_another_queue(shop):
    app, seen = shop.app(), []
    app.declare(Topology().queue("invoices").queue("invoices.2027"))

    @app.consume("invoices", str)
    @app.once()
    async def route(invoice: Message[str], unit: UnitOfWork):
        await unit.send("invoices.2027", invoice.payload, message_id=invoice.id)

    @app.consume("invoices.2027", str)
    @app.once()
    async def book(invoice: Message[str], unit: UnitOfWork):
        seen.append(invoice.id)

    async with running(app, app.outbox()) as h:
        await h.mq.send("invoices", "rent", message_id="i-1")
        await h.advance(5)
    assert seen == ["i-1"]


async def test_a_refused_send_is_blamed_on_the_handler_and_not_on_the_dependency_of_its_session(shop):
    app = shop.app()
    app.declare(Topology().queue("calls"))

    @app.consume("calls", str)
    @app.once()
    async def call(message: Message[str], session: shop.Session):
        await app.mq.send("calls", "again")

    async with running(app) as h:
        await h.mq.send("calls", "ada")
        await h.advance(5)
        (letter,) = await h.dead_letters("calls", str)
    assert letter.failure.raised_in.endswith(".call")
    assert "_get_session" not in letter.failure.traceback
