"""A worker on psycopg behind PgBouncer, whose process tests kill: `python -m tests.jobs.pooled_program PLAN`."""

import asyncio
import logging
import sys
import threading
from datetime import timedelta

import msgspec
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine

from acemq import App, DbJobStore, Depends, RetryPolicy
from acemq.jobs import Jobs, current_job
from tests.crash.recording import Recorder
from tests.crash.worker import end_with_stdin
from tests.jobs.databases import UNPREPARED
from tests.jobs.program import Plan, times

ATTEMPTS = RetryPolicy.fixed(1_000, timedelta(seconds=0.5))


class Till:
    """`order` does nothing. `pay` writes a payment under `once`, and enqueues its `receipt` in that transaction."""

    def __init__(self, url, recorder):
        self.engine = create_async_engine(url, connect_args=UNPREPARED)
        self.jobs = Jobs(DbJobStore(self.engine, listen=False), retry=ATTEMPTS)
        app, sessions = App("memory://", database=self.engine), async_sessionmaker(self.engine)

        async def get_session():
            async with sessions.begin() as session:
                yield session

        @self.jobs.task("order", retry_after_crash=True)
        async def order(number: int) -> None:
            recorder.note("began", current_job().id)

        @self.jobs.task("receipt", retry_after_crash=True)
        async def receipt(number: int) -> None: ...

        @self.jobs.task("pay", retry_after_crash=True, keep_result=timedelta(hours=1))
        @app.once()
        async def pay(number: int, session: AsyncSession = Depends(get_session)) -> int:
            recorder.note("began", current_job().id)
            await session.execute(sa.text("INSERT INTO payments VALUES (:id)"), {"id": current_job().id})
            await receipt.enqueue_in(session, number)
            return number

        self.order, self.pay = order, pay


async def work(plan):
    recorder = Recorder(plan.record)
    async with Till(plan.url, recorder).jobs as jobs:
        async with jobs.work("default", concurrency=plan.concurrency, **times(**plan.times)):
            recorder.note("ready")
            await asyncio.Event().wait()


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(process)d %(levelname)s %(message)s")
    threading.Thread(target=end_with_stdin, daemon=True).start()
    asyncio.run(work(msgspec.json.decode(sys.argv[1], type=Plan)))
