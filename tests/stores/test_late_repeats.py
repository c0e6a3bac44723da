"""A message with the id and body of a claim that has ended is parked, and runs only by force."""

import secrets
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker

from acemq import (
    App,
    ClaimCheckCodec,
    DbOffsetStore,
    EncryptedCodec,
    FatalError,
    From,
    JsonCodec,
    Keyring,
    MemoryPayloadStore,
    Message,
    ReplayError,
    Topology,
    UnitOfWork,
    body_fingerprint,
)
from acemq.core.transport import AmqpProperties, Outgoing
from acemq.engine.connection import runtime_of
from acemq.stores import RETENTION
from acemq.transports.memory import Profile
from tests.stored.programs import emptied
from tests.stores.aging_bank import DAY, FORMS
from tests.stores.aging_bank import bank as bank
from tests.stores.shop import running
from tests.stores.shop import shop as shop
from tests.support.old_messages import LATE_REASON, age_claims, purge_old_claim
from tests.support.waiting import until, until_async

by_each_form = pytest.mark.parametrize("form", FORMS)
by_each_way = pytest.mark.parametrize("way", ["once", "idempotency"])


@by_each_form
async def test_a_late_repeat_is_parked_each_time_and_runs_once_by_force(bank, form):
    await bank.work_off("pay", bank.envelope("e"), form=form)
    for booked in (1, 2):
        await bank.place.advance(7 * DAY)
        await bank.work_off("pay", bank.envelope("e"), bank.envelope("e"), others=2, form=form)
        await until_async(lambda: bank.has_parked("pay", 2))
        with pytest.raises(ReplayError, match=LATE_REASON):
            await bank.mq.replay("pay.parked").run()
        assert bank.booked.count("e") == booked

        assert (await bank.force("pay.parked", "e")).replayed == 2
        await bank.work_off("pay", form=form)
        assert bank.booked.count("e") == booked + 1


@by_each_form
async def test_a_forced_message_is_not_taken_for_the_old_copy_before_it(bank, form):
    await bank.work_off("pay", first := bank.envelope("e"), form=form)
    await bank.place.advance(2 * DAY)
    await bank.work_off("pay", bank.envelope("e"), form=form)
    await until_async(lambda: bank.has_parked("pay", 1))
    await bank.send("pay", first)
    await bank.force("pay.parked", "e")
    await bank.work_off("pay", form=form)
    assert bank.booked.count("e") == 2


async def test_a_force_does_not_count_against_a_later_claim(bank):
    await bank.work_off("pay", bank.envelope("e"))
    await bank.place.advance(2 * DAY)
    await bank.work_off("pay", bank.envelope("e"))
    await bank.force("pay.parked", "e")
    forced = await bank.mq.pull("pay", str)
    await forced.release()
    await bank.work_off("pay")

    await bank.place.advance(2 * DAY)
    await bank.work_off("pay", forced.envelope.replace(first_seen=bank.place.clock.now()))
    await until_async(lambda: bank.has_parked("pay", 1))
    assert bank.booked.count("e") == 2


@by_each_form
async def test_an_id_is_used_again_with_another_body(bank, form):
    for day in range(3):
        await bank.mq.send("pay", f"day {day}", envelope=bank.envelope("till-1"))
        await bank.work_off("pay", form=form)
        await bank.place.advance(2 * DAY)
    assert [each for each in bank.booked if each.startswith("day")] == ["day 0", "day 1", "day 2"]


@pytest.mark.parametrize("form", ["once", "idempotency"])
@pytest.mark.parametrize(
    "options", [{"retention": RETENTION}, {"key": lambda m: f"renewal:{m.payload}"}], ids=["retention", "own key"]
)
async def test_a_program_that_has_chosen_its_retention_or_key_runs_the_message_again(bank, form, options):
    bank.options = options
    for _ in range(2):
        await bank.work_off("pay", bank.envelope("e"), form=form)
        await bank.place.advance(28 * DAY)
    assert bank.booked.count("e") == 2


async def test_a_fingerprint_of_the_program_stands_for_the_body(bank):
    bank.options = {"fingerprint": body_fingerprint}
    for body in ("first", "first", "second"):
        await bank.mq.send("pay", body, envelope=bank.envelope("e"))
        await bank.work_off("pay", form="idempotency")
        await bank.place.advance(2 * DAY)
    assert await bank.has_parked("pay", 1)
    assert [each for each in bank.booked if not each.startswith("other")] == ["first", "second"]


@pytest.mark.parametrize(("before", "after"), [("once", "idempotency"), ("idempotency", "once")])
async def test_the_claim_counts_after_a_change_between_once_and_idempotency(bank, before, after):
    await bank.work_off("pay", bank.envelope("e"), form=before)
    await bank.place.advance(2 * DAY)
    await bank.work_off("pay", bank.envelope("e"), form=after)
    assert bank.booked.count("e") == 1


async def test_a_late_repeat_that_cannot_be_decoded_leaves_the_claim(bank):
    await bank.work_off("pay", bank.envelope("e"))
    await bank.place.advance(2 * DAY)
    await bank.send("pay", bank.envelope("e"))

    async def book_number(number: int, unit: UnitOfWork): ...

    handler = bank.mq.once(book_number, session=async_sessionmaker(bank.place.engine), inbox=bank.inbox)
    async with bank.mq.consume("pay", int, handler):
        await until_async(lambda: bank.has_parked("pay", 1))
    assert (await bank.mq.replay("pay.parked").run()).replayed == 1
    await bank.work_off("pay")
    await until_async(lambda: bank.has_parked("pay", 1))
    assert bank.booked.count("e") == 1


@pytest.mark.full
@pytest.mark.parametrize("bank", ["postgresql", "mariadb"], indirect=True)
async def test_of_many_late_messages_at_once_the_repeats_are_parked_and_new_work_runs_once(bank):
    ids = [f"e-{number}" for number in range(10)]
    await bank.work_off("pay", *map(bank.envelope, ids))
    await bank.place.advance(2 * DAY)
    for id in ids:
        for _ in range(3):
            await bank.mq.send("pay", id if id < "e-5" else f"new {id}", envelope=bank.envelope(id))

    async def book(entry: str, unit: UnitOfWork):
        await unit.session.execute(text("INSERT INTO bookings VALUES (:entry)"), {"entry": entry})

    await bank.place.execute("CREATE TABLE bookings (entry VARCHAR(20))")
    handler = bank.mq.once(book, session=async_sessionmaker(bank.place.engine), inbox=bank.inbox)
    async with bank.mq.consume("pay", str, handler, concurrency=6):
        await emptied(bank.mq, "pay")
    assert await bank.has_parked("pay", 15)
    assert sorted(await bank.place.execute("SELECT entry FROM bookings")) == [(f"new {id}",) for id in ids[5:]]


def running_now(app, **options):
    """The claims have the real time, so the messages need it, too."""
    return running(app, at=datetime.now(UTC), **options)


def claimed(app, way, function):
    """Return a handler that calls the function with each message, and the options of its consumer."""

    async def handle(message: Message):
        return function(message)

    async def handle_once(message: Message, unit: UnitOfWork):
        return function(message)

    return (app.once()(handle_once), {}) if way == "once" else (handle, {"idempotency": app.inbox()})


async def test_a_replay_after_the_weekend_books_only_the_parts_that_are_left(shop):
    app, booked, unknown = shop.app(), [], {3}
    app.declare(Topology().queue("payrolls").queue("payouts"))

    @app.consume("payrolls", list[int])
    async def split(payouts: list[int]):
        for payout in payouts:
            if payout in unknown:
                raise FatalError("unknown account")
            await app.mq.send("payouts", payout, message_id=f"payout-{payout}")

    @app.consume("payouts", int, concurrency=1)
    @app.once(failures_to="payrolls")
    async def book(payout: int, unit: UnitOfWork):
        booked.append(payout)

    outbox = app.outbox()
    async with running_now(app, outbox=outbox) as h:
        await h.mq.send("payrolls", [1, 2, 3])
        await h.advance(1)
        await age_claims(shop.engine)
        unknown.clear()
        await h.mq.replay("payrolls.dlq").run()
        await h.advance(5)
        letters = await h.parked("payouts")
        assert await h.parked("payrolls") == []  # A notice would not fit that queue.
    assert (booked, [each.id for each in letters]) == ([1, 2, 3], ["payout-1", "payout-2"])
    assert all(each in letters[0].failure.reason for each in (LATE_REASON, "purge it", "with force", "retention="))


@pytest.mark.full
async def test_the_copy_of_another_client_is_parked_and_its_timestamp_is_not_read(shop, rabbit_url):
    app, booked, queue = App(rabbit_url, database=shop.engine), [], f"pay-{secrets.token_hex(4)}"
    app.declare(Topology().queue(queue))
    app.consume(queue, str, concurrency=1)(claimed(app, "once", lambda message: booked.append(message.id))[0])
    await purge_old_claim(shop.engine, queue)

    async def publish(**timestamps):
        plain = {"exchange": "", "routing_key": queue, "body": b'""', "headers": {}, "content_type": "application/json"}
        for id, timestamp in timestamps.items():
            bare = Outgoing(message_id=id, amqp=AmqpProperties(timestamp=timestamp), **plain)
            await runtime_of(app.mq).transport.publish([bare], within=timedelta(seconds=30))
        await until(lambda: id in booked)

    async with app.lifespan():
        await publish(plain=None, of_old_order=1_000_000_000, zero=0, friday=None)
        await age_claims(shop.engine)
        await publish(plain=None, of_old_order=1_000_000_000, monday=None)
        assert await app.mq.replay(f"{queue}.parked").pending() == 2
    assert booked == ["plain", "of_old_order", "zero", "friday", "monday"]


@by_each_way
@pytest.mark.parametrize("is_stored", [False, True], ids=["encrypted", "claim check"])
async def test_a_body_is_known_although_its_bytes_and_its_key_are_new(shop, way, is_stored):
    keys = Keyring({"old": b"o" * 32, "new": b"n" * 32}, current="old")
    codec = EncryptedCodec(JsonCodec(), keys)
    app, booked = shop.app(codec=ClaimCheckCodec(codec, MemoryPayloadStore(), threshold=0) if is_stored else codec), []
    app.declare(Topology().queue("pay"))
    handler, options = claimed(app, way, lambda message: booked.append(message.payload))
    app.consume("pay", int, **options)(handler)
    async with running_now(app) as h:
        for cents in (5, 5, 6):
            await h.mq.send("pay", cents, message_id="pay-1")
            await h.advance(1)
            await age_claims(shop.engine)
            keys.use("new")
        assert (booked, len(await h.parked("pay"))) == ([5, 6], 1)


@by_each_way
async def test_a_later_step_parks_the_repeat_and_one_force_runs_all_steps(shop, way):
    app, done = shop.app(), []

    async def read(amount: int) -> int:
        return amount

    @app.once()
    async def count(amount: int, unit: UnitOfWork) -> int:
        return await mail(amount)

    async def mail(amount: int) -> int:
        done.append(amount)
        return amount

    step, options = (count, {}) if way == "once" else (mail, {"idempotency": app.inbox()})
    stock = app.pipeline("stock", int).step("read", read).step("a", step, **options).step("b", step, **options)
    async with running_now(app, outbox=app.outbox()) as h:

        async def send_after_days(amount):
            await age_claims(shop.engine)
            await stock.send(amount, message_id="stock-1")
            await h.advance(10)

        await send_after_days(1)
        await send_after_days(1)
        assert (done, len(await h.parked("stock.a"))) == ([1, 1], 1)
        await h.mq.replay("stock.a.parked").run(force=True)
        await h.advance(10)
        await send_after_days(2)
    assert done == [1, 1, 1, 1, 2, 2]


@by_each_way
async def test_a_stream_goes_on_and_the_force_counts_only_for_one_reader(shop, way):
    app, seen = shop.app(), []
    app.declare(Topology().stream("sales"))
    handler, options = claimed(app, way, lambda entry: seen.append(f"{entry.reader} {entry.payload}"))

    async def read():
        for reader in ("billing", "search"):
            await (offsets := DbOffsetStore(shop.engine, reader)).create()
            async with h.mq.stream("sales", int).read(handler, start=From.first(), offsets=offsets, **options):
                await h.run_until_idle()

    async with running_now(app, profile=Profile.RABBITMQ) as h:
        await h.mq.send("sales", 1, message_id="s-1")
        await read()
        await age_claims(shop.engine)
        await h.mq.send("sales", 1, message_id="s-1")
        await h.mq.send("sales", 2, message_id="s-2")
        await read()
        assert seen == ["billing 1", "search 1", "billing 2", "search 2"]
        await h.mq.replay("sales.parked").run(limit=1, force=True)
        await read()
    assert seen[4:] == ["billing 1"]
