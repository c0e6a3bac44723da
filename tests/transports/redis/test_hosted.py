"""Settings and limits that hosted services have: eviction, shards, replicas that are away."""

import asyncio
import re
from contextlib import suppress

import pytest

import acemq
from acemq import Ack, BlockedError, Topology, WhenBlocked
from acemq._drivers.redis import server as redis_checks
from acemq.core.transport import AccessDenied, Blocked, Published, TimedOut
from acemq.transports.redis import attempts, publish, scripts
from tests.support.waiting import until
from tests.transports.redis.client import SECOND, calls, key, numbered


@pytest.fixture
def quick_probes(monkeypatch):
    monkeypatch.setattr(publish, "PROBE_SECONDS", 0.02)


async def test_new_worker_empties_a_full_server_with_volatile_lru_and_nothing_is_lost(start_redis):
    server = start_redis(maxmemory="4mb", maxmemory_policy="volatile-lru")
    server.execute("SET", "cached", "by another program", "EX", 3600)
    topology, confirmed, handled = Topology().queue("orders"), [], []
    async with acemq.connect(server.url) as shop:
        await shop.declare(topology)
        with suppress(BlockedError):
            for number in range(10_000):
                await shop.send("orders", body := (b"%d" % number).ljust(20_000))
                confirmed.append(body)
        server.execute("CONFIG", "SET", "maxmemory", "3mb")  # it stays full when a connection frees its buffers
        async with acemq.connect(server.url) as worker:
            await worker.declare(topology)
            assert not server.execute("EXISTS", "cached")
            async with worker.consume("orders", bytes, lambda message: handled.append(message.payload)):
                await until(lambda: server.execute("XLEN", key("s0", "orders")) == 0)
            assert shop.state.restores == worker.state.restores == 0
            assert "maxmemory-policy" not in " ".join(worker.capabilities.notes)
    assert len(confirmed) > 20
    assert sorted(handled) == sorted(confirmed)


async def test_private_queue_keeps_its_owner_when_keys_are_evicted(start_redis, open_client):
    server = start_redis(maxmemory_policy="volatile-lru")
    owner, other = await open_client(server.url), await open_client(server.url)
    await owner.declare("mine", exclusive=True)
    server.execute("CONFIG", "SET", "maxmemory", 1)
    await until(lambda: "expires=0" in server.info("keyspace")["db0"])
    with pytest.raises(AccessDenied):
        await other.consume("mine")


async def test_mark_of_a_deleted_queue_expires_only_after_its_declaration_is_gone(client, redis_server):
    parts = client.transport._parts
    queue = parts.topology.stored.queue("q")
    await parts.server.run(scripts.DELETE_QUEUE, queue.keys, (*queue.arguments, 0))  # its client has crashed here
    assert redis_server.execute("TTL", key("m")) == -1
    assert (await client.publish(b"x"))[0].outcome is Published.UNROUTABLE
    assert redis_server.execute("TTL", key("m")) > 0


async def test_declaring_ends_with_an_error_if_the_server_keeps_nothing(start_redis, open_client, monkeypatch):
    monkeypatch.setattr(attempts, "PAUSE_STEP_SECONDS", 0)
    server = start_redis(maxmemory_policy="allkeys-lru", maxmemory="1")
    client = await open_client(server.url, allow_eviction=True)
    with pytest.raises(TimedOut, match="evicts keys"):
        await client.declare("q")


@pytest.mark.full
async def test_exchanges_work_on_shards_behind_one_address(start_redis, open_client, monkeypatch):
    """A cluster of one node that passes for a single server refuses scripts with two slots, as such a service does."""
    node, read_info = start_redis(cluster_enabled="yes"), redis_checks.read_info
    monkeypatch.setattr(redis_checks, "read_info", lambda connection, _: read_info(connection, "cluster"))
    node.execute("CLUSTER", "ADDSLOTS", *range(16384))
    await until(lambda: "cluster_state:ok" in node.execute("CLUSTER", "INFO"))
    client, other = await open_client(node.url), await open_client(node.url)
    await client.fan_out("a")
    await client.send(b"1", exchange="x")
    await other.fan_out("b")
    await client.send(b"2", exchange="x")
    assert (await client.drain("a"), await client.drain("b")) == ([b"1", b"2"], [b"2"])


async def test_single_server_takes_a_publish_to_an_exchange_in_one_script(client, redis_server):
    await client.fan_out("q")
    before = calls(redis_server, "eval", "evalsha")
    await client.send(b"x", exchange="x")
    assert calls(redis_server, "eval", "evalsha") - before == 1


@pytest.mark.full
@pytest.mark.usefixtures("quick_probes")
async def test_nothing_more_is_written_while_the_replica_is_silent(redis_server, start_redis, open_client):
    replica = start_redis(replica_of=redis_server)
    replica.await_replication_of(redis_server)
    client = await open_client(redis_server.url, replicas=1, replica_wait=SECOND / 5)
    await client.declare("q")
    with replica.frozen():
        assert (await client.publish(b"unknown"))[0].outcome is Published.FAILED
        waits = calls(redis_server, "wait")
        await until(lambda: calls(redis_server, "wait") >= waits + 2)
        (refused,) = await client.publish(b"refused")
        assert (refused.outcome, type(refused.error)) == (Published.REFUSED, Blocked)
        assert "replicas=1" in client.transport.state.blocked
    await until(lambda: client.transport.state.blocked is None)
    await client.publish(b"after")
    assert await client.drain() == [b"unknown", b"after"]


@pytest.mark.full
async def test_rejected_message_is_not_copied_again_and_again_without_a_replica(client, redis_server):
    await client.send(b"x")
    async with acemq.connect(f"{redis_server.url}?replicas=1&replica_wait=0.05&lease=1", close_timeout=SECOND) as mq:
        await mq.consume("q", bytes, lambda message: Ack.reject("no"))
        await until(lambda: calls(redis_server, "wait") >= 10)
        assert await client.census("q.dlq") == 1


@pytest.mark.full
@pytest.mark.usefixtures("quick_probes")
async def test_full_node_of_a_cluster_refuses_only_its_own_queues(redis_cluster_url, redis_cluster):
    full = redis_cluster.node_of("a")
    assert redis_cluster.node_of("b") is not full
    async with (
        acemq.connect(redis_cluster_url) as mq,
        acemq.connect(redis_cluster_url, when_blocked=WhenBlocked.WAIT) as patient,
    ):
        await mq.declare(Topology().queue("a").queue("b"))
        full.execute("CONFIG", "SET", "maxmemory", 1)
        try:
            with pytest.raises(BlockedError, match="OOM"):
                await mq.send("a", b"x")
            await mq.send_many("b", numbered(3))
            assert mq.state.blocked is None
            assert re.search(f"some queues: .*:{full.port} has used up", str(await mq.health()))
            before = calls(full, "eval", "evalsha")
            with pytest.raises(BlockedError):
                await patient.send("a", b"x", timeout=SECOND)
            assert calls(full, "eval", "evalsha") - before <= 10
            waiting = asyncio.create_task(patient.send("a", b"x"))
        finally:
            full.execute("CONFIG", "SET", "maxmemory", 0)
        await waiting
        await until(lambda: mq.state.partly_blocked is None)
        assert [(await mq.depth(queue)).ready for queue in "ab"] == [1, 3]
