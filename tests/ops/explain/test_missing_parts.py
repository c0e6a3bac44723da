"""A heading gives no all-clear for work that the search has not seen, and takes no state from other work."""

import pytest

from acemq import FatalError, RetryPolicy, Topology, UnitOfWork
from acemq.jobs import JobContext
from acemq.ops.explain.answers import BATCH_SENDS_TEXT, JOB_SENDS_TEXT, NO_BEGINNING_TEXT
from tests.ops.explain.order_shop import Order, OrderShop, outline, part_named, tree_of_order
from tests.support.tiers import full_after
from tests.support.waiting import NEVER, until


def take_orders(service, to, **options):
    service.app.declare(Topology().queue("orders"))

    @service.app.consume("orders", int)
    @service.app.once()
    async def take(number: int, unit: UnitOfWork) -> None:
        await unit.send(to, number, **options)


def ledger_of(service, *, holds):
    """Its key is the number of an entry. An entry above 1,000 fails."""
    ledger = service.app.ordered("ledger", int).partitions(1).keyed_by(str)
    ledger = ledger.hold_keys() if holds else ledger

    @ledger.consume(retry=RetryPolicy.none())
    @service.app.once()
    async def book(number: int, unit: UnitOfWork) -> None:
        if number > 1_000:
            raise FatalError("over the limit")

    return ledger


async def delete_records(service):
    await service.until_published()
    await service.execute("DELETE FROM acemq_outbox")


@pytest.mark.parametrize("engine", full_after(1, ["sqlite", "postgresql", "mariadb"]), indirect=True)
async def test_a_held_entry_is_found_by_its_correlation_id_when_its_records_are_gone(service):
    id = 'ö"%_\\1'
    ledger = ledger_of(service, holds=True)
    take_orders(service, ledger)
    async with service.running():
        await service.send("orders", 1_042, id)
        await ledger.send(1_043, correlation_id=id.upper())
        await service.until(id.upper(), "ledger: held")
        await service.until(id, "orders: handled", "  ledger: held")
        await delete_records(service)
        assert (await service.until(id, "orders: handled", "  ledger: held")).heading.text == "Held in ledger"


async def test_a_halt_is_named_as_not_searched_when_the_records_are_gone(service):
    take_orders(service, ledger_of(service, holds=False))
    async with service.running():
        await service.send("orders", 1_042, "order-1")
        assert (await service.until("order-1", "orders: handled", "  ledger: halted")).unsearched == ()
        await delete_records(service)
        found = await service.until("order-1", "orders: handled")
    assert found.heading.text == "No open part was found, but a part was not searched"
    assert found.unsearched[0].startswith("Partition 0 of ledger is halted")


async def test_an_order_whose_records_are_gone_is_not_called_handled_but_its_job_has_ended(url, engine):
    async with OrderShop(url, engine).running() as shop:
        shop.has_courier = True
        job = part_named(await shop.order(ship="handled"), "invoice.send").id
        await delete_records(shop)
        found = await shop.until("order-42", "orders: handled", "  invoice.send: succeeded")
        assert (found.heading.level, found.is_done) == ("unknown", False)
        assert found.unsearched == (NO_BEGINNING_TEXT, JOB_SENDS_TEXT)
        assert found.heading.text == "No open part was found, but parts may be missing"
        await shop.execute("DELETE FROM acemq_idempotency")
        found = await shop.until("order-42", "invoice.send: succeeded")
        assert found.heading.text == "Job invoice.send: succeeded, but parts may be missing"
        of_job = await shop.explain(job)
        assert (of_job.heading.level, of_job.is_done) == ("ended", True)


@pytest.mark.parametrize("link", ["correlation_id", "key"])
async def test_a_later_message_without_a_cause_is_not_taken_for_the_beginning(service, link):
    service.app.declare(Topology().queue("payments").queue("reminders"))
    take_orders(service, "payments")

    @service.app.consume("reminders", int)
    @service.app.once()
    async def remind(number: int, unit: UnitOfWork) -> None: ...

    async with service.running():
        await service.send("orders", 1, **{link: "order-1"})
        await service.until("order-1", "orders: handled", "  payments: published")
        await delete_records(service)
        await service.send("reminders", 1, **{link: "order-1"})
        found = await service.until("order-1", "reminders: handled")
    assert (found.heading.text, found.is_done) == ("No open part was found, but parts may be missing", False)


async def test_an_order_is_not_called_handled_while_the_send_of_its_job_is_a_dead_letter(service):
    service.app.declare(Topology().queue("orders").queue("payments"))
    declined = []

    @service.app.jobs().task("invoice")
    async def invoice() -> None:
        await service.send("payments", 1)

    @service.app.consume("orders", int)
    @service.app.once()
    async def take(number: int, unit: UnitOfWork) -> None:
        await invoice.enqueue_in(unit.session)

    @service.app.consume("payments", int)
    async def pay(number: int) -> None:
        declined.append(number)
        raise FatalError("declined")

    async with service.running():
        await service.send("orders", 1, "order-1")
        await until(lambda: declined)
        found = await service.until("order-1", "orders: handled", "  invoice: succeeded")
        of_job = await service.explain(part_named(found, "invoice").id)
    assert (found.heading.level, found.is_done, found.unsearched) == ("unknown", False, (JOB_SENDS_TEXT,))
    assert of_job.heading.level == "ended"


async def test_an_order_is_not_called_handled_if_a_batch_may_have_sent_more(service):
    service.app.declare(Topology().queue("orders"))

    @service.app.consume_batches("orders", int)
    @service.app.once()
    async def take(numbers: list[int], unit: UnitOfWork) -> None: ...

    async with service.running():
        await service.send("orders", 1, "order-1")
        found = await service.until("order-1", "orders: handled")
    assert (found.heading.level, found.is_done, found.unsearched) == ("unknown", False, (BATCH_SENDS_TEXT,))


@pytest.mark.parametrize("through_outbox", [False, True])
async def test_a_run_without_a_slip_in_any_row_has_the_later_steps_of_the_app(service, through_outbox):
    failed = []

    async def keep(number: int) -> int:
        return number

    async def ship(number: int) -> None:
        failed.append(number)
        raise ConnectionError("the courier is away")

    inbox = service.app.inbox()
    run = (
        service.app.pipeline("run", int).step("charge", keep, idempotency=inbox).step("label", keep, idempotency=inbox)
    )
    run.step("ship", ship, idempotency=inbox, retry=RetryPolicy.fixed(5, NEVER))
    async with service.running():
        await (service.send("run.charge", 1, "r-1") if through_outbox else run.send(1, message_id="r-1"))
        await until(lambda: failed)
        found = await service.until("r-1", "run", "  charge: handled", "  label: handled", "  ship: no record")
    start = "Done, except that no end" if through_outbox else "No end"
    assert found.heading.text.startswith(f"{start} is recorded for ship")
    assert not found.is_done


async def test_the_entries_of_a_key_with_the_same_text_stand_apart_and_do_not_decide_the_heading(service):
    ledger = ledger_of(service, holds=True)
    take_orders(service, ledger)
    async with service.running():
        await service.send("orders", 1_042, "2001")
        assert not (await service.until("1042", "ledger: held")).parts[0].has_only_key
        await service.send("orders", 77, "1042")
        found = await service.until("1042", "orders: handled", "  ledger: handled", "ledger: held")
    assert [each.has_only_key for each in found.parts] == [False, True]
    assert (found.heading.text, found.tally, found.is_done) == ("Handled", "2 parts: 2 handled", False)


async def test_a_subscriber_without_a_claim_may_have_begun_after_the_event(service):
    @service.app.subscribe("events", "order.paid", int, group="loyalty", retry=RetryPolicy.fixed(5, NEVER))
    @service.app.once()
    async def credit(number: int, unit: UnitOfWork) -> None:
        raise ConnectionError

    async with service.running():
        async with service.sessions.begin() as session:
            await service.outbox.bind(session).publish("events", "order.paid", 7, message_id="e-1")
        found = await service.until("e-1", "events order.paid", "  events.loyalty: waiting")
    assert found.parts[0].parts[0].outcome.note.endswith("unless its group began later and never got it")


async def test_an_order_with_a_reminder_is_done_so_far(service):
    take_orders(service, "reminders", delay=NEVER)
    async with service.running():
        await service.send("orders", 1, "order-1")
        found = await service.until("order-1", "orders: handled", "  reminders: delayed")
    assert (found.heading.level, found.heading.text) == ("under way", "Done so far, with 1 part due later")


async def test_the_heading_counts_the_parts_that_have_stopped_elsewhere(url, engine):
    async with OrderShop(url, engine).running() as shop:
        shop.closed_accounts.add("a-7")
        await shop.send("orders", Order(42, 1), "order-42")
        lines = (each.replace("ledger: handled", "ledger: held") for each in tree_of_order("dead letter"))
        assert (await shop.until("order-42", *lines)).heading.text == "Held in ledger, and stopped in 1 other part"


async def test_a_suspended_job_says_what_it_waits_for(service):
    @service.app.jobs().task("refund")
    async def refund(job: JobContext) -> None:
        await job.wait_for("approval", bool, timeout=NEVER)

    async with service.running():
        found = await service.until((await refund.enqueue()).id, "refund: suspended")
    assert outline(found.parts) == ["refund: suspended"]
    assert found.parts[0].outcome.note.startswith("it waits for signal 'approval' of type bool, until ")
