"""A late repeat is parked, and neither halts its partition nor holds its key."""

from datetime import UTC, datetime

import pytest
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import FatalError, PartitionFailure
from acemq.testing import MessageHarness
from tests.patterns.held_bank import HeldBank
from tests.patterns.ordered.ledgers import ledger_with
from tests.support.old_messages import age_claims, purge_old_claim, send_old


@pytest.fixture
def engine(tmp_path):
    return create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}?timeout=30", poolclass=NullPool)


@pytest.mark.parametrize(
    ("form", "mode"),
    [
        *((form, None) for form in ("once", "concurrency", "batches", "idempotency")),
        ("once", PartitionFailure.RETRY_IN_PLACE),
    ],
)
async def test_the_partition_goes_on_and_a_forced_replay_runs_it(engine, form, mode):
    app, ledger, booked = await ledger_with(engine, form, mode)
    async with MessageHarness(app, at=datetime.now(UTC)) as h:
        for entries in (["a1"], ["a2", "a1", "a3"]):
            await age_claims(engine)
            for entry in entries:
                await ledger.send(entry, message_id=f"m-{entry}")
            await h.advance(10)
        assert (await ledger.declared()).halted_partitions == {}
        assert (await h.mq.replay("ledger.0.parked").run(force=True)).replayed == 1
        await h.advance(10)
    if form == "batches":
        booked = [entry for batch in booked for entry in batch]
    assert booked == ["a1", "a2", "a3", "a1"]


@pytest.mark.parametrize("form", ["once", "idempotency"])
async def test_a_force_for_age_does_not_run_the_late_repeat_in_its_backlog(engine, form):
    await purge_old_claim(engine, "ledger")
    app, ledger, booked = await ledger_with(engine, form)
    async with MessageHarness(app, at=datetime.now(UTC)) as h:
        await ledger.send("a1", message_id="m-a1")
        await h.advance(1)
        await age_claims(engine)
        await send_old(ledger, "b1")
        await ledger.send("a1", message_id="m-a1")
        await h.advance(5)
        (await ledger.declared()).resume(0, force=True)
        await h.advance(5)
        assert booked == ["a1", "b1"]
        assert (await h.mq.replay("ledger.0.parked").run(force=True)).replayed == 1
        await h.advance(5)
    assert booked == ["a1", "b1", "a1"]


async def test_it_holds_no_key(engine):
    bank = await HeldBank(engine).create()
    async with MessageHarness(bank.app, at=datetime.now(UTC)) as h:
        for entries in ("a1", "a1 a2"):
            await age_claims(engine)
            await bank.send(entries)
            await h.advance(10)
        assert (await bank.booked(), await bank.held()) == ("a1 a2", [])
        await h.mq.replay("ledger.0.parked").run(force=True)
        await h.advance(10)
        assert await bank.booked() == "a1 a2 a1"


async def test_a_forced_one_waits_behind_a_held_key_and_keeps_its_force(engine):
    bank = await HeldBank(engine).create(a2=FatalError("the account is locked"))
    async with MessageHarness(bank.app, at=datetime.now(UTC)) as h:
        for entries in ("a1", "a2 a1 a3"):
            await age_claims(engine)
            await bank.send(entries)
            await h.advance(10)
        assert (await h.mq.replay("ledger.0.parked").run(force=True)).replayed == 1
        await h.advance(10)
        assert (await bank.booked(), await bank.held()) == ("a1", [("a", "m-a2", 3)])
        bank.answers.clear()
        (await bank.ledger.declared()).resume(key="a")
        await h.advance(10)
        assert (await bank.booked(), await bank.rows()) == ("a1 a2 a3 a1", 0)
