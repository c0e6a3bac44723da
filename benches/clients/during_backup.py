"""A quiet service whose database is being backed up. It measures the database, at first and after many messages."""

import asyncio
import itertools
import logging
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial
from typing import Any, NamedTuple

import msgspec
from sqlalchemy import MetaData, text
from sqlalchemy.ext.asyncio import AsyncEngine, async_sessionmaker, create_async_engine

import acemq
from acemq.jobs import Jobs
from benches import aging
from benches.order import Order, new_order
from benches.running import Figures, Task, serve

MESSAGES_PER_SECOND = 10
BATCH_SIZE = 1_000
WARM_UP_SECONDS = 12
"""The statements are planned anew after an analysis, and looks find their pace."""
_TOTAL_MS = "SELECT coalesce(sum(total_exec_time), 0) FROM pg_stat_statements WHERE query !~ 'pg_stat_statements'"

type Handler = Callable[[Order], Awaitable[None]]


class Service(NamedTuple):
    send: Callable[[Sequence[Order]], Awaitable[object]]
    life: aging.Life


type OpenService = Callable[[Task, Handler], AbstractAsyncContextManager[Service]]


def _engine(task: Task) -> AsyncEngine:
    return create_async_engine(task.url.replace("postgresql:", "postgresql+asyncpg:"))


@asynccontextmanager
async def relay(task: Task, take: Handler) -> AsyncGenerator[Service]:
    engine = _engine(task)
    sessions = async_sessionmaker(engine)
    app = acemq.App("memory://", name="shop", database=engine)
    outbox = app.outbox()
    app.declare(acemq.Topology().queue("orders"))
    app.consume("orders", Order, prefetch=task.prefetch)(take)

    async def send(orders: Sequence[Order]) -> None:
        async with sessions.begin() as session:
            await outbox.bind(session).send_many("orders", orders)

    await app.create_tables()
    async with app.lifespan():
        yield Service(send, aging.outbox())
    await engine.dispose()


@asynccontextmanager
async def queue(task: Task, take: Handler) -> AsyncGenerator[Service]:
    app = acemq.App(f"{task.url}?create_schema=true", name="shop")
    app.declare(acemq.Topology().queue("orders"))
    app.consume("orders", Order, prefetch=task.prefetch)(take)
    async with app.lifespan():
        yield Service(partial(app.mq.send_many, "orders"), aging.messages("^orders$"))


@asynccontextmanager
async def ordered(task: Task, take: Handler) -> AsyncGenerator[Service]:
    app = acemq.App(f"{task.url}?create_schema=true", name="shop")
    ledger = app.ordered("ledger", Order).partitions(task.partitions).keyed_by(lambda order: str(order.id))
    ledger.consume()(take)
    async with app.lifespan():
        yield Service(ledger.send_many, aging.messages("^ledger[.][0-9]+$"))


@asynccontextmanager
async def jobs(task: Task, take: Handler) -> AsyncGenerator[Service]:
    async with Jobs(f"{task.url}?create_schema=true") as store:
        taking = store.task("take")(take)
        async with store.work("default", concurrency=task.prefetch):
            yield Service(lambda orders: store.enqueue_many([taking.call(each) for each in orders]), aging.jobs("take"))


@asynccontextmanager
async def faststream(task: Task, take: Handler) -> AsyncGenerator[Service]:
    from faststream_outbox import OutboxBroker, make_outbox_table, outbox_autovacuum_ddl

    engine = _engine(task)
    sessions = async_sessionmaker(engine)
    tables = MetaData()
    broker = OutboxBroker(engine, outbox_table=make_outbox_table(tables, table_name="outbox"), logger=None)

    @broker.subscriber("orders", fetch_batch_size=100, terminal_flush_batch_size=100)
    async def handle(document: dict[str, Any]) -> None:
        await take(msgspec.convert(document, Order))

    async def send(orders: Sequence[Order]) -> None:
        async with sessions.begin() as session:
            await broker.publish_batch(*msgspec.to_builtins(orders), queue="orders", session=session)

    async with engine.begin() as database:
        await database.run_sync(tables.create_all)
        await database.execute(text(outbox_autovacuum_ddl("outbox")))
    async with broker:
        await broker.start()
        yield Service(send, aging.faststream_outbox("'orders'"))
    await engine.dispose()


@asynccontextmanager
async def pgqueuer(task: Task, take: Handler) -> AsyncGenerator[Service]:
    import asyncpg
    from pgqueuer.db import AsyncpgDriver
    from pgqueuer.models import Job
    from pgqueuer.qm import QueueManager
    from pgqueuer.queries import Queries

    sender, worker = [Queries(AsyncpgDriver(await asyncpg.connect(task.url))) for _ in range(2)]
    await sender.install()
    manager = QueueManager(worker)

    @manager.entrypoint("take")
    async def handle(job: Job) -> None:
        await take(msgspec.json.decode(job.payload or b"", type=Order))

    async def send(orders: Sequence[Order]) -> None:
        bodies: list[bytes | None] = [msgspec.json.encode(each) for each in orders]
        await sender.enqueue(["take"] * len(orders), bodies, [0] * len(orders))

    running = asyncio.create_task(manager.run(batch_size=task.prefetch))
    yield Service(send, aging.PGQUEUER)
    manager.shutdown.set()
    await asyncio.wait([running], timeout=5)


class Traffic:
    """Sends orders, and waits until each was handled."""

    def __init__(self, task: Task) -> None:
        self._task = task
        self._ids = itertools.count()
        self._order = new_order()
        self._open: set[int] = set()
        self._all_handled = asyncio.Event()

    async def take(self, order: Order) -> None:
        self._open.remove(order.id)
        if not self._open:
            self._all_handled.set()

    async def pass_through(self, service: Service, count: int) -> None:
        for first in range(0, count, BATCH_SIZE):
            ids = list(itertools.islice(self._ids, min(BATCH_SIZE, count - first)))
            self._open.update(ids)
            self._all_handled.clear()
            await service.send([msgspec.structs.replace(self._order, id=id) for id in ids])
            await self._all_handled.wait()

    async def _pass_one(self, service: Service) -> None:
        await asyncio.gather(self.pass_through(service, 1), asyncio.sleep(1 / MESSAGES_PER_SECOND))

    async def trickle(self, service: Service, seconds: float) -> int:
        """Return how many messages have passed. They are fewer than planned if the service falls behind."""
        until = time.perf_counter() + seconds
        count = 0
        while time.perf_counter() < until:
            await self._pass_one(service)
            count += 1
        return count

    async def measure(self, service: Service, seconds: float) -> list[Figures]:
        """Return the figures of `Task.window` periods of this length, one after another."""
        await _execute(self._task, "VACUUM ANALYZE")  # Autovacuum does this within a minute.
        for _ in range(int(min(seconds, WARM_UP_SECONDS) * MESSAGES_PER_SECOND)):
            await self._pass_one(service)
        return [await self._measure_once(service, seconds) for _ in range(self._task.window)]

    async def _measure_once(self, service: Service, seconds: float) -> Figures:
        """Return the messages of a second, and what the database spends in it."""
        await _execute(self._task, "SELECT pg_stat_statements_reset()")
        began = time.perf_counter()
        count = await self.trickle(service, seconds)
        took = time.perf_counter() - began
        (ms,) = await _execute(self._task, _TOTAL_MS)
        return {"rate": round(count / took, 1), "statement_ms": round(float(ms) / took, 1)}


async def _execute(task: Task, statement: str) -> tuple[Any, ...]:
    return await asyncio.to_thread(aging.execute, task.url, statement)


@asynccontextmanager
async def _backup(task: Task) -> AsyncGenerator[None]:
    engine = _engine(task)
    async with engine.execution_options(isolation_level="REPEATABLE READ").begin() as backup:
        await backup.exec_driver_sql("SELECT 1")
        yield
    await engine.dispose()


async def quiet(open_service: OpenService, task: Task) -> Figures:
    """The figures end in `_first`, in `_aged` after `count` messages, and in `_old` after `sent` messages.

    Each begins with the number of its period, as in `0:rate_aged`. `limit` is the length of the longest periods.
    """
    logging.disable(logging.CRITICAL)
    traffic = Traffic(task)
    async with open_service(task, traffic.take) as service:
        await traffic.pass_through(service, BATCH_SIZE)
        found = {"first": await traffic.measure(service, min(task.limit, 2))}
        async with _backup(task):
            stages = (("aged", task.count, min(task.limit, 15)), ("old", task.sent - task.count, task.limit))
            for name, count, seconds in stages:
                if count <= 0:
                    continue
                await asyncio.to_thread(aging.age, task.url, service.life, count)
                found[name] = await traffic.measure(service, seconds)
    figures: Figures = {}
    for period in range(task.window):
        for name, periods in found.items():
            figures |= {f"{period}:{figure}_{name}": value for figure, value in periods[period].items()}
    return figures


if __name__ == "__main__":
    services = (relay, queue, ordered, jobs, faststream, pgqueuer)
    serve({each.__name__: partial(quiet, each) for each in services})
