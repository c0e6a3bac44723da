"""The unit of work: claim, writes and announcements are one commit, or nothing was ever there."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import nullcontext, suppress
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import event, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker, create_async_engine
from sqlalchemy.orm import Session

from acemq import (
    AceMQ,
    Ack,
    App,
    ConfigurationError,
    DbIdempotencyStore,
    DbOutboxStore,
    Depends,
    Handler,
    HandlerTypeError,
    Message,
    ResponderError,
    RetryPolicy,
    Topology,
    UnitOfWork,
)
from acemq.stores.sql import with_savepoints
from acemq.testing import MessageHarness
from tests.services.databases import MariaDB
from tests.stores.places import Sql
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

AT_ONCE = RetryPolicy.fixed(3, timedelta())
type Work = Callable[[Message[int], UnitOfWork], Any]


class Shop:
    """A table of invoices, an inbox and an outbox in one database."""

    def __init__(self, place: Sql, mq: AceMQ) -> None:
        self.place, self.mq = place, mq
        self.inbox, self.outbox = DbIdempotencyStore(place.engine), DbOutboxStore(place.engine)
        self.sessions = async_sessionmaker(place.engine)

    async def open(self) -> None:
        await self.inbox.create()
        await self.outbox.create()
        await self.place.execute("CREATE TABLE invoice (n INTEGER)")
        await self.mq.declare(Topology().queue("orders").queue("invoices"))

    def once(self, work: Work) -> Handler[int]:
        return self.mq.once(work, session=self.sessions, inbox=self.inbox, outbox=self.outbox)

    async def found(self) -> tuple[int, int]:
        """Invoices and records."""
        ((rows,),) = await self.place.execute("SELECT count(*) FROM invoice")
        return rows, await self.outbox.pending_count()


@pytest.fixture
async def shop(place: Sql, mq: AceMQ) -> Shop:
    shop = Shop(place, mq)
    await shop.open()
    return shop


async def bill(message: Message[int], unit: UnitOfWork) -> Ack | None:
    await unit.session.execute(text("INSERT INTO invoice VALUES (:n)"), {"n": message.payload})
    await unit.send("invoices", message.payload)
    assert unit.token > 0
    return None


@pytest.mark.full
async def test_a_second_delivery_changes_nothing(shop: Shop) -> None:
    mq = shop.mq
    async with mq.consume("orders", int, shop.once(bill), retry=AT_ONCE) as consumer:
        for _ in range(3):
            await mq.send("orders", 7, message_id="m-7")
        await until(lambda: consumer.counters.acked == 3, within=30)
        assert consumer.counters.duplicates == 2
    assert await shop.found() == (1, 1)
    await mq.outbox(shop.outbox).sweep()
    (made,) = await mq.pull_many("invoices", int)
    assert made.payload == 7
    assert made.envelope.causation_id == "m-7"


@pytest.mark.full
async def test_a_commit_that_sqlite_refuses_does_not_make_the_next_attempt_a_duplicate(
    mq: AceMQ, tmp_path: Path
) -> None:
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db", pool_size=1, max_overflow=0)
    event.listen(engine.sync_engine, "connect", lambda driver, _: driver.cursor().execute("PRAGMA foreign_keys = ON"))
    inbox = DbIdempotencyStore(engine)
    await inbox.create()
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE customer (n INTEGER PRIMARY KEY)"))
        await connection.execute(text("CREATE TABLE invoice (n REFERENCES customer DEFERRABLE INITIALLY DEFERRED)"))

    async def bill_nobody(message: Message[int], unit: UnitOfWork) -> None:
        await unit.session.execute(text("INSERT INTO invoice VALUES (7)"))

    await mq.declare(Topology().queue("orders"))
    handler = mq.once(bill_nobody, session=async_sessionmaker(engine), inbox=inbox)
    async with mq.consume("orders", int, handler, retry=AT_ONCE) as consumer:
        await mq.send("orders", 7)
        await until(lambda: consumer.counters.duplicates or consumer.counters.dead_lettered)
    await engine.dispose()
    assert (consumer.counters.duplicates, consumer.counters.dead_lettered) == (0, 1)


@pytest.mark.full
async def test_an_event_for_two_queues_is_one_unit_in_each(shop: Shop) -> None:
    mq, topology = shop.mq, Topology().exchange("placed", "fanout").queue("orders").queue("invoices")
    await mq.declare(topology.bind("orders", "placed").bind("invoices", "placed"))

    async def note(message: Message[int], unit: UnitOfWork) -> None:
        await unit.session.execute(text("INSERT INTO invoice VALUES (:n)"), {"n": message.payload})

    async with (
        mq.consume("orders", int, shop.once(note)) as first,
        mq.consume("invoices", int, shop.once(note)) as second,
    ):
        for _ in range(2):
            await mq.publish("placed", "", 7, message_id="m-7")
        await until(lambda: first.counters.acked == second.counters.acked == 2, within=30)
    assert await shop.found() == (2, 0)


@pytest.mark.full
@pytest.mark.parametrize(
    "answer", [Ack.reject("no"), Ack.park("look"), Ack.retry("later"), ValueError("boom"), "nonsense"]
)
async def test_whatever_is_not_accepted_leaves_nothing(shop: Shop, answer: Any) -> None:
    async def write_and_think_again(message: Message[int], unit: UnitOfWork) -> Ack | None:
        await bill(message, unit)
        if isinstance(answer, Exception):
            raise answer
        decision: Ack = answer
        return decision

    mq = shop.mq
    handler = shop.once(write_and_think_again)
    async with mq.consume("orders", int, handler, retry=RetryPolicy.none()) as consumer:
        await mq.send("orders", 7, message_id="m-7")
        ended = consumer.counters
        await until(lambda: ended.rejected + ended.parked + ended.dead_lettered == 1)
    assert await shop.found() == (0, 0)
    # After the repair, a replay of the same message is handled.
    async with mq.consume("orders", int, shop.once(bill)) as consumer:
        await mq.replay("orders.parked" if ended.parked else "orders.dlq").run()
        await until(lambda: consumer.counters.acked == 1)
    assert await shop.found() == (1, 1)


@pytest.mark.full
async def test_a_retry_is_a_whole_new_unit(shop: Shop) -> None:
    async def fails_twice(message: Message[int], unit: UnitOfWork) -> None:
        await bill(message, unit)
        if message.attempt < 3:
            raise ValueError("boom")

    async with shop.mq.consume("orders", int, shop.once(fails_twice), retry=AT_ONCE) as consumer:
        await shop.mq.send("orders", 7)
        await until(lambda: consumer.counters.acked == 1)
    assert await shop.found() == (1, 1)


@pytest.mark.full
@pytest.mark.parametrize("how", ["commit", "commit, and hide it", "rollback and go on"])
async def test_a_handler_that_ends_its_transaction_is_dead_lettered_with_nothing_written(shop: Shop, how: str) -> None:
    async def meddle(message: Message[int], unit: UnitOfWork) -> None:
        await bill(message, unit)
        match how:
            case "commit":
                await unit.session.commit()
            case "rollback and go on":
                await unit.session.rollback()
                await bill(message, unit)
            case _:
                try:
                    await unit.session.commit()
                except Exception:
                    await asyncio.sleep(0)

    mq = shop.mq
    async with mq.consume("orders", int, shop.once(meddle), retry=AT_ONCE) as consumer:
        await mq.send("orders", 7)
        await until(lambda: consumer.counters.dead_lettered == 1)
    assert await shop.found() == (0, 0)
    dead = await mq.pull("orders.dlq", int)
    assert dead is not None
    assert dead.failure is not None
    assert "ended the transaction of its unit by itself" in dead.failure.text


async def test_savepoints_are_the_handlers_own(shop: Shop) -> None:
    async def with_savepoints(message: Message[int], unit: UnitOfWork) -> None:
        async with unit.session.begin_nested():
            await bill(message, unit)
        savepoint = await unit.session.begin_nested()
        await bill(message, unit)
        await savepoint.rollback()

    async with shop.mq.consume("orders", int, shop.once(with_savepoints)) as consumer:
        await shop.mq.send("orders", 7)
        await until(lambda: consumer.counters.acked == 1)
    assert await shop.found() == (1, 1)


@pytest.mark.parametrize("place", full_after(1, ["sqlite", "postgresql", "psycopg"]), indirect=True)
async def test_a_caught_error_that_has_ended_the_transaction_fails_the_message(shop: Shop) -> None:
    await shop.place.execute("CREATE TABLE customer (id INTEGER PRIMARY KEY)")
    insert = "INSERT OR ROLLBACK" if shop.place.name == "sqlite" else "INSERT"

    async def careless(message: Message[int], unit: UnitOfWork) -> None:
        await bill(message, unit)
        with suppress(DBAPIError):
            await unit.session.execute(text(f"{insert} INTO customer VALUES (1), (1)"))
        with suppress(DBAPIError):
            await bill(message, unit)

    async with shop.mq.consume("orders", int, shop.once(careless), retry=AT_ONCE) as consumer:
        await shop.mq.send("orders", 7)
        await until(lambda: consumer.counters.acked or consumer.counters.dead_lettered)
    assert await shop.found() == (0, 0)
    dead = await shop.mq.pull("orders.dlq", int)
    assert "(IntegrityError)" in dead.failure.text
    assert "begin_nested()" in dead.failure.text


@pytest.mark.parametrize("place", ["postgresql"], indirect=True)
@pytest.mark.parametrize("hidden_by", ["listener", "cursor"])
async def test_a_caught_error_that_sqlalchemy_does_not_show_fails_the_message(shop: Shop, hidden_by: str) -> None:
    failing = text("SELECT 1 / (500 - n) FROM generate_series(1, 500) n")

    def translate(_: object) -> None:
        raise LookupError

    if hidden_by == "listener":
        event.listen(shop.place.engine.sync_engine, "handle_error", translate)

    async def careless(message: Message[int], unit: UnitOfWork) -> None:
        await bill(message, unit)
        with suppress(Exception):
            await (await unit.session.stream(failing)).all()

    async with shop.mq.consume("orders", int, shop.once(careless), retry=RetryPolicy.none()) as consumer:
        await shop.mq.send("orders", 7)
        await until(lambda: consumer.counters.acked or consumer.counters.dead_lettered)
    assert (consumer.counters.dead_lettered, await shop.found()) == (1, (0, 0))


async def test_a_caught_error_that_leaves_the_transaction_open_is_the_handlers_own(shop: Shop) -> None:
    await shop.place.execute("CREATE TABLE customer (id INTEGER PRIMARY KEY)")
    needs_savepoint = shop.place.engine.dialect.name == "postgresql"

    async def careful(message: Message[int], unit: UnitOfWork) -> None:
        await bill(message, unit)
        with suppress(DBAPIError):
            async with unit.session.begin_nested() if needs_savepoint else nullcontext():
                await unit.session.execute(text("INSERT INTO customer VALUES (1), (1)"))

    async with shop.mq.consume("orders", int, shop.once(careful)) as consumer:
        await shop.mq.send("orders", 7)
        await until(lambda: consumer.counters.acked == 1)
    assert await shop.found() == (1, 1)


@pytest.mark.parametrize("place", full_after(1, ["postgresql", "mariadb"]), indirect=True)
async def test_a_handler_that_has_caught_a_deadlock_runs_again(shop: Shop) -> None:
    await shop.place.execute("CREATE TABLE account (id INTEGER PRIMARY KEY, n INTEGER)")
    await shop.place.execute("INSERT INTO account VALUES (0, 0), (1, 0)")
    both, runs = asyncio.Barrier(2), []

    async def transfer(message: Message[int], unit: UnitOfWork) -> None:
        runs.append(message.payload)
        update = text("UPDATE account SET n = n + 1 WHERE id = :id")
        await unit.session.execute(update, {"id": message.payload})
        if len(runs) <= 2:
            await both.wait()
        with suppress(DBAPIError):
            await unit.session.execute(update, {"id": 1 - message.payload})

    async with shop.mq.consume("orders", int, shop.once(transfer), concurrency=2) as consumer:
        await shop.mq.send_many("orders", [0, 1])
        await until(lambda: consumer.counters.acked == 2)
    assert await shop.place.execute("SELECT n FROM account") == [(2,), (2,)]


@pytest.mark.full
async def test_a_stop_in_the_middle_leaves_nothing_and_the_next_delivery_does_it(shop: Shop) -> None:
    began = asyncio.Event()

    async def hang(message: Message[int], unit: UnitOfWork) -> None:
        await bill(message, unit)
        began.set()
        await asyncio.Event().wait()

    mq = shop.mq
    consumer = await mq.consume("orders", int, shop.once(hang))
    await mq.send("orders", 7, message_id="m-7")
    await began.wait()
    await consumer.close(timedelta())
    assert await shop.found() == (0, 0)
    async with mq.consume("orders", int, shop.once(bill)) as consumer:
        await until(lambda: consumer.counters.acked == 1)
    assert await shop.found() == (1, 1)


@pytest.mark.full
@pytest.mark.parametrize("place", ["postgresql", "mariadb"], indirect=True)
async def test_two_at_once_are_one_run_and_the_other_waits_outside(shop: Shop) -> None:
    gate, runs = asyncio.Event(), list[str]()

    async def slow(message: Message[int], unit: UnitOfWork) -> None:
        runs.append(message.id)
        await bill(message, unit)
        await gate.wait()

    mq = shop.mq
    async with mq.consume("orders", int, shop.once(slow)) as consumer:
        for _ in range(4):
            await mq.send("orders", 7, message_id="m-7")

        async def three_wait() -> bool:
            return consumer.counters.in_progress == 3

        await until_async(three_wait)
        assert runs == ["m-7"]
        gate.set()
        await until(lambda: consumer.counters.acked == 4)
        assert consumer.counters.duplicates == 3
    assert await shop.found() == (1, 1)


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_what_does_not_go_together_is_refused(shop: Shop, tmp_path: Path) -> None:
    def plain(message: Message[int], unit: UnitOfWork) -> None: ...

    async def takes_one(message: Message[int]) -> None: ...

    at_once: Any = plain
    of_one: Any = takes_one
    text_class: Any = str
    elsewhere = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'elsewhere.db'}")
    mq = shop.mq
    with pytest.raises(ConfigurationError, match=r"session= is on .*elsewhere.*one transaction cannot be on both"):
        mq.once(bill, session=async_sessionmaker(elsewhere), inbox=shop.inbox)
    with pytest.raises(ConfigurationError, match="inbox= is on"):
        mq.once(bill, session=shop.sessions, inbox=shop.inbox, outbox=DbOutboxStore(elsewhere))
    with pytest.raises(ConfigurationError, match="retention="):
        mq.once(bill, session=shop.sessions, inbox=shop.inbox, retention=timedelta())
    with pytest.raises(HandlerTypeError, match="async def"):
        mq.once(at_once, session=shop.sessions, inbox=shop.inbox)
    with pytest.raises(HandlerTypeError, match="'takes_one' must take two arguments"):
        mq.once(of_one, session=shop.sessions, inbox=shop.inbox)
    with pytest.raises(HandlerTypeError, match=r"'bill' takes Message\[int\], but the payload class is str"):
        mq.consume("orders", text_class, shop.once(bill))
    without = mq.once(bill, session=shop.sessions, inbox=shop.inbox)
    async with mq.consume("orders", int, without, retry=RetryPolicy.none()) as consumer:
        await mq.send("orders", 1)
        await until(lambda: consumer.counters.dead_lettered == 1)
    dead = await mq.pull("orders.dlq", int)
    assert dead is not None
    assert dead.failure is not None
    assert "no outbox" in dead.failure.text
    assert await shop.found() == (0, 0)
    await elsewhere.dispose()


async def test_a_session_of_another_database_found_late_leaves_nothing(shop: Shop, tmp_path: Path) -> None:
    elsewhere = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'elsewhere.db'}")
    sessions: Any = async_sessionmaker()  # bound later, so that nothing can be said when once() is called

    handler = shop.mq.once(bill, session=sessions, inbox=shop.inbox)
    sessions.configure(bind=elsewhere)
    async with shop.mq.consume("orders", int, handler, retry=RetryPolicy.none()) as consumer:
        await shop.mq.send("orders", 1)
        await until(lambda: consumer.counters.in_progress == 1)
    assert await shop.found() == (0, 0)
    await elsewhere.dispose()


@pytest.mark.full
@pytest.mark.parametrize("where", ["handler", "task group"])
@pytest.mark.parametrize("place", ["postgresql", "mariadb"], indirect=True)
async def test_units_that_the_database_undoes_for_each_other_use_no_attempt(shop: Shop, where: str) -> None:
    await shop.place.execute("CREATE TABLE stock (n INTEGER)")
    await shop.place.execute("INSERT INTO stock VALUES (0)")
    met = asyncio.Barrier(2)
    first = set[str]()
    # MySQL isolates no snapshots. With shared locks, the two meet in a deadlock.
    lock = "FOR SHARE" if shop.place.engine.dialect.name == "mysql" else ""

    async def count(message: Message[int], unit: UnitOfWork) -> None:
        ((n,),) = await unit.session.execute(text(f"SELECT n FROM stock {lock}"))
        if message.id not in first:  # both have read before either writes
            first.add(message.id)
            await met.wait()
        update = unit.session.execute(text("UPDATE stock SET n = :n"), {"n": n + 1})
        if where == "handler":
            await update
        else:
            async with asyncio.TaskGroup() as group:
                group.create_task(update)

    if shop.place.engine.dialect.name == "mariadb":

        @event.listens_for(shop.place.engine.sync_engine, "connect")
        def isolated(connection: Any, _: object) -> None:
            cursor = connection.cursor()
            cursor.execute("SET SESSION innodb_snapshot_isolation = ON")
            cursor.close()

        await shop.place.engine.dispose()
    shop.sessions.configure(bind=shop.place.engine.execution_options(isolation_level="REPEATABLE READ"))
    async with shop.mq.consume("orders", int, shop.once(count), retry=RetryPolicy.none()) as consumer:
        for n in range(2):
            await shop.mq.send("orders", n)
        await until(lambda: consumer.counters.acked == 2)
        assert consumer.counters.retried == consumer.counters.dead_lettered == 0
    assert await shop.place.execute("SELECT n FROM stock") == [(2,)]


@pytest.mark.full
async def test_a_claim_that_waited_in_vain_uses_no_attempt_where_the_server_then_undoes_all(
    start_mariadb: Callable[..., MariaDB], mq: AceMQ
) -> None:
    server = start_mariadb(innodb_rollback_on_timeout="ON")
    engine = create_async_engine(f"{server.scheme}+asyncmy:{server.url.partition(':')[2]}")
    inbox, sessions = DbIdempotencyStore(engine), async_sessionmaker(engine)
    await inbox.create()
    await mq.declare(Topology().queue("orders"))

    async def work(message: Message[int], unit: UnitOfWork) -> None: ...

    async with sessions() as other:
        await inbox.claim_within("orders:m-7", other)
        handler = mq.once(work, session=sessions, inbox=inbox)
        async with mq.consume("orders", int, handler, retry=RetryPolicy.none()) as consumer:
            await mq.send("orders", 7, message_id="m-7")
            await until(lambda: consumer.counters.in_progress + consumer.counters.dead_lettered == 1)
            assert consumer.counters.in_progress == 1
    await engine.dispose()


async def test_an_app_declares_a_unit_whose_dependencies_end_before_its_commit(tmp_path: Path) -> None:
    engine = with_savepoints(create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    app, inbox, store = App(retry=RetryPolicy.none()), DbIdempotencyStore(engine), DbOutboxStore(engine)
    app.declare(Topology().queue("orders").queue("invoices"))
    outbox, ran = app.outbox(store, relay=False), []

    async def get_audit(message: Message[int], unit: UnitOfWork) -> AsyncIterator[list[int]]:
        yield ran
        await unit.send("invoices", message.payload)
        if message.payload == 13:
            raise OSError("the audit has failed")

    @app.consume("orders", int, concurrency=1)
    @app.once(session=async_sessionmaker(engine), inbox=inbox, outbox=outbox)
    async def book(order: int, unit: UnitOfWork, audit: list[int] = Depends(get_audit)) -> None:
        """Books an order."""
        audit.append(order)

    await inbox.create()
    await store.create()
    async with MessageHarness(app) as h:
        for order in (1, 1, 13):
            await h.mq.send("orders", order, message_id=f"o-{order}")
        await h.run_until_idle()
        assert [each.payload for each in await h.dead_letters("orders", int)] == [13]
    assert (ran, await store.pending_count()) == ([1, 13], 1)
    await engine.dispose()

    await book(7, None, ran)
    assert (ran[-1], book.__doc__) == (7, "Books an order.")
    with pytest.raises(HandlerTypeError, match="but the payload class is str"):
        app.consume("texts", str)(book)


async def test_a_unit_takes_the_payload_of_a_local_class(shop: Shop, mq: AceMQ) -> None:
    @dataclass
    class Order:
        id: int

    seen = []

    async def book(order: Order, unit: UnitOfWork) -> None:
        seen.append(order)

    async with mq.consume("orders", Order, shop.once(book)):
        await mq.send("orders", Order(1))
        await until(lambda: seen == [Order(1)])


@pytest.mark.parametrize("place", ["sqlite"], indirect=True)
async def test_a_responder_sends_no_reply_for_work_that_once_has_undone(place, mq):
    async def book(order: str, unit):
        return "booked"

    await mq.declare(Topology().queue("bookings"))
    once = mq.once(book, session=async_sessionmaker(place.engine), inbox=await place.claims())
    async with mq.respond("bookings", str, once):
        with pytest.raises(ResponderError, match="returned str, expected Ack or None"):
            await mq.request("", "bookings", "o-1", str)


async def awaited_with_plain_session(order: int, session: Session): ...
async def awaited_with_async_session(order: int, session: AsyncSession): ...
def plain_with_plain_session(order: int, session: Session): ...
def plain_with_async_session(order: int, session: AsyncSession): ...


@pytest.mark.parametrize(
    "handler",
    [awaited_with_plain_session, awaited_with_async_session, plain_with_plain_session, plain_with_async_session],
)
def test_a_session_without_depends_is_refused_at_the_declaration(handler, tmp_path):
    app = App("memory://", database=create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/shop.db"))
    with pytest.raises(HandlerTypeError, match=r"nothing supplies parameter 'session' .*mark it with Depends\(\)"):
        app.consume("orders", int)(app.once()(handler))
