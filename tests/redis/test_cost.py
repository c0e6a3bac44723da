"""Commands, memory and server time. `ACEMQ_FULL_SCALE=1` uses a million messages."""

import asyncio
from statistics import median, quantiles

import pytest

from acemq.transport import Verb
from tests.redis.client import IS_FULL_SCALE, SECOND, assert_drained, bodies, calls, key, numbered, until_waiting

BACKLOG = 1_000_000 if IS_FULL_SCALE else 100_000


def scripts(server):
    return calls(server, "eval", "evalsha")


async def test_t038_concurrent_publishes_and_settlements_share_scripts(client, redis_server):
    before = scripts(redis_server)
    await asyncio.gather(*(client.send(body) for body in numbered(1000)))
    await asyncio.gather(*(client.settle([each]) for each in await client.take(1000)))
    assert scripts(redis_server) - before <= 10
    assert_drained(redis_server)


async def test_t007_slow_consumer_holds_only_its_prefetch(client):
    await client.send(*numbered(2000))
    sink = await client.consume(accept=False, prefetch=50)
    for settled in range(0, 100, 10):
        assert len(await sink.wait_for(settled + 50)) == settled + 50
        depth = await client.transport.depth("q")
        assert (depth.ready, depth.held) == (1950 - settled, 50)
        await client.settle(sink.deliveries[settled : settled + 10])


@pytest.mark.slow
async def test_t049_idle_consumers_send_two_commands_in_5_s_and_a_message_wakes_one(client, redis_server):
    sinks = [await client.consume() for _ in range(50)]
    await until_waiting(redis_server, 50)
    time = asyncio.get_running_loop().time
    began, before = time(), calls(redis_server, "eval", "evalsha", "blpop")
    for body in numbered(20):
        await client.send(body)
        await asyncio.sleep(0.55)
    sent = calls(redis_server, "eval", "evalsha", "blpop") - before
    assert sum(len(sink.deliveries) for sink in sinks) == 20
    # For each message: publish, wait, fetch, settle.
    assert sent <= 50 * 2 * (time() - began) / 5 + 20 * 4


async def test_t054_memory_comes_back(client, redis_server):
    await client.send(b"held")
    held = await client.take(1, lease=3600 * SECOND)
    for _ in range(300 if IS_FULL_SCALE else 5):
        await client.send(*[bytes(1024)] * 990)
        await client.send(*numbered(10), delay=SECOND / 1000)
        taken = await client.take(1000)
        await client.settle(taken[:10], Verb.REQUEUE)
        await client.settle(taken[10:20], Verb.REQUEUE, headers={"attempt": 2}, delay=SECOND / 1000)
        await client.settle([*taken[20:], *await client.take(20)])
    assert redis_server.execute("MEMORY", "USAGE", key("s0")) < 64 * 1024
    await client.settle(held)
    assert_drained(redis_server)


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.parametrize("delay", [None, 3600 * SECOND], ids=["ready", "delayed"])
async def test_fetch_costs_the_same_behind_a_backlog(start_redis, open_client, delay):
    server = start_redis(appendonly="no")
    client = await open_client(server.url)
    costs = {"small": [], "large": []}
    for queue, size in (("small", 1000), ("large", BACKLOG)):
        await client.declare(queue)
        for _ in range(size // 1000):
            await client.send(*numbered(1000), to=queue, delay=delay)
    for queue in [*costs] * (1000 if IS_FULL_SCALE else 100):
        await client.send(*numbered(20), to=queue)
        before = calls(server, "eval", "evalsha", field="usec")
        taken = await client.take(20, queue)
        costs[queue].append(calls(server, "eval", "evalsha", field="usec") - before)
        await client.settle(taken)
    print({queue: f"p50 {median(each)} µs, p99 {quantiles(each, n=100)[-1]} µs" for queue, each in costs.items()})
    assert median(costs["large"]) <= 2 * median(costs["small"])


async def test_t055_many_due_messages_do_not_hold_up_a_ready_one(client, redis_server):
    count = 50_000 if IS_FULL_SCALE else 3000
    await client.send(*numbered(count), delay=SECOND / 1000)
    taken = await client.take(20)
    assert redis_server.execute("XLEN", key("s0")) <= 100
    await client.send(b"ready")
    order = bodies(taken + await client.take(count - 19))
    assert order.index(b"ready") <= 100
    assert [body for body in order if body != b"ready"] == numbered(count)
