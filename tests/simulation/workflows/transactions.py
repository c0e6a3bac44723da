"""Gives the steps of a drawn workflow `once`, and lets their runs die or lose the answer at the commit."""

from collections import Counter

from sqlalchemy import NullPool, text
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import Depends
from acemq.jobs import current_job
from acemq.jobs.tasks.context import run_of
from tests.jobs.databases import async_engine, execute

EVENTS = ("nothing", "kill before", "kill after", "lost answer")


class Transactions:
    def __init__(self, world, url, random):
        self._world, self._url, self._random = world, url, random
        self._engine = async_engine(url, poolclass=NullPool)
        self.called = set()
        execute(url, "CREATE TABLE entries (label VARCHAR(100))")

    async def _session(self):
        event = self._random.choice(EVENTS)
        async with AsyncSession(self._engine) as session:
            yield session
            await (session.rollback() if event == "kill before" else session.commit())
        if event == "lost answer":
            raise ConnectionResetError
        if event != "nothing":
            run = run_of(current_job())
            await self._world.link.kill(run.job.job)
            raise run.lease_lost_error()

    def around(self, act):
        @self._world.jobs.task("receipt", queue="receipts")
        async def receipt(token: float) -> None: ...

        @self._world.jobs.once()
        async def step(name: str, seen: int, session: AsyncSession = Depends(self._session)) -> None:
            self.called.add(name)
            await session.execute(text("INSERT INTO entries VALUES (:name)"), {"name": name})
            await receipt.enqueue(self._random.random())
            await act(name, seen)

        return step

    def check(self):
        """Each step has one row and one child.

        results.md: "commit together with its record, or not at all"
        """
        assert Counter(execute(self._url, "SELECT label FROM entries")) == Counter(self.called)
        receipts = [f"SELECT id FROM {table} WHERE task = 'receipt'" for table in ("acemq_jobs", "acemq_jobs_done")]
        assert len(execute(self._url, " UNION ".join(receipts))) == len(self.called) > 0


RULES = {"once": Transactions.check}
