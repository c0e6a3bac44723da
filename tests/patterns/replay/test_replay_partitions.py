"""`ledger.dlq` stands for the dead letters of all partitions, also in a script that has declared nothing."""

import pytest

import acemq
from acemq import Ack, ConfigurationError, Topology, TopologyError
from acemq.core import headers as h
from tests.engine.queues import left, put
from tests.patterns.replay.each_broker import script as script
from tests.patterns.replay.each_broker import url as url
from tests.support.waiting import until

NUMBERS = range(12)


@pytest.fixture
async def shares(url, name):
    """Fails twelve messages of six keys in a service that then ends. Returns those of each partition, in order."""

    async def fail(message):
        return Ack.park("unreadable") if message.payload == -1 else Ack.reject("the bank is closed")

    async with acemq.connect(url) as mq:
        ledger = await mq.ordered(name, int).keyed_by(lambda number: f"key-{number % 6}").declare()
        async with ledger.consume(fail) as consumer:
            await ledger.send_many([*NUMBERS, -1])
            await until(
                lambda: sum(e.counters.rejected + e.counters.parked for e in consumer.partitions.values()) == 13
            )
    return {
        queue: [number for number in NUMBERS if ledger.partition_of(f"key-{number % 6}") == partition]
        for partition, queue in enumerate(ledger.queues)
    }


async def test_each_message_returns_to_its_partition_in_order(script, shares, name):
    replay = script.replay(f"{name}.dlq").in_batches(2)
    assert (await replay.pending(), (await replay.dry_run()).replayed) == (12, 12)
    result = await replay.run()
    assert (result.source, result.target, result.replayed, result.stopped) == (f"{name}.dlq", name, 12, "drained")
    assert result.other_targets == {queue: len(share) for queue, share in shares.items()}
    assert {queue: await left(script, queue) for queue in shares} == shares
    assert (await replay.pending(), (await script.replay(f"{name}.parked").run()).replayed) == (0, 1)


async def test_limits_and_filters_count_over_all_partitions(script, shares, name):
    replay = script.replay(f"{name}.dlq")
    held = await replay.where(lambda message: False, hold=7).run()
    assert (held.put_back, held.stopped, await replay.pending()) == (7, "held", 12)
    first = await replay.run(limit=7)
    assert (first.replayed, first.stopped, await replay.pending()) == (7, "limit", 5)
    assert (await replay.run()).replayed == 5
    assert {queue: await left(script, queue) for queue in shares} == shares


@pytest.fixture
async def mq():
    async with acemq.connect("memory://") as mq:
        await mq.ordered("ledger", int).declare()
        yield mq


async def test_an_ordered_queue_that_was_never_consumed_has_nothing_to_replay(mq):
    result = await mq.replay("ledger.dlq").run()
    assert (result.replayed, result.stopped) == (0, "drained")


async def test_a_message_that_names_no_queue_returns_to_its_partition_and_one_of_a_deleted_partition_stays(mq):
    await mq.declare(Topology().queue("ledger.2.dlq").queue("ledger.4.dlq"))
    await put(mq, "ledger.2.dlq", {}, b"2")
    await put(mq, "ledger.4.dlq", {h.FAILED_QUEUE: "ledger.4"}, b"4")
    result = await mq.replay("ledger.dlq").run()
    assert (result.other_targets, result.missing_targets) == ({"ledger.2": 1}, {"ledger.4": 1})


async def test_a_replay_into_one_of_its_sources_is_refused(mq):
    await mq.declare(Topology().queue("ledger.2.dlq"))
    with pytest.raises(ConfigurationError, match="would never end"):
        await mq.replay("ledger.dlq").into("ledger.2.dlq").run()


async def test_a_queue_of_the_very_name_is_replayed_alone_with_a_warning(mq, caplog):
    await mq.declare(Topology().queue("ledger", dead_letter=True).queue("ledger.0.dlq"))
    await put(mq, "ledger.dlq", {}, b"1")
    await put(mq, "ledger.0.dlq", {}, b"2")
    assert (await mq.replay("ledger.dlq").run()).replayed == 1
    assert "'ledger.0.dlq' and those of other partitions are not replayed" in caplog.text


@pytest.mark.parametrize("source", ["orders.dlq", "orders.parked", "failures"])
async def test_no_error_advises_to_declare_the_source(mq, source):
    replay = mq.replay(source).into("ledger.0")
    for call in (replay.run, replay.dry_run, replay.pending):
        with pytest.raises(TopologyError, match=f"no queue '{source}'; check the name") as raised:
            await call()
        assert "declare" not in str(raised.value)
