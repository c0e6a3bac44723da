from collections.abc import AsyncIterator

from clients import warehouse
from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import App, Depends
from acemq.jobs import JobContext


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    status: Mapped[str]


engine = create_async_engine("sqlite+aiosqlite:///shop.db")
sessions = async_sessionmaker(engine)
app = App(database=engine)
jobs = app.jobs()


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:
        yield session


# [commit]
@app.once()
async def mark_packing(
    order_id: int, session: AsyncSession = Depends(get_session)
) -> None:
    await session.merge(Order(id=order_id, status="packing"))


@jobs.task("pack.v1")
async def pack(job: JobContext, order_id: int) -> None:
    await job.step("status", mark_packing, order_id)
    await job.step("reserve", warehouse.reserve, order_id)
