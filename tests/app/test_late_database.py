"""An `App` whose `database=` is a function: its declarations need no settings."""

import functools

import pytest
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from acemq import App, ConfigurationError, DbIdempotencyStore, Routes, Topology, UnitOfWork
from tests.support.waiting import until


def declare_everything(app, seen):
    app.declare(Topology().queue("orders").queue("plain").queue("many"))
    outbox, jobs = app.outbox(), app.jobs()
    ledger = app.ordered("ledger", int).partitions(1).keyed_by(str).hold_keys()
    app.bus(Routes(), idempotency=app.inbox())

    @app.consume("orders", int)
    @app.once(outbox=outbox)
    async def book(order: int, unit: UnitOfWork) -> None:
        await unit.send(ledger, order)

    @app.consume("plain", int, idempotency=app.inbox())
    async def plain(order: int) -> None: ...

    @app.consume_batches("many", int)
    @app.once()
    async def many(orders: list[int], unit: UnitOfWork) -> None: ...

    @ledger.consume()
    @app.once()
    async def post(order: int, unit: UnitOfWork) -> None:
        await unit.send(pipeline, order)

    @app.once()
    async def pack(order: int, unit: UnitOfWork) -> None:
        await notify.enqueue_in(unit.session, order)

    pipeline = app.pipeline("shipping", int).step("pack", pack)

    @jobs.task("notify")
    @app.once()
    async def notify(order: int, unit: UnitOfWork) -> None:
        seen.append(order)

    @jobs.task("sweep")
    async def sweep() -> None: ...

    jobs.schedule("nightly", "0 3 1 1 *", sweep.call())
    app.work(jobs, "further")
    return outbox


async def test_the_function_is_called_once_and_by_no_declaration(tmp_path, name):
    engines, seen = [], []

    @functools.lru_cache(maxsize=0)  # It is wrapped as a cached function is, but shows each call.
    def get_engine():
        engines.append(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
        return engines[-1]

    app = App(f"memory://{name}", database=get_engine)
    outbox = declare_everything(app, seen)
    assert engines == []
    assert type(app.inbox()) is DbIdempotencyStore
    await app.create_tables()
    async with async_sessionmaker(engines[0]).begin() as session:
        await outbox.bind(session).send("orders", 7)
    async with app.lifespan():
        await until(lambda: seen == [7])
    assert len(engines) == 1


def test_a_store_has_its_name_and_keeps_its_options_without_an_engine(tmp_path):
    settings = {}
    store = App(database=lambda: create_engine(settings["DATABASE_URL"])).outbox().store
    store.max_attempts = 3
    assert store.name == "acemq_outbox"
    assert not hasattr(store, "__wrapped__")
    settings["DATABASE_URL"] = f"sqlite:///{tmp_path}/shop.db"
    with pytest.raises(AttributeError, match=r"call `await store\.create\(\)`"):
        store.create_tables()
    assert (store.location.url.database, store.max_attempts) == (f"{tmp_path}/shop.db", 3)


async def test_a_function_that_fails_ends_the_start_and_is_called_again(tmp_path, name):
    settings = {}
    app = App(f"memory://{name}", database=lambda: create_async_engine(settings["DATABASE_URL"]))
    declare_everything(app, [])
    with pytest.raises(ConfigurationError, match=r"database=.*<lambda> has failed: KeyError: 'DATABASE_URL'"):
        await app.run()
    settings["DATABASE_URL"] = f"sqlite+aiosqlite:///{tmp_path}/shop.db"
    await app.create_tables()
    async with app.lifespan():
        assert app.mq.state.last_error is None


async def test_a_check_that_needs_the_engine_is_made_at_the_start(tmp_path, name):
    app = App(f"memory://{name}", database=lambda: create_engine(f"sqlite:///{tmp_path}/shop.db"))

    @app.consume("orders", int)
    @app.once()
    async def book(order: int, unit: UnitOfWork) -> None: ...

    with pytest.raises(ConfigurationError, match="needs an asynchronous engine"):
        await app.run()


async def test_a_function_that_returns_no_engine_is_refused(name):
    with pytest.raises(ConfigurationError, match="has returned a str; let it return"):
        await App(f"memory://{name}", database=lambda: "sqlite://").run()


async def asynchronous(): ...


@pytest.mark.parametrize("given", [asynchronous, lambda url: url, async_sessionmaker()])
def test_what_cannot_give_an_engine_is_refused_at_once(given):
    with pytest.raises(ConfigurationError, match="database"):
        App(database=given)
