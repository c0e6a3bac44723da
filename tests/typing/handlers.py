"""Handlers that take the payload and dependencies: what both checkers accept, and what they refuse. Never run."""

from collections.abc import AsyncIterator
from typing import Annotated, assert_type

from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

from acemq import (
    AceMQ,
    Ack,
    App,
    BlockingMQ,
    DbIdempotencyStore,
    DbOutboxStore,
    Depends,
    Handler,
    MemoryJobStore,
    Message,
    Pipeline,
    Routes,
    UnitOfWork,
)
from acemq.jobs import Jobs
from tests.typing.accepts import Order, Priced, RushOrder

app, jobs = App("memory://"), Jobs(MemoryJobStore())
sessions = async_sessionmaker[AsyncSession]()
inbox, outbox = DbIdempotencyStore(sessions.kw["bind"]), app.outbox(DbOutboxStore(sessions.kw["bind"]))
ledger = app.ordered("ledger", Order).partitions(8).keyed_by(lambda order: order.id)


async def get_session() -> AsyncIterator[AsyncSession]:
    async with sessions.begin() as session:
        yield session


Session = Annotated[AsyncSession, Depends(get_session)]


@ledger.consume()
@app.once(session=sessions, inbox=inbox, outbox=outbox)
async def book(order: Order, unit: UnitOfWork, session: Session) -> None: ...


@app.consume("reminders", RushOrder)
@app.subscribe("orders", "#", Order, group=None)
@app.stream("orders", Order).read()
@app.bus(Routes()).handle(Order)
async def remind(order: Order, session: Session) -> Ack | None: ...


@app.consume("notes", Order)
def note(message: Message[Order], *, session: Session) -> None: ...


@app.consume_batches("loads", Order)
async def load(orders: list[Order], session: Session) -> None: ...


@app.respond("quotes", Order)
async def screen(order: Order, session: Session) -> Priced | Ack:
    return Priced(1)


@jobs.task("send-receipt")
async def send_receipt(booking: str, session: AsyncSession = Depends(get_session)) -> None: ...


def count(priced: Priced, session: Session) -> int:
    return priced.cents


async def bill(message: Message[Order], unit: UnitOfWork, session: Session) -> None: ...


async def accepted(mq: AceMQ, blocking: BlockingMQ, order: Order, unit: UnitOfWork, session: AsyncSession) -> None:
    await book(order=order, unit=unit, session=session)
    assert_type(await remind(order, session=session), Ack | None)
    assert_type(await screen(order, session), Priced | Ack)
    await load([order], session)
    assert_type(await app.once()(remind)(order, session), Ack | None)
    await send_receipt.enqueue("b-1")
    await send_receipt("b-1", session)
    mq.consume("o", RushOrder, remind)
    mq.consume_batches("o", Order, load)
    mq.respond("o", Order, screen)
    blocking.consume("o", Order, note)
    assert_type(mq.once(book, session=sessions, inbox=inbox), Handler[Order])
    assert_type(mq.once(bill, session=sessions, inbox=inbox), Handler[Order])
    assert_type(mq.pipeline("p", Order).step("screen", screen).step("count", count), Pipeline[Order, int])
    app.pipeline("p", Order).step("screen", screen).step("count", count)


async def refused(mq: AceMQ, blocking: BlockingMQ, session: AsyncSession) -> None:
    app.consume("o", Priced)(remind)  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue]
    app.consume("o", Order)(screen)  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue]
    app.ordered("o", Priced).consume()(book)  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue]
    app.consume_batches("o", Priced)(load)  # type: ignore[call-overload]  # pyright: ignore[reportArgumentType, reportCallIssue]
    mq.consume("o", Priced, remind)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    blocking.consume("o", Order, remind)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
    mq.pipeline("p", Order).step("count", count)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType, reportCallIssue]
    await remind(Priced(1), session)  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
