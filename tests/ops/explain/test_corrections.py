"""After a correction, the outbox still has the old body. The tree says so, and has the new one where it can."""

import pytest
from msgspec.structs import replace

from acemq.jobs import Actor
from acemq.ops.corrections import correct_dead_letter
from acemq.ops.explain import explain
from acemq.ops.explain.answers import heading_of
from acemq.ops.explain.parts import PartOutcome, TreePart
from acemq.ops.processes.control import resume_partition
from tests.deck.conftest import one_process as one_process
from tests.ops.explain.corrected import Bank
from tests.ops.explain.order_shop import Service, part_named
from tests.stores.places import engine_for
from tests.support.tiers import full_after
from tests.support.waiting import LIMIT
from tests.transports.kafka.conftest import other as other

OLD, NEW = {"n": -700}, {"n": 700}
HANDLED = "handled", "handled after a correction by amy"


async def correct(bank, queue, id):
    await bank.until_dead(f"{queue}.dlq")
    await correct_dead_letter(bank.app, f"{queue}.dlq", id, NEW, by="amy")


def end_of(part):
    return part.outcome.state, part.outcome.note


@pytest.fixture(params=full_after(1, ["memory", "rabbit", "kafka", "redis", "postgres"]))
def broker_url(request):
    fixture = request.getfixturevalue
    match request.param:
        case "memory":
            return fixture("url")
        case "kafka":
            return f"{fixture('kafka').url}?prefix={fixture('other').prefix}&partitions=1"
        case "postgres":
            return f"{(url := fixture('postgres_url'))}{'&' if '?' in url else '?'}create_schema=true"
        case server:
            return fixture(f"{server}_url")


@pytest.mark.timeout(300)
async def test_a_corrected_message_halts_with_its_new_body_and_is_then_handled(broker_url, engine, name, one_process):
    tag = f"-{name[-8:]}"
    bank, ledger = Bank(broker_url, engine, tag), f"ledger{tag}"
    async with bank.running():
        await bank.send(bank.ledger, OLD, "e-1")
        await correct(bank, f"{ledger}.0", "e-1")
        (halted,) = (await bank.until("e-1", f"{ledger}: halted")).parts
        assert (halted.payload, '"n": 700' in halted.body, halted.is_as_sent) == ('{"n": 700}', True, False)
        bank.is_open = True
        await resume_partition(bank.app.mq, ledger, 0, "e-1", by=Actor(by="amy"))
        found = await bank.until("e-1", f"{ledger}: handled")
    (part,) = found.parts
    assert (end_of(part), part.payload, part.is_as_sent) == (HANDLED, '{"n": -700}', True)
    assert (found.heading.text, found.is_done) == (f"Handled after a correction in {ledger}", True)
    assert [each.by for each in found.events if each.kind == "corrected"] == ["amy"]


async def test_a_step_and_a_subscriber_are_handled_after_their_corrections(url, engine):
    async with Bank(url, engine).running() as bank:
        await bank.send(bank.review, OLD, "r-1")
        async with bank.sessions.begin() as session:
            await bank.outbox.bind(session).publish("events", "paid", OLD, message_id="v-1")
        await correct(bank, "review.settle", "r-1")
        await correct(bank, "events.bank", "v-1")
        run = await bank.until("r-1", "review", "  check: handled", "  settle: handled")
        event = await bank.until("v-1", "events paid", "  events.bank: handled")
    check, settle = run.parts[0].parts
    assert (end_of(check), check.is_as_sent) == (("handled", ""), False)
    assert (end_of(settle), settle.payload, settle.is_as_sent) == (HANDLED, '{"n": -700}', True)
    assert (end_of(part_named(event, "events.bank")), event.parts[0].is_as_sent) == (HANDLED, True)


async def test_the_audit_of_a_second_service_explains_the_record_of_the_first(url, engine, tmp_path):
    of_shop = engine_for(f"sqlite+aiosqlite:///{tmp_path}/shop.db?timeout=30")
    async with Bank(url, engine).running() as bank, Service(url, of_shop).running() as shop:
        await shop.send("payments", OLD, "p-1")
        await correct(bank, "payments", "p-1")
        await bank.until("p-1", "payments: handled")
        await shop.until_published()
        others = (replace(bank.sources(), service="bank"),)
        found = await explain(replace(shop.sources(), service="shop", other_services=others), "p-1", within=LIMIT)
    await of_shop.dispose()
    assert [(each.service, end_of(each)) for each in found.parts] == [("bank", HANDLED)]


async def test_the_correction_of_another_message_does_not_explain_a_clash_of_ids(url, engine):
    async with Bank(url, engine).running() as bank:
        for id in ("p-1", "p-2"):
            await bank.send("payments", OLD, id)
            await bank.until(id, "payments: dead letter")
        await correct(bank, "payments", "p-1")
        await bank.app.mq.purge("payments.dlq")
        await bank.app.mq.send("payments", NEW, message_id="p-2")
        await bank.until("p-2", "payments: other body")


def test_a_claim_with_another_body_is_a_recorded_end():
    outcomes = {
        "invoices": PartOutcome("handled", "done", "Handled in invoices"),
        "ledger": PartOutcome("other body", "unknown", "Claimed with another body in ledger"),
    }
    parts = [TreePart(kind="message", name=name, id=name, outcome=each) for name, each in outcomes.items()]
    assert heading_of(parts, ()).text == "Claimed with another body in ledger"
