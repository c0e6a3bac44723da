"""`hold_keys`: a failed key waits in the database, and the others go on."""

import asyncio
import threading
import time
import tracemalloc
import uuid
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Annotated

import pytest
from msgspec.structs import replace
from sqlalchemy import MetaData, create_engine, event, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from acemq import (
    Ack,
    App,
    ConfigurationError,
    DbIdempotencyStore,
    Depends,
    EncryptedCodec,
    FatalError,
    JsonCodec,
    Keyring,
    MemoryIdempotencyStore,
    Message,
    PartitionCountError,
    PartitionFailure,
    RetryPolicy,
    TopologyError,
    UnitOfWork,
)
from acemq.core.claims.arrivals import MessageArrival
from acemq.core.claims.claim_fingerprints import KeyKind
from acemq.engine.connection import runtime_of
from acemq.patterns.ordered.held import fence, intake
from acemq.stores.sql.held import DbHeldStore
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile
from tests.patterns.held_bank import HeldBank
from tests.stores.engines import engine as engine
from tests.support.calls import Calls
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

ON_EACH_DATABASE = pytest.mark.parametrize("engine", full_after(1, ["sqlite", "postgresql", "mariadb"]), indirect=True)


async def execute(engine, statement):
    async with engine.begin() as connection:
        result = await connection.execute(text(statement))
        return result.all() if result.returns_rows else None


async def hold(engine, entries="a1 a2", **options):
    """Leave held messages behind, as a process that has ended."""
    bank = await HeldBank(engine, **options).create(a1=FatalError("closed"))
    async with MessageHarness(bank.app) as h:
        await bank.send(entries)
        await h.run_until_idle()


@ON_EACH_DATABASE
@pytest.mark.parametrize(
    ("concurrency", "profile"), full_after(1, [(None, Profile.RABBITMQ_4), (4, Profile.AWS)]), ids=["one", "four"]
)
async def test_a_failing_key_stops_only_itself_and_then_runs_in_order(engine, concurrency, profile, diagnostics):
    bank = HeldBank(engine, consume={"concurrency": concurrency}, on_diagnostic=diagnostics.append)
    await bank.create(a1=OSError("away \x00 😀"))
    async with MessageHarness(bank.app, profile=profile) as h:
        await bank.send("a1 b1 a2 a2 b2 a3")
        await h.run_until_idle()
        assert (await bank.booked(), await bank.held()) == ("b1 b2", [("a", "m-a1", await bank.rows())])
        assert bank.runs.count("a1") == 3
        await h.advance(100)
        assert 3 < bank.runs.count("a1") < 10
        assert "key 'a' of 'ledger' is held" in str(await h.mq.health())
        bank.answers.clear()
        await h.advance(40)
        assert (await bank.booked(), await bank.held(), await bank.rows()) == ("b1 b2 a1 a2 a3", [], 0)
        assert (await h.mq.health()).status == "up"
    assert [each.name for each in diagnostics if each.level == "error"] == ["acemq.partition.key.held"]


@pytest.mark.parametrize("stored_at", [datetime(2026, 1, 2, tzinfo=UTC), None], ids=["Kafka", "RabbitMQ"])
async def test_a_held_message_of_another_client_keeps_the_time_and_the_source_of_its_claim(engine, stored_at):
    await hold(engine, "a1")
    store = DbHeldStore(engine)
    (first,) = await store.after(0)
    await store.add(first.receipt, arrived := replace(first, headers={}, enqueued_at=stored_at, partition="3"))
    (held,) = await store.after(first.receipt.seq)
    expected = replace(arrived, enqueued_at=stored_at or first.receipt.held_at)
    assert MessageArrival.of(Message(None, held), KeyKind.DEFAULT) == MessageArrival.of(
        Message(None, expected), KeyKind.DEFAULT
    )


@ON_EACH_DATABASE
async def test_an_operator_resumes_and_skips_and_each_refusal_is_remembered(engine):
    bank = await HeldBank(engine).create(a1=FatalError("closed"), a2=Ack.reject("no credit"), a3=FatalError("closed"))
    async with MessageHarness(bank.app) as h:
        queue = await bank.ledger.declared()
        await bank.send("a1 a2 a3 a4", headers={"tenant": b"\xff"})
        await h.advance(600)
        assert bank.runs == ["a1"]
        assert await queue.skip(key="a") == "m-a1"
        await h.run_until_idle()
        assert await bank.held() == [("a", "m-a3", 2)]
        letters = await h.dead_letters("ledger", str)
        assert [(each.id, each.headers["tenant"]) for each in letters] == [("m-a1", b"\xff"), ("m-a2", b"\xff")]
        bank.answers.clear()
        queue.resume(key="a")
        await bank.send("a1 a2")
        await h.run_until_idle()
        assert await bank.booked() == "a3 a4"
        await h.mq.replay("ledger.0.dlq").run()
        await h.run_until_idle()
        assert await bank.booked() == "a3 a4 a1 a2"
        with pytest.raises(ConfigurationError, match="no failed message holds key 'a'"):
            await queue.skip(key="a")


async def test_beyond_the_limit_of_keys_the_partition_halts(engine):
    bank = await HeldBank(engine, at_most=1).create(a1=OSError("away"), b1=OSError("away"))
    async with MessageHarness(bank.app) as h:
        await bank.send("a1 b1 c1")
        await h.advance(20)
        halt = (await bank.ledger.declared()).halted_partitions[0]
        assert (halt.key, "at_most=1" in halt.error, await bank.booked()) == ("b", True, "")
        del bank.answers["a1"]
        await h.advance(90)
        assert (await bank.booked(), await bank.held()) == ("a1 c1", [("b", "m-b1", 1)])


@pytest.mark.parametrize("cause", full_after(1, ["full key", "failing table"]))
async def test_a_message_that_the_table_does_not_take_halts_until_it_does(engine, monkeypatch, cause):
    bank = await HeldBank(engine).create(a1=FatalError("closed"))
    bank.ledger.on_failure(PartitionFailure.STOP)
    if cause == "full key":
        monkeypatch.setattr(intake, "MAX_MESSAGES_PER_KEY", 2)
    else:
        refuse = "WHEN new.message_id = 'm-a3' BEGIN SELECT RAISE(ABORT, 'disk full'); END"
        await execute(engine, f"CREATE TRIGGER refuse BEFORE INSERT ON acemq_held {refuse}")
    async with MessageHarness(bank.app) as h:
        queue = await bank.ledger.declared()
        await bank.send("a1 a2 a3 b1")
        await h.run_until_idle()
        assert (queue.halted_partitions[0].message_id, await bank.rows()) == ("m-a3", 2)
        bank.answers.clear()
        queue.resume(key="a")
        await h.advance(10)
        assert await bank.booked() == "a1 a2 a3 b1"


async def test_a_message_without_the_header_of_its_key_does_not_pass(engine):
    bank = await HeldBank(engine).create(a1=FatalError("closed"))
    async with MessageHarness(bank.app) as h:
        await bank.send("a1")
        await h.mq.send_many("ledger.0", ["a2", "b1", ""])
        await h.run_until_idle()
        assert (await bank.booked(), await bank.rows()) == ("b1", 2)
        assert "does not tell its key" in (await bank.ledger.declared()).halted_partitions[0].error


async def test_a_held_message_expires(engine):
    bank = await HeldBank(engine).create(a1=OSError("away"))
    async with MessageHarness(bank.app) as h:
        await bank.send("a1")
        await bank.send("a2", expires_in=10)
        await bank.send("a3")
        await h.advance(20)
        bank.answers.clear()
        await h.advance(40)
        assert (await bank.booked(), len(await h.dead_letters("ledger", str))) == ("a1 a3", 1)


async def test_the_table_shows_nothing_of_an_encrypted_message(engine):
    codec = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))
    await hold(engine, "a1 a-salary", codec=codec)
    rows = await execute(engine, "SELECT order_key, body FROM acemq_held")
    assert [(key, b"salary" in body) for key, body in rows] == [(None, False)] * 2
    without_keys = HeldBank(engine)
    async with MessageHarness(without_keys.app) as h:
        await h.run_until_idle()
        assert [each.is_undecodable for each in (await without_keys.ledger.declared()).held_keys] == [True]
    bank = HeldBank(engine, codec=codec, at_most=0)
    async with MessageHarness(bank.app) as h:
        await h.run_until_idle()
        assert await bank.booked() == "a1 a-salary"


async def test_a_held_message_that_ends_its_process_again_and_again_waits_for_an_operator(engine, name):
    await hold(engine)
    await execute(engine, "UPDATE acemq_held SET crashes = 14")
    bank = await HeldBank(engine, f"memory://{name}", close_timeout=0.05).create(a1=asyncio.Event().wait)
    async with bank.app.lifespan():
        await until(lambda: bank.runs)
    bank.answers.clear()
    async with MessageHarness(bank.app) as h:
        await h.advance(100)
        queue = await bank.ledger.declared()
        assert (bank.runs, "as after crashes" in queue.held_keys[0].error) == (["a1"], True)
        queue.resume()
        await h.run_until_idle()
        assert await bank.booked() == "a1 a2"


async def test_a_stop_lets_the_running_held_message_end_and_starts_no_other(engine, name):
    await hold(engine)
    bank = await HeldBank(engine, f"memory://{name}").create(a1=lambda: asyncio.sleep(0.3))
    async with bank.app.lifespan():
        await until(lambda: bank.runs)
    assert (await bank.booked(), await bank.rows()) == ("a1", 1)


async def test_a_plain_function_with_a_synchronous_session(engine):
    await hold(engine)
    plain = create_engine(engine.url.set(drivername="sqlite"))
    app, seen = App(database=plain), []
    ledger = app.ordered("ledger", str).partitions(1).keyed_by(lambda entry: entry[0])

    def get_session():
        with Session(plain) as session:
            yield session

    @ledger.consume()
    @app.once()
    def book(entry: str, session: Annotated[Session, Depends(get_session)]) -> None:
        seen.append(entry)

    ledger.hold_keys()
    async with MessageHarness(app) as h:
        await ledger.send("a3")
        await h.run_until_idle()
    assert seen == ["a1", "a2", "a3"]


@pytest.mark.parametrize("engine", ["postgresql"], indirect=True)
async def test_a_slow_held_message_leaves_a_thread_to_the_other_keys(engine, name):
    await hold(engine)
    plain = create_engine(engine.url.set(drivername="postgresql+psycopg"))
    app, seen, may_end = App(f"memory://{name}", database=plain), [], threading.Event()
    ledger = app.ordered("ledger", str).partitions(1).keyed_by(lambda entry: entry[0]).hold_keys()

    def get_session():
        with Session(plain) as session:
            yield session

    @ledger.consume()
    @app.once()
    def book(entry: str, session: Annotated[Session, Depends(get_session)]) -> None:
        seen.append(entry)
        if entry == "a1":
            may_end.wait()

    async with app.lifespan():
        try:
            await until(lambda: seen == ["a1"])
            await ledger.send("b1")
            await until(lambda: seen == ["a1", "b1"])
        finally:
            may_end.set()


async def test_a_process_on_standby_forgets_that_the_table_has_failed(engine):
    bank = await HeldBank(engine).create(a1=OSError("away"))
    async with MessageHarness(bank.app) as h:
        await bank.send("a1")
        await h.run_until_idle()
        await execute(engine, "DROP TABLE acemq_held")
        await h.advance(10)
        assert "held keys cannot be read" in str(await h.mq.health())
        (consumer,) = [each for each in runtime_of(h.mq).consumers if each.queue == "ledger.0"]
        consumer.head.held_worker.note_ownership(owns=False)
        await h.advance(10)
        assert "held keys cannot be read" not in str(await h.mq.health())


# Turning it on and off


@ON_EACH_DATABASE
async def test_a_build_that_would_pass_held_messages_does_not_start(engine):
    await hold(engine)
    with pytest.raises(ConfigurationError, match=r"has a held key, and this build lacks hold_keys\(\)"):
        await MessageHarness(HeldBank(engine, at_most=None).app).__aenter__()
    with pytest.raises(PartitionCountError, match="Go back to 1"):
        await MessageHarness(HeldBank(engine, partitions=2).app).__aenter__()
    async with MessageHarness(HeldBank(engine, name="Ledger", at_most=None).app):
        pass


async def test_no_partition_is_added_while_a_key_is_held(engine, name):
    await hold(engine)
    bank = HeldBank(engine, f"memory://{name}")
    larger = HeldBank(engine, f"memory://{name}", partitions=2)
    larger.ledger.repartitioning()
    async with bank.app.lifespan(consume=False):
        with pytest.raises(PartitionCountError, match="has held keys"):
            await larger.app.lifespan(consume=False).__aenter__()
        assert not await bank.app.mq.exists("ledger.1")


async def test_a_running_build_without_the_option_takes_over_no_held_key(engine, name, monkeypatch):
    monkeypatch.setattr(fence, "ASK_AGAIN_SECONDS", 0.02)
    bank = await HeldBank(engine, f"memory://{name}").create(a1=FatalError("closed"))
    without = HeldBank(create_async_engine(engine.url), f"memory://{name}", at_most=None)

    async def refuses():
        return "lacks hold_keys()" in str(await without.app.mq.health())

    holding = bank.app.lifespan()
    await holding.__aenter__()
    async with without.app.lifespan():
        await bank.send("a1")
        await until_async(bank.held)
        await holding.__aexit__(None, None, None)
        await without.send("a2")
        await until_async(refuses)
        assert without.runs == []
        bank.answers.clear()
        async with bank.app.lifespan():
            await until_async(lambda: bank.has_booked("a1 a2"))
        await without.send("a3")
        await until_async(lambda: bank.has_booked("a1 a2 a3"))


async def test_only_a_program_with_the_option_needs_the_table_and_asks_it(engine):
    statements = []
    event.listen(engine.sync_engine, "before_cursor_execute", lambda *given: statements.append(given[2]))
    without = await HeldBank(engine, at_most=None).create()
    assert "acemq_held" not in [each.name for each in without.app.tables(MetaData())]
    with pytest.raises(TopologyError, match="no table 'acemq_held'"):
        await MessageHarness(HeldBank(engine).app).__aenter__()
    for bank, expected in ((without, 0), (await HeldBank(engine).create(), 1)):
        async with MessageHarness(bank.app) as h:
            await h.run_until_idle()
            statements.clear()
            await bank.send(f"a{expected}")
            await h.run_until_idle()
            assert sum("acemq_held" in each for each in statements) == expected
            assert not [each for each in statements if "acemq_held" in each and "acemq_idempotency" not in each]


@pytest.mark.full
async def test_ten_times_the_held_keys_take_at_most_twelve_times_the_calls(engine):
    async def calls_for(count):
        entries = [chr(0x100 + count + number) for number in range(count)]
        bank = HeldBank(engine, at_most=count, consume={"concurrency": 4})
        await bank.create(**{entry: FatalError("closed") for entry in entries})
        async with MessageHarness(bank.app) as h:
            queue = await bank.ledger.declared()
            with Calls("patterns/ordered/held", "stores/sql/held") as holding:
                await bank.ledger.send_many(entries)
                await h.run_until_idle()
            assert len(queue.held_keys) == count
            bank.answers.clear()
            with Calls("patterns/ordered/held", "stores/sql/held") as freeing:
                queue.resume()
                await h.run_until_idle()
            assert (queue.held_keys, await bank.rows()) == ([], 0)
        return holding.count, freeing.count

    few, many = await calls_for(8), await calls_for(80)
    assert (many[0] <= 12 * few[0], many[1] <= 12 * few[1]) == (True, True), (few, many)


@pytest.mark.parametrize(
    ("retry", "warnings"), [(RetryPolicy.forever(), 1), (RetryPolicy.fixed(9, 1), 0)], ids=["forever", "limited"]
)
async def test_the_start_warns_of_a_policy_with_which_no_key_is_ever_held(engine, caplog, retry, warnings):
    bank = await HeldBank(engine, partitions=2, consume={"retry": retry}).create()
    async with MessageHarness(bank.app) as h:
        await bank.send("a1")
        await h.run_until_idle()
    assert await bank.booked() == "a1"
    assert caplog.text.count("holds a key after its last attempt, and retry= has none") == warnings


# Tenants


def ledger_of_tenants(engine, get_session):
    app = App("memory://", database=engine)
    ledger = app.ordered("ledger", int).partitions(1).hold_keys()

    @ledger.consume(retry=RetryPolicy.none())
    @app.once()
    async def book(number: int, session: AsyncSession = Depends(get_session)):
        await session.execute(text("INSERT INTO booked (number) VALUES (:number)"), {"number": number})

    return app, ledger


@pytest.mark.parametrize("engine", ["postgresql"], indirect=True)
async def test_a_tenant_whose_schema_lacks_a_table_is_held_and_catches_up_after_its_migration(engine):
    schemas = {tenant: f"{tenant}_{uuid.uuid4().hex}" for tenant in ("zenith", "acme")}

    async def execute(statement):
        async with engine.begin() as connection:
            return await connection.execute(text(statement))

    async def migrate(tenant):
        await execute(f"CREATE TABLE {schemas[tenant]}.booked (id SERIAL, number INT)")

    async def has_booked_all(tenant):
        return list((await execute(f"SELECT number FROM {schemas[tenant]}.booked ORDER BY id")).scalars()) == [1, 2, 3]

    async def get_session(message: Message[int]) -> AsyncIterator[AsyncSession]:
        async with AsyncSession(engine) as session, session.begin():
            await session.execute(text(f"SET LOCAL search_path = {schemas[message.headers['tenant']]}"))
            yield session

    app, ledger = ledger_of_tenants(engine, get_session)
    await app.create_tables()
    for schema in schemas.values():
        await execute(f"CREATE SCHEMA {schema}")
    await migrate("acme")
    async with app.lifespan():
        for number in (1, 2, 3):
            for tenant in schemas:
                await ledger.send(number, key=tenant, headers={"tenant": tenant})
        await until_async(lambda: has_booked_all("acme"))
        queue = await ledger.declared()
        assert [(each.key, each.messages) for each in queue.held_keys] == [("zenith", 3)]
        await migrate("zenith")
        queue.resume()
        await until_async(lambda: has_booked_all("zenith"))


async def test_a_message_for_the_database_of_a_tenant_waits_in_the_broker_and_the_log_says_why(
    engine, tmp_path, caplog
):
    of_tenant = create_async_engine(f"sqlite+aiosqlite:///{tmp_path}/tenant.db")

    async def get_session(message: Message[int]) -> AsyncIterator[AsyncSession]:
        async with AsyncSession(of_tenant) as session, session.begin():
            yield session

    app, ledger = ledger_of_tenants(engine, get_session)
    await app.create_tables()
    async with app.lifespan():
        await ledger.send(1, key="acme")
        await until(lambda: "is in a tenant's own database, and hold_keys() needs" in caplog.text)
        queue = await ledger.declared()
        assert (queue.held_keys, await queue.depths()) == ([], {0: 1})
    await of_tenant.dispose()


# Bad input


@pytest.mark.parametrize("is_first", [True, False], ids=["before the handler", "after it"])
@pytest.mark.parametrize(
    ("mistake", "said"),
    [
        ("database", "has no database"),
        ("once", r"put @app.once\(\)"),
        ("batches", "takes no batches"),
        ("interop", "interop=True"),
        ("limit", "at_most=-1 must be"),
        ("skip", "does not fit PartitionFailure.SKIP"),
        ("inbox", "has an inbox= of its own"),
        ("idempotency", "no idempotency="),
    ],
)
async def test_a_declaration_that_cannot_work_is_refused(engine, mistake, said, is_first):
    app = App(database=None if mistake == "database" else engine, interop=mistake == "interop")
    ledger = app.ordered("ledger", str)

    async def book(given, unit: UnitOfWork): ...

    def add_handler():
        if mistake == "skip":
            ledger.on_failure(PartitionFailure.SKIP)
        elif mistake == "once":
            ledger.consume()(lambda entry: None)
        elif mistake == "batches":
            ledger.consume_batches()(app.once()(book))
        elif mistake == "inbox":
            ledger.consume()(app.once(inbox=DbIdempotencyStore(engine, "own_claims"))(book))
        elif mistake == "idempotency":
            ledger.consume(idempotency=MemoryIdempotencyStore())(app.once()(book))

    steps = [lambda: ledger.hold_keys(at_most=-1 if mistake == "limit" else 1), add_handler]
    with pytest.raises(ConfigurationError, match=said):
        [step() for step in (steps if is_first else reversed(steps))]


@pytest.mark.full
async def test_a_long_key_is_read_in_small_pages(engine):
    in_use = []

    async def measure():
        in_use.append(tracemalloc.get_traced_memory()[0])

    bank = await HeldBank(engine).create(a1=FatalError("closed"))
    async with bank.app.lifespan():
        await bank.send("a1")
        await bank.ledger.send_many(["a" * 400_000] * 60)
        queue = await bank.ledger.declared()
        await until(lambda: [each.messages for each in queue.held_keys] == [61])
        bank.answers = {"a" * 400_000: measure}
        tracemalloc.start()
        try:
            queue.resume()
            await until(lambda: not queue.held_keys)
            assert in_use[0] < 5_000_000  # The key has 24 MB.
        finally:
            tracemalloc.stop()


@pytest.mark.full
@pytest.mark.timeout(1_200)
@pytest.mark.parametrize("engine", ["postgresql"], indirect=True)
async def test_ten_thousand_messages_catch_up_while_more_arrive_at_a_third_of_the_rate(engine):
    bank = await HeldBank(engine).create(a0=FatalError("closed"))
    async with bank.app.lifespan():
        queue = await bank.ledger.declared()
        began = time.monotonic()
        await bank.ledger.send_many(["b"] * 500)
        await until(lambda: len(bank.runs) == 500)
        pause = 3 * (time.monotonic() - began) / 500
        for sent in range(500, 10_001, 500):
            await bank.ledger.send_many(f"a{number}" for number in range(sent - 500, sent))
            await until(lambda sent=sent: [each.messages for each in queue.held_keys] == [sent])
        bank.answers.clear()
        queue.resume()
        began = time.monotonic()
        while queue.held_keys:
            await bank.ledger.send(f"a{sent}")
            sent += 1
            await asyncio.sleep(began + (sent - 10_000) * pause - time.monotonic())
        print(f"{sent - 10_000:,} more have arrived in {time.monotonic() - began:.0f} s")
        # If the machine has become slower since the rate was measured, thousands still wait on the broker.
        for number in (*range(10_000, sent, 500), sent - 1):
            await until(lambda number=number: int(bank.runs[-1][1:]) >= number)
    assert (await bank.booked()).split()[500:] == [f"a{number}" for number in range(sent)]


async def test_a_held_message_that_its_handler_puts_off_has_not_crashed(engine):
    await hold(engine)
    await execute(engine, "UPDATE acemq_held SET crashes = 14")
    for answer in (Ack.in_progress(), None):
        bank = await HeldBank(engine).create(a1=answer)
        async with MessageHarness(bank.app) as h:
            await h.advance(1)
    assert await bank.booked() == "a1 a2"


@pytest.mark.full
@pytest.mark.parametrize("engine", ["postgresql"], indirect=True)
async def test_a_role_that_may_not_read_the_table_serves_a_queue_without_the_option(engine, name):
    await HeldBank(engine).create()
    role = f"u{name[-8:]}"
    await execute(engine, f"CREATE ROLE {role} LOGIN")
    await execute(engine, f"GRANT ALL ON acemq_idempotency, booked, booked_id_seq TO {role}")
    limited = create_async_engine(engine.url.set(username=role))
    bank = HeldBank(limited, f"memory://{name}", at_most=None)
    async with bank.app.lifespan():
        await bank.send("a1")
        await until_async(lambda: bank.has_booked("a1"))
    await limited.dispose()
