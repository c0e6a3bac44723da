"""What an operator sees of a held key, and does with it."""

import json
import sys
from types import SimpleNamespace

import pytest
from opentelemetry import metrics
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import FatalError, MemoryJobStore
from acemq.deck import Deck
from acemq.jobs import Jobs
from acemq.patterns.ordered.sharing import AllPartitions
from tests.cli.conftest import run as run
from tests.deck.confirming import confirm
from tests.deck.shop import Visitor, by_header
from tests.engine.telemetry.recorded import points
from tests.patterns.held_bank import HeldBank
from tests.support.tiers import full_after
from tests.support.urls import memory_url
from tests.support.waiting import NEVER, until, until_async

APP = ("--app", "held_app:app")


acemq_url = pytest.fixture(memory_url)


@pytest.fixture
async def bank(acemq_url, tmp_path, monkeypatch):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}", poolclass=NullPool)
    bank = HeldBank(engine, acemq_url, control="all")
    monkeypatch.setitem(sys.modules, "held_app", SimpleNamespace(app=HeldBank(engine, acemq_url).app))
    async with acemq.connect(acemq_url):  # The broker outlasts the App.
        yield await bank.create(a1=FatalError("<b>closed"), a2=FatalError("frozen"))


async def hold(bank):
    await bank.send("a1 a2 amy@example.org b1")
    await until_async(lambda: bank.has_booked("b1"))


async def has_failed_at_second(bank):
    return [each.error for each in (await bank.ledger.declared()).held_keys] == ["frozen"]


@pytest.mark.full
async def test_the_commands_show_skip_and_resume_a_key(bank, run):
    async with bank.app.lifespan():
        await hold(bank)
        listed = await run("ordered", "ls")
        assert listed.code == 1
        assert all(each in listed.out for each in ("HELD", "<b>closed", "resume ledger --key a", "--message m-a1"))
        (held,) = json.loads((await run("ordered", "ls", "--json")).out)["held_keys"]
        assert (held["key"], held["messages"]) == ("a", 3)
        overview = (await run("overview")).out
        assert "key a with 3 messages" in " ".join(overview.split())
        assert "unhealthy" not in overview
        assert "Held in ledger" in (await run("explain", "a")).out
        assert "held keys were not searched" in (await run("erase", "amy@example.org", "--dry-run")).out

        skip = ("ordered", "skip", "ledger", "--key", "a", "--message", "m-a1", "--yes")
        assert (await run(*skip)).code == 0
        await until_async(lambda: has_failed_at_second(bank))
        assert "Held in ledger" in (await run("explain", "a")).out  # The key now has a dead letter, too.
        assert "is held at message m-a2, not at m-a1" in (await run(*skip)).err
        assert (await run("ordered", "resume", "ledger")).code == 2
        bank.answers.clear()
        assert (await run("ordered", "resume", "ledger", "--key", "a")).code == 0
        await until_async(lambda: bank.has_booked("b1 a2 amy@example.org"))


@pytest.mark.parametrize("at_most", full_after(1, [100, None]), ids=["with the option", "after a rollback"])
async def test_the_commands_read_the_table_while_no_process_runs(bank, run, acemq_url, at_most):
    sys.modules["held_app"].app = HeldBank(bank.engine, acemq_url, at_most=at_most).app
    async with bank.app.lifespan():
        await hold(bank)
    assert "<b>closed" in (await run("ordered", "ls", *APP)).out
    assert "key a with 3 messages" in " ".join((await run("overview", *APP)).out.split())
    assert "Held in ledger" in (await run("explain", "m-a2", *APP)).out
    erased = await run("erase", "amy@example.org", "--yes", *APP)
    assert (erased.code, "held messages of ledger" in erased.out, await bank.rows()) == (5, True, 3)


async def test_the_overview_shows_the_held_keys_of_a_queue_that_was_renamed(bank, run, acemq_url):
    async with bank.app.lifespan():
        await hold(bank)
    sys.modules["held_app"].app = HeldBank(bank.engine, acemq_url, name="journal").app
    async with HeldBank(bank.engine, acemq_url, name="journal").app.lifespan():
        overview = " ".join((await run("overview", *APP)).out.split())
    assert "ledger, key a with 3 messages" in overview
    assert "no known program has this ordered queue" in overview


@pytest.mark.full
async def test_a_key_is_reported_and_skipped_while_its_partition_is_offered_to_other_builds(bank, run, monkeypatch):
    meters = MeterProvider(metric_readers=[reader := InMemoryMetricReader()])
    monkeypatch.setattr(metrics, "get_meter_provider", lambda: meters)
    monkeypatch.setattr(AllPartitions, "take_over_seconds", NEVER.total_seconds())
    async with bank.app.lifespan():
        await hold(bank)
        await bank.app.mq.send("ledger.0", b"{", content_type="application/json")
        queue = await bank.ledger.declared()
        await until(lambda: queue.halted_partitions and not queue.owned_partitions)
        assert "key a with 3 messages" in " ".join((await run("overview", *APP)).out.split())
        assert points(reader)["acemq.ordered.held.keys"] == [({"queue": "ledger.0"}, 1)]
        assert await queue.skip(key="a") == "m-a1"


@pytest.mark.parametrize("content", ["", "no database" * 50], ids=["no table", "unreadable"])
async def test_the_commands_need_no_table_or_database_without_the_option(bank, run, acemq_url, tmp_path, content):
    (file := tmp_path / "other.db").write_text(content)
    engine = create_async_engine(f"sqlite+aiosqlite:///{file}", poolclass=NullPool)
    sys.modules["held_app"].app = HeldBank(engine, acemq_url, at_most=None).app
    listed = await run("ordered", "ls", *APP)
    assert "No process has answered" in listed.out
    assert "held keys" not in listed.out


async def test_a_paused_queue_tries_no_key_but_skips(bank, run):
    async with bank.app.lifespan():
        await hold(bank)
        await run("consumers", "pause", "ledger")
        assert (await run("ordered", "skip", "ledger", "--message", "m-a1", "--yes")).code == 0
        assert "CATCHING UP" in (await run("ordered", "ls")).out
        assert bank.runs == ["a1", "b1"]
        await run("consumers", "resume", "ledger")
        await until_async(lambda: has_failed_at_second(bank))


async def test_the_deck_shows_skips_and_resumes_a_key(bank):
    async with bank.app.lifespan():
        await hold(bank)
        amy = Visitor(Deck(bank.app, authorize=by_header))
        page = await amy.press(await amy.open(), "See the held keys")
        assert all(each in page.text for each in ("1 key held", "<b>closed", "3 messages"))
        await confirm(amy, await amy.press(page, "Skip the message"), "skip 1")
        await until_async(lambda: has_failed_at_second(bank))
        bank.answers.clear()
        amy = Visitor(Deck(bank.app, authorize=by_header))
        await amy.press(await amy.open("queues/ordered/ledger"), "Resume the key")
        await until_async(lambda: bank.has_booked("b1 a2 amy@example.org"))


async def test_resuming_a_key_needs_its_role_and_the_decks_own_page_and_is_audited(bank):
    form = {"queue": "ledger", "partition": 0, "message": "m-a1"}
    async with bank.app.lifespan(), Jobs(MemoryJobStore()) as jobs:
        await hold(bank)
        bank.answers.clear()
        deck = Deck(bank.app.mq, jobs=jobs, authorize=by_header)
        for role in (None, "view"):
            assert (await Visitor(deck, role).post("acts/resume-key", **form)).status == 403
        amy = Visitor(deck, "operate")
        foreign = await amy.client.post("acts/resume-key", data=form, headers={"Sec-Fetch-Site": "cross-site"})
        await amy.open("acts/resume-key", **form)
        assert (foreign.status_code, bank.runs) == (403, ["a1", "b1"])

        assert (await amy.post("acts/resume-key", **form)).status == 200
        await until_async(lambda: bank.has_booked("b1 a1 a2 amy@example.org"))
        assert [(each.by, each.action) for each in (await jobs.audit.page()).rows] == [("amy", "resume_partition")]


async def test_the_metrics_count_keys_and_messages(bank, monkeypatch):
    meters = MeterProvider(metric_readers=[reader := InMemoryMetricReader()])
    monkeypatch.setattr(metrics, "get_meter_provider", lambda: meters)
    async with bank.app.lifespan():
        await hold(bank)
        seen = points(reader)
    assert seen["acemq.ordered.held.keys"] == [({"queue": "ledger.0"}, 1)]
    assert seen["acemq.ordered.held.messages"] == [({"queue": "ledger.0"}, 3)]
    assert seen["acemq.ordered.held.oldest"][0][1] > 0


@pytest.mark.parametrize("concurrency", [None, 2])
async def test_a_halt_says_how_many_messages_wait_behind_it(acemq_url, run, concurrency):
    async def refuse(number: int):
        raise FatalError("closed")

    async with acemq.connect(acemq_url, control="all") as mq:
        ledger = await mq.ordered("ledger", int).partitions(1).keyed_by(lambda _: "a").declare()
        await ledger.send_many(range(41))
        await ledger.consume(refuse, concurrency=concurrency)
        await until(lambda: ledger.halted_partitions)
        assert "40 messages" in (await run("ordered", "ls")).out
        assert "40 messages wait behind it" in " ".join((await run("overview")).out.split())


async def test_a_long_error_is_cut_with_a_mark(bank, run):
    bank.answers["a1"] = FatalError("x" * 500)
    async with bank.app.lifespan():
        await hold(bank)
        (held,) = json.loads((await run("ordered", "ls", "--json")).out)["held_keys"]
    assert held["error"].endswith("x…")
