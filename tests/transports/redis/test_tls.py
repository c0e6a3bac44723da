"""TLS on a cluster and through sentinels. Certificates have the name localhost, and nodes announce 127.0.0.1."""

import asyncio
from contextlib import asynccontextmanager

import pytest

import acemq
from acemq import RedisJobStore, StoreUnavailableError, Tls
from acemq.errors import SecurityError
from acemq.jobs import Jobs
from tests.jobs.cluster import end_of
from tests.services import RedisCluster, RedisSentinels
from tests.services.server import LOOPBACK
from tests.support.tiers import full_after
from tests.support.waiting import QUICK, until
from tests.transports.redis.client import LIMIT

pytestmark = pytest.mark.services


def certified(kind, name="localhost", **settings):
    group = kind.obtain(tls=True, password="p", **settings)
    for node in group.nodes:
        node.certify(name)
    return group


def url_of(group):
    return group.url.replace(LOOPBACK, "localhost")


def tls_of(group, **options):
    return Tls(ca_file=group.nodes[0].ca_file, **options)


@pytest.fixture(scope="module")
def shared_cluster():
    with certified(RedisCluster) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    yield shared_cluster
    shared_cluster.execute("CONFIG", "SET", "cluster-preferred-endpoint-type", "ip")


@pytest.fixture(scope="module")
def sentinels():
    with certified(RedisSentinels) as sentinels:
        yield sentinels


@pytest.fixture(params=full_after(1, ["cluster", "sentinels"]))
def group(request):
    return request.getfixturevalue(request.param)


@asynccontextmanager
async def program(url, tls):
    """Yields a check that a job runs, and that messages pass a queue on each node of a cluster."""
    received = asyncio.Queue()

    async def handle(message):
        received.put_nowait(message.payload)
        return acemq.Ack.accept()

    async def check():
        for queue in "abc":
            await mq.send(queue, queue)
            assert await asyncio.wait_for(received.get(), LIMIT.seconds) == queue
        assert await end_of(await task.enqueue()) == ("succeeded", 1)

    async with acemq.connect(url, tls=tls, reconnect=QUICK) as mq, Jobs(RedisJobStore(url, tls=tls)) as jobs:
        task = jobs.task("nothing")(lambda: None)
        await jobs.work("default")
        for queue in "abc":
            await mq.declare(acemq.Topology().queue(queue))
            await mq.consume(queue, str, handle)
        yield check


async def assert_refused(url, tls, error, text):
    for opening in (acemq.connect(url, tls=tls), Jobs(RedisJobStore(url, tls=tls))):
        with pytest.raises(error, match=text):
            async with opening:
                pass


@pytest.mark.full
async def test_certificate_needs_the_address_that_a_node_announces(group):
    await assert_refused(url_of(group), tls_of(group), SecurityError, f"of {LOOPBACK}:.*mismatch.*server_name")


async def test_unknown_authority_is_refused(group):
    await assert_refused(url_of(group), None, SecurityError, "of localhost:.*ca_file")


@pytest.mark.full
@pytest.mark.ci
async def test_server_name_applies_to_every_node(group):
    await assert_refused(url_of(group), tls_of(group, server_name="other"), SecurityError, "not valid for 'other'")
    async with program(group.url, tls_of(group, server_name="localhost")) as check:
        await check()


async def test_settings_of_the_url_apply_to_every_node(group):
    url = f"{group.url}?tls_ca_file={group.nodes[0].ca_file}&tls_server_name="
    await assert_refused(f"{url}other", None, SecurityError, "not valid for 'other'")
    async with program(f"{url}localhost", None) as check:
        await check()


@pytest.mark.full
async def test_plain_url_gets_the_advice_to_use_tls(group):
    for url in (group.url, group.nodes[0].url):
        with pytest.raises(StoreUnavailableError, match="begin the URL with rediss"):
            async with Jobs(url.replace("rediss", "redis")):
                pass


@pytest.mark.full
@pytest.mark.parametrize("endpoint", ["hostname", "unknown-endpoint"])
async def test_cluster_that_announces_names_or_no_hosts(cluster, endpoint):
    cluster.execute("CONFIG", "SET", "cluster-announce-hostname", "localhost")
    cluster.execute("CONFIG", "SET", "cluster-preferred-endpoint-type", endpoint)
    await until(lambda: all(each.count("localhost") == 3 for each in cluster.execute("CLUSTER", "NODES")))
    async with program(url_of(cluster), tls_of(cluster)) as check:
        await check()


@pytest.mark.full
async def test_sentinel_that_announces_names(sentinels):
    for setting in ("resolve-hostnames", "announce-hostnames"):
        sentinels.sentinel.execute("SENTINEL", "CONFIG", "SET", setting, "yes")
    sentinels.sentinel.execute("SENTINEL", "MONITOR", "named", "localhost", sentinels.primary.port, 1)
    async with program(url_of(sentinels).replace("/main", "/named"), tls_of(sentinels)) as check:
        await check()


@pytest.mark.full
async def test_failover_with_client_certificates_and_certificates_for_addresses():
    with certified(RedisSentinels, LOOPBACK, tls_auth_clients="yes") as group:
        async with program(group.url, tls_of(group, cert_file=group.primary.cert_file)) as check:
            await check()
            await asyncio.to_thread(group.await_replication)
            await asyncio.to_thread(group.fail_over)
            await check()


@pytest.mark.full
async def test_promotion_in_a_cluster():
    with certified(RedisCluster) as cluster:
        primary = cluster.node_of("acemq:jobs")
        replica = cluster.add_replica(primary)
        async with program(cluster.url, tls_of(cluster, server_name="localhost")) as check:
            await check()
            await asyncio.to_thread(replica.await_replication_of, primary)
            primary.kill()
            await asyncio.to_thread(cluster.await_promotion, replica)
            await check()
