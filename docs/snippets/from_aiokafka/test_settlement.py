import atexit
import json
import os
from collections.abc import AsyncIterator
from tempfile import TemporaryDirectory
from unittest.mock import patch

import pytest
from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncSession

from acemq.testing import MessageHarness

folder = TemporaryDirectory()
atexit.register(folder.cleanup)
DATABASE = f"sqlite+aiosqlite:///{folder.name}/bank.db"
with patch.dict(os.environ, DATABASE_URL=DATABASE):
    from bank_db import Base, Booking, Transfer, engine, sessions
    from settlement import app, request


@pytest.fixture(autouse=True)
async def tables() -> AsyncIterator[None]:
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    await app.create_tables()
    yield
    await engine.dispose()
    os.remove(f"{folder.name}/bank.db")


# [harness]
async def test_a_request_is_booked() -> None:
    async with MessageHarness(app) as h, sessions() as session:
        await request(Transfer("SE-1", 500), session)
        await session.commit()
        await h.run_until_idle()
        assert await session.scalar(select(Booking.cents)) == 500


# [failure]
async def test_an_account_goes_on_after_the_fifth_failure() -> None:
    failures = [ConnectionError] * 5
    with patch("settlement.book", side_effect=[*failures, None]) as book:
        async with MessageHarness(app) as h:
            async with sessions.begin() as session:
                await request(Transfer("SE-1", 500), session)
                await request(Transfer("SE-1", 700), session)
            await h.run_until_idle(60)
            (failed,) = await h.dead_letters("settle", Transfer)
    assert (failed.payload.cents, book.await_args.args[0].cents) == (500, 700)


# [outer]
@pytest.fixture
async def session(
    monkeypatch: pytest.MonkeyPatch,
) -> AsyncIterator[AsyncSession]:
    """A session that joins an outer transaction, which never commits."""
    monkeypatch.setenv("ACEMQ_URL", "memory://")
    async with engine.connect() as connection:
        outer = await connection.begin()
        async with AsyncSession(connection) as joined:
            yield joined
        await outer.rollback()


async def test_a_request_is_sent(session: AsyncSession) -> None:
    await request(Transfer("SE-1", 500), session)
    await session.commit()
    body = await session.scalar(text("SELECT body FROM acemq_outbox"))
    assert json.loads(body) == {"account": "SE-1", "cents": 500}
