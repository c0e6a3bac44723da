"""What was accepted stays accepted when its channel or connection closes, on quorum queues too."""

import asyncio

import pytest

import acemq
from acemq import Message, Topology
from tests.services import RabbitMQ
from tests.support.proxy import Proxy
from tests.support.waiting import until

LAST = -1
MANY = 100


async def left(url: str, queue: str) -> list[int]:
    """What is in the queue again: all that stands before a message that is sent now."""
    async with acemq.connect(url) as mq:
        await mq.send(queue, LAST)
        found: list[int] = []
        while LAST not in found:
            found += [message.payload for message in await mq.pull_many(queue, int, most=2 * MANY)]
        await mq.delete(queue)
    return found[:-1]


@pytest.mark.parametrize("unsettled", [[], [50, 51]])
async def test_pulled_messages_that_were_accepted_do_not_come_again(
    rabbit_url: str, name: str, unsettled: list[int]
) -> None:
    async with acemq.connect(rabbit_url) as mq:
        await mq.declare(Topology().queue(name))
        await mq.send_many(name, list(range(MANY)))
    async with acemq.connect(rabbit_url) as mq:
        for message in await mq.pull_many(name, int, most=MANY):
            assert message.payload in unsettled or await message.accept()
    assert await left(rabbit_url, name) == unsettled


@pytest.mark.full
@pytest.mark.parametrize("closes", ["consumer", "connection"])
async def test_messages_that_were_handled_while_their_consumer_stopped_do_not_come_again(
    rabbit_url: str, name: str, closes: str
) -> None:
    for turn in range(4):  # the broker forgets some in about every second turn
        queue, started, answer = f"{name}-{turn}", set[int](), asyncio.Event()

        async def handle(message: Message[int], started: set[int] = started, answer: asyncio.Event = answer) -> None:
            started.add(message.payload)
            if message.payload == 0:
                raise ValueError("tried again later")  # held, so that the others are acknowledged one by one
            await answer.wait()

        async with acemq.connect(rabbit_url) as mq:
            await mq.declare(Topology().queue(queue))
            await mq.send_many(queue, list(range(MANY)))
            consumer = await mq.consume(queue, int, handle, concurrency=MANY, prefetch=MANY)
            await until(lambda started=started: len(started) == MANY)
            stopping = asyncio.create_task(consumer.close() if closes == "consumer" else mq.close())
            await asyncio.sleep(0)
            answer.set()
            await stopping
            if closes == "consumer":
                assert await left(rabbit_url, queue) == [0]
        if closes == "connection":
            assert await left(rabbit_url, queue) == [0]


async def test_a_stop_right_after_a_resume_lets_a_running_handler_settle(
    rabbitmq: RabbitMQ, rabbit_url: str, name: str, proxy: Proxy
) -> None:
    started, answer = asyncio.Event(), asyncio.Event()

    async def handle(message: Message[int]) -> None:
        started.set()
        await answer.wait()

    async with acemq.connect(rabbitmq.url_through(proxy.port)) as mq:
        await mq.declare(Topology().queue(name))
        consumer = await mq.consume(name, int, handle)
        await mq.send(name, 1)
        await started.wait()
        consumer.pause()
        await mq.depth(name)  # the broker has read the pause
        proxy.swallow("to_client")
        asked = proxy.passed["to_server"]
        consumer.resume()
        await until(lambda: proxy.passed["to_server"] > asked)  # asks for deliveries again
        stopping = asyncio.create_task(consumer.close())
        await asyncio.sleep(0)
        proxy.release()
        await mq.depth(name)
        answer.set()
        await stopping
        assert consumer.counters.stale == 0
    assert await left(rabbit_url, name) == []
