"""A program with one of each thing that has metrics. It is idle until the file `work` exists."""

import asyncio
from pathlib import Path

from sqlalchemy.ext.asyncio import create_async_engine

from acemq import Ack, App, DbOutboxStore, MemoryJobStore, Message, Topology
from acemq.jobs import Jobs

QUEUE = "shop.orders"
ODD_TYPE = 'a"b\\n} 1\n# HELP {{ x }} <b>'

app, jobs = App("memory://"), Jobs(MemoryJobStore())
engine = create_async_engine("sqlite+aiosqlite:///shop.db")
app.declare(Topology().queue(QUEUE))
app.work(jobs, "shop.mail")


@app.consume(QUEUE, str)
async def ship(message: Message[str]) -> Ack | None:
    return Ack.reject("no such street") if message.payload == "bad" else None


@jobs.task("mail", queue="shop.mail")
async def mail() -> None: ...


async def post(message: Message[str]) -> None: ...


async def work(mq, outbox) -> None:
    while not await asyncio.to_thread(Path("work").exists):
        await asyncio.sleep(0.05)
    await mq.send(QUEUE, "bad", type=ODD_TYPE)
    while True:
        await mq.send(QUEUE, "good")
        async with engine.begin() as transaction:
            await outbox.bind(transaction).send(QUEUE, "good")
        await mail.enqueue()
        await asyncio.sleep(0.05)


@app.running
async def services(mq):
    outbox, ordered = DbOutboxStore(engine), mq.ordered("ledger", str).partitions(1).keyed_by(str)
    await outbox.create()
    ledger = await ordered.declare()
    async with mq.outbox(outbox).relay(), ledger.consume(post):
        working = asyncio.create_task(work(mq, mq.outbox(outbox)))
        yield
        working.cancel()
    await engine.dispose()
