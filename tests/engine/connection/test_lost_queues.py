"""A dead-letter, retry or delay queue that another client or a policy has deleted is reported, and declared again."""

from datetime import timedelta

import pytest

import acemq
from acemq import Ack, MovableClock, PartitionFailure, RetryPolicy, Topology, TopologyMode
from acemq.core.topology import Finding, classic_retry_queue, retry_topology
from acemq.engine.connection.helper_queues import HelperQueues
from acemq.transports.memory import MemoryBroker, Profile
from tests.support.tiers import full_after
from tests.support.waiting import until, until_async

ON_EACH_BROKER = pytest.mark.parametrize(
    "url", full_after(1, ["memory", "sqlite", "postgres", "rabbit", "redis"]), indirect=True
)


@pytest.fixture
def url(request, name, tmp_path):
    kind = getattr(request, "param", "memory")
    if kind == "memory":
        broker = MemoryBroker.named(name, profile=Profile.RABBITMQ)
        yield f"memory://{broker.name}"
    elif kind == "sqlite":
        yield f"sqlite:///{tmp_path}/mq.db"
    else:
        yield request.getfixturevalue(f"{kind}_url") + ("?create_schema=true" if kind == "postgres" else "")


@pytest.fixture
async def other(url):
    async with acemq.connect(url) as other:
        yield other


@pytest.fixture
async def mq(url, name, diagnostics):
    async with acemq.connect(url, on_diagnostic=diagnostics.append) as mq:
        await mq.declare(Topology().queue(name))
        yield mq


async def reject(number: int):
    return Ack.reject("bad")


def losses(diagnostics):
    return [each.message for each in diagnostics if each.name == "acemq.queue.lost"]


async def problems(mq):
    return {part.name: part.detail for part in (await mq.health()).parts if part.status != "up"}


@ON_EACH_BROKER
async def test_dead_letters_are_stored_after_their_queue_has_vanished(mq, other, name, diagnostics):
    async with mq.consume(name, int, reject) as consumer:
        for times in (1, 2):
            await other.delete(f"{name}.dlq")
            await other.delete(f"{name}.parked")
            await mq.send_many(name, range(10))
            await until(lambda times=times: consumer.counters.rejected == 10 * times)
            assert ((await mq.depth(f"{name}.dlq")).ready, len(losses(diagnostics))) == (10, times)
        assert await mq.exists(f"{name}.parked")
        assert consumer.counters.move_failed == 0
        assert await problems(mq) == {"lost queues": losses(diagnostics)[-1]}
    assert f"no longer had '{name}.dlq', '{name}.parked', and any messages there are lost" in losses(diagnostics)[0]


async def test_the_health_names_each_loss_of_the_last_hour(name):
    clock = MovableClock()
    async with acemq.connect(f"memory://{name}", clock=clock) as mq, acemq.connect(f"memory://{name}") as other:
        for queue in ("mail", "orders", "refunds"):
            await clock.advance(timedelta(minutes=40))
            await mq.declare(Topology().queue(queue))
            async with mq.consume(queue, int, reject) as consumer:
                await other.delete(f"{queue}.dlq")
                await mq.send(queue, 1)
                await until(lambda consumer=consumer: consumer.counters.rejected == 1)
        detail = (await problems(mq))["lost queues"]
    assert "no longer had 'refunds.dlq'" in detail
    assert detail.endswith("Also lost in the last hour: 'orders.dlq'")


@pytest.mark.parametrize("url", full_after(1, ["memory", "rabbit"]), indirect=True)
async def test_a_retry_waits_in_the_broker_after_its_queue_has_vanished(mq, other, name, diagnostics):
    waiting = f"{name}.retry.1m.quorum"
    async with mq.consume(name, int, lambda number: Ack.retry("away"), retry=RetryPolicy.delays(60)) as consumer:
        assert await other.delete(waiting)
        await mq.send(name, 1)
        await until(lambda: consumer.counters.retried == 1)
        assert (await mq.depth(waiting)).ready == 1
    assert [each.name for each in diagnostics] == ["acemq.queue.lost"]


def test_a_classic_retry_queue_in_place_of_the_quorum_one_is_declared_again_as_it_was():
    wanted = retry_topology("orders", [timedelta(minutes=1)])
    (quorum,) = [each for each in wanted.describe() if each.kind == "queue"]
    helpers = HelperQueues()
    helpers.add(wanted, [Finding(verdict="present", kind="queue", name="orders.retry.1m")])
    assert "orders.retry.1m.quorum" not in helpers
    (again,) = helpers.topology_of(["orders.retry.1m"]).describe()
    classic = classic_retry_queue(quorum)
    assert (again.name, again.type, again.arguments) == (classic.name, classic.type, classic.arguments)


@pytest.mark.parametrize("url", full_after(1, ["memory", "rabbit"]), indirect=True)
@pytest.mark.parametrize("count", [1, 3])
async def test_a_delayed_send_succeeds_after_its_delay_queue_has_vanished(mq, other, name, diagnostics, count):
    await mq.send(name, 0, delay=3_700)
    (hour,) = [each for each in ("acemq.schedule.1h.quorum", "acemq.schedule.1h") if await has_messages(other, each)]
    await other.delete(hour)
    await (mq.send(name, 1, delay=3_700) if count == 1 else mq.send_many(name, range(count), delay=3_700))
    assert (await mq.depth(hour)).ready == count
    assert len(losses(diagnostics)) == 1
    await mq.purge(hour)


async def has_messages(mq, queue):
    return await mq.exists(queue) and (await mq.depth(queue)).ready > 0


@ON_EACH_BROKER
async def test_a_partition_goes_on_after_its_dead_letter_queue_has_vanished(mq, other, name):
    handled = []

    def book(number: int):
        if number == 1:
            raise ValueError("no such account")
        handled.append(number)

    described = mq.ordered(f"{name}-ledger", int).partitions(1).on_failure(PartitionFailure.SKIP, attempts=1)
    async with described.declare() as ledger, ledger.consume(book):
        await other.delete(f"{name}-ledger.0.dlq")
        for number in (1, 2, 3):
            await ledger.send(number, key="a")
        await until(lambda: handled == [2, 3])
    assert (await mq.depth(f"{name}-ledger.0.dlq")).ready == 1


@pytest.mark.parametrize("url", ["rabbit"], indirect=True)
async def test_a_replicated_dead_letter_queue_comes_back_as_a_quorum_queue(mq, other, name):
    replicated = Topology().queue(f"{name}.dlq")
    await mq.declare(replicated)
    async with mq.consume(name, int, reject) as consumer:
        await other.delete(f"{name}.dlq")
        await mq.send(name, 1)
        await until(lambda: consumer.counters.rejected == 1)
    await other.declare(replicated)  # A classic queue would raise `DriftError`, here and at the program's next start.


@pytest.mark.virtual_time
async def test_a_connection_that_only_verifies_reports_the_loss_once_and_keeps_the_message(
    url, other, name, diagnostics
):
    topology = Topology().queue(name, dead_letter=True)
    await other.declare(topology)
    verifying = acemq.connect(url, topology=TopologyMode.VERIFY, on_diagnostic=diagnostics.append)
    async with verifying as mq, mq.consume(name, int, reject) as consumer:
        await other.delete(f"{name}.dlq")
        await mq.send(name, 1)
        await until(lambda: consumer.counters.move_failed == 3)
        (loss,) = losses(diagnostics)
        assert "topology= lets this connection create nothing" in loss
        assert not await mq.exists(f"{name}.dlq")
        await other.declare(topology)
        await until_async(lambda: has_messages(mq, f"{name}.dlq"))


async def test_the_health_shows_a_loss_for_an_hour(name):
    clock = MovableClock()
    async with acemq.connect(f"memory://{name}", clock=clock) as mq, acemq.connect(f"memory://{name}") as other:
        await mq.declare(Topology().queue(name))
        async with mq.consume(name, int, reject) as consumer:
            await other.delete(f"{name}.dlq")
            await mq.send(name, 1)
            await until(lambda: consumer.counters.rejected == 1)
            await clock.advance(timedelta(minutes=59))
            assert list(await problems(mq)) == ["lost queues"]
            await clock.advance(timedelta(minutes=2))
            assert await problems(mq) == {}


async def test_a_queue_with_a_consumer_of_its_own_is_not_declared_again(mq, other, name, diagnostics):
    await other.delete(name)
    with pytest.raises(acemq.UnroutableError):
        await mq.send(name, 1)
    assert losses(diagnostics) == []
