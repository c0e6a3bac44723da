"""An explanation says "handled" only where a row proves it, and otherwise says why nothing is known."""

import asyncio
from typing import Annotated

import pytest
from msgspec.structs import replace
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import (
    Ack,
    Depends,
    EncryptedCodec,
    FatalError,
    JsonCodec,
    Keyring,
    Message,
    RetryPolicy,
    Topology,
    UnitOfWork,
)
from acemq.control import listener
from acemq.ops.base.sources import Sources
from acemq.ops.explain import explain
from acemq.ops.messages import dead_letters
from tests.ops.explain.order_shop import Service, outline
from tests.support.waiting import LIMIT, NEVER, until, until_async


def pay_with(service, *, once=True, retry=None, **options):
    """Add a handler of `payments`. It fails at negative amounts, and rejects 0. Returns the amounts of its runs."""
    service.app.declare(Topology().queue("payments", dead_letter=True))
    runs = []

    async def pay(cents: int) -> Ack | None:
        runs.append(cents)
        if cents < 0:
            raise ConnectionError("the bank is away")
        return None if cents else Ack.reject("nothing to pay")

    async def pay_once(cents: int, unit: UnitOfWork) -> Ack | None:
        return await pay(cents)

    handler = service.app.once(**options)(pay_once) if once else pay
    service.app.consume("payments", int, retry=retry or RetryPolicy.none())(handler)
    return runs


async def note_of(service, id, state):
    found = await service.until(id, f"payments: {state}")
    assert "Handled" not in found.heading.text
    assert "handled" not in {each.kind for each in found.events}
    return found.parts[0].outcome.note


async def test_a_handler_that_was_rolled_back_has_not_handled_its_message(service):
    runs = pay_with(service, retry=RetryPolicy.fixed(5, NEVER))
    async with service.running():
        await service.send("payments", -1, "p-1")
        await until(lambda: runs)
        assert "waits for a retry" in await note_of(service, "p-1", "waiting")
        assert (await service.explain("p-1")).heading.text == "Not yet handled in payments"


async def test_a_refusal_is_no_success_and_does_not_hold_for_another_body(service):
    pay_with(service)
    async with service.running():
        await service.send("payments", 0, "p-1")
        await note_of(service, "p-1", "dead letter")
        await service.app.mq.purge("payments.dlq")
        assert "it has failed (rejected), and is not among" in await note_of(service, "p-1", "refused")
        await service.execute("UPDATE acemq_outbox SET body = CAST('5' AS BLOB)")
        await note_of(service, "p-1", "waiting")


async def test_a_missing_dead_letter_means_nothing_unless_they_were_searched(service, monkeypatch):
    runs = pay_with(service, retry=RetryPolicy.fixed(5, NEVER))

    async def ignore(*arguments): ...

    async def note_with(sources, id):
        return (await explain(sources, id, within=LIMIT)).parts[0].outcome.note

    async with service.running():
        await service.send("payments", 0, "dead")
        await service.until("dead", "payments: dead letter")
        await service.send("payments", -1, "waits")
        await until(lambda: -1 in runs)
        await service.until_published()
        for id in ("dead", "waits"):
            assert (await note_with(replace(service.sources(), broker=None), id)).endswith("letters were not searched")
        without_queues = Sources(broker=service.sources().broker, outbox=service.sources().outbox, answer_wait=0)
        monkeypatch.setattr(listener.Listener, "_report", ignore)
        assert (await note_with(without_queues, "dead")).endswith("letters were not searched")


async def test_a_duplicate_with_another_body_is_parked_and_one_with_the_same_is_handled(service):
    runs = pay_with(service)
    async with service.running():
        for id in ("other", "same"):
            await service.app.mq.send("payments", 5, message_id=id)
            await service.until(id, "payments: handled")
        await asyncio.sleep(0.002)  # Rows have whole milliseconds.
        await service.send("payments", 6, "other")
        await service.send("payments", 5, "same")
        assert "only by force, as a message with this id" in await note_of(service, "other", "parked")
        assert (await service.until("other", "payments: parked")).parts[0].outcome.error == ""
        await service.app.mq.purge("payments.parked")
        assert "an earlier message with another body" in await note_of(service, "other", "other body")
        assert (await service.until("same", "payments: handled")).heading.text == "Handled in payments"
    assert runs == [5, 5]


async def test_a_forced_message_leads_to_the_tree_of_its_new_id(service):
    pay_with(service)
    async with service.running():
        await service.app.mq.send("payments", 5, message_id="p-1")
        await service.until("p-1", "payments: handled")
        await asyncio.sleep(0.002)  # Rows have whole milliseconds.
        await service.send("payments", 6, "p-1")
        await service.until("p-1", "payments: parked")
        (letter,) = await dead_letters.peek(service.app.mq, "payments.parked")
        await service.app.mq.replay("payments.parked").run(force=True)
        step = (await service.until("p-1", "payments: other body")).parts[0].outcome.next_step
        assert step.command == "explain"
        assert letter.force_warning.endswith(f"it gets the new id {step.arguments[0]}.")
        await service.until(*step.arguments, "payments: handled")


async def test_a_discarded_repeat_does_not_hide_that_the_original_was_handled(service):
    pay_with(service)
    async with service.running():
        await service.send("payments", 5, "p-1")
        await service.until("p-1", "payments: handled")
        await service.send("payments", 6, "p-1")
        ((repeat,),) = await service.execute("SELECT id FROM acemq_outbox WHERE id <> 'p-1'")
        assert await service.outbox.store.discard(repeat, "repeat")
        found = await service.explain("p-1")
        assert (found.heading.text, found.tally) == ("Handled in payments", "2 parts: 1 discarded repeat, 1 handled")
        assert (await service.explain(repeat)).heading.text.startswith("Discarded from outbox")


async def test_a_later_claim_with_another_body_is_not_that_of_the_record(service):
    pay_with(service)
    async with service.running():
        await service.send("payments", 0, "p-1")
        await service.until("p-1", "payments: dead letter")
        await service.app.mq.purge("payments.dlq")
        await service.app.mq.send("payments", 5, message_id="p-1")
        assert "a correction" in await note_of(service, "p-1", "other body")


async def test_an_encrypted_body_is_not_shown_and_an_earlier_claim_of_its_id_proves_nothing(url, engine):
    service = Service(url, engine, codec=EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k")))
    pay_with(service)
    async with service.running():
        await service.app.mq.send("payments", 5, message_id="taken")
        await service.until("taken", "payments: handled")
        await asyncio.sleep(0.002)
        await service.send("payments", 5, "taken")
        assert "cannot be compared" in await note_of(service, "taken", "published")
        await service.send("payments", 7, "new")
        await service.send("payments", 0, "dead")
        for id, state in (("new", "handled"), ("dead", "dead letter")):
            assert (await service.until(id, f"payments: {state}")).parts[0].payload == "(encrypted)"


async def test_a_handler_without_once_leaves_its_end_unknown(service):
    runs = pay_with(service, once=False)
    async with service.running():
        await service.send("payments", 5, "p-1")
        await until(lambda: runs)
        assert "has no `once`" in await note_of(service, "p-1", "published")


async def test_a_key_of_the_program_is_not_taken_for_that_of_another_message(service):
    runs = pay_with(service, key=lambda message: f"payments:{message.payload}", retry=RetryPolicy.fixed(5, NEVER))
    async with service.running():
        await service.send("payments", -1, "5")
        await service.send("payments", 5, "p-2")
        await until(lambda: len(runs) == 2)
        await until_async(lambda: service.app.inbox().read_claims(["payments:5"]))
        for id in ("5", "p-2"):
            assert "a key of its own" in await note_of(service, id, "published")


@pytest.mark.parametrize(
    ("change", "note"),
    [
        ("UPDATE acemq_idempotency SET state = 'CLAIMED', expires_at = recorded_at", "its claim has expired"),
        ("UPDATE acemq_idempotency SET expires_at = 0", "its claim has expired"),
        ("DELETE FROM acemq_idempotency", "its claim may have been deleted"),
    ],
    ids=["expired", "undone", "purged"],
)
async def test_an_expired_claim_proves_neither_that_it_was_handled_nor_that_it_waits(service, change, note):
    pay_with(service, retention=3_600)
    async with service.running():
        await service.send("payments", 5, "p-1")
        await service.until("p-1", "payments: handled")
        await service.execute(change)
        await service.execute("UPDATE acemq_outbox SET created_at = created_at - 31 * 86400000")
        assert note in await note_of(service, "p-1", "published")


async def test_a_claim_is_trusted_for_its_retention_and_max_wait(service):
    pay_with(service, retention=3_600)
    async with service.running():
        await service.send("payments", 5, "p-1")
        await service.until("p-1", "payments: handled")
        await service.execute("UPDATE acemq_idempotency SET expires_at = recorded_at + 1")
        await asyncio.sleep(0.01)
        await service.until("p-1", "payments: handled")

        # This claim has ended before the message was sent, so it is that of an earlier one with the same id.
        await service.execute("UPDATE acemq_idempotency SET expires_at = recorded_at - 60000")
        await service.until("p-1", "payments: waiting")

        await service.execute("DELETE FROM acemq_idempotency")
        await service.execute("UPDATE acemq_outbox SET created_at = created_at - 30 * 86400000")
        await service.until("p-1", "payments: waiting")


async def test_the_queue_of_another_service_is_named_as_out_of_sight(service):
    service.app.declare(Topology().queue("payments").queue("orders"))

    @service.app.consume("orders", int)
    @service.app.once()
    async def take(number: int, unit: UnitOfWork) -> None: ...

    async with service.running():
        await service.send("payments", 5, "p-1")
        assert "ask that service for p-1" in await note_of(service, "p-1", "published")
        await service.app.mq.send("orders", 5, message_id="p-1")
        await service.until("p-1", "orders: handled", "payments: published")


async def test_a_handler_that_may_choose_a_tenant_is_not_said_to_wait(service):
    service.app.declare(Topology().queue("payments"))

    async def session_of(message: Message[int]):
        async with service.sessions.begin() as session:
            yield session

    @service.app.consume("payments", int, retry=RetryPolicy.fixed(5, NEVER))
    @service.app.once()
    async def pay(cents: int, session: Annotated[AsyncSession, Depends(session_of)]) -> None:
        raise ConnectionError

    async with service.running():
        await service.send("payments", 5, "p-1")
        assert "tenant" in await note_of(service, "p-1", "published")


async def test_claims_that_cannot_be_read_are_not_taken_for_missing_ones(service):
    pay_with(service)
    async with service.running():
        await service.send("payments", 5, "p-1")
        await service.until("p-1", "payments: handled")
        await service.execute("DROP TABLE acemq_idempotency")
        assert "were not read" in await note_of(service, "p-1", "published")
        assert (await service.explain("p-1")).heading.text.endswith("but a part was not searched")


async def test_the_claims_of_idempotency_show_a_running_handler_and_its_end(service):
    service.app.declare(Topology().queue("payments", dead_letter=True))
    may_end = asyncio.Event()

    @service.app.consume("payments", int, idempotency=service.app.inbox())
    async def pay(cents: int) -> None:
        await may_end.wait()
        if not cents:
            raise FatalError("nothing to pay")

    async with service.running():
        await service.send("payments", 5, "p-1")
        await note_of(service, "p-1", "running")
        may_end.set()
        await service.until("p-1", "payments: handled")
        await service.send("payments", 0, "p-2")
        await service.until("p-2", "payments: dead letter")
        await service.app.mq.purge("payments.dlq")
        await note_of(service, "p-2", "published")


async def test_without_the_app_the_claims_beside_the_outbox_are_read(service):
    pay_with(service)
    async with service.running():
        await service.send("payments", 5, "p-1")
        await service.until("p-1", "payments: handled")
    found = await explain(Sources(outbox=service.outbox.store), "p-1", within=LIMIT, bodies=False)
    assert (outline(found.parts), found.parts[0].payload) == (["payments: handled"], None)
