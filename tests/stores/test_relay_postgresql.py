"""A relay on PostgreSQL beside an old snapshot, and through a crash or a failover that undoes its lease."""

import asyncio
import os
import signal
import time
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace

from acemq import DbOutboxStore
from acemq._drivers.sql import looks
from acemq.stores.sql.outbox import floors as outbox_floors
from tests.services.databases import LocalPostgreSQL
from tests.stores.places import engine_for, place_at
from tests.stores.relaying import POSTGRES, drained, fetched, fill, ids_of, log, of_key, record
from tests.support.waiting import NEVER, until, until_async
from tests.transports.sql.bulk_rows import analyze_idle
from tests.transports.sql.replayed import most_entries_read, noting_statements

__all__ = ["log"]

pytestmark = pytest.mark.full


@pytest.fixture
def floors(monkeypatch):
    """Let each fetch but the first find a new floor. Gives a function that lets the next floor last longer."""
    for name in ("SLOW_LOOK_SECONDS", "FLOOR_SECONDS", "_FLOOR_TIME_PER_LOOK_TIME"):
        monkeypatch.setattr(outbox_floors, name, 0)
    monkeypatch.setattr(outbox_floors, "ROWS_BETWEEN_PROBES", 1)
    monkeypatch.setattr(looks, "LONGEST_PAUSE_SECONDS", 0)
    return lambda seconds: monkeypatch.setattr(outbox_floors, "FLOOR_SECONDS", seconds)


@pytest.fixture
def last_complete_look(floors, monkeypatch):
    """Gives a function after which each fetch makes only a short look."""

    async def look(place, store):
        await pass_one(place, store, "first")
        for name in ("SHORTEST_PAUSE_SECONDS", "LONGEST_PAUSE_SECONDS"):
            monkeypatch.setattr(looks, name, 3_600)
        await pass_one(place, store, "second")
        assert (await store.advance(1, [], 0)).is_partial

    return look


async def reported(place, engine, query):
    async with engine.connect() as connection:
        await connection.exec_driver_sql("SELECT 1")
        await asyncio.sleep(1.1)  # A session reports its counts once in a second at most.
    await asyncio.sleep(0.6)
    return (await place.execute(query))[0][0]


async def pass_one(place, store, id):
    await place.add(store, record(id))
    batch = await store.advance(1, [], 0)
    assert await store.published([id], batch.token) == 1


@POSTGRES
async def test_a_fetch_skips_the_index_entries_that_an_old_snapshot_keeps(place, floors):
    await place.outbox()
    engine = engine_for(place.engine.url, pool_size=1)
    store = DbOutboxStore(engine)

    async def entries_read():
        return await reported(place, engine, "SELECT sum(idx_tup_read) FROM pg_stat_user_indexes")

    async with place.engine.execution_options(isolation_level="REPEATABLE READ").begin() as backup:
        await backup.exec_driver_sql("SELECT 1")
        await fill(engine, "sent", 10_000, "NULL")
        async with engine.begin() as connection:
            await connection.exec_driver_sql("UPDATE acemq_outbox SET published_at = 1 WHERE seq + 0 > 1")
            await connection.exec_driver_sql("UPDATE acemq_outbox SET attempts = 10 WHERE seq = 1")
        await pass_one(place, store, "first")
        floors(3_600)
        await pass_one(place, store, "second")
        await place.add(store, record("behind the retired one", key="k1"), *of_key("k2", 3))
        before = await entries_read()
        assert await fetched(store) == ["k20", "k21", "k22"]
        read = await entries_read() - before
    await engine.dispose()
    assert read < 200


@POSTGRES
async def test_the_keys_beside_a_hot_one_are_found_without_reading_its_published_records(place, floors):
    await place.outbox()
    await place.execute("ALTER TABLE acemq_outbox SET (autovacuum_enabled = false)")
    engine = engine_for(place.engine.url, pool_size=1)
    store = DbOutboxStore(engine)
    pages = "SELECT idx_blks_hit + idx_blks_read FROM pg_statio_user_indexes WHERE indexrelname = 'acemq_outbox_order'"
    async with place.engine.execution_options(isolation_level="REPEATABLE READ").begin() as backup:
        await backup.exec_driver_sql("SELECT 1")
        await fill(engine, "hot", 8_030, "NULL", key="repeat('h', 200)")
        await place.execute("DELETE FROM acemq_outbox WHERE seq <= 8000")
        floors(3_600)
        first = await store.advance(1, [], 0)
        second = await store.advance(1, ids_of(first), first.token)
        for key in "az":
            await fill(engine, key, 1, "NULL", key=f"'{key}'")
        async with engine.begin() as connection:
            await connection.exec_driver_sql("UPDATE acemq_outbox SET created_at = 9000 WHERE seq > 8030")
        before = await reported(place, engine, pages)
        third = await store.advance(4, ids_of(second), second.token)
        read = await reported(place, engine, pages) - before
    await engine.dispose()
    assert ids_of(third) == ["hot8003", "a1", "z1", "hot8004"]
    assert read < 150


@POSTGRES
async def test_no_floor_passes_the_record_of_an_open_transaction(place, floors):
    store = await place.outbox()
    async with place.session() as session, session.begin():
        await store.add(record("early", key="k"), session)
        for id in "abcd":
            await pass_one(place, store, id)
        floors(3_600)
        await pass_one(place, store, "e")
        await store.add(record("late", key="k"), session)
    assert await fetched(store) in ([], ["early", "late"])


@POSTGRES
async def test_a_record_below_the_floor_by_age_does_not_wait_for_the_interval(place, floors, mq, log):
    store = await place.outbox()
    await pass_one(place, store, "first")
    floors(2)
    await pass_one(place, store, "second")
    old = replace(record("old", key="k"), created_at=datetime(2020, 1, 1, tzinfo=UTC))
    await place.add(store, old, record("new", key="k"))
    async with mq.outbox(store).relay(interval=NEVER):
        await drained(store)
    assert log.ids == ["old", "new"]


@POSTGRES
async def test_a_floor_does_not_hide_the_records_ahead_of_a_retired_one(place, floors):
    store = await place.outbox()
    await pass_one(place, store, "first")
    await place.add(store, *of_key("k", 4))
    await place.execute("UPDATE acemq_outbox SET attempts = 10 WHERE id = 'k2'")
    assert await fetched(store) == ["k0", "k1"]


@POSTGRES
async def test_an_old_retired_record_does_not_hide_that_the_index_is_slow(place, monkeypatch):
    monkeypatch.setattr(outbox_floors, "ROWS_BETWEEN_PROBES", 1)
    monkeypatch.setattr(outbox_floors, "FLOOR_SECONDS", 3_600)
    store = await place.outbox()
    async with place.engine.execution_options(isolation_level="REPEATABLE READ").begin() as backup:
        await backup.exec_driver_sql("SELECT 1")
        await fill(place.engine, "sent", 60_000, "NULL")
        await place.execute("DELETE FROM acemq_outbox WHERE seq > 1")
        await place.execute("UPDATE acemq_outbox SET attempts = 10")
        for id in "ab":
            await pass_one(place, store, id)
        assert (await store.advance(1, [], 0)).is_partial


@POSTGRES
async def test_a_quiet_relay_and_its_health_read_no_dead_entries_between_complete_looks(place, last_complete_look, mq):
    store = await place.outbox()
    engine = place.engine
    async with place.engine.execution_options(isolation_level="REPEATABLE READ").begin() as backup:
        await backup.exec_driver_sql("SELECT 1")
        await fill(engine, "sent", 10_000, "NULL")
        await place.execute("UPDATE acemq_outbox SET published_at = 9999999999999 WHERE seq + 0 < 10000")
        await place.execute("UPDATE acemq_outbox SET attempts = 10 WHERE seq = 10000")
        await analyze_idle(place.engine, "acemq_outbox")
        await last_complete_look(place, store)
        store._leases._floors._complete_look_at = 0
        async with mq.outbox(store).relay(interval=0.05) as relay:
            await until(lambda: relay.counters.sweeps > 1)
            sweeps = relay.counters.sweeps
            with noting_statements("acemq_outbox") as statements:
                assert "1 records are retired" in (await relay._health()).detail
                await until(lambda: relay.counters.sweeps > sweeps + 2)
        read = await most_entries_read(engine, "acemq_outbox", statements)
    assert read < 1_000


@POSTGRES
async def test_a_relay_that_has_published_little_finds_a_floor(place):
    store = await place.outbox()

    async def has_floor():
        released = await store.release_due(datetime.now(UTC), 10)
        return released is not None and (await store.advance(1, [], 0)).is_partial

    async with place.engine.execution_options(isolation_level="REPEATABLE READ").begin() as backup:
        await backup.exec_driver_sql("SELECT 1")
        await fill(place.engine, "sent", 60_000, "NULL")
        await place.execute("UPDATE acemq_outbox SET published_at = 1")
        await until_async(has_floor)


@POSTGRES
async def test_a_late_commit_waits_for_no_complete_look(place, last_complete_look):
    store = await place.outbox()
    await pass_one(place, store, "before")
    old = replace(record("late", key="k"), created_at=datetime(2020, 1, 1, tzinfo=UTC))
    await last_complete_look(place, store)
    async with place.session() as session, session.begin():
        await store.add(old, session)
        for id in "abc":
            await pass_one(place, store, id)
    await place.add(store, record("next", key="k"))
    assert await fetched(store) == ["late", "next"]


@POSTGRES
async def test_a_timer_waits_for_no_look_however_late_it_is(place, last_complete_look, floors):
    store = await place.outbox()
    now = datetime.now(UTC)
    await place.add(
        store, replace(record("timer"), created_at=now - timedelta(hours=2), due_at=now - timedelta(hours=1))
    )
    await last_complete_look(place, store)
    floors(3_600)
    assert await fetched(store) == []
    assert await store.release_due(now, 10) == 1
    assert await fetched(store) == ["timer"]


@POSTGRES
@pytest.mark.parametrize("key", ["k", None])
async def test_a_retry_below_the_floor_waits_only_for_its_pause(place, last_complete_look, key):
    store = await place.outbox(backoff=3)
    await place.add(store, replace(record("failed", key=key), created_at=datetime(2020, 1, 1, tzinfo=UTC)))
    assert await store.failed("failed", "refused", (await store.advance(1, [], 0)).token)
    await last_complete_look(place, store)

    async def is_tried_again():
        return await fetched(store) == ["failed"]

    await until_async(is_tried_again)


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_a_wait_for_a_lock_does_not_lengthen_the_pause_after_a_look(place, mq, log, monkeypatch):
    monkeypatch.setattr(outbox_floors, "SLOW_LOOK_SECONDS", 0)
    monkeypatch.setattr(outbox_floors, "ROWS_BETWEEN_PROBES", 1)
    store = await place.outbox()
    await pass_one(place, store, "first")
    async with place.engine.begin() as migration:
        await migration.exec_driver_sql("LOCK TABLE acemq_outbox")
        looking = asyncio.create_task(store.advance(1, [], 0))
        await asyncio.sleep(1)
    assert (await looking).status is not None
    found = store._leases._floors
    assert max(found._look_at, found._complete_look_at) <= time.monotonic() + 1
    async with mq.outbox(store).relay():
        await place.add(store, replace(record("timer"), due_at=datetime.now(UTC) + timedelta(seconds=1)))
        await drained(store)
    assert log.ids == ["timer"]


@POSTGRES
async def test_no_floor_outlasts_a_restore(place, last_complete_look, floors):
    store = await place.outbox()
    await last_complete_look(place, store)
    floors(3_600)
    assert await fetched(store) == []
    await place.execute("TRUNCATE acemq_outbox RESTART IDENTITY")
    await place.add(store, *of_key("k", 5))
    assert await fetched(store) == [f"k{number}" for number in range(5)]


def place_on(server):
    return place_at("postgresql", server.url_of("postgres").replace("postgresql:", "postgresql+asyncpg:"))


@pytest.mark.services
@pytest.mark.timeout(180)
@pytest.mark.parametrize("fault", ["crash", "failover"])
async def test_a_lost_lease_loses_no_record_and_no_mark_and_its_token_changes_nothing(fault, mq, log):
    with ExitStack() as stack, ExitStack() as suspended:
        server = survivor = stack.enter_context(LocalPostgreSQL({}))
        if fault == "failover":
            survivor = server.make_standby()
            stack.callback(survivor.discard)
        async with place_on(server) as place:
            store = await place.outbox(lease=3_600)
            await place.add(store, *of_key("a", 2))
            first = await store.advance(10, [], 0)
            await place.add(store, *of_key("b", 3))
            await place.execute("UPDATE acemq_outbox SET attempts = 1 WHERE id = 'b0'")
            # Without these processes, only a commit that waits for it gets to the disk.
            helpers = "SELECT pid FROM pg_stat_activity WHERE backend_type IN ('walwriter', 'background writer')"
            for (pid,) in await place.execute(helpers):
                os.kill(pid, signal.SIGSTOP)
                suspended.callback(os.kill, pid, signal.SIGKILL)
            marking = await DbOutboxStore(place.engine, max_attempts=1).advance(10, ids_of(first), first.token)
            lost = await store.advance(10, [], 0)
            assert (marking.marked, ids_of(lost)) == (2, ["b0", "b1", "b2"])
        server.kill()
        suspended.close()
        if fault == "failover":
            survivor.take_over(server)
        else:
            server.start()
        async with place_on(survivor) as place:
            store = DbOutboxStore(place.engine)
            assert await store.pending_count() == 3
            again = await store.advance(10, [], 0)
            assert ids_of(again) == ids_of(lost)
            assert await store.give_back(ids_of(lost), lost.token) == 0
            assert await store.give_back(ids_of(again), again.token) == 3
            async with mq.outbox(store).relay():
                await drained(store)
    assert log.ids == ["b0", "b1", "b2"]
