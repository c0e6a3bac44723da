"""Handlers that leave the event loop too few turns for the renewal of a lease."""

import asyncio
import threading
import time
from collections import Counter

import acemq
from acemq import Topology
from tests.support.waiting import until

LEASE_SECONDS = 3
MESSAGES = 8


async def starts_of_busy_handlers(url, credentials=None, **queue_options):
    """Each turn of the loop takes most of a lease, and the handlers run for two leases."""
    starts, have_all_begun = Counter(), asyncio.Event()

    async def handle(message):
        starts[message.payload] += 1
        if len(starts) == MESSAGES:
            have_all_begun.set()
        await have_all_begun.wait()
        for _ in range(3):
            time.sleep(0.7 * LEASE_SECONDS / MESSAGES)  # noqa: ASYNC251
            await asyncio.sleep(0)

    async with acemq.connect(url, credentials=credentials) as mq:
        await mq.declare(Topology().queue("busy", **queue_options))
        await mq.send_many("busy", range(MESSAGES))
        async with mq.consume("busy", int, handle, concurrency=MESSAGES) as consumer:
            await until(lambda: consumer.counters.acked == MESSAGES or starts.total() > MESSAGES)
    return starts.total()


async def starts_beside_a_standby(url):
    """An exclusive consumer blocks its loop for most of a lease at a time. Its standby has a loop of its own."""
    starts, stands_by, is_over = [], threading.Event(), threading.Event()

    async def handle(message):
        starts.append("active")
        for _ in range(3):
            time.sleep(0.7 * LEASE_SECONDS)  # noqa: ASYNC251
            await asyncio.sleep(0)

    async def stand_by():
        async with (
            acemq.connect(url) as mq,
            mq.consume("only", int, lambda _: starts.append("standby"), exclusive=True),
        ):
            stands_by.set()
            await asyncio.to_thread(is_over.wait)

    async with acemq.connect(url) as mq:
        await mq.declare(Topology().queue("only"))
        async with mq.consume("only", int, handle, exclusive=True) as consumer:
            standby = asyncio.create_task(asyncio.to_thread(asyncio.run, stand_by()))
            try:
                await until(stands_by.is_set)
                await mq.send("only", 1)
                await until(lambda: consumer.counters.acked or len(starts) > 1)
            finally:
                is_over.set()
                await standby
    return starts
