"""The code of the pages under `docs/patterns` does what the pages say."""

import json
from datetime import timedelta
from typing import Annotated
from unittest.mock import AsyncMock, Mock

import pytest
import sqlalchemy as sa
from alembic.autogenerate import compare_metadata, produce_migrations, render_python_code
from alembic.migration import MigrationContext
from alembic.operations import Operations
from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import (
    App,
    ClaimCheckCodec,
    DbIdempotencyStore,
    Depends,
    EncryptedCodec,
    Itinerary,
    JsonCodec,
    Topology,
    UnitOfWork,
    with_savepoints,
)
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile


@pytest.fixture
def load(snippet, monkeypatch, tmp_path):
    monkeypatch.setenv("DATABASE_URL", f"sqlite+aiosqlite:///{tmp_path}/shop.db")
    return lambda name: snippet(f"patterns/{name}.py")


@pytest.fixture
async def db(load):
    module = load("shop_db")
    async with module.engine.begin() as connection:
        await connection.run_sync(module.Base.metadata.create_all)
    yield module
    await module.engine.dispose()


@pytest.fixture
def clients(load):
    return load("clients")


async def rows(db, column):
    async with db.sessions() as session:
        return list(await session.scalars(select(column)))


@pytest.mark.full
async def test_the_outbox_sends_committed_payments_in_order(load, db):
    payments, booked = load("payments"), []
    await payments.app.create_tables()

    @payments.ledger.consume()
    async def book(entry: payments.Entry):
        booked.append(entry.cents)

    for cents in (100, -30, -70):
        await payments.pay("ada", cents)  # the App does not run yet
    async with MessageHarness(payments.app) as h:
        await h.run_until_idle()
    assert booked == await rows(db, db.Payment.cents) == [100, -30, -70]


@pytest.mark.full
async def test_alembic_generates_the_tables_of_the_app(load, db):
    load("payments").app.jobs()
    metadata = load("alembic_env").target_metadata

    def migrate(connection):
        context = MigrationContext.configure(connection)
        revision = render_python_code(produce_migrations(context, metadata).upgrade_ops, migration_context=context)
        exec(f"if True:\n{revision}", {"op": Operations(context), "sa": sa, "mysql": sa.dialects.mysql})
        return compare_metadata(context, metadata)

    async with db.engine.begin() as connection:
        assert await connection.run_sync(migrate) == []
    await load("payments").pay("ada", 100)


async def test_a_halted_partition_continues_in_order(load, db, monkeypatch):
    module = load("ordered_ledger")
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        with monkeypatch.context() as broken:
            broken.setattr(module, "Payment", failing := Mock(side_effect=OSError("closed")))
            for cents in (100, -30, -70):
                await module.deposit("acct-7", cents)
            await h.advance(10)
        ledger = await module.ledger.declared()
        assert (list(ledger.halted_partitions), failing.call_count) == ([6], 3 + 1)  # one try during the halt
        ledger.resume(6)
        await h.run_until_idle()
    async with db.sessions() as session:
        assert list(await session.scalars(select(db.Payment.cents).order_by(db.Payment.id))) == [100, -30, -70]


@pytest.mark.full
async def test_options_change_the_halt_and_the_share(load, db, monkeypatch):
    module = load("ordered_ledger")
    load("ordered_options")
    monkeypatch.setattr(module, "Payment", failing := Mock(side_effect=OSError("closed")))
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        ledger = await module.ledger.declared()
        await h.advance(1)
        assert len(ledger.owned_partitions) == 8  # the share of the only process
        await module.deposit("acct-7", 100)
        await h.advance(120)
        assert (list(ledger.halted_partitions), failing.call_count) == ([6], 3)


@pytest.mark.full
async def test_each_of_many_keys_gets_its_attempts(load, db, monkeypatch):
    load("ordered_ledger")
    module = load("ordered_consume")
    monkeypatch.setattr(module, "Payment", failing := Mock(side_effect=OSError("closed")))
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        await module.ledger.send_many(module.Entry(f"acct-{number}", 100) for number in range(8))
        await h.advance(10)
        assert failing.call_count == 8 * 4


@pytest.mark.full
async def test_the_loop_books_each_entry_of_a_batch_in_its_order(load, db):
    load("ordered_ledger")
    module = load("ordered_batches")
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        await module.ledger.send_many(module.Entry("acct-7", cents) for cents in range(40))
        await h.advance(10)
    async with db.sessions() as session:
        assert list(await session.scalars(select(db.Payment.cents).order_by(db.Payment.id))) == list(range(40))


@pytest.mark.full
async def test_the_first_page_makes_one_invoice_for_a_payment(load, db):
    module = load("outbox_and_once")
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        await module.pay("ada", module.Order("o-1", 350))
        await h.run_until_idle()
        (first,) = h.handled(module.Order)
        await h.mq.send("paid", first.message.payload, envelope=first.message.envelope)
        await h.run_until_idle()
    assert await rows(db, db.Invoice.order) == ["o-1"]


@pytest.mark.full
async def test_once_bills_a_duplicate_once(load, db):
    module = load("once_billing")
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        for _ in range(2):
            await h.mq.send("orders", module.Order("o-1", 350), message_id="o-1")
        await h.advance(10)
        assert len(await h.mq.pull_many("invoices", module.Order)) == 1
    assert await rows(db, db.Invoice.order) == ["o-1"]


@pytest.mark.full
async def test_each_part_of_a_basket_passes_the_steps_once(load, db):
    module = load("split_basket")
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        for _ in range(2):
            await h.mq.send("baskets", [module.Order("o-1", 350), module.Order("gift", 0)], message_id="b-1")
        await h.advance(10)
    assert sorted(await rows(db, db.Invoice.order)) == ["gift", "o-1"]
    assert await rows(db, db.Payment.cents) == [350]


@pytest.mark.full
async def test_a_slip_under_once_ships_a_duplicate_once(load, db):
    module = load("once_slip")
    await module.app.create_tables()
    async with MessageHarness(module.app) as h:
        for _ in range(2):
            slip = module.RoutingSlip.start_of("pay", "ship")
            await h.mq.send_along(slip, module.Order("o-1", 350), message_id="o-1")
        await h.advance(10)
        assert (await h.mq.depth("ship")).ready == 1
    assert await rows(db, db.Payment.cents) == [350]


@pytest.mark.full
async def test_once_works_for_an_ordered_queue_and_a_stream(load, db):
    app, seen = App(database=db.engine), []
    await app.create_tables()
    app.declare(Topology().stream("audit"))
    ledger, audit = app.ordered("ledger", str).keyed_by(str), app.stream("audit", str)

    @audit.read()
    @ledger.consume()
    @app.once()
    async def handle(payload: str, unit: UnitOfWork) -> None:
        seen.append(payload)

    async with MessageHarness(app) as h:
        for _ in range(2):
            await ledger.send("entry", message_id="1")
            await audit.publish("login", message_id="2")
        await h.run_until_idle()
    assert sorted(seen) == ["entry", "login"]


@pytest.mark.full
async def test_a_claim_skips_the_second_mail(load, db, clients):
    module = load("claimed_mail")
    await module.claims.create()
    async with MessageHarness(module.app) as h:
        for _ in range(2):
            await h.mq.send("signups", "ada@example.org", message_id="ada")
        await h.run_until_idle()
    assert clients.calls == [("mail", "ada@example.org", "welcome")]


async def test_a_replay_continues_a_pipeline_at_the_failed_step(load, clients, monkeypatch):
    module = load("order_steps")
    async with MessageHarness(module.app) as h:
        with monkeypatch.context() as broken:
            broken.setattr(clients.bank, "charge", failing := AsyncMock(side_effect=OSError("closed")))
            await module.orders.send(module.Order("o-1", 0))
            await module.orders.send(module.Order("o-2", 350))
            await h.run_until_idle(60)
        assert failing.await_count == 3
        await h.mq.replay("orders.charge.dlq").run()
        await h.run_until_idle()
    assert clients.calls == [("charge", 350, "o-2"), ("book", "o-2")]


async def test_a_step_elsewhere_is_left_to_the_other_service(load, clients):
    module = load("split_steps")
    async with MessageHarness(module.app) as h:
        await module.orders.send(module.Order("o-1", 350))
        await h.advance(1)
        assert clients.calls == []
        billing = (
            h.mq.pipeline("orders", module.Order)
            .elsewhere("validate", module.Order)
            .step("charge", load("order_steps").charge)
            .elsewhere("ship", type(None))
        )
        async with billing.start():
            await h.run_until_idle()
    assert clients.calls == [("charge", 350, "o-1"), ("book", "o-1")]


async def test_a_dead_letter_is_corrected(load):
    app = App("memory://")
    app.declare(Topology().queue("orders", dead_letter=True))
    async with app.lifespan():
        await app.mq.send("orders.dlq", "wrong", message_id="o-1")
        await load("correction").correct_order(app, "o-1", "right", "amy")
        assert (await app.mq.pull("orders", str)).payload == "right"


async def test_replays_return_the_selected_messages_and_then_the_rest(load):
    module = load("replays")
    async with MessageHarness() as h:
        await h.mq.declare(Topology().queue("orders", dead_letter=True))
        for tenant in ("other", "acme"):
            await h.mq.send("orders", tenant, headers={"x-tenant": tenant})
            await (await h.mq.pull("orders", str)).reject("closed")
        assert await module.replay_acme(h.mq) == 1
        assert await module.replay_orders(h.mq) == 1
        assert [each.payload for each in await h.mq.pull_many("orders", str)] == ["acme", "other"]
        for reason in ("closed", "try again later"):
            await h.mq.send("orders", reason)
            await (await h.mq.pull("orders", str)).reject(reason)
        await module.replay_outages(h.mq)
        assert [each.payload for each in await h.mq.pull_many("orders", str)] == ["try again later"]


@pytest.mark.parametrize("profile", [Profile.FULL, Profile.RABBITMQ_4])
async def test_the_reminder_comes_after_four_hours(load, profile):
    module = load("delayed_reminders")
    async with MessageHarness(module.app, profile=profile) as h:
        await module.remind_later("i-1")
        await h.advance(timedelta(hours=4, seconds=-5))
        assert await h.mq.pull("reminders", str) is None
        await h.advance(10)
        assert (await h.mq.pull("reminders", str)).payload == "i-1"


async def test_an_event_leads_to_a_command(load, clients):
    module = load("shipping_bus")
    async with MessageHarness(module.app) as h:
        await module.bus.publish(module.OrderPlaced("o-1"))
        await h.run_until_idle()
    assert clients.calls == [("book", "o-1")]


async def test_the_subscription_fills_the_cache(load):
    module = load("price_cache")
    async with MessageHarness(module.app) as h:
        await h.mq.publish("prices", "price.changed", module.PriceChanged("tea", 240))
        await h.run_until_idle()
    assert module.cache == {"tea": 240}


async def test_a_request_gets_its_reply(load):
    module = load("pricing")
    async with MessageHarness(module.app) as h:
        assert await module.ask_price(h.mq, "tea") == 220


@pytest.mark.full
async def test_the_reader_gets_each_entry(load, db, clients):
    module = load("audit_stream")
    async with MessageHarness(module.app) as h:
        await module.record("ada")
        await module.record("bob")
        await h.run_until_idle()
    assert [login.user for _, login in clients.calls] == ["ada", "bob"]


async def test_the_saga_refunds_if_the_courier_fails(load, clients, monkeypatch):
    module = load("order_saga")
    order = module.Order("o-1", 350)
    assert await module.place(order) == "placed"
    monkeypatch.setattr(clients.courier, "book", AsyncMock(side_effect=OSError("no courier")))
    assert await module.place(order) == "cancelled"
    assert clients.calls[-1] == ("refund", "receipt-o-1")
    monkeypatch.setattr(clients.bank, "refund", AsyncMock(side_effect=OSError("closed")))
    assert await module.place(order) == "needs an operator"


@pytest.mark.parametrize(("cents", "queue"), [(500, "ship"), (8000, "approve")])
async def test_only_large_orders_go_to_approval(load, cents, queue):
    module = load("approvals")
    async with MessageHarness(module.app) as h:
        await module.submit(module.Order("o-1", cents))
        await h.advance(1)
        assert (await h.mq.pull(queue, module.Order)).payload.cents == cents


async def test_an_itinerary_starts_at_its_first_stop(load):
    async with MessageHarness() as h:
        await h.mq.declare(Topology().exchange("offices").queue("legal").bind("legal", "offices", "legal"))
        await load("offices").circulate(h.mq, "contract")
        assert Itinerary.of(await h.mq.pull("legal", str)).advance().current.routing_key == "finance"


async def round_trip(app, payload):
    async with MessageHarness(app) as h:
        await h.mq.declare(Topology().queue("inbox"))
        await h.mq.send("inbox", payload)
        message = await h.mq.pull("inbox", str)
        assert message.payload == payload
        return message.body


async def test_a_large_payload_goes_to_the_folder(load, monkeypatch, tmp_path):
    monkeypatch.setenv("PAYLOAD_FOLDER", str(tmp_path))
    body = await round_trip(load("large_scans").app, "page " * 20_000)
    assert (tmp_path / ClaimCheckCodec.key_of(body)).stat().st_size > 100_000


async def test_the_body_is_encrypted(load, monkeypatch):
    monkeypatch.setenv("PAYLOAD_KEY", bytes(range(32)).hex())
    body = await round_trip(load("salaries").app, "January")
    assert (EncryptedCodec.key_id_of(body), b"January" in body) == ("2027-01", False)


def test_fields_have_the_names_of_other_languages(load):
    module, codec = load("field_names"), JsonCodec()
    for kind in (module.Order, module.Invoice):
        assert json.loads(codec.encode(kind(total_cents=5)))["totalCents"] == 5
        assert codec.decode(b'{"totalCents": 5, "tags": null}', kind).total_cents == 5


@pytest.mark.full
async def test_avro_registers_its_schema_at_the_first_write(load, db, tmp_path):
    schema = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}
    (tmp_path / "order.avsc").write_text(json.dumps(schema))
    module = load("avro_orders")
    await module.registry.create()
    assert await module.codec.decode(await module.codec.encode({"id": "o-1"}), dict) == {"id": "o-1"}
    assert len(await module.registry.versions("orders")) == 1


@pytest.mark.full
async def test_a_handler_writes_to_the_schema_of_its_tenant(load, postgres_url, monkeypatch):
    monkeypatch.setenv("DATABASE_URL", f"postgresql+asyncpg:{postgres_url.partition(':')[2]}")
    db, service = load("shop_db"), load("tenant_schemas")
    service.app.declare(Topology().queue("orders").queue("invoices"))
    await service.app.create_tables()
    async with db.engine.begin() as connection:
        await connection.exec_driver_sql("CREATE SCHEMA tenant_acme")
        await connection.exec_driver_sql("SET LOCAL search_path = tenant_acme")
        await connection.run_sync(db.Base.metadata.create_all)
    async with MessageHarness(service.app, outbox=service.outbox.store) as h:
        await h.mq.send("orders", "o-1", headers={"tenant": "acme"})
        await h.run_until_idle()
        assert (await h.mq.pull("invoices", str)).headers["tenant"] == "acme"
        assert await rows(db, sa.text('"order" FROM tenant_acme.invoices')) == ["o-1"]


@pytest.mark.full
async def test_each_tenant_has_its_claims_in_its_own_database(load, monkeypatch, tmp_path):
    for tenant in ("ACME", "ZENITH"):
        monkeypatch.setenv(f"{tenant}_URL", f"sqlite+aiosqlite:///{tmp_path}/{tenant}.db")
    service = load("tenant_databases")
    service.app.declare(Topology().queue("orders").queue("invoices"))
    await service.app.create_tables()
    for tenant, engine in service.engines.items():
        await DbIdempotencyStore(with_savepoints(engine)).create()
        await service.outboxes[tenant].store.create()

    @service.app.consume("orders", str)
    @service.app.once()
    async def bill(tenant: str, session: Annotated[AsyncSession, Depends(service.get_session)]):
        await service.outboxes[tenant].bind(session).send("invoices", tenant)

    async with MessageHarness(service.app) as h:
        for tenant in ("acme", "zenith", "acme"):
            await h.mq.send("orders", tenant, message_id="o-7", headers={"tenant": tenant})
        await h.run_until_idle()
        assert sorted(each.payload for each in await h.mq.pull_many("invoices", str, most=5)) == ["acme", "zenith"]
    for engine in service.engines.values():
        await engine.dispose()


@pytest.mark.full
async def test_an_overdrawn_account_holds_only_itself(load, db):
    module = load("held_ledger")
    await module.app.create_tables()
    async with db.engine.begin() as connection:
        await connection.exec_driver_sql("CREATE TABLE accounts (id TEXT, cents INT CHECK (cents >= 0))")
        await connection.exec_driver_sql("INSERT INTO accounts VALUES ('ada', 0)")
    async with MessageHarness(module.app) as h:
        await module.ledger.send_many([module.Entry("ada", -1), module.Entry("ada", 5)])
        await h.run_until_idle()
        ledger = await module.ledger.declared()
        assert ([(each.key, each.messages) for each in ledger.held_keys], ledger.halted_partitions) == (
            [("ada", 2)],
            {},
        )


@pytest.mark.full
async def test_each_call_of_a_factory_gives_an_app_of_its_own(load):
    module, order = load("app_factory"), load("shop_types").Order
    for id in ("o-1", "o-2"):
        app = module.create_app()
        await app.create_tables()
        async with MessageHarness(app) as h:
            await h.mq.send("orders", order(id, 5))
            await h.run_until_idle()
            assert [each.payload.id for each in await h.mq.pull_many("invoices", order)] == [id]


@pytest.mark.full
async def test_the_service_of_the_checklist_outlasts_an_outage_and_a_crash(load, db, clients, monkeypatch):
    service, order = load("production"), load("shop_types").Order("o-1", 500)
    book = AsyncMock(side_effect=ConnectionError)
    monkeypatch.setattr(clients.courier, "book", book)
    await service.app.create_tables()
    async with MessageHarness(service.app, crashes=True) as h:
        await service.orders.send(order)
        job = await service.charge.enqueue(order)
        assert (await h.run(job)).state == "succeeded"
        await h.run_until_idle()
        assert await rows(db, db.Invoice.cents) == [500]

        await h.mq.send("shipments", order)
        await h.advance(timedelta(minutes=40))
        assert await h.dead_letters("shipments", type(order)) == []
        await h.advance(timedelta(minutes=22))
        assert len(await h.dead_letters("shipments", type(order))) == 1
