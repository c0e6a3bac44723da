"""The tables of the service, of its outbox and of its jobs."""

import asyncio
import os

from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import DbJobStore, DbOutboxStore, with_savepoints

engine = with_savepoints(create_async_engine(os.environ.get("DATABASE_URL", "sqlite+aiosqlite:///payments.db")))
sessions = async_sessionmaker(engine)
outbox = DbOutboxStore(engine)
job_store = DbJobStore(engine)


class Base(DeclarativeBase):
    pass


class Booking(Base):
    """A payment or a correction. It has a balance once the ledger has booked it."""

    __tablename__ = "bookings"
    id: Mapped[str] = mapped_column(primary_key=True)
    account: Mapped[str] = mapped_column(index=True)
    cents: Mapped[int]
    balance: Mapped[int | None]
    has_receipt: Mapped[bool] = mapped_column(default=False)


async def create_tables() -> None:
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    await outbox.create()
    await job_store.create()
    await engine.dispose()


if __name__ == "__main__":
    asyncio.run(create_tables())
