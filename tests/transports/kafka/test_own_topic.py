"""A service writes to the topic that it reads."""

import json
import re
import sys
from dataclasses import dataclass

import pytest
from confluent_kafka import Producer
from sqlalchemy.ext.asyncio import AsyncSession

from acemq import App, ConfigurationError, EncryptedCodec, From, JsonCodec, Keyring, Message, Topology
from tests.cli.conftest import run as run
from tests.cli.expecting import expect
from tests.transports.kafka.client import Inbox

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]

ENCRYPTED = EncryptedCodec(JsonCodec(), Keyring({"one": bytes(range(32))}, current="one"))


@dataclass
class Transfer:
    account: str


class Bank:
    def __init__(self, url, engine, topic, *, name="settle", writes=True, **options):
        self.engine, self.inbox = engine, Inbox()
        self.app = App(url, name="bank", database=engine, **options)
        self.outbox = self.app.outbox()
        self.queue = self.app.ordered(name, Transfer).reading(topic, start=From.first())
        self.queue.keyed_by(lambda transfer: transfer.account)
        if writes:
            self.app.declare(Topology().queue(topic, external=True))

        @self.queue.consume()
        async def settle(message: Message[Transfer]) -> None:
            self.inbox.append(message)

        self.ways = (self.queue.send, lambda transfer: self.queue.send_many([transfer]), self.through_outbox)

    async def through_outbox(self, transfer):
        async with AsyncSession(self.engine) as session, session.begin():
            await self.outbox.bind(session).send(self.queue, transfer)


@pytest.mark.parametrize("codec", [JsonCodec(), ENCRYPTED], ids=["plain", "encrypted"])
async def test_each_way_to_send_writes_to_the_partition_that_other_clients_choose(codec, url, engine, other, caplog):
    bank = Bank(url, engine, other.create("transfers", 6), codec=codec)
    accounts = [f"SE-471{number}" for number in range(5)]
    other.create("theirs", 6)
    other.write_each("theirs", [{"key": account, "value": b""} for account in accounts])
    await bank.app.create_tables()
    await bank.through_outbox(Transfer(accounts[0]))  # The App does not run yet.
    async with bank.app.lifespan():
        for account in accounts:
            for send in bank.ways:
                await send(Transfer(account))
        await bank.inbox.has(16)

    theirs = {(each.key().decode(), f"settle.{each.partition()}") for each in other.read("theirs")}
    assert {(each.payload.account, each.queue) for each in bank.inbox} == theirs
    records = other.read("transfers")
    assert (len(records), other.read("settle.retry")) == (16, [])
    assert sum("SE-471" in f"{each.key()} {each.headers()}" for each in records) == (0 if codec is ENCRYPTED else 16)
    assert "murmur2_random" not in caplog.text
    assert "not written for Kafka" not in caplog.text


@pytest.mark.parametrize("codec", [JsonCodec(), ENCRYPTED], ids=["plain", "encrypted"])
async def test_a_writer_that_does_not_know_the_broker_writes_the_topic_too(codec, url, engine, other):
    topic = other.create("transfers", 6)
    writer, bank = Bank(None, engine, topic, codec=codec), Bank(url, engine, topic, codec=codec)
    await bank.app.create_tables()
    for account in "abcd":
        for each in (writer, bank):
            await each.through_outbox(Transfer(account))
    async with bank.app.lifespan():
        await bank.inbox.has(8)
    assert len({(each.payload.account, each.queue) for each in bank.inbox}) == 4
    assert len(other.read("transfers")) == 8


async def test_with_a_prefix_the_queue_may_have_the_name_of_its_topic(url, engine, other):
    topic = other.create("transfers", 3)
    bank = Bank(url.replace(other.prefix, f"{other.prefix}bank."), engine, topic, name=topic)
    await bank.app.create_tables()
    async with bank.app.lifespan():
        for send in bank.ways:
            await send(Transfer("a"))
        await bank.inbox.has(3)
    assert [each.key() for each in other.read("transfers")] == [b"a"] * 3


async def test_a_service_that_only_reads_cannot_send_although_another_may(mq, url, engine, other):
    topic = other.create("transfers", 2)
    await mq.declare(Topology().queue(topic, external=True))
    bank = Bank(url, engine, topic, writes=False)
    await bank.app.create_tables()
    async with bank.app.lifespan():
        for send in bank.ways:
            with pytest.raises(ConfigurationError, match=rf"only reads .*queue\('{topic}', external=True\)"):
                await send(Transfer("a"))
    assert other.read("transfers") == other.read("settle.retry") == []

    await (await mq.ordered("audit", Transfer).reading(topic).declare()).send(Transfer("a"), key="a")
    assert [each.key() for each in other.read("transfers")] == [b"a"]


def as_json(transfer):
    return json.dumps(transfer.account)


def as_number(transfer):
    """Return the bytes of Java's `IntegerSerializer`. Only some of them are UTF-8."""
    return int(transfer.account).to_bytes(4)


ACCOUNTS = [str(number) for number in range(120, 132)]


async def health_after_takeover(bank, other, key_of, partitioner="murmur2_random", *, with_sends=False):
    producer = Producer(other.settings | {"partitioner": partitioner})
    for account in ACCOUNTS:
        producer.produce(f"{other.prefix}transfers", json.dumps({"account": account}), key_of(Transfer(account)))
    for partition in (0, 1):
        producer.produce(f"{other.prefix}transfers", b'{"account":"7"}', partition=partition)
    assert producer.flush(30) == 0
    await bank.app.create_tables()
    async with bank.app.lifespan():
        for key in "abcdef" if with_sends else ():
            await bank.queue.send(Transfer("7"), key=key)
        await bank.inbox.has(len(ACCOUNTS) + 2 + 6 * with_sends)
        return (await bank.app.mq.health()).status


async def test_a_producer_with_other_keys_degrades_the_health_and_both_keys_are_shown(url, engine, other, caplog):
    bank = Bank(url, engine, other.create("transfers", 6))
    assert await health_after_takeover(bank, other, as_json) == "degraded"
    assert re.search(r"""key '"(\d+)"' in partition \d, but .* with key '\1' to partition""", caplog.text)


@pytest.mark.parametrize(("writes", "health"), [(True, "degraded"), (False, "up")])
async def test_another_partitioner_degrades_only_a_writer(writes, health, url, engine, other, caplog):
    bank = Bank(url, engine, other.create("transfers", 6), writes=writes)
    assert await health_after_takeover(bank, other, lambda transfer: transfer.account, "consistent_random") == health
    assert ("partitioner=murmur2_random" in caplog.text) == writes


async def test_repartitioning_allows_other_keys(url, engine, other):
    bank = Bank(url, engine, other.create("transfers", 6))
    bank.queue.repartitioning()
    assert await health_after_takeover(bank, other, as_json) == "up"


@pytest.mark.parametrize("key_of", [as_json, as_number])
async def test_equal_keys_records_without_a_key_and_own_sends_keep_the_health_up(key_of, url, engine, other):
    bank = Bank(url, engine, other.create("transfers", 6))
    bank.queue.keyed_by(key_of)
    assert await health_after_takeover(bank, other, key_of, with_sends=True) == "up"


async def test_each_way_to_send_writes_the_bytes_of_a_key_unchanged(url, engine, other):
    bank = Bank(url, engine, topic := other.create("transfers", 6))
    bank.queue.keyed_by(as_number)
    transfers = [Transfer(account) for account in ("7", "128", "65535")]
    other.create("theirs", 6)
    other.write_each("theirs", [{"key": as_number(each), "value": b""} for each in transfers])
    await bank.app.create_tables()
    async with bank.app.lifespan():
        for transfer in transfers:
            for send in bank.ways:
                await send(transfer)
            await bank.queue.send(Transfer("0"), key=as_number(transfer))
            async with AsyncSession(engine) as session, session.begin():
                await bank.outbox.bind(session).send(topic, transfer, key=as_number(transfer))
        await bank.inbox.has(15)
    ours, theirs = ([(each.key(), each.partition()) for each in other.read(name)] for name in ("transfers", "theirs"))
    assert sorted(ours) == sorted(theirs * 5)


async def test_the_command_sends_to_the_topic(run, url, engine, other, monkeypatch):
    bank = Bank(url, engine, topic := other.create("transfers", 3))
    monkeypatch.setattr(sys.modules[__name__], "app", Bank(url, engine, topic).app, raising=False)
    await bank.app.create_tables()
    async with bank.app.lifespan(consume=False):
        pass
    await expect(run, (f"""send settle {{"account":"a"}} --app {__name__}:app""", 0, "transfers"))
    assert [each.key() for each in other.read("transfers")] == [b"a"]
