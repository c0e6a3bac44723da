"""What a send does with an id that the outbox has already."""

from datetime import UTC, datetime, timedelta

import pytest
from msgspec.structs import replace

from acemq import (
    Ack,
    ClaimCheckCodec,
    EncryptedCodec,
    Envelope,
    JsonCodec,
    Keyring,
    MemoryPayloadStore,
    Message,
    MovableClock,
    OutboxRecord,
    Topology,
    UnitOfWork,
    connect,
)
from acemq.core.claims.claim_fingerprints import HASH_BYTES, body_hash
from acemq.core.claims.replay_marks import OTHER_BODY, Doubt
from acemq.ops import outbox as ops
from tests.stores.places import Place
from tests.stores.relaying import EACH
from tests.stores.shop import note, running
from tests.stores.shop import shop as shop

ENCRYPTED = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))


async def check_second_sends(store, bind, caplog):
    async def send(id, payload, **options):
        caplog.clear()
        record = await bound.send("q", payload, message_id=id, **options)
        assert record.id == id
        return "written" if record.is_written else "kept" if "is not sent" in caplog.text else "skipped"

    async def sends(id, payloads, **options):
        return " ".join([await send(id, each, **options) for each in payloads])

    stored = ClaimCheckCodec(ENCRYPTED, MemoryPayloadStore(), threshold=0)
    inline = ClaimCheckCodec(JsonCodec(), MemoryPayloadStore())
    payloads = [{"a": 1, "b": 2}, {"a": 1, "b": 2}, {"b": 2, "a": 1}, {"a": 1, "b": 3}]
    cases = {"now": {}, "keyed": {"key": "k"}, "secret": {"codec": ENCRYPTED}}
    async with connect("memory://", clock=MovableClock()) as mq:
        bound = bind(mq.outbox(store))
        for id, options in {**cases, "stored": {"codec": stored}, "inline": {"codec": inline}}.items():
            assert await sends(id, payloads, **options) == "written skipped skipped kept", id
        assert await sends("now", payloads, codec=ENCRYPTED) == "skipped skipped skipped kept"
        assert await send("now", payloads[0], delay=60) == "kept"
        assert [await send("later", 1, delay=each) for each in (60, 60, 90, 0)] == [
            *("written", "skipped", "skipped", "kept")
        ]
        assert await send("later", 2, delay=60) == "kept"
        assert [await send("moved", 1, delay=each) for each in (3600, 3590, 600)] == ["written", "skipped", "kept"]


@EACH
async def test_a_repeat_is_skipped_other_work_is_kept_and_the_transaction_goes_on(place, caplog):
    store = await place.outbox()
    async with place.session() as session, session.begin():
        await check_second_sends(store, lambda outbox: outbox.bind(session), caplog)
    status = await store.status()
    assert (status.pending - status.retired, status.retired) == (7, 10)


async def test_the_store_in_memory_does_the_same(caplog):
    await check_second_sends(await Place().outbox(), lambda outbox: outbox.bind(None), caplog)


@EACH
@pytest.mark.parametrize("first", [ENCRYPTED, JsonCodec()], ids=["encrypted", "plain"])
async def test_a_synchronous_send_compares_an_encrypted_body_too(place, mq, first):
    outbox = mq.outbox(await place.outbox())

    def send(session, cents, codec=ENCRYPTED):
        return outbox.bind_sync(session).send("q", cents, message_id="refund-7", codec=codec).is_written

    async with place.session() as session, session.begin():
        assert [await session.run_sync(send, 500, each) for each in (first, ENCRYPTED)] == [True, False]
        assert [await session.run_sync(send, 300) for _ in range(2)] == [False, False]
    assert [ENCRYPTED.decode(each.body, int) for each in await outbox.store.retired()] == [300]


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
        assert await store.retired() == []
        assert [(await send(delay)).is_written for delay in (90, 90, 120)] == [False] * 3
    kept, _ = await store.retired()
    assert kept.due_at is None
    assert "message cart-7 with another body or due time; it was to be due at" in kept.last_error


@EACH
async def test_a_doubtful_send_waits_for_its_release_and_holds_nothing_back(place, mq, caplog):
    store = await place.outbox()
    for id, cents in (("évt-1", 5), ("évt-1", 6), ("évt-1", 6), ("evt-2", 7)):
        async with place.session() as session, session.begin():
            await mq.outbox(store).bind(session).send("q", cents, key="k", message_id=id)
    store.max_attempts = 1_000  # A relay may allow more attempts than the writer.
    (kept,) = await store.retired()
    forced = Doubt(OTHER_BODY, body_hash(b"6")[:HASH_BYTES].hex()).forced_id("évt-1")
    assert (kept.id, kept.headers["x-acemq-id"], kept.key) == (forced, forced, None)
    assert caplog.text.count(f"`acemq outbox release {forced}`") == caplog.text.count(f"discard {forced} --reason") == 1

    async def relayed():
        bodies = []
        while (batch := await store.claim(10)).records:
            await store.published([each.id for each in batch.records], batch.token)
            bodies += [each.body for each in batch.records]
        return bodies

    assert await relayed() == [b"5", b"7"]
    ids, left_out = await ops.all_to_release(store)
    assert (ids, "leaves 1 record that may repeat" in left_out) == ([], True)
    assert await store.release(forced)
    assert await relayed() == [b"6"]


@EACH
async def test_a_rollback_takes_a_doubtful_send_back(place, mq):
    outbox = mq.outbox(await place.outbox())
    for cents, end in ((5, "commit"), (6, "rollback")):
        async with place.session() as session:
            await outbox.bind(session).send("q", cents, message_id="evt-1")
            await getattr(session, end)()
    assert await outbox.store.pending_count() == 1


async def test_a_release_of_all_reaches_the_records_behind_many_doubtful_ones(mq, monkeypatch):
    monkeypatch.setattr(ops, "MAX_MESSAGES", 2)
    store = await Place().outbox()
    for cents in range(6):
        await mq.outbox(store).bind(None).send("q", cents, message_id="evt-1")
    late = datetime.now(UTC) + timedelta(days=1)
    await store.add(replace(failed := OutboxRecord.of("", "q", 1), attempts=store.max_attempts, created_at=late))
    preview = await ops.preview(store, "release")
    assert await ops.ids_in(store, preview.scope) == (await ops.all_to_release(store))[0] == [failed.id]
    assert "leaves 5 records" in preview.left_out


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
