"""A server without an append-only file loses confirmed data, so a program must accept that before it starts."""

import asyncio
import shlex

import pytest

import acemq
from acemq import ConfigurationError, RedisIdempotencyStore, RedisPayloadStore, Topology
from acemq.jobs import Jobs
from tests.services.redis import RedisCluster
from tests.services.server import LOOPBACK
from tests.support.waiting import until

users = pytest.mark.parametrize("user", [acemq.connect, Jobs, RedisIdempotencyStore, RedisPayloadStore])


@pytest.fixture
def stock(start_redis):
    return start_redis(appendonly="no")


@users
async def test_it_is_refused_each_time_until_the_url_accepts_losses(stock, user):
    for _ in range(2):
        with pytest.raises(ConfigurationError, match=r"(?s)appendonly no.*\n +\?allow_loss=true$"):
            async with user(stock.url):
                pass
    assert stock.execute("DBSIZE") == 0
    for option in ("allow_loss", "allow_eviction"):
        async with user(f"{stock.url}?{option}=true"):
            pass


async def test_a_store_that_connects_at_its_first_call_refuses_each_call(stock):
    store = RedisPayloadStore(stock.url)
    for _ in range(2):
        with pytest.raises(ConfigurationError, match="appendonly no"):
            await store.put(b"scan")
    await store.close()


async def test_an_app_does_not_start_with_its_claims_there_but_does_while_the_server_is_down(stock):
    app = acemq.App("memory://")
    app.declare(Topology().queue("orders"))

    @app.consume("orders", int, idempotency=RedisIdempotencyStore(stock.url))
    async def book(order: int) -> None: ...

    with pytest.raises(ConfigurationError, match="appendonly no"):
        async with app.lifespan():
            pass
    stock.kill()
    async with app.lifespan():
        assert await app.mq.exists("orders")


async def test_the_command_of_the_error_is_enough(stock):
    with pytest.raises(ConfigurationError) as refusal:
        await acemq.connect(stock.url)
    words = shlex.split(str(refusal.value).splitlines()[1])
    assert words[:5] == ["redis-cli", "-h", LOOPBACK, "-p", str(stock.port)]
    stock.execute(*words[5:])
    async with acemq.connect(stock.url) as mq:
        assert mq.capabilities.durable


@pytest.mark.parametrize("has_replica", [False, True])
@pytest.mark.parametrize("allows_config", [False, True])
async def test_the_advice_can_be_followed_on_that_server(stock, start_redis, allows_config, has_replica):
    if has_replica:
        start_redis(replica_of=stock).await_replication_of(stock)
    if not allows_config:
        stock.execute("ACL", "SETUSER", "default", "-config")
    for user in (acemq.connect, Jobs, RedisIdempotencyStore):
        with pytest.raises(ConfigurationError) as refusal:
            async with user(stock.url):
                pass
        text = str(refusal.value)
        assert ("config set" in text, "laptop" in text) == (allows_config, allows_config)
        assert ("after a failover" in text) == has_replica
        assert ("?replicas=1" in text) == (user is acemq.connect and (has_replica or not allows_config))


@pytest.mark.parametrize("option", ["allow_loss=true", "replicas=1"])
async def test_the_jobs_of_a_connection_follow_its_url(stock, start_redis, option):
    start_redis(replica_of=stock).await_replication_of(stock)
    async with acemq.connect(f"{stock.url}?{option}") as mq, mq.jobs() as jobs:
        assert not jobs.store.capabilities.durable


async def test_a_running_service_goes_on_when_its_server_has_lost_the_file(redis_server):
    handled, store = [], RedisPayloadStore(redis_server.url)
    async with acemq.connect(redis_server.url) as mq:
        await mq.declare(Topology().queue("orders"))
        async with store:
            key = await store.put(b"scan")
        redis_server.execute("CONFIG", "SET", "appendonly", "no")
        redis_server.execute("CLIENT", "KILL", "TYPE", "normal")
        await until(lambda: not mq.capabilities.durable)
        async with store, mq.consume("orders", int, handled.append):
            assert await store.get(key) == b"scan"
            await mq.send("orders", 1)
            await until(lambda: handled)


async def test_a_server_that_does_not_tell_is_accepted(stock):
    async def copy(reader, writer):
        while data := await reader.read(1 << 20):
            writer.write(data.replace(b"aof_enabled:", b"aof_unnamed:"))
        writer.close()

    async def relay(reader, writer):
        answers, commands = await asyncio.open_connection(LOOPBACK, stock.port)
        await asyncio.gather(copy(reader, commands), copy(answers, writer))

    async with (
        await asyncio.start_server(relay, LOOPBACK, 0) as server,
        acemq.connect(stock.url_through(server.sockets[0].getsockname()[1])) as mq,
    ):
        assert mq.capabilities.notes[0].startswith("appendonly unknown")


@pytest.mark.full
async def test_each_primary_of_a_cluster_needs_the_file():
    with RedisCluster.obtain() as cluster:
        for node in cluster.nodes:
            node.execute("CONFIG", "SET", "appendonly", "no")
            with pytest.raises(ConfigurationError, match=f":{node.port} has appendonly no"):
                await acemq.connect(cluster.url)
            node.execute("CONFIG", "SET", "appendonly", "yes")
