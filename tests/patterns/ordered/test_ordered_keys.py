"""`concurrency=`: many keys of an ordered queue at once, each in its order."""

import asyncio
import itertools

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

import acemq
from acemq import (
    ClaimCheckCodec,
    Codecs,
    ConfigurationError,
    EncryptedCodec,
    FatalError,
    JsonCodec,
    Keyring,
    MemoryPayloadStore,
    PartitionFailure,
)
from acemq.core.clock import sleep
from acemq.patterns.base.partition_keys import fnv1a, key_hash_in
from acemq.patterns.ordered.redelivery import Redelivery
from acemq.testing import MessageHarness
from acemq.transports.memory import Profile
from tests.support.waiting import until


class Book:
    """Handles payloads such as `a1`, whose letter is the key. Each takes a second, unless `seconds` has it."""

    def __init__(self, clock):
        self.clock, self.seconds, self.errors = clock, {}, {}
        self.running, self.done, self.beside = [], [], {}

    async def apply(self, entry: str):
        self.beside[entry] = list(self.running)
        self.running.append(entry)
        try:
            await sleep(self.clock, self.seconds.get(entry, 1))
        finally:
            self.running.remove(entry)
        if entry in self.errors:
            raise self.errors[entry]
        self.done.append(entry)

    def check(self, sent):
        assert sorted(self.done, key=key_of) == sorted(sent, key=key_of)
        assert not [entry for entry, others in self.beside.items() if key_of(entry) in map(key_of, others)]


def key_of(entry):
    return entry[0]


def entries(keys, count):
    return [f"{key}{number}" for number in range(count) for key in keys]


@pytest.fixture
async def h(request):
    async with MessageHarness(profile=getattr(request, "param", Profile.RABBITMQ)) as h:
        yield h


@pytest.fixture
def book(h):
    return Book(h.clock)


def described(mq, partitions=1, name="ledger"):
    return mq.ordered(name, str).partitions(partitions).keyed_by(key_of)


@pytest.fixture
async def ledger(h):
    return await described(h.mq).declare()


@pytest.mark.parametrize("h", [Profile.FULL, Profile.AWS], indirect=True)
@pytest.mark.parametrize(("partitions", "concurrency"), [(1, 6), (4, 6), (4, 1)])
async def test_the_concurrency_is_reached_and_kept_over_all_partitions(h, book, partitions, concurrency):
    ledger = await described(h.mq, partitions).declare()
    await ledger.send_many(sent := entries("abcdefgh", 3))
    await ledger.consume(book.apply, concurrency=concurrency)
    await h.run_until_idle(30)
    book.check(sent)
    assert max(map(len, book.beside.values())) + 1 == concurrency


async def test_a_slow_key_holds_up_no_other_until_the_prefetch_is_full(h, ledger, book):
    book.seconds["a0"] = 20
    await ledger.send_many(sent := entries("ab", 6))
    await ledger.consume(book.apply, concurrency=2, prefetch=5)
    await h.advance(19)
    assert book.done == entries("b", 4)
    await h.run_until_idle()
    book.check(sent)


async def test_a_message_without_its_key_runs_alone_in_its_place(h, ledger, book):
    await ledger.send_many(["a0", "b0", "a1"])
    await h.mq.send("ledger.0", "a2")
    await ledger.send_many(["c0", "a3"])
    await ledger.consume(book.apply, concurrency=8)
    await h.run_until_idle()
    assert book.done == ["a0", "b0", "a1", "a2", "c0", "a3"]
    assert (book.beside["a2"], book.beside["c0"], book.beside["a3"]) == ([], [], ["c0"])


@pytest.mark.parametrize(
    "carried",
    [
        {"x-acemq-key-hash": "other:7", "x-acemq-mandatory": True},
        {"x-acemq-key-hash": ["ledger:7"], "x-acemq-mandatory": True},
        {"x-acemq-key-hash": "ledger:7"},
        {"x-acemq-key-hash": f"ledger:{fnv1a('b')}"},
    ],
    ids=["another queue", "no text", "forwarded from a free key", "forwarded from a busy key"],
)
async def test_a_key_that_was_not_written_for_this_message_is_ignored(h, ledger, book, carried):
    book.seconds["b0"] = 5
    await ledger.send_many(["b0", "a0"])
    await h.mq.send("ledger.0", "a1", envelope=acemq.Envelope.of("entry", carried=carried))
    await ledger.send("a2")
    await ledger.consume(book.apply, concurrency=8)
    await h.run_until_idle()
    book.check(["b0", *entries("a", 3)])


@pytest.mark.parametrize("error", [OSError("away"), FatalError("closed")], ids=str)
@pytest.mark.parametrize("concurrency", [1, 2])
async def test_more_failing_keys_than_handlers_hold_up_no_other(h, ledger, book, concurrency, error):
    book.errors = dict.fromkeys(entries("abc", 1), error)
    await ledger.send_many(entries("abcde", 2))
    await ledger.consume(book.apply, concurrency=concurrency)
    await h.advance(20)
    book.check(entries("de", 2))
    assert max(map(len, book.beside.values())) + 1 == concurrency


async def test_a_given_key_wins_and_one_from_the_payload_is_in_no_header(h, ledger, book):
    book.errors["b0"] = FatalError("closed")
    await ledger.send("b0", key="ä")
    await ledger.send("ä0")
    assert ["ä" in str(each.headers) for each in h.broker.snapshot()] == [True, False]
    await ledger.consume(book.apply, concurrency=8)
    await h.run_until_idle()
    assert (book.done, ledger.halted_partitions[0].key) == ([], "ä")


async def test_halted_keys_are_skipped_one_by_one_and_resumed_together(h, ledger, book):
    book.errors = {"a0": OSError("away"), "b0": FatalError("closed"), "c0": FatalError("closed")}
    await ledger.send_many(sent := entries("abcd", 2))
    await ledger.consume(book.apply, concurrency=4)
    await h.run_until_idle()
    assert (book.done, ledger.halted_partitions[0].key) == (["d0", "d1"], "b")
    await ledger.skip(0)
    assert ledger.halted_partitions[0].key == "c"
    book.errors.clear()
    ledger.resume(0)
    await h.advance(2)
    book.check([each for each in sent if each != "b0"])


async def test_messages_return_after_the_hold_only_when_no_handler_runs(h, ledger, book):
    book.errors = dict.fromkeys(("a0", "b0"), OSError("away"))
    book.seconds["c0"] = 30
    await ledger.send_many(sent := entries("abc", 2))
    await ledger.consume(book.apply, concurrency=4, hold=10)
    await h.advance(45)
    assert min(each.deliveries for each in h.broker.snapshot()) > 1
    book.errors.clear()
    await h.advance(62)
    book.check(sent)
    assert ledger.counters.halted == 1


async def test_after_many_holds_a_key_behind_a_failing_one_can_still_be_skipped(h, ledger, book):
    book.errors = {"a0": OSError("away"), "b0": FatalError("closed")}
    await ledger.send_many(entries("ab", 2))
    await ledger.consume(book.apply, concurrency=4, hold=10)
    await h.advance(900)
    skipping = asyncio.ensure_future(ledger.skip(0))
    await h.run_until_idle()
    assert (skipping.done(), book.done) == (True, ["b1"])


async def test_a_partition_is_given_up_without_waiting_for_the_handlers_of_others(h, book):
    ledger = await described(h.mq, 2).declare()
    book.seconds["a0"] = 20
    consumer = await ledger.consume(book.apply, concurrency=2)
    await ledger.send("a0")
    await h.advance(0)
    await ledger.send_many(["b0", "d0", "b1"])
    await h.advance(0)
    closing = asyncio.ensure_future(consumer.partitions[ledger.partition_of("b")].close())
    await h.advance(1)
    assert (closing.result().handled, closing.result().given_back, book.running) == (1, 2, ["a0"])
    await h.advance(19)


async def test_a_pause_also_stops_messages_that_wait_for_a_free_handler(h, book):
    ledger = await described(h.mq, 2).declare()
    await ledger.send_many(sent := entries("abcd", 2))
    consumer = await ledger.consume(book.apply, concurrency=2)
    await h.advance(0)
    consumer.pause()
    await h.advance(5)
    assert len(book.done) == 2
    consumer.resume()
    await h.run_until_idle()
    book.check(sent)


@pytest.mark.parametrize(
    ("options", "text"),
    [
        *(({"concurrency": each}, "must be a whole number, 1 or more") for each in (0, -1, 2.5, True, "8")),
        ({"concurrency": 9, "prefetch": 2}, "keeps 9 handlers from being busy"),
        ({"retry": 3}, "must be a RetryPolicy"),
    ],
)
def test_bad_options_are_refused_at_the_declaration(options, text):
    with pytest.raises(ConfigurationError, match=text):
        acemq.App("memory://").ordered("ledger", str).consume(**options)(Book(None).apply)


async def test_the_key_travels_with_each_way_to_send(tmp_path):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'messages.db'}")
    async with acemq.connect(f"sqlite:///{tmp_path / 'messages.db'}") as mq, described(mq).declare() as ledger:
        await (store := acemq.DbOutboxStore(engine)).create()
        await ledger.send("a0")
        await ledger.send_many(["a1"])
        async with engine.begin() as transaction:
            await ledger.send_many(["a2"], transaction=transaction)
            await acemq.Outbox(mq, store).bind(transaction).send(ledger, "a3")
        await mq.outbox(store).sweep()
        headers = [each.wire_headers for each in await mq.pull_many("ledger.0", str)]
    await engine.dispose()
    assert [key_hash_in(each, "ledger") for each in headers] == ["ledger:3826002220"] * 4


SECRET = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))


@pytest.mark.parametrize("codec", [SECRET, ClaimCheckCodec(SECRET, MemoryPayloadStore())], ids=["alone", "claim check"])
async def test_an_encrypted_message_shows_neither_its_key_nor_which_others_share_it(h, ledger, codec):
    for _ in range(2):
        await ledger.send("a0", key="amy@example.org", codec=codec)
    first, second = (each.headers for each in h.broker.snapshot())
    assert "amy@" not in str(first)
    assert str(fnv1a("amy@example.org")) not in str(first)
    assert first["x-acemq-key-hash"] != second["x-acemq-key-hash"]


async def test_encrypted_keys_run_at_once_and_keep_their_order_beside_plain_ones():
    async with MessageHarness(codec=Codecs(SECRET, JsonCodec())) as h:
        book, ledger = Book(h.clock), await described(h.mq).declare()
        await ledger.send_many(["a0", "a1", "b0", "c0"])
        await ledger.send_many(["a2", "b1"], codec=JsonCodec())
        await ledger.send_many(["a3", "b2"])
        await ledger.consume(book.apply, concurrency=8)
        await h.run_until_idle()
    book.check([*entries("a", 4), *entries("b", 3), "c0"])
    assert book.beside["c0"] == ["a0", "b0"]


@pytest.mark.parametrize(("concurrency", "fetched"), [(1, 256), (128, 256), (130, 260)])
async def test_tuning_does_not_change_the_prefetch_on_rabbitmq(h, ledger, book, concurrency, fetched):
    await ledger.send_many(entries("a", 300))
    consumer = await ledger.consume(book.apply, concurrency=concurrency)
    await h.advance(0.5)
    assert (await h.mq.depth("ledger.0")).ready == 300 - fetched
    consumer.pause()
    await h.advance(1)


@pytest.mark.full
@pytest.mark.parametrize("form", ["concurrency", "batches"])
async def test_tuning_during_a_backlog_keeps_the_order(rabbit_url, name, tmp_path, form):
    engine = create_async_engine(f"sqlite+aiosqlite:///{tmp_path / 'bank.db'}")
    booked = []

    async def deploy(size, *, sends=(), books=False):
        app = acemq.App(rabbit_url, database=engine)
        ledger = app.ordered(name, int).partitions(1).keyed_by(lambda _: "a")
        has_begun = asyncio.Event()

        @app.once()
        async def apply(given, unit: acemq.UnitOfWork):
            has_begun.set()
            if not books:
                return acemq.Ack.in_progress()
            booked.extend(each.payload for each in (given if form == "batches" else [given]))
            return None

        (ledger.consume_batches(most=size) if form == "batches" else ledger.consume(concurrency=size))(apply)
        await app.create_tables()
        async with app.lifespan():
            await ledger.send_many(sends)
            await until(lambda: len(booked) == 100 if books else has_begun.is_set())

    await deploy(100, sends=range(100))
    await deploy(4)
    await deploy(4, books=True)
    assert booked == list(range(100))


@pytest.mark.parametrize(
    ("keys", "partitions", "seconds"),
    [("ab", 1, 23), *(pytest.param(*each, marks=pytest.mark.full) for each in [("a", 1, 97), ("abcd", 2, 53)])],
)
async def test_a_slow_backlog_does_not_outlast_the_consumer_timeout(h, book, caplog, keys, partitions, seconds):
    ledger = await described(h.mq, partitions).declare()
    sent, begun = entries(keys, 200 // len(keys)), []
    book.seconds = dict.fromkeys(sent, seconds)

    async def apply(entry: str):
        begun.append(entry)
        await book.apply(entry)

    await ledger.send_many(sent)
    await ledger.consume(apply, concurrency=2)
    await h.advance(1.1 * len(sent) * seconds / min(len(keys), 2))
    book.check(sent)
    assert (len(begun), caplog.text) == (len(sent), "")


@pytest.mark.full
async def test_fetching_anew_keeps_the_order_on_rabbitmq(rabbit_url, name, monkeypatch):
    looks, booked = itertools.count(1), []
    monkeypatch.setattr(Redelivery, "has_old_messages", lambda _: next(looks) % 30 == 0)
    sent = entries("abc", 130)

    async def apply(entry: str):
        await asyncio.sleep(0.005)
        booked.append(entry)

    async with acemq.connect(rabbit_url) as mq:
        ledger = await described(mq, name=name).declare()
        await ledger.send_many(sent)
        await ledger.consume(apply, concurrency=2)
        await until(lambda: set(booked) == set(sent))
    assert sorted(booked, key=key_of) == sorted(sent, key=key_of)


async def test_a_key_may_be_bytes_and_text_counts_as_its_utf8():
    async with acemq.connect("memory://") as mq:
        described = mq.ordered("ledger", int).partitions(8).keyed_by(lambda number: number.to_bytes(2))
        ledger = await described.on_failure(PartitionFailure.STOP, attempts=1).declare()
        assert [ledger.partition_of(key) for key in "äöüß"] == [ledger.partition_of(key.encode()) for key in "äöüß"]
        await ledger.send_many([0x41FF, 0x41FF])
        await ledger.send(0, key=b"B\xff")
        async with ledger.consume(lambda _: 1 / 0):
            await until(lambda: len(ledger.halted_partitions) == 2)
            halted = {number: halt.key for number, halt in ledger.halted_partitions.items()}
    assert halted == {ledger.partition_of(b"A\xff"): "A\\xff", ledger.partition_of(b"B\xff"): "B\\xff"}
