"""acemq beside programs that use Kafka by hand."""

import asyncio
import time
from contextlib import closing

import pytest
from confluent_kafka import Consumer, Producer
from google.protobuf.duration_pb2 import Duration

import acemq
from acemq import (
    Ack,
    App,
    ClaimCheckCodec,
    ConfigurationError,
    EncryptedCodec,
    From,
    JsonCodec,
    Keyring,
    MemoryPayloadStore,
    Message,
    ProtobufCodec,
    RetryPolicy,
    Topology,
    UnitOfWork,
    one_of,
)
from acemq.testing.conformance import TcpFaults
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import SECONDS, Inbox, OtherProgram, advertised

pytestmark = pytest.mark.full

KEYS = ["", "ä", *(f"account-{7**number}" for number in range(40))]
SECRET = EncryptedCodec(JsonCodec(), Keyring({"k": bytes(32)}, current="k"))


async def until_published(outbox):
    async def is_published():
        return not await outbox.store.pending_count()

    await until_async(is_published)


def reader(mq, other, payload=int, **options):
    return mq.ordered("fraud", payload).reading(f"{other.prefix}payments", **options).declare()


@pytest.mark.parametrize("codec", [JsonCodec(), SECRET], ids=["plain", "encrypted"])
async def test_a_key_goes_where_other_clients_put_it(codec, url, other, engine):
    other.create("theirs", 6)
    other.create("payments", 6)
    other.write_each("theirs", [{"key": key} for key in KEYS])
    expected = {each.key().decode(): each.partition() for each in other.read("theirs")}
    app = App(url, database=engine, codec=codec, control="off")
    outbox, ledger = app.outbox(), app.ordered("ledger", int).partitions(6)
    await app.create_tables()
    async with app.lifespan():
        for number, key in enumerate(KEYS):
            options = {"key": key, "headers": {"number": str(number)}}
            await ledger.send(1, **options)
            async with engine.begin() as transaction:
                await outbox.bind(transaction).send(ledger, 1, **options)
                await outbox.bind(transaction).send("payments", 1, **options)
        await until_published(outbox)
        assert dict(zip(KEYS, map((await ledger.declared()).partition_of, KEYS), strict=True)) == expected
    records = other.read("ledger") + other.read("payments")
    assert len(records) == 3 * len(KEYS)
    for record in records:
        key = KEYS[int(dict(record.headers())["number"])]
        assert (record.partition(), record.key()) == (expected[key], None if codec is SECRET else key.encode())
        assert codec is not SECRET or "account" not in str(record.headers())


async def test_a_reader_begins_at_its_declaration_and_never_changes_the_topic(mq, other):
    other.create("payments", 3)
    other.write("payments", b"0")
    fraud = await reader(mq, other)
    other.write("payments", b"1", b"2", key="a")
    async with fraud.consume((inbox := Inbox()).handle):
        await inbox.has(2)
    assert (inbox.payloads, len(fraud.queues)) == ([1, 2], 3)
    with pytest.raises(ConfigurationError, match="only reads"):
        await fraud.send(3, key="a")
    await mq.purge("fraud.0")
    await mq.delete("fraud")
    assert len(other.read("payments")) == 3


async def test_a_reader_takes_over_a_stopped_group(mq, other):
    other.create("payments")
    other.write("payments", b"0", b"1", b"2")
    other.commit("legacy", "payments", 1, "a note of theirs")
    async with (await reader(mq, other, group=f"{other.prefix}legacy")).consume((inbox := Inbox()).handle):
        await inbox.has(2)
    assert (inbox.payloads, other.offsets("legacy", "payments")) == ([1, 2], {0: 3})


async def test_a_reader_waits_until_the_consumers_of_another_library_have_left_its_group(mq, other, caplog):
    topic, group = other.create("payments"), f"{other.prefix}legacy"
    fraud = await reader(mq, other, group=group)
    with closing(Consumer(other.settings | {"group.id": group, "enable.auto.commit": False})) as legacy:
        legacy.subscribe([topic])
        await until(lambda: legacy.poll(0) is None and legacy.assignment())
        other.write("payments", b"1")
        await fraud.consume((inbox := Inbox()).handle)
        await until(lambda: "Stop the consumers of other libraries" in caplog.text)
        assert inbox == []
    await inbox.has(1)


async def test_the_keys_of_another_program_run_at_once_and_each_in_order(mq, other):
    other.create("payments")
    other.write_each("payments", [{"key": bytes([255, number % 2]), "value": str(number)} for number in range(6)])
    handled = []

    async def handle(message):
        await until(lambda: message.payload != 0 or 5 in handled)
        handled.append(message.payload)

    async with (await reader(mq, other, start=From.first())).consume(handle, concurrency=4):
        await until(lambda: len(handled) == 6)
    assert handled == [1, 3, 5, 0, 2, 4]


async def test_a_copy_keeps_what_is_odd_about_a_record_and_gets_the_time_of_now(mq, other):
    odd = [("twice", b"1"), ("null", None), ("binary", b"\xff"), ("twice", b"2")]
    other.create("payments")
    yesterday = int((time.time() - 86_400) * 1000)
    other.write("payments", None, key=b"\xfe", headers=odd, timestamp=yesterday)
    seen = []

    async def reject(message):
        seen.append(message)
        return Ack.reject("no")

    fraud = await reader(mq, other, bytes, start=From.first())
    async with fraud.consume(reject):
        await until(lambda: seen)
    assert dict(seen[0].headers) == {"twice": "2", "null": None, "binary": b"\xff"}
    await mq.replay("fraud.dlq").run()
    (copy,) = other.read("fraud.retry")
    assert (copy.key(), copy.value()) == (b"\xfe", None)
    assert [each for each in copy.headers() if each[0] == "twice"] == [odd[0], odd[3]]
    assert set(odd) <= set(copy.headers())
    assert copy.timestamp()[1] != other.read("payments")[0].timestamp()[1]
    async with fraud.consume(reject):
        await until(lambda: len(seen) == 2)
    assert seen[1].id == seen[0].id


async def test_an_id_counts_only_for_the_key_and_the_value_that_it_was_written_for(mq, other):
    other.create("transfers")
    other.create("payments")
    await mq.send("transfers", 10, ordering_key="a1", message_id="t-1", type="transfer", headers={"day": 7})
    (sent,) = other.read("transfers")
    derived = [("a1", "10"), ("a1", "-10"), ("b1", "10"), ("a", "110"), (None, "10")]
    other.write_each("payments", [{"key": key, "value": value, "headers": sent.headers()} for key, value in derived])
    async with (await reader(mq, other, start=From.first())).consume((inbox := Inbox()).handle):
        await inbox.has(5)
    assert [each.id == "t-1" for each in inbox] == [True, False, False, False, False]
    assert len({each.id for each in inbox}) == 5
    assert [dict(each.headers) for each in inbox] == [{"day": 7}] * 5


async def test_a_dead_letter_that_a_tool_copies_back_keeps_its_envelope(mq, other):
    await mq.declare(Topology().queue("orders", partitions=1, dead_letter=True))
    await mq.send("orders", 10, ordering_key="a1", message_id="o-1")
    seen = []

    async def reject_first(message):
        seen.append(message)
        return Ack.reject("no") if len(seen) == 1 else None

    async with mq.consume("orders", int, reject_first):
        await until(lambda: seen)
    (letter,) = other.read("orders.dlq")
    other.write_each("orders", [{"key": letter.key(), "value": letter.value(), "headers": letter.headers()}])
    async with mq.consume("orders", int, reject_first):
        await until(lambda: len(seen) == 2)
    assert (seen[1].id, seen[1].envelope.first_seen) == ("o-1", seen[0].envelope.first_seen)


async def test_a_record_with_a_header_whose_name_is_not_utf_8_is_parked(kafka, url, other):
    def damage(piece, port):
        """Python's client cannot write such a name."""
        return piece.replace(advertised(kafka.ports["PLAIN"]), advertised(port)).replace(b"Koln", b"K\xf6ln")

    with TcpFaults(url, readdress=damage) as network:
        async with acemq.connect(network.url) as mq:
            await mq.declare(Topology().queue("orders", partitions=1))
            other.write("orders", *[b"2"] * 200)  # Python optimizes the code that reads headers.
            other.write_each("orders", [{"value": "1", "headers": {"Koln": "yes"}}, {"value": "2"}])
            async with mq.consume("orders", int, (inbox := Inbox()).handle):
                await until(lambda: other.offsets("orders", "orders") == {0: 202})
    (parked,) = other.read("orders.parked")
    assert (inbox.payloads, parked.value()) == ([2] * 201, b"1")
    assert b"header" in dict(parked.headers())["x-acemq-error"]


async def test_a_record_that_cannot_be_decoded_halts_its_partition(mq, other):
    other.create("payments")
    other.write("payments", b"no number", b"2", key="a")
    fraud = await reader(mq, other, start=From.first())
    async with fraud.consume((inbox := Inbox()).handle):
        await until(lambda: fraud.halted_partitions)
        assert (fraud.halted_partitions[0].key, inbox) == ("a", [])
        await fraud.skip(0)
        await inbox.has(1)
    assert [each.value() for each in other.read("fraud.parked")] == [b"no number"]


async def test_aborted_records_and_markers_leave_no_lag(mq, other):
    topic = other.create("payments")
    producer = Producer(other.settings | {"transactional.id": topic})
    producer.init_transactions(SECONDS)
    for value in (b"1", b"2", b"3"):
        producer.begin_transaction()
        producer.produce(topic, value)
        producer.flush(SECONDS)
        (producer.abort_transaction if value == b"2" else producer.commit_transaction)(SECONDS)
    fraud = await reader(mq, other, start=From.first())
    async with fraud.consume((inbox := Inbox()).handle):
        await until(lambda: other.offsets("fraud", "payments") == {0: 6})
    assert (inbox.payloads, await fraud.depths()) == ([1, 3], {0: 0})


async def test_the_depth_counts_the_records_behind_an_open_transaction(mq, other):
    topic = other.create("payments")
    fraud = await reader(mq, other)
    producer = Producer(other.settings | {"transactional.id": topic})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    producer.produce(topic, b"0")
    producer.flush(SECONDS)
    other.write("payments", b"1", b"2", key="a")
    async with fraud.consume((inbox := Inbox()).handle):
        await until(lambda: fraud.owned_partitions)
        assert (await fraud.depths(), inbox) == ({0: 3}, [])
        producer.abort_transaction(SECONDS)
        await inbox.has(2)


protobuf_codecs = pytest.mark.parametrize(
    "codec", [ProtobufCodec(), ClaimCheckCodec(ProtobufCodec(), MemoryPayloadStore())], ids=["plain", "awaited"]
)


@protobuf_codecs
async def test_a_tombstone_arrives_as_none_and_an_empty_value_does_not(codec, url, other):
    other.create("payments")
    other.write("payments", b"\x08\x07", None, b"", key="amy")
    async with acemq.connect(url, codec=codec) as mq:
        fraud = await reader(mq, other, one_of(Duration, None), start=From.first())
        async with fraud.consume((inbox := Inbox()).handle):
            await inbox.has(3)
    assert inbox.payloads == [Duration(seconds=7), None, Duration()]
    assert inbox[1].delivery.ordering_key == "amy"


@protobuf_codecs
async def test_a_tombstone_is_not_read_as_protobuf_with_empty_fields(codec, url, other):
    async with acemq.connect(url, codec=codec) as mq:
        await mq.declare(Topology().queue("lengths", partitions=1))
        other.write("lengths", None, b"", b"\x08\x07", key="amy")
        async with mq.consume("lengths", Duration, (inbox := Inbox()).handle):
            await until(lambda: Duration(seconds=7) in inbox.payloads)
        assert inbox.payloads == [Duration(), Duration(seconds=7)]
        parked = await mq.pull("lengths.parked", Duration)
        with pytest.raises(acemq.DecodeError, match=r"tombstone.*one_of\(Duration, None\)"):
            _ = parked.payload


async def test_a_tombstone_stays_none_as_a_dead_letter(mq, other):
    await mq.declare(Topology().queue("orders", dead_letter=True))
    other.write("orders", None, key="amy")
    for queue in ("orders", "orders.dlq"):
        pulled = await mq.pull(queue, one_of(int, None))
        assert pulled.payload is None
        await (pulled.reject("no") if queue == "orders" else pulled.accept())


async def test_a_held_tombstone_arrives_as_none(url, other, engine):
    app, booked, bad = App(url, database=engine, control="off"), [], {0}
    fraud = app.ordered("fraud", one_of(int, None)).reading(other.create("payments")).hold_keys(at_most=5)

    @fraud.consume(retry=RetryPolicy.none())
    @app.once()
    async def book(number: int | None, unit: UnitOfWork) -> None:
        if number in bad:
            raise ValueError("not yet")
        booked.append(number)

    await app.create_tables()
    async with app.lifespan():
        other.write("payments", b"0", None, key="amy")
        await until(lambda: other.offsets("fraud", "payments") == {0: 2})
        bad.clear()
        (await fraud.declared()).resume()
        await until(lambda: len(booked) == 2)
    assert booked == [0, None]


async def test_a_topic_that_is_made_anew_repeats_no_id(mq, other):
    other.create("payments")
    async with (await reader(mq, other)).consume((inbox := Inbox()).handle):
        other.write("payments", b"1")
        await inbox.has(1)
        other.delete_topics("payments")
        other.create("payments")
        other.write("payments", b"2")
        other.write("payments", b"3", headers={"ce_source": "/shop", "ce_id": "7"})
        await until(lambda: inbox.payloads[-2:] == [2, 3])
    assert inbox[0].id != inbox[-2].id
    assert inbox[-1].id == "/shop#7"


async def test_an_added_partition_is_read_from_its_start_and_reported(mq, other, caplog):
    other.create("payments")
    fraud = await reader(mq, other)
    async with fraud.consume((inbox := Inbox()).handle):
        await until(lambda: fraud.owned_partitions)
        other.grow("payments", 2)
        other.write("payments", b"1", b"2", partition=1)
        await inbox.has(2)
    assert inbox.payloads == [1, 2]
    assert "keys of ordered queue 'fraud' have moved" in caplog.text
    assert await (await reader(mq, other)).depths() == {0: 0, 1: 0}


async def test_a_reader_serves_a_partition_that_only_another_process_has_declared(mq, url, other):
    other.create("payments")
    fraud = await reader(mq, other)
    other.grow("payments", 2)
    async with acemq.connect(url) as newer:
        await reader(newer, other)
    other.write("payments", b"1", partition=1)
    async with fraud.consume((inbox := Inbox()).handle):
        await inbox.has(1)


async def test_a_held_key_keeps_its_order_when_another_team_moves_it_to_a_new_partition(url, other, engine):
    topic, booked, bad = other.create("payments"), [], {0}

    async def book(number: int, unit: UnitOfWork) -> None:
        if number in bad:
            raise ValueError("not yet")
        booked.append(number)

    def service():
        app = App(url, database=engine, control="off")
        fraud = app.ordered("fraud", int).reading(topic).hold_keys(at_most=5)
        fraud.consume(retry=RetryPolicy.none())(app.once()(book))
        return app, fraud

    app, _ = service()
    await app.create_tables()
    async with app.lifespan():
        other.write("payments", b"0", b"1", key="a")
        await until(lambda: other.offsets("fraud", "payments") == {0: 2})
    other.grow("payments", 2)
    other.write("payments", b"2", b"3", key="a", partition=1)
    app, fraud = service()
    async with app.lifespan():
        await until(lambda: other.offsets("fraud", "payments") == {0: 2, 1: 2})
        bad.clear()
        queue = await fraud.declared()
        queue.resume()
        await until(lambda: len(booked) >= 4 and not queue.held_keys)
    assert booked == [0, 1, 2, 3]


async def test_a_secret_key_follows_a_topic_that_gets_more_partitions(url, other, engine):
    other.create("payments")
    app = App(url, database=engine, codec=SECRET, control="off")
    outbox = app.outbox()

    async def reaches(partition):
        async with engine.begin() as transaction:
            await outbox.bind(transaction).send("payments", 1, key="amy")
        await until_published(outbox)
        return partition in {each.partition() for each in other.read("payments") if each.key() is None}

    await app.create_tables()
    async with app.lifespan():
        assert await reaches(0)
        other.grow("payments", 7)
        other.write("payments", b"2", key="amy")
        (theirs,) = (each.partition() for each in other.read("payments") if each.key())
        assert theirs != 0
        await until_async(lambda: reaches(theirs))


async def test_a_queue_keeps_its_position_when_kafka_forgets_its_group(mq, other):
    await mq.declare(Topology().queue("orders", partitions=1))
    inbox = Inbox()
    for number in (1, 2):
        await mq.send("orders", number)
        async with mq.consume("orders", int, inbox.handle):
            await inbox.has(number)
        other.forget_group("orders")
    assert inbox.payloads == [1, 2]


async def test_retention_is_warned_of_before_and_reported_afterwards(mq, other, caplog):
    await mq.declare(Topology().queue("orders", partitions=1, native={"kafka": {"retention.ms": 3_600_000}}))
    other.write("orders", b"0", b"1", b"2", b"3", timestamp=int((time.time() - 2_400) * 1000))
    async with mq.consume("orders", int, lambda _: None) as consumer:
        consumer.pause()
        await until(lambda: "deletes it after 1:00:00" in caplog.text)
    other.delete_before("orders", 3)
    async with mq.consume("orders", int, (inbox := Inbox()).handle):
        await inbox.has(1)
        health = await mq.health()
    assert (inbox.payloads, mq.state.lost, health.status) == ([3], {"orders": 3}, "degraded")
    assert "offsets 0 to 2 of partition 0" in caplog.text
    assert "offsets 0 to 2 of partition 0" in str(health)


@pytest.mark.timeout(240)
async def test_javas_tools_feed_two_services_read_the_outbox_and_see_no_lag(kafka, url, other, engine):
    payments, alerts = other.create("payments", 6), other.create("alerts", 6)
    fraud, books, booked = App(url, database=engine), App(url), {}
    outbox = fraud.outbox()
    checked = set()

    @fraud.ordered("fraud", int).reading(payments).consume(concurrency=4)
    async def check(message: Message[int]) -> None:
        async with engine.begin() as transaction:
            await outbox.bind(transaction).send("alerts", message.payload, key=f"account-{message.payload}")
        checked.add(message.payload)

    @books.ordered("books", int).reading(payments).consume()
    async def book(message: Message[int]) -> None:
        booked[message.payload] = message.queue.removeprefix("books.")

    await fraud.create_tables()
    lines = "".join(f"account-{number}\t{number}\n" for number in range(50))
    async with fraud.lifespan(), books.lifespan():
        arguments = "--topic", payments, "--property", "parse.key=true"
        await asyncio.to_thread(kafka.tool, "ConsoleProducer", *arguments, stdin=lines)
        await until(lambda: len(booked) == len(checked) == 50)
        await until_published(outbox)
        groups = "--group", f"{other.prefix}fraud", "--group", f"{other.prefix}books"
        lags = await asyncio.to_thread(kafka.tool, "consumer.group.ConsumerGroupCommand", "--describe", *groups)
    assert [line.split()[5] for line in lags.splitlines() if payments in line] == ["0"] * 12, lags
    shown = "--property", "print.key=true", "--property", "print.partition=true"
    read = kafka.tool("consumer.ConsoleConsumer", "--topic", alerts, "--from-beginning", "--max-messages", "50", *shown)
    expected = {f"Partition:{partition}\taccount-{number}\t{number}" for number, partition in booked.items()}
    assert {line for line in read.splitlines() if line.startswith("Partition")} == expected


async def test_the_service_of_the_manual(url, kafka, snippet, monkeypatch, request):
    team, watchers = OtherProgram(kafka.address, "payments"), OtherProgram(kafka.address, "alerts")
    for each in (team, watchers):
        request.addfinalizer(each.delete_topics)
        each.create("", 2)
    monkeypatch.setenv("ACEMQ_URL", url)
    monkeypatch.setenv("DATABASE_URL", "sqlite+aiosqlite:///fraud.db")
    service = snippet("kafka/fraud.py")
    await service.app.create_tables()
    small, large = (b'{"account":"amy","cents":%d}' % cents for cents in (5, 5_000_000))
    async with service.app.lifespan():
        team.write("", small, large, key="amy")
        payments = await service.payments.declared()
        await until(lambda: payments.counters.handled == 2)
        await until_published(service.outbox)
    await service.engine.dispose()
    assert [(each.key(), each.value()) for each in watchers.read("")] == [(b"amy", large)]
