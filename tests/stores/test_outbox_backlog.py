"""A burst, or many records that fail: fetches stay cheap, and good records leave."""

import sqlite3
from contextlib import closing
from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace
from sqlalchemy import event

from acemq import DbOutboxStore
from tests.stores.places import Place, engine_for
from tests.stores.relaying import EACH, POSTGRES, fill, log, record
from tests.support.waiting import until
from tests.transports.sql.bulk_rows import analyze_idle, rows_read

__all__ = ["log"]

HOUR = timedelta(hours=1)


@pytest.mark.full
@POSTGRES
@pytest.mark.parametrize("published", [0, 10_000])
async def test_a_burst_after_an_idle_analysis_is_fetched_without_reading_it_for_each_record(place, published):
    await place.outbox()
    engine = engine_for(place.engine.url, pool_size=1)  # so that one session has the plans and the counts
    store = DbOutboxStore(engine)
    await fill(engine, "sent", published, "n")
    await analyze_idle(engine, "acemq_outbox")
    for _ in range(12):  # until driver and server keep a plan
        await store.claim(100)
    await fill(engine, "burst", 2_000, "NULL")
    before = await rows_read(engine, "acemq_outbox")
    batch = await store.claim(100)
    assert await store.published([each.id for each in batch.records], batch.token) == 20
    read = await rows_read(engine, "acemq_outbox") - before
    await engine.dispose()
    assert 400 < read < 10_000


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_file_that_was_analysed_while_small_and_idle_is_not_read_whole(place, mq, log):
    store = await place.outbox()
    await place.add(store, *(record(f"m-{n}") for n in range(30)))
    await mq.outbox(store).sweep()
    await place.execute("ANALYZE")
    due = {"ceiling": 10, "most": 100, "lease": 1, "looked_at": 400, "tag": 0}
    plan = [row.detail for row in await place.execute(f"EXPLAIN QUERY PLAN {store._statements.fetch.text}", **due)]
    assert any("acemq_outbox_pending" in step for step in plan)
    assert not [step for step in plan if step.startswith(("SCAN r", "SCAN f", "SCAN acemq"))]


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
@pytest.mark.parametrize("key", ["NULL", "'k' || n", "'k' || (n % 20)"])
async def test_a_fetch_from_a_file_takes_no_more_steps_in_a_longer_backlog(place, key):
    store = await place.outbox()

    async def steps_with(name, count):
        await place.execute(
            f"WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < {count}) "
            "INSERT INTO acemq_outbox (id, order_key, exchange_name, routing_key, body, headers, created_at) "
            f"SELECT '{name}' || n, {key}, '', 'q', '', '{{}}', n FROM g"
        )
        steps, due = [], {"ceiling": 10, "most": 100, "lease": 1, "looked_at": 400, "tag": 0}
        with closing(sqlite3.connect(place.engine.url.database)) as file:
            file.set_progress_handler(lambda: steps.append(1), 100)
            file.execute("BEGIN")
            assert file.execute(store._statements.fetch.text, due).fetchall()
        return len(steps)

    few = await steps_with("few", 1_000)
    assert await steps_with("many", 20_000) < 1.5 * few


async def check_that_retries_leave_room(place):
    store = await place.outbox()
    await place.add(store, *(record(f"bad-{n:02}") for n in range(20)))
    batch = await store.claim(20)
    for each in batch.records:
        await store.failed(each.id, "no queue", batch.token)
    await place.add(store, record("good"))
    assert "good" in [each.id for _ in range(2) for each in (await store.claim(5)).records]
    assert len((await store.claim(5)).records) == 5


@EACH
async def test_records_that_have_failed_do_not_fill_every_batch(place):
    await check_that_retries_leave_room(place)


async def test_records_that_have_failed_do_not_fill_every_batch_in_memory():
    await check_that_retries_leave_room(Place())


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_backlog_does_not_keep_a_failed_record_from_its_next_attempt(place):
    store = await place.outbox()
    await place.add(store, record("bad"), *(record(f"m-{n}") for n in range(30)))
    attempts = 0
    for _ in range(12):
        batch = await store.claim(1)
        attempts += batch.records[0].id == "bad" and await store.failed("bad", "no queue", batch.token)
    assert attempts == 3


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_trickle_after_a_full_batch_does_not_keep_a_failed_record_from_its_next_attempt(place):
    store = await place.outbox()
    await place.add(store, record("bad"))
    for _ in range(2):
        assert await store.failed("bad", "no queue", (await store.claim(1)).token)
    for id in "ab":
        await place.add(store, record(id))
        batch = await store.claim(10)
    assert {each.id for each in batch.records} == {"bad", "b"}


@EACH
async def test_the_failures_of_a_pass_are_marked_at_once_each_with_its_error(place, mq, diagnostics):
    store, updates = await place.outbox(backoff=HOUR), []
    await place.add(store, *(record(f"bad-{n}", queue=f"nowhere-{n % 2}") for n in range(10)))

    @event.listens_for(place.engine.sync_engine, "before_cursor_execute")
    def note(connection, cursor, statement, *_):
        updates.extend([statement] * ("last_error =" in statement))

    assert (await mq.outbox(store).sweep()).failed == 10
    assert len(updates) == 1
    failing = await store.failing()
    assert [(each.attempts, f"message {each.id} " in each.last_error) for each in failing] == [(1, True)] * 10
    assert await store.failed_many({each.id: "late" for each in failing}, 0) == 0
    assert [(each.name, each.destination) for each in diagnostics] == [
        ("acemq.outbox.retrying", f"nowhere-{n}") for n in range(2)
    ]
    assert "as are 4 more" in diagnostics[0].message


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_relay_does_not_pause_between_batches_that_fail(place, mq, log):
    store = await place.outbox(backoff=HOUR)
    await place.add(store, *(record(f"bad-{n}", queue="nowhere") for n in range(40)), record("good"))
    async with mq.outbox(store).relay(interval=HOUR, batch=2):
        await until(lambda: "good" in log.ids)


async def test_only_the_first_failure_of_a_record_is_reported_and_health_names_its_target(mq, diagnostics):
    store = await Place().outbox(max_attempts=100)
    await store.add(replace(record("bad", queue="ordrs"), created_at=datetime.now(UTC) - HOUR))
    for _ in range(3):
        await mq.outbox(store).sweep()
    assert [(each.name, each.message_id) for each in diagnostics] == [("acemq.outbox.retrying", "bad")]
    async with mq.outbox(store).relay(interval=HOUR) as relay:
        details = {part.name: part.detail for part in (await mq.health()).parts}
    assert "record bad to queue 'ordrs' fails" in details[relay.name]


async def test_a_sweep_publishes_the_records_of_a_key_in_order_and_tries_none_twice(mq, log):
    store = await Place().outbox()
    for each in (record("bad", queue="nowhere"), *(record(f"m-{n}", key="k") for n in range(7))):
        await store.add(each)
    swept = await mq.outbox(store).sweep(6)
    assert (swept.published, swept.failed) == (5, 1)
    assert log.ids == ["bad", *(f"m-{n}" for n in range(5))]
    assert (await mq.outbox(store).sweep()).published == 2


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "mariadb"], indirect=True)
async def test_following_records_are_found_without_reading_their_backlog(place):
    store = await place.outbox()
    await fill(place.engine, "burst", 20_000, "NULL", key="concat('k', least(n, 3))")

    async def reads():
        if place.name == "postgresql":
            return await rows_read(place.engine, store.name)
        return sum(int(count) for _, count in await place.execute("SHOW SESSION STATUS LIKE 'Handler_read%'"))

    await place.execute("ANALYZE" if place.name == "postgresql" else "ANALYZE TABLE acemq_outbox")
    before = await reads()
    assert len((await store.advance(100, [], 0)).following) == 97
    assert 100 < await reads() - before < 10_000
