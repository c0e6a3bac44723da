"""Sentinels and clusters. The counts of the failover are those of docs/transports/redis.md."""

import asyncio

import pytest

import acemq
from acemq.errors import ConfigurationError
from acemq.transport import ROUTED, Published, Settled
from tests.redis.client import SECOND, bodies, key, numbered
from tests.services import RedisCluster
from tests.services.server import LOOPBACK
from tests.waiting import until


async def test_cluster_carries_messages_of_queues_with_any_name(redis_cluster_url, redis_cluster, open_client):
    client = await open_client(redis_cluster_url)
    queues = ["a", "b", "c", "{", "}", "{}", "a:b", "%7B", "ä *"]
    await client.fan_out(*queues)
    sinks = [await client.consume(queue) for queue in queues]
    await client.send(b"x", exchange="x")
    assert [await sink.wait_for(1) for sink in sinks] == [[b"x"]] * len(queues)
    assert all(redis_cluster.execute("DBSIZE"))


async def test_sentinels_name_the_primary(redis_sentinels, open_client):
    with pytest.raises(ConfigurationError, match="no service 'other'"):
        await open_client(redis_sentinels.url.replace("/main", "/other"))
    with pytest.raises(ConfigurationError, match="is a sentinel"):
        await open_client(redis_sentinels.sentinel.url)
    redis_sentinels.sentinel.execute("ACL", "SETUSER", "default", ">p")
    async with acemq.connect(redis_sentinels.url, sentinel_credentials=acemq.Credentials("default", "p")) as mq:
        await mq.declare(acemq.Topology().queue("q"))
        await mq.send("q", b"x")
        assert "Replicas: 1. A failover loses" in mq.capabilities.notes[1]
    assert redis_sentinels.primary.execute("XLEN", key("s0")) == 1


@pytest.mark.slow
@pytest.mark.parametrize(("replicas", "confirmed", "lost"), [(0, 1200, 200), (1, 1000, 0)])
async def test_t051_failover_loses_only_what_was_not_replicated(
    redis_sentinels, open_client, replicas, confirmed, lost
):
    client = await open_client(redis_sentinels.url, replicas=replicas, replica_wait=2 * SECOND)
    await client.declare("q")
    results = list(await client.publish(*numbered(1000)))
    redis_sentinels.await_replication()
    with redis_sentinels.replica.frozen():
        redis_sentinels.primary.execute("CLIENT", "KILL", "TYPE", "replica")
        results += await client.publish(*numbered(1000, 1200))
        await client.declare("new")
        *acknowledged, held = await client.take(51)
        assert await client.settle(acknowledged) == {Settled.DONE}
        redis_sentinels.primary.kill()
    await asyncio.to_thread(redis_sentinels.fail_over)

    found = await client.take(await client.census())
    routed = {body for body, result in zip(numbered(1200), results, strict=True) if result is ROUTED}
    assert (len(routed), len(routed - set(bodies(found)))) == (confirmed, lost)
    assert all("0 of 1" in str(each.error) and each.outcome is Published.FAILED for each in results[confirmed:])
    assert bodies(found) == numbered(1000)  # with the 50 that were acknowledged
    assert found[50].fence == held.fence
    assert await client.settle([held]) == {Settled.STALE}
    assert await client.settle(found) == {Settled.DONE}
    assert await client.transport.exists("new")


@pytest.mark.slow
async def test_client_leaves_a_running_primary_that_the_sentinels_have_replaced(redis_sentinels, open_client):
    client = await open_client(redis_sentinels.url)
    await client.declare("q")
    sink = await client.consume(accept=False)
    await asyncio.to_thread(redis_sentinels.fail_over, kill=False)
    await until(lambda: client.transport.state.generation > 1)
    assert "another server has become the primary" in client.transport.state.last_error
    await client.send(b"x")
    assert await sink.wait_for(1) == [b"x"]
    assert redis_sentinels.primary.execute("ZCARD", key("h")) == 1


@pytest.mark.slow
async def test_t052_queues_on_other_nodes_work_while_one_is_down(open_client):
    with RedisCluster.obtain(cluster_require_full_coverage="no") as cluster:
        nodes = {queue: cluster.node_of(queue) for queue in "abc"}
        assert len(set(nodes.values())) == 3
        down = next(queue for queue, node in nodes.items() if node is not cluster.node_of("topology"))
        client = await open_client(cluster.url)
        await client.fan_out(*nodes)
        sinks = {queue: await client.consume(queue) for queue in nodes}
        nodes[down].kill()
        await until(lambda: sinks[down].subscription.state.error)
        results = await client.publish(*numbered(100), exchange="x", within=2 * SECOND)
        assert all(each.outcome is Published.FAILED and f"not {down!r}:" in str(each.error) for each in results)
        for queue in set(nodes) - {down}:
            assert await sinks[queue].wait_for(100) == numbered(100)
            assert sinks[queue].subscription.state.generation == 1
        await asyncio.to_thread(cluster.start)
        await client.send(b"after", exchange="x")
        assert await sinks[down].wait_for(1) == [b"after"]
        await client.transport.close()


@pytest.mark.slow
async def test_queue_moves_to_another_node_while_it_is_used(open_client):
    with RedisCluster.obtain() as cluster:
        client = await open_client(cluster.url)
        await client.declare("q")
        sink = await client.consume()
        await client.send(*numbered(100))
        source = cluster.node_of("q")
        target = next(node for node in cluster.nodes if node is not source)
        slot, target_id = source.execute("CLUSTER", "KEYSLOT", "q"), target.execute("CLUSTER", "MYID")
        target.execute("CLUSTER", "SETSLOT", slot, "IMPORTING", source.execute("CLUSTER", "MYID"))
        source.execute("CLUSTER", "SETSLOT", slot, "MIGRATING", target_id)
        sending = asyncio.create_task(client.send(*numbered(100, 200)))
        await until(lambda: "errorstat_TRYAGAIN" in source.info("errorstats"))
        keys = source.execute("CLUSTER", "GETKEYSINSLOT", slot, 100)
        source.execute("MIGRATE", LOOPBACK, target.port, "", 0, 30_000, "KEYS", *keys)
        await until(lambda: "errorstat_TRYAGAIN" in target.info("errorstats"))
        for node in (target, *cluster.nodes):
            node.execute("CLUSTER", "SETSLOT", slot, "NODE", target_id)
        await sending
        assert await sink.wait_for(200) == numbered(200)
        await client.transport.close()


@pytest.mark.slow
async def test_client_leaves_a_node_that_is_cut_off_from_its_cluster(start_redis, open_client):
    """Two clusters of one node stand for the two sides of a partition."""
    cut_off, successor = nodes = [start_redis(cluster_enabled="yes") for _ in range(2)]
    for node in nodes:
        node.execute("CLUSTER", "ADDSLOTS", *range(16384))
    await until(lambda: all("cluster_state:ok" in node.execute("CLUSTER", "INFO") for node in nodes))
    client = await open_client(f"redis+cluster://127.0.0.1:{cut_off.port},127.0.0.1:{successor.port}")
    await client.declare("q")
    cut_off.execute("CLUSTER", "DELSLOTS", 0)
    await until(lambda: "cluster_state:fail" in cut_off.execute("CLUSTER", "INFO"))
    await client.send(b"x")
    assert successor.execute("XLEN", key("s0")) == 1
