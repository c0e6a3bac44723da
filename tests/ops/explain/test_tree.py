"""The tree has each message, step and job that an id has caused."""

from datetime import timedelta

import pytest
from sqlalchemy import text

from acemq import (
    Envelope,
    FatalError,
    Itinerary,
    Message,
    RetryPolicy,
    Route,
    Routes,
    RoutingSlip,
    SlipForm,
    Topology,
    UnitOfWork,
)
from acemq.jobs import JobContext
from acemq.ops.base.sources import Sources
from acemq.ops.explain import explain, outbox
from acemq.ops.explain.answers import NO_BEGINNING_TEXT, heading_of
from acemq.ops.explain.parts import all_parts
from acemq.stores import OutboxRecord
from acemq.stores.memory import MemoryOutboxStore
from tests.ops.explain.order_shop import Order, OrderShop, Service, outline, part_named, tree_of_order
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT, NEVER, until_async

on_each_database = pytest.mark.parametrize(
    "engine", full_after(1, ["sqlite", "postgresql", "psycopg", "mariadb"]), indirect=True
)


@pytest.fixture
async def shop(url, engine):
    async with OrderShop(url, engine).running() as shop:
        yield shop


@on_each_database
async def test_an_order_stops_at_its_third_step_and_is_handled_after_the_replay(shop):
    found = await shop.order()
    assert (found.heading.level, found.heading.text) == ("stopped", "Dead-lettered in review.ship.dlq")
    assert found.tally == "7 parts: 1 dead letter, 1 published, 3 handled, 1 passed, 1 succeeded"
    ship = part_named(found, "ship")
    assert ship.payload == '{"id": 42, "cents": 2489, "account": "a-7"}'
    assert (ship.outcome.error, ship.outcome.raised_in.rpartition(".")[2]) == ("NoCourier: none for 10115", "ship")
    assert ship.outcome.next_step.arguments == ("review.ship.dlq", part_named(found, "review").id)
    assert found.parts[0].began_at <= part_named(found, "price").at <= ship.at

    shop.has_courier = True
    await shop.app.mq.replay("review.ship.dlq").run()
    found = await shop.until("order-42", *tree_of_order("handled"))
    assert found.heading.text == "No end is recorded for mails, and parts may be missing"
    assert heading_of(found.parts, ["a source"]).text.endswith("for mails, and a part was not searched")
    assert {"written", "published", "handled", "succeeded"} <= {each.kind for each in found.events}


async def test_a_part_has_only_its_own_effects_and_names_the_whole(shop):
    run = part_named(await shop.order(), "review").id
    found = await shop.explain(run)
    assert outline(found.parts)[:4] == ["review", "  check: passed", "  price: handled", "  ship: dead letter"]
    assert (found.correlation_id, "ledger" in str(outline(found.parts))) == ("order-42", False)


async def test_a_correlation_id_has_the_tree_of_its_first_message(shop):
    await shop.send("orders", Order(1, 1999), correlation_id="checkout-9")
    await shop.until("checkout-9", *tree_of_order("dead letter"))


async def test_a_message_that_was_sent_without_the_outbox_is_found_by_its_claim(shop):
    await shop.app.mq.send("orders", Order(1, 1999), message_id="direct")
    found = await shop.until("direct", *tree_of_order("dead letter"))
    assert found.parts[0].payload is None


@on_each_database
async def test_a_key_has_its_messages_in_order_and_shows_where_it_is_held(shop):
    await shop.send(shop.ledger, Order(1, 1, "ä-1"))
    found = await shop.until("ä-1", "ledger: handled")
    assert found.heading.text == "No open part was found, but parts may be missing"
    shop.closed_accounts.add("ä-1")
    await shop.send(shop.ledger, Order(2, 1, "ä-1"), "second")
    await shop.until("ä-1", "ledger: handled", "ledger: held")
    await shop.ledger.send(Order(3, 1, "ä-1"))
    found = await shop.until("ä-1", "ledger: handled", "ledger: held", "ledger: held up")
    _, held, behind = found.parts
    assert (found.heading.text, behind.outcome.note) == ("Held in ledger", "its key is held at message second")
    assert ('"id": 2' in held.body, '"id": 3' in behind.payload, behind.body) == (True, True, None)


async def test_the_order_of_a_key_is_that_of_the_outbox_whatever_the_clocks_say(service, engine):
    await service.app.create_tables()
    for id in ("first", "second"):
        await service.send("ledger", 1, id, key="amy")
    async with engine.begin() as connection:
        await connection.execute(text("UPDATE acemq_outbox SET created_at = created_at - 5000 WHERE id = 'second'"))
    found = await explain(Sources(outbox=service.outbox.store), "amy", within=LIMIT)
    assert [each.id for each in found.parts] == ["first", "second"]


async def test_a_run_that_a_step_has_ended_does_not_look_as_if_it_waited(shop):
    await shop.send(shop.review, Order(1, -1), "ended")
    found = await shop.until("ended", "review", "  check: passed", "  price: handled", "  ship: not reached")
    assert (found.heading.text, part_named(found, "ship").outcome.note) == ("Handled", "price has ended the run")
    await shop.send(shop.review, Order(1, 0), "filtered")
    found = await shop.until("filtered", "review", "  check: published", "  price: no record", "  ship: no record")
    assert "check may have ended the run" in part_named(found, "price").outcome.note


@pytest.mark.parametrize("form", ["itinerary", "interop"])
async def test_the_steps_of_a_run_are_joined_in_each_form_of_its_slip(url, engine, form):
    shop = OrderShop(url, engine) if form == "itinerary" else Service(url, engine, interop=True)

    async def keep(number: int) -> int:
        return number

    @shop.app.once()
    async def store(number: int, unit: UnitOfWork) -> int:
        return number

    pipeline = shop.app.pipeline("run", int).step("a", keep).step("b", store).step("c", keep).step("d", store)
    if form == "itinerary":
        pipeline.writing_slip_as(SlipForm.ITINERARY)
    async with shop.running():
        await shop.send(pipeline, 1, "r-1")
        await shop.until("r-1", "run", "  a: passed", "  b: handled", "  c: passed", "  d: handled")


async def test_each_visit_of_a_routing_slip_has_its_own_claim(service):
    service.app.declare(Topology().queue("wash", dead_letter=True).queue("dry"))
    washed = []

    @service.app.consume("wash", int)
    @service.app.once()
    async def wash(message: Message[int], unit: UnitOfWork) -> None:
        if washed:
            raise FatalError("no water")
        washed.append(message.id)
        await service.app.mq.forward(Route.of(message).advance(), message.payload, message.envelope)

    @service.app.consume("dry", int)
    @service.app.once()
    async def dry(message: Message[int], unit: UnitOfWork) -> None:
        await service.app.mq.forward(Route.of(message).advance(), message.payload, message.envelope)

    async with service.running():
        await service.send(Itinerary().then("", "wash").then("", "dry").then("", "wash"), 1, "car")
        await service.until("car", "routing slip", "  wash: handled", "  dry: handled", "  wash: dead letter")
        await service.app.mq.purge("wash.dlq")
        await service.until("car", "routing slip", "  wash: handled", "  dry: handled", "  wash: refused")


async def test_a_message_that_only_carries_the_slip_of_a_run_is_no_step_of_it(service):
    await service.app.create_tables()
    await service.send("audit", 1, envelope=RoutingSlip(("check", "ship"), 1, "run").on(Envelope.of("t", id="copy")))
    found = await explain(Sources(outbox=service.outbox.store), "copy", within=LIMIT)
    assert outline(found.parts) == ["audit: in outbox"]


async def test_an_event_has_a_part_for_each_subscriber_and_a_notice_stands_under_its_failure(service):
    app = service.app
    app.declare(Topology().queue("failures"))

    @app.subscribe("shop", "order.*", int, group="billing")
    @app.once()
    async def bill(number: int, unit: UnitOfWork) -> None: ...

    @app.subscribe("shop", "#", int, group="stock")
    @app.once(failures_to="failures")
    async def reserve(number: int, unit: UnitOfWork) -> None:
        raise FatalError("sold out")

    @app.subscribe("shop", "refund.*", int, group="refunds")
    async def refund(number: int) -> None: ...

    @app.consume("failures", int)
    @app.once()
    async def cancel(number: int, unit: UnitOfWork) -> None: ...

    async with service.running():
        async with service.sessions.begin() as session:
            await service.outbox.bind(session).publish("shop", "order.placed", 7, message_id="e-1")
        lines = "shop order.placed", "  shop.billing: handled", "  shop.stock: dead letter", "    failures: handled"
        found = await service.until("e-1", *lines)
    assert [each.kind for each in all_parts(found.parts)] == ["event", "subscriber", "subscriber", "notice"]
    assert [each.payload for each in all_parts(found.parts)] == ["7", None, None, "7"]


async def test_an_event_of_a_bus_has_the_handler_of_its_class(service):
    bus = service.app.bus(Routes().event(Order, exchange="shop", type="order.placed"), group="billing")

    @bus.handle(Order)
    @service.app.once()
    async def bill(order: Order, unit: UnitOfWork) -> None: ...

    async with service.running():
        await service.send(bus, Order(1, 1), "e-1")
        await service.until("e-1", "shop order.placed", "  shop.billing: handled")


async def test_each_message_of_a_batch_is_handled_by_its_own_claim(service):
    service.app.declare(Topology().queue("rows", dead_letter=True))

    @service.app.consume_batches("rows", int, retry=RetryPolicy.none())
    @service.app.once()
    async def load(rows: list[int], unit: UnitOfWork) -> None:
        if 2 in rows:
            raise FatalError("a bad row")

    async with service.running():
        async with service.sessions.begin() as session:
            await service.outbox.bind(session).send_many("rows", [1, 2, 3], correlation_id="file")
        await service.until("file", "rows: handled", "rows: dead letter", "rows: handled")


async def test_a_delayed_message_has_the_time_at_which_it_is_due(shop):
    record = await shop.send("orders", Order(1, 1), "later", delay=NEVER)
    found = await shop.until("later", "orders: delayed")
    assert (found.heading.level, found.parts[0].at) == ("under way", record.due_at)


async def test_a_job_has_the_jobs_that_it_has_enqueued_and_the_heading_has_its_own_state(service):
    jobs = service.app.jobs()

    @jobs.task("mail")
    async def mail() -> None:
        raise FatalError("no address")

    @jobs.task("close")
    async def close(job: JobContext) -> None:
        await mail.enqueue()

    async with service.running():
        found = await service.until((await close.enqueue()).id, "close: succeeded", "  mail: dead")
    assert (found.heading.level, found.heading.text, found.is_job) == ("ended", "Job close: succeeded", True)
    assert found.tally == "2 parts: 1 dead, 1 succeeded"


async def test_a_dead_job_that_only_shares_the_correlation_id_is_not_drawn_as_an_effect(service):
    service.app.declare(Topology().queue("orders").queue("mails"))

    @service.app.jobs().task("invoice")
    async def invoice() -> None:
        raise FatalError("no tax number")

    @service.app.consume("orders", int)
    async def take(number: int) -> None:
        await invoice.enqueue()

    async with service.running():
        await service.send("mails", 1, "mail", correlation_id="checkout")
        await service.app.mq.send("orders", 1, correlation_id="checkout")
        found = await service.until("mail", "mails: published", "invoice: dead")
    assert found.parts[1].outcome.note == "it only shares the correlation id checkout"


async def test_ids_that_cause_each_other_end_in_a_tree(service):
    await service.app.create_tables()
    await service.send("q", 1, "a", causation_id="b")
    await service.send("q", 2, "b", causation_id="a")
    found = await explain(Sources(outbox=service.outbox.store), "a", within=LIMIT)
    assert outline(found.parts) == ["q: in outbox", "  q: in outbox"]


async def test_a_send_that_commits_during_the_search_is_not_left_out(shop, monkeypatch):
    """The claim is read after the outbox. Without a second look, the order would seem to have ended with it."""
    read = type(shop.app.inbox()).read_claims

    async def handle_meanwhile(inbox, keys):
        await shop.app.mq.send("orders", Order(1, 1999), message_id="racing")
        await until_async(lambda: read(inbox, ["orders:racing"]))
        return await read(inbox, keys)

    monkeypatch.setattr(type(shop.app.inbox()), "read_claims", handle_meanwhile)
    found = await shop.explain("racing")
    assert {"ledger", "review", "mails"} <= {each.name for each in found.parts[0].parts}


async def add(service, id, key=None, **fields):
    async with service.sessions.begin() as session:
        envelope = Envelope.of("t", id=id, **fields)
        await service.outbox.store.add(OutboxRecord.of("", "q", 0, envelope=envelope, key=key), session)


@on_each_database
@pytest.mark.parametrize("id", ['o"1', "o\\1", "ö%_'1 :x"])
async def test_a_chain_is_followed_through_all_windows_and_no_similar_id_is_taken(service, monkeypatch, id):
    monkeypatch.setattr(outbox, "WINDOW_RECORDS", 2)
    await service.app.create_tables()
    await add(service, "older", key=id)
    await add(service, id, correlation_id="whole")
    for number, similar in enumerate((id.upper(), f"{id} ", f'{id}"', "whole")):
        await add(service, f"other-{number}", causation_id=similar, headers={"note": id})
    await add(service, "child", correlation_id="whole", causation_id=id)
    await add(service, "between")
    await add(service, "grandchild", causation_id="child")
    found = await explain(Sources(outbox=service.outbox.store), id, within=LIMIT)
    assert [each.id for each in all_parts(found.parts)] == [id, "child", "grandchild", "older"]


@pytest.mark.parametrize(
    ("id", "reach", "found", "note"),
    [
        ("all", (3, 4), ["m-3", "m-4"], "The time was over before the older records"),
        ("m-1", (1, 2), ["m-1", "m-2"], "The time was over before the newer records"),
        ("m-3", (3, 4), ["m-3", "m-4"], None),
    ],
)
async def test_a_search_that_is_cut_short_keeps_the_nearest_records_and_says_so(
    service, monkeypatch, id, reach, found, note
):
    monkeypatch.setattr(outbox, "WINDOW_RECORDS", 2)
    await service.app.create_tables()
    for number in range(1, 5):
        await add(service, f"m-{number}", correlation_id="all", causation_id=f"m-{number - 1}")
    store = service.outbox.store
    find = store.find_linked

    async def within_reach(ids, key, among, most):
        if tuple(among) != reach:
            raise TimeoutError
        return await find(ids, key, among, most)

    monkeypatch.setattr(store, "find_linked", within_reach)
    cut = await explain(Sources(outbox=store), id, within=LIMIT)
    assert [each.id for each in all_parts(cut.parts)] == found
    if note is None:
        assert not any("acemq_outbox" in each for each in cut.unsearched)
        assert "Older records of outbox acemq_outbox may have this id as their key or correlation id." in cut.gaps
    else:
        assert cut.unsearched[0].startswith(note)


async def test_a_store_in_memory_is_followed_from_cause_to_effect():
    with pytest.warns(UserWarning, match="MemoryOutboxStore"):
        store = MemoryOutboxStore()
    for id, cause in (("a", None), ("b", "a"), ("other", "a"), ("c", "b"), ("d", "c")):
        await store.add(
            OutboxRecord.of("", "q", 0, envelope=Envelope.of("t", id=id, correlation_id="a", causation_id=cause))
        )
    found = await explain(Sources(outbox=store), "b", within=LIMIT)
    assert ([each.id for each in all_parts(found.parts)], len(found.parts)) == (["b", "c", "d"], 1)


async def test_of_a_key_with_many_messages_the_halted_one_and_the_newest_are_shown(service):
    ledger = service.app.ordered("ledger", int).partitions(1)

    @ledger.consume(retry=RetryPolicy.none(), hold=timedelta(hours=1))
    @service.app.once()
    async def book(number: int, unit: UnitOfWork) -> None:
        raise FatalError("closed")

    async with service.running():
        async with service.sessions.begin() as session:
            await service.outbox.bind(session).send_many(ledger, range(25), key="amy")
        found = await service.until("amy", "ledger: halted", *["ledger: held up"] * 20)
    assert [each.payload for each in found.parts] == [str(number) for number in (0, *range(5, 25))]
    assert found.unsearched == ("Only 20 of the records in outbox acemq_outbox were followed.", NO_BEGINNING_TEXT)
    assert found.parts[0].body == "0"
