import os
from collections.abc import AsyncIterator
from typing import Annotated

from fastapi import Depends, FastAPI
from pydantic import BaseModel
from sqlalchemy import String, func, select, update
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

import acemq


class Payment(BaseModel):
    id: str
    account: str
    cents: int


class Base(DeclarativeBase): ...


class Booking(Base):
    __tablename__ = "bookings"
    id: Mapped[str] = mapped_column(String(64), primary_key=True)
    account: Mapped[str] = mapped_column(String(64), index=True)
    cents: Mapped[int]
    balance: Mapped[int | None]  # None until it is booked
    risk: Mapped[str | None] = mapped_column(String(16))
    notice: Mapped[str | None] = mapped_column(String(16))


engine = create_async_engine(os.environ.get("DATABASE_URL", "sqlite+aiosqlite:///payments.db?timeout=30"))
sessions = async_sessionmaker(engine)

app = acemq.App(os.environ.get("ACEMQ_URL", "sqlite:///broker.db"), name="payments", database=engine)
app.declare(acemq.Topology().queue("reminders"))
outbox, jobs = app.outbox(), app.jobs()
ledger = app.ordered("ledger", Payment).partitions(8).keyed_by(lambda payment: payment.account).sharing()
web = FastAPI(lifespan=app.lifespan)


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:
        yield session


Transaction = Annotated[AsyncSession, Depends(get_session, scope="function")]  # commits before the response


@web.post("/payments", status_code=202)
async def pay(payment: Payment, session: Transaction) -> None:
    session.add(Booking(**payment.model_dump()))
    await outbox.bind(session).send(ledger, payment)
    await outbox.bind(session).send(review, payment)
    await outbox.bind(session).send("reminders", payment, delay=3600)


@ledger.consume()  # one payment of an account at a time, so its balance needs no lock
@app.once()
async def book(payment: Payment, session: Transaction) -> acemq.Ack | None:
    booked = select(func.sum(Booking.cents)).where(Booking.account == payment.account, Booking.balance.is_not(None))
    balance = (await session.scalar(booked) or 0) + payment.cents
    if balance < 0:
        return acemq.Ack.reject("the account has too little money")
    (await session.get_one(Booking, payment.id)).balance = balance
    await notify.enqueue_in(session, payment.id, "booked")
    return None


def rate(payment: Payment) -> tuple[str, str]:
    return payment.id, "high" if abs(payment.cents) > 1_000_000 else "low"


@app.once()  # While the database is away, a message then waits and uses no attempt.
async def record(rating: tuple[str, str], session: Transaction) -> None:
    await session.execute(update(Booking).filter_by(id=rating[0]).values(risk=rating[1]))


review = app.pipeline("review", Payment).step("rate", rate).step("record", record)


@app.consume("reminders", Payment)
@app.once()
async def remind(payment: Payment, session: Transaction) -> None:
    if (await session.get_one(Booking, payment.id)).balance is None:
        await notify.enqueue_in(session, payment.id, "overdue")


@jobs.task("notify", retry_after_crash=True)
async def notify(payment_id: str, notice: str, session: AsyncSession = Depends(get_session)) -> None:
    await session.execute(update(Booking).filter_by(id=payment_id).values(notice=notice))  # stands for an e-mail


@app.on_start
async def create_tables(mq: acemq.AceMQ) -> None:
    await app.create_tables()
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
