"""A statement that would send, or change a job, raises if it lacks its `await`."""

import asyncio
import inspect

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session

from acemq import AceMQ, App, ConfigurationError, Publisher, PulledMessage, Saga, Topology, UnitOfWork
from acemq.app.bus import AppBus
from acemq.app.patterns import AppOrdered, AppPipeline
from acemq.app.streams import AppStream
from acemq.jobs import JobContext, Jobs
from acemq.jobs.admin.dead_jobs import DeadJobs
from acemq.jobs.admin.queues import Breakers, Queues
from acemq.jobs.admin.schedules import Schedules
from acemq.patterns.bus.bus import Bus
from acemq.patterns.ordered.queue import OrderedQueue
from acemq.patterns.outbox.outbox import BoundOutbox
from acemq.patterns.pipeline.running import RunningPipeline
from acemq.patterns.scheduler import Scheduler
from acemq.patterns.streams.stream import Stream

UNCHECKED = {
    AceMQ: "close declare delete depth exists health plan pull pull_many purge stats unbind",
    AppBus: "",
    AppOrdered: "declared",
    AppPipeline: "declared",
    AppStream: "",
    BoundOutbox: "",
    Breakers: "all",
    Bus: "",
    DeadJobs: "faults get page steps_after",
    JobContext: "",
    Jobs: "close get health run",
    OrderedQueue: "depths skip",
    Publisher: "",
    PulledMessage: "fetch",
    Queues: "all groups",
    RunningPipeline: "close depths open_steps resume",
    Saga: "",
    Scheduler: "close",
    Schedules: "all get occurrences",
    Stream: "",
    UnitOfWork: "",
}
"""The coroutine functions that lose no work without `await`. A new one must be checked, or be added here."""


def is_refused(kind, name):
    parameters = list(inspect.signature(getattr(kind, name)).parameters.values())
    needed = [each for each in parameters if each.default is each.empty]
    args = [None for each in needed if each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD)]
    kwargs = {each.name: None for each in needed if each.kind is each.KEYWORD_ONLY}
    try:
        exec(f"kind.{name}(*args, **kwargs)", {"kind": kind, "args": args, "kwargs": kwargs})
    except ConfigurationError as error:
        return f"{name}() was not awaited" in str(error)
    return False


@pytest.mark.parametrize("kind", UNCHECKED, ids=lambda kind: kind.__name__)
def test_each_call_that_sends_or_changes_a_job_is_refused_without_await(kind):
    names = {name for name, _ in inspect.getmembers(kind, inspect.iscoroutinefunction) if not name.startswith("_")}
    checked = sorted(names.difference(UNCHECKED[kind].split()))
    assert checked
    assert [name for name in checked if not is_refused(kind, name)] == []


def test_a_publisher_names_the_blocking_connection():
    with pytest.raises(ConfigurationError, match=r"acemq\.blocking"):
        Publisher.publish(None, "amy")


def test_a_run_of_the_app_without_await_names_asyncio_run():
    app = App("memory://")
    with pytest.raises(ConfigurationError, match=r"run\(\) was not awaited.*asyncio\.run\(app\.run\(\)\)"):
        app.run()


class Bank:
    def __init__(self, path):
        self.plain_engine = sa.create_engine(f"sqlite:///{path}")
        self.engine = create_async_engine(f"sqlite+aiosqlite:///{path}")
        self.sessions = async_sessionmaker(self.engine)
        self.app = App("memory://", name="bank", database=self.engine)
        self.app.declare(Topology().queue("ledger"))
        self.outbox = self.app.outbox()

    def count(self, table):
        with self.plain_engine.connect() as connection:
            return connection.scalar(sa.text(f"SELECT count(*) FROM {table}"))


@pytest.fixture
async def bank(tmp_path):
    bank = Bank(tmp_path / "bank.db")
    await bank.app.create_tables()
    with bank.plain_engine.begin() as connection:
        connection.execute(sa.text("CREATE TABLE transfers (cents INTEGER)"))
    yield bank
    await bank.engine.dispose()
    bank.plain_engine.dispose()


async def test_a_send_of_the_outbox_without_await_rolls_the_transaction_back(bank):
    transfer = sa.text("INSERT INTO transfers VALUES (500)")

    def view():
        with Session(bank.plain_engine) as session, session.begin():
            session.execute(transfer)
            bank.outbox.bind(session).send("ledger", 500)

    async def route():
        async with bank.sessions.begin() as session:
            await session.execute(transfer)
            bank.outbox.bind(session).send("ledger", 500)

    for call in (lambda: asyncio.to_thread(view), route):
        with pytest.raises(ConfigurationError, match=r"send\(\) was not awaited.*`await`.*bind_sync"):
            await call()
    assert (bank.count("transfers"), bank.count("acemq_outbox")) == (0, 0)


async def test_a_send_of_the_outbox_that_is_awaited_elsewhere_stores_its_message(bank):
    async with bank.sessions.begin() as session:

        def announce(cents):
            return bank.outbox.bind(session).send("ledger", cents)

        await announce(1)
        for later in [bank.outbox.bind(session).send("ledger", 2)]:
            await later
        await asyncio.wait_for(bank.outbox.bind(session).send("ledger", 3), 60)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(bank.outbox.bind(session).send("ledger", 4))
    assert bank.count("acemq_outbox") == 4
