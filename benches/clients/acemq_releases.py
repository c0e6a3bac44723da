"""Programs that use only released names, so that they also run on an earlier release."""

import asyncio
import sqlite3
import tempfile
import time

from sqlalchemy import Engine, event

import acemq
from benches.running import Figures, Task, serve

QUEUES, ORDERED_QUEUES, PARTITIONS = 100, 10, 4


async def start(task: Task) -> Figures:
    """Measure the start of an `App` with many consumers. It is a restart if their queues exist."""
    app = acemq.App(task.url, name="shop")

    async def handle(number: int) -> None: ...

    for name in (f"{task.queue}-{number}" for number in range(QUEUES)):
        app.declare(acemq.Topology().queue(name, dead_letter=True))
        app.consume(name, int)(handle)
    for name in (f"{task.queue}-ordered-{number}" for number in range(ORDERED_QUEUES)):
        app.ordered(name, int).partitions(PARTITIONS).keyed_by(str).consume()(handle)

    began, cpu = time.perf_counter(), time.process_time()
    async with app.lifespan():
        return {
            "ms": round((time.perf_counter() - began) * 1_000),
            "cpu_ms": round((time.process_time() - cpu) * 1_000),
        }


async def writes(task: Task) -> Figures:
    """Count the writing transactions on a SQLite file while an ordered queue in it works off a backlog."""
    statements: list[str] = []

    @event.listens_for(Engine, "connect")
    def trace(connection: sqlite3.Connection, _: object) -> None:
        connection.set_trace_callback(statements.append)

    handled: list[int] = []
    all_handled = asyncio.Event()

    async def handle(number: int) -> None:
        handled.append(number)
        if len(handled) == task.count:
            all_handled.set()

    def key_of(number: int) -> str:
        return str(number % task.keys)

    with tempfile.TemporaryDirectory(prefix="acemq-") as folder:
        async with acemq.connect(f"sqlite:///{folder}/broker.db") as mq:
            ledger = await mq.ordered(task.queue, int).partitions(PARTITIONS).keyed_by(key_of).declare()
            await ledger.send_many(range(task.count))
            statements.clear()
            async with ledger.consume(handle, prefetch=task.prefetch):
                await all_handled.wait()
    if sorted(handled, key=key_of) != sorted(range(task.count), key=key_of):  # the sort is stable
        raise SystemExit("a message was handled twice, or has passed another one of its key")
    return {"writes": round(statements.count("BEGIN IMMEDIATE") / task.count, 3)}


if __name__ == "__main__":
    serve({"start": start, "writes": writes})
