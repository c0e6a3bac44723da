"""A redrive policy moves no message only because acemq has returned it."""

import asyncio
from datetime import timedelta

import pytest

import acemq
from acemq import Ack, Topology
from acemq.core import headers as h
from acemq.core.transport import Verb
from tests.support.tiers import full_after
from tests.support.waiting import until
from tests.transports.aws.client import SECOND, numbered
from tests.transports.aws.stub import refuse


def redrive(limit):
    return {"aws": {"RedrivePolicy": {"deadLetterTargetArn": "arn", "maxReceiveCount": limit}}}


@pytest.mark.parametrize("ordered", full_after(1, [False, True]), ids=["standard", "fifo"])
async def test_an_orderly_stop_moves_nothing_and_the_start_warns_once(stub, caplog, ordered):
    handled, may_end = [], asyncio.Event()

    async def handle(message):
        handled.append(message.payload)
        await may_end.wait()

    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("q", ordered=ordered, native=redrive(1)))
        queue = stub.sqs.queues["q.fifo" if ordered else "q"]
        await mq.send_many("q", range(8))
        async with mq.consume("q", int, handle, concurrency=1):
            await until(lambda: handled)
            asyncio.get_running_loop().call_soon(may_end.set)
        async with mq.consume("q", int, handle, concurrency=1):
            await until(lambda: not queue.messages)
    assert (sorted(handled), queue.redriven) == ([*range(8)], [])
    assert caplog.text.count("maxReceiveCount=1. It does not limit the attempts of retry=") == 1


async def test_a_message_is_replaced_only_at_its_last_receive(stub, client):
    await client.queue("r", native=redrive(2))
    await client.send(b"1", to="r", message_id="m")
    seen = []
    for _ in range(3):
        (delivery,) = await client.take(1, "r")
        seen.append((delivery.message_id, delivery.deliveries, delivery.headers.get(h.EARLIER_DELIVERIES)))
        assert await client.settle([delivery], Verb.REQUEUE) == ["done"]
    assert seen == [("m", 1, None), ("m", 2, None), ("m", 1, 2)]
    assert stub.sqs.queues["r"].bodies == ["1"]


async def test_what_an_open_poll_gets_after_the_stop_is_not_moved(stub, client):
    stub.sqs.longest_poll = 20
    await client.queue("r", native=redrive(1))
    _, subscription = await client.subscribe("r")
    await until(lambda: stub.open_calls["ReceiveMessage"])
    await subscription.close()
    await client.send(*numbered(3), to="r")
    await until(lambda: stub.calls_of("DeleteMessageBatch"))
    assert sorted(each.body for each in await client.take(3, "r")) == numbered(3)


async def test_the_original_stays_if_its_copy_is_refused(stub, client, caplog):
    await client.queue("r", native=redrive(1))
    await client.send(b"1", to="r")
    stub.once("SendMessageBatch", refuse("AccessDenied", 403))
    await client.settle(await client.take(1, "r"), Verb.REQUEUE)
    assert stub.sqs.queues["r"].bodies == ["1"]
    assert "could not be replaced by a copy" in caplog.text


async def test_a_message_that_arrives_early_is_not_moved(stub):
    async def handle(message):
        raise AssertionError("too early")

    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("q", native=redrive(1)))
        await mq.send("q", 1, delay=timedelta(hours=1))
        stub.sqs.skipped_seconds += 901
        async with mq.consume("q", int, handle):
            await until(lambda: stub.calls_of("DeleteMessageBatch"))
    (copy,) = stub.sqs.queues["q"].messages.values()
    assert (copy.receives, round(copy.visible_at - copy.sent_at)) == (0, 900)


async def test_a_message_that_is_always_released_still_ends_at_max_deliveries(stub):
    async def handle(message):
        return Ack.release()

    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("q", native=redrive(1)))
        await mq.send("q", 1)
        async with mq.consume("q", int, handle, max_deliveries=4):
            dead = await mq.pull("q.dlq", int, wait=30 * SECOND)
    assert (dead.payload, stub.sqs.queues["q"].redriven) == (1, [])


@pytest.mark.parametrize("way", ["consume", "pull"])
async def test_a_group_keeps_its_order_while_its_messages_have_receives_left(stub, way):
    async def outlast(message):
        await asyncio.Event().wait()

    async with acemq.connect(stub.url) as mq:
        await mq.declare(Topology().queue("q", ordered=True, native=redrive(3)))
        await mq.send_many("q", range(5), ordering_key="a")
        for _ in range(2):
            if way == "pull":
                await (await mq.pull("q", int, wait=30 * SECOND)).release()
            else:
                consumer = await mq.consume("q", int, outlast, concurrency=1, prefetch=2)
                await until(lambda: consumer.in_flight)  # noqa: B023
                await consumer.close(0)
    assert stub.sqs.queues["q.fifo"].bodies == list("01234")
