"""A subscription changes its pattern or its group: the old binding is named, and can be removed without a loss."""

import asyncio
import shlex
from collections import Counter
from contextlib import AsyncExitStack

import pytest
import redis.asyncio
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import (
    App,
    CapabilityError,
    ConfigurationError,
    TopologyError,
    TopologyMode,
    UnitOfWork,
)
from acemq.transports.memory.port import MemoryTransport
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until, until_async
from tests.transports.shipping import ON_SERVERS, acemq_command, bound, build, on_all, on_each_kind
from tests.transports.shipping import orders as orders
from tests.transports.shipping import url as url

on_those_that_list = pytest.mark.parametrize("url", full_after(1, ["memory", "sqlite", *ON_SERVERS[1:]]), indirect=True)
on_kafka = pytest.mark.parametrize("url", ON_SERVERS[2:], indirect=True)


# Removing


@on_all
async def test_earlier_messages_still_arrive_and_later_ones_do_not(url, orders):
    queue, handled = f"{orders}.shipping", []
    async with acemq.connect(url) as mq, acemq.connect(url) as sender:
        await mq.declare(bound(orders, "order.placed", "order.paid", "ORDER.PLACED") | bound("other", "order.placed"))
        for number in range(5):
            await sender.publish(orders, "order.placed", number)
        async with mq.consume(queue, int, lambda message: handled.append(message.payload)):
            assert await mq.unbind(queue, orders, "order.placed") is (None if url.startswith("amqp") else True)
            await sender.publish(orders, "order.placed", 100, mandatory=False)
            await sender.publish(orders, "order.paid", 5)
            await sender.publish(orders, "ORDER.PLACED", 6)
            await until(lambda: len(handled) >= 7)
        with pytest.raises(acemq.UnroutableError):
            await sender.publish(orders, "order.placed", 101)
        await sender.publish("other", "order.placed", 102)
        assert sorted(handled) == list(range(7))
        assert {each.key for each in mq.declared().bindings if each.exchange == orders} == {
            "order.paid",
            "ORDER.PLACED",
        }
        assert not await mq.unbind(queue, orders, "order.placed")
        assert (
            await mq.unbind("absent", orders, "order.paid") is await mq.unbind(queue, "absent", "order.paid") is False
        )


@on_each_kind
async def test_a_group_is_renamed_by_the_manual_and_each_event_is_booked_once(url, orders, tmp_path):
    engines = [create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db") for _ in range(2)]
    old, new = (App(url, database=engine, control="off") for engine in engines)
    old_queue, booked = f"{orders}.shipping", Counter()

    async def book(number: int, unit: UnitOfWork) -> None:
        booked[number] += 1

    old.subscribe(orders, "order.paid", int, group="shipping")(old.once()(book))
    as_before = new.once(key=lambda message: f"{old_queue}:{message.id}")(book)
    new.subscribe(orders, "order.paid", int, group="delivery")(as_before)
    new.consume(old_queue, int)(as_before)

    async def publish(mq, numbers):
        for number in numbers:
            await mq.publish(orders, "order.paid", number)

    async def is_drained():
        depths = [await new.mq.depth(queue) for queue in (old_queue, f"{orders}.delivery")]
        return len(booked) == 20 and not any(each.ready or each.held for each in depths)

    await old.create_tables()
    deployed = AsyncExitStack()
    async with old.lifespan():
        await publish(old.mq, range(5))
        await deployed.enter_async_context(new.lifespan())
        await publish(new.mq, range(5, 10))
    async with deployed:
        await publish(new.mq, range(10, 15))
        await new.mq.unbind(old_queue, orders, "order.paid")
        await publish(new.mq, range(15, 20))
        await until_async(is_drained)
    for engine in engines:
        await engine.dispose()
    assert booked == dict.fromkeys(range(20), 1)


@on_kafka
async def test_on_kafka_an_unread_backlog_keeps_the_binding_unless_it_is_forced(url, orders):
    queue, handled = f"{orders}.shipping", []
    async with acemq.connect(url) as mq:
        await mq.declare(bound(orders, "order.placed", "order.paid"))
        await mq.publish(orders, "order.placed", 1)
        with pytest.raises(TopologyError, match=r"the binding stays.* has not passed 1 of"):
            await mq.unbind(queue, orders, "order.placed", timeout=0.5)
        assert not (await mq.plan(bound(orders, "order.placed"))).missing
        release = asyncio.Event()

        async def hold(message):
            handled.append(message.payload)
            await release.wait()

        async with mq.consume(queue, int, hold):
            await until(lambda: handled)
            ended = await acemq_command(
                url, "topology", "unbind", queue, orders, "order.placed", "--yes", "--wait", "1s"
            )
            assert (ended.exit_code, "the binding stays" in ended.output) == (2, True)
            release.set()
        await mq.publish(orders, "order.placed", 2)
        assert await mq.unbind(queue, orders, "order.placed", force=True) is True
        assert (await mq.plan(bound(orders, "order.placed"))).missing


@on_kafka
async def test_on_kafka_a_running_reader_leaves_the_exchange_with_its_last_binding(url, orders, caplog):
    queue, handled = f"{orders}.shipping", []
    async with (app := build(url, orders, "#", handled)).lifespan(), acemq.connect(url) as operator:
        await operator.publish(orders, "order.placed", 1)
        assert await operator.unbind(queue, orders, "#", timeout=LIMIT) is True
        await operator.publish(orders, "order.placed", 2, mandatory=False)
        await operator.send(queue, 3)
        await until(lambda: len(handled) == 2)
        assert (await app.mq.health()).status == "up"
    assert [number for _, number in handled] == [1, 3]


async def test_a_removed_binding_is_not_restored_with_the_others(redis_server, orders):
    async with acemq.connect(redis_server.url) as mq, redis.asyncio.from_url(redis_server.url) as server:
        await mq.declare(bound(orders, "order.placed", "order.paid"))
        await mq.unbind(f"{orders}.shipping", orders, "order.placed")
        await server.flushall()
        plan = await mq.plan(bound(orders, "order.placed", "order.paid"))
    assert [each.verdict for each in plan.findings if each.kind == "binding"] == ["missing", "present"]


@pytest.mark.parametrize(
    ("arguments", "options"),
    [
        (("", "x", "k"), {}),
        (("q", "", "k"), {}),
        (("q", "x", 7), {}),
        (("q", "x"), {"timeout": -1}),
        (("q", "x"), {"force": "no"}),
    ],
)
async def test_bad_arguments_are_refused(arguments, options):
    async with acemq.connect("memory://") as mq:
        with pytest.raises(ConfigurationError):
            await mq.unbind(*arguments, **options)


def test_the_blocking_connection_removes_a_binding(url, orders):
    with acemq.blocking.connect(url) as mq:
        mq.declare(bound(orders, "order.placed"))
        assert [mq.unbind(f"{orders}.shipping", orders, "order.placed") for _ in range(2)] == [True, False]


# Naming


@on_those_that_list
async def test_the_plan_names_an_undeclared_binding_and_nothing_else_changes(url, orders):
    async with acemq.connect(url) as mq:
        await mq.declare(bound(orders, "order.paid", "order.#"))
        async with (app := build(url, orders, "order.paid", [], topology=TopologyMode.VERIFY)).lifespan():
            assert (await app.mq.health()).status == "up"
        plan = await mq.plan(bound(orders, "order.paid"))
        assert (await mq.plan(bound(orders, "order.paid", "order.#"))).advice == ()
    assert (plan.drifted, plan.missing) == (False, False)
    (advice,) = plan.advice
    assert "A newer build may need the binding" in advice
    assert f"`acemq topology unbind {orders}.shipping {orders} 'order.#'`" in advice
    assert f"add .bind('{orders}.shipping', '{orders}', 'order.#')" in advice


async def test_a_plan_sees_a_binding_that_is_younger_than_its_connection(url, orders):
    async with acemq.connect(url) as mq, acemq.connect(url) as other:
        await other.declare(bound(orders, "order.placed"))
        assert len((await mq.plan(bound(orders))).advice) == 1


async def test_a_transport_without_the_optional_methods_works_and_refuses_to_unbind(orders, monkeypatch):
    monkeypatch.delattr(MemoryTransport, "unbind")
    monkeypatch.delattr(MemoryTransport, "stored_bindings_of")
    handled = []
    async with (app := build("memory://older", orders, "order.paid", handled)).lifespan():
        async with acemq.connect("memory://older") as mq:
            await mq.declare(bound(orders, "order.placed"))
            assert (await mq.plan(bound(orders, "order.paid"))).advice == ()
        await app.mq.publish(orders, "order.paid", 1)
        await until(lambda: handled)
        with pytest.raises(CapabilityError, match="Remove the binding at the broker"):
            await app.mq.unbind(f"{orders}.shipping", orders, "order.placed")


# The command


async def test_the_command_of_the_advice_removes_the_binding_and_no_exit_code_changes(url, tmp_path, monkeypatch):
    (tmp_path / "changed_shipping.py").write_text(
        "from acemq import App\napp = App()\n"
        "app.subscribe('orders', 'order.paid', int, group='shipping')(lambda message: None)\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    program = ("--app", "changed_shipping:app")
    async with acemq.connect(url) as mq:
        await mq.declare(bound("orders", "order.*", "order.paid"))
        plan, doctor = [await acemq_command(url, *words, *program) for words in (("topology", "plan"), ("doctor",))]
        assert (plan.exit_code, doctor.exit_code) == (0, 0)
        _, *words = shlex.split(" ".join(plan.output.split()).split("`")[1])
        assert (await acemq_command(url, *words)).exit_code == 3
        removed = await acemq_command(url, *words, "--yes")
        assert (removed.exit_code, (await mq.plan(bound("orders", "order.paid"))).advice) == (0, ())
    said = " ".join(removed.output.split())
    assert "A newer build may need this binding, and a running old build may declare it again" in said
    assert "will be unroutable, and in an outbox holds up the later records of its key" in said
    assert (await acemq_command(url, *words, "--yes")).exit_code == 1
    declared = await acemq_command(url, *words[:-1], "order.paid", *program)
    assert "Your topology still has this binding" in declared.output


# A new binding


@on_all
async def test_a_running_sender_reaches_a_new_binding_although_it_needs_no_queue(url, orders):
    async with acemq.connect(url) as sender, acemq.connect(url) as mq:
        await sender.declare(bound(orders, "order.placed"))
        await sender.publish(orders, "order.paid", 1, mandatory=False)
        await mq.declare(bound(orders, "order.paid"))
        await sender.publish(orders, "order.paid", 2, mandatory=False)
        assert (await mq.pull(f"{orders}.shipping", int, wait=LIMIT)).payload == 2
