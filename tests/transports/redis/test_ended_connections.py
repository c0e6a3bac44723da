"""Sends that begin when their connection has ended, or is about to."""

import asyncio

import pytest

import acemq
from acemq import Tls, Topology
from acemq.connection import runtime_of
from tests.transports.redis.client import SECOND


@pytest.mark.parametrize("has_tls", [False, True])
async def test_sends_after_an_unnoticed_close_arrive_in_order(start_redis, has_tls):
    server = start_redis(tls=has_tls)
    async with acemq.connect(server.url, tls=Tls(ca_file=server.ca_file) if has_tls else None) as mq:
        await mq.declare(Topology().queue("q"))
        await mq.send("q", 0)
        server.execute("CLIENT", "KILL", "TYPE", "normal")  # blocks the event loop
        await mq.send("q", 1)
        server.execute("CLIENT", "KILL", "TYPE", "normal")
        await asyncio.gather(*(mq.send("q", number) for number in range(2, 30)))
        deliveries = await runtime_of(mq).transport.pull("q", most=99, wait=SECOND)
        assert [int(each.body) for each in deliveries] == list(range(30))


def test_a_task_that_the_end_of_the_program_cancels_can_still_send(redis_url):
    receipts, tasks = [], []

    async def work(started):
        async with acemq.connect(redis_url) as mq:
            await mq.declare(Topology().queue("q"))
            await mq.send("q", "first")
            started.set()
            try:
                await asyncio.Event().wait()
            finally:
                receipts.append(await mq.send("q", "last"))

    async def main():
        started = asyncio.Event()
        tasks.append(asyncio.create_task(work(started)))
        await started.wait()

    for _ in range(10):  # tasks are cancelled in a random order
        asyncio.run(main())
    assert len(receipts) == 10
