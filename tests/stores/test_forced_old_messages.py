"""A message that was parked for its age runs after a forced replay."""

import pytest
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, DbOffsetStore, From, Message, Topology, UnitOfWork
from acemq.errors import ReplayError
from acemq.ops.corrections import correct_dead_letter
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile
from tests.support.old_messages import REASON, of_six_weeks, purge_old_claim


@pytest.fixture
def engine(tmp_path):
    return create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}?timeout=30", poolclass=NullPool)


@pytest.mark.parametrize("way", ["replay", "correction"])
@pytest.mark.parametrize("interop", [False, True])
async def test_the_later_steps_of_a_pipeline_run_too(engine, way, interop):
    app, seen = App("memory://", database=engine, interop=interop), []
    pipeline = app.pipeline("pay", int)
    for step in "ab":
        await purge_old_claim(engine, f"pay.{step}")

        @app.once()
        async def add_one(number: int, unit: UnitOfWork) -> int:
            seen.append(number)
            return number + 1

        pipeline.step(step, add_one)
    app.outbox()
    await app.create_tables()
    async with MessageHarness(app) as h:
        await h.mq.send("pay.a", 1, envelope=of_six_weeks("p-1"))
        await h.run_until_idle()
        with pytest.raises(ReplayError, match=REASON):
            await (h.mq.replay("pay.a.parked").run() if way == "replay" else correct(app))
        assert seen == []
        await (h.mq.replay("pay.a.parked").run(force=True) if way == "replay" else correct(app, force=True))
        await h.advance(10)
    assert seen == ([1, 2] if way == "replay" else [5, 6])


async def correct(app, **options):
    await correct_dead_letter(app, "pay.a.parked", "p-1", 5, by="amy", **options)


@pytest.mark.parametrize("is_renamed", [False, True])
async def test_an_entry_of_a_stream_is_forced_only_for_the_reader_that_has_parked_it(engine, is_renamed):
    app, seen = App("memory://", database=engine), []
    app.declare(Topology().stream("sales"))

    @app.once()
    async def note(entry: Message[int], unit: UnitOfWork) -> None:
        seen.append(entry.reader)

    async def read_as(reader):
        await (offsets := DbOffsetStore(engine, reader)).create()
        async with h.mq.stream("sales", int).read(note, start=From.first(), offsets=offsets):
            await h.run_until_idle()

    await app.create_tables()
    await purge_old_claim(engine, "sales", "billing")
    async with MessageHarness(app, profile=Profile.RABBITMQ) as h:
        await h.mq.send("sales", 1, envelope=of_six_weeks("s-1"))
        await read_as("billing")
        await read_as("search")
        assert seen == ["search"]
        async with engine.begin() as connection:
            await connection.exec_driver_sql("DELETE FROM acemq_idempotency WHERE source IS NOT NULL")
        await purge_old_claim(engine, "sales", "search")

        assert (await h.mq.replay("sales.parked").run(force=True)).replayed == 1
        await read_as("search")
        await read_as(name := "invoices" if is_renamed else "billing")
    assert seen == ["search", name]
