"""Jobs that web requests enqueue in their own transactions."""

import asyncio
import signal
import subprocess
import sys

import httpx
import pytest
import sqlalchemy as sa
from fastapi import FastAPI
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

from tests.crash.process import ROOT
from tests.jobs.cluster import on
from tests.jobs.databases import DATABASES, sync_engine
from tests.jobs.program import times

COMMITS, ROLLS_BACK, FAILS = range(3)


class Base(DeclarativeBase): ...


class Order(Base):
    __tablename__ = "orders"
    number: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    item: Mapped[str] = mapped_column(sa.String(10))


def place(session, number):
    session.add(Order(number=number, item=None if number % 3 == FAILS else "tea"))
    session.flush()
    (session.rollback if number % 3 == ROLLS_BACK else session.commit)()


@pytest.mark.full
@on(*DATABASES)
async def test_only_committed_requests_have_jobs_and_each_finds_its_row(cluster):
    """JC-41"""
    engine, web, found = sync_engine(cluster.url), FastAPI(), []
    cluster.callback(engine.dispose)
    Base.metadata.create_all(engine)

    @cluster.jobs.task("ship")
    async def ship(number: int):
        found.extend(await cluster.sql(f"SELECT number FROM orders WHERE number = {number}"))

    @web.post("/{number}")
    async def order(number: int):
        async with AsyncSession(cluster.tasks.engine) as session:
            await ship.enqueue_in(session, number)
            await session.run_sync(place, number)

    def view(environ, respond):
        with Session(engine) as session:
            ship.enqueue_in_sync(session, number := int(environ["PATH_INFO"][1:]))
            try:
                place(session, number)
                respond("200 OK", [])
            except sa.exc.DBAPIError:
                respond("500 Internal Server Error", [])
        return []

    plain = httpx.Client(transport=httpx.WSGITransport(view))
    client = httpx.AsyncClient(transport=httpx.ASGITransport(web, raise_app_exceptions=False))
    async with (
        client,
        cluster.jobs.work("default", **times(poll=0.02)),
        cluster.jobs.work("default", **times(poll=0.02)),
    ):
        for number in range(300):
            url = f"http://test/{number}"
            response = await (client.post(url) if number % 2 else asyncio.to_thread(plain.post, url))
            assert response.is_error == (number % 3 == FAILS)
        assert await cluster.worked_off() == {("succeeded", 1): 100}
    assert sorted(found) == sorted(await cluster.sql("SELECT number FROM orders")) == [(n,) for n in range(0, 300, 3)]


KILLED = """
import os, sys
from acemq import DbJobStore
from acemq.jobs import Jobs
from tests.jobs.databases import sync_engine

_, url, when = sys.argv
(connection := sync_engine(url).connect()).begin()
handle = Jobs(DbJobStore(url)).task("ship")(lambda: None).enqueue_in_sync(connection)
connection.exec_driver_sql("INSERT INTO payments VALUES (?)", (handle.id,))
if when == "after":
    connection.commit()
os.kill(os.getpid(), 9)
"""


@pytest.mark.full
@on("sqlite")
async def test_a_process_that_is_killed_around_its_commit_leaves_row_and_job_or_neither(cluster):
    """JC-09"""
    for rows, when in enumerate(("before", "after")):
        ended = await asyncio.to_thread(subprocess.run, [sys.executable, "-c", KILLED, cluster.url, when], cwd=ROOT)
        paid = await cluster.sql("SELECT job FROM payments")
        assert (ended.returncode, len(paid), await cluster.sql("SELECT id FROM acemq_jobs")) == (
            -signal.SIGKILL,
            rows,
            paid,
        )
