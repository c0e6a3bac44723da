"""An `App` with a database, for the tests of `once` along a message's way."""

from contextlib import asynccontextmanager
from typing import Annotated

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import App, Depends, RetryPolicy
from acemq.testing import MessageHarness
from tests.jobs.databases import DATABASES, async_engine, execute, new_database
from tests.support.tiers import full_after

NOTE = text("INSERT INTO notes VALUES (:what)")
on_all = pytest.mark.parametrize("shop", full_after(1, ["sqlite", *DATABASES[1:]]), indirect=True)


class Shop:
    def __init__(self, url):
        self.url, self.engine = url, async_engine(url)
        self.failing_commits = 0
        self.Session = Annotated[AsyncSession, Depends(self._get_session)]
        execute(url, "CREATE TABLE notes (what VARCHAR(40))")

    async def _get_session(self):
        async with AsyncSession(self.engine) as session, session.begin():
            yield session
            if self.failing_commits:
                self.failing_commits -= 1
                raise RuntimeError("the commit fails")

    def app(self, **options):
        return App(**{"database": self.engine, "retry": RetryPolicy.fixed(2, 1), **options})

    def notes(self):
        return sorted(execute(self.url, "SELECT what FROM notes"))


@pytest.fixture
async def shop(request):
    yield (made := Shop(new_database(request, getattr(request, "param", "sqlite"))))
    await made.engine.dispose()


@asynccontextmanager
async def running(app, outbox=None, **options):
    await app.create_tables()
    async with MessageHarness(app, outbox=[outbox.store] if outbox else [], **options) as h:
        yield h


async def note(session, what):
    await session.execute(NOTE, {"what": str(what)})
