"""Whose transaction a record is in: published are exactly those whose transaction committed."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace
from sqlalchemy import NullPool, create_engine, select, text
from sqlalchemy.exc import DBAPIError, IntegrityError, OperationalError
from sqlalchemy.ext.asyncio import AsyncSession, async_scoped_session, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

from acemq import (
    AceMQ,
    ConfigurationError,
    DbOutboxStore,
    EncodeError,
    Envelope,
    OutboxRecord,
    Topology,
    TopologyError,
    with_savepoints,
)
from acemq.patterns.outbox import Outbox
from acemq.stores.sql.store_engine import StoreEngine
from tests.stores.places import Place, Sql, begins_itself, engine_for
from tests.support.proxy import Proxy
from tests.support.tiers import full_after
from tests.support.waiting import until_async


def record(n: int, **fields: Any) -> OutboxRecord:
    return OutboxRecord.of("", "announced", n, envelope=Envelope.of("t", id=f"m-{n}"), **fields)


@asynccontextmanager
async def outbox_at(place: Sql, mq: AceMQ) -> AsyncIterator[Outbox]:
    await mq.declare(Topology().queue("announced"))
    yield mq.outbox(await place.outbox())


async def published(mq: AceMQ, outbox: Outbox) -> list[int]:
    while (await outbox.sweep()).published:
        pass
    return sorted([message.payload for message in await mq.pull_many("announced", int, most=1_000)])


@pytest.mark.full
async def test_published_are_exactly_the_committed(place: Sql, mq: AceMQ) -> None:
    async with outbox_at(place, mq) as outbox:
        # (a) a savepoint that was released, and then all of it is rolled back
        async with place.session() as session:
            async with session.begin_nested():
                await outbox.bind(session).send("announced", 1)
            await session.rollback()
        # (b) a savepoint that is rolled back, and what is outside of it is committed
        async with place.session() as session, session.begin():
            await outbox.bind(session).send("announced", 2)
            savepoint = await session.begin_nested()
            await outbox.bind(session).send("announced", 3)
            await savepoint.rollback()
        # (d) closed without a commit
        async with place.session() as session:
            await outbox.bind(session).send("announced", 4)
        # (e) two at once in one task, on a connection and in a session; SQLite has one writer
        async with place.session() as one:
            await outbox.bind(one).send("announced", 5)
            if place.name == "sqlite":
                await one.commit()
            async with place.engine.connect() as other:
                await outbox.bind(other).send("announced", 6)
                await other.rollback()
                await outbox.bind(other).send("announced", 7)
                await other.commit()
            await one.commit()
        assert await published(mq, outbox) == [2, 5, 7]


async def test_synchronous_ones_too(place: Sql, mq: AceMQ) -> None:
    async with outbox_at(place, mq) as outbox:

        def work(session: Session) -> None:
            with session.begin_nested() as savepoint:
                outbox.bind_sync(session).send("announced", 1)
                savepoint.rollback()
            outbox.bind_sync(session).send("announced", 2)
            session.commit()
            outbox.bind_sync(session.connection()).send("announced", 3)
            session.rollback()

        async with place.session() as session:
            await session.run_sync(work)
        assert await published(mq, outbox) == [2]


async def test_a_commit_that_fails_leaves_nothing(place: Sql, mq: AceMQ) -> None:
    async with outbox_at(place, mq) as outbox:
        await place.execute("CREATE TABLE parent (id INTEGER PRIMARY KEY)")
        deferred = "" if place.name == "mariadb" else "DEFERRABLE INITIALLY DEFERRED"
        await place.execute(f"CREATE TABLE child (id INTEGER, FOREIGN KEY (id) REFERENCES parent (id) {deferred})")
        session = place.session()
        await outbox.bind(session).send("announced", 1)
        inserting = session.execute(text("INSERT INTO child VALUES (1)"))
        if place.name == "mariadb":  # which defers no constraint
            with pytest.raises(IntegrityError):
                await inserting
        else:
            await inserting
            with pytest.raises(IntegrityError):
                await session.commit()
            await session.rollback()
        await session.close()
        async with place.session() as session, session.begin():
            await outbox.bind(session).send("announced", 2)
        assert await published(mq, outbox) == [2]


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "psycopg", "mariadb"], indirect=True)
@pytest.mark.parametrize("when", ["before", "during"])
async def test_a_connection_cut_before_and_during_its_commit(place: Sql, mq: AceMQ, when: str) -> None:
    url = place.engine.url
    assert url.host is not None
    assert url.port is not None
    async with outbox_at(place, mq) as outbox, Proxy(url.host, url.port) as proxy:
        await place.execute("CREATE TABLE work (id INTEGER)")
        engine = engine_for(url.set(port=proxy.port).render_as_string(hide_password=False))
        store = DbOutboxStore(engine)
        session = AsyncSession(engine)
        await session.execute(text("INSERT INTO work VALUES (1)"))
        await store.add(record(1), session)
        if when == "before":
            proxy.cut()
            with pytest.raises(DBAPIError):
                await session.commit()
        else:
            proxy.swallow("to_client")
            committing = asyncio.ensure_future(session.commit())

            async def is_there() -> bool:
                return bool(await place.execute("SELECT id FROM work"))

            await until_async(is_there)
            proxy.cut()
            with pytest.raises((DBAPIError, OSError)):
                await committing
        proxy.release()
        await session.close()
        await engine.dispose()
        worked = [row[0] for row in await place.execute("SELECT id FROM work")]
        assert worked == ([] if when == "before" else [1])
        assert await published(mq, outbox) == worked


@pytest.mark.full
async def test_a_session_is_not_flushed_and_not_ended(place: Sql, mq: AceMQ) -> None:
    async with outbox_at(place, mq) as outbox, place.session() as session:
        await outbox.bind(session).send("announced", 1)
        assert session.in_transaction()
        assert await outbox.store.pending_count() == 0
        await session.rollback()


@pytest.mark.full
async def test_scoped_sessions_are_sessions(place: Sql, mq: AceMQ) -> None:
    async with outbox_at(place, mq) as outbox:
        scoped = async_scoped_session(async_sessionmaker(place.engine), scopefunc=asyncio.current_task)
        store = outbox.store
        assert isinstance(store, DbOutboxStore)
        assert await store.add(record(1), scoped)
        await scoped.commit()
        await scoped.remove()
        assert await published(mq, outbox) == [1]


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_synchronous_engine_serves_writer_and_relay(place: Sql, mq: AceMQ) -> None:
    await mq.declare(Topology().queue("announced"))
    engine = create_engine(f"sqlite:///{place.engine.url.database}")
    begins_itself(engine)
    store = DbOutboxStore(engine)
    await store.create()
    sessions = scoped_session(sessionmaker(engine))
    assert store.add_sync(record(1), sessions)
    sessions.commit()
    sessions.remove()
    async with place.session() as session, session.begin():
        assert await store.add(record(2), session)  # by another driver, into the same file
    assert await published(mq, mq.outbox(store)) == [1, 2]
    engine.dispose()


# Bad input


@pytest.mark.full
async def test_an_id_is_taken_once(place: Sql) -> None:
    store = await place.outbox()
    assert await place.add(store, record(1), record(1), record(1, key="k")) == [True, False, False]
    assert await place.add(store, record(1)) == [False]
    assert await store.pending_count() == 1


async def test_an_id_with_another_destination_is_refused_and_the_transaction_goes_on(place: Sql, mq: AceMQ) -> None:
    async with outbox_at(place, mq) as outbox, place.session() as session:
        bound = outbox.bind(session)
        await bound.send("announced", 1, message_id="m")
        for exchange, routing_key in (("", "Announced"), ("events", "announced")):
            with pytest.raises(ConfigurationError, match="has this id with another destination"):
                await bound.publish(exchange, routing_key, 2, message_id="m")
        await bound.send("announced", 1, message_id="m")
        await session.commit()
        assert await published(mq, outbox) == [1]


@pytest.mark.parametrize("place", full_after(1, ["postgresql", "mariadb"]), indirect=True)
async def test_another_destination_is_noticed_in_a_record_that_is_younger_than_the_transaction(place: Sql) -> None:
    store = await place.outbox()
    async with place.session() as session:
        if place.engine.dialect.name == "mariadb":  # with it, the server itself refuses such a transaction
            await session.execute(text("SET SESSION innodb_snapshot_isolation = OFF"))
        await session.execute(text("SELECT count(*) FROM acemq_outbox"))
        await place.add(store, record(1))
        assert not await store.add(record(1), session)
        with pytest.raises(ConfigurationError, match="another destination"):
            await store.add(replace(record(1), routing_key="other"), session)


async def test_an_id_with_another_destination_is_refused_in_memory() -> None:
    store = await Place().outbox()
    assert await Place().add(store, record(1), record(1)) == [True, False]
    with pytest.raises(ConfigurationError, match="to queue 'other' is not written"):
        await Place().add(store, replace(record(1), routing_key="other"))


@pytest.mark.parametrize("place", full_after(1, ["sqlite", "postgresql", "mariadb"]), indirect=True)
async def test_what_has_no_transaction_is_refused(place: Sql) -> None:
    store = await place.outbox()
    async with place.engine.connect() as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        with pytest.raises(ConfigurationError, match="autocommit"):
            await store.add(record(1), connection)
    async with place.engine.connect() as connection:
        pass
    with pytest.raises(ConfigurationError, match="closed"):
        await store.add(record(1), connection)
    nothing: Any = None
    with pytest.raises(ConfigurationError, match="neither an AsyncSession"):
        await store.add(record(1), nothing)
    asynchronous: Any = place.session()
    with pytest.raises(ConfigurationError, match="neither a Session"):
        store.add_sync(record(1), asynchronous)
    assert await store.pending_count() == 0


@pytest.mark.full
async def test_a_session_of_another_database_is_refused(place: Sql, tmp_path: Path) -> None:
    store = await place.outbox()
    elsewhere = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'elsewhere.db'}")
    async with AsyncSession(elsewhere) as session:
        with pytest.raises(ConfigurationError, match="one transaction cannot be on both"):
            await store.add(record(1), session)
    async with AsyncSession() as session:
        with pytest.raises(ConfigurationError, match="without one engine"):
            await store.add(record(1), session)
    await elsewhere.dispose()


@pytest.mark.parametrize(
    ("one", "same"),
    [
        ("sqlite:///shop.db", f"sqlite+aiosqlite:///{Path.cwd()}/shop.db"),
        ("postgresql+psycopg://db/shop", "postgresql+asyncpg://db:5432/shop"),
        ("mariadb+asyncmy://db/shop", "mysql+pymysql://db:3306/shop"),
    ],
)
def test_two_spellings_of_one_database_are_the_same(one: str, same: str) -> None:
    StoreEngine(create_engine(one), "outbox").check_same(create_engine(same), "the session is on")


@pytest.mark.parametrize("place", full_after(1, ["sqlite", "postgresql", "mariadb"]), indirect=True)
async def test_an_old_or_foreign_table_is_named_with_what_it_lacks(place: Sql) -> None:
    store, claims = DbOutboxStore(place.engine), await place.claims()
    assert claims.name == "acemq_idempotency"
    with pytest.raises(TopologyError, match="no table 'acemq_outbox'"):
        await store.check()
    async with place.session() as session:
        with pytest.raises(TopologyError, match="create_table_sql"):
            await store.add(record(1), session)
    await place.execute("CREATE TABLE acemq_outbox (id VARCHAR(64) PRIMARY KEY, payload TEXT)")
    for verb in (store.check, store.create):
        with pytest.raises(TopologyError, match=r"it has no .*seq.*order_key.*published_at"):
            await verb()
    async with place.session() as session:
        with pytest.raises(TopologyError, match="does not fit"):
            await store.add(record(1), session)
    with pytest.raises(TopologyError, match="does not fit"):
        await store.claim(10)


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_name_that_is_no_identifier_is_refused(place: Sql) -> None:
    for table in ("", "a b", "1st", 'x"; DROP TABLE y', "a" * 49, "ä"):
        with pytest.raises(ConfigurationError, match="identifier"):
            DbOutboxStore(place.engine, table)
    with pytest.raises(ConfigurationError, match="schema="):
        DbOutboxStore(place.engine, schema="my schema")


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_engines_that_cannot_keep_an_outbox_are_refused(place: Sql) -> None:
    with pytest.raises(ConfigurationError, match="one connection"):
        DbOutboxStore(create_async_engine("sqlite+aiosqlite://"))
    with pytest.raises(ConfigurationError, match="must be a SQLAlchemy engine"):
        DbOutboxStore(None)


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_record_that_no_column_holds_is_refused_before_any_query(place: Sql) -> None:
    message: Any = "message"
    store = await place.outbox()
    async with place.session() as session:
        refused: list[Callable[[], OutboxRecord]] = [
            lambda: record(1, key="k" * 256),
            lambda: record(1, key="a\0b"),
            lambda: OutboxRecord.of("", "q", 1, envelope=Envelope.of("t", id="x" * 65)),
            lambda: OutboxRecord.of("", "", 1),
            lambda: OutboxRecord.of("orders", "k" * 256, 1),
        ]
        for bad in refused:
            with pytest.raises(ConfigurationError):
                await store.add(bad(), session)
        with pytest.raises(EncodeError):
            OutboxRecord.of("", "q", object())
        with pytest.raises(ConfigurationError, match="not an OutboxRecord"):
            await store.add(message, session)
        assert not session.in_transaction()


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_an_sqlite_driver_that_begins_late_is_warned_of_once(place: Sql) -> None:
    await place.outbox()
    engine = create_async_engine(place.engine.url)
    store = DbOutboxStore(engine)
    async with AsyncSession(engine) as session, session.begin():
        with pytest.warns(UserWarning, match="savepoint"):
            assert await store.add(record(1), session)
        assert await store.add(record(2), session)
    await engine.dispose()


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_options_that_a_record_does_not_keep_are_refused(place: Sql, mq: AceMQ) -> None:
    async with outbox_at(place, mq) as outbox, place.session() as session:
        bound: Any = outbox.bind(session)
        for option, value in (("persistent", False), ("priority", 3), ("reply_to", "q"), ("timeout", 1)):
            with pytest.raises(ConfigurationError, match=f"{option}= is not kept"):
                await bound.send("announced", 1, **{option: value})
        with pytest.raises(TypeError, match="unexpected"):
            await bound.send("announced", 1, colour="red")
        assert not session.in_transaction()


@pytest.mark.parametrize("place", full_after(1, ["postgresql", "mariadb"]), indirect=True)
async def test_transactions_without_a_common_key_do_not_wait_for_each_other(place: Sql) -> None:
    store = await place.outbox()
    async with place.session() as one, place.session() as other:
        for n in range(50):
            assert await store.add(record(n, key=f"k-{n}"), (one, other)[n % 2])
        await one.commit()
        await other.commit()
    assert await store.pending_count() == 50


@pytest.mark.parametrize("of_the_engine", [False, True])
def test_with_savepoints_a_connection_that_commits_by_itself_still_does(tmp_path: Path, of_the_engine: bool) -> None:
    url, by_itself = f"sqlite:///{tmp_path / 'shop.db'}", {"isolation_level": "AUTOCOMMIT"}
    engine = with_savepoints(create_engine(url, poolclass=NullPool, **(by_itself if of_the_engine else {})))
    with engine.connect().execution_options(**({} if of_the_engine else by_itself)) as connection:
        connection.execute(text("CREATE TABLE orders (id INTEGER)"))
        connection.execute(text("INSERT INTO orders VALUES (1)"))
    with create_engine(url, poolclass=NullPool).connect() as other:
        assert other.execute(text("SELECT id FROM orders")).all() == [(1,)]
    engine.dispose()


@pytest.fixture
def file(tmp_path):
    """An engine as the manual makes it, which does not wait for locks."""
    url = f"sqlite:///{tmp_path / 'shop.db'}"
    engine = with_savepoints(create_engine(url, poolclass=NullPool, connect_args={"timeout": 0}))
    with engine.begin() as connection:
        connection.execute(text("PRAGMA journal_mode = WAL"))
        connection.execute(text("CREATE TABLE orders (id INTEGER)"))
    return engine


@pytest.mark.parametrize("read", ["SELECT * FROM orders", "/* all */ WITH o AS (SELECT * FROM orders) SELECT * FROM o"])
def test_on_sqlite_a_transaction_reads_beside_the_writer_and_writes_after_it(file, read):
    with file.connect() as request, file.connect() as relay:
        relay.execute(text("INSERT INTO orders VALUES (1)"))
        assert request.execute(text(f"{read} WHERE id = :id"), {"id": 2}).all() == []
        with pytest.raises(OperationalError, match="no such table"):
            request.execute(text("SELECT * FROM invoices"))
        with pytest.raises(OperationalError, match="locked"):  # this engine does not wait
            request.execute(text("INSERT INTO orders VALUES (2)"))
        relay.commit()
        request.execute(text("INSERT INTO orders VALUES (2)"))
        request.commit()
        assert relay.execute(text(read)).all() == [(1,), (2,)]


def test_on_sqlite_a_transaction_cannot_write_after_a_change_of_what_it_has_read(file):
    count, insert = text("SELECT count(*) FROM orders"), text("INSERT INTO orders VALUES (1)")
    with file.connect() as one, file.connect() as other:
        assert one.scalar(count) == 0
        other.execute(insert)
        other.commit()
        assert one.scalar(count) == 0
        for _ in range(2):
            with pytest.raises(OperationalError, match="has changed rows that this one has read"):
                one.execute(insert)
        one.rollback()
        assert one.scalar(count) == 1
        one.execute(insert)
        one.commit()
        assert other.scalar(count) == 2


async def test_on_sqlite_no_update_is_lost_between_a_read_and_a_write(tmp_path):
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'shop.db'}"))
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE accounts AS SELECT 0 AS cents"))

    async def pay(read):
        async with engine.begin() as connection:
            cents = await connection.scalar(read)
            await connection.execute(text("UPDATE accounts SET cents = :cents"), {"cents": cents + 1})

    read = select(text("cents")).select_from(text("accounts"))
    ended = await asyncio.gather(*(pay(read) for _ in range(5)), return_exceptions=True)
    await asyncio.gather(*(pay(read.with_for_update()) for _ in range(5)))
    async with engine.connect() as connection:
        assert await connection.scalar(read) == ended.count(None) + 5
    await engine.dispose()
    assert all(each is None or isinstance(each, OperationalError) for each in ended)


@pytest.mark.parametrize(
    "first",
    [
        text("-- SELECT\nWITH one AS (SELECT 1) INSERT INTO orders SELECT * FROM one"),
        text("DROP TABLE orders"),
        select(text("id")).select_from(text("orders")).with_for_update(),
    ],
    ids=["with", "drop", "for update"],
)
def test_on_sqlite_what_the_driver_takes_for_no_write_begins_the_transaction(file, first):
    with file.connect() as one, file.connect() as other:
        one.execute(first).close()
        with pytest.raises(OperationalError, match="locked"):
            other.execute(text("INSERT INTO orders VALUES (2)"))
        one.rollback()
        assert other.execute(text("SELECT id FROM orders")).all() == []


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_a_transaction_with_very_many_keys_takes_no_more_locks_and_keeps_their_order(place: Sql) -> None:
    store = await place.outbox()
    locks = (
        "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND granted = {} "
        "AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"
    )
    async with place.session() as importing:
        await store.add(record(0, key="k-0"), importing)
        # As if it had added a million records; the count is all that the next one sees of them.
        assert await importing.scalar(text("SHOW acemq.keyed_records")) == "1"
        await importing.execute(text("SET LOCAL acemq.keyed_records = 1000000"))
        for n in range(1, 200):
            await store.add(record(n, key=f"k-{n}"), importing)
        assert await importing.scalar(text(locks.format(True))) <= 4 + 64
        later = asyncio.ensure_future(place.add(store, record(200, key="k-199")))

        async def is_waiting() -> bool:
            return await place.execute(locks.format(False)) == [(1,)]

        await until_async(is_waiting)
        await importing.commit()
    assert await later == [True]


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
async def test_two_transactions_with_very_many_keys_do_not_wait_for_each_other_s_groups(place: Sql) -> None:
    store = await place.outbox()
    async with place.session() as one, place.session() as other:
        for n in range(100):
            await store.add(record(n, key=f"k-{n}"), other)
        await one.execute(text("SET LOCAL acemq.keyed_records = 1000000"))
        await one.execute(text("SET LOCAL lock_timeout = '1s'"))
        for n in range(100, 130):
            assert await store.add(record(n, key=f"k-{n}"), one)
