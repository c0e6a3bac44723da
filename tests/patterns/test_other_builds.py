"""During a deploy, a bus and a subscription leave the events of a new binding to the build that wants them."""

import asyncio
from contextlib import AsyncExitStack
from dataclasses import dataclass
from datetime import timedelta

import pytest

import acemq
from acemq import App, Envelope, Routes
from acemq.core.transport import ApplyMode
from acemq.engine.connection import runtime_of
from acemq.patterns.bus import other_builds
from acemq.testing import MessageHarness
from tests.support.waiting import until
from tests.transports.shipping import bound, build, on_all, until_parked
from tests.transports.shipping import orders as orders
from tests.transports.shipping import url as url

on_rabbitmq = pytest.mark.parametrize("url", [pytest.param("rabbitmq", marks=pytest.mark.full)], indirect=True)


@dataclass
class OrderPlaced:
    order: int


@dataclass
class OrderViewed:
    order: int


def routes_of(orders):
    return Routes().event(OrderPlaced, exchange=orders).event(OrderViewed, exchange=orders)


def shipping(orders, handled, **options):
    """Return a service whose queue has a binding for an event that it does not handle."""
    app = App(name="shipping", **options)
    bus = app.bus(routes_of(orders), group="shipping")
    app.declare(bound(orders, "order.viewed"))

    @bus.handle(OrderPlaced)
    async def ship(event: OrderPlaced) -> None:
        handled.append(event)

    return app, bus


async def ended(mq, orders):
    return [(await mq.depth(f"{orders}.shipping.{each}")).ready for each in ("dlq", "parked")]


@pytest.fixture
def long_after_the_start(monkeypatch):
    monkeypatch.setattr(other_builds, "LEFT_OVER_SECONDS", 0)


# A bus


@pytest.mark.virtual_time
async def test_a_new_handler_gets_each_event_beside_three_old_processes(name, orders, diagnostics):
    handled = []
    async with AsyncExitStack() as processes:
        for number in range(4):
            mq = await processes.enter_async_context(
                acemq.connect(f"memory://{name}", on_diagnostic=diagnostics.append)
            )
            bus = mq.bus(routes_of(orders), group="shipping").handle(OrderPlaced, note([]))
            if number == 3:
                bus = bus.handle(OrderViewed, note(handled))
            await processes.enter_async_context(bus.start())
        await bus.publish_many(map(OrderViewed, range(40)))
        await asyncio.sleep(590)
        assert (sorted(each.payload.order for each in handled), await ended(mq, orders)) == (list(range(40)), [0, 0])
    assert {each.attempt for each in handled} == {1}
    assert "waits for another build, for 600 s at most: no handler for 'order.viewed'" in str(diagnostics)


def note(handled):
    async def handle(message):
        handled.append(message)

    return handle


async def test_the_events_of_a_removed_handler_hold_up_no_others_and_wait_only_at_first(orders):
    app, bus = shipping(orders, handled := [])
    async with MessageHarness(app) as harness:
        await bus.publish_many([*map(OrderViewed, range(5)), OrderPlaced(1)])
        await harness.advance(590)
        assert (handled, await ended(app.mq, orders)) == ([OrderPlaced(1)], [0, 0])
        await harness.advance(60)
        assert await ended(app.mq, orders) == [5, 0]
        await bus.publish(OrderViewed(6))
        await harness.advance(30)
        assert await ended(app.mq, orders) == [6, 0]


async def test_an_old_message_does_not_wait(orders):
    app, bus = shipping(orders, [])
    async with MessageHarness(app) as harness:
        an_hour_ago = runtime_of(app.mq).clock.now() - timedelta(hours=1)
        old = Envelope(id="old", correlation_id="old", type="order.viewed", first_seen=an_hour_ago)
        await app.mq.publish(orders, "order.viewed", OrderViewed(1), envelope=old)
        await bus.publish(OrderViewed(2))
        await harness.advance(30)
        assert await ended(app.mq, orders) == [1, 0]


@pytest.mark.parametrize(("limit", "value"), [("MAX_WAITING", 3), ("MAX_WAITING_BYTES", 3 * len('{"order":1}'))])
async def test_only_so_many_messages_wait_at_once(orders, monkeypatch, limit, value):
    monkeypatch.setattr(other_builds, limit, value)
    app, bus = shipping(orders, [], retry=acemq.RetryPolicy.none())
    async with MessageHarness(app) as harness:
        await bus.publish_many(map(OrderViewed, range(10)))
        await harness.advance(100)
        assert await ended(app.mq, orders) == [7, 0]


@on_rabbitmq
@pytest.mark.parametrize(("options", "events", "waiting"), [({}, 3_000, 2_500), ({"prefetch": 4}, 10, 2)])
async def test_waiting_messages_leave_room_in_the_prefetch(url, orders, monkeypatch, options, events, waiting):
    monkeypatch.setattr(other_builds, "pause_after", lambda _: timedelta(minutes=5))
    handled = []
    async with acemq.connect(url, retry=acemq.RetryPolicy.none()) as mq:
        await mq.declare(bound(orders, "order.viewed"))
        bus = mq.bus(routes_of(orders), group="shipping").handle(OrderPlaced, note(handled))
        async with bus.start(**options) as consumers:
            await bus.publish_many(map(OrderViewed, range(events)))
            await bus.publish(OrderPlaced(1))
            await until(lambda: handled and consumers.counters.dead_lettered == events - waiting)


# A subscription


@on_all
@pytest.mark.usefixtures("long_after_the_start")
async def test_an_event_of_a_wider_pattern_waits_for_the_new_build(url, orders, caplog):
    handled = []
    async with AsyncExitStack() as old:
        await old.enter_async_context((app := build(url, orders, "order.paid", handled)).lifespan())
        async with acemq.connect(url) as mq:
            await mq.declare(bound(orders, "order.#"))
            await mq.publish(orders, "order.refunded", 1)
        await until(lambda: "waits for another build" in caplog.text)
    async with (app := build(url, orders, "order.#", handled)).lifespan():
        await until(lambda: handled)
        assert (handled, await ended(app.mq, orders)) == ([("order.refunded", 1)], [0, 0])


async def test_after_a_rollback_the_events_of_the_wider_pattern_are_parked(orders):
    app = build(None, orders, "order.paid", handled := [])
    async with MessageHarness(app) as harness:
        await harness.advance(1)
        await bind_from_elsewhere(app, orders, "order.#")
        await app.mq.publish(orders, "order.refunded", 1)
        await harness.advance(590)
        assert await ended(app.mq, orders) == [0, 0]
        await harness.advance(30)
        await app.mq.publish(orders, "order.refunded", 2)
        await harness.advance(0)
        assert (handled, await ended(app.mq, orders)) == ([], [0, 2])


async def bind_from_elsewhere(app, orders, pattern):
    await runtime_of(app.mq).transport.apply(bound(orders, pattern), ApplyMode.CREATE)


@pytest.mark.parametrize("url", ["memory"], indirect=True)
@pytest.mark.usefixtures("long_after_the_start")
async def test_an_event_of_a_binding_from_before_the_start_is_parked_at_once(url, orders):
    async with acemq.connect(url) as mq:
        await mq.declare(bound(orders, "order.placed", "order.viewed"))
        await mq.publish(orders, "order.viewed", 1)
        await mq.unbind(f"{orders}.shipping", orders, "order.viewed")
        await asyncio.sleep(0.01)
        async with (app := build(url, orders, "order.paid", [])).lifespan():
            await mq.publish(orders, "order.placed", 2)
            await until_parked(app, orders, 2)


@on_rabbitmq
async def test_without_a_list_of_bindings_a_key_that_has_come_at_the_start_never_waits(url, orders, monkeypatch):
    monkeypatch.setattr(other_builds, "LEFT_OVER_SECONDS", 1_000)
    async with acemq.connect(url) as mq, (app := build(url, orders, "order.paid", [])).lifespan():
        await mq.declare(bound(orders, "order.placed"))
        for count in (1, 2):
            await mq.publish(orders, "order.placed", count)
            await until_parked(app, orders, count)
            monkeypatch.setattr(other_builds, "LEFT_OVER_SECONDS", 0)
