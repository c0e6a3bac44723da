"""A process is killed at each step of a handler with `once`, whose dependency writes, sends and enqueues."""

import asyncio
import signal
import sys

import pytest

from tests.stores.places import place_at, url_for
from tests.support.tiers import in_ci

PROGRAM = """
import asyncio, os, signal, sys
from typing import Annotated
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from acemq import App, Depends, Topology

_, url, dies = sys.argv
engine = create_async_engine(url)
app = App("memory://", database=engine)
app.declare(Topology().queue("debits"))
outbox, jobs = app.outbox(relay=False), app.jobs(work=False)

def passing(step):
    if step == dies:
        os.kill(os.getpid(), signal.SIGKILL)

async def get_session():
    async with async_sessionmaker(engine).begin() as session:
        yield session
    passing("after the commit")

async def get_accounts(session: Annotated[AsyncSession, Depends(get_session)]):
    passing("claim")
    await session.execute(text("INSERT INTO debit VALUES (1)"))
    passing("write")
    await outbox.bind(session).send("receipts", 1, key="ada")
    passing("send")
    yield
    await notify.enqueue_in(session)
    passing("enqueue")
    event.listen((await session.connection()).sync_connection, "commit", lambda _: passing("commit"))

@jobs.task("notify")
async def notify() -> None: ...

@app.consume("debits", int)
@app.once()
async def book(cents: int, accounts=Depends(get_accounts)):
    passing("handler")

async def main():
    await app.create_tables()
    async with app.lifespan():
        await app.mq.send("debits", 1, message_id="m-1")
        while (depth := await app.mq.depth("debits")).ready or depth.held or depth.delayed:
            await asyncio.sleep(0.01)

asyncio.run(main())
"""
TABLES = ("debit", "acemq_outbox", "acemq_jobs", "acemq_idempotency WHERE token > 0")


@pytest.mark.full
@pytest.mark.timeout(240)
@pytest.mark.parametrize("kind", ["sqlite", *in_ci("postgresql"), "mariadb"])
async def test_a_kill_at_each_step_leaves_all_or_nothing(kind, request, tmp_path):
    url = url_for(kind, request, tmp_path)
    async with place_at(kind, url) as place:

        async def run(dies):
            process = await asyncio.create_subprocess_exec(sys.executable, "-c", PROGRAM, url, dies)
            code = await process.wait()
            return code, {(await place.execute(f"SELECT count(*) FROM {each}"))[0][0] for each in TABLES}

        await place.execute("CREATE TABLE debit (n INTEGER)")
        for step in ("claim", "write", "send", "handler", "enqueue", "commit"):
            assert await run(step) == (-signal.SIGKILL, {0}), step
        assert await run("after the commit") == (-signal.SIGKILL, {1})
        assert await run("claim") == (0, {1})
