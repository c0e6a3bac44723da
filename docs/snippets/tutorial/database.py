import os

from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

import acemq

URL = os.environ.get("DATABASE_URL", "sqlite+aiosqlite:///shop.db?timeout=30")
engine = acemq.with_savepoints(create_async_engine(URL))
sessions = async_sessionmaker(engine)

outbox_store = acemq.DbOutboxStore(engine)
inbox = acemq.DbIdempotencyStore(engine)
job_store = acemq.DbJobStore(engine)


class Base(DeclarativeBase):
    pass


class StoredOrder(Base):
    __tablename__ = "orders"
    id: Mapped[str] = mapped_column(primary_key=True)
    customer: Mapped[str]
    cents: Mapped[int]


class Account(Base):
    __tablename__ = "accounts"
    id: Mapped[str] = mapped_column(primary_key=True)
    cents: Mapped[int]


async def create_tables() -> None:
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    for store in (outbox_store, inbox, job_store):
        await store.create()
