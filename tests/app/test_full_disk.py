"""A file system that is really full costs no attempt, and the work goes on when there is room."""

import asyncio
import secrets
import shutil
from collections.abc import AsyncIterator
from contextlib import ExitStack
from datetime import timedelta

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker

from acemq import App, DbOutboxStore, Depends, Message, RetryPolicy, Topology, connect
from acemq.app import outages
from acemq.core.ack import UNCLAIMED
from acemq.jobs import JobContext
from acemq.jobs.worker.once import claim
from acemq.ops.attention.overview import read_overview
from acemq.ops.base.sources import Sources
from tests.cli.conftest import run as run
from tests.jobs.databases import async_engine, execute
from tests.services import CannotBeHad
from tests.services.small_disk import small_disk
from tests.support.waiting import LIMIT, until, until_async

pytestmark = pytest.mark.full

NO_RETRY = RetryPolicy.none()
LARGE = "x" * 60_000
"""It fits into no free page."""


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch):
    monkeypatch.setattr(UNCLAIMED, "delay", UNCLAIMED.delay / 50)
    monkeypatch.setattr(outages, "FULL_DISK_SECONDS", 3.0)
    monkeypatch.setattr(claim, "_FULL_DISK_SECONDS", 0.1)


@pytest.fixture(params=["sqlite", "postgresql"])
def place(request, tmp_path):
    """The disk, and the URL of a database on it. PostgreSQL keeps its log elsewhere, as it would stop without room."""
    server = request.getfixturevalue("postgresql") if request.param == "postgresql" else None
    (folder := (tmp_path if server is None else server.data.parent) / "small").mkdir(exist_ok=True)
    with ExitStack() as stack:
        try:
            disk = stack.enter_context(small_disk(folder, megabytes=24))
        except CannotBeHad as reason:
            pytest.skip(str(reason))
        if server is None:
            yield disk, f"sqlite:///{folder}/shop.db"
            return
        shutil.chown(folder, server.data.owner())
        server.execute(f"CREATE TABLESPACE small LOCATION '{folder}'")
        stack.callback(server.execute, "DROP TABLESPACE small")
        server.execute("CREATE DATABASE small TABLESPACE small")
        stack.callback(server.drop_database, "small")
        yield disk, server.url_of("small")


class Shop:
    def __init__(self, name, disk, url):
        self.broker, self.disk, self.url = f"memory://{name[-24:].strip('-')}", disk, url
        execute(url, "CREATE TABLE invoices (body TEXT)")
        if url.startswith("postgresql"):
            execute(url, "ALTER TABLE invoices ALTER body SET STORAGE EXTERNAL")  # It would compress the body.
        self.engine = async_engine(url)
        self.app = App(self.broker, name="shop", database=self.engine, control="resume")
        self.app.declare(Topology().queue("orders", dead_letter=True))
        self.calls = 0

    async def get_session(self) -> AsyncIterator[AsyncSession]:
        async with async_sessionmaker(self.engine).begin() as session:
            yield session

    async def bill(self, session):
        self.calls += 1
        if self.calls == 1:
            self.disk.fill()
        await session.execute(sa.text("INSERT INTO invoices VALUES (:body)"), {"body": LARGE})

    def invoices(self):
        return execute(self.url, "SELECT count(*) FROM invoices")[0]

    async def names(self, problem):
        """Whether both the health and the overview have this text."""
        async with connect(self.broker) as mq:

            async def connected():
                return mq

            overview = await read_overview(Sources(broker=connected, queues=("orders",)), within=LIMIT)
        return problem in str(await self.app.mq.health()) and any(problem in each.detail for each in overview.entries)

    async def is_up(self):
        return (await self.app.mq.health()).status == "up"


@pytest.fixture
async def shop(name, place):
    shop = Shop(name, *place)
    yield shop
    await shop.engine.dispose()


@pytest.mark.parametrize("has_once", [True, False], ids=["once", "plain"])
async def test_a_message_waits_for_room(shop, has_once):
    async def handle(order: int, session: AsyncSession = Depends(shop.get_session)) -> None:
        await shop.bill(session)

    shop.app.consume("orders", int, retry=NO_RETRY)(shop.app.once()(handle) if has_once else handle)
    await shop.app.create_tables()
    async with shop.app.lifespan():
        await shop.app.mq.send("orders", 1)
        await until(lambda: shop.calls > 3)
        await until_async(lambda: shop.names("the database has no room"))
        shop.disk.free()
        await until_async(shop.is_up)
        assert (shop.invoices(), (await shop.app.mq.depth("orders.dlq")).ready) == (1, 0)


@pytest.fixture
def acemq_url(shop):
    return shop.broker


async def test_a_skip_that_waits_for_room_stays_listed_and_can_be_repeated(shop, run, caplog, monkeypatch):
    for module in ("acemq.cli.control", "acemq.ops.attention.broker"):
        monkeypatch.setattr(f"{module}.LATE_AFTER", timedelta(seconds=-1))
    shop.app.declare(Topology().queue("failed"))
    shop.app.outbox()
    queue, notices = shop.app.ordered("scans", str).partitions(1).keyed_by(lambda _: "amy"), []

    @queue.consume()
    @shop.app.once(failures_to="failed")
    async def store(scan: str, session: AsyncSession = Depends(shop.get_session)) -> None:
        await shop.bill(session)

    @shop.app.consume("failed", str)
    async def cancel(notice: Message[str]) -> None:
        notices.append(notice.envelope.causation_id)

    await shop.app.create_tables()
    async with shop.app.lifespan():
        await queue.send(secrets.token_hex(30_000), message_id="large")  # Its notice needs new pages.
        await queue.send("small")
        await until(lambda: shop.calls > 1)
        declared = await queue.declared()
        first = asyncio.create_task(declared.skip(0))
        await until(lambda: "could not remember a refusal" in caplog.text)
        second = asyncio.create_task(declared.skip(0))
        listed = " ".join((await run("ordered", "ls")).out.split())
        shop.disk.free()
        assert await asyncio.gather(first, second) == ["large", "large"]
        await until(lambda: notices and shop.invoices())
        assert (notices, shop.invoices(), (await shop.app.mq.depth("scans.0.dlq")).ready) == (["large"], 1, 1)
    assert "WAITS FOR ROOM scans, partition 0" in listed
    assert "to catch up the database has no room" in listed


@pytest.mark.parametrize("role", ["step", "task"])
async def test_a_function_with_once_waits_for_room(shop, role):
    @shop.app.once()
    async def bill(session: AsyncSession = Depends(shop.get_session)) -> None:
        await shop.bill(session)

    async def flow(job: JobContext) -> None:
        await job.step("bill", bill)

    retry = NO_RETRY if role == "step" else RetryPolicy.fixed(2, delay=3_600)  # A single attempt is never repeated.
    task = shop.app.jobs().task("bill", retry=retry)(flow if role == "step" else bill)
    await shop.app.create_tables()
    async with shop.app.lifespan():
        handle = await task.enqueue()
        await until(lambda: shop.calls > 3)
        await until_async(lambda: shop.names("the database has no room"))
        shop.disk.free()
        job = await handle.wait(LIMIT)
        assert (job.state, job.attempt, shop.invoices()) == ("succeeded", 1, 1)
        await until_async(shop.is_up)


async def test_the_record_of_a_finished_step_waits_for_room(shop, caplog):
    async def charge() -> str:
        shop.calls += 1
        shop.disk.fill()
        return "".join(str(hash((number,)))[-6:] for number in range(9_000))  # It cannot be compressed into a page.

    @shop.app.jobs().task("pay", retry=NO_RETRY)
    async def pay(job: JobContext) -> None:
        await job.step("charge", charge)

    await shop.app.create_tables()
    async with shop.app.lifespan():
        handle = await pay.enqueue()
        await until(lambda: "waits for the job store: the database has no room" in caplog.text)
        shop.disk.free()
        assert ((await handle.wait(LIMIT)).state, shop.calls) == ("succeeded", 1)


async def test_a_relay_waits_for_room_in_its_outbox(shop):
    outbox = shop.app.outbox(relay=False)
    await shop.app.create_tables()
    async with shop.app.lifespan():
        async with async_sessionmaker(shop.engine).begin() as session:
            for order in range(300):  # Their leases need new pages.
                await outbox.bind(session).send("orders", order)
        shop.disk.fill()
        async with shop.app.mq.outbox(DbOutboxStore(shop.engine)).relay(interval=0.05) as relay:
            await until(lambda: relay.state == "failing")
            await until_async(lambda: shop.names("disk is full" if "sqlite" in shop.url else "No space left"))
            shop.disk.free()
            await until(lambda: relay.counters.published >= 300)
        assert (relay.counters.failed, (await shop.app.mq.depth("orders")).ready) == (0, 300)


async def test_a_relay_waits_for_room_in_a_database_that_is_its_broker(place, tmp_path):
    disk, url = place
    engine = async_engine(f"sqlite:///{tmp_path}/outbox.db")
    app = App(url if "sqlite" in url else f"{url}?create_schema=true", name="shop", database=engine)
    app.declare(Topology().queue("orders"))
    outbox = app.outbox(relay=False)
    await app.create_tables()
    async with app.lifespan(), app.mq.outbox(DbOutboxStore(engine)).relay(interval=0.05) as relay:
        disk.fill()
        async with async_sessionmaker(engine).begin() as session:
            await outbox.bind(session).send("orders", "".join(str(hash((number,))) for number in range(9_000)))
        await until(lambda: relay.counters.given_back or relay.counters.failed)
        disk.free()
        await until(lambda: relay.counters.published)
        assert (relay.counters.failed, (await app.mq.depth("orders")).ready) == (0, 1)
    await engine.dispose()
