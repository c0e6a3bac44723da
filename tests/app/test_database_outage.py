"""An outage of the database of an `App` uses no attempt of a handler without `once`."""

import asyncio

import pytest
from sqlalchemy import NullPool, event, make_url, text
from sqlalchemy.ext.asyncio import create_async_engine

from acemq import Ack, App, FatalError, RetryPolicy, Topology
from acemq.app import outages
from acemq.core.ack import UNCLAIMED
from acemq.patterns.ordered import handovers
from tests.stores.places import url_for
from tests.support.proxy import Proxy
from tests.support.waiting import until, until_async

NO_RETRY = RetryPolicy.none()


@pytest.fixture(autouse=True)
def short_pauses(monkeypatch):
    monkeypatch.setattr(UNCLAIMED, "delay", UNCLAIMED.delay / 250)
    monkeypatch.setattr(outages, "PROBE_PAUSE_SECONDS", 0.02)


class Database:
    """A SQLite file that can refuse connections as a server does."""

    def __init__(self, path):
        self.engine = create_async_engine(f"sqlite+aiosqlite:///{path}", poolclass=NullPool)
        self.is_away = False
        self.logins = 0
        event.listen(self.engine.sync_engine, "do_connect", self._connect)

    def _connect(self, *_):
        self.logins += 1
        if self.is_away:
            raise ConnectionRefusedError("refused")


@pytest.fixture
def database(tmp_path):
    return Database(tmp_path / "own.db")


async def query(engine, statement="SELECT 1"):
    async with engine.begin() as connection:
        await connection.execute(text(statement))


class Service:
    """An `App` whose one handler awaits `work`, and has a single attempt."""

    def __init__(self, name, engine, work, form="queue", **options):
        self.app = app = App(f"memory://{name}", database=engine)
        self.calls = self.done = 0

        async def handle(_):
            self.calls += 1
            result = await work()
            self.done += result is None
            return result

        if form == "ordered":
            ledger = app.ordered("q", int).partitions(1).keyed_by(str)
            ledger.consume(retry=NO_RETRY)(handle)
            self.send = ledger.send
        elif form == "step":
            self.send = app.pipeline("q", int).step("read", handle, retry=NO_RETRY).send
        else:
            app.declare(Topology().queue("q"))
            consume = app.consume_batches if form == "batch" else app.consume
            consume("q", int, retry=NO_RETRY, **options)(handle)
            self.send = lambda number: app.mq.send("q", number)

    async def has_dead_letter(self):
        return (await self.app.mq.depth("q.dlq")).ready == 1

    async def outlast(self, begin, end, cause="cannot be reached"):
        async with self.app.lifespan():
            begin()
            await self.send(1)
            await until(lambda: self.calls > 3)
            health = await self.app.mq.health()
            assert (health.status, f"the database of this App {cause}" in str(health)) == ("degraded", True)
            end()
            await until(lambda: self.done)
            await until_async(self.is_up)

    async def is_up(self):
        return (await self.app.mq.health()).status == "up"


def outage_of(database):
    return lambda: setattr(database, "is_away", True), lambda: setattr(database, "is_away", False)


@pytest.mark.parametrize("form", ["queue", "step", "ordered", pytest.param("batch", marks=pytest.mark.full)])
async def test_a_message_waits_for_the_database(name, database, form):
    await Service(name, database.engine, lambda: query(database.engine), form).outlast(*outage_of(database))


@pytest.mark.parametrize("is_returned", [False, True])
async def test_the_error_may_be_wrapped_or_returned(name, database, is_returned):
    async def work():
        try:
            await query(database.engine)
        except OSError as error:
            if is_returned:
                return Ack.retry(error)
            raise LookupError("no settings") from error

    await Service(name, database.engine, work).outlast(*outage_of(database))


@pytest.mark.parametrize("cause", ["other system", "other database", "statement", "fatal"])
async def test_any_other_failure_counts(name, database, tmp_path, cause):
    other = Database(tmp_path / "other.db")
    other.is_away = True

    async def work():
        if cause == "other system":
            raise ConnectionRefusedError("the carrier is away")
        try:
            await query(other.engine if cause == "other database" else database.engine, "SELECT missing")
        except OSError as error:
            if cause == "fatal":
                raise FatalError("now or never") from error
            raise

    service = Service(name, database.engine, work)
    async with service.app.lifespan():
        database.is_away = cause in ("other system", "fatal")
        await service.send(1)
        await until_async(service.has_dead_letter)
    assert (service.calls, database.logins) == (1, cause != "other system")


async def test_a_process_without_its_database_leaves_its_partitions(name, database, tmp_path, monkeypatch):
    monkeypatch.setattr(handovers, "CHECK_SECONDS", 0.02)
    monkeypatch.setattr(handovers, "PATIENCE_SECONDS", 0.04)
    reached = Database(tmp_path / "own.db")
    cut_off = Service(name, database.engine, lambda: query(database.engine), "ordered")
    healthy = Service(name, reached.engine, lambda: query(reached.engine), "ordered")
    async with cut_off.app.lifespan(), healthy.app.lifespan():
        database.is_away = True
        await cut_off.send(1)
        await until(lambda: healthy.done)
    assert cut_off.calls


@pytest.fixture(params=["postgresql", "mariadb"])
async def server(request, tmp_path):
    url = make_url(url_for(request.param, request, tmp_path))
    async with Proxy(url.host, url.port) as proxy:
        engine = create_async_engine(url.set(port=proxy.port))
        await query(engine, "CREATE TABLE notes (number INT)")
        yield engine, proxy
        await engine.dispose()


@pytest.mark.full
async def test_a_server_that_refuses_connections(name, server):
    engine, proxy = server
    service = Service(name, engine, lambda: query(engine))
    await service.outlast(lambda: (proxy.refuse(), proxy.cut()), lambda: proxy.refuse(False))


@pytest.mark.full
async def test_a_silent_server_that_makes_the_handler_late(name, server):
    engine, proxy = server
    await engine.dispose()
    service = Service(name, engine, lambda: query(engine), handler_timeout=2)
    await service.outlast(lambda: proxy.swallow("to_client"), proxy.release)


@pytest.mark.full
async def test_a_lost_connection_is_forgiven_once_while_the_server_answers(name, server):
    engine, proxy = server

    async def work():
        async with engine.connect() as connection:
            proxy.cut()
            await connection.execute(text("SELECT 1"))

    service = Service(name, engine, work)
    async with service.app.lifespan():
        await service.send(1)
        await until_async(service.has_dead_letter)
    assert service.calls == 2


@pytest.mark.full
@pytest.mark.parametrize("server", ["postgresql"], indirect=True)
async def test_a_server_that_has_become_a_replica(name, server):
    engine, _ = server
    is_replica = asyncio.Event()
    await engine.dispose()

    @event.listens_for(engine.sync_engine, "do_connect")
    def connect(dialect, record, arguments, options):
        options["server_settings"] = {"default_transaction_read_only": "on" if is_replica.is_set() else "off"}

    service = Service(name, engine, lambda: query(engine, "INSERT INTO notes VALUES (1)"))
    await service.outlast(is_replica.set, is_replica.clear, "is read-only")
