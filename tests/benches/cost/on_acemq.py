"""The same work on acemq, and jobs."""

import asyncio
import time
from typing import Annotated

import psycopg
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

import acemq
from acemq import App, Depends, UnitOfWork
from acemq.jobs import JobContext, Jobs
from tests.benches.cost.meter import LAPS, Order, book, measure
from tests.support.waiting import NEVER


def ledger_of(owner, name):
    return owner.ordered(name, Order).partitions(1).keyed_by(lambda order: order.account)


def session_of(open_session):
    async def get_session():
        async with open_session() as session:
            yield session

    return Annotated[AsyncSession, Depends(get_session)]


def plain_url(meter):
    return meter.engine.url.set(drivername="postgresql").render_as_string(hide_password=False)


def functions(meter):
    async def plain(order: Order) -> None:
        meter.lap()

    async def commits(order: Order, session: session_of(meter.sessions)) -> None:
        await book(session)
        await session.commit()
        meter.lap()

    return plain, commits


async def handlers(meter, url, name):
    async def with_unit(order: Order, unit: UnitOfWork) -> None:
        await book(unit.session)
        meter.lap()

    async def with_session(order: Order, session: session_of(meter.sessions.begin)) -> None:
        await book(session)
        meter.lap()

    plain, commits = functions(meter)
    rows = {"plain handler": plain, "handler that commits": commits, "once": with_unit, "once, Depends": with_session}
    async with acemq.connect(url) as mq:
        ledger = await ledger_of(mq, name).declare()
        for row, handler in rows.items():
            await meter.repeat("ordered send", ledger.send)
            app = App(url, database=meter.engine)
            ledger_of(app, name).consume()(app.once()(handler) if row.startswith("once") else handler)
            await app.create_tables()
            async with meter.row(row), app.lifespan():
                await meter.is_over.wait()


async def outbox(meter, url, name):
    app = App(url, database=meter.engine)
    outbox, ledger = app.outbox(interval=NEVER), ledger_of(app, name)

    async def add(order):
        async with meter.sessions.begin() as session:
            await outbox.bind(session).send(ledger, order)

    def until_marked():
        """The calls of this thread are not counted."""
        while observer.execute("SELECT 1 FROM acemq_outbox WHERE published_at IS NULL").fetchone():
            time.sleep(0.01)

    async def add_and_relay(order):
        await add(order)
        await asyncio.to_thread(until_marked)

    await app.create_tables()
    await meter.repeat("outbox add", add)
    with psycopg.connect(plain_url(meter), autocommit=True) as observer:
        async with app.lifespan():
            await meter.repeat("add and relay", add_and_relay)
            await meter.own_transaction("own transaction", meter.sessions)


async def jobs(meter):
    async def nothing() -> int:
        return 1

    async def write(session) -> None:
        await book(session)
        await session.commit()

    async def empty_steps(job: JobContext, order: Order) -> None:
        for number in range(LAPS):
            await job.step(f"step {number}", nothing)
            meter.lap()

    async def writing_steps(job: JobContext, order: Order, session: session_of(meter.sessions)) -> None:
        for number in range(LAPS):
            await job.step(f"step {number}", write, session)
            meter.lap()

    plain, commits = functions(meter)
    rows = {
        "empty job": plain,
        "job that commits": commits,
        "empty step": empty_steps,
        "step that commits": writing_steps,
    }
    async with Jobs(acemq.DbJobStore(meter.engine, create_schema=True)) as jobs:
        tasks = {row: jobs.task(function.__name__)(function) for row, function in rows.items()}
        for row, task in tasks.items():
            await jobs.enqueue_many([task.call(Order(number, "a")) for number in range(LAPS if "job" in row else 1)])
            async with meter.row(row), jobs.work("default", concurrency=1):
                await meter.is_over.wait()
        async with jobs.work("default"):
            other = create_async_engine(meter.engine.url)
            await meter.own_transaction("another engine", async_sessionmaker(other))
            await other.dispose()


async def program(meter, url, name):
    await handlers(meter, url, name)
    await outbox(meter, url, name)
    await jobs(meter)


if __name__ == "__main__":
    measure(program)
