"""A message that is older than the claims of its queue halts its partition or holds its key, until it is forced."""

import asyncio

import pytest
from sqlalchemy import NullPool
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import acemq
from acemq import (
    App,
    ConfigurationError,
    DbIdempotencyStore,
    FatalError,
    Itinerary,
    Message,
    PartitionFailure,
    Topology,
    UnitOfWork,
)
from acemq.errors import ReplayError
from acemq.patterns.ordered import failures
from acemq.testing import MessageHarness
from tests.patterns.held_bank import HeldBank
from tests.patterns.ordered.ledgers import ledger_with
from tests.support.old_messages import REASON, of_six_weeks, purge_old_claim, send_old
from tests.support.waiting import until, until_async


@pytest.fixture
async def engine(tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}?timeout=30", poolclass=NullPool)
    await purge_old_claim(engine, "ledger")
    return engine


@pytest.mark.parametrize("form", ["once", "concurrency", "batches", "idempotency"])
async def test_the_partition_halts_until_a_resume_has_force(engine, form, diagnostics):
    app, ledger, booked = await ledger_with(engine, form, on_diagnostic=diagnostics.append)
    async with MessageHarness(app) as h:
        queue = await ledger.declared()
        await send_old(ledger, "a1 a2 a1 a3 b1 b2 b3 b4")
        await ledger.send("a4")
        await h.advance(120)
        queue.resume()
        await h.advance(120)
        halt = queue.halted_partitions[0]
        assert (booked, halt.needs_force, halt.is_retried, halt.attempts) == ([], True, False, 0)
        texts = [str(each) for each in diagnostics if "is halted" in str(each)]
        assert [REASON in each and "force" in each for each in texts] == [True, True]

        queue.resume(0, force=True)
        await h.run_until_idle()
        assert (queue.halted_partitions, await h.parked("ledger.0")) == ({}, [])
    if form == "batches":
        assert any(len(batch) > 1 and "b2" in batch for batch in booked)
        booked = [entry for batch in booked for entry in batch]
    assert ([each for each in booked if each[0] == "a"], len(booked)) == (["a1", "a2", "a3", "a4"], 8)


async def test_retry_in_place_halts_too(engine):
    app, ledger, booked = await ledger_with(engine, mode=PartitionFailure.RETRY_IN_PLACE)
    async with MessageHarness(app) as h:
        await send_old(ledger, "a1")
        await h.advance(120)
        assert (booked, (await ledger.declared()).halted_partitions[0].needs_force) == ([], True)


@pytest.mark.parametrize("skipped_by", ["mode", "operator", "operator, with held keys"])
async def test_a_skip_parks_it_with_its_mark_and_a_forced_replay_runs_it(engine, skipped_by):
    app, ledger, booked = await ledger_with(engine, mode=PartitionFailure.SKIP if skipped_by == "mode" else None)
    if "held" in skipped_by:
        bank = await HeldBank(engine).create()
        app, ledger, booked = bank.app, bank.ledger, bank.runs
    async with MessageHarness(app) as h:
        await send_old(ledger, "a1")
        await ledger.send("a2")
        await h.run_until_idle()
        if skipped_by != "mode":
            assert await (await ledger.declared()).skip(key="a") == "m-a1"
            await h.run_until_idle()
        (letter,) = await h.parked("ledger.0")
        assert REASON in letter.failure.needs_force
        with pytest.raises(ReplayError, match=REASON):
            await h.mq.replay("ledger.0.parked").run()
        await h.mq.replay("ledger.0.parked").run(force=True)
        await h.run_until_idle()
    assert booked == ["a2", "a1"]


async def test_force_is_only_for_the_named_partition(engine):
    bank = await HeldBank(engine, at_most=None, partitions=2).create()
    async with MessageHarness(bank.app) as h:
        queue = await bank.ledger.declared()
        await send_old(bank.ledger, "a1 b1 a2 b2")
        await h.run_until_idle()
        partitions = {halt.key: number for number, halt in queue.halted_partitions.items()}
        with pytest.raises(ConfigurationError, match=rf"call resume\({partitions['a']}, force=True\)"):
            queue.resume(key="a", force=True)
        queue.resume(partitions["a"], force=True)
        queue.resume(partitions["b"])
        await h.run_until_idle()
        assert (await bank.booked(), list(queue.halted_partitions)) == ("a1 a2", [partitions["b"]])


async def test_a_key_is_held_and_force_is_only_for_that_key(engine):
    bank = await HeldBank(engine).create()
    async with MessageHarness(bank.app) as h:
        queue = await bank.ledger.declared()
        await send_old(bank.ledger, "a1 b1 a2")
        await bank.send("a3 c1")
        await h.advance(120)
        queue.resume(key="a")
        await h.advance(120)
        assert [(each.key, each.needs_force, each.attempts) for each in queue.held_keys] == [
            ("a", True, 0),
            ("b", True, 0),
        ]
        queue.resume(key="a", force=True)
        await h.run_until_idle()
        await send_old(bank.ledger, "d1 a4")  # These stand for the rest of the backlog.
        await h.run_until_idle()
        assert (await bank.booked(), [each.key for each in queue.held_keys]) == ("c1 a1 a2 a3 a4", ["b", "d"])


async def test_a_forced_partition_takes_its_held_keys_along(engine):
    bank = await HeldBank(engine, at_most=1).create()
    async with MessageHarness(bank.app) as h:
        queue = await bank.ledger.declared()
        await send_old(bank.ledger, "a1 b1 a2 b2")
        await h.run_until_idle()
        assert ([each.key for each in queue.held_keys], queue.halted_partitions[0].needs_force) == (["a"], True)
        queue.resume(0, force=True)
        await h.run_until_idle()
        assert (queue.held_keys, queue.halted_partitions) == ([], {})
    assert sorted(bank.runs, key=lambda entry: entry[0]) == ["a1", "a2", "b1", "b2"]


@pytest.mark.parametrize("at_most", [None, 100], ids=["halt", "held key"])
async def test_a_force_that_comes_during_a_try_is_not_lost(engine, monkeypatch, at_most):
    bank = await HeldBank(engine, at_most=at_most, consume={"concurrency": 2}).create()
    is_too_old, forces = DbIdempotencyStore.is_too_old_on, []

    def force_meanwhile(*given):
        while forces:
            forces.pop()()
        return is_too_old(*given)

    monkeypatch.setattr(DbIdempotencyStore, "is_too_old_on", force_meanwhile)
    async with MessageHarness(bank.app) as h:
        queue = await bank.ledger.declared()
        await send_old(bank.ledger, "a1")
        await h.run_until_idle()
        forces.append(lambda: queue.resume(force=True))
        if at_most is None:
            await send_old(bank.ledger, "b1")
        else:
            queue.resume(key="a")
        await h.advance(5)
        assert sorted(bank.runs) == (["a1", "b1"] if at_most is None else ["a1"])


async def test_force_reaches_the_later_stops_of_a_route(engine):
    await purge_old_claim(engine, "mail")
    app, mailed = App("memory://", database=engine), []
    app.declare(Topology().queue("mail", dead_letter=True))
    ledger = app.ordered("ledger", str).partitions(1).keyed_by(str)

    @ledger.consume()
    @app.once()
    async def book(message: Message[str], unit: UnitOfWork) -> None:
        await app.mq.forward(Itinerary().then("", "mail"), message.payload, message.envelope)

    @app.consume("mail", str)
    @app.once()
    async def mail(entry: str, unit: UnitOfWork) -> None:
        mailed.append(entry)

    app.outbox()
    await app.create_tables()
    async with MessageHarness(app) as h:
        await send_old(ledger, "a1")
        await h.mq.send("mail", "unforced", envelope=of_six_weeks("m-2"))
        await h.run_until_idle()
        (await ledger.declared()).resume(force=True)
        await h.advance(10)
    assert mailed == ["a1"]


@pytest.mark.full
@pytest.mark.parametrize("broker", ["memory", "rabbitmq"])
async def test_force_outlasts_a_failure_and_a_pause_and_ends_when_it_has_caught_up(
    engine, broker, name, request, monkeypatch
):
    monkeypatch.setattr(failures, "QUIET_SECONDS", 2)
    await purge_old_claim(engine, name)
    booked, failing = [], {"a2"}

    async def book(entry: str, unit: UnitOfWork) -> None:
        if entry in failing:
            raise FatalError("closed")
        booked.append(entry)

    url = "memory://" if broker == "memory" else request.getfixturevalue("rabbit_url")
    async with acemq.connect(url) as mq, mq.ordered(name, str).partitions(1).keyed_by(str).declare() as queue:
        handler = mq.once(book, session=async_sessionmaker(engine), inbox=DbIdempotencyStore(engine))
        await send_old(queue, "a1 a2 a3")
        async with queue.consume(handler) as consumer:
            await until(lambda: bool(queue.halted_partitions))
            consumer.pause()
            queue.resume(force=True)
            await asyncio.sleep(3.2)
            consumer.resume()
            await until(lambda: bool(booked and queue.halted_partitions))
            await asyncio.sleep(3.2)
            failing.clear()
            queue.resume()
            await until(lambda: booked == ["a1", "a2", "a3"])

            async def has_caught_up():
                await queue.send("new")  # A busy partition catches up, too.
                await asyncio.sleep(0.2)
                return consumer.partitions[0].may_move

            await until_async(has_caught_up)
            await send_old(queue, "a0")
            await until(lambda: bool(queue.halted_partitions))
            assert (queue.halted_partitions[0].needs_force, "a0" in booked) == (True, False)
