"""A service with tenants or replicas: its claims, records, jobs and messages reach the tables that acemq reads."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from typing import Annotated

import pytest
from sqlalchemy import Delete, Insert, Update, create_engine, event, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from acemq import (
    App,
    ConfigurationError,
    DbIdempotencyStore,
    DbJobStore,
    DbOutboxStore,
    Depends,
    Message,
    Topology,
    TopologyError,
    UnitOfWork,
)
from acemq._drivers.sql import pool_gate
from acemq.jobs import Jobs
from acemq.patterns.outbox import relay
from acemq.stores.outbox_names import outbox_names
from tests.stores.relaying import SERVERS, record
from tests.support.waiting import NEVER, until

ON_POSTGRESQL = pytest.mark.parametrize("place", ["postgresql"], indirect=True)


def broker_url(place):
    url = place.engine.url
    return url.set(drivername=url.get_backend_name()).render_as_string(hide_password=False)


async def copy_tables_to_tenant(place):
    await place.execute("CREATE SCHEMA tenant")
    for (name,) in await place.execute("SELECT tablename FROM pg_tables WHERE schemaname = 'public'"):
        await place.execute(f"CREATE TABLE tenant.{name} (LIKE {name} INCLUDING ALL)")
        await place.execute(f"INSERT INTO tenant.{name} OVERRIDING SYSTEM VALUE SELECT * FROM {name}")


async def serve_an_order(place, get_session, *, has_copies=False):
    """Handle a message twice with a handler that sends in both ways and enqueues, and wait for each effect."""
    creating = App(broker_url(place), database=place.engine)
    creating.outbox(), creating.jobs()
    await creating.create_tables()
    if has_copies:
        await copy_tables_to_tenant(place)
    app, effects = App(broker_url(place), database=place.engine), []
    app.declare(Topology().queue("orders").queue("effects"))
    outbox, jobs = app.outbox(), app.jobs()

    @jobs.task("mail.v1")
    async def mail(order: int) -> None:
        effects.append(f"job {order}")

    @app.consume("effects", str)
    async def note(effect: str) -> None:
        effects.append(effect)

    @app.consume("orders", int, concurrency=1)
    @app.once()
    async def bill(order: int, session: Annotated[AsyncSession, Depends(get_session)]) -> None:
        await outbox.bind(session).send_many("effects", [f"record {order}", f"next {order}"], key="k")
        await app.mq.send("effects", f"message {order}", transaction=session)
        await mail.enqueue_in(session, order)

    expected = sorted(f"{kind} {order}" for kind in ("record", "next", "message", "job") for order in (1, 2))
    async with app.lifespan():
        for order in (1, 1, 2):
            await app.mq.send("orders", order, message_id=f"o-{order}")
        await until(lambda: set(effects) == set(expected))
    assert sorted(effects) == expected
    claims = "tenant.acemq_idempotency" if has_copies else "acemq_idempotency"
    assert await place.execute(f"SELECT count(*) FROM {claims} WHERE token > 0") == [(2,)]


@pytest.mark.full
@pytest.mark.parametrize(
    ("place", "has_copies", "switch"),
    [
        ("postgresql", True, "SET LOCAL search_path = tenant, public"),
        ("psycopg", False, "SET LOCAL search_path = tenant"),
        ("postgresql", True, "SET search_path = tenant"),
        ("mariadb", False, "USE information_schema"),
    ],
    indirect=["place"],
)
async def test_a_session_that_has_switched_to_the_schema_of_a_tenant(place, has_copies, switch):
    async def get_session() -> AsyncIterator[AsyncSession]:
        async with place.session() as session, session.begin():
            await session.execute(text(switch))
            yield session

    await serve_an_order(place, get_session, has_copies=has_copies)


def test_an_outbox_refuses_a_colon_in_the_name_of_its_database():
    with pytest.raises(ConfigurationError, match="has a colon"):
        DbOutboxStore("mysql://amy@localhost/shop:1")


@pytest.mark.full
@SERVERS
async def test_a_session_that_reads_from_a_replica(place):
    replica = create_async_engine(place.engine.url.set(database="never_asked"))

    class Routing(Session):
        def get_bind(self, mapper=None, clause=None):
            writes = self._flushing or isinstance(clause, Insert | Update | Delete)
            return (place.engine if writes else replica).sync_engine

    async def get_session() -> AsyncIterator[AsyncSession]:
        async with AsyncSession(sync_session_class=Routing) as session, session.begin():
            yield session

    await serve_an_order(place, get_session)


@ON_POSTGRESQL
async def test_a_fetch_finds_its_table_on_a_connection_that_was_left_in_the_schema_of_a_tenant(place):
    outbox, _ = await place.outbox(), await place.claims()
    await copy_tables_to_tenant(place)
    await place.add(outbox, record("m"))

    @event.listens_for(place.engine.sync_engine, "before_cursor_execute")
    def switch(connection, cursor, *_):
        cursor.execute("SET search_path = tenant")

    assert [each.id for each in (await outbox.claim(1)).records] == ["m"]


@ON_POSTGRESQL
async def test_stores_that_were_never_checked_find_their_schema_and_count_old_claims_of_a_tenant(place):
    outbox, _ = await place.outbox(), await place.claims()
    await copy_tables_to_tenant(place)
    async with place.session() as session, session.begin():
        await DbIdempotencyStore(place.engine, schema="tenant").claim_within("old", session)
        await session.execute(text("SET LOCAL search_path = tenant"))
        await DbOutboxStore(place.engine).add(record("a"), session)
        inbox = DbIdempotencyStore(place.engine)
        assert [(await inbox.claim_within(key, session)).answer for key in ("old", "new")] == ["duplicate", "claimed"]
    engine = create_engine(place.engine.url.set(drivername="postgresql+psycopg"))
    with engine.begin() as connection:
        connection.execute(text("SET LOCAL search_path = tenant"))
        DbOutboxStore(place.engine).add_sync(record("b"), connection)
    engine.dispose()
    assert await outbox.pending_count() == 2


@pytest.mark.full
@ON_POSTGRESQL
async def test_a_database_for_each_tenant_of_which_one_is_away_at_the_start(place, name):
    app, engines, mails, effects = App(f"memory://{name}", database=place.engine), {}, {}, []
    app.declare(Topology().queue("orders").queue("effects"))
    await app.create_tables()
    sick, healthy = (f"{place.engine.url.database}_{each}" for each in ("zenith", "acme"))

    async def administer(statement):
        async with place.engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
            await connection.execute(text(statement))

    async def mail(tenant: str) -> None:
        effects.append(("job", tenant))

    async def get_session(message: Message) -> AsyncIterator[AsyncSession]:
        async with AsyncSession(engines[message.payload]) as session, session.begin():
            yield session

    @app.consume("orders", str)
    @app.once()
    async def bill(tenant: str, unit: UnitOfWork, session: Annotated[AsyncSession, Depends(get_session)]) -> None:
        await unit.send_many("effects", [tenant])
        await mails[tenant].enqueue_in(session, tenant)

    @app.consume("effects", str)
    async def note(tenant: str) -> None:
        effects.append(("record", tenant))

    async with AsyncExitStack() as stack:
        for tenant in (sick, healthy):
            await administer(f"CREATE DATABASE {tenant}")
            engine = engines[tenant] = create_async_engine(place.engine.url.set(database=tenant))
            stack.push_async_callback(engine.dispose)
            for store in (DbOutboxStore(engine), DbIdempotencyStore(engine), DbJobStore(engine)):
                await store.create()
                await store.close()
            await engine.dispose()
            app.outbox(DbOutboxStore(engine))
            jobs = Jobs(DbJobStore(engine))
            mails[tenant] = jobs.task("mail.v1")(mail)
            app.work(jobs, "default")
        await administer(f"ALTER DATABASE {sick} ALLOW_CONNECTIONS false")
        await stack.enter_async_context(app.lifespan())
        await app.mq.send_many("orders", [sick] * 40 + [healthy])
        await until(lambda: len(effects) == 2)
        health = {part.name: part.status for part in (await app.mq.health()).parts}
        assert [health[f"outbox {each}.acemq_outbox"] for each in (sick, healthy)] == ["down", "up"]
        await administer(f"ALTER DATABASE {sick} ALLOW_CONNECTIONS true")
        await until(lambda: len(effects) == 82)


async def test_a_start_waits_for_the_databases_of_all_tenants_at_once_and_for_none_twice(tmp_path, monkeypatch):
    monkeypatch.setattr(relay, "START_CHECK_SECONDS", 0.05)
    app, waiting, waiting_at_timeout = App("memory://", close_timeout=0.01), set(), []

    class Silent(DbOutboxStore):
        async def check(self):
            waiting.add(self)
            try:
                await asyncio.Event().wait()
            finally:
                waiting_at_timeout.append(len(waiting))

    for number in range(3):
        app.outbox(Silent(f"sqlite:///{tmp_path}/tenant{number}.db"))
    async with app.lifespan():
        assert waiting_at_timeout == [3, 3, 3]


async def test_a_tenant_without_its_table_refuses_the_start(tmp_path):
    app = App("memory://")
    stores = [DbOutboxStore(f"sqlite:///{tmp_path}/{tenant}.db") for tenant in ("acme", "zenith")]
    async with AsyncExitStack() as stack:
        for store in stores:
            stack.push_async_callback(store.close)
            app.outbox(store)
        await stores[0].create()
        with pytest.raises(TopologyError, match="there is no table 'acemq_outbox'"):
            await stack.enter_async_context(app.lifespan())


@pytest.mark.full
@ON_POSTGRESQL
async def test_the_calls_of_an_outbox_share_one_connection_of_the_tenants_pool(place, monkeypatch):
    monkeypatch.setattr(pool_gate, "GROW_AFTER_SECONDS", NEVER.total_seconds())
    store = DbOutboxStore(place.engine)
    await store.create()
    await place.engine.dispose()
    await asyncio.gather(store.claim(10), store.purge(), store.status())
    assert place.engine.pool.checkedin() == 1


async def test_a_relay_makes_its_first_purge_after_its_first_fetch(tmp_path):
    app, calls = App("memory://"), []

    class Noting(DbOutboxStore):
        async def claim(self, most):
            batch = await super().claim(most)
            calls.append("fetched")
            return batch

        async def release_due(self, now, most):
            await super().release_due(now, most)
            return 0  # The relay of an empty outbox would make no fetch.

        async def purge(self, **options):
            calls.append("purges")
            return 0

    store = Noting(f"sqlite:///{tmp_path}/acme.db")
    async with AsyncExitStack() as stack:
        stack.push_async_callback(store.close)
        await store.create()
        app.outbox(store)
        async with app.lifespan():
            await until(lambda: "purges" in calls)
    assert calls[0] == "fetched"


def test_outboxes_are_named_by_what_tells_them_apart():
    urls = ("one/acme", "one/acme?schema=eu", "one/zenith", "two:6432/zenith", "one/acme?prefix=other_")
    assert outbox_names([DbOutboxStore(f"postgresql://{url}") for url in urls]) == [
        "acme.acemq_outbox",
        "acme.eu.acemq_outbox",
        "one:5432/zenith.acemq_outbox",
        "two:6432/zenith.acemq_outbox",
        "other_outbox",
    ]


@SERVERS
async def test_tenants_with_their_own_tables_keep_their_claims_there_like_the_released_versions(place):
    inbox = await place.claims()
    tenants = [f"{place.engine.url.database}_{each}" for each in "ab"]
    is_postgresql = place.engine.dialect.name == "postgresql"
    like = "acemq_idempotency INCLUDING ALL" if is_postgresql else "acemq_idempotency"

    async def claim(tenant):
        async with place.session() as session, session.begin():
            await session.execute(text(f"SET LOCAL search_path = {tenant}" if is_postgresql else f"USE {tenant}"))
            return (await inbox.claim_within("order-7", session)).answer

    async with place.session() as session, session.begin():
        await inbox.claim_within("before the first tenant", session)
    for tenant in tenants:
        await place.execute(f"CREATE SCHEMA {tenant}")
        await place.execute(f"CREATE TABLE {tenant}.acemq_idempotency (LIKE {like})")
    assert [await claim(each) for each in tenants * 2] == ["claimed"] * 2 + ["duplicate"] * 2
    await place.execute(f"DROP TABLE {tenants[0]}.acemq_idempotency")
    await place.execute(f"UPDATE {tenants[1]}.acemq_idempotency SET expires_at = 0")
    assert await inbox.purge() == 1
