import asyncio
import os
import tempfile
from dataclasses import dataclass

from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, DbOutboxStore, with_savepoints

folder = tempfile.TemporaryDirectory()
DATABASE = f"sqlite+aiosqlite:///{folder.name}/shop.db"


@dataclass
class Entry:
    account: str
    cents: int


engine = with_savepoints(create_async_engine(DATABASE))
sessions = async_sessionmaker(engine)
store = DbOutboxStore(engine)

app = App(os.environ.get("ACEMQ_URL", "memory://"))
outbox = app.outbox(store)
ledger = app.ordered("entries", Entry).keyed_by(lambda entry: entry.account)
booked = asyncio.Event()


async def pay(entry: Entry) -> None:
    async with sessions.begin() as session:  # commits both, or neither
        insert = text("INSERT INTO payments VALUES (:account, :cents)")
        await session.execute(insert, vars(entry))
        await outbox.bind(session).send(ledger, entry)


@ledger.consume()
async def book(entry: Entry) -> None:
    print("booked:", entry)
    booked.set()


async def main() -> None:
    await store.create()
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE payments (account, cents)"))
    async with app.lifespan():
        await pay(Entry("ada", 500))
        await booked.wait()
    await engine.dispose()


with folder:
    asyncio.run(main())
