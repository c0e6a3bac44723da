"""A service that subscribes to orders, on each transport, for the tests of changed patterns."""

import asyncio
import secrets

import pytest
from typer.testing import CliRunner

import acemq
from acemq import (
    Ack,
    App,
    Message,
    RetryPolicy,
    Topology,
)
from acemq.cli.commands import app as commands
from acemq.engine.connection import runtime_of
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, until

ON_SERVERS = [pytest.param(each, marks=pytest.mark.full) for each in ("rabbitmq", "redis", "kafka")]
DATABASES = [pytest.param(each, marks=pytest.mark.full) for each in ("postgresql", "mariadb")]
on_all = pytest.mark.parametrize("url", full_after(1, ["memory", "sqlite", *ON_SERVERS, *DATABASES]), indirect=True)
on_each_kind = pytest.mark.parametrize("url", ["sqlite", *ON_SERVERS], indirect=True)


@pytest.fixture
def url(request, tmp_path):
    token = secrets.token_hex(4)
    match getattr(request, "param", "sqlite"):
        case "memory":
            return f"memory://{token}"
        case "sqlite":
            return f"sqlite:///{tmp_path}/broker.db"
        case "kafka":
            return f"{request.getfixturevalue('kafka').url}?prefix=t{token}.&partitions=2&session_timeout=4"
        case "postgresql":
            return f"{request.getfixturevalue('postgres_url')}?create_schema=true"
        case "mariadb":
            return f"{request.getfixturevalue('mariadb_url')}?create_schema=true"
        case other:
            return request.getfixturevalue({"rabbitmq": "rabbit_url", "redis": "redis_url"}[other])


@pytest.fixture
def orders():
    """The name of an exchange that no other test uses."""
    return f"orders-{secrets.token_hex(4)}"


def bound(orders, *keys):
    topology = Topology().exchange(orders, "topic").queue(f"{orders}.shipping", dead_letter=True)
    for key in keys:
        topology = topology.bind(f"{orders}.shipping", orders, key)
    return topology


def build(url, orders, pattern, handled, **options):
    app = App(url, name="shipping", control="off", **options)

    @app.subscribe(orders, pattern, int, group="shipping")
    async def ship(message: Message[int]) -> None:
        handled.append((message.routing_key, message.payload))

    return app


async def acemq_command(url, *words):
    return await asyncio.to_thread(CliRunner().invoke, commands, [*words, "--url", url], prog_name="acemq")


async def until_parked(app, orders, count):
    """Wait until the subscription of the app has parked so many events since its start."""
    (consumer,) = (each for each in runtime_of(app.mq).consumers if each.queue == f"{orders}.shipping")
    await until(lambda: consumer.counters.parked == count)


async def replay_parked(mq, orders):
    await mq.replay(f"{orders}.shipping.parked").run()


async def check_a_changed_pattern(url, orders):
    handled = []
    async with build(url, orders, "order.placed", handled).lifespan():
        pass
    async with (app := build(url, orders, "order.paid", handled)).lifespan():
        await app.mq.publish(orders, "order.placed", 1)
        await app.mq.publish(orders, "order.paid", 2)
        await until_parked(app, orders, 1)
        await replay_parked(app.mq, orders)
        await until_parked(app, orders, 2)
        await until(lambda: handled)
    assert handled == [("order.paid", 2)]
    async with (app := build(url, orders, "order.*", handled)).lifespan():
        await replay_parked(app.mq, orders)
        await until(lambda: len(handled) == 2)
    assert handled[1] == ("order.placed", 1)


async def check_a_retry_of_the_old_build(url, orders):
    queue, handled = f"{orders}.shipping", []
    retry = RetryPolicy.fixed(1_000, 1).wait_in_broker_from(1)
    async with acemq.connect(url) as old:
        keys = []

        async def fail(message):
            keys.append((message.exchange, message.routing_key))
            return Ack.retry("not yet")

        async with old.subscribe(orders, "order.placed", int, fail, group="shipping", retry=retry):
            await old.publish(orders, "order.placed", 1)
            await until(lambda: len(keys) >= 2)
    assert set(keys) == {(orders, "order.placed")}
    async with (app := build(url, orders, "order.paid", handled)).lifespan():
        await until_parked(app, orders, 1)
        parked = await app.mq.pull(f"{queue}.parked", int, wait=LIMIT)
    assert (handled, parked.payload, parked.routing_key) == ([], 1, "order.placed")
