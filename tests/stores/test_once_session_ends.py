"""A message under `once` counts as handled only if its rows are stored, however the dependency ends its session."""

import asyncio
from contextlib import suppress
from contextvars import ContextVar

import pytest
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column
from sqlalchemy.util import await_only

from acemq import AcemqError, Depends, FatalError
from tests.stores.once_bank import NOTHING, on_sqlite
from tests.stores.once_bank import bank as bank
from tests.support.waiting import until

pytestmark = on_sqlite
BOOKED = (1, 0, 0, 1)
TENANT = ContextVar("tenant", default=0)


class Base(DeclarativeBase): ...


class Debit(Base):
    __tablename__ = "debit"
    n: Mapped[int] = mapped_column(primary_key=True, default=lambda: TENANT.get())


def booking(get_session):
    async def book(cents: int, session: AsyncSession = Depends(get_session)):
        session.add(Debit())

    return book


async def test_rows_are_written_before_the_dependency_resets_its_tenant(bank):
    async def get_session():
        token = TENANT.set(7)
        async with bank.sessions() as session:
            yield session
        TENANT.reset(token)

    await bank.deliver(booking(get_session))
    assert await bank.place.execute("SELECT n FROM debit") == [(7,)]


async def test_rows_are_written_before_the_dependency_expunges_them(bank):
    async def get_session():
        async with bank.sessions() as session:
            yield session
            session.expunge_all()

    await bank.deliver(booking(get_session))
    assert await bank.found() == BOOKED


async def test_a_scoped_session_holds_the_claim(bank):
    scoped = async_scoped_session(bank.sessions, asyncio.current_task)

    async def get_session():
        yield scoped
        await scoped.remove()

    await bank.deliver(booking(get_session))
    assert await bank.found() == BOOKED


async def test_a_connection_that_has_begun_before_its_session_must_commit(bank):
    async def get_session():
        async with connect() as connection:
            await connection.execute(text("SELECT 1"))
            async with AsyncSession(connection) as session:
                yield session

    connect = bank.place.engine.connect
    with pytest.raises(AcemqError, match=r"engine\.begin\(\)"):
        await bank.deliver(booking(get_session))
    assert await bank.found() == NOTHING
    connect = bank.place.engine.begin
    await bank.deliver(booking(get_session))
    assert await bank.found() == BOOKED


async def test_a_cancellation_leaves_the_commit_of_a_begin_block_alone(bank):
    def cancel(_):
        running.cancel()
        for _ in range(20):  # Some versions of SQLAlchemy let the cancelled task go on meanwhile.
            await_only(asyncio.sleep(0))

    async def book(cents: int, session: AsyncSession = Depends(bank.begins)):
        session.add(Debit())
        event.listen(session.sync_session, "before_commit", cancel)

    running = asyncio.create_task(bank.deliver(book))
    await asyncio.wait([running])
    await until(lambda: not bank.place.engine.pool.checkedout())
    assert (running.cancelled() or running.exception(), await bank.found()) == (True, BOOKED)


@pytest.mark.parametrize("commits_later", [False, True])
async def test_a_rollback_by_the_dependency_fails_the_message(bank, commits_later):
    async def get_session():
        async with bank.sessions() as session:
            yield session
            await session.rollback()
            if commits_later:
                await session.commit()

    with pytest.raises(AcemqError, match="has rolled back"):
        await bank.deliver(booking(get_session))
    assert await bank.found() == NOTHING


async def test_a_begin_block_on_a_connection_commits_nothing_if_its_end_fails(bank):
    async def get_session():
        async with bank.place.engine.connect() as connection, AsyncSession(connection) as session, session.begin():
            yield session
            raise LookupError

    with pytest.raises(LookupError):
        await bank.deliver(booking(get_session))
    assert await bank.found() == NOTHING


async def test_a_cancellation_just_before_the_commit_frees_the_connection_and_the_claim(bank):
    def cancel(_):
        raise asyncio.CancelledError

    async def book(cents: int, unit):
        kept.append(unit.session)  # The garbage collector would free it, too.
        event.listen(unit.session.sync_session, "before_commit", cancel)

    kept = []
    with pytest.raises(asyncio.CancelledError):
        await bank.deliver(book)
    assert bank.place.engine.pool.checkedout() == 0
    assert await bank.found() == NOTHING


async def test_a_handler_that_hides_its_refused_commit_fails(bank):
    async def book(cents: int, unit):
        with suppress(FatalError):
            await unit.session.commit()

    with pytest.raises(FatalError, match="ended the transaction"):
        await bank.deliver(book)
    assert await bank.found() == NOTHING


async def test_the_dependency_may_record_the_failure_of_a_later_one_in_another_session(bank):
    async def get_session():
        try:
            yield bank.sessions()
        except ZeroDivisionError:
            async with bank.sessions.begin() as log:
                log.add(Debit())
            raise

    async def book(cents: int, session: AsyncSession = Depends(get_session), rate=Depends(lambda: 1 / 0)): ...

    with pytest.raises(ZeroDivisionError):
        await bank.deliver(book)
    assert await bank.found() == (1, 0, 0, 0)
