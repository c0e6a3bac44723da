"""The same work through each interface of acemq, and through pika. `benches/interfaces.py` has the measures."""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

import msgspec
lazy import django
lazy import pika
lazy from django import db
lazy from django.conf import settings
lazy from django.core.management import call_command
lazy from django.db import transaction
lazy from sqlalchemy import text
lazy from sqlalchemy.ext.asyncio import AsyncEngine, async_sessionmaker, create_async_engine

import acemq
from benches.order import Order, new_order, orders
from benches.running import Figures, Meter, Task, pump, pump_blocking

# RabbitMQ


def _routes(task: Task) -> acemq.Routes:
    return acemq.Routes().command(Order, queue=task.queue)


async def _declare(task: Task, *, is_filled: bool = False) -> None:
    """All candidates get the queue that the bus declares."""
    async with acemq.connect(task.url) as mq:
        await mq.bus(_routes(task)).send_many(orders(task.count if is_filled else 1, task.size))


async def send(task: Task) -> Figures:
    await _declare(task)
    order = new_order(task.size)
    async with acemq.connect(task.url) as mq:
        return await pump(lambda: mq.send(task.queue, order.stamped()), task)


async def send_to_bus(task: Task) -> Figures:
    order = new_order(task.size)
    async with acemq.connect(task.url) as mq:
        bus = mq.bus(_routes(task))
        await bus.send(order)
        return await pump(lambda: bus.send(order.stamped()), task)


def send_blocking(task: Task) -> Figures:
    asyncio.run(_declare(task))
    order = new_order(task.size)
    with acemq.blocking.connect(task.url) as mq:
        return pump_blocking(lambda: mq.send(task.queue, order.stamped()), task)


def send_with_pika(task: Task) -> Figures:
    asyncio.run(_declare(task))
    order, properties = new_order(task.size), pika.BasicProperties(delivery_mode=2, content_type="application/json")
    with pika.BlockingConnection(pika.URLParameters(task.url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        encode = msgspec.json.encode
        return pump_blocking(lambda: channel.basic_publish("", task.queue, encode(order.stamped()), properties), task)


async def pull(task: Task) -> Figures:
    async def pull_one() -> None:
        message = await mq.pull(task.queue, Order)
        assert message is not None
        await message.accept()

    await _declare(task, is_filled=True)
    async with acemq.connect(task.url) as mq:
        return await pump(pull_one, task)


def pull_blocking(task: Task) -> Figures:
    def pull_one() -> None:
        message = mq.pull(task.queue, Order)
        assert message is not None
        message.accept()

    asyncio.run(_declare(task, is_filled=True))
    with acemq.blocking.connect(task.url) as mq:
        return pump_blocking(pull_one, task)


def pull_with_pika(task: Task) -> Figures:
    def pull_one() -> None:
        method, _, body = channel.basic_get(task.queue)
        msgspec.json.decode(body, type=Order)
        channel.basic_ack(method.delivery_tag)

    asyncio.run(_declare(task, is_filled=True))
    with pika.BlockingConnection(pika.URLParameters(task.url)) as connection:
        channel: Any = connection.channel()
        return pump_blocking(pull_one, task)


def _counting(meter: Meter) -> Callable[[Order], Awaitable[None]]:
    async def handle(order: Order) -> None:
        meter.hit()

    return handle


async def consume(task: Task) -> Figures:
    await _declare(task, is_filled=True)
    meter = Meter(task.count, task.limit)
    async with acemq.connect(task.url) as mq, mq.consume(task.queue, Order, _counting(meter)):
        await meter.over.wait()
    return meter.figures()


async def consume_from_bus(task: Task) -> Figures:
    await _declare(task, is_filled=True)
    meter = Meter(task.count, task.limit)
    async with acemq.connect(task.url) as mq, mq.bus(_routes(task)).handle(Order, _counting(meter)).start():
        await meter.over.wait()
    return meter.figures()


# PostgreSQL, with the broker in memory


def _engine(task: Task) -> AsyncEngine:
    return create_async_engine(task.database.replace("postgresql:", "postgresql+asyncpg:"))


async def book(task: Task) -> Figures:
    engine, meter = _engine(task), Meter(task.count, task.limit)
    sessions = async_sessionmaker(engine)
    app = acemq.App("memory://", name="bench", database=engine)
    outbox, ledger = app.outbox(), app.ordered("ledger", Order).keyed_by(lambda order: str(order.t))

    @ledger.consume()
    @app.once()
    async def handle(order: Order, unit: acemq.UnitOfWork) -> None:
        await unit.session.execute(text("SELECT 1"))
        meter.hit()

    await app.create_tables()
    async with app.lifespan():
        for order in orders(task.count, task.size):
            async with sessions.begin() as session:
                await outbox.bind(session).send(ledger, order)
        await meter.over.wait()
    await engine.dispose()
    return meter.figures()


def set_up_django(task: Task, **more: object) -> None:
    """A `TaskHarness` may use the database, too."""
    url = urlsplit(task.database)
    address = {"HOST": url.hostname, "PORT": url.port, "USER": url.username, "NAME": url.path[1:]}
    database = {"ENGINE": "django.db.backends.postgresql", "CONN_MAX_AGE": None, "TEST": {"NAME": url.path[1:]}}
    settings.configure(DATABASES={"default": database | address}, INSTALLED_APPS=["acemq.contrib.django"], **more)
    django.setup()


def book_in_django(task: Task) -> Figures:
    set_up_django(task, ACEMQ_APP="__main__.app")
    meter, loop = Meter(task.count, task.limit), asyncio.new_event_loop()
    app = acemq.App("memory://", name="bench", database=db.connection)
    globals()["app"] = app  # `migrate` looks for it there.
    outbox, ledger = app.outbox(), app.ordered("ledger", Order).keyed_by(lambda order: str(order.t))

    @ledger.consume()
    @app.once()
    def handle(order: Order) -> None:
        with db.connection.cursor() as cursor:
            cursor.execute("SELECT 1")
        loop.call_soon_threadsafe(meter.hit)

    def write() -> None:
        for order in orders(task.count, task.size):
            with transaction.atomic():
                outbox.bind_sync(db.connection).send(ledger, order)

    async def run() -> None:
        async with app.lifespan():
            await asyncio.to_thread(write)
            await meter.over.wait()

    call_command("migrate", verbosity=0)
    loop.run_until_complete(run())
    return meter.figures()


@dataclass
class Line:
    sku: str
    quantity: int


async def _handle_lines(task: Task, *, is_once: bool) -> Figures:
    engine, meter = _engine(task), Meter(task.count, task.limit)
    sessions = async_sessionmaker(engine)
    app = acemq.App("memory://", name="bench", database=engine)
    app.declare(acemq.Topology().queue("orders"))
    all_sent = asyncio.Event()

    async def plainly(lines: list[Line]) -> None:
        await all_sent.wait()
        async with sessions.begin() as session:
            await session.execute(text("SELECT 1"))
        meter.hit()

    async def in_unit(lines: list[Line], unit: acemq.UnitOfWork) -> None:
        await all_sent.wait()
        await unit.session.execute(text("SELECT 1"))
        meter.hit()

    app.consume("orders", list[Line])(app.once()(in_unit) if is_once else plainly)
    await app.create_tables()
    async with app.lifespan():
        await app.mq.send_many("orders", [[Line(f"SKU-{number:012}", 1) for number in range(3_000)]] * task.count)
        all_sent.set()
        await meter.over.wait()
    await engine.dispose()
    return meter.figures()


async def handle_once(task: Task) -> Figures:
    return await _handle_lines(task, is_once=True)


async def handle_plainly(task: Task) -> Figures:
    return await _handle_lines(task, is_once=False)


# PostgreSQL as the broker


async def work_off(task: Task) -> Figures:
    """A `prefetch` of 0 stands for the default. The handler takes long enough for each partition to fill it."""
    meter = Meter(task.count, task.limit)

    async def handle(order: Order) -> None:
        await asyncio.sleep(0.05)
        meter.hit()

    async with acemq.connect(f"{task.database}?create_schema=true") as mq:
        ordered = mq.ordered("ledger", Order).partitions(task.partitions)
        ledger = await ordered.keyed_by(lambda order: str(order.t)).declare()
        for order in orders(task.count, task.size):
            await ledger.send(order)
        async with ledger.consume(handle, prefetch=task.prefetch or None):
            await meter.over.wait()
    return meter.figures()


if __name__ == "__main__":
    given = msgspec.json.decode(sys.argv[1], type=Task)
    result = globals()[given.job](given)
    print(msgspec.json.encode(result if isinstance(result, dict) else asyncio.run(result)).decode())
