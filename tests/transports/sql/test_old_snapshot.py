"""Queues on PostgreSQL beside an old snapshot: what their statements read, and that no floor hides a message."""

import asyncio
from datetime import timedelta

import pytest

import acemq
from acemq import Message, Topology
from acemq._drivers.sql import looks
from acemq.transports.sql import fetch, floors
from tests.support.waiting import until, until_async
from tests.transports.sql.bulk_rows import analyze_idle, fill
from tests.transports.sql.engines import engine_for
from tests.transports.sql.parts import parts_of
from tests.transports.sql.replayed import most_entries_read, noting_statements

pytestmark = pytest.mark.full
HOUR = 3_600


@pytest.fixture(params=["asyncpg", "psycopg"])
def url(request, postgres_url):
    return f"{postgres_url.replace('postgresql:', f'postgresql+{request.param}:')}?create_schema=true"


@pytest.fixture
async def engine(url):
    engine = engine_for(url)
    yield engine
    await engine.dispose()


@pytest.fixture
async def backup(mq, engine):
    async with engine.execution_options(isolation_level="REPEATABLE READ").begin() as connection:
        await connection.exec_driver_sql("SELECT 1")
        yield


@pytest.fixture
def last_look(monkeypatch):
    """Let each fetch be complete, and find a new floor. Gives a function after which a queue keeps its floor."""
    monkeypatch.setattr(fetch, "COMPLETE_FETCH_SECONDS", 0)
    monkeypatch.setattr(floors, "SLOW_LOOK_SECONDS", -1)
    monkeypatch.setattr(floors, "FLOOR_SECONDS", HOUR)
    monkeypatch.setattr(floors, "PAUSE_PER_COMPLETE_LOOK_TIME", 10**9)
    monkeypatch.setattr(looks, "LONGEST_PAUSE_SECONDS", 0)

    async def look(mq, queue="q"):
        for _ in range(3):
            await pass_one(mq, queue)
        for name in ("SHORTEST_PAUSE_SECONDS", "LONGEST_PAUSE_SECONDS"):
            monkeypatch.setattr(looks, name, HOUR)
        await pass_one(mq, queue)
        assert floor_of(mq, queue) is not None

    return look


def floor_of(mq, queue="q"):
    parts = parts_of(mq)
    return parts.fetcher._floors.of(parts.topology.queue_id_of(queue)).floor


async def pass_one(mq, queue="q"):
    await mq.send(queue, "passing")
    assert await taken(mq, queue) == ["passing"]


async def taken(mq, queue="q", most=10):
    messages = await mq.pull_many(queue, str, most=most)
    for each in messages:
        await each.accept()
    return [each.payload for each in messages]


async def execute(engine, statement):
    async with engine.begin() as connection:
        await connection.exec_driver_sql(statement)


async def leave_dead_rows(mq, engine, count, queue="q"):
    await mq.send(queue, "old")
    async with engine.begin() as connection:
        await connection.run_sync(fill, queue, count)
    await execute(engine, "UPDATE acemq_message SET state = 1")
    await execute(engine, "DELETE FROM acemq_message")
    await analyze_idle(engine, "acemq_message")


@pytest.mark.usefixtures("backup", "last_look")
@pytest.mark.parametrize("options", [{}, {"type": "classic", "priorities": 3}], ids=["plain", "priorities"])
async def test_no_fetch_look_renewal_or_acknowledgement_reads_the_dead_rows(url, mq, engine, options):
    await mq.declare(Topology().queue("aged", **options))
    await leave_dead_rows(mq, engine, 20_000, "aged")
    async with acemq.connect(f"{url}&listen=false") as consumer:
        for _ in range(4):
            await pass_one(consumer, "aged")
        with noting_statements("acemq_message") as statements:
            await consumer.send("aged", "new")
            message = await consumer.pull("aged", str)
            parts = parts_of(consumer)
            assert await parts.settler.renew(list(parts.pulled.held), timedelta(seconds=30))
            await message.accept()
            assert await taken(consumer, "aged") == []
    assert await most_entries_read(engine, "acemq_message", statements) < 500


async def test_a_quiet_queue_finds_a_floor_by_itself_and_drops_it_without_dead_rows(mq, engine):
    async def has_floor():
        await pass_one(mq)
        assert await taken(mq) == []
        return floor_of(mq) is not None

    async def has_none():
        await analyze_idle(engine, "acemq_message")
        return not await has_floor()

    async with engine.execution_options(isolation_level="REPEATABLE READ").begin() as backup:
        await backup.exec_driver_sql("SELECT 1")
        await leave_dead_rows(mq, engine, 40_000)
        await until_async(has_floor)
    await until_async(has_none)


async def test_a_late_commit_is_not_overtaken_within_its_key(mq, engine, last_look):
    handled = []

    async def book(message: Message[str]) -> None:
        handled.append(message.payload)

    ledger = await mq.ordered("ledger", str).partitions(1).keyed_by(lambda text: text[0]).declare()
    async with ledger.consume(book):
        async with engine.begin() as slow:
            await ledger.send("a opened", transaction=slow)
            for number in range(4):
                await ledger.send(f"b {number}")
                await until(lambda number=number: f"b {number}" in handled)
            await last_look(mq)
            await ledger.send("b last")
            await until(lambda: "b last" in handled)
            assert floor_of(mq, ledger.queues[0]) is not None
        await ledger.send("a closed")
        await until(lambda: "a closed" in handled)
    assert handled[-2:] == ["a opened", "a closed"]


@pytest.mark.usefixtures("backup", "last_look")
async def test_a_queue_that_is_first_read_beside_an_open_writer_skips_its_dead_rows(mq, engine):
    await mq.declare(Topology().queue("taken-over"))
    await leave_dead_rows(mq, engine, 20_000, "taken-over")
    for _ in range(3):
        await pass_one(mq)
    async with engine.begin() as slow:
        await mq.send("taken-over", "late", transaction=slow)
        await pass_one(mq, "taken-over")
        with noting_statements("acemq_message") as statements:
            await pass_one(mq, "taken-over")
    await mq.send("taken-over", "new")
    assert await taken(mq, "taken-over") == ["late", "new"]
    assert await most_entries_read(engine, "acemq_message", statements) < 500


async def test_a_delay_that_has_ended_before_its_commit_is_found(mq, engine, last_look):
    async with engine.begin() as slow:
        await mq.send("q", "late", delay=0.01, transaction=slow)
        await asyncio.sleep(1.1)
        await last_look(mq)
    assert await taken(mq) == ["late"]


@pytest.mark.parametrize("most_listed", [100, 1])
async def test_messages_that_another_process_requeues_come_first(url, mq, last_look, monkeypatch, most_listed):
    monkeypatch.setattr(floors, "MAX_LISTED_ROWS", most_listed)
    await mq.send_many("q", list("abc"))
    async with acemq.connect(url) as other:
        assert len(await other.pull_many("q", str, most=3)) == 3
        await last_look(mq)
    await mq.send("q", "d")
    assert await taken(mq) == list("abcd")


async def test_a_worker_of_the_last_release_requeues_below_the_floor(mq, engine, last_look):
    """It changes the row, and tells no process which one."""
    await mq.send("q", "delayed", delay=HOUR / 2)
    await last_look(mq)
    await execute(engine, "UPDATE acemq_message SET state = 0")
    await mq.send("q", "new")
    assert await taken(mq) == ["delayed", "new"]


async def test_a_message_whose_lease_ends_is_found(url, mq, last_look):
    await mq.send("q", "lost")
    async with acemq.connect(url) as other:
        assert await other.pull("q", str) is not None
        parts = parts_of(other)
        await last_look(mq)
        await parts.settler.renew(list(parts.pulled.held), timedelta(milliseconds=1))
        parts.kill()
    await asyncio.sleep(0.01)
    assert await taken(mq) == ["lost"]


@pytest.mark.parametrize("floor_seconds", [HOUR, 1])
async def test_an_idle_consumer_wakes_when_a_delay_below_the_floor_ends(mq, last_look, monkeypatch, floor_seconds):
    monkeypatch.setattr(floors, "FLOOR_SECONDS", floor_seconds)
    monkeypatch.setattr("acemq.transports.sql.wake_ups.NOTIFIED_POLL_SECONDS", HOUR)
    handled = asyncio.Event()

    async def take(message: Message[str]) -> None:
        handled.set()

    await mq.send("q", "delayed", delay=4)
    await last_look(mq)
    async with mq.consume("q", str, take):
        await until(handled.is_set)


@pytest.mark.usefixtures("last_look")
async def test_a_floor_stays_below_the_ready_messages_of_each_priority(mq):
    await mq.declare(Topology().queue("urgent", type="classic", priorities=3))
    await mq.send("urgent", "low", priority=0)
    for _ in range(5):
        await mq.send_many("urgent", ["high", "high"], priority=2)
        assert await taken(mq, "urgent", 2) == ["high", "high"]
    await mq.send("urgent", "middle", priority=1)
    assert await taken(mq, "urgent") == ["middle", "low"]
    assert floor_of(mq, "urgent") is not None


@pytest.mark.usefixtures("last_look")
async def test_a_look_from_the_last_floor_keeps_what_was_requeued_below_it(url, mq):
    await mq.send("q", "requeued")
    async with acemq.connect(url) as other:
        assert await other.pull("q", str) is not None
        for _ in range(4):
            await pass_one(mq)
        assert floor_of(mq).listed
    await mq.send("q", "new")
    assert await taken(mq) == ["requeued", "new"]


@pytest.mark.usefixtures("last_look")
async def test_only_a_complete_look_reads_the_dead_rows_and_finds_what_a_person_has_changed(mq, engine, monkeypatch):
    await mq.send("q", "far", delay=2 * HOUR)
    for _ in range(4):
        await pass_one(mq)
    await execute(engine, "UPDATE acemq_message SET state = 0")
    assert await taken(mq) == []
    monkeypatch.setattr(floors, "LONGEST_COMPLETE_PAUSE_SECONDS", 0)
    assert await taken(mq) == ["far"]


async def test_no_floor_outlasts_a_restore(mq, engine, last_look):
    await last_look(mq)
    await execute(engine, "TRUNCATE acemq_message RESTART IDENTITY")
    await mq.send_many("q", list("abcdefgh"))
    assert await taken(mq) == list("abcdefgh")


async def test_no_floor_outlasts_a_lost_connection(mq, engine, last_look):
    """A server that has crashed may give the last numbers again."""
    await last_look(mq)
    await execute(engine, "ALTER TABLE acemq_message ALTER seq RESTART")
    parts_of(mq).reconnector.report_loss("on purpose")
    await mq.send_many("q", list("abcdefgh"))
    assert await taken(mq) == list("abcdefgh")


@pytest.mark.usefixtures("last_look")
async def test_a_delay_is_found_after_the_clock_was_set_back_beside_an_open_writer(mq, engine):
    async with engine.begin() as slow:
        await pass_one(mq)
        await pass_one(mq)
        await mq.send("q", "far", delay=2 * HOUR, transaction=slow)
        await pass_one(mq)
        parts = parts_of(mq)
        queue = parts.fetcher._floors.of(parts.topology.queue_id_of("q"))
        horizon = queue._writers.horizon
        queue._writers.horizon = looks.Horizon(horizon.seq, horizon.at + HOUR * 1_000_000)
        queue.floor = None  # It has ended with the step of the clock.
        await pass_one(mq)
        await mq.send("q", "delayed", delay=0.01)
        await asyncio.sleep(0.02)
        assert await taken(mq) == ["delayed"]
