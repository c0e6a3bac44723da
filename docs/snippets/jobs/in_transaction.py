from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import DbJobStore, with_savepoints
from acemq.jobs import JobContext, Jobs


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


@jobs.task("order.invoice.v1", retry_after_crash=True)
async def write_invoice(job: JobContext, order_id: int) -> None:
    async with sessions.begin() as session:
        session.add(Invoice(order_id=order_id))
        await job.finish_in(session)


async def place_order(order_id: int) -> None:
    async with sessions.begin() as session:
        session.add(Order(id=order_id))
        await write_invoice.enqueue_in(session, order_id)
