"""The same workflows with `async` functions, plain functions, or Django.

Each function under `once` writes a row, a message and a child with a random argument. It calls `reach` at the moments
"begin", "inside", "before commit" and "after commit".
"""

import asyncio
import os
import sys
import uuid
from contextlib import contextmanager
from pathlib import Path

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

from acemq import App, Depends, FatalError, RetryPolicy, Saga
from acemq.jobs import BlockingJobs, JobContext, current_job
from tests.jobs.databases import async_engine, sync_engine

LABELS = ["first", "second", "side 1", "side 2", "retried", "task", "debit", "debit/undo"]
AT_ONCE = RetryPolicy.fixed(99, 0)


def current_label():
    try:
        return current_job().step_key.partition("/")[2]
    except LookupError:
        return current_job().task


class Bank:
    def __init__(self, url, kind, reach):
        self._url, self._reach = url, reach
        self.book, self.undo = getattr(self, f"_with_{kind}")()
        self.outbox, self.jobs = self.app.outbox(relay=False), self.app.jobs()
        self.receipt = self.jobs.task("receipt", queue="receipts")(receipt)

        def task(name, function):
            return self.jobs.task(name, retry=AT_ONCE, retry_after_crash=True)(function)

        saga = Saga("transfer", str).step("debit", self.book).undo(self.undo).step("refused", self.book)
        self.tasks = {
            "sequence": task("sequence", self._sequence if kind == "async" else self._plain_sequence),
            "gather": task("gather", self._gather),
            "task": task("task", self.book),
            "saga": self.jobs.saga(saga, retry=AT_ONCE),
        }

    async def _sequence(self, job: JobContext, subject: str) -> None:
        for name in ("first", "second", "retried"):
            assert await job.step(name, self.book, subject, retry=AT_ONCE) == name

    def _plain_sequence(self, job: JobContext, subject: str) -> None:
        for name in ("first", "second", "retried"):
            assert job.step_sync(name, self.book, subject, retry=AT_ONCE) == name

    async def _gather(self, job: JobContext, subject: str) -> None:
        await asyncio.gather(job.step("side 1", self.book, subject), job.step("side 2", self.book, subject))

    def _result(self):
        label = current_label()
        if label == "refused":
            raise FatalError("the account is closed")
        if label == "retried" and self._reach("failure"):
            raise ConnectionError("the first attempt fails after its writes")
        return label

    def _write(self, session):
        session.execute(sa.text("INSERT INTO entries VALUES (:label)"), {"label": current_label()})
        self._reach("inside")

    @contextmanager
    def _around_commit(self):
        self._reach("before commit")
        yield
        self._reach("after commit")

    def _with_async(self):
        self.app = App("memory://", database=(engine := async_engine(self._url)))

        async def get_session():
            self._reach("begin")
            async with AsyncSession(engine) as session:
                yield session
                with self._around_commit():
                    await session.commit()

        self.session = Depends(get_session)

        @self.app.once()
        async def book(subject: str, session: AsyncSession = Depends(get_session)) -> str:
            await session.run_sync(self._write)
            await self.outbox.bind(session).send("booked", current_label())
            await self.receipt.enqueue(current_label(), uuid.uuid4().hex)
            return self._result()

        @self.app.once()
        async def undo(subject: str, result: str, session: AsyncSession = Depends(get_session)) -> None:
            await book(subject, session)

        return book, undo

    def _with_plain(self):
        self.app = App("memory://", database=(engine := sync_engine(self._url)))

        def get_session():
            self._reach("begin")
            with Session(engine) as session:
                yield session
                with self._around_commit():
                    session.commit()

        @self.app.once()
        def book(subject: str, session: Session = Depends(get_session)) -> str:
            self._write(session)
            self.outbox.bind_sync(session).send("booked", current_label())
            BlockingJobs(self.jobs).enqueue(self.receipt, current_label(), uuid.uuid4().hex)
            return self._result()

        @self.app.once()
        def undo(subject: str, result: str, session: Session = Depends(get_session)) -> None:
            book(subject, session)

        return book, undo

    def _with_django(self):
        import django
        from django.db import connection
        from django.db.backends.base.base import BaseDatabaseWrapper

        from acemq.contrib.django import enqueue

        sys.path.append(str(Path(__file__).parents[2] / "contrib" / "django_site"))
        os.environ.update(DJANGO_SETTINGS_MODULE="depot.settings", DEPOT_URL=self._url)
        django.setup()
        self.app = App("memory://", database=connection)
        set_autocommit = BaseDatabaseWrapper.set_autocommit

        def begin(database, autocommit, **options):
            if not autocommit:
                self._reach("begin")
            set_autocommit(database, autocommit, **options)

        BaseDatabaseWrapper.set_autocommit = begin
        BaseDatabaseWrapper.commit = self._around_commit()(BaseDatabaseWrapper.commit)

        @self.app.once()
        def book(subject: str) -> str:
            with connection.cursor() as cursor:
                cursor.execute("INSERT INTO entries VALUES (%s)", [current_label()])
            self._reach("inside")
            self.outbox.bind_sync(connection).send("booked", current_label())
            enqueue(self.receipt, current_label(), uuid.uuid4().hex)
            return self._result()

        @self.app.once()
        def undo(subject: str, result: str) -> None:
            book(subject)

        return book, undo


def receipt(label: str, token: str) -> None: ...
