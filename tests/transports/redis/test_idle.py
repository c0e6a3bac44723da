"""What idle consumers and the cleanup cost, in commands."""

import asyncio

import pytest

from acemq import Topology
from acemq.core.transport import ApplyMode
from acemq.transports.redis import cleanup
from tests.support.waiting import until
from tests.transports.redis.client import SECOND, calls, key, numbered, scripts, until_waiting

EXPIRING = "acemq:t:{topology}:expiring"


async def clean_up(client, server):
    """Run one turn of the cleanup, and return how many commands the client has sent for it."""
    parts = client.transport._parts
    server.execute("DEL", "acemq:t:{topology}:turn")
    before = scripts(server) + calls(server, "ttl")
    await parts.expiring.flush()
    await asyncio.sleep(0.002)  # a queue that is listed in the millisecond of a turn stays listed
    await cleanup._clean(parts.fetch_parts)
    return scripts(server) + calls(server, "ttl") - before


@pytest.mark.full
async def test_delayed_message_costs_the_same_with_30_idle_consumers_as_with_2(start_redis, open_client):
    async def cost(consumers, count=15):
        server = start_redis()
        client = await open_client(server.url)
        await client.declare("q")
        await client.send(*numbered(count + 1), delay=3600 * SECOND)
        sinks = [await client.consume() for _ in range(consumers)]
        await until_waiting(server, consumers)
        seconds, microseconds = map(int, server.execute("TIME"))
        first = seconds * 1000 + microseconds // 1000 + 500
        members = enumerate(server.execute("ZRANGE", key("d"), 0, -1))
        server.execute("ZADD", key("d"), *(word for at, member in members for word in (first + 80 * at, member)))
        server.execute("RPUSH", key("b"), *[1] * consumers)  # each of them looks, as it does every 5 s
        await until(lambda: any(sink.deliveries for sink in sinks))
        before = calls(server, "eval", "evalsha", "blpop")
        await until(lambda: sum(len(sink.deliveries) for sink in sinks) > count)
        return calls(server, "eval", "evalsha", "blpop") - before

    few, many = await asyncio.gather(cost(2), cost(30))
    print("commands:", few, many)
    assert many <= 1.5 * few


@pytest.mark.parametrize("how", ["close", "pause"])
async def test_consumer_that_watches_a_due_time_passes_that_on(client, redis_server, how):
    first = await client.consume()
    await until_waiting(redis_server)
    second = await client.consume()
    await until_waiting(redis_server, 2)
    await client.send(b"x", delay=4 * SECOND)
    await until(lambda: redis_server.execute("HGET", key("m"), "watcher"))
    watcher = redis_server.execute("HGET", key("m"), "watcher")
    await first.subscription.close() if how == "close" else first.subscription.pause()
    await until(lambda: redis_server.execute("HGET", key("m"), "watcher") not in (None, watcher))
    assert second.deliveries == []


async def test_idle_load_does_not_grow_with_the_number_of_queues(start_redis, open_client, monkeypatch):
    monkeypatch.setattr(cleanup, "OWNER_LEASE_SECONDS", 0)

    async def cost(queues):
        server, topology = start_redis(), Topology()
        for number in range(queues):
            topology = topology.queue(f"q{number}", ttl=SECOND, dead_letter=True).queue(f"p{number}", exclusive=True)
        client = await open_client(server.url)
        await client.transport.apply(topology, ApplyMode.CREATE)
        return [await clean_up(client, server) for _ in range(3)]

    assert await cost(1) == await cost(40) == [4, 4, 4]


@pytest.mark.parametrize(("of_queue", "of_message"), [({"ttl": SECOND / 100}, {}), ({}, {"expires_in": SECOND / 100})])
async def test_cleanup_visits_a_queue_until_its_expiring_messages_are_gone(
    client, open_client, redis_server, of_queue, of_message
):
    await client.fan_out(*"abcdef")
    await client.declare("z", **of_queue)
    sender = await open_client(redis_server.url)
    await sender.send(b"x", to="z", **of_message)
    await sender.transport.close(SECOND)
    await asyncio.sleep(0.02)
    await clean_up(client, redis_server)
    assert await client.census("z") == 0
    await clean_up(client, redis_server)
    assert not redis_server.execute("EXISTS", EXPIRING)


async def test_cleanup_reaches_a_queue_that_no_publisher_has_listed(client, open_client, redis_server):
    await client.fan_out("a", "b")
    crashed = await open_client(redis_server.url)
    await crashed.send(b"x", expires_in=SECOND / 100)
    await asyncio.sleep(0.02)
    for _ in range(3):
        await clean_up(client, redis_server)
    assert await client.census() == 0


async def test_queue_that_is_listed_again_during_a_cleanup_stays_listed(client, redis_server):
    expiring, began = client.transport._parts.expiring, int(redis_server.execute("TIME")[0]) * 1000
    await client.send(b"x", expires_in=SECOND)
    await expiring.flush()
    await expiring.remove(["q"], listed_before=began)
    assert redis_server.execute("ZRANGE", EXPIRING, 0, -1) == ["q"]


async def test_markers_of_crashed_clients_are_removed_after_a_week(client, redis_server):
    markers, renewals = "acemq:t:{topology}:markers", "acemq:t:{topology}:renewals"
    redis_server.execute("HSET", markers, "crashed", 1)
    redis_server.execute("ZADD", renewals, (int(redis_server.execute("TIME")[0]) - 8 * 24 * 3600) * 1000, "crashed")
    await client.declare("other")
    assert redis_server.execute("HLEN", markers) == redis_server.execute("ZCARD", renewals) == 1
    await client.transport.close(SECOND)
    assert not redis_server.execute("EXISTS", markers, renewals)


async def test_owner_tells_the_cleanup_of_its_private_queue_from_a_loss(client, open_client, redis_server, caplog):
    await client.declare("private", exclusive=True)
    frozen = client.transport._parts.topology
    other = (await open_client(redis_server.url)).transport._parts.topology
    await other.refresh()
    redis_server.execute("DEL", "acemq:t:{topology}:renewals")
    await other.delete_ownerless(["private"])
    assert "private" in (await frozen.refresh()).queues
    assert "has lost declarations" not in caplog.text
    assert "frozen or cut off" in caplog.text
    redis_server.execute("FLUSHALL")
    await frozen.refresh()
    assert "has lost declarations" in caplog.text
