"""Redis as the broker: a single server, and a cluster of three."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from datetime import timedelta
from urllib.parse import urlsplit

import pytest

import acemq
from acemq._redis.address import RedisNode
from acemq._redis.connector import RedisConnector
from acemq.testing.conformance import TcpFaults, Timing, TransportConformance
from acemq.transport import Transport
from acemq.transports.redis import transport
from tests.services import RedisCluster, RedisServer

BROKEN = b"what was meant to be there"
WRONG_PASSWORD = "not-the-password"


class OnRedis(TransportConformance):
    version = acemq.__version__
    timing = Timing(step=timedelta(milliseconds=500), silence=timedelta(seconds=20))
    nodes: list[RedisServer]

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


class TestRedis(OnRedis):
    label = "redis"
    slow = frozenset({"C-066", "C-078", "C-092", "C-101", "C-103"})

    @pytest.fixture(autouse=True)
    def between(self, start_redis: Callable[..., RedisServer]) -> Iterator[None]:
        self.nodes = [start_redis()]
        with faults_of(self.nodes[0]) as self.tcp:
            yield

    def make(self, **options: object) -> Transport:
        return self.tcp.behind(lambda url: transport(url, **options))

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


@pytest.mark.slow
class TestRedisCluster(OnRedis):
    label = "redis-cluster"

    @pytest.fixture(autouse=True)
    def between(self, redis_cluster: RedisCluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
        """Nodes announce their own ports, so each connection is led to its proxy when it is opened."""
        connect = RedisConnector.connect

        async def connect_through_proxy(connector, node):
            route = self.proxies.routes[connector._name][node.port]
            connection = await connect(connector, RedisNode(node.host, route.port))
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
        return transport(self.cluster.url, **{**options, "name": self.proxies.new_client()})

    def node_of(self, key: str) -> RedisServer:
        return self.cluster.node_of(key)

    def faults(self) -> ClusterFaults:
        return self.proxies
