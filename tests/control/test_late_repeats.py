"""What an operator sees of a late repeat, and how it is forced."""

import re
import sys
from types import SimpleNamespace

import pytest
from sqlalchemy import NullPool, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq.deck import Deck
from tests.cli.conftest import run as run
from tests.deck.confirming import confirm
from tests.deck.shop import Visitor, by_header
from tests.patterns.held_bank import HeldBank
from tests.support.old_messages import LATE_REASON, age_claims
from tests.support.urls import memory_url
from tests.support.waiting import until_async

WHY = f"replayed only by force, as a message {LATE_REASON}"

acemq_url = pytest.fixture(memory_url)


@pytest.fixture
async def bank(acemq_url, tmp_path, monkeypatch):
    """A webhook has passed its event to the outbox, and has repeated it after the first record was deleted."""
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}?timeout=30", poolclass=NullPool)
    bank, operators = (HeldBank(engine, acemq_url, at_most=None, control="all") for _ in range(2))
    outbox, _ = bank.app.outbox(), operators.app.outbox()
    monkeypatch.setitem(sys.modules, "late_app", SimpleNamespace(app=operators.app))

    async def take_webhook():
        async with async_sessionmaker(engine).begin() as session:
            await session.execute(text("DELETE FROM acemq_outbox"))
            await outbox.bind(session).send(bank.ledger, "a1", message_id="m-a1")

    await bank.create()
    async with bank.app.lifespan():
        await take_webhook()
        await until_async(lambda: bank.has_booked("a1"))
        await age_claims(engine)
        await take_webhook()
        await until_async(bank.app.mq.replay("ledger.0.parked").pending)
        yield bank


async def test_the_commands_say_why_it_waits_and_force_it(bank, run):
    # The overview reads no message, so its next step gives the reason.
    assert "acemq dlq show ledger.0.parked" in (await run("overview", "--wide")).out
    assert LATE_REASON in " ".join((await run("dlq", "show", "ledger.0.parked")).out.split())
    explained = await run("explain", "m-a1", "--app", "late_app:app")
    assert WHY in (shown := " ".join(explained.out.split()))
    assert re.search(r"this id was handled at \d{4}-\d\d-\d\d \d\d:\d\d UTC", shown)
    assert "If its work is done, purge it" in " ".join(
        (await run("dlq", "show", "ledger.0.parked", "m-a1")).out.split()
    )
    assert (await run("replay", "ledger.0.parked", "--yes")).code == 5
    assert bank.runs == ["a1"]
    assert (await run("replay", "ledger.0.parked", "--yes", "--force")).code == 0
    await until_async(lambda: bank.has_booked("a1 a1"))


async def test_the_deck_says_why_it_waits_and_forces_it(bank):
    amy = Visitor(Deck(bank.app, authorize=by_header))
    preview = await amy.open("acts/replay-messages", source="ledger.0.parked", all="1")
    assert "See the causes" in (await amy.open("")).text
    pages = [await amy.open("explain/m-a1"), await amy.open("dead", source="ledger.0.parked")]
    assert [LATE_REASON in each.text for each in (*pages, preview)] == [True] * 3
    await confirm(amy, preview, "replay 1", force="on")
    await until_async(lambda: bank.has_booked("a1 a1"))
