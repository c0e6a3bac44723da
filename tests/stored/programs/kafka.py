"""Records, commits and the topology on Kafka."""

import asyncio

import acemq
from acemq import Ack, RetryPolicy, Topology


async def leave_records(url):
    retry, seen = RetryPolicy(max_attempts=2, first=3, broker_from=1), asyncio.Queue()

    async def fail(message):
        seen.put_nowait(message)
        return {"dead": Ack.reject("no"), "retried": Ack.retry("not yet")}.get(message.payload)

    async with acemq.connect(url) as mq:
        await mq.declare(Topology().exchange("news", "topic").queue("orders", retry=retry).bind("orders", "news", "#"))
        await mq.send_many("orders", ["done", "retried", "dead"])
        async with mq.consume("orders", str, fail, retry=retry):
            for _ in range(3):
                await seen.get()
        await mq.send("orders", "waiting", message_id="o-1", headers={"client": "Zoë €", "number": 1})
        await mq.publish("news", "placed", "bound")
        await mq.send("orders", "delayed", delay=2)

        # An open message before a finished one: only the note of the commit can tell.
        await mq.declare(Topology().queue("numbers"))
        await mq.send_many("numbers", range(3))
        await mq.pull("numbers", int)
        await (await mq.pull("numbers", int)).accept()
