"""A send neither deadlocks nor commits a record that cannot be published, and many records take few statements."""

import asyncio
from datetime import timedelta

import pytest
from msgspec.structs import replace
from opentelemetry.sdk.trace import TracerProvider
from sqlalchemy import event, text
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from acemq import App, ConfigurationError, EncodeError, MessageTooLargeError, RetryPolicy, Topology
from tests.stores.places import Place, minimal
from tests.stores.relaying import EACH, SERVERS, record
from tests.support.waiting import until

ON_SQLITE = pytest.mark.parametrize("place", ["sqlite"], indirect=True)


class Base(DeclarativeBase): ...


class Payment(Base):
    __tablename__ = "payments"
    id: Mapped[int] = mapped_column(primary_key=True)


def statements_of(place):
    seen = []
    event.listen(place.engine.sync_engine, "before_cursor_execute", lambda *details: seen.append(details[2]))
    return seen


async def refuse_lock_waits(session):
    is_postgresql = session.bind.dialect.name == "postgresql"
    await session.execute(text("SET lock_timeout = '1s'" if is_postgresql else "SET innodb_lock_wait_timeout = 1"))


def accounts(name="ledger", partitions=4):
    return App("memory://").ordered(name, str).partitions(partitions).keyed_by(lambda entry: entry.split()[0])


@ON_SQLITE
@pytest.mark.parametrize(
    ("key", "autoflush", "is_flushed"), [("k", True, True), (None, True, False), ("k", False, False)]
)
async def test_rows_are_written_before_a_key_is_locked(place, mq, key, autoflush, is_flushed):
    outbox = mq.outbox(await place.outbox())
    await place.execute("CREATE TABLE payments (id INTEGER PRIMARY KEY)")
    seen = statements_of(place)
    async with place.session() as session, session.begin():
        session.autoflush = autoflush
        session.add(Payment())
        await outbox.bind(session).send("q", 1, key=key)
    assert ["payments" in each for each in seen if each.startswith("INSERT")] == [is_flushed, not is_flushed]


@ON_SQLITE
async def test_a_listener_of_a_flush_can_send_with_a_key(place, mq):
    outbox = mq.outbox(await place.outbox())
    await place.execute("CREATE TABLE payments (id INTEGER PRIMARY KEY)")
    async with place.session() as session, session.begin():
        event.listen(session.sync_session, "after_flush", lambda own, _: outbox.bind_sync(own).send("q", 1, key="k"))
        session.add(Payment())
    assert await outbox.store.pending_count() == 1


@SERVERS
async def test_equal_keys_of_two_destinations_do_not_wait_for_each_other(place, mq):
    outbox, orders, customers = mq.outbox(await place.outbox()), accounts("orders"), accounts("customers")
    async with place.session() as one, place.session() as other:
        await refuse_lock_waits(one)
        await refuse_lock_waits(other)
        await outbox.bind(one).send(orders, "7")
        await outbox.bind(other).send(orders, "9")
        await outbox.bind(one).send(customers, "9")
        await outbox.bind(other).send_many(customers, ["7", "8"])


@pytest.mark.full
@SERVERS
@pytest.mark.parametrize(("first", "second"), [(["7"], ["8", "7"]), (["6", "7"], ["7"]), (["7"], ["7"])])
async def test_one_key_of_an_ordered_queue_waits_whatever_its_partition(place, mq, first, second):
    outbox = mq.outbox(await place.outbox())
    async with place.session() as one, place.session() as other:
        await refuse_lock_waits(other)
        await outbox.bind(one).send("q", 1, key="takes the gate")
        *_, written = await outbox.bind(one).send_many(accounts(partitions=64), first)
        assert written.routing_key != "ledger.0"
        with pytest.raises(Exception, match=r"(?i)lock (wait )?timeout"):
            await outbox.bind(other).send_many(accounts(partitions=1), second)


@pytest.mark.full
@SERVERS
@pytest.mark.parametrize("entries", [["7"], ["7 a", "7 b"]])
async def test_one_key_for_two_destinations_in_opposite_orders_does_not_deadlock(place, mq, entries):
    outbox = mq.outbox(await place.outbox())

    async def send_to(*names):
        async with place.session() as session, session.begin():
            for name in names:
                await outbox.bind(session).send_many(accounts(name), entries)
                await asyncio.sleep(0.3)

    await asyncio.gather(send_to("orders", "customers"), send_to("customers", "orders"))


@pytest.mark.full
@SERVERS
async def test_opposite_transfers_of_send_many_do_not_deadlock(place, mq):
    outbox, ledger = mq.outbox(await place.outbox()), accounts()

    async def transfer(entries):
        async with place.session() as session, session.begin():
            await outbox.bind(session).send_many(ledger, entries)

    async with place.session() as between, between.begin():
        await outbox.bind(between).send(ledger, "b")  # Each transfer stops here, with its first key if it is unsorted.
        both = asyncio.gather(transfer(["a", "b", "c"]), transfer(["c", "b", "a"]))
        await asyncio.sleep(0.5)
    await both
    assert await outbox.store.pending_count() == 7


@pytest.mark.full
async def test_send_many_writes_its_records_in_order_with_a_few_statements(place, mq):
    outbox, entries = mq.outbox(await place.outbox()), [f"é{n % 700} {n}" for n in range(2_000)]
    seen = statements_of(place)
    async with place.session() as session, session.begin():
        records = await outbox.bind(session).send_many(accounts(), iter(entries))
    assert len(seen) <= 8
    assert await place.execute("SELECT body FROM acemq_outbox ORDER BY seq") == [(each.body,) for each in records]
    assert await outbox.store.find(records[-1].id) == (records[-1], None)


@ON_SQLITE
async def test_send_many_writes_nothing_if_it_refuses_something(place, mq):
    outbox = mq.outbox(await place.outbox())
    async with place.session() as session, session.begin():
        with pytest.raises(EncodeError):
            await outbox.bind(session).send_many("q", [1, object()])
        with pytest.raises(ConfigurationError, match="belong to one message"):
            await outbox.bind(session).send_many("q", [1, 2], message_id="m")
        assert await outbox.bind(session).send_many("q", []) == []
        await session.run_sync(lambda own: outbox.bind_sync(own).send_many("q", [3, 4]))
    assert await outbox.store.pending_count() == 2


async def test_a_store_without_optional_methods_takes_many_records_in_order_but_no_delay(mq):
    outbox = mq.outbox(minimal(await Place().outbox()))
    await mq.declare(Topology().queue("q"))
    await outbox.bind(None).send_many("q", [1, 2], key="k")
    outbox.bind_sync(None).send_many("q", [3, 4], key="k")
    with pytest.raises(ConfigurationError, match="cannot keep delay="):
        await outbox.bind(None).send("q", 5, delay=60)
    await outbox.sweep()
    assert [each.payload for each in await mq.pull_many("q", int, most=10)] == [1, 2, 3, 4]


async def test_a_batch_size_with_which_no_record_would_leave_is_refused(mq):
    outbox = mq.outbox(await Place().outbox())
    with pytest.raises(ConfigurationError, match="batch"):
        await outbox.relay(batch=0)
    with pytest.raises(ConfigurationError, match="most"):
        await outbox.sweep(0)


@EACH
async def test_a_known_id_is_skipped_with_its_own_key_and_refused_with_another(place):
    store = await place.outbox()
    delayed = replace(record("d"), due_at=place.clock.now())
    async with place.session() as session:
        assert await store.add_many([record("a", key="k"), delayed], session) == 2
        later = replace(delayed, due_at=delayed.due_at + timedelta(days=1))
        assert await store.add_many([record("a", key="k"), later, record("b", key="k")], session) == 1
        with pytest.raises(ConfigurationError, match="another destination or key"):
            await store.add(record("a", key="K"), session)


async def test_a_known_id_with_another_key_is_refused_in_memory():
    store = await Place().outbox()
    await store.add(record("a", key="k"))
    with pytest.raises(ConfigurationError, match="another destination or key"):
        await store.add(record("a", key="K"))


@pytest.mark.parametrize(
    ("url", "limit"),
    [
        ("amqp://localhost", 16 * 1024 * 1024),
        ("redis://localhost?max_message=4096", 4096),
        ("postgresql://localhost/shop?max_message=4096", 4096),
    ],
)
async def test_a_message_that_its_headers_make_too_large_is_refused_also_by_an_app_that_does_not_run(url, limit):
    outbox = App(url).outbox(await Place().outbox())
    with pytest.raises(MessageTooLargeError):
        await outbox.bind(None).send("q", bytes(limit - 10))
    await outbox.bind(None).send("q", bytes(limit - 1_000))
    assert await outbox.store.pending_count() == 1


@EACH
async def test_a_batch_ends_at_its_bytes_and_has_one_record_at_least(place, monkeypatch):
    for module in ("outbox.due", "outbox.leases"):
        monkeypatch.setattr(f"acemq.stores.sql.{module}.MAX_BATCH_BYTES", 10_000)
    store, sizes = await place.outbox(), [50_000, 6_000, 6_000, 6_000, 1, 1]
    await place.add(store, *(record(f"m-{n}", payload=bytes(size)) for n, size in enumerate(sizes)))
    batches = [await store.claim(100) for _ in range(3)]
    assert [[len(each.body) for each in batch.records] for batch in batches] == [sizes[:1], sizes[1:3], sizes[3:]]


async def test_a_delay_uses_up_no_retries(mq):
    outbox, calls = mq.outbox(await Place().outbox()), []

    async def remind(order):
        calls.append(order)
        if len(calls) < 3:
            raise ConnectionError

    await mq.declare(Topology().queue("reminders", dead_letter=True))
    await outbox.bind(None).send("reminders", "o-1", delay=25)
    retry = RetryPolicy.fixed(5, 0.1).give_up_after(10)
    async with mq.consume("reminders", str, remind, retry=retry) as consumer, outbox.relay():
        await asyncio.sleep(25)
        await until(lambda: consumer.counters.acked or consumer.counters.dead_lettered)
    assert len(calls) == 3


async def test_an_app_that_does_not_run_writes_the_trace_of_its_caller(monkeypatch):
    outbox, provider = App("memory://").outbox(await Place().outbox()), TracerProvider(shutdown_on_exit=False)
    assert "traceparent" not in (await outbox.bind(None).send("q", 1)).headers
    monkeypatch.setattr("opentelemetry.trace.get_tracer_provider", lambda: provider)
    with provider.get_tracer("shop").start_as_current_span("POST /orders") as span:
        written = await outbox.bind(None).send("q", 1)
    assert f"{span.get_span_context().trace_id:032x}" in written.headers["traceparent"]
