"""Steps that leave their writes uncommitted in a session of the handler."""

import asyncio
from contextlib import nullcontext
from contextvars import Context, copy_context
from dataclasses import dataclass

import pytest
from sqlalchemy import ForeignKey, create_engine, event, insert, make_url, select, text
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Mapped, Session, composite, mapped_column, relationship

from acemq import DbJobStore, Depends, with_savepoints
from acemq.jobs import JobContext, Jobs
from acemq.testing import override_dependencies
from tests.jobs.guards.entries import Base, Entry, fail_once
from tests.jobs.program import AT_ONCE
from tests.waiting import until_async


@pytest.fixture(autouse=True)
def no_earlier_warning(monkeypatch):
    monkeypatch.setattr("acemq.jobs.worker.guards.open_writes._WARNED", set())


@pytest.fixture
def run(sim, caplog):
    """Run a handler whose session commits after it. Return the job, the entries and the number of warnings."""
    engine = create_engine("sqlite://")
    Base.metadata.create_all(engine)
    with engine.begin() as connection:
        connection.execute(text("PRAGMA foreign_keys = ON"))
        connection.execute(text("CREATE TABLE notes (cents REFERENCES entries DEFERRABLE INITIALLY DEFERRED)"))
        connection.execute(insert(Entry).values(cents=0))

    async def session():
        with Session(engine) as session:
            yield session
            session.commit()

    async def run(handler):
        @sim.jobs.task("t", retry=AT_ONCE)
        async def task(job: JobContext, session=Depends(session)):
            await handler(job, session, session.scalar(select(Entry)))

        handle = await task.enqueue()
        await sim.jobs.work("default")
        await sim.advance(90)
        with engine.connect() as connection:
            entries = sorted(connection.scalars(select(Entry.cents)))
        return await handle.get(), entries, caplog.text.count("uncommitted changes")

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


each_write = pytest.mark.parametrize("write", [add, flush, execute, change])


@each_write
@pytest.mark.parametrize("then", ["nothing", "savepoint", "other commit"])
@pytest.mark.short(3)
async def test_no_retry_succeeds_without_the_writes_of_a_recorded_step(run, write, then):
    async def handler(job, session, entry):
        entry.cents = 1
        await job.step("book", write, session, entry)
        if then == "savepoint":
            session.begin_nested().commit()
        elif then == "other commit":
            session.rollback()
            session.commit()
        await job.step("ship", fail_once, job)

    job, entries, warnings = await run(handler)
    assert (job.state, job.reason, entries, warnings) == ("dead", "fatal", [0], 1)
    assert "step 'book' is recorded, but its writes were not committed" in job.last_error


@each_write
@pytest.mark.parametrize("committer", ["step", "handler", "wait"])
@pytest.mark.short(3)
async def test_a_job_is_retried_if_the_writes_were_committed_in_time(run, write, committer):
    async def book(session, entry):
        await write(session, entry)
        if committer == "step":
            session.commit()

    async def handler(job, session, entry):
        await job.step("book", book, session, entry)
        if committer == "handler":
            session.commit()
        elif committer == "wait":
            await job.sleep("pause", 60)
        await job.step("ship", fail_once, job)

    job, entries, warnings = await run(handler)
    assert (job.state, entries[-1], warnings) == ("succeeded", 5, committer != "step")


@each_write
@pytest.mark.parametrize("writer", ["handler", "branch", "failed step"])
@pytest.mark.short(3)
async def test_writes_that_a_retry_makes_again_are_not_lost(run, sim, write, writer):
    async def read(session):
        session.scalar(select(Entry))

    async def mail(entry):
        await sim.sleep(2)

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
            await job.step("read", read, session)
        elif writer == "branch":
            await asyncio.gather(job.step("mail", mail, entry), write_later(session, entry))
        else:
            await job.step("book", write_and_fail, job, session, entry)
        await fail_once(job)

    job, entries, warnings = await run(handler)
    assert (job.state, entries[-1], warnings) == ("succeeded", 5, 0)


@each_write
async def test_a_failed_commit_has_not_kept_the_writes(run, write):
    async def handler(job, session, entry):
        await job.step("book", write, session, entry)
        if job.attempt == 1:
            session.execute(text("INSERT INTO notes VALUES (99)"))

    job, _, _ = await run(handler)
    assert (job.state, "FOREIGN KEY" in job.last_error, "step 'book'" in job.last_error) == ("dead", True, True)


@each_write
@pytest.mark.parametrize(
    ("savepoint", "expected"), [("around", ("dead", 0)), ("within", ("succeeded", 0)), ("after", ("succeeded", 5))]
)
@pytest.mark.short(3)
async def test_a_savepoint_takes_back_only_its_own_writes(run, write, savepoint, expected):
    async def try_out(session, entry):
        nested = session.begin_nested()
        await write(session, entry)
        nested.rollback()

    async def handler(job, session, entry):
        if savepoint == "within":
            await job.step("book", try_out, session, entry)
        else:
            nested = session.begin_nested() if savepoint == "around" else None
            await job.step("book", write, session, entry)
            nested = nested or session.begin_nested()
            session.scalar(select(Entry))
            nested.rollback()
            session.commit()
        await fail_once(job)

    job, entries, _ = await run(handler)
    assert (job.state, entries[-1]) == expected


@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM entries WHERE cents = 99",
        "DELETE FROM entries WHERE cents = 99 RETURNING cents",
        "INSERT INTO entries VALUES (0) ON CONFLICT DO NOTHING RETURNING cents",
    ],
)
async def test_a_statement_that_changes_no_row_needs_no_commit(run, statement):
    async def clear(session):
        session.execute(text(statement))

    async def handler(job, session, entry):
        await job.step("clear", clear, session)
        await fail_once(job)

    job, _, warnings = await run(handler)
    assert (job.state, warnings) == ("succeeded", 0)


@dataclass
class Money:
    cents: int
    currency: str


class Invoice(Base):
    __tablename__ = "invoices"
    id: Mapped[int] = mapped_column(primary_key=True)
    total: Mapped[Money] = composite(mapped_column("cents"), mapped_column("currency"))
    lines: Mapped[list["Line"]] = relationship(back_populates="invoice")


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

    job, _, _ = await run(handler)
    assert job.state == "succeeded"


@pytest.mark.parametrize("commits", ["session", "savepoint", "nothing"])
@pytest.mark.parametrize("mode", ["create_savepoint", "conditional_savepoint"])
@pytest.mark.parametrize("closes", [True, False])
@pytest.mark.short(3)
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
    assert (await handle.get()).state == ("succeeded" if commits == "session" else "dead")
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


PROCEDURES = {
    "postgresql+psycopg": [
        "total(INOUT result bigint) LANGUAGE SQL AS 'SELECT count(*) FROM entries'",
        "book(mail text) LANGUAGE SQL AS 'INSERT INTO entries VALUES (5)'",
    ],
    "mysql+pymysql": [
        "total(OUT result INT) SELECT count(*) INTO result FROM entries",
        "book(mail TEXT) INSERT INTO entries VALUES (5)",
    ],
}
DRIVERS = {"postgres_url": "postgresql+psycopg", "mariadb_url": "mysql+pymysql"}
PICKS = "CREATE TEMP TABLE picks(cents INT) {}; INSERT INTO picks(cents) VALUES (1)"


@pytest.mark.parametrize(
    ("server", "statements", "expected"),
    [
        ("postgres_url", "CALL total(NULL)", ("succeeded", True)),
        ("postgres_url", "CALL book('to @ann')", ("dead", True)),
        ("mariadb_url", "CALL total(@result)", ("succeeded", True)),
        ("mariadb_url", "CALL book('to @ann')", ("dead", True)),
        ("postgres_url", PICKS.format(""), ("dead", True)),
        ("postgres_url", PICKS.format("ON COMMIT DROP"), ("succeeded", False)),
        ("postgres_url", PICKS.format("ON COMMIT DROP") + "; INSERT INTO entries TABLE picks", ("dead", True)),
    ],
)
@pytest.mark.short(1)
async def test_which_procedures_and_temporary_tables_need_a_commit(sim, request, caplog, server, statements, expected):
    driver = DRIVERS[server]
    engine = create_engine(make_url(request.getfixturevalue(server)).set(drivername=driver))
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE entries (cents INT)"))
        for each in PROCEDURES[driver]:
            connection.execute(text(f"CREATE PROCEDURE {each}"))

    async def session():
        with Session(engine) as session:
            yield session

    async def make_call(session):
        for each in statements.split("; "):
            session.execute(text(each))

    @sim.jobs.task("t", retry=AT_ONCE)
    async def task(job: JobContext, session=Depends(session)):
        await job.step("call", make_call, session)
        await fail_once(job)

    handle = await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(90)
    engine.dispose()
    assert ((await handle.get()).state, "uncommitted changes" in caplog.text) == expected


async def test_the_warning_for_a_write_in_doubt_does_not_hide_that_for_a_certain_one(sim, postgres_url, caplog):
    engine = create_engine(make_url(postgres_url).set(drivername="postgresql+psycopg"))

    async def session():
        with Session(engine) as session:
            session.execute(text("CREATE TABLE entries (cents INT)"))
            session.execute(text(f"CREATE PROCEDURE {PROCEDURES['postgresql+psycopg'][0]}"))
            yield session

    async def count(session):
        session.execute(text("CALL total(NULL)"))

    @sim.jobs.task("t")
    async def task(job: JobContext, session=Depends(session)):
        await job.step("count", count, session)
        await job.step("book", execute, session, None)

    await task.enqueue()
    await sim.jobs.work("default")
    await sim.advance(90)
    engine.dispose()
    assert caplog.text.count("uncommitted changes") == 2


@pytest.mark.parametrize(("adder", "expected"), [("branch", "succeeded"), ("step", "dead"), ("its thread", "dead")])
async def test_an_object_that_another_branch_adds_is_no_write_of_a_step(run, sim, adder, expected):
    async def read(session):
        await sim.sleep(2)
        if adder != "branch":
            (copy_context() if adder == "step" else Context()).run(session.add, Entry(cents=7))
        session.scalar(select(Entry))

    async def add_later(session):
        await sim.sleep(1)
        session.add(Entry(cents=5))

    async def handler(job, session, entry):
        await asyncio.gather(job.step("read", read, session), add_later(session))
        await fail_once(job)

    job, _, _ = await run(handler)
    assert job.state == expected


@pytest.mark.parametrize("has_hook", [False, True])
async def test_composites_and_flush_hooks_of_the_handler_are_not_taken_for_writes_of_a_step(run, has_hook):
    async def read(session):
        session.scalar(select(Entry))

    async def handler(job, session, entry):
        if has_hook:
            event.listen(session, "before_flush", lambda *_: session.add(Entry(cents=7)))
        session.add(Invoice(total=Money(5, "EUR")))
        await job.step("read", read, session)
        await fail_once(job)

    job, _, warnings = await run(handler)
    assert (job.state, warnings) == ("succeeded", has_hook)


async def test_a_step_among_too_many_changes_to_compare_still_gets_the_warning(run):
    async def handler(job, session, entry):
        session.add_all(Entry(cents=cents) for cents in range(100, 200))
        await job.step("book", add, session, entry)

    job, _, warnings = await run(handler)
    assert (job.state, warnings) == ("succeeded", 1)


@each_write
@pytest.mark.parametrize("then", ["return", "raise", "roll back"])
@pytest.mark.short(3)
async def test_the_log_names_a_failed_step_whose_writes_the_handler_commits(run, caplog, write, then):
    async def book(session, entry):
        await write(session, entry)
        if then != "return":
            raise OSError("the bank has refused")

    async def handler(job, session, entry):
        try:
            await job.step("book", book, session, entry)
        except OSError:
            if then == "roll back":
                session.rollback()

    await run(handler)
    assert ("that step 'book' left when it failed" in caplog.text) == (then == "raise")


async def test_a_task_is_warned_once(run):
    async def book(session, cents):
        session.add(Entry(cents=cents))

    async def handler(job, session, entry):
        await job.step("debit", book, session, -5)
        await job.step("credit", book, session, 5)

    job, entries, warnings = await run(handler)
    assert (job.state, entries, warnings) == ("succeeded", [-5, 0, 5], 1)
