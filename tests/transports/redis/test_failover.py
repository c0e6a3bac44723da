"""Sentinels and clusters. docs/transports/redis.md says what a failover can lose."""

import asyncio

import pytest
from redis import Redis

import acemq
from acemq.core.transport import ROUTED, Published, Settled
from acemq.errors import ConfigurationError
from tests.jobs.cluster import ProgramsOnRedis
from tests.jobs.program import times
from tests.services import RedisCluster, RedisServer
from tests.services.server import LOOPBACK
from tests.support.waiting import until
from tests.transports.deliveries import bodies
from tests.transports.redis.client import SECOND, key, numbered


@pytest.fixture
def own_cluster(redis_server):
    """Ask for it before `open_client`, so that the clients close first. `redis_server` skips where Redis is missing."""
    with RedisCluster.obtain() as cluster:
        yield cluster


@pytest.mark.full
async def test_cluster_carries_messages_of_queues_with_any_name(redis_cluster_url, redis_cluster, open_client):
    client = await open_client(redis_cluster_url)
    queues = ["a", "b", "c", "{", "}", "{}", "a:b", "%7B", "ä *"]
    await client.fan_out(*queues)
    sinks = [await client.consume(queue) for queue in queues]
    await client.send(b"x", exchange="x")
    assert [await sink.wait_for(1) for sink in sinks] == [[b"x"]] * len(queues)
    assert all(redis_cluster.execute("DBSIZE"))


@pytest.mark.full
async def test_send_after_an_unread_announcement_goes_to_the_new_primary(redis_sentinels, open_client):
    client, sentinel = await open_client(redis_sentinels.url), redis_sentinels.sentinel
    await client.declare("q")
    await client.send(b"before")
    await until(lambda: sentinel.execute("CLIENT", "LIST", "TYPE", "pubsub"))
    redis_sentinels.await_replication()
    with Redis.from_url(sentinel.url, protocol=2) as redis, redis.pubsub() as events:
        events.subscribe("+switch-master")
        assert events.get_message(timeout=30)["type"] == "subscribe"
        redis_sentinels.fail_over(kill=False)  # blocks the event loop
        assert events.get_message(timeout=30)["type"] == "message"
    sentinel.execute("PING")  # by its reply, the sentinel has written to all subscribers
    await client.send(b"after")
    assert await client.drain() == [b"before", b"after"]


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


@pytest.mark.full
@pytest.mark.parametrize(("replicas", "confirmed", "lost"), [(0, 1200, 200), (1, 1000, 0)])
async def test_failover_loses_only_what_was_not_replicated(redis_sentinels, open_client, replicas, confirmed, lost):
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


@pytest.mark.full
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


@pytest.mark.full
async def test_queues_on_other_nodes_work_while_one_is_down(open_client):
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


@pytest.mark.full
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


@pytest.mark.full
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


@pytest.mark.full
@pytest.mark.parametrize(("min_replicas", "confirmed", "lost"), [(0, 1200, 200), (1, 1000, 0)])
async def test_promotion_in_a_cluster_loses_only_what_was_not_replicated(
    own_cluster, open_client, min_replicas, confirmed, lost
):
    client = await open_client(own_cluster.url)
    primary = own_cluster.node_of("q")
    replica = own_cluster.add_replica(primary)
    primary.execute("CONFIG", "SET", "min-replicas-to-write", min_replicas)
    await client.declare("q")
    results = list(await client.publish(*numbered(1000)))
    replica.await_replication_of(primary)
    with replica.frozen():
        primary.execute("CLIENT", "KILL", "TYPE", "replica")
        results += await client.publish(*numbered(1000, 1200), within=2 * SECOND)
        primary.kill()
    await asyncio.to_thread(own_cluster.await_promotion, replica)

    await client.send(b"after")
    found = await client.drain()
    routed = {body for body, result in zip(numbered(1200), results, strict=True) if result is ROUTED}
    assert (len(routed), len(routed - set(found))) == (confirmed, lost)
    assert all("NOREPLICAS" in str(each.error) for each in results[confirmed:])
    assert found == [*numbered(1000), b"after"]


@pytest.mark.full
@pytest.mark.parametrize("has_topology", [False, True])
async def test_publisher_and_consumer_continue_on_the_promoted_replica(own_cluster, has_topology):
    node_of = own_cluster.node_of
    queue = next(each for each in "abc" if (node_of(each) is node_of("topology")) == has_topology)
    primary = node_of(queue)
    replica = own_cluster.add_replica(primary)
    confirmed, failed, handled = [], [], []

    async def handle(message):
        handled.append(message.payload)
        return acemq.Ack.accept()

    async def publish(numbers):
        for number in numbers:
            try:
                await mq.send(queue, number)
                confirmed.append(number)
            except acemq.PublishFailedError:
                failed.append(number)

    async with acemq.connect(f"redis+cluster://{LOOPBACK}:{primary.port}?lease=5") as mq:
        await mq.declare(acemq.Topology().queue(queue))
        await mq.consume(queue, int, handle)
        publishing = asyncio.gather(*(publish(range(first, 2000, 10)) for first in range(10)))
        await until(lambda: len(handled) >= 100)
        replica.await_replication_of(primary)  # it blocks the event loop, so no later publish is confirmed
        primary.kill()
        assert len(confirmed) < 2000
        await asyncio.to_thread(own_cluster.await_promotion, replica)
        await publishing
        await until(lambda: replica.execute("XLEN", key("s0", queue)) == 0)
    assert set(confirmed) <= set(handled)
    assert len(failed) <= 10  # those that waited for a reply


@pytest.mark.full
async def test_promotion_in_a_cluster_keeps_the_jobs_that_the_replica_had(own_cluster, tmp_path):
    primary = own_cluster.node_of("acemq:jobs")
    replica = own_cluster.add_replica(primary)
    async with ProgramsOnRedis(f"redis+cluster://{LOOPBACK}:{primary.port}", tmp_path) as programs:
        kept = await programs.jobs.enqueue_many([programs.tasks.wait.call()] * 100)
        await programs.enter_async_context(programs.jobs.work("default", **times()))
        await programs.noted("began", 10)
        replica.await_replication_of(primary)
        with replica.frozen():
            primary.execute("CLIENT", "KILL", "TYPE", "replica")
            lost = await programs.jobs.enqueue_many([programs.tasks.wait.call()] * 20)
            primary.kill()
        programs.recorder.note("go")  # ten handlers end while the store has no primary
        await asyncio.to_thread(own_cluster.await_promotion, replica)
        await programs.noted("ended", 100)

        assert await programs.worked_off() == {("succeeded", 1): 100}
        assert programs.ran_once(kept)
        assert {await each.get() for each in lost} == {None}
        await until(lambda: replica.execute("PUBSUB", "CHANNELS") == ["{acemq:jobs}:notify:0"])


@pytest.mark.full
async def test_client_finds_the_replica_of_a_cluster_with_one_primary(redis_server, open_client):
    primary = RedisServer.obtain(cluster_enabled="yes")
    with RedisCluster([primary]) as cluster:
        url, replica = cluster.url, cluster.add_replica(primary)
        primary.execute("SET", "a", "")  # CLUSTER SLOTS omits a replica that has received nothing
        await until(lambda: primary.execute("CLUSTER", "SLOTS")[0][3:])
        client = await open_client(url)
        await client.declare("q")
        sink = await client.consume(accept=False)
        primary.kill()
        replica.execute("CLUSTER", "FAILOVER", "TAKEOVER")  # no other primary can vote
        await until(lambda: client.transport.state.generation > 1)
        await client.send(b"x")
        assert await sink.wait_for(1) == [b"x"]
        await client.transport.close()
