"""Kafka deletes records that an ordered queue has not read."""

import pytest
from confluent_kafka import Producer

import acemq
from acemq import From, PartitionFailure
from tests.cli.conftest import run as run
from tests.patterns.held_bank import HeldBank
from tests.support.waiting import until, until_async
from tests.transports.kafka.client import Inbox

pytestmark = [pytest.mark.full, pytest.mark.timeout(240)]


async def ledger_with_gap(mq, other, mode=PartitionFailure.STOP):
    """Its handler takes bytes, and so could decode any body."""
    ledger = await mq.ordered("ledger", bytes).partitions(1).on_failure(mode).declare()
    other.write("ledger", b"1", b"2", b"3", b"4", key="ada")
    other.delete_before("ledger", 2)
    return ledger


async def halt_of(ledger):
    await until(lambda: ledger.halted_partitions)
    return ledger.halted_partitions[0]


@pytest.mark.parametrize("options", [{}, {"concurrency": 4}], ids=["serial", "concurrent"])
async def test_a_partition_halts_at_a_gap_until_it_is_skipped(options, mq, other):
    ledger, inbox, halts = await ledger_with_gap(mq, other), Inbox(), []
    for is_last in (False, True):
        async with ledger.consume(inbox.handle, **options):
            halts.append(await halt_of(ledger))
            assert inbox == []
            if is_last:
                await ledger.skip(0)
                await inbox.has(2)
    other.write("ledger", b"5", key="ada")
    async with ledger.consume(inbox.handle, **options):
        await inbox.has(3)
    assert inbox.payloads == [b"3", b"4", b"5"]
    assert halts[0].message_id == halts[1].message_id
    assert halts[0].error.startswith("offsets 0 to 1 of partition 0")
    assert "No deploy brings them back, and the retention still runs" in halts[0].error
    (parked,) = other.read("ledger.parked")
    assert parked.value().startswith(b"offsets 0 to 1")


async def test_skip_parks_a_gap_and_a_replay_does_not_bring_it_to_the_handler(run, mq, other):
    ledger, inbox = await ledger_with_gap(mq, other, PartitionFailure.SKIP), Inbox()
    async with ledger.consume(inbox.handle):
        await inbox.has(2)
        replayed = await run("replay", "ledger.0.parked", "--yes", "--timeout", "30s")
        assert replayed.code == 0, replayed
        await until(lambda: ledger.counters.skipped + ledger.counters.parked == 2)
    assert inbox.payloads == [b"3", b"4"]


async def test_the_commands_advise_no_deploy_for_a_gap_and_skip_it(run, url, other):
    async with acemq.connect(url, control="all") as mq:
        ledger, inbox = await ledger_with_gap(mq, other), Inbox()
        async with ledger.consume(inbox.handle) as consumer:
            halt = await halt_of(ledger)
            assert not consumer.partitions[0].head.awaits_build
            listed = " ".join((await run("ordered", "ls", "--timeout", "30s")).out.split())
            ended = await run("ordered", "skip", "ledger", "0", "--message", halt.message_id, "--yes")
            assert ended.code == 0, ended
            await inbox.has(2)
    assert "No deploy brings them back" in listed
    assert "deploy a version" not in listed


async def test_a_gap_halts_all_keys_of_a_queue_that_holds_keys(url, engine, other):
    first = await HeldBank(engine, url).create(a1=ValueError("unknown currency"))
    async with first.app.lifespan():
        await first.send("a1 b1")
        await until_async(lambda: first.has_booked("b1"))
    other.write("ledger", b'"b2"', b'"b3"', key="b")
    other.write("ledger", b'"a2"', key="a")
    other.delete_before("ledger", 3)

    second = await HeldBank(engine, url).create()
    async with second.app.lifespan():
        ledger = await second.ledger.declared()
        assert (await halt_of(ledger)).error.startswith("offsets 2 to 2")
        await until_async(lambda: second.has_booked("b1 a1"))
        await ledger.skip(0)
        await until_async(lambda: second.has_booked("b1 a1 b3 a2"))


async def test_a_queue_that_has_missed_nothing_goes_on(mq, other):
    topic, inbox = other.create("entries"), Inbox()
    producer = Producer(other.settings | {"transactional.id": other.prefix})
    producer.init_transactions()
    ledger = await mq.ordered("ledger", int).reading(topic, start=From.first()).declare()
    for number in range(2):
        producer.begin_transaction()
        producer.produce(topic, str(number), "ada")
        producer.commit_transaction()
        other.delete_before("entries", 2 * number)  # Each transaction ends with a marker.
        async with ledger.consume(inbox.handle):
            await inbox.has(number + 1)
            await until(lambda number=number: other.offsets("ledger", "entries") == {0: 2 * number + 2})
    assert (inbox.payloads, mq.state.lost) == ([0, 1], {})
