"""The transport against moto, with boto3 as the other sender."""

import asyncio
from itertools import product

import pytest

import acemq
from acemq import Topology
from acemq.core.topology import matches
from acemq.testing.conformance.workbench import outgoing
from tests.transports.aws.client import client_of


@pytest.mark.full
async def test_messages_are_sent_published_and_consumed(moto_url):
    got = asyncio.Queue()
    async with acemq.connect(moto_url) as mq:
        await mq.declare(
            Topology().exchange("events", "topic").queue("shipping.orders").bind("shipping.orders", "events", "order.*")
        )
        await mq.send("shipping.orders", {"n": 1})
        await mq.publish("events", "order.placed", {"n": 2})
        async with mq.consume("shipping.orders", dict, lambda message: got.put_nowait(message.payload["n"])):
            async with asyncio.timeout(60):
                while got.qsize() < 2:
                    await asyncio.sleep(0.01)
    assert {got.get_nowait(), got.get_nowait()} == {1, 2}


@pytest.mark.full
async def test_messages_of_other_senders_and_wrapped_notifications_are_read(moto, moto_url, name):
    sqs, sns = moto.client("sqs"), moto.client("sns")
    attributes = {
        "text": {"DataType": "String", "StringValue": "ä"},
        "count": {"DataType": "Number", "StringValue": "7"},
        "raw": {"DataType": "Binary", "BinaryValue": b"\0\xff"},
    }
    url = sqs.create_queue(QueueName=f"{name[-8:]}-q")["QueueUrl"]
    topic = sns.create_topic(Name=f"{name[-8:]}-x")["TopicArn"]
    queue_arn = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue_arn)  # without raw delivery
    ids = [
        sqs.send_message(QueueUrl=url, MessageBody="sent", MessageAttributes=attributes)["MessageId"],
        sns.publish(TopicArn=topic, Message="published", MessageAttributes=attributes)["MessageId"],
    ]
    async with client_of(moto_url) as client:
        await client.publish(outgoing("a.b", b"\0ours", exchange="x", message_id="ours", headers={"n": 1}))
        got = {each.message_id: (each.body, each.headers, each.content_type) for each in await client.take(3)}
    headers = {"text": "ä", "count": 7, "raw": b"\0\xff"}
    assert got == {
        ids[0]: (b"sent", headers, None),
        ids[1]: (b"published", headers, None),
        "ours": (b"\0ours", {"n": 1}, "application/octet-stream"),
    }


async def test_a_fifo_queue_keeps_the_order_and_drops_no_repeated_message(moto_url):
    async with client_of(moto_url) as client:
        await client.declare(Topology().exchange("x", "fanout", ordered=True).queue("q", ordered=True).bind("q", "x"))
        await client.send(b"1", b"2", b"2", ordering_key="k", message_id="same")
        await client.publish(outgoing("", b"3", exchange="x", ordering_key="k", message_id="same"))
        assert [each.body for each in await client.take(4)] == [b"1", b"2", b"2", b"3"]


PATTERNS = [
    *([each] for each in ("", "a", "a.b", "*", "*.*", "#", "a.#", "#.z", "a.*", "*.z", "a.*.*", "*.*.z", "a.*.z")),
    *([each] for each in ("a.#.z", "a.*.#", "#.*.z", "a.#.*.z", "a.b.#", "#.b.z", "*.#", ".#", "#.", "a..z", "a*")),
    ["a", "b.#", "#.z"],
    ["a.*", "*.z", ""],
    ["a.#.z", "*.*.*", "b"],
]


@pytest.mark.full
async def test_each_queue_gets_exactly_the_keys_of_its_patterns(moto_url):
    keys = sorted({".".join(each) for count in range(4) for each in product(("a", "b", "z", ""), repeat=count)})
    topology = Topology().exchange("x", "topic")
    for number, patterns in enumerate(PATTERNS):
        topology = topology.queue(f"q{number}")
        for pattern in patterns:
            topology = topology.bind(f"q{number}", "x", pattern)
    async with client_of(moto_url) as client:
        await client.declare(topology)
        assert set(await client.outcomes(*(outgoing(key, exchange="x") for key in keys))) == {"routed"}
        for number, patterns in enumerate(PATTERNS):
            expected = [key for key in keys if any(matches(pattern, key) for pattern in patterns)]
            assert (await client.transport.depth(f"q{number}")).ready == len(expected), patterns
            assert sorted(each.routing_key for each in await client.take(len(expected), f"q{number}")) == expected


@pytest.mark.full
async def test_names_that_look_alike_are_different_queues_and_topics(moto, moto_url, name):
    topology = Topology()
    for each, ordered in product(("a.b", "a-b", "a_b", "A.B", "a b", "ä.b", "n" * 250), (False, True)):
        topology = topology.queue(each + "o" * ordered, ordered=ordered).exchange(each + "o" * ordered, ordered=ordered)
    async with client_of(moto_url) as client:
        await client.declare(topology)
        assert {each.verdict for each in await client.declare(topology)} == {"present"}
    assert len(moto.client("sqs").list_queues(QueueNamePrefix=name[-8:])["QueueUrls"]) == 14
