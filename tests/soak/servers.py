"""The two servers of a run: a broker, and a PostgreSQL for the outbox. The jobs are in Redis if that is the broker."""

import asyncio
import os
import re
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

import acemq
from acemq import DbJobStore, DbOutboxStore
from tests.services import Kafka, KafkaCluster, MariaDB, PostgreSQL, RabbitMQ, RabbitMQCluster, RedisServer, Server
from tests.services.rabbitmq import BIN_VARIABLE
from tests.services.server import LOOPBACK
from tests.soak.program import LEASE, WORKERS
from tests.support.proxy import Proxy
from tests.versions.install import install_program
from tests.versions.sets import NEWEST

RABBITMQ_CLUSTER = "rabbitmq-cluster"
KAFKA_CLUSTER = "kafka-cluster"
DURABLE_BROKERS = ("rabbitmq", RABBITMQ_CLUSTER, KAFKA_CLUSTER, "redis", "postgresql")
WITHOUT_DISK = "redis-without-disk"
"""It loses its messages at each kill, so a run on it must fail."""
MAX_SERVER_STARTS = 30


@dataclass(frozen=True)
class Servers:
    broker: Server
    database: Server

    def nodes(self, name):
        """Return the processes of the `broker` or the `database`."""
        server = getattr(self, name)
        return server.nodes if isinstance(server, RabbitMQCluster | KafkaCluster) else [server]

    def proxies(self, name, worker):
        """Return the proxies through which a worker reaches a server, by the port of each node. They are not open."""
        return {node.port: _proxy_to(node, worker) for node in self.nodes(name)}

    def with_database(self, database):
        """Return the servers after a failover."""
        return Servers(database if self.broker is self.database else self.broker, database)

    def urls(self, ports):
        """Return the URLs of a worker. `ports`: by the port of each node, the one through which it reaches that."""
        broker, database = (
            re.sub(r"(?<=:)\d+\b", lambda port: str(ports.get(int(port[0]), port[0])), server.url)
            for server in (self.broker, self.database)
        )
        options, job_store = _lease_option(self.broker), database
        if isinstance(self.broker, RedisServer):
            job_store = broker
            if not self.broker.has_aof:
                options, job_store = f"{options}&allow_loss=true", f"{broker}?allow_loss=true"
        return {"broker": f"{broker}?{options}", "database": database, "job_store": job_store}

    async def create_tables(self):
        for store in (DbOutboxStore(self.database.url), DbJobStore(self.database.url)):
            await store.create()
            await store.close()
        if isinstance(self.broker, PostgreSQL):
            async with acemq.connect(f"{self.broker.url}?create_schema=true"):
                pass

    def megabytes_on_disk(self):
        folders = [node.home for name in ("broker", "database") for node in self.nodes(name)]
        return (
            sum(_size(os.path.join(at, name)) for each in folders for at, _, names in os.walk(each) for name in names)
            >> 20
        )


@contextmanager
def start_servers(broker, database="postgresql", *, may_share=False):
    """`may_share`: one server is both the broker and the database, if they are of one kind."""
    with ExitStack() as stack:
        first = stack.enter_context(_obtain(broker))
        yield Servers(first, first if may_share and broker == database else stack.enter_context(_obtain(database)))


async def restart(server, *, after):
    """Kill the server, and start it after so many seconds."""
    await asyncio.to_thread(server.kill)
    await asyncio.sleep(after)
    for _ in range(MAX_SERVER_STARTS - 1):
        try:
            return await asyncio.to_thread(server.start)
        except RuntimeError:  # PostgreSQL refuses to start while a child of the killed server is left.
            await asyncio.sleep(1)
    return await asyncio.to_thread(server.start)


def title_of(server):
    """Return its name and version, as the server says them."""
    if isinstance(server, RabbitMQCluster | KafkaCluster):
        return f"{title_of(server.nodes[0])}, {len(server.nodes)} nodes"
    if isinstance(server, Kafka):
        return f"Kafka {server.version}"
    if isinstance(server, RabbitMQ):
        return "RabbitMQ " + server.ctl("eval", "rabbit_misc:version().").strip('"\n')
    if isinstance(server, PostgreSQL):
        return "PostgreSQL " + server.execute("SHOW server_version").split()[0]
    if isinstance(server, MariaDB):
        return f"{server.title} " + server.execute("SELECT version()").strip().partition("-")[0]
    info = server.info("server")
    return f"Valkey {info['valkey_version']}" if "valkey_version" in info else f"Redis {info['redis_version']}"


def _proxy_to(node, worker):
    if isinstance(node, Kafka):
        detour = node.detours[worker]
        return Proxy(LOOPBACK, detour.node_port, port=detour.proxy_port)
    return Proxy(LOOPBACK, node.port)


def _lease_option(broker):
    """Return the option of the URL with which the messages of a silent worker go to the others after `LEASE`."""
    if isinstance(broker, RabbitMQ | RabbitMQCluster):
        return "heartbeat=2"  # RabbitMQ closes a connection after two silent heartbeats.
    return f"{'session_timeout' if isinstance(broker, KafkaCluster) else 'lease'}={LEASE.total_seconds():.0f}"


def _obtain(name):
    if name == KAFKA_CLUSTER:
        return KafkaCluster(detours=WORKERS)
    if name == "mariadb":
        return MariaDB.obtain(max_connections="400")
    if name == "postgresql":
        return PostgreSQL.obtain(max_wal_size="256MB", autovacuum_naptime="10s", max_prepared_transactions="1")
    if name in ("rabbitmq", RABBITMQ_CLUSTER):
        if not os.environ.get(BIN_VARIABLE):
            (program,) = (each for each in NEWEST.servers if each.variable == BIN_VARIABLE)
            os.environ[BIN_VARIABLE] = str(install_program(program))
        return RabbitMQCluster() if name == RABBITMQ_CLUSTER else RabbitMQ.obtain()
    return RedisServer.obtain(appendonly="no" if name == WITHOUT_DISK else "yes", appendfsync="always")


def _size(path):
    try:
        return os.stat(path).st_size
    except FileNotFoundError:  # the server has deleted it meanwhile
        return 0
