"""Idle services of the suite `growth`. Each prints a line when it has started, and stops at the end of its input.

They import only what they need, because their memory is measured.
"""

import asyncio
import sys
from contextlib import AbstractAsyncContextManager

from benches.running import Figures, Task, serve


async def _handle(number: int) -> None: ...


def _names(task: Task) -> list[str]:
    return [f"{task.queue}-{number}" for number in range(task.count)]


async def _stay(running: AbstractAsyncContextManager[object]) -> Figures:
    # A thread that reads the input would be counted.
    is_ended = asyncio.Event()
    async with running:
        print("started", flush=True)
        asyncio.get_running_loop().add_reader(sys.stdin, is_ended.set)
        await is_ended.wait()
        asyncio.get_running_loop().remove_reader(sys.stdin)
    return {}


async def queues(task: Task) -> Figures:
    from acemq import App, Topology

    app = App(task.url, name=task.queue)
    for name in _names(task):
        app.declare(Topology().queue(name, partitions=1) if task.url.startswith("kafka") else Topology().queue(name))
        app.consume(name, int)(_handle)
    return await _stay(app.lifespan())


async def partitions(task: Task) -> Figures:
    from acemq import App

    app = App(task.url, name=task.queue)
    ledger = app.ordered(task.queue, int).partitions(task.count).keyed_by(str)
    ledger.consume()(_handle)
    return await _stay(app.lifespan())


async def tenants(task: Task) -> Figures:
    """Each tenant has an outbox in a database of its own, whose name is that of `task.url` with a number."""
    from sqlalchemy.ext.asyncio import create_async_engine

    from acemq import App, DbOutboxStore

    app = App("memory://", name=task.queue)
    for number in range(task.count):
        engine = create_async_engine(f"{task.url}_{number}".replace("postgresql:", "postgresql+asyncpg:"))
        app.outbox(DbOutboxStore(engine))
    return await _stay(app.lifespan())


async def tables(task: Task) -> Figures:
    """Create the tables of all these services in one PostgreSQL database."""
    from sqlalchemy.ext.asyncio import create_async_engine

    from acemq import DbOutboxStore, connect

    engine = create_async_engine(task.url.replace("postgresql:", "postgresql+asyncpg:"))
    async with connect(f"{task.url}?create_schema=true"):
        await DbOutboxStore(engine).create()
    await engine.dispose()
    return {}


async def topics(task: Task) -> Figures:
    """Create the topics of the queues one by one. A busy node of Kafka would take too long for all at once."""
    from acemq import Topology, connect

    async with connect(task.url) as mq:
        for name in _names(task):
            await mq.declare(Topology().queue(name, partitions=1))
    return {}


if __name__ == "__main__":
    serve({job.__name__: job for job in (queues, partitions, tenants, tables, topics)})
