import asyncio
from collections.abc import AsyncIterator
from urllib.request import urlopen

from clients import bank, mailer, warehouse
from sqlalchemy.ext.asyncio import (
    AsyncSession,
    async_sessionmaker,
    create_async_engine,
)
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import App, Depends, RetryPolicy, Topology
from acemq.jobs import JobContext


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)
    status: Mapped[str]


class AuditRow(Base):
    __tablename__ = "audit"
    id: Mapped[int] = mapped_column(primary_key=True)
    text: Mapped[str]


engine = create_async_engine("sqlite+aiosqlite:///shop.db")
sessions = async_sessionmaker(engine)
app = App(database=engine)
app.declare(Topology().queue("orders"))
jobs = app.jobs()


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:
        yield session


# [audit]
class Audit:
    # Before, this dependency opened a session of its own.
    def __init__(self, session: AsyncSession = Depends(get_session)) -> None:
        self.session = session

    def record(self, text: str) -> None:
        self.session.add(AuditRow(text=text))


@app.consume("orders", int)
@app.once()
async def place(
    order_id: int,
    session: AsyncSession = Depends(get_session),
    audit: Audit = Depends(),
) -> None:
    session.add(Order(id=order_id, status="placed"))
    audit.record(f"placed {order_id}")


# [caught]
@jobs.task("ship.v1")
async def ship(job: JobContext, order_id: int) -> None:
    retry = RetryPolicy.fixed(60, 60)  # outlasts an outage of about an hour
    try:
        await job.step("ship", warehouse.ship, order_id, retry=retry)
    except ConnectionError:
        await job.step("alert", mailer.send, "support", "Shipping has failed")
        raise


# [fallback]
@jobs.task("pay.v1")
async def pay(job: JobContext, account: str, cents: int) -> None:
    no_retry = RetryPolicy.none()
    try:
        await job.step("charge", bank.withdraw, account, cents, retry=no_retry)
    except bank.RefusedError:
        await job.step("invoice", mailer.send, account, "Please pay by invoice")


# [commit]
@app.once()
async def mark_packing(
    order_id: int, session: AsyncSession = Depends(get_session)
) -> None:
    await session.merge(Order(id=order_id, status="packing"))


@jobs.task("pack.v1")
async def pack(job: JobContext, order_id: int) -> None:
    # Before: job.step("status", mark_packing, order_id, session)
    await job.step("status", mark_packing, order_id)
    await job.step("reserve", warehouse.reserve, order_id)


# [thread]
def ask_carrier(url: str) -> str:
    with urlopen(url, timeout=10) as response:
        return str(response.read(), "utf-8")


@jobs.task("track.v1", keep_result=3600)
async def track(url: str) -> str:
    # Before: asyncio.wait_for(asyncio.to_thread(shipping.ask_carrier), 10)
    return await asyncio.to_thread(ask_carrier, url)


# [race]
@jobs.task("decide.v2")
async def decide(job: JobContext, order_id: int) -> None:
    # Before: asyncio.wait([approved, withdrawn], return_when=FIRST_COMPLETED)
    signals = {"approved": str, "withdrawn": None}
    name, _ = await job.wait_for_any("decision", signals)
    if name == "approved":
        await job.step("ship", warehouse.ship, order_id)
