from collections.abc import AsyncIterator

from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import DbJobStore, Depends, with_savepoints
from acemq.jobs import Jobs


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)


class Invoice(Base):
    __tablename__ = "invoices"
    order_id: Mapped[int] = mapped_column(primary_key=True)


engine = with_savepoints(create_async_engine("sqlite+aiosqlite:///shop.db"))
# [transaction]
sessions = async_sessionmaker(engine)
jobs = Jobs(DbJobStore(engine))


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:
        yield session


@jobs.task("order.invoice.v1", retry_after_crash=True)
@jobs.once()
async def write_invoice(
    order_id: int, session: AsyncSession = Depends(get_session)
) -> None:
    session.add(Invoice(order_id=order_id))


async def place_order(order_id: int) -> None:
    async with sessions.begin() as session:
        session.add(Order(id=order_id))
        await write_invoice.enqueue_in(session, order_id)
