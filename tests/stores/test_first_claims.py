"""The first claim of a process looks for claims of released versions. That must not make it fail on SQLite."""

import asyncio

from sqlalchemy import event
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbIdempotencyStore, with_savepoints
from acemq.stores import ClaimKey


async def test_the_first_claim_waits_for_another_writer_and_succeeds(tmp_path):
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    one, two, writes = DbIdempotencyStore(engine), DbIdempotencyStore(engine), asyncio.Event()
    await one.create()

    def note(connection, cursor, statement, *_):
        if not statement.startswith("SELECT"):
            writes.set()

    async with engine.begin() as first, engine.begin() as second:
        await one.claim_within(ClaimKey("q:m-1", "m-1"), first)
        event.listen(second.sync_connection, "before_cursor_execute", note)
        claiming = asyncio.create_task(two.claim_within(ClaimKey("q:m-2", "m-2"), second))
        await writes.wait()
        await first.commit()
        assert (await claiming).answer == "claimed"
    await engine.dispose()
