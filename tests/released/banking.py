"""A service with `database=`, which both versions run.

Argument: URL of the database. Each line that it reads has a command and message ids, and gets a line of what has run.
"""

import asyncio
import sys

from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq.testing import MessageHarness

engine, seen = create_async_engine(sys.argv[1]), []
app = acemq.App("memory://", database=engine)
outbox, jobs, once = app.outbox(relay=False), app.jobs(work=False), app.once()
app.declare(acemq.Topology().queue("debits").queue("receipts"))


@app.consume("debits", str)
@once
async def book(id: str, unit):
    await unit.send("receipts", id, key="ada")
    await notify.enqueue_in(unit.session, id)
    seen.append(id)


@jobs.task("notify")
async def notify(id: str) -> None:
    seen.append(f"job-{id}")


async def debit(*ids):
    for id in ids:
        await app.mq.send("debits", id, message_id=id)
    while (depth := await app.mq.depth("debits")).ready or depth.held:
        await asyncio.sleep(0.01)


async def finish():
    await app.mq.outbox(outbox.store).sweep()
    for receipt in await app.mq.pull_many("receipts", str):
        seen.append(f"record-{receipt.payload}")
        await receipt.accept()
    await jobs.run("default", until_idle=True)


async def read(names, *ids):
    readers = acemq.App()
    readers.declare(acemq.Topology().stream("audit"))
    audit = readers.stream("audit", str)
    for name in names.split(","):

        @audit.read(start=acemq.From.first(), offsets=acemq.DbOffsetStore(engine, name))
        @once
        async def note(id: str, unit, name=name):
            seen.append(f"{name}-{id}")

    async with MessageHarness(readers) as h:
        for id in ids:
            await audit.publish(id, message_id=id)
        await h.run_until_idle(bound=4)  # less than the ordinary wait for a claim


async def main():
    await app.create_tables()
    async with app.lifespan(), jobs:
        while line := await asyncio.to_thread(sys.stdin.readline):
            command, *arguments = line.split()
            await {"debit": debit, "finish": finish, "read": read}[command](*arguments)
            print(" ".join(sorted(seen)) or "nothing", flush=True)
            seen.clear()
    await engine.dispose()


asyncio.run(main())
