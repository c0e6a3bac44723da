"""What an operator sees of a message that is older than the claims of its queue, and how it is forced."""

import asyncio
import subprocess
import sys
from types import SimpleNamespace

import pytest
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import MemoryJobStore
from acemq.deck import Deck
from acemq.jobs import Jobs
from tests.cli.conftest import run as run
from tests.deck.confirming import confirm
from tests.deck.shop import Visitor, by_header
from tests.patterns.held_bank import HeldBank
from tests.support.old_messages import REASON, purge_old_claim, send_old
from tests.support.urls import memory_url
from tests.support.waiting import until, until_async

APP = ("--app", "old_app:app")


acemq_url = pytest.fixture(memory_url)


@pytest.fixture(params=["halt", "held key"])
async def bank(request, acemq_url, tmp_path, monkeypatch):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}", poolclass=NullPool)
    at_most = None if request.param == "halt" else 100
    bank = HeldBank(engine, acemq_url, at_most=at_most, control="all")
    bank.holds_keys = at_most is not None
    monkeypatch.setitem(sys.modules, "old_app", SimpleNamespace(app=HeldBank(engine, acemq_url, at_most=at_most).app))
    await purge_old_claim(engine, "ledger")
    await bank.create()
    async with bank.app.lifespan():
        await send_old(bank.ledger, "a1 a2")
        bank.queue = await bank.ledger.declared()
        await until(lambda: has_stopped(bank, "m-a1"))
        yield bank


def has_stopped(bank, id):
    stops = (*bank.queue.halted_partitions.values(), *bank.queue.held_keys)
    return any(each.message_id == id and each.needs_force for each in stops)


def words_of(ended):
    return " ".join((ended.out + ended.err).split())


async def test_the_commands_say_why_it_waits_and_force_it(bank, run):
    place = ("--key", "a") if bank.holds_keys else ("0",)
    resume = ("ordered", "resume", "ledger", *place)
    listed = words_of(await run("ordered", "ls", "--wide"))
    assert all(each in listed for each in (REASON, f"{' '.join(resume)} --force", "park acemq ordered skip"))
    overview = words_of(await run("overview", "--wide"))
    assert all(each in overview for each in (REASON, "only by force", "ordered ls" if bank.holds_keys else "0 --force"))
    explained = words_of(await run("explain", "m-a1", *APP))
    assert all(each in explained for each in (REASON, "--force"))
    (problem,) = [each.detail for each in (await bank.app.mq.health()).parts if each.status != "up"]
    assert all(each in problem for each in (REASON, "force"))

    assert f"at this message: it is {REASON}" in words_of(await run(*resume))
    await until(lambda: has_stopped(bank, "m-a1"))
    if not bank.holds_keys:
        assert "resume ledger 0 --force" in words_of(await run("ordered", "resume", "ledger", "--key", "a", "--force"))
    assert bank.runs == []
    forced = await run(*resume, "--force")
    assert forced.code == 0
    await until_async(lambda: bank.has_booked("a1 a2"))


async def test_the_commands_skip_it_and_replay_it_by_force(bank, run):
    skipped = await run("ordered", "skip", "ledger", "--message", "m-a1", "--yes")
    assert "ledger.0.parked" in skipped.out
    await until(lambda: has_stopped(bank, "m-a2"))
    await run("ordered", "skip", "ledger", "--message", "m-a2", "--yes")
    assert "acemq dlq show ledger.0.parked" in words_of(await run("overview", "--wide"))
    assert REASON in words_of(await run("dlq", "show", "ledger.0.parked"))
    assert f"replayed only by force, as it is {REASON}" in words_of(await run("explain", "m-a1", *APP))
    assert (await run("replay", "ledger.0.parked", "--yes")).code == 5
    assert (await run("replay", "ledger.0.parked", "--yes", "--force")).code == 0
    await until_async(lambda: bank.has_booked("a1 a2"))


async def test_the_deck_forces_the_backlog_after_a_confirmation_and_audits_that(bank):
    form = {"queue": "ledger", "partition": 0, "message": "m-a1"}
    async with Jobs(MemoryJobStore()) as jobs:
        deck = Deck(bank.app.mq, jobs=jobs, authorize=by_header)
        assert (await Visitor(deck, "view").post("acts/force-backlog", confirm="force", **form)).status == 403
        amy = Visitor(deck, "operate")
        assert "Nothing was changed" in (await amy.post("acts/force-backlog", **form)).text
        assert (await amy.open("explain/m-a1")).control("Force the backlog")
        page = await amy.open("queues/ordered/ledger")
        assert all(each in page.text for each in (REASON, "has not been run"))
        assert bank.runs == []
        await confirm(amy, await amy.press(page, "Force the backlog"), "force")
        await until_async(lambda: bank.has_booked("a1 a2"))
        assert ["with force" in each.detail for each in (await jobs.audit.page()).rows] == [True]


async def test_the_deck_replays_a_skipped_message_by_force(bank):
    await bank.queue.skip(key="a")
    await until(lambda: has_stopped(bank, "m-a2"))
    await bank.queue.skip(key="a")
    amy = Visitor(Deck(bank.app, authorize=by_header))
    preview = await amy.open("acts/replay-messages", source="ledger.0.parked", all="1")
    assert REASON in preview.text
    await confirm(amy, preview, "replay 2", force="on")
    await until_async(lambda: bank.has_booked("a1 a2"))


HALTING = """
import asyncio, sys, acemq

async def fail(message):
    raise acemq.FatalError("closed")

async def main():
    url, name = sys.argv[1:]
    async with acemq.connect(url, control="resume") as mq, mq.ordered(name, int).partitions(1).declare() as ledger:
        await ledger.send(1, key="a")
        async with ledger.consume(fail):
            while not ledger.halted_partitions:
                await asyncio.sleep(0.01)
            print("halted", flush=True)
            await asyncio.to_thread(sys.stdin.read)

asyncio.run(main())
"""


@pytest.mark.full
async def test_the_command_forces_a_partition_of_the_last_release(released, rabbit_url, name, run):
    command = [sys.executable, "-c", HALTING, rabbit_url, name]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
    with await asyncio.to_thread(subprocess.Popen, command, cwd=released, **pipes) as process:
        assert await asyncio.to_thread(process.stdout.readline) == b"halted\n"
        forced = await run("ordered", "resume", name, "0", "--force", "--url", rabbit_url, "--json")
        process.kill()
    assert (forced.code, [each["is_forced"] for each in forced.json["answers"]]) == (0, [True])
