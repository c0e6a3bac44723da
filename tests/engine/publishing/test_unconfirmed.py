"""A queue that confirms nothing, as a quorum queue without its majority, holds up no other."""

import asyncio
from datetime import timedelta

import pytest

import acemq
from acemq import Message, RetryPolicy, Topology
from acemq.engine.connection import runtime_of
from acemq.transports.memory import MemoryBroker
from acemq.transports.memory.faults import delay
from tests.support.waiting import until


@pytest.mark.virtual_time
async def test_a_queue_that_confirms_nothing_holds_up_neither_publishes_nor_retries_to_others(name: str) -> None:
    broker = MemoryBroker.named(name)
    broker.faults.next(
        "publish", delay(timedelta(hours=1)), times=10**9, match=lambda message: message.routing_key == "stuck"
    )

    async def handle(message: Message[int]) -> None:
        raise ConnectionError("fails always")

    async with acemq.connect(f"memory://{name}") as mq:
        await mq.declare(Topology().queue("stuck").queue("well"))
        stuck = [asyncio.create_task(mq.send("stuck", n)) for n in range(1_200)]
        await until(lambda: runtime_of(mq).producer.permits.in_use >= 1_000)
        async with mq.consume("well", int, handle, retry=RetryPolicy.fixed(2, timedelta())) as consumer:
            await mq.send_many("well", range(50), timeout=timedelta(seconds=5))
            await until(lambda: consumer.counters.dead_lettered == 50, within=8)
        assert not any(each.done() for each in stuck)
        for each in stuck:
            each.cancel()
        await asyncio.wait(stuck)
        await mq.close(timedelta(seconds=0.1))
