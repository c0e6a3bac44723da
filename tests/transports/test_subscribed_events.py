"""A subscription's pattern decides what its handler gets, whichever bindings its queue has besides."""

import re

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import Ack, App, Message, RetryPolicy, Routes, Topology, TopologyMode, UnitOfWork
from acemq.engine.connection import runtime_of
from acemq.patterns.bus import other_builds
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until, until_async
from tests.transports.shipping import (
    bound,
    build,
    check_a_changed_pattern,
    check_a_retry_of_the_old_build,
    on_all,
    on_each_kind,
    until_parked,
)
from tests.transports.shipping import orders as orders
from tests.transports.shipping import url as url

on_memory_and_rabbitmq = pytest.mark.parametrize("url", full_after(1, ["memory", "rabbitmq"]), indirect=True)


async def leave_binding(url, orders, pattern):
    async with acemq.connect(url) as mq:
        await mq.declare(bound(orders, pattern))


@on_all
async def test_an_event_of_the_old_pattern_is_parked_until_a_build_wants_it(url, orders):
    await check_a_changed_pattern(url, orders)


@on_each_kind
async def test_a_retry_keeps_its_key_and_is_compared_again(url, orders):
    await check_a_retry_of_the_old_build(url, orders)


@on_memory_and_rabbitmq
async def test_the_steps_of_the_manual_ship_each_order_once_and_do_not_stop_the_outbox(
    url, orders, tmp_path, caplog, monkeypatch
):
    monkeypatch.setattr(other_builds, "LEFT_OVER_SECONDS", 0)
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db?timeout=30")
    shop, queue, shipped = App(url, database=engine, control="off"), f"{orders}.shipping", []
    outbox = shop.outbox()

    def shipping(pattern):
        app = App(url, database=engine, control="off")

        @app.subscribe(orders, pattern, dict, group="shipping", concurrency=1)
        @app.once(key=lambda message: f"ship:{message.payload['id']}")
        async def ship(order: dict, unit: UnitOfWork) -> None:
            shipped.append(order["id"])

        return app

    async def publish(number, state, **options):
        async with engine.begin() as connection:
            order = {"id": number, "state": state}
            await outbox.bind(connection).publish(orders, f"order.{state}", order, key=f"order-{number}", **options)

    await shop.create_tables()
    async with shop.lifespan():
        async with shipping("order.placed").lifespan():
            await shop.mq.declare(bound(orders, "order.paid"))  # The first new process has started.
            await publish(1, "placed")
            await publish(2, "paid")
            await until(lambda: shipped == [1] and "waits for another build" in caplog.text)
        async with shipping("order.paid").lifespan():
            await publish(1, "paid")
            await until(lambda: 2 in shipped)
            await shop.mq.unbind(queue, orders, "order.placed")
            await publish(3, "placed", mandatory=False)
            await publish(3, "paid")
            await until(lambda: 3 in shipped)
        assert (await shop.mq.depth(f"{queue}.parked")).ready == 0
    await engine.dispose()
    assert shipped == [1, 2, 3]


async def test_the_reason_names_the_key_and_three_ways_out(url, orders):
    queue = f"{orders}.shipping"
    await leave_binding(url, orders, "order.placed")
    async with acemq.connect(url) as mq, build(url, orders, "order.paid", []).lifespan():
        await mq.publish(orders, "order.placed", 1)
        parked = await mq.pull(f"{queue}.parked", int, wait=LIMIT)
    assert (parked.attempt, parked.failure.how) == (1, "parked")
    for part in (
        "fits the key 'order.placed'",
        "replay the parked queue after the deploy",
        f"`acemq topology unbind {queue} {orders} OLD_PATTERN`, once its publishers have mandatory=False",
    ):
        assert part in parked.envelope.error
    app = build(url, orders, "order.paid", handled := [])
    exec(re.search(r"add (app\.declare.*) and replay", parked.envelope.error)[1], {"app": app, "Topology": Topology})
    async with app.lifespan():
        await app.mq.publish(orders, "order.placed", 2)
        await until(lambda: handled == [("order.placed", 2)])


async def test_a_reader_of_parked_events_leaves_them_their_key(url, orders):
    keys = []

    async def alert(message: Message[int]):
        keys.append(message.routing_key)
        return Ack.retry(OSError("no pager")) if len(keys) == 1 else None

    await leave_binding(url, orders, "order.placed")
    async with acemq.connect(url) as mq, build(url, orders, "order.paid", []).lifespan():
        await mq.publish(orders, "order.placed", 1)
        await mq.consume(f"{orders}.shipping.parked", int, alert, retry=RetryPolicy.fixed(2, 0))
        await until(lambda: len(keys) == 2)
    assert keys == ["order.placed"] * 2


async def test_once_neither_remembers_nor_announces_an_unwanted_event(url, orders, tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db")
    app, shipped = App(url, database=engine, control="off"), []
    app.declare(Topology().queue("failures"))
    app.outbox()

    @app.subscribe(orders, "order.paid", int, group="shipping")
    @app.once(key=lambda message: f"order-{message.payload}", failures_to="failures")
    async def ship(order: int, unit: UnitOfWork) -> None:
        shipped.append(order)

    await app.create_tables()
    await leave_binding(url, orders, "order.placed")
    async with acemq.connect(url) as mq, app.lifespan():
        await mq.publish(orders, "order.placed", 7)
        await until_parked(app, orders, 1)
        await mq.publish(orders, "order.paid", 7)
        await until(lambda: shipped)
        async with engine.connect() as database:
            assert (await database.exec_driver_sql("SELECT count(*) FROM acemq_outbox")).scalar() == 0
    await engine.dispose()


@on_memory_and_rabbitmq
async def test_a_declared_binding_a_retry_a_replay_a_delay_and_a_send_reach_the_handler(url, orders):
    queue, handled, failed = f"{orders}.shipping", [], set()
    app = App(url, name="shipping", control="off")
    app.declare(bound(orders, "order.gifted"))

    @app.subscribe(orders, "*.paid", str, group="shipping", retry=RetryPolicy.fixed(3, 0.1))
    async def ship(way: str) -> Ack | None:
        if way in {"retried", "replayed"} - failed:
            failed.add(way)
            return Ack.retry("not yet") if way == "retried" else Ack.reject("no address")
        handled.append(way)
        return None

    async def has_dead_letter():
        return (await app.mq.depth(f"{queue}.dlq")).ready

    async with app.lifespan():
        for way in ("retried", "replayed"):
            await app.mq.publish(orders, "order.paid", way)
        await app.mq.publish(orders, "order.paid", "delayed", delay=0.1)
        await app.mq.publish(orders, "order.gifted", "gifted")
        await app.mq.send(queue, "sent")
        await until_async(has_dead_letter)
        await app.mq.replay(f"{queue}.dlq").run()
        await until(lambda: len(handled) == 5)
    assert sorted(handled) == ["delayed", "gifted", "replayed", "retried", "sent"]


async def test_a_plain_consumer_and_a_bus_get_the_events_of_an_undeclared_binding(url, orders):
    handled, routes = [], Routes().event(int, exchange=orders, routing_key="order.paid")
    async with acemq.connect(url) as mq, acemq.connect(url) as other:
        await mq.declare(bound(orders, "order.paid"))
        await other.declare(bound(orders, "order.placed"))
        async with mq.consume(f"{orders}.shipping", int, lambda message: handled.append(message.payload)):
            await other.publish(orders, "order.placed", 1)
            await until(lambda: handled == [1])
        async with mq.bus(routes, group="mail").handle(int, lambda message: handled.append(2)).start():
            (consumer,) = runtime_of(mq).consumers
            await other.declare(
                Topology()
                .exchange(orders, "topic")
                .queue(consumer.queue, dead_letter=True)
                .bind(consumer.queue, orders, "old")
            )
            await other.publish(orders, "old", 2, type="order.paid")
            await until(lambda: handled == [1, 2])


@on_each_kind
async def test_a_subscription_gets_every_event_of_a_fanout_exchange(url, orders):
    async with acemq.connect(url) as mq:
        await mq.declare(Topology().exchange(orders, "fanout"))
        for number, mode in enumerate((TopologyMode.CREATE, TopologyMode.VERIFY, TopologyMode.NONE)):
            handled = []
            async with build(url, orders, "all", handled, topology=mode).lifespan():
                await mq.publish(orders, "sport", number)
                await until(lambda handled=handled, number=number: ("sport", number) in handled)


@on_each_kind
async def test_the_direct_exchange_of_another_program_is_compared_by_whole_keys(url, orders):
    queue, handled = f"{orders}.shipping", []
    async with acemq.connect(url) as mq:
        await mq.declare(
            Topology().exchange(orders, "direct").queue(queue, dead_letter=True).bind(queue, orders, "old")
        )
        async with (app := build(url, orders, "new", handled)).lifespan():
            await mq.publish(orders, "old", 1)
            await mq.publish(orders, "new", 2)
            await until_parked(app, orders, 1)
            await until(lambda: handled)
    assert handled == [("new", 2)]


async def test_nothing_is_compared_where_the_program_leaves_the_topology_to_others(url, orders):
    handled = []
    async with acemq.connect(url) as mq:
        async with build(url, orders, "order.placed", handled).lifespan():
            pass
        async with build(url, orders, "order.paid", handled, topology=TopologyMode.NONE).lifespan():
            await mq.publish(orders, "order.placed", 1)
            await until(lambda: handled)


@pytest.mark.full
async def test_an_exchange_whose_kind_rabbitmq_does_not_confirm_is_not_taken_for_a_topic(rabbitmq, orders):
    handled = []
    rabbitmq.ctl("add_user", orders, "secret")
    rabbitmq.ctl("set_permissions", orders, f"^(?!{orders}$)", ".*", ".*")
    limited = f"amqp://{orders}:secret@127.0.0.1:{rabbitmq.port}"
    async with acemq.connect(rabbitmq.url) as mq:
        await mq.declare(Topology().exchange(orders, "fanout"))
        async with build(limited, orders, "all", handled).lifespan():
            await mq.publish(orders, "sport", 1)
            await until(lambda: handled)


async def test_a_later_subscription_of_the_same_connection_replaces_the_pattern(url, orders):
    handled = []
    async with acemq.connect(url) as mq:
        async with mq.subscribe(orders, "order.placed", int, handled.append, group="shipping"):
            await mq.publish(orders, "order.placed", 1)
            await until(lambda: handled)
        async with mq.subscribe(orders, "order.paid", int, handled.append, group="shipping") as consumer:
            await mq.publish(orders, "order.placed", 2)
            await until(lambda: consumer.counters.parked)
    assert len(handled) == 1
