"""What a send does with an id that the outbox has already."""

from datetime import UTC, datetime, timedelta

import pytest

from acemq import (
    Ack,
    ClaimCheckCodec,
    EncryptedCodec,
    Envelope,
    IdempotencyConflictError,
    JsonCodec,
    Keyring,
    MemoryPayloadStore,
    Message,
    MovableClock,
    Topology,
    UnitOfWork,
    connect,
)
from tests.stores.places import Place
from tests.stores.relaying import EACH
from tests.stores.shop import note, running
from tests.stores.shop import shop as shop

ENCRYPTED = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))


async def check_second_sends(store, bind):
    async def send(id, payload, **options):
        try:
            record = await bound.send("q", payload, message_id=id, **options)
        except IdempotencyConflictError as error:
            return "refused" if error.key == id else error.key
        return "written" if record.is_written else "skipped"

    async def sends(id, payloads, **options):
        return " ".join([await send(id, each, **options) for each in payloads])

    stored = ClaimCheckCodec(ENCRYPTED, MemoryPayloadStore(), threshold=0)
    inline = ClaimCheckCodec(JsonCodec(), MemoryPayloadStore())
    payloads = [{"a": 1, "b": 2}, {"a": 1, "b": 2}, {"b": 2, "a": 1}, {"a": 1, "b": 3}]
    cases = {"now": {}, "keyed": {"key": "k"}, "secret": {"codec": ENCRYPTED}}
    async with connect("memory://", clock=MovableClock()) as mq:
        bound = bind(mq.outbox(store))
        for id, options in {**cases, "stored": {"codec": stored}, "inline": {"codec": inline}}.items():
            assert await sends(id, payloads, **options) == "written skipped skipped refused", id
        assert await sends("now", payloads, codec=ENCRYPTED) == "skipped skipped skipped refused"
        assert await send("now", payloads[0], delay=60) == "refused"
        assert [await send("later", 1, delay=each) for each in (60, 60, 90, 0)] == [
            *("written", "skipped", "skipped", "refused")
        ]
        assert await send("later", 2, delay=60) == "refused"
        assert [await send("moved", 1, delay=each) for each in (3600, 3590, 600)] == ["written", "skipped", "refused"]


@EACH
async def test_a_repeat_is_skipped_other_work_is_refused_and_the_transaction_goes_on(place):
    store = await place.outbox()
    async with place.session() as session, session.begin():
        await check_second_sends(store, lambda outbox: outbox.bind(session))
    assert await store.pending_count() == 7


async def test_the_store_in_memory_does_the_same():
    await check_second_sends(await Place().outbox(), lambda outbox: outbox.bind(None))


@EACH
@pytest.mark.parametrize("first", [ENCRYPTED, JsonCodec()], ids=["encrypted", "plain"])
async def test_a_synchronous_send_compares_an_encrypted_body_too(place, mq, first):
    outbox = mq.outbox(await place.outbox())

    def send(session, cents, codec=ENCRYPTED):
        return outbox.bind_sync(session).send("q", cents, message_id="refund-7", codec=codec).is_written

    async with place.session() as session, session.begin():
        assert [await session.run_sync(send, 500, each) for each in (first, ENCRYPTED)] == [True, False]
        with pytest.raises(IdempotencyConflictError, match="Give other work an id of its own"):
            await session.run_sync(send, 300)


@EACH
async def test_a_timer_that_has_fired_is_compared_by_its_due_time(place):
    store = await place.outbox()

    async def send(delay):
        async with place.session() as session, session.begin():
            return await mq.outbox(store).bind(session).send("q", 1, message_id="cart-7", delay=delay)

    async with connect("memory://", clock=MovableClock()) as mq:
        await send(60)
        await store.release_due(datetime(2027, 1, 1, tzinfo=UTC) + timedelta(days=1), 10)
        assert not (await send(60)).is_written
        with pytest.raises(IdempotencyConflictError, match="message cart-7 to queue 'q' is not written"):
            await send(90)


@EACH
async def test_a_dead_letter_gets_another_record_only_if_the_outbox_has_its_id(place, mq):
    outbox, letter = mq.outbox(await place.outbox()), Envelope.of("order", id="o-1", error="exhausted 5 attempts")
    async with place.session() as session, session.begin():
        first = await outbox.bind(session).publish("events", "placed", 1, envelope=letter)
        second = await outbox.bind(session).send("orders", 1, envelope=letter)
        third = await session.run_sync(lambda plain: outbox.bind_sync(plain).send("orders", 1, envelope=letter))
    assert (first.id, len({first.id, second.id, third.id})) == ("o-1", 3)
    assert {each.headers["x-acemq-id"] for each in (await outbox.store.claim(10)).records} == {"o-1"}
    assert await outbox.store.pending_count() == 3


async def test_the_headers_of_a_replayed_message_do_not_make_a_dead_letter(mq):
    bound, passed_on = mq.outbox(await Place().outbox()).bind(None), {"acemq-refusals": 1, "acemq-replay-count": 1}
    records = [await bound.send("invoices", 1, message_id="invoice-7", headers=passed_on) for _ in range(2)]
    assert [each.is_written for each in records] == [True, False]


@pytest.mark.parametrize("kept", ["envelope", "headers"])
async def test_a_dead_letter_that_is_sent_back_through_the_outbox_runs_each_time(shop, kept):
    app, outcomes = shop.app(), [Ack.reject(), Ack.reject(), None]
    app.declare(Topology().queue("orders", dead_letter=True))
    outbox = app.outbox()

    @app.consume("orders", str)
    @app.once()
    async def pay(order: str, session: shop.Session):
        await note(session, order)
        return outcomes.pop(0)

    @app.consume("orders.dlq", str)
    @app.once(key=lambda m: f"{m.queue}:{m.id}:{m.headers.get('acemq-refusals')}")
    async def try_later(letter: Message[str], unit: UnitOfWork):
        options = {"message_id": letter.id, "headers": letter.headers}
        await unit.send("orders", letter.payload, **({"envelope": letter.envelope} if kept == "envelope" else options))

    async with running(app, outbox) as h:
        async with shop.engine.begin() as connection:
            await outbox.bind(connection).send("orders", "o-1")
        await h.advance(10)
    assert (outcomes, shop.notes()) == ([], ["o-1"])
