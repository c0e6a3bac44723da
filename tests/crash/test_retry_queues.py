"""Brokers die while messages come due in retry queues and delay queues: every message arrives."""

import asyncio
import time
from collections import defaultdict
from contextlib import AsyncExitStack
from datetime import timedelta

import pytest

import acemq
from acemq import AceMQ, Message, RetryPolicy, Topology
from tests.conftest import StartRabbitMQ
from tests.crash.rabbit_nodes import cluster as cluster
from tests.services import RIPE, RabbitMQ
from tests.support.waiting import QUICK, until

pytestmark = [pytest.mark.full, pytest.mark.timeout(400)]

MESSAGES = 5_000
WAIT = timedelta(seconds=20)
POLICY = RetryPolicy.fixed(3, WAIT).wait_in_broker_from(WAIT)


class Consumers:
    """Their first attempt at each message fails; a second one notes it as handled."""

    def __init__(self, mq: AceMQ, *queues: str) -> None:
        self._mq, self._queues = mq, queues
        self.attempts: dict[tuple[str, int], set[int]] = defaultdict(set)
        self.handled = 0

    async def handle(self, message: Message[int]) -> None:
        attempts = self.attempts[message.queue, message.payload]
        if message.attempt == 2 and 2 not in attempts:
            self.handled += 1
        attempts.add(message.attempt)
        if message.attempt == 1:
            raise ValueError("the first attempt fails")

    async def put_all_into_retry_queues(self, stack: AsyncExitStack) -> None:
        began = time.monotonic()
        consumers = [
            await stack.enter_async_context(self._mq.consume(queue, int, self.handle, retry=POLICY, concurrency=100))
            for queue in self._queues
        ]
        for queue in self._queues:
            await self._mq.send_many(queue, range(MESSAGES))
        await until(lambda: all(consumer.counters.retried == MESSAGES for consumer in consumers), within=60)
        await until(lambda: time.monotonic() > began + RIPE)

    async def more_are_handled(self) -> None:
        wanted = min(self.handled + 500, len(self._queues) * MESSAGES)
        await until(lambda: self.handled >= wanted, within=90)

    async def all_are_handled(self) -> None:
        await until(lambda: self.handled == len(self._queues) * MESSAGES, within=90)
        assert all(attempts == {1, 2} for attempts in self.attempts.values())


async def test_a_broker_killed_five_times_while_retries_come_due_loses_none(start_rabbitmq: StartRabbitMQ) -> None:
    server = start_rabbitmq()
    async with acemq.connect(server.url, reconnect=QUICK) as mq, AsyncExitStack() as stack:
        await mq.declare(Topology().queue("quorum", retry=POLICY).queue("classic", type="classic", retry=POLICY))
        consumers = Consumers(mq, "quorum", "classic")
        await consumers.put_all_into_retry_queues(stack)
        for _ in range(5):
            await asyncio.to_thread(server.restart)
            await consumers.more_are_handled()
        await consumers.all_are_handled()


async def test_a_broker_killed_while_scheduled_messages_come_due_loses_none(start_rabbitmq: StartRabbitMQ) -> None:
    server = start_rabbitmq()
    handled: set[int] = set()
    async with acemq.connect(server.url, reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("in"))
        async with mq.scheduler(), mq.consume("in", int, lambda message: handled.add(message.payload)):
            ripe_at = time.monotonic() + RIPE
            async with asyncio.TaskGroup() as senders:
                for number in range(1_000):
                    senders.create_task(mq.send("in", number, delay=timedelta(seconds=10 + number % 10)))
            await until(lambda: time.monotonic() > ripe_at)
            for _ in range(2):
                await asyncio.to_thread(server.restart)
            await until(lambda: len(handled) == 1_000, within=90)


async def test_a_node_of_three_killed_while_retries_come_due_loses_none(cluster: list[RabbitMQ]) -> None:
    first, *others = cluster
    assert first.ctl("cluster_status").count("test_") > 3
    async with acemq.connect(first.url, reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("orders", retry=POLICY))
    async with acemq.connect(others[0].url, reconnect=QUICK) as mq, AsyncExitStack() as stack:
        consumers = Consumers(mq, "orders")
        await consumers.put_all_into_retry_queues(stack)
        await consumers.more_are_handled()
        # It led both queues, as the node that they were declared on. RabbitMQ 3.10 may send what is due to it alone,
        # until it is back.
        await asyncio.to_thread(first.restart)
        await consumers.all_are_handled()
