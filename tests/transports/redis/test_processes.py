"""Several processes on one queue: killed, suspended, idle, and at its limit."""

import asyncio
import os
import random
import signal
import time
from collections import Counter
from contextlib import contextmanager

import pytest

from acemq.transports.redis.fetch import MAX_WAIT_SECONDS
from tests.crash.conftest import workers as workers
from tests.support.waiting import until
from tests.transports.deliveries import bodies
from tests.transports.redis.client import (
    IS_FULL_SCALE,
    SECOND,
    assert_drained,
    assert_within_limits,
    census,
    key,
    numbered,
    read_atomically,
    scripts,
    until_waiting,
)
from tests.transports.redis.worker import Plan

pytestmark = pytest.mark.full


@pytest.fixture
def start(redis_url, workers):
    async def start(role, *, lease=30, kills=(), **options):
        worker = workers.run(
            "tests.transports.redis.worker", Plan(f"{redis_url}?lease={lease}", workers.record, role, options, kills)
        )
        await worker.ready(within=120)
        return worker

    return start


@pytest.fixture
def noted(workers):
    return lambda what: [each.encode() for each in workers.recorder.ids(what)]


@contextmanager
def suspended(worker):
    os.kill(worker.pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(worker.pid, signal.SIGCONT)


async def test_suspended_consumer_has_lost_its_leases(client, redis_server, start, noted):
    await client.send(*numbered(10))
    worker = await start("hold", lease=2)
    with suspended(worker):
        await asyncio.sleep(6)
        current = await client.take(10)
        await client.send(*numbered(10, 20))
        os.kill(worker.pid, signal.SIGUSR1)
    await until(lambda: len(noted("next")) >= 10)
    assert noted("late") == [b"lost,STALE"] * 10
    assert (bodies(current), noted("next")) == (numbered(10), numbered(10, 20))
    assert census(redis_server) == 10
    await client.settle(current)
    assert not client.transport.state.lost  # it counts entries that were already deleted
    assert_drained(redis_server)


async def test_handlers_of_a_suspended_consumer_are_cancelled(client, redis_server, start, noted):
    await client.send(*numbered(10))
    worker = await start("consume", lease=2, concurrency=10, seconds=3600)
    await until(lambda: len(noted("began")) == 10)
    with suspended(worker):
        assert sorted(await client.drain()) == numbered(10)
    await client.send(*numbered(10, 20))
    await until(lambda: len(noted("began")) >= 20)
    assert (sorted(noted("cancelled")), noted("began")) == (numbered(10), numbered(20))
    assert census(redis_server) == 10


async def test_standby_takes_over_from_a_suspended_consumer(client, redis_server, start, noted):
    await client.send(*numbered(30))
    worker = await start("hold", exclusive=True)
    standby = await client.consume(exclusive=True, accept=False, prefetch=30)
    assert standby.subscription.state.phase == "waiting"
    with suspended(worker):
        await asyncio.gather(asyncio.sleep(25), until(lambda: standby.deliveries))
        await client.send(*numbered(30, 60))  # the standby has no room for these
        os.kill(worker.pid, signal.SIGUSR1)
    await until(lambda: b"waiting" in noted("phase"))
    assert noted("late") == [b"lost,STALE"] * 10
    assert census(redis_server) == 60
    await client.settle(standby.deliveries)
    assert await standby.wait_for(60) == numbered(60)
    assert [each.deliveries for each in standby.deliveries] == [2] * 10 + [1] * 50
    assert noted("next") == []


async def test_two_hundred_killed_consumers_lose_nothing(client, redis_server, start, noted):
    await client.send(*numbered(5000))
    kills = random.sample(["in_fetch", "at_random"], 200, counts=[50, 150])
    starting = asyncio.gather(*(start("consume", lease=2, seconds=0.002, kills=kills[at::3]) for at in range(3)))
    while not starting.done():
        cursor = redis_server.execute("HGET", key("m"), "cursor0") or "0-0"
        fetched, *scored = read_atomically(
            redis_server, ("XRANGE", key("s0"), "-", cursor), *(("ZRANGE", key(name), 0, -1) for name in "hr")
        )
        will_return = {entry_id(member[2:]) for members in scored for member in members}
        assert {entry_id(each) for each, _ in fetched} <= will_return
        await asyncio.wait([starting], timeout=1)
    await starting
    await until(lambda: census(redis_server) == 0)
    assert Counter(noted("killed")) == {b"in_fetch": 50, b"at_random": 150}
    assert set(noted("ended")) == set(numbered(5000))
    assert_drained(redis_server)


def entry_id(text):
    return tuple(map(int, text.split("-")))


@pytest.mark.timeout(300)
async def test_fifty_idle_consumers_start_a_message_at_once(client, redis_server, start, workers):
    await asyncio.gather(*(start("consume", consumers=10) for _ in range(5)))
    await until_waiting(redis_server, 50)
    pause, idle_seconds = (1, 60) if IS_FULL_SCALE else (0.2, 14)

    async def measure():
        seconds, known = [], len(workers.recorder.lines("began"))
        began, before = time.monotonic(), scripts(redis_server)
        for index, body in enumerate(numbered(30), known):
            sent_at = time.monotonic()
            await client.send(body)
            await asyncio.sleep(pause)
            await until(lambda: census(redis_server) == 0)
            (line,) = workers.recorder.lines("began")[index:]
            seconds.append(line.at / 1e9 - sent_at)
        idle_fetches = 50 * ((time.monotonic() - began) // 5 + 1)
        # For each message: a publish, up to three fetches, and a settlement.
        assert scripts(redis_server) - before <= 5 * 30 + idle_fetches
        return {"pick-up": max(seconds)}

    await assert_within_limits(measure, {"pick-up": 0.05})
    began, before = time.monotonic(), scripts(redis_server)
    await asyncio.sleep(idle_seconds)
    assert scripts(redis_server) - before <= 0.3 * 50 * (time.monotonic() - began)


async def test_lost_wake_up_delays_a_message_by_at_most_6_s(client, redis_server):
    # Redis serves the client that has waited longest. This one takes the wake-up, and never fetches.
    taking = asyncio.create_task(asyncio.to_thread(redis_server.execute, "BLPOP", key("b"), 30))
    await until_waiting(redis_server)
    sink = await client.consume()
    await until_waiting(redis_server, 2)
    await client.send(b"x")
    await until(lambda: sink.deliveries)
    assert MAX_WAIT_SECONDS < 6
    assert await taking


async def test_eight_publishers_never_exceed_max_length(open_client, redis_server, start, noted):
    client = await open_client(redis_server.url)
    await client.declare("q", max_length=1000)
    publishers = await asyncio.gather(*(start("publish", count=500) for _ in range(8)))
    await asyncio.gather(*(start("consume", seconds=0.02) for _ in range(2)))
    await client.send(*numbered(100), delay=SECOND)
    for each in publishers:
        os.kill(each.pid, signal.SIGUSR1)
    counts = []
    while len(noted("done")) < 8:
        counts.append(census(redis_server))
        await asyncio.sleep(0.01)
    assert max(counts) == 1000
    assert len(noted("routed")) + len(noted("REFUSED:QueueFull")) == 4000
    rest = await client.consume()
    await until(lambda: census(redis_server) == 0)
    assert sorted(noted("ended") + bodies(rest.deliveries)) == sorted(noted("routed") + numbered(100))
