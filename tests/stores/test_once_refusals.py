"""A duplicate of a refused message reaches no handler with `once`. A replay does, once."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import Ack, DbIdempotencyStore, Depends, Envelope, FatalError, Message, Topology
from tests.jobs.databases import DATABASES, execute
from tests.stores.shop import note, on_all, running
from tests.stores.shop import shop as shop


def paying(shop, *outcomes, batches=False, **options):
    """Return an app whose handler has these outcomes and then succeeds, and the payloads of its calls."""
    app, calls, left = shop.app(), [], list(outcomes)
    app.declare(Topology().queue("pay", dead_letter=True))

    async def pay(amount: int, session: shop.Session):
        calls.append(amount)
        await note(session, amount)
        outcome = left.pop(0) if left else None
        if isinstance(outcome, Exception):
            raise outcome
        return outcome

    async def pay_all(amounts: list[int], session: shop.Session):
        return next(filter(None, [await pay(each, session) for each in amounts]), None)

    consume = app.consume_batches if batches else app.consume
    consume("pay", int)(app.once(**options)(pay_all if batches else pay))
    return app, calls


async def send(h, *amounts, id=None):
    """Equal amounts are copies of one send."""
    sent_at = datetime(2027, 1, 1, tzinfo=UTC)
    envelopes = [Envelope.of("pay", id=id or f"m-{each}", first_seen=sent_at) for each in amounts]
    await asyncio.gather(*(h.mq.send("pay", each, envelope=its) for each, its in zip(amounts, envelopes, strict=True)))
    await h.run_until_idle(60)


async def replay(h, queue="pay.dlq"):
    await h.mq.replay(queue).run()
    await h.run_until_idle(60)


@on_all
async def test_each_replay_runs_once_and_no_duplicate_runs(shop):
    app, calls = paying(shop, Ack.reject("no credit"), Ack.reject("still none"))
    async with running(app) as h:
        await send(h, 5, 5)
        reasons = [each.failure.reason for each in await h.dead_letters("pay", int)]
        assert reasons == ["no credit", "once() has refused this message before (rejected); replay it to run it again"]
        assert (await h.dead_letters("pay", int))[1].failure.text == reasons[1]
        await replay(h)
        await send(h, 5)
        assert (calls, shop.notes()) == ([5, 5], [])
        await h.advance(1)  # Within the second of the last replay, only a letter with more returns counts as a new one.
        await replay(h)
        await send(h, 5)
        assert (calls, shop.notes()) == ([5, 5, 5], ["5"])
        assert await h.dead_letters("pay", int) == []


@pytest.mark.parametrize("outcomes", [[Ack.park()], [FatalError("no")], [RuntimeError(), RuntimeError()]], ids=str)
async def test_every_final_failure_is_remembered(shop, outcomes):
    app, calls = paying(shop, *outcomes)
    async with running(app) as h:
        await send(h, 5)
        await send(h, 5)
        aside = await (h.parked("pay") if outcomes == [Ack.park()] else h.dead_letters("pay", int))
    assert (len(calls), len(aside), shop.notes()) == (len(outcomes), 2, [])


@on_all
async def test_a_batch_leaves_out_the_duplicate_of_a_refused_message(shop):
    app, calls = paying(shop, Ack.reject(), batches=True)
    async with running(app) as h:
        await send(h, 5)
        await send(h, 1, 2, 5, 3)
    assert (sorted(calls), shop.notes()) == ([1, 2, 3, 5], ["1", "2", "3"])


async def test_a_corrected_message_with_the_same_key_is_no_duplicate(shop):
    app, calls = paying(shop, *[Ack.reject()] * 3, key=lambda _: "order-1")
    async with running(app) as h:
        await send(h, 5, 5, id="first")
        await send(h, 5, id="second")
        await send(h, 6, id="second")
        await send(h, 7, id="corrected")
    assert (calls, shop.notes()) == ([5, 5, 6, 7], ["7"])


async def test_a_handler_of_dead_letters_may_use_the_same_key(shop):
    app, _ = paying(shop, Ack.reject(), key=lambda message: message.id)

    @app.consume("pay.dlq", int)
    @app.once(key=lambda message: message.id)
    async def apologise(amount: int, session: shop.Session):
        await note(session, "sorry")

    async with running(app) as h:
        await send(h, 5)
    assert shop.notes() == ["sorry"]


@pytest.mark.parametrize("kept", ["envelope", "headers"])
async def test_a_dead_letter_that_a_program_sends_back_runs_once_each_time(shop, kept):
    app, calls = paying(shop, Ack.reject(), Ack.reject())
    async with running(app) as h:
        await send(h, 5)
        await send(h, 5)
        for runs in (2, 3):
            for letter in await h.mq.pull_many("pay.dlq", int):
                if kept == "envelope":
                    await h.mq.send("pay", 5, envelope=letter.envelope.replace(attempt=1, error=None))
                else:
                    await h.mq.send("pay", 5, message_id=letter.id, headers=letter.headers)
                await letter.accept()
            await h.run_until_idle(60)
            assert len(calls) == runs
    assert shop.notes() == ["5"]


async def test_a_crash_between_the_refusal_and_its_dead_letter_leaves_one_that_can_run_again(shop):
    app, calls = paying(shop, Ack.reject())
    async with running(app) as h:
        await send(h, 5)
        await (await h.mq.pull("pay.dlq", int)).accept()
        await send(h, 5)  # After the crash, the broker has the original and no dead letter.
        (letter,) = await h.dead_letters("pay", int)
        await h.mq.send("pay", 5, envelope=letter.envelope)
        await h.run_until_idle()
    assert (calls, shop.notes()) == ([5, 5], ["5"])


@pytest.mark.parametrize("is_readable", [True, False])
async def test_a_skipped_message_is_not_booked_behind_its_successors(shop, is_readable):
    app, broken = shop.app(), [True]
    ledger = app.ordered("ledger", int).partitions(1).keyed_by(lambda _: "ada")

    @ledger.consume()
    @app.once()
    async def book(amount: int, session: shop.Session):
        if broken:
            raise FatalError("unknown currency")
        await note(session, amount)

    async with running(app) as h:
        await h.mq.send("ledger.0", 1 if is_readable else "one", message_id="m-1")
        await h.advance(1)
        assert await (await ledger.declared()).skip(0) == "m-1"
        broken.clear()
        await ledger.send(2)
        await h.mq.send("ledger.0", 1 if is_readable else "one", message_id="m-1")
        await h.advance(1)
    assert shop.notes() == ["2"]


async def test_the_duplicate_of_a_skipped_entry_of_a_stream_is_not_handled(shop):
    app, broken = shop.app(), [True]
    app.declare(Topology().stream("audit"))
    audit = app.stream("audit", int)

    @app.once()
    async def keep(amount: int, session: shop.Session):
        if broken:
            raise FatalError("unknown currency")
        await note(session, amount)

    async with running(app) as h, h.mq.stream("audit", int).read(keep) as reader:
        for amount in (1, 1, 2):
            await audit.publish(amount, message_id=f"m-{amount}")
        await h.advance(1)
        broken.clear()
        reader.resume(skip=True)
        await h.advance(1)
    assert shop.notes() == ["2"]


@on_all
async def test_a_refusal_holds_for_what_was_sent_within_its_retention(shop):
    app, calls = paying(shop, Ack.reject(), Ack.reject())
    inbox = DbIdempotencyStore(shop.engine)
    async with running(app) as h:
        await send(h, 5, 6)
        assert await inbox.purge() == 0
        execute(shop.url, "UPDATE acemq_idempotency SET expires_at = expires_at + 86400001 WHERE state = 'REFUSED'")
        await send(h, 5)
        assert (sorted(calls), await inbox.purge()) == ([5, 6], 0)
        await h.mq.send("pay", 5, envelope=Envelope.of("pay", id="m-5"))
        await h.run_until_idle(60)
        assert sorted(calls) == [5, 5, 6]


async def test_a_refusal_does_not_hold_for_other_users_of_the_store(shop):
    app, _ = paying(shop, Ack.reject())
    async with running(app) as h:
        await send(h, 5)
    claim = await DbIdempotencyStore(shop.engine).claim("pay:m-5", lease=timedelta(seconds=60), fingerprint=b"x")
    assert claim.answer == "claimed"


class InboxWithHitch(DbIdempotencyStore):
    async def refuse(self, *arguments):
        await self.hitch()
        return await super().refuse(*arguments)


async def test_no_dead_letter_is_made_of_a_message_whose_duplicate_was_just_committed(shop):
    inbox = InboxWithHitch(shop.engine)

    async def commit_duplicate():
        await asyncio.sleep(0.002)  # The token of a claim is its time in milliseconds.
        async with shop.engine.begin() as connection:
            await inbox.claim_within("pay:m-5", connection)

    inbox.hitch = commit_duplicate
    app, _ = paying(shop, Ack.reject(), inbox=inbox)
    async with running(app) as h:
        await send(h, 5)
        assert await h.dead_letters("pay", int) == []


async def test_a_dead_letter_waits_until_its_refusal_is_stored(shop):
    inbox, away = InboxWithHitch(shop.engine), [True]

    async def connect():
        if away:
            raise ConnectionRefusedError

    inbox.hitch = connect
    app, calls = paying(shop, Ack.reject(), inbox=inbox)
    async with running(app) as h:
        await h.mq.send("pay", 5)
        await h.advance(20)
        assert (await h.dead_letters("pay", int), (await h.mq.health()).status) == ([], "degraded")
        away.clear()
        await h.advance(5)
        assert (len(await h.dead_letters("pay", int)), (await h.mq.health()).status, calls) == (1, "up", [5])


async def test_a_refusal_that_can_never_be_stored_does_not_hold_up_its_dead_letter(shop, caplog):
    inbox = InboxWithHitch(shop.engine)

    async def deny():
        raise ValueError("permission denied")

    inbox.hitch = deny
    app, _ = paying(shop, Ack.reject(), inbox=inbox)
    async with running(app) as h:
        await send(h, 5)
        assert len(await h.dead_letters("pay", int)) == 1
    assert "the refusal of message m-5 in 'pay' is not remembered" in caplog.text


@pytest.mark.full
@pytest.mark.parametrize("shop", [DATABASES[1]], indirect=True)
async def test_the_refusal_is_in_the_table_of_its_tenant(shop):
    app, calls = shop.app(), []
    app.declare(Topology().queue("pay", dead_letter=True))
    for tenant in ("north", "south"):
        await DbIdempotencyStore(shop.engine, schema=tenant).create()

    async def get_session(message: Message):
        async with AsyncSession(shop.engine) as session, session.begin():
            await session.execute(text(f"SET LOCAL search_path = {message.payload}"))
            yield session

    @app.consume("pay", str)
    @app.once()
    async def pay(tenant: str, session: AsyncSession = Depends(get_session)):
        calls.append(tenant)
        return Ack.reject()

    async with running(app) as h:
        await send(h, "north", "north", "south", "south", id="m-1")
    assert sorted(calls) == ["north", "south"]
