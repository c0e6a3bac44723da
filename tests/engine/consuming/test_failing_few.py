"""Messages that fail and wait for their next attempt leave room for the others."""

import asyncio
from datetime import timedelta
from typing import Any

import pytest

import acemq
from acemq import AceMQ, Message, MovableClock, RetryPolicy, Topology
from acemq.core.clock import sleep
from acemq.engine.consuming.options import ConsumeOptions
from acemq.transports.memory import MemoryBroker, Profile
from tests.support.waiting import until

LONG = RetryPolicy.fixed(2, timedelta(seconds=25))
"""Spent in the consumer on RabbitMQ."""


async def handled_in_40_seconds(name: str, *, every: int) -> int:
    """Messages that went well of 40 a second, of which one in `every` fails at each attempt, with default options."""
    clock, handled = MovableClock(), 0
    broker = MemoryBroker.named(name, clock=clock, profile=Profile.RABBITMQ)

    async def handle(message: Message[int]) -> None:
        nonlocal handled
        if message.payload % every == 1:
            raise ConnectionError("this customer's system is down")
        await sleep(clock, 0.2)
        handled += 1

    async with acemq.connect(f"memory://{name}", clock=clock) as mq:
        await mq.declare(Topology().queue("orders"))
        consumer = await mq.consume("orders", int, handle)
        for second in range(40):
            await mq.send_many("orders", range(40 * second, 40 * (second + 1)))
            await clock.advance(timedelta(seconds=1))
        await consumer.close(timedelta())
    assert broker.clock is clock
    return handled


@pytest.mark.full
async def test_with_one_failing_message_in_twenty_the_others_keep_nine_tenths_of_their_throughput(name: str) -> None:
    without = await handled_in_40_seconds(f"{name}-well", every=5_000)
    assert without >= 1_550
    assert await handled_in_40_seconds(name, every=20) >= 0.9 * without


@pytest.mark.parametrize("priorities", [0, "lanes"])
async def test_retries_that_wait_keep_no_others_from_being_handled(mq: AceMQ, name: str, priorities: Any) -> None:
    await mq.declare(Topology().queue(name, priorities=priorities))
    handled = set[int]()

    async def handle(message: Message[int]) -> None:
        if message.payload % 2:
            raise ConnectionError("this customer's system is down")
        handled.add(message.payload)

    async with mq.consume(name, int, handle, retry=LONG):
        await mq.send_many(name, range(200))
        await until(lambda: len(handled) == 100)


@pytest.mark.parametrize("given", [{"retry": LONG}, {"retry": LONG, "prefetch": 10}])
async def test_while_all_fail_no_more_are_tried_and_health_says_so(name: str, given: ConsumeOptions) -> None:
    broker = MemoryBroker.named(name, profile=Profile.RABBITMQ)
    tried = set[int]()

    async def handle(message: Message[int]) -> None:
        tried.add(message.payload)
        raise ConnectionError("the database is down")

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue(name))
        await mq.send_many(name, range(500))
        async with mq.consume(name, int, handle, **given) as consumer:
            await until(lambda: consumer.is_prefetch_exhausted)
            await asyncio.sleep(0)
            assert len(tried) == given.get("prefetch", 60)
            health = await mq.health()
            assert health.status == "degraded"
            assert "messages to be retried" in health.parts[1].detail
    assert not broker.stalled
