"""Queues whose node is down, as versions 3.10 and 4.2 report them. tests/crash/test_cluster.py has real nodes."""

import pytest
from pamqp import commands

import acemq
from acemq import Topology
from acemq.core.transport import SubscriptionPhase
from acemq.transports.rabbitmq import availability
from tests.engine.also_on_redis import url as url
from tests.support.waiting import until
from tests.transports.rabbitmq.fake_broker import FakeBroker

PASSIVE = "Queue.Declare, passive"
TEXTS = {
    "3.10": "home node 'rabbit@a' of durable queue 'orders' in vhost '/' is down or inaccessible",
    "4.2, stopped": "queue 'orders' in vhost '/' process is stopped by supervisor",
    "4.2, a minute after a crash": "failed to perform operation on queue 'orders' in vhost '/' due to timeout",
}
ORDERS = Topology().queue("orders", type="classic")


@pytest.fixture
async def broker():
    async with FakeBroker() as broker:
        yield broker


def not_found(text):
    return commands.Channel.Close(404, f"NOT_FOUND - {text}", 50, 10)


@pytest.mark.parametrize("version", TEXTS)
async def test_an_unavailable_queue_exists_and_is_neither_declared_nor_deleted(broker, version):
    broker.answers[PASSIVE] = not_found(TEXTS[version])
    async with acemq.connect(broker.url) as mq:
        assert await mq.exists("orders")
        assert str((await mq.declare(ORDERS)).findings[0]).endswith("(not compared: its node is down)")
        for call in (mq.depth, mq.delete):
            with pytest.raises(acemq.ConnectionFailedError, match="'orders' exists, but its node seems to be down"):
                await call("orders")
    assert broker.asked["Queue.Declare"] == broker.asked["Queue.Delete"] == 0


async def test_a_queue_with_such_words_in_its_name_can_be_missing(broker):
    name = "is down or inaccessible"
    broker.answers[PASSIVE] = not_found(f"no queue '{name}' in vhost '/'")
    async with acemq.connect(broker.url) as mq:
        assert not await mq.exists(name)


@pytest.mark.full
async def test_a_queue_that_gives_no_answer_is_asked_once_and_its_channel_is_left_open(broker):
    broker.replies[PASSIVE] = b""
    async with acemq.connect(broker.url) as mq:
        await mq.declare(ORDERS)
        assert await mq.exists("orders")
        assert broker.asked[PASSIVE] == 1
        assert broker.asked["Channel.Open"] - broker.asked["Channel.Close"] == 2, "this one, and that of publishes"
    await until(lambda: not availability._waiting)


async def test_a_binding_that_the_broker_refuses_meanwhile_is_declared_later(broker, monkeypatch):
    monkeypatch.setattr("acemq.transports.rabbitmq.topology._BIND_AGAIN_SECONDS", 0.01)
    down = not_found(TEXTS["3.10"])
    broker.answers |= {PASSIVE: down, "Queue.Bind": down}
    broker.answers |= dict.fromkeys(("Exchange.Declare", "Exchange.Declare, passive"), commands.Exchange.DeclareOk())
    async with acemq.connect(broker.url) as mq:
        await mq.declare(ORDERS.exchange("shop").bind("orders", "shop"))
        await until(lambda: broker.asked["Queue.Bind"] > 2)
        broker.answers["Queue.Bind"], refused = commands.Queue.BindOk(), broker.asked["Queue.Bind"]
        await until(lambda: broker.asked["Queue.Bind"] > refused)


@pytest.mark.full
async def test_the_consumer_of_an_unavailable_queue_starts_and_subscribes_later(broker):
    subscribed = broker.answers["Basic.Consume"]
    broker.answers[PASSIVE] = broker.answers["Basic.Consume"] = not_found(TEXTS["3.10"])
    async with acemq.connect(broker.url) as mq, mq.consume("orders", str, lambda message: None, declare=False) as one:
        assert one.subscription.is_queue_unavailable
        assert (await mq.health()).status == "degraded"
        broker.answers["Basic.Consume"] = subscribed
        await until(lambda: one.subscription.phase is SubscriptionPhase.ACTIVE)
        assert not one.subscription.is_queue_unavailable
        broker.answers["Basic.Cancel"] = commands.Basic.CancelOk("consumer")


@pytest.mark.full
async def test_a_partition_uses_quorum_queues_for_dead_letters(url, name):
    async with acemq.connect(url) as first, acemq.connect(url) as mq:
        await first.declare(Topology().queue(f"{name}.0.dlq").queue(f"{name}.0.parked"))
        ledger = await mq.ordered(name, str).partitions(1).keyed_by(str).declare()
        async with ledger.consume(lambda message: acemq.Ack.reject("never")):
            await ledger.send("rejected")
            dead = await mq.pull(f"{name}.0.dlq", str, wait=30)
            assert await dead.accept()


@pytest.mark.parametrize("dead_letter", [False, True])
async def test_quorum_queues_for_dead_letters_are_used_as_they_are(url, name, dead_letter):
    topology = Topology().queue(name, dead_letter=dead_letter).queue(f"{name}.dlq").queue(f"{name}.parked")
    async with acemq.connect(url) as first, acemq.connect(url) as mq:
        await first.declare(topology)
        async with mq.consume(name, str, lambda message: acemq.Ack.reject("never")):
            await mq.send(name, "rejected")
            dead = await mq.pull(f"{name}.dlq", str, wait=30)
            assert await dead.accept()
