"""An ordered queue with a codec of its own."""

import sys
from dataclasses import dataclass

import pytest
from google.protobuf.wrappers_pb2 import Int64Value
from sqlalchemy.ext.asyncio import AsyncSession

import acemq
from acemq import (
    Ack,
    App,
    Batch,
    ConfigurationError,
    EncryptedCodec,
    FatalError,
    JsonCodec,
    Keyring,
    Message,
    MsgpackCodec,
    ProtobufCodec,
    Topology,
    UnitOfWork,
)
from acemq.testing import MessageHarness
from tests.cli.conftest import run as run
from tests.cli.expecting import expect
from tests.support.urls import sqlite_url
from tests.support.waiting import until

ENCRYPTED = EncryptedCodec(JsonCodec(), Keyring({"one": bytes(range(32))}, current="one"))


@dataclass
class Entry:
    account: str


acemq_url = pytest.fixture(sqlite_url)


async def test_only_that_queue_uses_the_codec():
    app = App()
    app.declare(Topology().queue("alerts"))
    payments = app.ordered("checks", Int64Value, codec=ProtobufCodec()).reading("payments")

    @payments.consume()
    async def check(cents: Int64Value) -> Ack:
        await app.mq.send("alerts", {"cents": cents.value})
        return Ack.reject("too much")

    async with MessageHarness(app) as harness:
        await payments.send(Int64Value(value=500), key="a")
        await harness.run_until_idle()
        assert (await app.mq.pull("alerts", bytes)).payload == b'{"cents":500}'
        (letter,) = await harness.dead_letters("checks", Int64Value)
        assert (letter.payload.value, letter.content_type) == (500, "application/x-protobuf")


@pytest.mark.parametrize("in_batches", [False, True])
async def test_each_way_to_send_encrypts_the_body_and_hides_the_key(in_batches, engine):
    app, seen = App(database=engine), []
    outbox = app.outbox()
    ledger = app.ordered("ledger", Entry, codec=ENCRYPTED).keyed_by(lambda entry: entry.account)

    async def book(message: Message[Entry]) -> None:
        seen.append(message)

    async def book_all(batch: Batch[Entry], unit: UnitOfWork) -> None:
        seen.extend(batch)

    if in_batches:
        ledger.consume_batches()(app.once()(book_all))
    else:
        ledger.consume()(book)
    await app.create_tables()
    async with MessageHarness(app) as harness:
        await ledger.send(Entry("SE-4711"), key="SE-4711")
        await ledger.send_many([Entry("SE-4711")])
        async with AsyncSession(engine) as session, session.begin():
            await outbox.bind(session).send(ledger, Entry("SE-4711"), key="SE-4711")
        await harness.run_until_idle()
    assert [each.payload for each in seen] == [Entry("SE-4711")] * 3
    assert not any("SE-4711" in f"{each.body} {each.delivery.headers}" for each in seen)


async def test_a_failed_key_is_held_although_only_the_codec_of_the_queue_can_read_its_hash(engine):
    app, booked = App(database=engine), []
    ledger = app.ordered("ledger", str, codec=ENCRYPTED).partitions(1).hold_keys()

    @ledger.consume()
    @app.once()
    async def book(text: str, unit: UnitOfWork) -> None:
        if text == "bad":
            raise FatalError("no such account")
        booked.append(text)

    await app.create_tables()
    async with MessageHarness(app) as harness:
        for key, text in (("a", "bad"), ("a", "behind"), ("b", "good")):
            await ledger.send(text, key=key)
        await harness.run_until_idle()
        queue = await ledger.declared()
        assert (booked, [each.messages for each in queue.held_keys], queue.halted_partitions) == (["good"], [2], {})


async def test_the_codec_of_a_call_comes_before_that_of_the_queue():
    async with acemq.connect("memory://") as mq:
        ledger = await mq.ordered("ledger", int, codec=MsgpackCodec()).partitions(1).declare()
        await ledger.send(1, key="a")
        await ledger.send(2, key="a", codec=JsonCodec())
        pulled = await mq.pull_many("ledger.0", bytes, most=2)
        assert [each.payload for each in pulled] == [b"\x01", b"2"]


def test_a_class_in_place_of_a_codec_is_refused_at_the_call():
    with pytest.raises(ConfigurationError, match="codec"):
        App().ordered("ledger", int, codec=JsonCodec)


async def test_the_command_sends_with_the_codec_of_the_queue(run, acemq_url, monkeypatch):
    app, seen = App(acemq_url), []
    monkeypatch.setattr(sys.modules[__name__], "app", app, raising=False)

    @app.ordered("ledger", Entry, codec=ENCRYPTED).consume()
    async def book(entry: Entry) -> None:
        seen.append(entry)

    async with app.lifespan():
        await expect(run, (f"""send ledger {{"account":"a"}} --key a --app {__name__}:app""", 0, "ledger"))
        await until(lambda: seen == [Entry("a")])
