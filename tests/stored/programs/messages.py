"""Messages in a database or in Redis as the broker."""

import asyncio
from datetime import timedelta

import acemq
from acemq import Ack, RetryPolicy, Topology
from tests.stored.programs import CENTURY, broker_at, emptied

LARGE = "x" * 200
SECOND = timedelta(seconds=1)


def claim_check(payloads):
    return acemq.ClaimCheckCodec(acemq.JsonCodec(), acemq.FilePayloadStore(payloads), threshold=100)


def encrypted():
    return acemq.EncryptedCodec(acemq.JsonCodec(), acemq.Keyring({"k": bytes(32)}, current="k"))


def ledger_on(mq):
    return mq.ordered("ledger", int).partitions(1).declare()


def pipeline_on(mq, calls):
    async def double(number: int) -> int:
        calls.append(number)
        return 2 * number

    return mq.pipeline("sums", int).step("a", double).step("b", double)


async def leave_messages(url, payloads):
    topology = Topology().queue("orders").queue("urgent", priorities="lanes").queue("later")
    async with acemq.connect(broker_at(url), codec=claim_check(payloads)) as mq:
        await mq.declare(topology.exchange("events", "topic").bind("orders", "events", "order.*"))
        headers = {"client": "Zoë € 😀", "number": 1}
        await mq.publish("events", "order.placed", "bound", message_id="o-1", headers=headers, ordering_key="für")
        await mq.send("orders", LARGE, message_id="o-large")
        await mq.send("urgent", "normal")
        await mq.send("urgent", "high", priority=2)
        await mq.send("later", "due", delay=SECOND)
        await mq.send("later", "never", delay=CENTURY)


async def leave_failures(url):
    outcomes = {
        "done": Ack.accept(),
        "retried": Ack.retry("once more", delay=SECOND),
        "rejected": Ack.reject("no such customer"),
        "parked": Ack.park("look at it"),
    }

    async def fail(message):
        return outcomes[message.payload]

    async with acemq.connect(broker_at(url)) as mq:
        await mq.declare(Topology().queue("failing", dead_letter=True))
        for payload in outcomes:
            await mq.send("failing", payload)
        async with mq.consume("failing", str, fail, retry=RetryPolicy.fixed(9, SECOND)):
            await emptied(mq, "failing")


async def leave_ordered(url):
    async with acemq.connect(broker_at(url), codec=encrypted()) as mq, ledger_on(mq) as ledger:
        for number in (1, 2):
            await ledger.send(number, key="ada")


async def leave_a_pipeline(url):
    """Leave a message between the two steps."""
    async with acemq.connect(broker_at(url)) as mq, pipeline_on(mq, []).start(only=["a"]) as running:
        await running.send(1)
        while not (await mq.depth(running.queue_for("b"))).ready:
            await asyncio.sleep(0.01)
