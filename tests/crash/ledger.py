"""A relay or a consumer of an ordered queue, with default options. It ends with its standard input."""

import asyncio
import sys

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, DbIdempotencyStore, DbOutboxStore, UnitOfWork

PARTITIONS = 8


class Plan(msgspec.Struct):
    url: str
    record: str
    database: str
    name: str
    role: str


class Entry(msgspec.Struct):
    account: int
    number: int


def ledger_of(app, name):
    return app.ordered(name, Entry).partitions(PARTITIONS).keyed_by(lambda entry: str(entry.account))


async def main(plan):
    app, engine = App(plan.url), create_async_engine(plan.database)
    if plan.role == "relay":
        app.outbox(DbOutboxStore(engine))
    else:

        @ledger_of(app, plan.name).sharing(PARTITIONS // 2).consume()
        @app.once(session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
        async def book(entry: Entry, unit: UnitOfWork) -> None:
            insert = text("INSERT INTO effects (account, number) VALUES (:account, :number)")
            await unit.session.execute(insert, msgspec.structs.asdict(entry))

    async with app.lifespan():
        await asyncio.to_thread(sys.stdin.read)
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(main(msgspec.json.decode(sys.argv[1], type=Plan)))
