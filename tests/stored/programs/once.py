"""Handlers and steps that commit in the application's database."""

import asyncio
from contextlib import asynccontextmanager
from datetime import UTC, datetime

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

import acemq
from acemq import Ack, App, Depends, FatalError, RetryPolicy, Saga, Topology
from acemq.jobs import JobContext, current_job
from acemq.testing import MessageHarness
from tests.stored.programs import CENTURY, broker_at, emptied, engine_for
from tests.stored.programs.jobs import FOR_EVER

OUTCOMES = {"accepted": None, "rejected": Ack.reject("no credit"), "parked": Ack.park("odd"), "failed": Ack.retry()}
SENT_AT = datetime(2026, 1, 1, tzinfo=UTC)


@asynccontextmanager
async def database_at(url):
    engine = acemq.with_savepoints(engine_for(url))
    try:
        yield engine
    finally:
        await engine.dispose()


async def send_payments(mq, at=SENT_AT):
    """Calls with the same time send copies. Another time makes them repeats."""
    for id in OUTCOMES:
        await mq.send("pay", 5, envelope=acemq.Envelope.of("pay", id=id, first_seen=at))


async def pay_all(mq, engine, *, has_credit):
    """Return the ids of the calls."""
    calls, inbox = [], acemq.DbIdempotencyStore(engine)

    async def pay(message, unit):
        calls.append(message.id)
        return None if has_credit else OUTCOMES[message.id]

    handler = mq.once(pay, session=async_sessionmaker(engine), inbox=inbox, retention=CENTURY)
    async with mq.consume("pay", int, handler, concurrency=1, retry=RetryPolicy.none()):
        await emptied(mq, "pay")
    return sorted(calls)


async def leave_refusals(url):
    async with database_at(url) as engine, acemq.connect(broker_at(url)) as mq:
        await mq.declare(Topology().queue("pay", dead_letter=True))
        await send_payments(mq)
        await pay_all(mq, engine, has_credit=False)


async def through_reader(engine, service, *ids):
    """Publish entries with these ids to a new stream, and return those that the reader has handled."""
    calls, app = [], App(name=service)
    app.declare(Topology().stream("audit"))
    audit = app.stream("audit", int)

    @audit.read(start=acemq.From.first())
    @app.once(session=async_sessionmaker(engine), inbox=acemq.DbIdempotencyStore(engine), retention=CENTURY)
    async def note(message: acemq.Message, unit: acemq.UnitOfWork):
        calls.append(message.id)

    async with MessageHarness(app) as harness:
        for id in ids:
            await audit.publish(1, message_id=id)
        await harness.run_until_idle()
    return calls


async def leave_claims_of_readers(url):
    async with database_at(url) as engine:
        await through_reader(engine, "search", "entry-1", "entry-2")


async def leave_notices(url):
    async with database_at(url) as engine:
        app = App(broker_at(url), database=engine, retry=RetryPolicy.none(), control="off")
        app.declare(Topology().queue("refunds", dead_letter=True).queue("notices"))
        outbox = app.outbox()

        @app.consume("refunds", int, concurrency=1)
        @app.once(failures_to="notices", retention=CENTURY)
        async def refund(message: acemq.Message, unit: acemq.UnitOfWork):
            return OUTCOMES[message.id]

        await app.create_tables()
        async with app.lifespan():
            for id in OUTCOMES:
                await app.mq.send("refunds", 5, message_id=id, ordering_key="ada")
            await emptied(app.mq, "refunds")
            while await outbox.store.pending_count():
                await asyncio.sleep(0.01)


def accounts_on(url, engine, calls, *, is_mended):
    app = App(broker_at(url), database=engine, control="off")
    accounts = app.ordered("accounts", str).partitions(1).keyed_by(lambda entry: entry.split()[0]).hold_keys()

    @accounts.consume()
    @app.once(retention=CENTURY)
    async def book(entry: str, unit: acemq.UnitOfWork) -> None:
        if entry == "ada 1" and not is_mended:
            raise FatalError("no such account")
        calls.append(entry)

    return app, accounts


async def leave_a_held_key(url):
    async with database_at(url) as engine:
        app, accounts = accounts_on(url, engine, calls := [], is_mended=False)
        await app.create_tables()
        async with app.lifespan():
            for entry in ("ada 1", "ada 2", "bob 1"):
                await accounts.send(entry)
            while not calls:
                await asyncio.sleep(0.01)
            await emptied(app.mq, "accounts.0")


def bookings_on(engine, calls, *, has_once):
    """Return jobs with a workflow and a saga, which wait for the signal `go` between their steps."""
    sessions = async_sessionmaker(engine)
    app = App("memory://", database=engine)
    jobs = app.jobs(retention=FOR_EVER)

    async def get_session():
        async with sessions.begin() as session:
            yield session

    async def write(subject: str, result: str = "", session: AsyncSession = Depends(get_session)) -> str:
        name = await session.scalar(text("SELECT :name"), {"name": current_job().step_key.partition("/")[2]})
        calls.append(f"{subject} {name}{result}")
        return name

    async def commit_inside(subject: str, result: str = "") -> str:
        async with sessions.begin() as session:
            return await write(subject, result, session)

    book = app.once()(write) if has_once else commit_inside

    @jobs.task("flow", queue="bookings")
    async def flow(job: JobContext, subject: str) -> None:
        assert await asyncio.gather(*(job.step(name, book, subject) for name in "ab")) == ["a", "b"]
        await job.wait_for("go", None)
        await job.step("c", book, subject)

    async def refuse(subject: str) -> None:
        await current_job().wait_for("go", None)
        raise FatalError("refused")

    saga = jobs.saga(Saga("pay", str).step("1", book).undo(book).step("refuse", refuse), queue="bookings")
    return jobs, flow, saga


async def leave_steps_without_once(url):
    async with database_at(url) as engine:
        jobs, flow, saga = bookings_on(engine, [], has_once=False)
        async with jobs:
            await flow.enqueue("flow")
            await saga.enqueue("saga")
            await jobs.run("bookings", until_idle=True)
