"""No time ends a wait for room in the database. An operator sees the message or job that waits, and can end it.

A quota of SQLite gives the error of a full disk. `test_full_disk.py` has file systems that are really full.
"""

from datetime import timedelta
from types import SimpleNamespace

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import Ack, ConfigurationError, From, Message, PartitionFailure, RetryPolicy, Topology
from acemq.app import outages
from acemq.cli.exit_codes import ExitCode
from acemq.connection import runtime_of
from acemq.core.ack import UNCLAIMED
from acemq.deck import Deck
from acemq.jobs.tasks import store_calls
from acemq.jobs.worker.once import claim
from acemq.patterns.once import outages as once_outages
from tests.cli.conftest import run as run
from tests.deck.confirming import confirm
from tests.deck.shop import Visitor, by_header
from tests.jobs.databases import execute
from tests.stores.shop import note, running
from tests.stores.shop import shop as shop
from tests.support.urls import short_memory_url
from tests.support.waiting import LIMIT, until, until_async

LARGE = 9
TOO_LARGE = "its own statement may be too large"


class Imports:
    """An ordered queue whose handler finds no room for the numbers in `unfit`."""

    def __init__(self, shop, **options):
        self.shop, self.app = shop, shop.app(**options)
        self.unfit, self.tries, self.notices = {LARGE}, 0, []
        self.app.declare(Topology().queue("failed"))
        self.outbox = self.app.outbox()
        self.queue = self.app.ordered("imports", int).partitions(1).keyed_by(lambda _: "amy")

        @self.app.once(failures_to="failed")
        async def load(number: int, session: shop.Session):
            await self.write(number, session)

        @self.app.consume("failed", int)
        async def cancel(notice: Message[int]):
            self.notices.append(notice)

        self.load = load

    async def write(self, number, session):
        self.tries += 1
        if number in self.unfit:
            # The error ends the transaction, so the quota is lifted on the driver's own connection.
            driver = (await (await session.connection()).get_raw_connection()).driver_connection
            await driver.execute_fetchall("PRAGMA max_page_count = 1")
            try:
                await session.execute(sa.text("INSERT INTO notes VALUES (zeroblob(500000))"))
            finally:
                await driver.execute_fetchall("PRAGMA max_page_count = 1000000")
        await note(session, number)

    async def send(self, *numbers):
        for number in numbers:
            await self.queue.send(number, message_id=f"m-{number}")

    def loaded(self):
        return [int(each) for each in execute(self.shop.url, "SELECT what FROM notes ORDER BY rowid")]


@pytest.fixture
def short_pauses(monkeypatch):
    monkeypatch.setattr(UNCLAIMED, "delay", UNCLAIMED.delay / 50)
    monkeypatch.setattr(claim, "_FULL_DISK_SECONDS", 0.1)


acemq_url = pytest.fixture(short_memory_url)


@pytest.mark.parametrize("form", ["plain", "skip", "concurrency", "batches", "paused"])
async def test_an_operator_skips_the_message_that_waits_and_the_next_ones_follow(shop, form):
    imports = Imports(shop)
    if form == "skip":
        imports.queue.on_failure(PartitionFailure.SKIP)
    if form == "batches":

        @imports.queue.consume_batches()
        @imports.app.once(failures_to="failed")
        async def load_all(numbers: list[int], session: shop.Session):
            for each in numbers:
                await imports.write(each, session)
    else:
        imports.queue.consume(**({"concurrency": 4} if form == "concurrency" else {}))(imports.load)
    async with running(imports.app, imports.outbox) as h:
        await imports.send(LARGE, 1, 2)
        await h.advance(30)
        queue = await imports.queue.declared()
        assert (imports.loaded(), imports.notices, queue.halted_partitions) == ([], [], {})
        partitions = [each for each in runtime_of(h.mq).consumers if each.queue == "imports.0" and form == "paused"]
        for each in partitions:
            each.pause()
        await h.advance(10)
        assert await (queue.skip(key="amy") if form == "concurrency" else queue.skip(0)) == "m-9"
        for each in partitions:
            each.resume()
        await h.run_until_idle(60)
        (letter,) = await h.dead_letters("imports.0", int)
    assert (imports.loaded(), letter.id, letter.failure.error_type) == (
        [1, 2],
        "m-9",
        "sqlalchemy.exc.OperationalError",
    )
    assert "database or disk is full" in letter.failure.reason
    assert [(each.payload, each.failure.is_final) for each in imports.notices] == [(LARGE, True)]


async def test_the_message_of_a_held_key_that_waits_can_be_skipped(shop):
    imports, closed = Imports(shop), {1}

    @imports.queue.on_failure(PartitionFailure.STOP, attempts=1).hold_keys().consume()
    @imports.app.once()
    async def load(number: int, session: shop.Session):
        assert number not in closed
        await imports.write(number, session)

    imports.app.declare(Topology().queue("other"))
    imports.app.consume("other", int)(imports.load)
    async with running(imports.app, imports.outbox) as h:
        await imports.send(1, LARGE, 2)
        await h.advance(5)
        closed.clear()
        (queue := await imports.queue.declared()).resume()
        await h.advance(30)
        (held,) = queue.held_keys
        assert (held.message_id, held.is_retried, "disk is full" in held.error) == ("m-9", True, True)
        assert await queue.skip(key="amy") == "m-9"
        await h.advance(30)
        assert [each.id for each in await h.dead_letters("imports.0", int)] == ["m-9"]
    assert imports.loaded() == [1, 2]


async def test_the_entry_of_a_stream_waits_for_room_without_an_attempt(shop):
    imports = Imports(shop)
    imports.app.declare(Topology().stream("log"))
    imports.app.stream("log", int).read(start=From.first())(imports.load)
    async with running(imports.app, imports.outbox) as h:
        await h.mq.send("log", LARGE)
        await h.advance(30)
        assert imports.tries > 3
        imports.unfit.clear()
        await h.advance(60)
    assert imports.loaded() == [LARGE]


async def test_a_message_that_now_waits_for_something_else_cannot_be_skipped(shop):
    imports = Imports(shop)

    @imports.queue.consume()
    @imports.app.once(failures_to="failed")
    async def load(number: int, session: shop.Session):
        return Ack.in_progress() if imports.tries else await imports.write(number, session)

    async with running(imports.app, imports.outbox) as h:
        await imports.send(LARGE)
        await h.advance(30)
        with pytest.raises(ConfigurationError, match="is not halted"):
            await (await imports.queue.declared()).skip(0)


@pytest.mark.full
async def test_a_disk_that_is_full_for_over_an_hour_ends_nothing_and_the_oldest_message_is_named(
    shop, caplog, monkeypatch
):
    monkeypatch.setattr(UNCLAIMED, "delay", UNCLAIMED.delay * 12)
    monkeypatch.setattr(outages, "FULL_DISK_SECONDS", outages.FULL_DISK_SECONDS * 12)
    imports = Imports(shop)
    imports.unfit = {1, 2, 3, 100}
    imports.queue.on_failure(PartitionFailure.SKIP).consume()(imports.load)
    imports.app.declare(Topology().queue("orders"))
    imports.app.consume("orders", int)(imports.load)

    def named():
        """The report of a stalled consumer can quote the same text."""
        return [
            each.getMessage() for each in caplog.records if each.module == "outages" and TOO_LARGE in each.getMessage()
        ]

    async with running(imports.app, imports.outbox) as h:
        await h.mq.send("orders", 100, message_id="oldest")
        await h.advance(62)
        await imports.send(1, 2, 3)
        await h.advance(500)
        assert "Free space on its disk" in str(await h.mq.health())
        assert named() == []
        await h.advance(200)
        oldest = "the database has no room for message oldest of 'orders', which has waited"
        assert f"{oldest} 12 min. If the disk has room, {TOO_LARGE}" in str(await h.mq.health())
        await h.advance(timedelta(hours=1))
        assert [each.startswith(oldest) for each in named()] == [True] * 7
        imports.unfit.clear()
        await h.advance(120)
        assert await h.dead_letters("orders", int) == await h.dead_letters("imports.0", int) == []
    assert ([each for each in imports.loaded() if each != 100], len(imports.loaded())) == ([1, 2, 3], 4)
    assert imports.notices == []


def test_a_wait_that_has_long_ended_does_not_count_and_a_backlog_does_not_displace_the_oldest(monkeypatch):
    monkeypatch.setattr(outages, "_MAX_REMEMBERED_MESSAGES", 2)
    clock = SimpleNamespace(now=0.0, monotonic=lambda: clock.now)
    waits = outages.RoomWaits(clock)
    for clock.now in (0.0, 4_000.0):
        for work in "abcd":
            waits.add(work, "full")
        assert "Free space" in waits.problem
    clock.now += 600
    for work in "dcab":
        waits.add(work, "full")
    assert "which has waited 10 min" in waits.problem
    clock.now += 60
    assert waits.problem is None


@pytest.mark.full
@pytest.mark.parametrize("surface", ["command", "deck"])
async def test_the_commands_and_the_deck_show_the_wait_and_skip_it(shop, short_pauses, acemq_url, run, surface):
    imports = Imports(shop, url=acemq_url, control="all")
    imports.queue.consume()(imports.load)
    await imports.app.create_tables()
    async with imports.app.lifespan():
        await imports.send(LARGE, 1)
        await until(lambda: imports.tries > 1)
        if surface == "command":
            listed = " ".join((await run("ordered", "ls")).out.split())
            assert "WAITS FOR ROOM imports, partition 0" in listed
            assert "acemq ordered skip imports 0 --message m-9" in listed
            assert "is not halted" in (await run("ordered", "resume", "imports", "0")).err
            assert (await run("ordered", "skip", "imports", "0", "--message", "m-1", "--yes")).code != ExitCode.DONE
            assert (await run("ordered", "skip", "imports", "0", "--message", "m-9", "--yes")).code == ExitCode.DONE
        else:
            amy = Visitor(Deck(imports.app, authorize=by_header))
            page = await amy.open("queues/ordered/imports")
            assert "Partition 0 waits for room" in page.text
            await confirm(amy, await amy.press(page, "Skip the message"), "skip 1")
        await until(lambda: imports.loaded() == [1])
        assert (await imports.app.mq.depth("imports.0.dlq")).ready == 1


@pytest.mark.full
@pytest.mark.parametrize("has_copy", [True, False])
async def test_the_message_that_waits_can_be_seen_before_its_skip(shop, short_pauses, acemq_url, has_copy):
    imports = Imports(shop, url=acemq_url, control="all")
    imports.unfit = {987654321}
    imports.queue.consume()(imports.load)
    await imports.app.create_tables()
    async with imports.app.lifespan():
        if has_copy:
            async with async_sessionmaker(shop.engine).begin() as session:
                await imports.outbox.bind(session).send(imports.queue, 987654321, message_id="m-9")
        else:
            await imports.queue.send(987654321, message_id="m-9")
        await until(lambda: imports.tries > 1)
        amy, viewer = (Visitor(Deck(imports.app, authorize=by_header), role) for role in ("purge", "view"))
        queue, tree = await amy.open("queues/ordered/imports"), await amy.open("explain/m-9")
        for page in (queue, tree, await amy.press(queue, "Skip the message")):  # The process itself shows the body.
            assert ("987654321" in page.text, "as it was sent" in page.text) == (True, False)
        assert ("Waits for room in imports, partition 0" in tree.text, "Resume" in tree.text) == (True, False)
        for address in ("queues/ordered/imports", "explain/m-9"):
            assert "987654321" not in (await viewer.open(address)).html


@pytest.mark.full
async def test_a_job_that_has_waited_long_is_named_and_can_be_cancelled(shop, short_pauses, monkeypatch, caplog):
    monkeypatch.setattr(once_outages, "LONG_ROOM_WAIT_SECONDS", 0.3)
    monkeypatch.setattr(store_calls, "_LOG_AGAIN_SECONDS", 0.1)
    imports = Imports(shop, url="memory://")
    imports.queue.consume()(imports.load)

    @imports.app.jobs().task("load", retry=RetryPolicy.fixed(2, delay=3_600))
    @imports.app.once()
    async def load(number: int, session: shop.Session) -> None:
        await imports.write(number, session)

    await imports.app.create_tables()
    async with imports.app.lifespan():
        job = await load.enqueue(LARGE)
        text = f"the database has no room for job {job.id}"

        async def is_named():
            return text in str(await imports.app.mq.health()) and text in caplog.text

        await until_async(is_named)
        await job.cancel()
        assert (await job.wait(LIMIT)).reason == "cancelled"


@pytest.mark.full
@pytest.mark.parametrize("shop", ["mariadb"], indirect=True)
async def test_a_table_in_memory_that_is_too_small_for_one_import_does_not_stop_the_others(shop, short_pauses):
    app, runs = shop.app(url="memory://"), []
    queue = app.ordered("imports", int).partitions(1).keyed_by(str)

    @queue.consume()
    @app.once()
    async def load(rows: int, session: shop.Session):
        runs.append(rows)
        await session.execute(sa.text("CREATE OR REPLACE TEMPORARY TABLE incoming (name CHAR(200)) ENGINE=MEMORY"))
        await session.execute(sa.text(f"INSERT INTO incoming SELECT seq FROM seq_1_to_{rows}"))
        await note(session, rows)

    await app.create_tables()
    async with app.lifespan():
        await queue.send_many([500_000, 10])
        await until(lambda: len(runs) > 3)
        await (await queue.declared()).skip(0)
        await until(lambda: shop.notes() == ["10"])
        assert "The table 'incoming' is full" in (await app.mq.pull("imports.0.dlq", int)).failure.reason


@pytest.mark.full
@pytest.mark.parametrize("shop", ["postgresql"], indirect=True)
async def test_a_temporary_table_on_the_disk_of_the_tables_uses_no_attempt(shop, short_pauses):
    app, tries = shop.app(url="memory://", retry=RetryPolicy.none()), []
    app.declare(Topology().queue("imports"))
    message = 'could not extend file "base/16384/t3_16456": No space left on device'

    @app.consume("imports", int)
    async def load(number: int, session: shop.Session):
        tries.append(number)
        if len(tries) < 4:
            await session.execute(sa.text(f"DO $$ BEGIN RAISE disk_full USING MESSAGE = '{message}'; END $$"))
        await note(session, number)

    async with app.lifespan():
        await app.mq.send("imports", 1)
        await until(lambda: shop.notes() == ["1"])
