"""Subscriptions to an exchange: who gets a message, and what stays on the broker."""

from collections.abc import AsyncIterator
from datetime import timedelta

import pytest

import acemq
from acemq import (
    AceMQ,
    ConfigurationError,
    ConsumerState,
    Diagnostic,
    DriftError,
    Message,
    RetryPolicy,
    Topology,
    TopologyMode,
)
from tests.engine.also_on_redis import url as url
from tests.support.proxy import Proxy
from tests.support.waiting import QUICK, until, until_async


@pytest.fixture
async def prices(mq: AceMQ, name: str) -> AsyncIterator[str]:
    """An exchange that does not exist yet, removed with the queues of its groups."""
    yield name
    for queue in (f"{name}.{group}{suffix}" for group in ("a", "b", "acemq") for suffix in ("", ".dlq", ".parked")):
        await mq.delete(queue)
    await mq.delete(name, "exchange")


class Recorder:
    """A handler that notes the payloads."""

    def __init__(self) -> None:
        self.got: list[str] = []

    async def __call__(self, message: Message[str]) -> None:
        self.got.append(message.payload)


async def test_each_group_gets_a_message_once_and_each_instance_its_own_copy(mq: AceMQ, url: str, prices: str) -> None:
    a, b, first, second = (Recorder() for _ in range(4))
    async with (
        acemq.connect(url) as other,
        mq.subscribe(prices, "price.#", str, a, group="a"),
        other.subscribe(prices, "price.#", str, a, group="a"),
        other.subscribe(prices, "price.#", str, b, group="b"),
        mq.subscribe(prices, "price.#", str, first, group=None),
        other.subscribe(prices, "price.#", str, second, group=None),
    ):
        sent = [str(number) for number in range(20)]
        await mq.publish_many(prices, "price.changed", sent)
        await until(lambda: all(len(each.got) == 20 for each in (a, b, first, second)))
        assert sorted(a.got, key=int) == sent
        assert [sorted(each.got, key=int) for each in (b, first, second)] == [sent] * 3


async def test_a_group_gets_what_was_published_while_none_of_it_ran(mq: AceMQ, prices: str) -> None:
    recorder = Recorder()
    async with mq.subscribe(prices, "price.#", str, recorder, group="a"):
        pass
    await mq.publish(prices, "price.changed", "1")
    async with mq.subscribe(prices, "price.#", str, recorder, group="a") as consumer:
        assert consumer.queue == f"{prices}.a"
        await until(lambda: recorder.got == ["1"])


async def test_only_messages_that_fit_the_pattern_arrive(mq: AceMQ, prices: str) -> None:
    recorder = Recorder()
    async with mq.subscribe(prices, "price.*", str, recorder, group="a"):
        await mq.publish(prices, "stock.changed", "no", mandatory=False)
        await mq.publish(prices, "price.changed", "yes")
        await until(lambda: recorder.got == ["yes"])


async def test_the_private_queue_ends_with_its_consumer(mq: AceMQ, prices: str) -> None:
    async with mq.subscribe(prices, "#", str, Recorder(), group=None) as consumer:
        queue = consumer.queue
        assert queue.startswith(f"{prices}.acemq.")
        assert await mq.exists(queue)

    async def is_gone() -> bool:
        return not await mq.exists(queue)

    await until_async(is_gone)
    assert await mq.exists(f"{prices}.acemq.dlq")
    assert queue not in str(mq.declared())


async def test_a_private_queue_has_neither_retry_nor_dead_letter_queues_of_its_own(mq: AceMQ, prices: str) -> None:
    attempts: list[int] = []

    def fail(message: Message[str]) -> None:
        attempts.append(message.attempt)
        raise ValueError("no such price")

    retry = RetryPolicy.exponential(2, first=timedelta(milliseconds=1)).wait_in_broker_from(timedelta(milliseconds=1))
    retry = retry.with_rungs(timedelta(seconds=40))
    async with mq.subscribe(prices, "#", str, fail, group=None, retry=retry) as consumer:
        await mq.publish(prices, "price.changed", "1")
        dead = await mq.pull(f"{prices}.acemq.dlq", str, wait=timedelta(seconds=10))
        assert dead is not None
        assert attempts == [1, 2]
        assert dead.failure is not None
        assert dead.failure.queue == consumer.queue
        await dead.accept()
        assert not await mq.exists(f"{consumer.queue}.retry.40s.quorum")
        assert not await mq.exists(f"{consumer.queue}.dlq")


async def test_a_pause_keeps_what_arrives_meanwhile(mq: AceMQ, prices: str) -> None:
    recorder = Recorder()
    async with mq.subscribe(prices, "#", str, recorder, group=None) as consumer:
        consumer.pause()
        await mq.publish(prices, "price.changed", "1")
        consumer.resume()
        await until(lambda: recorder.got == ["1"])


async def test_a_second_subscription_of_a_group_in_one_connection_is_refused(mq: AceMQ, prices: str) -> None:
    async with mq.subscribe(prices, "price.#", str, Recorder(), group="a"):
        with pytest.raises(ConfigurationError, match=r"subscription of group 'a' to exchange .* use a bus"):
            await mq.subscribe(prices, "stock.#", str, Recorder(), group="a")
    async with mq.subscribe(prices, "price.#", str, Recorder(), group="a"):
        pass  # the first one has ended


async def test_a_subscription_that_cannot_start_can_be_tried_again(url: str, mq: AceMQ, prices: str) -> None:
    async with acemq.connect(url, topology=TopologyMode.VERIFY) as careful:
        with pytest.raises(acemq.TopologyError) as missing:
            await careful.subscribe(prices, "price.#", str, Recorder(), group="a")
        for each in (f"exchange '{prices}'", f"queue '{prices}.a'", f"queue '{prices}.a.dlq'"):
            assert f"{each} is missing" in missing.value.problems
        async with mq.subscribe(prices, "price.#", str, Recorder(), group="a"):
            pass
        async with careful.subscribe(prices, "price.#", str, Recorder(), group="a") as consumer:
            assert consumer.queue == f"{prices}.a"


async def test_a_private_queue_is_created_where_an_operator_declares_the_rest(url: str, mq: AceMQ, prices: str) -> None:
    await mq.declare(Topology().exchange(prices, "topic").queue(f"{prices}.acemq", dead_letter=True))
    recorder = Recorder()
    async with (
        acemq.connect(url, topology=TopologyMode.VERIFY) as careful,
        careful.subscribe(prices, "#", str, recorder, group=None),
    ):
        await mq.publish(prices, "price.changed", "1")
        await until(lambda: recorder.got == ["1"])


async def test_an_exchange_and_a_queue_that_exist_are_used_as_they_are(mq: AceMQ, prices: str) -> None:
    await mq.declare(Topology().exchange(prices, "fanout").queue(f"{prices}.a", ttl=timedelta(hours=1)))
    recorder = Recorder()
    async with mq.subscribe(prices, "price.changed", str, recorder, group="a"):
        await mq.publish(prices, "price.changed", "1")
        await until(lambda: recorder.got == ["1"])


async def test_a_pattern_needs_an_exchange_that_knows_patterns(mq: AceMQ, prices: str) -> None:
    await mq.declare(Topology().exchange(prices, "direct"))
    for group in ("a", None):
        with pytest.raises(DriftError, match="'topic' is wanted"):
            await mq.subscribe(prices, "price.#", str, Recorder(), group=group)


@pytest.mark.parametrize("group", ["a", None])
async def test_bad_arguments_are_refused_before_any_connection(group: str | None) -> None:
    mq = AceMQ("memory://")
    with pytest.raises(ConfigurationError, match="exchange ''"):
        mq.subscribe("", "#", str, Recorder(), group=group)
    with pytest.raises(ConfigurationError, match="concurrency=0"):
        mq.subscribe("prices", "#", str, Recorder(), group=group, concurrency=0)
    with pytest.raises(acemq.HandlerTypeError):
        mq.subscribe("prices", "#", int, Recorder(), group=group)


@pytest.mark.full
async def test_an_instance_that_missed_messages_is_told_and_reloads(
    rabbit_url: str, proxied: str, proxy: Proxy, name: str
) -> None:
    table = {"tea": 1, "coffee": 1}
    cache: dict[str, int] = {}

    def reload_if_missed(diagnostic: Diagnostic) -> None:
        if diagnostic.name == "acemq.connection.recovered" and diagnostic.queue == own.queue:
            cache.update(table)

    async def change(prices: AceMQ, sku: str, cents: int) -> None:
        table[sku] = cents
        await prices.publish(name, "price.changed", (sku, cents), mandatory=False)

    def is_right() -> bool:
        return cache == table

    async with (
        acemq.connect(rabbit_url) as publisher,
        acemq.connect(proxied, on_diagnostic=reload_if_missed, reconnect=QUICK) as mq,
        mq.subscribe(name, "#", tuple[str, int], lambda message: cache.update([message.payload]), group=None) as own,
    ):
        cache.update(table)
        await change(publisher, "tea", 2)
        await until(is_right)
        proxy.refuse()
        proxy.cut()
        await until(lambda: own.state is ConsumerState.RECOVERING)

        async def is_queue_gone() -> bool:
            return not await publisher.exists(own.queue)

        await until_async(is_queue_gone)
        for cents in range(10):
            await change(publisher, "coffee", 100 + cents)
        proxy.refuse(False)
        await until(lambda: own.state is ConsumerState.RUNNING)
        await until(is_right)
        await change(publisher, "tea", 3)
        await until(is_right)
    async with acemq.connect(rabbit_url) as mq:
        for queue in (f"{name}.acemq.dlq", f"{name}.acemq.parked"):
            assert await mq.delete(queue)
        await mq.delete(name, "exchange")


@pytest.mark.full
async def test_an_instance_comes_back_when_the_broker_has_noticed_that_its_old_connection_is_dead(
    rabbit_url: str, proxied: str, proxy: Proxy, name: str, diagnostics: list[Diagnostic]
) -> None:
    recorder = Recorder()
    async with (
        acemq.connect(rabbit_url) as other,
        acemq.connect(proxied, on_diagnostic=diagnostics.append, reconnect=QUICK) as mq,
        mq.subscribe(name, "#", str, recorder, group=None) as own,
    ):
        proxy.refuse()
        proxy.cut()

        async def is_queue_gone() -> bool:
            return not await other.exists(own.queue)

        await until_async(is_queue_gone)
        # To the broker, the queue belongs to another connection, as that of a host which lost its network does.
        await other.declare(Topology().queue(own.queue, exclusive=True))
        proxy.refuse(False)
        await until(lambda: own.subscription is not None and "exclusive" in (own.subscription.error or ""))
        await other.delete(own.queue)
        await until(lambda: own.state is ConsumerState.RUNNING)
        assert own.queue in [each.queue for each in diagnostics if each.name == "acemq.connection.recovered"]
        await other.publish(name, "price.changed", "1")
        await until(lambda: recorder.got == ["1"])
        for queue in (f"{name}.acemq.dlq", f"{name}.acemq.parked"):
            await other.delete(queue)
        await other.delete(name, "exchange")
