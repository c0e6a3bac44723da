"""A message under a handled key that may be other work: it has another body, or is in another queue."""

import pytest

from acemq import (
    App,
    ClaimCheckCodec,
    Codecs,
    ConfigurationError,
    DbIdempotencyStore,
    EncryptedCodec,
    From,
    Idempotency,
    JsonCodec,
    Keyring,
    MemoryIdempotencyStore,
    MemoryPayloadStore,
    Message,
    RoutingSlip,
    Topology,
    body_fingerprint,
    envelope_id,
    queue_and_id,
)
from acemq.errors import ReplayError
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile
from tests.stores.shop import note, on_all, running
from tests.stores.shop import shop as shop

by_each_way = pytest.mark.parametrize("way", ["once", "table", "memory"])


class Service:
    """Its handlers claim their messages in one way and one store, and note each payload with its queue."""

    def __init__(self, shop, way, **options):
        self.app, self.done = shop.app(**options), []
        self._shop, self._way = shop, way
        self._store = MemoryIdempotencyStore() if way == "memory" else DbIdempotencyStore(shop.engine)

    def serve(self, queue, **keys):
        self.app.declare(Topology().queue(queue))
        self.attach(lambda **options: self.app.consume(queue, object, concurrency=1, **options), **keys)
        return self

    def attach(self, consume, **keys):
        async def handle(message: Message, session: self._shop.Session):
            self.done.append(f"{message.declared_queue} {message.payload}")

        if self._way == "once":
            consume()(self.app.once(**keys)(handle))
        else:
            consume(idempotency=Idempotency(store=self._store, **keys))(handle)

    def running(self):
        self.app.once()  # It gives the App its table of claims.
        return running(self.app)


async def send(h, queue, *payloads, id=None):
    for payload in payloads:
        await h.mq.send(queue, payload, message_id=id)
        await h.advance(1)


def sealed(keys=None):
    return EncryptedCodec(JsonCodec(), keys or Keyring({"k": bytes(32)}, current="k"))


CODECS = {
    "plain": JsonCodec(),
    "encrypted": sealed(),
    "stored": ClaimCheckCodec(sealed(), MemoryPayloadStore(), threshold=0),
}


@by_each_way
@pytest.mark.parametrize("codec", CODECS.values(), ids=CODECS)
async def test_other_work_under_a_known_id_is_parked_and_runs_once_by_force(shop, way, codec):
    service = Service(shop, way, codec=codec).serve("refunds")
    async with service.running() as h:
        await send(h, "refunds", 500, 500, 300, 300, 200, id="refund-7")
        letters = await h.parked("refunds")
        assert (service.done, len(letters)) == (["refunds 500"], 3)
        assert "If it is a repeat, purge it" in letters[0].failure.reason
        with pytest.raises(ReplayError, match=r"3 messages stay, as a message with this id and another body"):
            await h.mq.replay("refunds.parked").run()
        await h.mq.replay("refunds.parked").run(force=True)
        await h.advance(1)
        assert await h.parked("refunds") == []
    assert service.done == ["refunds 500", "refunds 300", "refunds 200"]


@on_all
async def test_such_a_message_halts_no_partition_and_gives_no_notice(shop):
    app = shop.app()
    app.declare(Topology().queue("failed"))
    ledger = app.ordered("ledger", str).partitions(1).keyed_by(lambda _: "ada")

    @ledger.consume()
    @app.once(failures_to="failed")
    async def book(entry: str, session: shop.Session):
        await note(session, entry)

    async with running(app, app.outbox()) as h:
        for entry in ("1 at noon", "1 at night", "1 at noon", "2"):
            await ledger.send(entry, message_id=entry[0])
        await h.advance(5)
        assert [(await h.mq.depth(each)).ready for each in ("ledger.0.parked", "failed")] == [1, 0]
    assert shop.notes() == ["1 at noon", "2"]


@by_each_way
async def test_a_repeat_is_known_after_a_rotation_of_the_keys(shop, way):
    keys = Keyring({"old": b"o" * 32, "new": b"n" * 32}, current="old")
    service = Service(shop, way, codec=sealed(keys)).serve("refunds")
    async with service.running() as h:
        await send(h, "refunds", 500, id="refund-7")
        keys.use("new")
        await send(h, "refunds", 500, 300, id="refund-7")
        assert (service.done, len(await h.parked("refunds"))) == (["refunds 500"], 1)


SWITCHES = {
    "encryption on": (JsonCodec(), sealed()),
    "encryption off": (sealed(), JsonCodec()),
    "claim checks on": (JsonCodec(), ClaimCheckCodec(JsonCodec(), MemoryPayloadStore())),
    "stored payloads on": (JsonCodec(), ClaimCheckCodec(JsonCodec(), MemoryPayloadStore(), threshold=0)),
}


@by_each_way
@pytest.mark.parametrize(("before", "after"), SWITCHES.values(), ids=SWITCHES)
async def test_a_repeat_is_known_after_a_change_of_the_codec(shop, way, before, after):
    service = Service(shop, way, codec=Codecs(after, before)).serve("refunds")
    async with service.running() as h:
        for cents, codec in ((500, before), (500, after), (300, after)):
            await h.mq.send("refunds", cents, message_id="refund-7", codec=codec)
            await h.advance(1)
        assert (service.done, len(await h.parked("refunds"))) == (["refunds 500"], 1)


@by_each_way
async def test_a_stored_payload_is_fetched_once(shop, way):
    fetched = []

    class Payloads(MemoryPayloadStore):
        async def get(self, key):
            fetched.append(key)
            return await super().get(key)

    service = Service(shop, way, codec=ClaimCheckCodec(JsonCodec(), Payloads(), threshold=0)).serve("refunds")
    async with service.running() as h:
        await send(h, "refunds", 500)
    assert (service.done, len(fetched)) == (["refunds 500"], 1)


@by_each_way
@pytest.mark.parametrize(("position", "parked"), [(0, 1), (1, 0)])
async def test_past_the_first_step_of_a_route_another_body_is_a_copy(shop, way, position, parked):
    service = Service(shop, way).serve("ship")
    slip = RoutingSlip.start_of(*["stamp"] * position, "ship").advance_to(position)
    async with service.running() as h:
        for payload in (1, 2):
            await h.mq.send_along(slip, payload, message_id="order-7")
            await h.advance(1)
        assert (service.done, len(await h.parked("ship"))) == (["ship 1"], parked)


@by_each_way
async def test_the_default_key_as_an_own_one_keeps_the_claims_and_skips_another_body(shop, way):
    service = Service(shop, way).serve("before")
    service.serve("after", key=lambda m: queue_and_id(m).replace("after", "before"))
    async with service.running() as h:
        await send(h, "before", 1, id="old")
        await send(h, "after", 2, id="old")
        await send(h, "after", 3, 4, id="new")
        assert (service.done, await h.parked("after")) == (["before 1", "after 3"], [])


@by_each_way
async def test_an_own_key_that_another_queue_has_handled_is_parked_and_keeps_its_id_by_force(shop, way):
    has_queue = []

    def key(message):
        return f"{message.queue if has_queue else ''}:{message.payload}"

    service = Service(shop, way).serve("billing", key=key).serve("shipping", key=key)
    async with service.running() as h:
        await send(h, "billing", "order-7", "order-7")
        await send(h, "shipping", "order-7", id="m-1")
        (letter,) = await h.parked("shipping")
        assert (service.done, await h.parked("billing")) == (["billing order-7"], [])
        assert "put the queue into key=" in letter.failure.reason
        assert "shared=True" in letter.failure.reason
        with pytest.raises(ReplayError, match="another queue or reader has handled this key"):
            await h.mq.replay("shipping.parked").run()
        await h.mq.replay("shipping.parked").run(force=True)
        await h.advance(1)
        assert [each.id for each in await h.parked("shipping")] == ["m-1"]
        has_queue.append(True)
        await h.mq.replay("shipping.parked").run(force=True)
        await h.advance(1)
    assert service.done == ["billing order-7", "shipping order-7"]


@by_each_way
@pytest.mark.parametrize(
    "keys", [{"key": envelope_id}, {"key": lambda m: f"old:{m.id}", "shared": True}], ids=["id", "own"]
)
async def test_a_key_that_is_shared_on_purpose_is_handled_in_one_queue(shop, way, keys):
    service = Service(shop, way).serve("old", **keys).serve("new", **keys)
    async with service.running() as h:
        for queue in ("old", "new"):
            await send(h, queue, 7, id="m-1")
        assert (service.done, await h.parked("new")) == (["old 7"], [])


@by_each_way
async def test_the_partitions_of_an_ordered_queue_are_one_queue(shop, way):
    service = Service(shop, way)
    ledger = service.app.ordered("ledger", str).partitions(4).keyed_by(str)
    service.attach(ledger.consume, key=lambda _: "bonus-7")
    async with service.running() as h:
        for account in ("ada", "bob", "eve", "joe", "kim"):
            await ledger.send(account)
            await h.advance(1)
        assert (service.done, await h.mq.replay("ledger.parked").pending()) == (["ledger ada"], 0)


async def test_each_reader_of_a_stream_counts_as_a_queue_and_reads_on():
    read, claims = [], Idempotency(store=MemoryIdempotencyStore(), key=lambda m: m.payload)

    async def bill(order: str):
        read.append(f"billed {order}")

    async def ship(order: str):
        read.append(f"shipped {order}")

    async with MessageHarness(profile=Profile.RABBITMQ) as h:
        await h.mq.declare(Topology().stream("orders"))
        for order, handler in (("o-1", bill), ("o-2", ship)):
            await h.mq.send("orders", order)
            async with h.mq.stream("orders", str).read(handler, start=From.first(), idempotency=claims):
                await h.run_until_idle()
        (letter,) = await h.parked("orders")
    assert (read, letter.body) == (["billed o-1", "shipped o-2"], b'"o-1"')


def test_shared_needs_an_own_key(shop):
    async def handle(order: str, session: shop.Session): ...

    with pytest.raises(ConfigurationError, match="shared=True needs a key="):
        App(database=shop.engine).once(shared=True)(handle)
    with pytest.raises(ConfigurationError, match="shared=True needs a key="):
        Idempotency(store=MemoryIdempotencyStore(), shared=True)


async def test_a_programs_fingerprint_still_dead_letters_another_body(shop):
    service = Service(shop, "table").serve("refunds", fingerprint=body_fingerprint)
    async with service.running() as h:
        await send(h, "refunds", 500, 300, id="refund-7")
        assert [each.failure.needs_force for each in await h.dead_letters("refunds", int)] == [None]
