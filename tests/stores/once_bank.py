"""A bank whose handlers write under `once`, and how a delivery to it ends."""

import sqlite3
from collections.abc import AsyncIterator
from contextlib import suppress

import pytest
from sqlalchemy import column, insert, table
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

from acemq import App, RetryPolicy, Topology
from acemq.engine.consuming import adapt_handler
from acemq.testing import message
from tests.support.waiting import until

on_sqlite = pytest.mark.parametrize("place", ["sqlite"], indirect=True)
DEBIT = insert(table("debit", column("n"))).values(n=1)
TABLES = ("debit", "acemq_outbox", "acemq_jobs", "acemq_idempotency WHERE token > 0 AND state <> 'REFUSED'")
ALL, NOTHING = (1, 1, 1, 1), (0, 0, 0, 0)


class Bank:
    """An `App` on a database, and the ways in which programs write their session dependency."""

    def __init__(self, place):
        self.place, self.sessions = place, async_sessionmaker(place.engine)
        self.app = App("memory://", database=place.engine, retry=RetryPolicy.none())
        self.app.declare(Topology().queue("debits"))
        self.outbox, self.jobs = self.app.outbox(relay=False), self.app.jobs(work=False)

        @self.jobs.task("notify")
        async def notify() -> None: ...

        self.notify = notify

    async def begins(self) -> AsyncIterator[AsyncSession]:
        async with self.sessions.begin() as session:
            yield session

    async def commits(self) -> AsyncIterator[AsyncSession]:
        async with self.sessions() as session:
            yield session
            await session.commit()

    async def only_closes(self) -> AsyncIterator[AsyncSession]:
        async with self.sessions() as session:
            yield session

    async def always_commits(self) -> AsyncIterator[AsyncSession]:
        async with self.sessions() as session:
            try:
                yield session
            finally:
                await session.commit()

    async def hides_errors(self) -> AsyncIterator[AsyncSession]:
        with suppress(Exception):
            async with self.sessions.begin() as session:
                yield session

    async def on_connection(self) -> AsyncIterator[AsyncSession]:
        async with self.place.engine.connect() as connection, AsyncSession(connection) as session:
            yield session

    async def deliver(self, function, payload=7, **options):
        return await adapt_handler(self.app.once(**options)(function), type(payload))(message(payload, id="m-1"))

    async def found(self):
        return tuple([(await self.place.execute(f"SELECT count(*) FROM {each}"))[0][0] for each in TABLES])


@pytest.fixture
async def bank(place):
    bank = Bank(place)
    await bank.app.create_tables()
    await place.execute("CREATE TABLE debit (n INTEGER)")
    yield bank
    await bank.jobs.close()


def deadlock():
    return DBAPIError("UPDATE", None, sqlite3.Error(1213))


async def outcome_of_one(mq, consumer):
    await mq.send("orders", 7)
    counters = consumer.counters
    await until(lambda: counters.acked + counters.in_progress + counters.dead_lettered)
    return "acked" if counters.acked else "in_progress" if counters.in_progress else "dead_lettered"
