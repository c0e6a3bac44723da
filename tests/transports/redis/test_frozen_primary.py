"""A primary that freezes closes no connections. Publishers and consumers must find its successor all the same."""

import asyncio
from contextlib import asynccontextmanager
from functools import partial

import pytest

import acemq
from tests.services import RedisCluster
from tests.stores.relaying import record
from tests.support.waiting import until, until_async

pytestmark = [pytest.mark.full, pytest.mark.timeout(180), pytest.mark.filterwarnings("ignore:MemoryOutboxStore")]


async def is_health(mq, *statuses):
    await asyncio.sleep(0.5)  # Each check asks the server.
    return (await mq.health()).status in statuses


@asynccontextmanager
async def relayed_across_freeze(url, primary, replica):
    """Relay records while the primary is frozen and the block promotes the replica. One failure would retire them."""
    store, handled = acemq.MemoryOutboxStore(max_attempts=1), []

    async def handle(number: int) -> None:
        handled.append(number)

    async with acemq.connect(url) as mq:
        await mq.declare(acemq.Topology().queue("q"))
        async with mq.consume("q", int, handle) as consumer, mq.outbox(store).relay():
            await mq.send("q", 0)
            await until(lambda: consumer.counters.acked)
            await asyncio.to_thread(replica.await_replication_of, primary)
            with primary.frozen():
                for number in (1, 2, 3):
                    await store.add(record(f"m-{number}", key="k", payload=number))
                await until_async(partial(is_health, mq, "degraded", "down"), within=60)
                yield
                await until(lambda: 3 in handled)
                await until_async(partial(is_health, mq, "up"), within=90)
                primary.kill()
    assert handled == [0, 1, 2, 3]


async def test_work_goes_on_when_the_sentinels_replace_a_frozen_primary(redis_sentinels):
    async with relayed_across_freeze(redis_sentinels.url, redis_sentinels.primary, redis_sentinels.replica):
        await asyncio.to_thread(redis_sentinels.fail_over, kill=False)


@pytest.mark.usefixtures("redis_server")
@pytest.mark.parametrize("owner_of", ["q", "topology"])
async def test_work_goes_on_when_a_cluster_replaces_a_frozen_primary(owner_of):
    with RedisCluster.obtain() as cluster:
        primary = cluster.node_of(owner_of)
        replica = cluster.add_replica(primary)
        async with relayed_across_freeze(cluster.url, primary, replica):
            replica.execute("CLUSTER", "FAILOVER", "TAKEOVER")
