import asyncio
from collections.abc import AsyncIterator
from urllib.request import urlopen

from clients import payments
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import App, Depends
from acemq.jobs import JobContext, current_job


class Base(DeclarativeBase):
    pass


class Invoice(Base):
    __tablename__ = "invoices"
    id: Mapped[int] = mapped_column(primary_key=True)
    order_id: Mapped[int]


class Voucher(Base):
    __tablename__ = "used_vouchers"
    code: Mapped[str] = mapped_column(primary_key=True)


engine = create_async_engine("sqlite+aiosqlite:///shop.db")
sessions = async_sessionmaker(engine)


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:
        yield session


# [workflow]
app = App(database=engine)
jobs = app.jobs()


@app.once()
async def write_invoice(
    order_id: int, session: AsyncSession = Depends(get_session)
) -> None:
    session.add(Invoice(order_id=order_id))


async def charge(order_id: int) -> str:
    return await payments.charge(order_id, key=current_job().step_key)


@jobs.task("order.place.v1", retry_after_crash=True, keep_result=3600)
async def place_order(job: JobContext, order_id: int) -> str:
    await job.step("invoice", write_invoice, order_id)
    return await job.step("charge", charge, order_id)


# [task]
@jobs.task("order.renew.v1", retry_after_crash=True)
@app.once()
async def renew(
    order_id: int, session: AsyncSession = Depends(get_session)
) -> None:
    session.add(Invoice(order_id=order_id))
    await collect.enqueue(order_id)  # It exists only if the invoice does.


# [collect]
@jobs.task("order.collect.v1", retry_after_crash=True)
async def collect(job: JobContext, order_id: int) -> None:
    await job.step("charge", charge, order_id)


# [await]
def fetch_label(url: str) -> str:
    with urlopen(url, timeout=10) as response:
        return str(response.read(), "utf-8")


@jobs.task("labels.fetch.v1", keep_result=3600)
async def fetch_labels(job: JobContext, urls: list[str]) -> list[str]:
    steps = (
        job.step(f"label {n}", fetch_label, url) for n, url in enumerate(urls)
    )
    return await asyncio.gather(*steps)


# [savepoint]
@app.once()
async def redeem(
    code: str, session: AsyncSession = Depends(get_session)
) -> bool:
    try:
        async with session.begin_nested():
            session.add(Voucher(code=code))
    except IntegrityError:
        return False
    return True


# [result]
async def buy(order_id: int) -> str:
    handle = await place_order.enqueue(order_id)
    return await handle.result(timeout=30)
