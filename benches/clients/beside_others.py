"""acemq with one queue or outbox record, in tables full of messages and records of others."""

import time
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from statistics import median

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession

import acemq
from acemq import AceMQ, DbOutboxStore, OutboxRecord, Topology
from benches.order import new_order, orders
from benches.running import Figures, Task, serve
from tests.transports.sql.bulk_rows import analyze, fill, numbers
from tests.transports.sql.engines import engine_for

WAITING = 1_000
"""Number of messages in the measured queue."""
_NEVER = 2**60


async def depth(task: Task) -> Figures:
    async with _beside_others(task) as mq:
        await mq.send_many(task.queue, orders(WAITING))
        took: list[float] = []
        for _ in range(task.count):
            with _timed(took):
                found = await mq.depth(task.queue)
            assert found.ready == WAITING
    return _middle(took)


async def purge(task: Task) -> Figures:
    async with _beside_others(task) as mq:
        took: list[float] = []
        for _ in range(task.count):
            await mq.send_many(task.queue, orders(WAITING))
            with _timed(took):
                purged = await mq.purge(task.queue)
            assert purged == WAITING
    return _middle(took)


@asynccontextmanager
async def _beside_others(task: Task) -> AsyncIterator[AceMQ]:
    """Connect, with `task.waiting` messages in other queues: half are ready and half are delayed."""

    def others(connection: sa.Connection) -> None:
        fill(connection, "ready", task.waiting // 2)
        fill(connection, "delayed", task.waiting // 2, state=2, visible_at=_NEVER)

    async with acemq.connect(f"{task.url}?create_schema=true") as mq:
        await mq.declare(Topology().queue(task.queue).queue("ready").queue("delayed"))
        for queue in ("ready", "delayed"):
            await mq.send(queue, new_order())
        engine = engine_for(task.url)
        await _fill(engine, others, "acemq_message")
        await engine.dispose()
        yield mq


async def record(task: Task) -> Figures:
    """Measure fetching the only record that may be published and marking it. The others wait behind a retired one."""
    engine = engine_for(task.url)
    store = DbOutboxStore(engine, max_attempts=1)
    await store.create()

    async def add(key: str) -> None:
        async with AsyncSession(engine) as session, session.begin():
            await store.add(OutboxRecord.of("", "q", new_order(), key=key), session)

    await add("held")
    batch = await store.claim(1)
    await store.failed(batch.records[0].id, "for the benchmark", batch.token)
    await _fill(engine, lambda connection: _behind(connection, task.waiting), "acemq_outbox")
    took: list[float] = []
    for _ in range(task.count):
        await add("another")
        with _timed(took):
            batch = await store.claim(100)
            published = await store.published([each.id for each in batch.records], batch.token)
        assert published == 1
    await engine.dispose()
    return _middle(took)


def _behind(connection: sa.Connection, count: int) -> None:
    columns = "order_key, exchange_name, routing_key, body, headers, created_at"
    connection.exec_driver_sql(
        f"INSERT INTO acemq_outbox (id, {columns}) SELECT n, {columns} FROM acemq_outbox CROSS JOIN "
        f"{numbers(connection, count)}"
    )


async def _fill(engine: AsyncEngine, act: Callable[[sa.Connection], None], table: str) -> None:
    async with engine.begin() as connection:
        await connection.run_sync(act)
    async with engine.connect() as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        await connection.run_sync(analyze, table)


@contextmanager
def _timed(took: list[float]) -> Iterator[None]:
    began = time.perf_counter()
    yield
    took.append(time.perf_counter() - began)


def _middle(took: list[float]) -> Figures:
    return {"p50_ms": round(median(took) * 1_000, 3)}


if __name__ == "__main__":
    serve({job.__name__: job for job in (depth, purge, record)})
