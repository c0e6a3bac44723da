"""Killed consumers, lost answers, failed deletes and duplicates: a message can arrive twice, and always arrives."""

import asyncio
import random
import sys
from collections import Counter
from contextlib import suppress

import pytest

import acemq
from acemq import RetryPolicy, Topology
from acemq.transports.aws.directory import name_at_aws
from tests.support.waiting import until
from tests.transports.aws.client import QUICK, SECOND
from tests.transports.aws.stub import Unruly, lose_answer, refuse

HANGS_AT_SIX = """
import asyncio, sys, acemq

async def handle(message):
    print(message.payload, flush=True)
    if message.payload == 6:
        await asyncio.Event().wait()

async def main():
    async with acemq.connect(sys.argv[1]) as mq, mq.consume("q", int, handle, concurrency=1):
        await asyncio.Event().wait()

asyncio.run(main())
"""


@pytest.mark.full
@pytest.mark.ci
@pytest.mark.parametrize("ordered", [False, pytest.param(True, marks=pytest.mark.full)], ids=["standard", "fifo"])
async def test_kill_9_of_a_consumer_repeats_its_running_message_and_loses_none(stub, ordered):
    async def handle(message):
        later.append((message.payload, message.attempt))

    later = []
    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("q", ordered=ordered, lease=600 * SECOND))
        await mq.send_many("q", range(1, 9))
        queue = stub.sqs.queues["q.fifo" if ordered else "q"]
        child = await asyncio.create_subprocess_exec(sys.executable, "-c", HANGS_AT_SIX, stub.url, stdout=-1)
        try:
            assert [int(await child.stdout.readline()) for _ in range(6)] == [1, 2, 3, 4, 5, 6]
            await until(lambda: len(queue.messages) == 3)
        finally:
            child.kill()
            await child.communicate()
        await until(lambda: not stub.open_calls["ReceiveMessage"])
        stub.sqs.skipped_seconds += 601
        async with mq.consume("q", int, handle, concurrency=1):
            await until(lambda: not queue.messages)
    assert later == [(6, 1), (7, 1), (8, 1)]


async def test_a_send_whose_answer_is_lost_arrives_twice_with_one_id(stub):
    async with acemq.connect(stub.url, reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("q"))
        stub.once("SendMessageBatch", lose_answer)
        receipt = await mq.send("q", 1)
        pulled = await mq.pull_many("q", int, most=2, wait=30 * SECOND)
        assert [each.id for each in pulled] == [receipt.message_id] * 2


async def test_a_message_whose_delete_fails_is_handled_again_after_its_lease(stub):
    attempts = []

    async def handle(message):
        attempts.append(message.attempt)

    async with acemq.connect(stub.url, reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("q", lease=600 * SECOND))
        stub.always["DeleteMessageBatch"] = refuse("InternalError", 500)
        await mq.send("q", 1)
        async with mq.consume("q", int, handle):
            await until(lambda: len(stub.calls_of("DeleteMessageBatch")) >= 3)
            await until(lambda: not stub.open_calls["DeleteMessageBatch"])
            stub.sqs.skipped_seconds += 601
            await until(lambda: len(attempts) == 2)
            del stub.always["DeleteMessageBatch"]
            stub.sqs.skipped_seconds += 601
            await until(lambda: not stub.sqs.queues["q"].messages)
    assert set(attempts) == {1}


@pytest.mark.full
@pytest.mark.parametrize("seed", range(2))
async def test_all_messages_end_handled_or_dead_lettered_whatever_aws_does(stub, seed):
    chance, handled = random.Random(seed), Counter()

    async def handle(message):
        if message.payload % 10 == 0:
            raise ValueError("always")
        handled[message.payload] += 1

    async def send(number):
        while True:
            with suppress(acemq.PublishFailedError):
                return await mq.send("q", number)

    async with acemq.connect(stub.url, reconnect=QUICK) as mq:
        await mq.declare(Topology().queue("q", dead_letter=True, lease=3 * SECOND))
        queue, dead = (stub.sqs.queues[name_at_aws("queue", name)] for name in ("q", "q.dlq"))
        Unruly(stub, seed, share=0.2)
        stub.sqs.stays = lambda: chance.random() < 0.1
        for operation in ("SendMessageBatch", "ReceiveMessage", "DeleteMessageBatch"):
            faults = (None, None, None, lose_answer, refuse("InternalError", 500))
            stub.once(operation, *(chance.choice(faults) for _ in range(20)))
        async with mq.consume("q", int, handle, retry=RetryPolicy.fixed(2, SECOND), max_deliveries=50):
            await asyncio.gather(*map(send, range(200)))
            await until(lambda: not queue.messages)
    assert set(handled) == {number for number in range(200) if number % 10}
    assert max(handled.values()) > 1
    assert set(map(int, dead.bodies)) == set(range(0, 200, 10))
