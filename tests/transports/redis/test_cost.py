"""Commands, memory and server time. `ACEMQ_FULL_SCALE=1` uses a million messages."""

import asyncio
import time
from collections import Counter
from statistics import median, quantiles

import pytest

from acemq.core.transport import Verb
from acemq.transports.redis.reconnector import RedisReconnector
from tests.support.waiting import until
from tests.transports.deliveries import bodies
from tests.transports.redis.client import (
    IS_FULL_SCALE,
    SECOND,
    assert_drained,
    assert_within_limits,
    calls,
    key,
    numbered,
    scripts,
    until_waiting,
)

BACKLOG = 1_000_000 if IS_FULL_SCALE else 100_000


async def test_concurrent_publishes_and_settlements_share_scripts(client, redis_server):
    before = scripts(redis_server)
    await asyncio.gather(*(client.send(body) for body in numbered(1000)))
    await asyncio.gather(*(client.settle([each]) for each in await client.take(1000)))
    assert scripts(redis_server) - before <= 10
    assert_drained(redis_server)


@pytest.mark.full
async def test_distant_server_costs_few_round_trips(remote, proxy, redis_server):
    async def consume():
        sink = await remote.consume(prefetch=100)
        await sink.wait_for(1000)
        await remote.wait_for_settlements()
        await sink.subscription.close()

    async def requests_of(call):
        """Each costs one round trip at most."""
        before = calls(redis_server, "eval", "evalsha", "blpop")
        await call
        return calls(redis_server, "eval", "evalsha", "blpop") - before

    proxy.delay(0.02)
    assert await requests_of(remote.send(*numbered(1000))) < 25
    assert await requests_of(asyncio.gather(*map(remote.send, numbered(1000)))) < 37
    assert await requests_of(consume()) < 50
    assert await requests_of(remote.send(b"x")) <= 2


async def test_a_declaration_checks_and_creates_many_queues_at_once(client, monkeypatch):
    running, most_at_once = Counter(), Counter()
    run = RedisReconnector.run

    async def counted(server, script, keys, arguments):
        running[step := arguments[-1]] += 1
        most_at_once[step] = max(most_at_once[step], running[step])
        try:
            return await run(server, script, keys, arguments)
        finally:
            running[step] -= 1

    monkeypatch.setattr(RedisReconnector, "run", counted)
    await client.fan_out("a", "b", "c")
    assert (most_at_once["check"], most_at_once["create"]) == (3, 3)


async def test_slow_consumer_holds_only_its_prefetch(client):
    await client.send(*numbered(2000))
    sink = await client.consume(accept=False, prefetch=50)
    for settled in range(0, 100, 10):
        assert len(await sink.wait_for(settled + 50)) == settled + 50
        depth = await client.transport.depth("q")
        assert (depth.ready, depth.held) == (1950 - settled, 50)
        await client.settle(sink.deliveries[settled : settled + 10])


@pytest.mark.full
async def test_idle_consumers_send_two_commands_in_5_s_and_a_message_wakes_one(client, redis_server):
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


@pytest.mark.parametrize("count", [5000, pytest.param(300_000, marks=pytest.mark.full)])
async def test_memory_comes_back(client, redis_server, count):
    before = int(redis_server.info("memory")["used_memory"])
    await client.send(b"held")
    held = await client.take(1, lease=3600 * SECOND)
    for _ in range(count // 1000):
        await client.send(*[bytes(1024)] * 990)
        await client.send(*numbered(10), delay=SECOND / 1000)
        taken = await client.take(1000)
        await client.settle(taken[:10], Verb.REQUEUE)
        await client.settle(taken[10:20], Verb.REQUEUE, headers={"attempt": 2}, delay=SECOND / 1000)
        await client.settle([*taken[20:], *await client.take(20)])
    assert redis_server.execute("MEMORY", "USAGE", key("s0")) < 64 * 1024
    stream = redis_server.execute("XINFO", "STREAM", key("s0"))
    assert stream[stream.index("radix-tree-keys") + 1] == 1
    await client.settle(held)
    assert_drained(redis_server)
    assert int(redis_server.info("memory")["used_memory"]) - before < 10_000_000


@pytest.mark.full
@pytest.mark.timeout(600)
@pytest.mark.parametrize("delay", [None, 3600 * SECOND], ids=["ready", "delayed"])
async def test_fetch_costs_the_same_behind_a_backlog(start_redis, open_client, delay):
    server = start_redis(appendonly="no")
    client = await open_client(server.url, allow_loss=True)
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


async def test_many_due_messages_do_not_hold_up_a_ready_one(client, redis_server):
    count = 50_000 if IS_FULL_SCALE else 3000
    await client.send(*numbered(count), delay=SECOND / 1000)
    taken = await client.take(20)
    assert redis_server.execute("XLEN", key("s0")) <= 100
    await client.send(b"ready")
    order = bodies(taken + await client.take(count - 19))
    assert order.index(b"ready") <= 100
    assert [body for body in order if body != b"ready"] == numbered(count)


@pytest.mark.full
@pytest.mark.timeout(600)
async def test_fifty_thousand_of_a_million_are_due_in_one_millisecond(start_redis, open_client):
    server = start_redis(appendonly="no", slowlog_log_slower_than="1000", slowlog_max_len="100000")
    client = await open_client(server.url, allow_loss=True)
    await client.declare("q")
    for first in range(0, 1_000_000, 1000):
        await client.send(*numbered(first, first + 1000), delay=3600 * SECOND)
    firsts = iter(range(0, 1_000_000, 50_000))

    async def measure():
        fetches = []
        for _ in range(300):
            await client.send(*numbered(20))
            began = time.perf_counter()
            taken = await client.take(20)
            fetches.append(time.perf_counter() - began)
            await client.settle(taken)

        # Publishing takes longer than a millisecond, so the test sets the due times.
        members = server.execute("ZRANGE", key("d"), 0, 49_999)
        due = int(time.time()) + 3
        server.execute("ZADD", key("d"), *(word for member in members for word in (due * 1000, member)))
        server.execute("SLOWLOG", "RESET")
        sinks = [await client.consume(prefetch=100) for _ in range(4)]
        await asyncio.sleep(due - time.time())
        sent_at = time.time()
        await client.send(b"ready")
        await until(lambda: sum(len(sink.deliveries) for sink in sinks) >= 50_001, within=120)
        await client.wait_for_settlements()
        for sink in sinks:
            await sink.subscription.close()

        first = next(firsts)
        times = {each.body: at for sink in sinks for each, at in zip(sink.deliveries, sink.times, strict=True)}
        ready_at = times.pop(b"ready")
        assert set(times) == set(numbered(first, first + 50_000))
        assert [body for body, at in times.items() if at < due] == [], "none came early"
        return {
            "fetch p99": quantiles(fetches, n=100)[-1],
            "longest script": max((entry[2] for entry in server.execute("SLOWLOG", "GET", 100_000)), default=0) / 1e6,
            "ready message": ready_at - sent_at,
        }

    await assert_within_limits(measure, {"fetch p99": 0.01, "longest script": 0.02, "ready message": 1})
