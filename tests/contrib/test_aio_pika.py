"""acemq on the connection of an aio-pika program, beside a program that uses acemq alone."""

import asyncio
import gc
import time
from collections.abc import AsyncIterator
from datetime import timedelta

import aio_pika
import pytest
from aio_pika.abc import AbstractIncomingMessage, AbstractRobustConnection

import acemq
from acemq import Ack, ConfigurationError, Message, PublishFailedError, PublishRefusedError, RetryPolicy, Topology
from acemq.contrib.aio_pika import connect
from tests.conftest import StartRabbitMQ
from tests.services import RabbitMQ
from tests.support.waiting import LIMIT, LIMIT_SECONDS, until, until_async

RETRY = RetryPolicy.exponential(5, first=timedelta(milliseconds=50))


@pytest.fixture(autouse=True)
async def no_task_left_behind() -> AsyncIterator[None]:
    yield
    left = asyncio.all_tasks() - {asyncio.current_task()}
    if left:
        _, left = await asyncio.wait(left, timeout=LIMIT_SECONDS)
    assert not left
    gc.collect()  # so that a warning belongs to this test


async def program(url: str) -> AbstractRobustConnection:
    return await aio_pika.connect_robust(url, reconnect_interval=0.1)


@pytest.mark.full
async def test_two_programs_share_a_queue_with_retries_and_dead_letters(
    rabbitmq: RabbitMQ, caplog: pytest.LogCaptureFixture
) -> None:
    own_arguments = {"x-dead-letter-exchange": "shop.rejected", "x-max-length": 1000}
    owner = await program(rabbitmq.url)
    channel = await owner.channel()
    await channel.declare_queue("pika-orders", durable=True, arguments=own_arguments)
    answers = await channel.declare_queue("pika-answers", durable=True)
    answered: list[tuple[bytes, object]] = []

    async def answer(incoming: AbstractIncomingMessage) -> None:
        async with incoming.process():
            answered.append((incoming.body, incoming.headers.get("x-acemq-attempt")))

    await answers.consume(answer)
    attempts: dict[str, list[str]] = {}

    def handler(name: str):
        async def handle(message: Message[str]) -> Ack | None:
            tries = attempts.setdefault(message.payload, [])
            tries.append(name)
            if message.payload.startswith("retried") and len(tries) < 3:
                return Ack.retry()
            if message.payload.startswith("rejected"):
                return Ack.reject("sold out")
            return None

        return handle

    async with connect(owner) as bridge, acemq.connect(rabbitmq.url) as other:
        async with (
            bridge.consume("pika-orders", str, handler("bridge"), retry=RETRY),
            other.consume("pika-orders", str, handler("other"), retry=RETRY),
        ):
            for round in range(3):
                for kind in ("plain", "retried", "rejected"):
                    body = f'"{kind} {round}"'.encode()
                    message = aio_pika.Message(body, content_type="application/json", delivery_mode=2)
                    await channel.default_exchange.publish(message, "pika-orders")
                    await bridge.send("pika-orders", f"{kind} bridge {round}")
                    await other.send("pika-orders", f"{kind} other {round}")
                await bridge.send("pika-answers", round)
                await until(lambda: len(attempts) == 9 * (round + 1) and len(answered) == round + 1)  # noqa: B023
                await until(lambda: all(len(n) >= 3 for key, n in attempts.items() if key.startswith("retried")))
                await asyncio.to_thread(rabbitmq.close_all_connections)
                await until_async(lambda: _is_up(bridge))
                await until_async(lambda: _is_up(other))
                await owner.connected.wait()
                await channel.ready()
        rejected = {each.payload async for each in _pulled(bridge, "pika-orders.dlq")}
    assert rejected == {name for name in attempts if name.startswith("rejected")}
    assert {name for names in attempts.values() for name in names} == {"bridge", "other"}
    assert [body for body, _ in answered] == [b"0", b"1", b"2"]
    assert "PRECONDITION_FAILED" not in caplog.text
    (found,) = [each for each in rabbitmq.list_queues("name", "arguments") if each["name"] == "pika-orders"]
    assert {name: value for name, value in _plain(found["arguments"]).items() if name in own_arguments} == own_arguments
    await owner.close()


async def _is_up(mq: acemq.AceMQ) -> bool:
    return (await mq.health()).status == "up"


async def _pulled(mq: acemq.AceMQ, queue: str):
    for each in await mq.pull_many(queue, str, most=100):
        await each.accept()
        yield each


def _plain(arguments):
    return arguments if isinstance(arguments, dict) else {name: value for name, _, value in arguments}


@pytest.mark.full
async def test_publishes_end_in_time_while_the_broker_is_away(start_rabbitmq: StartRabbitMQ) -> None:
    broker = start_rabbitmq()
    owner = await program(broker.url)
    channel = await owner.channel()
    queue = await channel.declare_queue("orders", durable=True)
    got: list[bytes] = []

    async def receive(incoming: AbstractIncomingMessage) -> None:
        async with incoming.process():
            got.append(incoming.body)

    async with connect(owner, publish_timeout=timedelta(seconds=2)) as bridge:
        await bridge.send("orders", 1, timeout=LIMIT)
        await asyncio.to_thread(broker.stop)
        began = time.monotonic()
        results = await asyncio.gather(*(bridge.send("orders", 2) for _ in range(50)), return_exceptions=True)
        assert time.monotonic() - began < LIMIT_SECONDS, "they wait together, not one after another"
        assert {type(each) for each in results} <= {PublishRefusedError, PublishFailedError}
        await asyncio.to_thread(broker.start)
        await until_async(lambda: _is_up(bridge))
        await bridge.send("orders", 3, timeout=LIMIT)
        await channel.ready()  # aio-pika closes its connection if a consumer begins while it restores the channel
        await queue.consume(receive)
        await until(lambda: b"3" in got)
    await (await owner.channel()).default_exchange.publish(aio_pika.Message(b"4"), "orders")
    await until(lambda: got[-1] == b"4")
    assert not owner.is_closed
    await owner.close()


async def test_it_creates_what_is_missing_and_takes_what_exists_as_it_is(rabbitmq: RabbitMQ) -> None:
    owner = await program(rabbitmq.url)
    await (await owner.channel()).declare_queue("pika-prices", arguments={"x-max-length": 5}, durable=True)
    async with connect(owner) as bridge:
        await bridge.declare(Topology().queue("pika-prices", dead_letter=True).queue("pika-new"))
        await bridge.send("pika-prices", 1)
        assert [each.payload for each in await bridge.pull_many("pika-prices", int)] == [1]
        assert await bridge.exists("pika-new")
    await owner.close()


async def test_options_of_the_connection_are_refused(rabbitmq: RabbitMQ) -> None:
    owner = await program(rabbitmq.url)
    with pytest.raises(ConfigurationError, match="tls= belongs to the connection of aio-pika"):
        connect(owner, tls=acemq.Tls())
    with pytest.raises(ConfigurationError, match="takes a connection of aio-pika, not str"):
        connect(rabbitmq.url)
    await owner.close()
