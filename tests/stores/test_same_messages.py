"""The table of `docs/patterns/failures.md`, cell by cell, for plain and opaque bodies."""

import itertools
from datetime import UTC, datetime, timedelta
from hashlib import sha256

import pytest
from sqlalchemy import event

from acemq import (
    Ack,
    ClaimCheckCodec,
    DbIdempotencyStore,
    EncryptedCodec,
    Envelope,
    FatalError,
    JsonCodec,
    Keyring,
    MemoryPayloadStore,
    Message,
    PartitionFailure,
    RetryPolicy,
    RoutingSlip,
    Topology,
)
from acemq.core.claims.identity import Claimant, Ending, OnceRefusal
from acemq.core.transport import Outgoing
from acemq.engine.connection import runtime_of
from acemq.ops.corrections import correct_dead_letter
from acemq.ops.messages import dead_letters
from acemq.stores.sql.claims.claiming import StoredRefusal
from tests.jobs.databases import execute
from tests.stores.shop import note, on_all, running
from tests.stores.shop import shop as shop
from tests.support.waiting import LIMIT

TABLE = {
    "copy": {"success": "skip", "rejection": "refuse", "park": "refuse", "last attempt": "refuse"},
    "repeat": {"success": "skip", "rejection": "refuse", "park": "refuse", "last attempt": "run"},
    "other body": {"success": "park", "rejection": "run", "park": "run", "last attempt": "run"},
    "replay": {"success": "skip", "rejection": "run", "park": "run", "last attempt": "run"},
}
OUTCOMES = {"success": None, "rejection": Ack.reject(), "park": Ack.park(), "last attempt": Ack.retry("away")}
FURTHER_FORMS = ("batch", "pipeline", "slip", "ordered")
KEYS = Keyring({"k": b"k" * 32}, current="k")


class Desk:
    """Handles payments in one of the forms that `once` has. They end with `outcome`."""

    def __init__(self, shop, form="handler", once=(), **options):
        self.form, self.outcome, self.calls = form, None, []
        self.batches = []
        self.app = app = shop.app(**options)
        self.queue = {"pipeline": "pay.book", "ordered": "pay.0", "held": "pay.0"}.get(form, "pay")
        once = app.once(**dict(once))

        async def pay(card: str, session: shop.Session) -> Ack | None:
            self.calls.append(card)
            await note(session, card)
            return self.outcome

        async def pay_all(cards: list[str], session: shop.Session):
            self.batches.append(cards)
            return [await pay(each, session) for each in cards][-1]

        async def step(card: str, session: shop.Session) -> str | Ack | None:
            return await pay(card, session)

        if form == "pipeline":
            app.outbox()
            app.pipeline("pay", str).step("book", once(step))
        elif form in ("ordered", "held"):
            self.ledger = app.ordered("pay", str).partitions(1).keyed_by(lambda _: "ada")
            if form == "held":
                self.ledger.hold_keys()
            else:
                self.ledger.on_failure(PartitionFailure.SKIP, attempts=2)
            self.ledger.consume()(once(pay))
        else:
            app.declare(Topology().queue("pay", dead_letter=True))
            consume = app.consume_batches if form == "batch" else app.consume
            consume("pay", str)(once(pay_all if form == "batch" else pay))

    def envelope(self, h, id):
        made = Envelope.of("pay", id=id, now=h.clock.now())
        return RoutingSlip(("pay",), 0, id).on(made) if self.form == "slip" else made

    async def send(self, h, card, envelope, outcome=None):
        """Return what `once` has done with the message."""
        self.outcome, self.calls = outcome, []
        before, doubts = await self.letters(h), await self.doubts(h)
        await h.mq.send(self.queue, card, envelope=envelope)
        await h.advance(40)
        if self.calls:
            return "run"
        return "park" if await self.doubts(h) > doubts else "refuse" if await self.letters(h) > before else "skip"

    async def doubts(self, h):
        return sum((await h.mq.replay(f"{self.queue}.parked").dry_run()).needs_force.values())

    async def letters(self, h):
        return sum([(await h.mq.depth(self.queue + suffix)).ready for suffix in (".dlq", ".parked")])

    async def later(self, h, kind, first):
        anew = self.envelope(h, first.id)
        replayed = first.replace(headers={"acemq-replay-count": 1})
        envelope = {"copy": first, "repeat": anew, "other body": anew, "replay": replayed}[kind]
        return await self.send(h, "new card" if kind == "other body" else "card", envelope)


@on_all
@pytest.mark.parametrize("form", ["handler", *(pytest.param(each, marks=pytest.mark.full) for each in FURTHER_FORMS)])
async def test_each_cell_holds(shop, form):
    desk, seen = Desk(shop, form), {kind: {} for kind in TABLE}
    async with running(desk.app) as h:
        for kind, ending in itertools.product(TABLE, OUTCOMES):
            first = desk.envelope(h, f"{kind} after {ending}")
            assert await desk.send(h, "card", first, OUTCOMES[ending]) == "run"
            seen[kind][ending] = await desk.later(h, kind, first)
    assert seen == TABLE
    assert len(shop.notes()) == len(TABLE) + sum([*row.values()].count("run") for row in TABLE.values())


@on_all
async def test_the_skip_of_a_held_message_stands_like_a_rejection(shop):
    desk = Desk(shop, "held")
    async with running(desk.app) as h:
        for kind, row in TABLE.items():
            first = desk.envelope(h, kind)
            await desk.send(h, "card", first, OUTCOMES["last attempt"])
            ledger = await desk.ledger.declared()
            assert await ledger.skip(key="ada") == kind
            assert await desk.later(h, kind, first) == row["rejection"]


async def test_the_skip_of_a_halted_message_stands_against_a_repeat(shop):
    desk = Desk(shop, "ordered")
    desk.ledger.on_failure(PartitionFailure.STOP, attempts=2)
    async with running(desk.app) as h:
        first = desk.envelope(h, "m-1")
        await desk.send(h, "card", first, OUTCOMES["last attempt"])
        assert await (await desk.ledger.declared()).skip(0) == "m-1"
        assert await desk.later(h, "repeat", first) == "refuse"


@pytest.mark.parametrize(
    "codec",
    [
        EncryptedCodec(JsonCodec(), KEYS),
        ClaimCheckCodec(EncryptedCodec(JsonCodec(), KEYS), MemoryPayloadStore()),
        ClaimCheckCodec(JsonCodec(), MemoryPayloadStore(), threshold=0),
    ],
    ids=["encrypted", "encrypted inline", "claim check"],
)
@pytest.mark.parametrize("ending", OUTCOMES)
async def test_each_cell_holds_for_a_body_that_differs_at_each_send(shop, codec, ending):
    desk = Desk(shop, codec=codec)
    async with running(desk.app) as h:
        for kind, row in TABLE.items():
            first = desk.envelope(h, kind)
            await desk.send(h, "card", first, OUTCOMES[ending])
            assert await desk.later(h, kind, first) == row[ending], kind


@pytest.mark.parametrize(
    ("outcome", "action"), [(None, "skip"), (Ack.reject(), "refuse")], ids=["success", "rejection"]
)
async def test_the_hash_of_an_encrypted_body_is_keyed_and_outlasts_a_rotation(shop, outcome, action):
    keys = Keyring({"old": b"o" * 32, "new": b"n" * 32}, current="old")
    desk = Desk(shop, codec=EncryptedCodec(JsonCodec(), keys))
    async with running(desk.app) as h:
        first = desk.envelope(h, "m-1")
        await desk.send(h, "card", first, outcome)
        keys.use("new")
        assert await desk.later(h, "repeat", first) == action
    (stored,) = execute(shop.url, "SELECT fingerprint FROM acemq_idempotency WHERE token > 0")
    guess = sha256(b'"card"').digest()[:8]
    assert (guess in stored, guess.hex().encode() in stored) == (False, False)


async def outcome_of_second(shop, first, second, outcome, *, says_when=True):
    """Send two bodies under one id. The first ends with `outcome`. Return what `once` does with the second."""
    app, calls = shop.app(retry=RetryPolicy.none()), []
    app.declare(Topology().queue("pay", dead_letter=True))

    @app.consume("pay", bytes)
    @app.once()
    async def pay(body: bytes, session: shop.Session):
        calls.append(body)
        return outcome

    async with running(app) as h:
        for body in (first, second):
            if says_when:
                await h.mq.send("pay", body, message_id="m-1")
            else:
                bare = Outgoing(
                    exchange="", routing_key="pay", body=body, headers={}, message_id="m-1", content_type=None
                )
                await runtime_of(h.mq).transport.publish([bare], within=LIMIT)
            await h.advance(1)
        assert len(await h.dead_letters("pay", bytes)) == 2
    return "run" if second in calls else "refuse"


@on_all
@pytest.mark.parametrize(
    ("first", "second", "action"),
    [
        (b'{"fee":30,"items":[{"a":1,"b":2}]}', b'{"items": [{"b": 2, "a": 1}], "fee": 30}', "refuse"),
        (b'{"accounts":["savings","current"]}', b'{"accounts":["current","savings"]}', "run"),
        (b'{"rate":0.100000000000000001}', b'{"rate":0.100000000000000002}', "run"),
        (b'{"cents":1}', b'{"cents":true}', "run"),
        (b"\xff no JSON", b"\xfe no JSON", "run"),
        (b"[" * 50_000 + b"1" + b"]" * 50_000, b"[" * 50_000 + b"2" + b"]" * 50_000, "run"),
    ],
    ids=["order of keys", "order of items", "last digit", "kind of value", "no JSON", "too deep"],
)
async def test_after_a_rejection_only_the_order_of_keys_makes_no_new_request(shop, first, second, action):
    assert await outcome_of_second(shop, first, second, Ack.reject()) == action


@pytest.mark.parametrize("says_when", [True, False], ids=["acemq", "another client"])
async def test_a_repeat_with_another_order_of_keys_runs_after_the_last_attempt(shop, says_when):
    assert await outcome_of_second(shop, b'{"a":1,"b":2}', b'{"b":2,"a":1}', Ack.retry(), says_when=says_when) == "run"


def test_the_longest_refusal_fits_into_the_column_of_mysql():
    envelope = Envelope.of("pay", id="m-1").to_headers()
    headers = {**envelope, "acemq-replay-count": 2**63 - 1, "acemq-replayed-at": "2999-01-01T00:00:00Z"}
    refusal = OnceRefusal("delivery_limit", Ending.LAST_ATTEMPT, ("f" * 16, "f" * 16))
    stored = StoredRefusal.of(Claimant("pay", "m-1", b"{}", headers, None), refusal)
    assert stored.content
    assert len(bytes(stored)) <= 255


async def test_another_body_under_the_programs_own_key_is_not_parked(shop):
    desk = Desk(shop, once={"key": lambda _: "order-1"})
    async with running(desk.app) as h:
        first = desk.envelope(h, "m-1")
        await desk.send(h, "card", first)
        assert await desk.later(h, "other body", first) == "skip"


@on_all
async def test_each_other_body_in_a_batch_is_parked(shop):
    desk = Desk(shop, "batch")
    async with running(desk.app) as h:
        (consumer,) = runtime_of(h.mq).consumers
        for cards in ("a1 b1 b2 b1 c1", "d1 c2 a1 c1 d1"):
            consumer.pause()
            for card in cards.split():
                await h.mq.send("pay", card, message_id=card[0])
            consumer.resume()
            await h.run_until_idle()
        assert sorted(each.body for each in await h.parked("pay")) == [b'"b2"', b'"c2"']
    assert shop.notes() == ["a1", "b1", "c1", "d1"]


async def test_the_note_of_a_body_costs_no_statement_and_is_no_fingerprint(shop):
    desk, statements = Desk(shop), []
    async with running(desk.app, at=datetime.now(UTC)) as h:  # An old message would cost a look at the horizon.
        for id in ("m-1", "m-2"):
            await desk.send(h, "card", desk.envelope(h, id))
        event.listen(shop.engine.sync_engine, "before_cursor_execute", lambda *given: statements.append(given[2]))
        await desk.send(h, "card", desk.envelope(h, "m-3"))
    assert len([each for each in statements if "acemq_idempotency" in each]) == 1
    claim = await DbIdempotencyStore(shop.engine).claim("pay:m-3", lease=timedelta(seconds=60), fingerprint=b"mine")
    assert claim.answer == "duplicate"


async def test_a_rejected_message_keeps_its_dead_letter_if_another_body_has_just_succeeded(shop):
    class Inbox(DbIdempotencyStore):
        async def refuse(self, *arguments):
            execute(shop.url, "UPDATE acemq_idempotency SET message_id = 'pay:m-1' WHERE message_id = 'pay:other'")
            return await super().refuse(*arguments)

    desk = Desk(shop, once={"inbox": Inbox(shop.engine)})
    async with running(desk.app) as h:
        await desk.send(h, "new card", desk.envelope(h, "other"))
        await desk.send(h, "card", desk.envelope(h, "m-1"), Ack.reject())
        assert await desk.letters(h) == 1


@pytest.mark.parametrize("faults", [1, pytest.param(22, marks=pytest.mark.full)], ids=["alone", "folded"])
async def test_a_refused_duplicate_has_the_fault_of_its_original(shop, faults):
    app, names = shop.app(), [chr(ord("a") + each) for each in range(faults)]
    app.declare(Topology().queue("pay", dead_letter=True))

    @app.consume("pay", str)
    @app.once()
    async def pay(name: str, message: Message, session: shop.Session):
        if "acemq-replay-count" not in message.headers:
            raise FatalError(f"no account {name}")
        await note(session, name)

    async with running(app) as h:
        for name in (*names, *names):
            await h.mq.send("pay", name, message_id=name)
            await h.run_until_idle()
        (fault,) = await h.mq.replay("pay.dlq").faults()
        assert (fault.count, fault.how, fault.text) == (
            2 * faults,
            "fatal",
            f"no account {'a' if faults == 1 else '#'}",
        )
        duplicate = (await h.dead_letters("pay", str))[-1]
        assert duplicate.failure.reason.endswith("replay it to run it again")
        assert (await h.mq.replay("pay.dlq").run(fault=fault.fault)).replayed == 2 * faults
        await h.run_until_idle()
    assert shop.notes() == names


async def test_the_replay_of_a_duplicate_runs_after_that_of_its_original_has_failed(shop):
    desk = Desk(shop)
    async with running(desk.app) as h:
        first = desk.envelope(h, "m-1")
        await desk.send(h, "card", first, Ack.reject())
        await desk.later(h, "copy", first)
        for outcome in (Ack.reject(), None):
            desk.outcome, desk.calls = outcome, []
            await h.mq.replay("pay.dlq").run(limit=1)
            await h.advance(5)
            assert desk.calls == ["card"]
    assert shop.notes() == ["card"]


async def test_a_second_correction_runs_although_it_takes_the_refused_duplicate(shop):
    desk = Desk(shop)
    async with running(desk.app) as h:
        first = desk.envelope(h, "m-1")
        await desk.send(h, "card", first, Ack.reject())
        await desk.later(h, "copy", first)
        for card, desk.outcome in (("wrong card", Ack.reject()), ("right card", None)):
            oldest, _ = await dead_letters.peek(h.mq, "pay.dlq")
            await correct_dead_letter(h.mq, "pay.dlq", oldest.reference, card, by="amy")
            await h.run_until_idle()
    assert (desk.calls, shop.notes()) == (["wrong card", "right card"], ["right card"])
