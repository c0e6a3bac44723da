"""A relay or a consumer of an ordered queue. It ends with its standard input."""

import asyncio
import os
import sys

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, DbIdempotencyStore, DbOutboxStore, PartitionFailure, UnitOfWork

PARTITIONS = 8
INSERT = text("INSERT INTO effects (account, number) VALUES (:account, :number)")


class Entry(msgspec.Struct):
    account: int
    number: int


class Plan(msgspec.Struct):
    url: str
    record: str
    database: str
    name: str
    role: str
    concurrency: int | None = None
    seconds: float = 0
    crashes_at: Entry | None = None
    """The handler ends its process at this entry, until that is skipped. The process serves all partitions."""


def ledger_of(app, name):
    return app.ordered(name, Entry).partitions(PARTITIONS).keyed_by(lambda entry: str(entry.account))


def book_in_batches(app, engine, plan):
    @app.once(session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
    async def book(entries: list[Entry], unit: UnitOfWork) -> None:
        await unit.session.execute(INSERT, [msgspec.structs.asdict(each) for each in entries])
        await asyncio.sleep(plan.seconds * len(entries))

    if plan.role == "batches":
        app.consume_batches(plan.name, Entry, most=8, concurrency=PARTITIONS)(book)
    else:
        ledger_of(app, plan.name).consume_batches(most=8)(book)


async def main(plan):
    app, engine = App(plan.url), create_async_engine(plan.database)
    if plan.role == "relay":
        app.outbox(DbOutboxStore(engine))
    elif plan.role in ("batches", "ordered batches"):
        book_in_batches(app, engine, plan)
    else:
        ledger = ledger_of(app, plan.name)
        if plan.crashes_at:
            ledger.on_failure(PartitionFailure.SKIP)
        else:
            ledger.sharing(PARTITIONS // 2)

        @ledger.consume(concurrency=plan.concurrency)
        @app.once(session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
        async def book(entry: Entry, unit: UnitOfWork) -> None:
            await unit.session.execute(INSERT, msgspec.structs.asdict(entry))
            await asyncio.sleep(plan.seconds)
            if entry == plan.crashes_at:
                os._exit(9)

    async with app.lifespan():
        await asyncio.to_thread(sys.stdin.read)
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(main(msgspec.json.decode(sys.argv[1], type=Plan)))
