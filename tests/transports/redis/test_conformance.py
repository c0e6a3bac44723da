"""Redis as the broker: a single server, and a cluster of three."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from datetime import timedelta
from urllib.parse import urlsplit

import pytest

import acemq
from acemq._drivers.redis.address import RedisNode
from acemq._drivers.redis.connector import RedisConnector
from acemq.core.transport import Transport
from acemq.testing.conformance import TcpFaults, Timing, TransportConformance
from acemq.transports.redis import transport
from tests.services import RedisCluster, RedisServer
from tests.transports.redis.client import IS_FULL_SCALE

BROKEN = b"what was meant to be there"
WRONG_PASSWORD = "not-the-password"
TIMED = {f"C-{number:03}" for number in (70, 71, *range(79, 91), 95, 122, 124, 126)}
"""Scenarios in which a call must end within a few steps. The others only wait for that long."""
WAIT_FOR_DEFAULT_LEASE = {"C-078", "C-082"}
LONG = frozenset(f"C-{number:03}" for number in (23, 66, 78, 80, 82, 83, 85, 92, 101, 103, 105, 107, 111, 136, 137))


class OnRedis(TransportConformance):
    version = acemq.__version__
    nodes: list[RedisServer]

    @pytest.fixture(autouse=True)
    def pace(self, request: pytest.FixtureRequest) -> None:
        scenario = request.function.scenario.id
        step = timedelta(milliseconds=500 if scenario in TIMED else 100)
        self.timing = Timing(step=step, silence=timedelta(seconds=20))
        self.query = "?lease=5" if scenario in WAIT_FOR_DEFAULT_LEASE and not IS_FULL_SCALE else ""

    def server(self) -> str:
        return f"Redis {self.nodes[0].info('server')['redis_version']}"

    def node_of(self, key: str) -> RedisServer:
        return self.nodes[0]

    async def put_raw(self, queue: str, body: bytes) -> None:
        self._add(queue, "b", body)

    async def put_malformed(self, queue: str) -> bytes:
        self._add(queue, "h", "no headers", "b", BROKEN)
        return BROKEN

    def no_access(self) -> tuple[Transport, str]:
        return self.make(credentials=acemq.Credentials("stranger", WRONG_PASSWORD)), WRONG_PASSWORD

    def unverified(self) -> Transport:
        return transport(f"{self.nodes[0].url.replace('redis', 'rediss', 1)}?tls_verify=false")

    def _add(self, queue: str, *fields: str | bytes) -> None:
        start = f"acemq:q:{{{queue}}}:"
        self.node_of(start).execute("XADD", f"{start}s0", "*", *fields)
        self.node_of(start).execute("RPUSH", f"{start}b", 1)


def faults_of(server: RedisServer) -> TcpFaults:
    def restart() -> None:
        server.kill()
        server.start()

    return TcpFaults(
        server.url,
        restart=restart,
        wipe=lambda: server.execute("FLUSHALL"),
        block=lambda on: server.execute("CONFIG", "SET", "maxmemory", int(on)),
    )


@pytest.mark.full
@pytest.mark.ci
class TestRedis(OnRedis):
    label = "redis"
    slow = LONG

    @pytest.fixture(autouse=True)
    def between(self, start_redis: Callable[..., RedisServer]) -> Iterator[None]:
        self.nodes = [start_redis()]
        with faults_of(self.nodes[0]) as self.tcp:
            yield

    def make(self, **options: object) -> Transport:
        return self.tcp.behind(lambda url: transport(url + self.query, **options))

    def faults(self) -> TcpFaults:
        return self.tcp


class Route:
    """The port of a proxy for one client and one node."""

    def __init__(self, url: str) -> None:
        self.port = urlsplit(url).port


class ClusterFaults:
    """Makes each fault on all nodes."""

    def __init__(self, proxies: dict[int, TcpFaults]) -> None:
        self._proxies = proxies
        self.routes: dict[str, dict[int, Route]] = {}
        """By the name of the client and the port of the node."""

    def new_client(self) -> str:
        name = f"client-{len(self.routes)}"
        self.routes[name] = {port: proxy.behind(Route) for port, proxy in self._proxies.items()}
        return name

    async def abandon(self, client) -> None:
        for port, route in self.routes[client.options.name].items():
            await self._proxies[port].abandon(route)

    def __getattr__(self, fault: str):
        return lambda *on: asyncio.gather(*(getattr(proxy, fault)(*on) for proxy in self._proxies.values()))


@pytest.mark.full
class TestRedisCluster(OnRedis):
    label = "redis-cluster"

    @pytest.fixture(autouse=True)
    def shorten(self, request: pytest.FixtureRequest) -> None:
        if request.function.scenario.id in LONG and not IS_FULL_SCALE:
            pytest.skip("it mostly waits; ACEMQ_FULL_SCALE=1 runs it on the cluster, too")

    @pytest.fixture(autouse=True)
    def between(self, redis_cluster: RedisCluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
        """Nodes announce their own ports, so each connection is led to its proxy when it is opened."""
        connect = RedisConnector.connect

        async def connect_through_proxy(connector, node, *check):
            route = self.proxies.routes[connector._name][node.port]
            connection = await connect(connector, RedisNode(node.host, route.port), *check)
            connection.node = node
            return connection

        monkeypatch.setattr(RedisConnector, "connect", connect_through_proxy)
        self.cluster, self.nodes = redis_cluster, redis_cluster.nodes
        redis_cluster.execute("FLUSHALL")
        with ExitStack() as stack:
            self.proxies = ClusterFaults({node.port: stack.enter_context(faults_of(node)) for node in self.nodes})
            yield
        redis_cluster.start()

    def make(self, **options: object) -> Transport:
        return transport(self.cluster.url + self.query, **{**options, "name": self.proxies.new_client()})

    def unverified(self) -> Transport:
        url = self.cluster.url.replace("redis", "rediss", 1)
        return transport(f"{url}?tls_verify=false", name=self.proxies.new_client())

    def node_of(self, key: str) -> RedisServer:
        return self.cluster.node_of(key)

    def faults(self) -> ClusterFaults:
        return self.proxies
