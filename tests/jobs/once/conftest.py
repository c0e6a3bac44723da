"""An `App` with jobs, an outbox and a table, for `async` or plain functions."""

from collections.abc import AsyncIterator, Iterator
from functools import partial

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker
from sqlalchemy.orm import Session, sessionmaker

from acemq import App, Depends, RetryPolicy, Topology
from tests.jobs.databases import DATABASES, async_engine, execute, new_database, sync_engine
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT

on_each_database = pytest.mark.parametrize("url", full_after(1, DATABASES), indirect=True)
of_each_kind = pytest.mark.parametrize("kind", ["async", "plain"])


def entry(label):
    return sa.text("INSERT INTO entries VALUES (:label)").bindparams(label=label)


class Shop:
    def __init__(self, url):
        self.url = url
        self.engine, self.plain_engine = async_engine(url), sync_engine(url)
        self.app = App("memory://", database=self.engine)
        self.app.declare(Topology().queue("booked"))
        self.outbox = self.app.outbox(relay=False)
        self.jobs = self.app.jobs(retry=RetryPolicy.fixed(3, 0))
        self.sessions = async_sessionmaker(self.engine)
        self.session, self.plain_session = Depends(self.get_session), Depends(self.get_plain_session)
        self.calls = []

    async def get_session(self) -> AsyncIterator[AsyncSession]:
        async with self.sessions.begin() as session:
            yield session

    def get_plain_session(self) -> Iterator[Session]:
        with sessionmaker(self.plain_engine).begin() as session:
            yield session

    def booking(self, kind, then=lambda session: None):
        """Return a function under `once` that writes its label, and then makes a call with its synchronous session."""

        def write(label, session):
            self.calls.append(label)
            session.execute(entry(label))
            return then(session) or label.upper()

        async def book(label: str, session: AsyncSession = self.session) -> str:
            return await session.run_sync(partial(write, label))

        def book_plain(label: str, session: Session = self.plain_session) -> str:
            return write(label, session)

        return self.app.once()(book if kind == "async" else book_plain)

    async def run(self, task, *arguments):
        """Return the record of a new job, once a worker has ended it."""
        self.handle = await task.enqueue(*arguments)
        async with self.jobs.work("default", poll=0.05):
            return await self.handle.wait(LIMIT)

    def entries(self):
        return sorted(execute(self.url, "SELECT label FROM entries"))

    def count(self, rows):
        return execute(self.url, f"SELECT count(*) FROM {rows}")[0]


@pytest.fixture
def url(request):
    return new_database(request, getattr(request, "param", "sqlite"))


@pytest.fixture
async def shop(url):
    execute(url, "CREATE TABLE entries (label VARCHAR(50))")
    shop = Shop(url)
    await shop.app.create_tables()
    async with shop.jobs:
        yield shop
    await shop.engine.dispose()
    shop.plain_engine.dispose()
