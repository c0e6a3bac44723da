"""A step may leave no write and no lock in a session or connection of its task."""

import asyncio
import threading
from contextlib import nullcontext, suppress
from dataclasses import dataclass
from types import SimpleNamespace

import pytest
from sqlalchemy import JSON, ForeignKey, PickleType, create_engine, insert, make_url, select, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.ext.mutable import MutableDict
from sqlalchemy.orm import Mapped, Session, composite, mapped_column, relationship
from sqlalchemy.pool import StaticPool

from acemq import DbJobStore, Depends, with_savepoints
from acemq.jobs import JobContext, Jobs, current_job
from acemq.testing import override_dependencies
from tests.jobs.guards.entries import Base, Entry, fail_once, is_refused
from tests.jobs.program import AT_ONCE
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT_SECONDS, until, until_async


@pytest.fixture
def run(sim):
    """Run a handler whose session commits after it. Return the job and the entries."""
    engine = with_savepoints(
        create_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})
    )
    Base.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.execute(insert(Entry).values(cents=0))

    async def session():
        with Session(engine) as session:
            yield session
            session.commit()

    handles = []

    async def run(handler):
        @sim.jobs.task("t", retry=AT_ONCE)
        async def task(job: JobContext, session=Depends(session)):
            await handler(job, session, session.scalar(select(Entry)))

        handles.append(await task.enqueue())
        await sim.jobs.work("default")
        return await end()

    async def has_ended():
        await sim.advance(1)
        return (await handles[0].get()).state in ("dead", "succeeded")

    async def end():
        await until_async(has_ended)
        with engine.connect() as connection:
            return await handles[0].get(), sorted(connection.scalars(select(Entry.cents)))

    run.end = end
    yield run
    engine.dispose()


async def add(session, entry):
    session.add(Entry(cents=5))


async def flush(session, entry):
    session.add(Entry(cents=5))
    session.flush()


async def execute(session, entry):
    session.execute(insert(Entry).values(cents=5))


async def change(session, entry):
    entry.cents = 5


async def delete(session, entry):
    session.delete(entry)


async def in_executor(session, entry):
    await asyncio.get_running_loop().run_in_executor(None, session.execute, insert(Entry).values(cents=5))


each_write = pytest.mark.parametrize("write", [add, flush, execute, change])


async def read(session):
    session.scalar(select(Entry))


@pytest.mark.parametrize("write", [add, flush, execute, change, delete, in_executor])
@pytest.mark.parametrize("has_task_written", [False, True])
async def test_a_step_that_leaves_a_write_is_refused_even_if_its_task_catches_all(run, write, has_task_written):
    async def handler(job, session, entry):
        if has_task_written:
            entry.cents = 1
        with suppress(BaseException):
            await job.step("book", write, session, entry)

    job, entries = await run(handler)
    assert (is_refused(job, "book"), job.attempt, entries) == (True, 1, [0])
    assert job.last_error.endswith(
        "so a rollback could lose it; give the step a transaction of its own, outside of that one; then requeue the job"
    )


@pytest.mark.parametrize("way", ["thread", "lambda", "step_sync", "inner step that fails"])
async def test_a_refused_step_has_no_record_and_runs_again_after_a_requeue(sim, run, way):
    is_corrected = False

    def book(session):
        session.add(Entry(cents=5))
        if is_corrected:
            session.commit()

    async def book_async(session):
        book(session)

    async def fail(session):
        book(session)
        raise OSError("the bank has refused")

    async def outer(job, session):
        with suppress(OSError):
            await job.step("inner", fail, session)

    async def handler(job, session, entry):
        if way == "step_sync":
            await asyncio.to_thread(job.step_sync, "book", book, session)
        else:
            calls = {"thread": (book, session), "lambda": (lambda: book_async(session),)}
            await job.step("book", *calls.get(way, (outer, job, session)))

    job, entries = await run(handler)
    assert (is_refused(job, "book"), entries) == (True, [0])
    is_corrected = True
    await sim.jobs.dead.requeue(job.id, by="test")
    job, entries = await run.end()
    assert (job.state, entries) == ("succeeded", [0, 5])


async def test_a_thread_that_returns_after_a_timeout_is_not_recorded_with_its_open_write(sim, run):
    calls = []

    def book(job, session):
        calls.append(job.attempt)
        session.add(Entry(cents=5))
        may_end.wait(LIMIT_SECONDS)

    async def handler(job, session, entry):
        booking = asyncio.create_task(job.step("book", book, job, session))
        await until(lambda: calls)
        booking.cancel()
        asyncio.get_running_loop().call_soon(may_end.set)
        await asyncio.wait([booking])

    may_end = threading.Event()
    job, entries = await run(handler)
    assert (is_refused(job, "book"), entries, "book" in await sim.jobs.store.steps(job.id)) == (True, [0], False)


@each_write
async def test_a_step_may_commit_the_session_of_its_task(run, write):
    calls = []

    async def book(session, entry):
        calls.append(await write(session, entry))
        session.commit()
        await read(session)

    async def handler(job, session, entry):
        await job.step("book", book, session, entry)
        await job.step("ship", fail_once, job)

    job, entries = await run(handler)
    assert (job.state, entries[-1], len(calls)) == ("succeeded", 5, 1)


@each_write
@pytest.mark.parametrize("writer", ["handler", "flushing handler", "branch", "failed step"])
async def test_writes_that_a_retry_makes_again_are_no_reason_for_a_refusal(run, sim, write, writer):
    async def write_later(session, entry):
        await sim.sleep(1)
        await write(session, entry)

    async def write_and_fail(job, session, entry):
        await write(session, entry)
        await fail_once(job)
        session.commit()

    async def handler(job, session, entry):
        if writer == "handler":
            await write(session, entry)
            await job.step("mail", lambda each: None, (session, entry))
        elif writer == "flushing handler":
            await write(session, entry)
            session.flush()
            await job.step("read", read, session)
        elif writer == "branch":
            await asyncio.gather(job.step("mail", sim.sleep, 2), write_later(session, entry))
        else:
            await job.step("book", write_and_fail, job, session, entry)
        await fail_once(job)

    job, entries = await run(handler)
    assert (job.state, entries[-1]) == ("succeeded", 5)


@pytest.mark.parametrize(("write", "expected"), [(add, [0, 5]), (change, [5]), (delete, [])])
async def test_a_step_may_flush_the_changes_of_its_task_by_a_query(run, write, expected):
    async def handler(job, session, entry):
        await write(session, entry)
        await job.step("read", read, session)
        await fail_once(job)

    job, entries = await run(handler)
    assert (job.state, entries) == ("succeeded", expected)


@each_write
@pytest.mark.parametrize("is_same_flush", [True, False])
async def test_a_write_of_a_step_is_not_excused_by_a_flush_for_its_task(run, write, is_same_flush):
    async def book(session, entry):
        if not is_same_flush:
            await read(session)
        await write(session, entry)
        await read(session)

    async def handler(job, session, entry):
        entry.cents = 1
        await job.step("book", book, session, entry)

    job, entries = await run(handler)
    assert (is_refused(job, "book"), entries) == (True, [0])


class Payment(Base):
    __tablename__ = "payments_with_details"
    id: Mapped[int] = mapped_column(primary_key=True)
    details: Mapped[dict] = mapped_column(MutableDict.as_mutable(JSON))
    receipt: Mapped[SimpleNamespace | None] = mapped_column(PickleType)


@pytest.mark.parametrize(
    ("write", "receipt", "state"),
    [
        (lambda payment: payment.details.update(charge="ch_1"), None, "dead"),
        (lambda payment: payment.details["tries"].append("ch_1"), None, "dead"),
        (lambda payment: setattr(payment.receipt, "charge", "ch_1"), SimpleNamespace(), "dead"),
        (lambda payment: None, None, "succeeded"),
    ],
    ids=["entry", "nested", "opaque", "none"],
)
async def test_a_change_in_place_is_not_excused_by_a_flush_for_the_task(run, write, receipt, state):
    async def charge(session, payment):
        write(payment)
        session.flush()

    async def handler(job, session, entry):
        session.add(payment := Payment(details={"tries": []}))
        session.flush()
        payment.details["state"], payment.receipt = "paying", receipt
        await job.step("charge", charge, session, payment)

    job, _ = await run(handler)
    assert job.state == state
    assert state == "succeeded" or is_refused(job, "charge")


async def test_a_change_that_a_parallel_step_has_made_is_not_flushed_unnoticed(run, sim):
    async def book(session):
        await add(session, None)
        await sim.sleep(2)

    async def read_later(session):
        await sim.sleep(1)
        await read(session)

    async def handler(job, session, entry):
        await asyncio.gather(job.step("book", book, session), job.step("read", read_later, session))

    job, entries = await run(handler)
    assert (is_refused(job, "read"), entries) == (True, [0])


@pytest.mark.parametrize("given", ["session", "object"])
async def test_a_parallel_step_is_refused_for_a_change_of_what_it_was_given(run, sim, given):
    async def handler(job, session, entry):
        call = (add, session, None) if given == "session" else (change, None, entry)
        await asyncio.gather(job.step("mail", sim.sleep, 2), job.step("book", *call))

    job, entries = await run(handler)
    assert (is_refused(job, "book"), entries) == (True, [0])


@pytest.mark.parametrize("is_plain", [False, True])
async def test_a_parallel_step_is_refused_for_what_its_repository_has_added(jobs, tmp_path, is_plain):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'books.db'}")

    class Entries:
        def __init__(self, session):
            self.session = session

        def add_sync(self):
            self.session.add(Entry(cents=5))

        async def add(self):
            self.add_sync()
            await asyncio.sleep(0)

    async def entries():
        async with AsyncSession(engine) as session:
            yield Entries(session)

    @jobs.task("t")
    async def task(job: JobContext, entries=Depends(entries)):
        add = entries.add_sync if is_plain else entries.add
        await asyncio.gather(job.step("mail", asyncio.sleep, 0), job.step("book", add))

    async with jobs.work("default"):
        assert is_refused(await (await task.enqueue()).wait(LIMIT_SECONDS), "book")


async def test_a_parallel_step_is_not_refused_for_what_another_branch_changes_meanwhile(run, sim):
    async def charge(entry):
        await sim.sleep(3)

    async def handler(job, session, entry):
        async def price():
            await job.step("price", sim.sleep, 1)
            entry.cents = 5

        await asyncio.gather(price(), job.step("charge", charge, entry))

    job, entries = await run(handler)
    assert (job.state, entries) == ("succeeded", [5])


@pytest.mark.parametrize("write", [add, flush, execute, None])
async def test_a_session_that_the_task_has_opened_itself_counts_if_the_step_gets_it(jobs, write):
    engine = create_engine("sqlite://", poolclass=StaticPool)
    Base.metadata.create_all(engine)

    async def look(session, entry):
        session.scalar(select(Entry))

    @jobs.task("t")
    async def task(job: JobContext):
        with Session(engine) as session, session.begin():
            await job.step("book", write or look, session, None)

    async with jobs.work("default"):
        job = await (await task.enqueue()).wait(LIMIT_SECONDS)
    engine.dispose()
    assert is_refused(job, "book") if write else job.state == "succeeded"


@each_write
@pytest.mark.parametrize("then", ["rollback", "release", "later savepoint"])
async def test_only_the_rollback_of_its_savepoint_takes_a_write_back(run, write, then):
    async def try_out(session, entry):
        nested = session.begin_nested()
        await write(session, entry)
        if then == "later savepoint":
            nested = session.begin_nested()
            session.execute(insert(Entry).values(cents=7))
        nested.commit() if then == "release" else nested.rollback()

    async def handler(job, session, entry):
        await job.step("book", try_out, session, entry)

    job, entries = await run(handler)
    assert (is_refused(job, "book"), entries) == (then != "rollback", [0])


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("DELETE FROM entries WHERE cents = 99", True),
        ("WITH new AS (SELECT 5) INSERT INTO entries SELECT * FROM new", True),
        ("SELECT 'for update; delete it' AS \"lock \" -- lock nothing", False),
    ],
)
async def test_the_text_of_a_statement_decides_so_that_a_test_without_rows_shows_the_refusal(run, statement, expected):
    async def send(session):
        session.execute(text(statement))

    async def handler(job, session, entry):
        await job.step("send", send, session)

    job, _ = await run(handler)
    assert (is_refused(job, "send"), job.state == "succeeded") == (expected, not expected)


@dataclass
class Money:
    cents: int
    currency: str


class Invoice(Base):
    __tablename__ = "invoices"
    id: Mapped[int] = mapped_column(primary_key=True)
    total: Mapped[Money] = composite(mapped_column("cents"), mapped_column("currency"))
    lines: Mapped[list[Line]] = relationship(back_populates="invoice")


class Line(Base):
    __tablename__ = "invoice_lines"
    id: Mapped[int] = mapped_column(primary_key=True)
    invoice_id = mapped_column(ForeignKey("invoices.id"))
    invoice: Mapped[Invoice] = relationship(back_populates="lines")


async def test_a_step_that_loads_a_collection_has_not_changed_it(run):
    async def count(invoice) -> int:
        return len(invoice.lines)

    async def handler(job, session, entry):
        earlier = [Line() for _ in range(8)]
        session.add(invoice := Invoice(total=Money(5, "EUR"), lines=earlier))
        session.flush()
        session.expire(invoice, ["lines"])
        session.autoflush = False
        for line in reversed(earlier):
            line.invoice = None
        session.add_all(Line(invoice=invoice) for _ in range(5))
        assert await job.step("count", count, invoice) == 5
        await fail_once(job)

    job, _ = await run(handler)
    assert job.state == "succeeded"


@pytest.mark.parametrize("commits", ["session", "savepoint", "nothing"])
@pytest.mark.parametrize("mode", full_after(1, ["create_savepoint", "conditional_savepoint"]))
@pytest.mark.parametrize("closes", full_after(1, [True, False]))
async def test_a_step_may_commit_into_the_transaction_of_a_test(sim, commits, closes, mode):
    async def session():
        with joined if closes else nullcontext():
            yield joined

    async def book(session):
        await flush(session, None)
        if commits == "session":
            session.commit()
        elif commits == "savepoint":
            session.begin_nested().commit()
        session.scalar(select(Entry))

    @sim.jobs.task("t", retry=AT_ONCE)
    async def task(job: JobContext, session=Depends(session)):
        await job.step("book", book, session)
        await fail_once(job)

    engine = with_savepoints(create_engine("sqlite://"))
    with engine.begin() as connection:
        Base.metadata.create_all(connection)
        joined = Session(connection, join_transaction_mode=mode)
        handle = await task.enqueue()
        await sim.jobs.work("default")
        await sim.advance(90)
        joined.close()
        entries = list(connection.scalars(select(Entry.cents)))
    engine.dispose()
    job = await handle.get()
    assert job.state == "succeeded" if commits == "session" else is_refused(job, "book")
    assert entries == ([5] if commits == "session" or mode == "conditional_savepoint" else [])


@pytest.mark.parametrize(("is_overridden", "expected"), [(False, "dead"), (True, "succeeded")])
async def test_an_open_outer_transaction_counts_only_in_a_test(tmp_path, is_overridden, expected):
    async def session():
        with Session(connection) as joined:
            yield joined

    async def book(session):
        await flush(session, None)
        session.commit()

    async def has_ended():
        return (await handle.get()).state in ("dead", "succeeded")

    engine, of_jobs = create_engine("sqlite://"), create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/jobs.db")
    jobs = Jobs(DbJobStore(of_jobs, create_schema=True))

    @jobs.task("t", retry=AT_ONCE)
    async def task(job: JobContext, session=Depends(session)):
        await job.step("book", book, session)
        await fail_once(job)

    with engine.begin() as connection, override_dependencies({session: session} if is_overridden else {}):
        Base.metadata.create_all(connection)
        async with jobs, jobs.work("default"):
            handle = await task.enqueue()
            await until_async(has_ended)
            job = await handle.get()
    engine.dispose()
    await of_jobs.dispose()
    assert job.state == expected


async def test_a_composite_that_the_task_has_added_is_no_change_of_a_step(run):
    async def total(invoice) -> int:
        return invoice.total.cents

    async def handler(job, session, entry):
        session.add(invoice := Invoice(total=Money(5, "EUR")))
        await job.step("total", total, invoice)

    job, _ = await run(handler)
    assert job.state == "succeeded"


async def test_a_step_is_refused_among_many_changes_of_its_task(run):
    async def handler(job, session, entry):
        session.add_all(Entry(cents=cents) for cents in range(100, 200))
        await job.step("book", add, session, entry)

    job, _ = await run(handler)
    assert is_refused(job, "book")


@pytest.mark.parametrize("kind", ["repository", "connection", "autocommit"])
async def test_a_write_counts_in_any_dependency_unless_it_commits_by_itself(sim, kind):
    engine = create_engine("sqlite://", **({"isolation_level": "AUTOCOMMIT"} if kind == "autocommit" else {}))
    Base.metadata.create_all(engine)

    def service():
        with Session(engine) if kind == "repository" else engine.connect() as database:
            yield SimpleNamespace(entries=SimpleNamespace(database=database))

    async def book(service):
        await execute(service.entries.database, None)

    @sim.jobs.task("t")
    async def task(service=Depends(service)):
        await current_job().step("book", book, service)

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(1)
    engine.dispose()
    job = await handle.get()
    assert job.state == "succeeded" if kind == "autocommit" else is_refused(job, "book")


@pytest.mark.parametrize(
    ("server", "driver"),
    full_after(
        1,
        [
            *(("postgres_url", f"postgresql+{each}") for each in ("psycopg", "psycopg2")),
            ("mariadb_url", "mysql+pymysql"),
        ],
    ),
)
@pytest.mark.parametrize("locker", ["step", "task"])
async def test_a_lock_of_the_step_is_refused_and_one_of_its_task_is_not(sim, request, server, driver, locker):
    engine = create_engine(make_url(request.getfixturevalue(server)).set(drivername=driver))
    Entry.__table__.create(engine)

    async def session():
        with Session(engine) as session:
            yield session

    async def lock(session):
        session.scalar(select(Entry).with_for_update())

    @sim.jobs.task("t")
    async def task(job: JobContext, session=Depends(session)):
        if locker == "task":
            await lock(session)
        await job.step("pick", lock if locker == "step" else read, session)

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(1)
    engine.dispose()
    job = await handle.get()
    assert is_refused(job, "pick") if locker == "step" else job.state == "succeeded"
