"""A step forwards several parts of one message to a step with `once`."""

import time

import pytest

from acemq import Batch, Message, PublishInterceptor, RoutingSlip, Topology, UnitOfWork
from tests.stores.once_bank import deadlock
from tests.stores.shop import note, running
from tests.stores.shop import shop as shop

LINES = ["cup", "cup", "pot"]


def packing(shop, app):
    """Return the messages that the step `pack` handles."""
    packed = []
    app.declare(Topology().queue("split").queue("pack"))

    @app.consume("pack", object)
    @app.once()
    async def pack(line: Message, session: shop.Session):
        packed.append(line)
        await note(session, line.payload)

    return packed


@pytest.mark.parametrize("interop", [False, True])
@pytest.mark.parametrize("form", ["once", "plain", "batch"])
async def test_each_part_is_handled_once_although_its_step_runs_twice(shop, form, interop):
    app = shop.app(interop=interop)
    packed, failures = packing(shop, app), [deadlock()]

    async def split(order: Message[list[str]]):
        for line in order.payload:
            await app.mq.forward(RoutingSlip.of(order).advance(), line, order.envelope)
        if failures:
            raise failures.pop()

    async def split_once(order: Message[list[str]], unit: UnitOfWork):
        await split(order)

    async def split_all(orders: Batch[list[str]]):
        await split(*orders)

    if form == "batch":
        app.consume_batches("split", list[str])(split_all)
    else:
        app.consume("split", list[str])(app.once()(split_once) if form == "once" else split)
    async with running(app, app.outbox()) as h:
        await h.mq.send_along(RoutingSlip.start_of("split", "pack"), LINES, message_id="order-7")
        await h.advance(20)
        assert (await h.mq.depth("pack.parked")).ready == 0
    assert (shop.notes(), failures) == (LINES, [])
    kept_id = [each for each in packed if each.id == "order-7"]
    assert len(kept_id) == (0 if interop else 1)
    assert {each.envelope.causation_id for each in packed if each not in kept_id} == {"order-7"}


async def test_parts_of_parts_stay_apart_when_a_route_visits_a_stop_twice(shop):
    app, ends = shop.app(), []
    app.declare(Topology().queue("halve"))

    @app.consume("halve", str)
    @app.once()
    async def halve(piece: Message[str], unit: UnitOfWork):
        if (onward := RoutingSlip.of(piece).advance()).is_finished:
            ends.append(piece.payload)
            return
        for half in "ab":
            await app.mq.forward(onward, piece.payload + half, piece.envelope)

    async with running(app, app.outbox()) as h:
        await h.mq.send_along(RoutingSlip.start_of("halve", "halve", "halve"), "")
        await h.advance(5)
    assert sorted(ends) == ["aa", "ab", "ba", "bb"]


async def test_a_forward_that_has_raised_is_no_part_and_another_result_of_a_step_is_no_other_work(shop):
    failures, runs = [ConnectionError("the broker is away")], []

    class FailsOnce(PublishInterceptor):
        def before_publish(self, draft):
            if draft.routing_key == "pack" and failures:
                raise failures.pop()

    app = shop.app(interceptors=[FailsOnce()])
    packed = packing(shop, app)

    @app.consume("split", int)
    async def stamp(order: Message[int]):
        runs.append(order.id)
        onward = RoutingSlip.of(order).advance()
        try:
            await app.mq.forward(onward, time.perf_counter_ns(), order.envelope)
        except Exception:
            await app.mq.forward(onward, time.perf_counter_ns(), order.envelope)
        if len(runs) == 1:
            raise ConnectionError("the audit is away")

    async with running(app) as h:
        await h.mq.send_along(RoutingSlip.start_of("split", "pack"), 0, message_id="order-7")
        await h.advance(20)
        assert (await h.mq.depth("pack.parked")).ready == 0
    assert ([each.id for each in packed], len(runs), failures) == (["order-7"], 2, [])


@pytest.mark.parametrize("changes", [{}, {"origin": "split"}], ids=["same envelope", "changed envelope"])
async def test_a_message_and_its_duplicate_in_one_batch_give_the_same_parts(shop, changes):
    app, sizes = shop.app(), []
    packing(shop, app)

    @app.consume_batches("split", list[str], most=2)
    async def split(orders: Batch[list[str]]):
        sizes.append(len(orders))
        for order in orders:
            envelope = order.envelope.replace(**changes) if changes else order.envelope
            for line in order.payload:
                await app.mq.forward(RoutingSlip.of(order).advance(), line, envelope)

    async with running(app) as h:
        for _ in range(2):
            await h.mq.send_along(RoutingSlip.start_of("split", "pack"), LINES, message_id="order-7")
        await h.advance(20)
    assert (sizes, shop.notes()) == ([2], LINES)


@pytest.mark.parametrize("interop", [False, True])
async def test_each_part_passes_the_steps_of_a_pipeline_behind_another_service(shop, interop):
    app, runs = shop.app(interop=interop), []

    async def pack(line: str, unit: UnitOfWork) -> str:
        return line

    async def ship(line: str, session: shop.Session) -> None:
        await note(session, line)

    pipeline = app.pipeline("orders", list[str]).elsewhere("split", str)
    pipeline.step("pack", app.once()(pack)).step("ship", app.once()(ship))
    app.declare(Topology().queue("split").queue("pack"))

    @app.consume("split", list[str])
    async def split(order: Message[list[str]]):
        runs.append(order.id)
        for line in order.payload:
            await app.mq.forward(RoutingSlip.of(order).advance(), line, order.envelope)
        if len(runs) == 1:
            raise ConnectionError("the audit is away")

    @app.consume("pack", str)
    async def pass_to_pipeline(part: Message[str]):
        await app.mq.send("orders.pack", part.payload, envelope=part.envelope)

    async with running(app, app.outbox()) as h:
        await h.mq.send_along(RoutingSlip.start_of("split", "pack", "ship"), LINES)
        await h.advance(20)
    assert (shop.notes(), len(runs)) == (LINES, 2)
