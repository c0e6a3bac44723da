"""A relay needs one short statement for a record, on a connection that it keeps, however many replicas there are."""

import asyncio
import random
import re
from contextlib import AsyncExitStack, asynccontextmanager
from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace
from sqlalchemy import event

from acemq import DbOutboxStore
from acemq._drivers.sql.watch.engines import watch_of
from acemq.patterns.outbox import relay as relays
from acemq.stores.sql import store_engine
from tests.stores.places import Place, engine_for
from tests.stores.relaying import POSTGRES, drained, fetched, fill, log, record
from tests.support.proxy import Proxy
from tests.support.waiting import NEVER, until

pytestmark = pytest.mark.filterwarnings("ignore:MemoryOutboxStore")

__all__ = ["log", "pytestmark"]


@asynccontextmanager
async def own_store(url, **of_engine):
    """Give a store as an `App` has it, and a list that grows with each checkout."""
    engine, checkouts = engine_for(url, **of_engine), []
    event.listen(engine.sync_engine, "checkout", lambda *_: checkouts.append(1))
    store = DbOutboxStore(engine)
    store.use_own_pool()
    try:
        yield store, checkouts
    finally:
        await store.close()


@pytest.mark.virtual_time
async def test_the_fetch_of_the_next_record_marks_the_last_and_a_stop_leaves_nothing_unmarked(mq, log):
    store = await Place().outbox()
    async with mq.outbox(store).relay(interval=NEVER) as relay:
        await asyncio.sleep(1)
        before = relay.counters.sweeps
        for number in range(10):
            await Place().add(store, record(f"k{number}", key="k"))
            await asyncio.sleep(0.01)
            assert len(log.ids) == number + 1
        assert (relay.counters.sweeps - before, await store.pending_count()) == (10, 1)
    assert await store.pending_count() == 0


@pytest.mark.virtual_time
async def test_a_lone_record_is_marked_after_50_ms(mq, log):
    store = await Place().outbox()
    async with mq.outbox(store).relay(interval=NEVER):
        await Place().add(store, record("a"))
        await asyncio.sleep(0.051)
        assert await store.pending_count() == 0


@POSTGRES
@pytest.mark.full
async def test_the_short_statement_takes_the_same_records_as_the_long_one(place):
    store, chance = await place.outbox(), random.Random(1)
    later = 9_000_000_000_000
    obstacles = ["attempts = 10", "last_error = 'no'", f"leased_until = {later}", f"not_before = {later}"]
    obstacles += ["published_at = 1", "created_at = 1", f"created_at = {1000 * later}"]
    for _ in range(25):
        await place.execute("DELETE FROM acemq_outbox")
        await place.add(store, *(record(f"m{n}", key=chance.choice([None, *"abc"])) for n in range(12)))
        for number in chance.sample(range(12), 4):
            await place.execute(f"UPDATE acemq_outbox SET {chance.choice(obstacles)} WHERE id = 'm{number}'")
        short = await fetched(store)
        assert store._leases._searches_left == 0
        await place.execute("UPDATE acemq_outbox SET leased_until = NULL WHERE lease_token > 0")
        store._leases._searches_left = 1
        assert await fetched(store) == short


@POSTGRES
async def test_an_own_pool_keeps_its_connection_and_replaces_one_that_has_ended(place, monkeypatch):
    monkeypatch.setattr(store_engine, "KEEP_SECONDS", 3_600)
    await place.outbox()
    url = place.engine.url
    async with (
        Proxy(url.host, url.port) as proxy,
        own_store(url.set(port=proxy.port), pool_size=1, max_overflow=0) as (store, checkouts),
    ):
        for _ in range(3):
            await store.pending_count()
        assert len(checkouts) == 1
        await asyncio.gather(store.pending_count(), store.create(), store.status())
        await store.pending_count()
        proxy.cut()
        await until(lambda: store_engine._has_ended(store._engine._kept._idle.connection))
        assert await store.pending_count() == 0


@POSTGRES
@pytest.mark.full
async def test_a_relay_goes_on_after_its_kept_connection_has_gone_silent(place, mq, log, monkeypatch):
    monkeypatch.setattr("acemq._drivers.sql.watch.thread.TICK_SECONDS", 0.2)
    writer, url = await place.outbox(), place.engine.url
    async with Proxy(url.host, url.port) as proxy, own_store(url.set(port=proxy.port)) as (store, _):
        async with mq.outbox(store).relay():
            await place.add(writer, record("a", key="k"))
            await until(lambda: log.ids)
            proxy.strand(ends_sessions=True)
            await place.add(writer, record("b", key="k"))
            await drained(writer)
    assert log.ids == ["a", "b"]


@POSTGRES
@pytest.mark.full
async def test_a_relay_that_loses_its_races_stands_by_and_takes_over(place, mq, log, monkeypatch):
    monkeypatch.setattr(relays, "MARK_WAIT_SECONDS", 0.2)
    store = await place.outbox()
    elsewhere = await place.outbox()  # A writer beside the relays would wake only one of them.
    async with AsyncExitStack() as stack:
        both = [await stack.enter_async_context(mq.outbox(store).relay(interval=NEVER)) for _ in range(2)]
        for number in range(100):
            await place.add(elsewhere, record(f"m{number}"))
            await drained(store)
            active, standby = sorted(both, key=lambda each: each._lost_races)
            if standby._lost_races >= relays.RACES_BEFORE_STANDBY:
                break
        assert standby._lost_races >= relays.RACES_BEFORE_STANDBY
        await active.close()
        await asyncio.sleep(relays.STANDBY_SECONDS)  # An earlier commit may have set its timer.
        await until(lambda: not standby.is_busy)
        began = asyncio.get_running_loop().time()
        await place.add(elsewhere, record("last"))
        await until(lambda: "last" in log.ids)
        assert asyncio.get_running_loop().time() - began > relays.STANDBY_SECONDS / 2


@POSTGRES
@pytest.mark.full
async def test_a_lone_relay_does_not_stand_by_for_records_that_are_not_due(place, mq, log, monkeypatch):
    monkeypatch.setattr(relays, "STANDBY_SECONDS", 3_600)
    store = await place.outbox(max_attempts=1)
    tomorrow = datetime.now(UTC) + timedelta(days=1)
    async with mq.outbox(store).relay(interval=NEVER) as relay:
        await place.add(store, record("bad", key="k", queue="nowhere"))
        for number in range(6):
            sweeps = relay.counters.sweeps
            await place.add(store, record(f"k{number}", key="k"), replace(record(f"d{number}"), due_at=tomorrow))
            await until(lambda before=sweeps: relay.counters.sweeps > before and not relay.is_busy)
        await place.add(store, record("good"))
        await until(lambda: "good" in log.ids)


@POSTGRES
@pytest.mark.full
@pytest.mark.parametrize("analysed", ["never", "when empty", "when published", "when pending"])
async def test_the_short_statement_reads_no_history_whatever_the_statistics_say(place, analysed):
    async def analyse(moment):
        if moment == analysed:
            await place.execute("ANALYZE acemq_outbox")

    store = await place.outbox()
    await place.execute("ALTER TABLE acemq_outbox SET (autovacuum_enabled = false)")
    await analyse("when empty")
    await fill(place.engine, "old", 20_000, "NULL", key="'k'")
    await analyse("when pending")
    await place.execute("UPDATE acemq_outbox SET published_at = 1")
    await analyse("when published")
    await fetched(store)
    await place.add(store, *(record(f"k{number}", key="k") for number in range(3)))
    short = store._statements.advance(deletes=False, has_floor=False, expects_few=True, most=100, lease=1, ceiling=10)
    plan = await place.execute(f"EXPLAIN ANALYZE {short.element.text}", tag=0, ids=[], token=0)
    lines = "\n".join(line for (line,) in plan)
    assert not re.search(r"Removed by Filter: \d{3}", lines), lines


@POSTGRES
async def test_the_fetch_of_another_relay_does_not_hide_the_next_record_of_a_leased_key(place):
    """One commit wakes both relays. If neither got the record, it would wait for the next poll."""
    store = await place.outbox()
    await place.add(store, record("a", key="k"))
    first = await store.advance(100, [], 0)
    await place.add(store, record("b", key="k"))
    short = store._statements.advance(deletes=False, has_floor=False, expects_few=True, most=100, lease=1, ceiling=10)
    async with place.engine.begin() as other_relay:
        (found,) = await other_relay.execute(short, {"tag": 0, "ids": [], "token": 0})
        assert found.id is None
        second = await store.advance(100, ["a"], first.token)
    assert [each.id for each in second.records] == ["b"]


@POSTGRES
@pytest.mark.full
async def test_a_relay_that_only_polls_an_empty_outbox_is_watched(place, mq, monkeypatch):
    monkeypatch.setattr("acemq._drivers.sql.watch.thread.TICK_SECONDS", 0.05)
    monkeypatch.setattr(DbOutboxStore, "listen", lambda *_: asyncio.Event().wait())
    await place.outbox()
    async with own_store(place.engine.url) as (store, _), mq.outbox(store).relay(interval=NEVER):
        await until(lambda: watch_of(store._engine.sync_engine).inspector.probes.heard_at)
