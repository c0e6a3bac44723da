"""acemq leaves the engines, the logins, the logs and the traces of a program alone."""

import asyncio
import logging
import subprocess
import sys
import types
from uuid import uuid4

import asyncpg
import pytest
import sqlalchemy as sa
from opentelemetry import context
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.util import await_only

import acemq
from acemq import App, ConfigurationError, DbOutboxStore, Depends, Topology
from acemq._drivers.sql import hooks
from acemq._drivers.sql.watch.engines import note_worker, watch_of
from acemq.jobs import JobContext
from tests.drivers.watched import ADVISORY_LOCKS, become_worker, on, proxied, rounds, run
from tests.drivers.watched import short_ticks as short_ticks
from tests.drivers.watched import url as url
from tests.support.waiting import LIMIT_SECONDS, until

pytestmark = pytest.mark.real_time


class Shop:
    """An order passes the outbox, a handler with `once`, and a job with a session."""

    def __init__(self, engine, name):
        self.engine, self.shipped = engine, []
        self.app = app = App(f"memory://{name}", database=engine)
        app.declare(Topology().queue("orders"))
        self.outbox = app.outbox()

        async def opened():
            async with AsyncSession(engine) as session:
                yield session

        @app.jobs().task("ship")
        async def ship(order: int, session: AsyncSession = Depends(opened)) -> None:
            await session.execute(sa.text("DELETE FROM acemq_outbox WHERE id = 'none'"))
            await session.commit()
            self.shipped.append(order)

        @app.consume("orders", int)
        @app.once()
        async def bill(order: int, session: AsyncSession = Depends(opened)) -> None:
            await ship.enqueue_in(session, order)

    async def order(self, number):
        async with self.engine.begin() as connection:
            await self.outbox.bind(connection).send("orders", number)
        await until(lambda: number in self.shipped)

    async def __aenter__(self):
        await self.app.create_tables()
        self.running = self.app.lifespan()
        await self.running.__aenter__()
        return self

    async def __aexit__(self, *error):
        await self.running.__aexit__(*error)
        await self.engine.dispose()


def warnings_in(caplog):
    return [each.getMessage() for each in caplog.records if each.levelno >= logging.WARNING]


async def test_no_listener_is_added_for_a_transaction_or_to_all_engines(tmp_path, name, monkeypatch):
    import acemq.transports.sql.transaction  # noqa: F401

    added = []
    async with Shop(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"), name) as shop:
        await shop.order(1)
        monkeypatch.setattr(sa.event, "listen", lambda *given, **_: added.append(given))
        await shop.order(2)
        monkeypatch.undo()
    assert added == []
    events = sa.create_engine("sqlite://").dispatch
    listeners = [each for name in events._event_names for each in getattr(events, name)]
    assert [each for each in listeners if each.__module__.startswith("acemq")] == []


@on("asyncpg")
@pytest.mark.full
async def test_further_connections_of_the_given_engine_need_no_listener_on_all_dialects(url, name, monkeypatch):
    listened, refusals = [], []
    monkeypatch.setattr(hooks, "_listen_to_all_dialects", lambda: listened.append(True))
    shop = Shop(engine := create_async_engine(url), name)
    shop.app.declare(Topology().queue("audits"))

    async def opened():
        async with AsyncSession(engine) as session:
            yield session

    async def read() -> None:
        async with engine.connect() as own:
            await own.execute(sa.select(1))

    @shop.app.jobs().task("count", keep_result=60)
    async def count(job: JobContext, session: AsyncSession = Depends(opened)) -> None:
        await asyncio.gather(job.step("one", read), job.step("other", read))

    @shop.app.consume("audits", int)
    @shop.app.once()
    async def audit(order: int, session: AsyncSession = Depends(opened)) -> None:
        try:
            async with engine.begin() as second:
                await second.execute(sa.text("DELETE FROM acemq_outbox"))
        except acemq.FatalError as error:
            refusals.append(str(error))

    async with shop:
        await (await count.enqueue()).result(timeout=LIMIT_SECONDS)
        await shop.app.mq.send("audits", 1)
        await until(lambda: refusals)
    assert "writes in a second transaction" in refusals[0]
    assert not listened


@on("asyncpg")
@pytest.mark.full
async def test_a_process_that_only_has_a_store_is_not_watched(url):
    async with proxied(url) as (engine, proxy):
        await run(engine, "SELECT pg_sleep(1.5)")
        assert proxy.accepted == 1


@on("asyncpg")
@pytest.mark.full
@pytest.mark.parametrize("value", ["true", "false"])
async def test_a_variable_turns_the_watch_off(url, name, value, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_WATCH", value)
    async with Shop(create_async_engine(url), name) as shop, shop.engine.connect() as connection:
        await shop.order(1)
        assert bool(await connection.scalar(sa.text(f"{ADVISORY_LOCKS} AND mode = 'ShareLock'"))) == (value == "true")


def test_a_wrong_value_of_the_switch_is_refused(monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_WATCH", "never")
    with pytest.raises(ConfigurationError, match="ACEMQ_DATABASE_WATCH='never' must be true or false"):
        DbOutboxStore("postgresql://127.0.0.1/shop")


@on("asyncpg")
@pytest.mark.full
@pytest.mark.parametrize("way", ["async_creator", "async_creator_fn", "password", "do_connect", "connect"])
async def test_login_code_is_awaited_only_on_the_loop_of_the_program(url, postgres_url, way, caplog):
    loops = {asyncio.get_running_loop()}

    async def note_loop():
        loops.add(asyncio.get_running_loop())

    async def log_in(**_):
        await note_loop()
        return await asyncpg.connect(postgres_url)

    options = {
        "async_creator": {"async_creator": log_in},
        "async_creator_fn": {"connect_args": {"async_creator_fn": log_in}},
        "password": {"connect_args": {"password": note_loop}},
    }
    engine = create_async_engine(url, **options.get(way, {}))
    if way not in options:
        sa.event.listen(engine.sync_engine, way, lambda *_: await_only(note_loop()))
    note_worker(engine)
    await run(engine)
    await rounds(engine, 2)
    assert bool(watch_of(engine.sync_engine).inspector.probes.heard_at) == (way == "connect")
    await engine.dispose()
    assert (len(loops), warnings_in(caplog)) == (1, [])


@on("asyncpg")
@pytest.mark.full
async def test_a_probe_without_rights_warns_once_and_pauses(url, caplog):
    async with proxied(url) as (owner, proxy):
        await run(owner, f"CREATE USER {url.database}")
        await run(owner, "REVOKE SELECT ON pg_stat_activity FROM PUBLIC")
        engine = create_async_engine(owner.url.set(username=url.database))
        note_worker(engine)
        await run(engine)
        await rounds(engine, 5)
        await engine.dispose()
        assert proxy.accepted == 3
    (warning,) = warnings_in(caplog)
    assert "Let its user read pg_stat_activity" in warning


@on("asyncpg", "asyncmy")
@pytest.mark.full
async def test_an_idle_worker_logs_nothing_and_is_not_traced(url, name, caplog, monkeypatch):
    monkeypatch.setitem(sys.modules, "opentelemetry.instrumentation", types.ModuleType("instrumentation"))
    engine, statements = create_async_engine(url), {True: [], None: []}

    @sa.event.listens_for(engine.sync_engine, "before_cursor_execute")
    def trace(connection, cursor, statement, *_):
        statements[context.get_value("suppress_instrumentation")].append(statement)

    async with Shop(engine, name) as shop:
        await shop.order(1)
        assert any("id = 'none'" in each for each in statements[None])
        statements = {True: [], None: []}
        caplog.clear()
        await rounds(engine, 3)
        await until(lambda: statements[True])
        assert (statements[None], warnings_in(caplog)) == ([], [])


@on("pgbouncer")
@pytest.mark.full
async def test_an_asyncpg_engine_that_is_set_up_for_a_pooler_works(url, name, caplog):
    engine = create_async_engine(
        url.set(drivername="postgresql+asyncpg", query={"prepared_statement_cache_size": "0"}),
        poolclass=sa.NullPool,
        connect_args={"statement_cache_size": 0, "prepared_statement_name_func": lambda: f"__{uuid4()}__"},
    )
    async with Shop(engine, name) as shop:
        await asyncio.gather(*map(shop.order, range(20)))
        await become_worker(engine)
    broker = f"{url.set(drivername='postgresql')}?listen=false&create_schema=true"
    async with acemq.connect(broker, engine=engine) as mq:
        await mq.declare(Topology().queue("q"))
        await asyncio.gather(*(mq.send("q", number) for number in range(20)))
        assert (await mq.depth("q")).ready == 20
    assert sorted(shop.shipped) == list(range(20))
    assert "prepared statement" not in caplog.text


@on("pgbouncer")
@pytest.mark.full
@pytest.mark.parametrize("driver", ["asyncpg", "psycopg"])
async def test_a_relay_keeps_no_connection_of_an_engine_without_a_pool(url, driver):
    """Each connection remembers its prepared statements, which another session of the pooler does not have."""
    names = {"prepared_statement_name_func": lambda: f"__{uuid4()}__"} if driver == "asyncpg" else {}
    engine = create_async_engine(url.set(drivername=f"postgresql+{driver}"), poolclass=sa.NullPool, connect_args=names)
    store = DbOutboxStore(engine)
    await store.create()
    store.use_own_pool()
    try:
        for _ in range(8):  # psycopg prepares a statement at its sixth run.
            await store.claim(1)
        async with engine.begin() as neighbour:
            await neighbour.execute(sa.select(1))  # It takes the session that the store has used.
            assert not (await store.claim(1)).records
    finally:
        await store.close()


@on("pgbouncer")
@pytest.mark.full
async def test_a_psycopg_engine_works_behind_a_pooler(url, name):
    async with Shop(create_async_engine(url, connect_args={"prepare_threshold": None}), name) as shop:
        for number in range(8):
            await shop.order(number)
    assert shop.shipped == list(range(8))


@on("pgbouncer", "asyncpg")
@pytest.mark.full
def test_the_doctor_names_the_setting_of_a_pooler(url, monkeypatch):
    monkeypatch.setenv("ACEMQ_DATABASE_URL", str(url.set(drivername="postgresql")))
    command = [sys.executable, "-m", "acemq", "doctor", "--url", "memory://"]
    said = subprocess.run(command, capture_output=True, text=True, check=True, timeout=LIMIT_SECONDS).stdout
    for setting in ("idle_transaction_timeout", "notify=False"):
        assert (setting in said) == ("psycopg" in url.drivername)


@on("pgbouncer")
@pytest.mark.full
def test_the_doctor_asks_the_pooler_of_a_broker_with_the_login_of_the_app(url, tmp_path):
    address = f"postgresql+psycopg://{url.host}:{url.port}/{url.database}"
    login = f"Credentials({url.username!r}, {url.password or 'unused'!r})"
    (tmp_path / "shop.py").write_text(
        f"from acemq import App, Credentials\napp = App({address!r}, credentials={login})"
    )
    for words in (("tables", "create"), ("doctor",)):
        command = [sys.executable, "-m", "acemq", *words, "--app", "shop:app"]
        said = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, timeout=LIMIT_SECONDS, check=False)
    assert "idle_transaction_timeout" in said.stdout, said
