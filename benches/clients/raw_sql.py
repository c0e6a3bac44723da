"""The SQL statements of the transport, executed through asyncpg or sqlite3 alone; and a bare NOTIFY."""

import asyncio
import itertools
import json
import sqlite3
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from importlib import import_module
from statistics import quantiles
from typing import Any

import msgspec
from sqlalchemy import make_url

import acemq
from acemq import Topology
from acemq._drivers.sql.dialects import DIALECTS
from acemq._drivers.sql.statements import TableNames
from acemq.transports.sql.database import _statements
from benches.order import Order, new_order, orders
from benches.running import Figures, Meter, Task, pump, pump_blocking, serve

asyncpg: Any = import_module("asyncpg")  # without types

LEASE = 30_000_000
_encode, _decode = msgspec.json.encode, msgspec.json.Decoder(Order).decode


class Sample(msgspec.Struct):
    """Columns of a message that acemq has sent. All messages here are sent with the same ones."""

    queue: int
    topology: str
    exchange: str
    key: str
    headers: str
    properties: str


async def sample_of(task: Task) -> Sample:
    """Send a message with acemq, which creates missing tables, and return its columns."""
    async with acemq.connect(f"{task.url}?create_schema=true") as mq:
        await mq.declare(Topology().queue(task.queue).queue("sample"))
        await mq.send("sample", new_order(task.size))
    columns = "exchange, routing_key, headers, properties"
    queue = f"SELECT id FROM acemq_queue WHERE name = '{task.queue}'"
    topology = "SELECT value FROM acemq_meta WHERE name = 'topology'"
    row = f"SELECT {columns} FROM acemq_message WHERE queue_id = (SELECT id FROM acemq_queue WHERE name = 'sample')"
    if task.url.startswith("sqlite"):
        with opened(task) as file:
            return Sample(
                *(file.execute(sql).fetchone()[0] for sql in (queue, topology)), *file.execute(row).fetchone()
            )
    connection = await asyncpg.connect(task.url)
    try:
        return Sample(*[await connection.fetchval(sql) for sql in (queue, topology)], *await connection.fetchrow(row))
    finally:
        await connection.close()


# PostgreSQL


class AsyncpgStatement:
    """A statement of the transport that asyncpg executes."""

    def __init__(self, connection: Any, name: str) -> None:
        dialect = make_url("postgresql+asyncpg://").get_dialect()()
        made: Any = _statements(DIALECTS["postgresql"], TableNames())[name].compile(dialect=dialect)
        self._connection, self._text, self._names = connection, str(made), made.positiontup or []

    async def __call__(self, **given: Any) -> Sequence[Any]:
        rows: Sequence[Any] = await self._connection.fetch(self._text, *(given[name] for name in self._names))
        return rows


async def send(task: Task) -> Figures:
    sample = await sample_of(task)
    if task.url.startswith("sqlite"):
        return send_to_file(task, sample)
    connection = await asyncpg.connect(task.url)
    publish, count = AsyncpgStatement(connection, "publish_each"), task.batch

    async def batch() -> None:
        await publish(
            bodies=[_encode(order) for order in orders(count, task.size)],
            headers=[sample.headers] * count,
            properties=[sample.properties],
            exchanges=[""],
            keys=[task.queue],
            queues=[sample.queue] * count,
            ranks=[],
            delays=[],
            lives=[],
            topology=sample.topology,
            notified=[],
            channel="",
            sender="",
            can_wait=False,
        )

    figures = await pump(batch, task)
    await connection.close()
    return figures


async def consume(task: Task) -> Figures:
    sample = await sample_of(task)
    if task.url.startswith("sqlite"):
        return consume_from_file(task, sample)
    connection = await asyncpg.connect(task.url)
    claim, settle = AsyncpgStatement(connection, "fetch"), AsyncpgStatement(connection, "settle")
    meter = Meter(task.count, task.limit)
    floor = 0
    meter.start()
    while not meter.over.is_set():
        rows = await claim(
            queue=sample.queue, most=task.prefetch, lease=LEASE, fetch_id="c", holder="", fence=None,
            due=False, rank=0, floor=floor,
        )  # fmt: skip
        floor = rows[0]["seq"]
        for row in rows:
            assert _decode(row["body"]).t
            meter.hit()
        seqs = [row["seq"] for row in rows]
        assert len(await settle(seqs=seqs, fetch_ids=["c"], delays=[], headers=[], properties=[])) == len(rows)
    await connection.close()
    return meter.figures()


async def notify(task: Task) -> Figures:
    """Measure the time from a NOTIFY to the listener of another connection."""
    took, heard = list[float](), asyncio.Event()
    listening, speaking = await asyncpg.connect(task.url), await asyncpg.connect(task.url)
    await listening.add_listener("bench", lambda *_: heard.set())
    for _ in range(task.count):
        await asyncio.sleep(0.05)
        heard.clear()
        began = time.perf_counter()
        await speaking.execute("NOTIFY bench")
        await heard.wait()
        took.append(time.perf_counter() - began)
    await listening.close()
    await speaking.close()
    hundredths = quantiles(took, n=100)
    return {"p50_ms": round(hundredths[49] * 1_000, 3), "p99_ms": round(hundredths[98] * 1_000, 3)}


async def insert(task: Task) -> Figures:
    """Rows of jobs one by one, each in a transaction of its own, from a pool of connections."""
    async with asyncpg.create_pool(task.url, min_size=10, max_size=10) as pool:
        await pool.execute(
            "CREATE TABLE job (id text PRIMARY KEY, queue text, task text, due bigint, state smallint, body text)"
        )
        await pool.execute("CREATE INDEX ON job (queue, task, due) WHERE state = 0")
        order, numbers = new_order(task.size), itertools.count()

        async def add() -> None:
            body = msgspec.json.encode(order.stamped()).decode()
            await pool.execute(
                "INSERT INTO job VALUES ($1, $2, 'job', 0, 0, $3)", f"{next(numbers):036d}", task.queue, body
            )

        return await pump(add, task)


# SQLite


@contextmanager
def opened(task: Task) -> Iterator[sqlite3.Connection]:
    file = sqlite3.connect(task.url.removeprefix("sqlite:///"), isolation_level=None)
    for pragma in ("journal_mode=WAL", "synchronous=FULL", "journal_size_limit=67108864"):
        file.execute(f"PRAGMA {pragma}").close()
    yield file
    file.close()


def text(name: str) -> str:
    return str(_statements(DIALECTS["sqlite"], TableNames())[name])


def send_to_file(task: Task, sample: Sample) -> Figures:
    topology, insert = text("topology"), text("insert")
    with opened(task) as file:

        def batch() -> None:
            bodies = [_encode(order) for order in orders(task.batch, task.size)]
            at = time.time_ns() // 1_000
            file.execute("BEGIN IMMEDIATE")
            assert file.execute(topology, {"now": at}).fetchone()[0] == sample.topology
            file.executemany(
                insert,
                [
                    {
                        "queue_id": sample.queue,
                        "state": 0,
                        "rank_key": 0,
                        "visible_at": at,
                        "expires_at": None,
                        "enqueued_at": at,
                        "exchange": "",
                        "routing_key": task.queue,
                        "headers": sample.headers,
                        "properties": sample.properties,
                        "body": body,
                    }
                    for body in bodies
                ],
            )
            file.execute("COMMIT")

        return pump_blocking(batch, task)


def consume_from_file(task: Task, sample: Sample) -> Figures:
    claim, settle = text("fetch"), text("remove_held")
    meter = Meter(task.count, task.limit)
    with opened(task) as file:
        meter.start()
        while not meter.over.is_set():
            at = time.time_ns() // 1_000
            file.execute("BEGIN IMMEDIATE")
            asked = {"queue": sample.queue, "most": task.prefetch, "lease": LEASE, "fetch_id": "c", "now": at}
            rows = file.execute(claim, asked).fetchall()
            file.execute("COMMIT")
            for row in rows:
                assert _decode(row[8]).t
                meter.hit()
            file.execute("BEGIN IMMEDIATE")
            commands = {"commands": json.dumps({row[0]: "c" for row in rows})}
            assert len(file.execute(settle, commands).fetchall()) == len(rows)
            file.execute("COMMIT")
    return meter.figures()


if __name__ == "__main__":
    serve({job.__name__: job for job in (send, consume, notify, insert)})
