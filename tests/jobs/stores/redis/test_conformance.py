"""The conformance suite on the job store in Redis."""

import secrets
import socket
from contextlib import ExitStack

import pytest

import acemq
from acemq import RedisJobStore
from acemq.testing.conformance import Impossible, JobStoreConformance, TcpFaults


class OnRedis(JobStoreConformance):
    version = acemq.__version__

    @pytest.fixture(autouse=True)
    def cleaning_up(self):
        with ExitStack() as self.cleanup:
            yield

    async def make(self, clock):
        return RedisJobStore(self.url, clock=clock)

    async def make_small(self, clock, max_active):
        return RedisJobStore(self.url, clock=clock, prefix="small", max_active=max_active)

    async def make_neighbour(self, clock):
        return RedisJobStore(self.url, clock=clock, prefix="other")

    async def make_unreachable(self):
        deaf = self.cleanup.enter_context(socket.socket())
        deaf.bind(("127.0.0.1", 0))
        scheme, password = self.url.partition(":")[0], secrets.token_hex(8)
        return RedisJobStore(f"{scheme}://:{password}@127.0.0.1:{deaf.getsockname()[1]}"), password


@pytest.mark.full
@pytest.mark.ci
class TestRedis(OnRedis):
    label = "jobs on Redis"

    @pytest.fixture(autouse=True)
    def server(self, redis_url):
        self.url = redis_url

    async def make_behind_proxy(self, clock):
        faults = self.cleanup.enter_context(TcpFaults(self.url))
        return RedisJobStore(faults.url, clock=clock), faults


@pytest.mark.full
class TestRedisCluster(OnRedis):
    label = "jobs on a Redis cluster"

    @pytest.fixture(autouse=True)
    def server(self, redis_cluster_url):
        self.url = redis_cluster_url

    async def make_behind_proxy(self, clock):
        raise Impossible("the nodes name their own addresses")
