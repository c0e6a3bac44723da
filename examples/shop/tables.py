"""The tables of the shop, and those of acemq in the same database."""

from datetime import timedelta
from typing import Any

from sqlalchemy import event
from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import App, DbOutboxStore

LEASE = timedelta(seconds=2)
"""Short, because processes are killed often here. Others can fetch their messages and records after this time."""


class Base(DeclarativeBase):
    """Base of the mapped classes."""


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[str] = mapped_column(primary_key=True)
    customer: Mapped[str]
    cents: Mapped[int]


class Invoice(Base):
    __tablename__ = "invoices"
    number: Mapped[int] = mapped_column(primary_key=True)
    order_id: Mapped[str]  # not unique, so that a second one would show
    cents: Mapped[int]


class Shop:
    """The database of the shop, with its `App`. The outbox has a store of its own, for the short lease."""

    def __init__(self, url: str, broker: str = "memory://") -> None:
        self.engine = _engine(url)
        self.outbox = DbOutboxStore(self.engine, lease=LEASE)
        self.app = App(broker, name="shop", database=self.engine)
        self.app.outbox(self.outbox, relay=False)

    def session(self) -> AsyncSession:
        return AsyncSession(self.engine)

    async def create(self) -> None:
        """Create all tables. Those of an earlier run are dropped first."""
        async with self.engine.begin() as connection:
            self.app.tables(Base.metadata)
            await connection.run_sync(Base.metadata.drop_all)
            await connection.run_sync(Base.metadata.create_all)
        await self.app.create_tables()


def _engine(url: str) -> AsyncEngine:
    engine = create_async_engine(url)
    if engine.dialect.name == "sqlite":

        @event.listens_for(engine.sync_engine, "connect")
        def connected(connection: Any, _: object) -> None:
            connection.execute("PRAGMA journal_mode = WAL")

    return engine
