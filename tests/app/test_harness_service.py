"""A web service with a database and all patterns, whose test only moves the clock."""

import asyncio
from dataclasses import dataclass
from datetime import timedelta

import pytest
from fastapi import FastAPI
from httpx import ASGITransport, AsyncClient
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import Ack, App, DbJobStore, Message, Topology, UnitOfWork, with_savepoints
from acemq.jobs import Jobs
from acemq.stores.sql import DbIdempotencyStore, DbOutboxStore
from acemq.testing import MessageHarness


@dataclass
class Entry:
    account: str
    cents: int


@pytest.mark.full
async def test_a_service_with_a_database_needs_no_polling(tmp_path):
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/bank.db"))
    sessions, outbox, inbox = async_sessionmaker(engine), DbOutboxStore(engine), DbIdempotencyStore(engine)
    app, jobs, limit = App("amqp://rabbit.example", name="bank"), Jobs(DbJobStore(engine)), [100]
    app.declare(Topology().queue("reminders"))
    app.relay(outbox)
    app.work(jobs, "default")
    ledger = app.ordered("ledger", Entry).partitions(2).keyed_by(lambda entry: entry.account)
    web = FastAPI(lifespan=app.lifespan)

    async def note(session, what: str, entry: Entry) -> None:
        await session.execute(text("INSERT INTO notes VALUES (:what, :account, :cents)"), {"what": what, **vars(entry)})

    async def noted(what: str, account: str = "ada") -> list[int]:
        async with sessions() as session:
            query = text("SELECT cents FROM notes WHERE what = :what AND account = :account ORDER BY rowid")
            return list(await session.scalars(query, {"what": what, "account": account}))

    @web.post("/{account}/{cents}")
    async def pay(account: str, cents: int) -> None:
        async with sessions.begin() as session:
            await note(session, "paid", entry := Entry(account, cents))
            bound = app.mq.outbox(outbox).bind(session)
            await bound.send(clearing, entry)
            await bound.send("reminders", entry, delay=timedelta(days=3))

    async def screen(entry: Entry) -> Entry | Ack:
        assert entry.cents in await noted("paid", entry.account)
        return entry if entry.cents <= limit[0] else Ack.reject("over the limit")

    async def post(entry: Entry) -> None:
        async with sessions.begin() as session:
            await app.mq.outbox(outbox).bind(session).send(ledger, entry)

    clearing = app.pipeline("clearing", Entry).step("screen", screen, handler_timeout=1).step("post", post)

    @ledger.consume(handler_timeout=1)
    @app.once(session=sessions, inbox=inbox)
    async def book(message: Message[Entry], unit: UnitOfWork) -> None:
        await note(unit.session, "booked", message.payload)
        await receipt.enqueue_in(unit.session, message.payload)

    @jobs.task("receipt", timeout=1)
    async def receipt(entry: Entry) -> None:
        async with sessions.begin() as session:
            await note(session, "receipt", entry)

    @app.consume("reminders", Entry, handler_timeout=1)
    async def remind(message: Message[Entry]) -> None:
        async with sessions.begin() as session:
            await note(session, "reminder", message.payload)

    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE notes (what, account, cents)"))
    await outbox.create()
    await inbox.create()
    client = AsyncClient(transport=ASGITransport(web), base_url="http://bank")
    try:
        async with MessageHarness(app, patience=30) as h, app.lifespan(web), client:
            await asyncio.gather(*(client.post(path) for path in ("/ada/1", "/ada/2", "/ada/500", "/bob/3")))
            await h.run_until_idle()
            assert sorted(await noted("booked")) == sorted(await noted("receipt")) == [1, 2]
            assert h.clock.monotonic() == 0

            limit[0] = 500
            await h.mq.replay("clearing.screen.dlq").run()
            await h.run_until_idle()
            assert (await noted("receipt"))[2:] == [500]

            await h.advance(timedelta(days=3, seconds=-1))
            assert await noted("reminder") == []
            await h.advance(1)
            assert (sorted(await noted("reminder")), await noted("reminder", "bob")) == ([1, 2, 500], [3])
            assert [each.handled.outcome for each in h.handled(Entry)].count("retried") == 0
    finally:
        await engine.dispose()
