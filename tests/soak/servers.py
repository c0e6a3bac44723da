"""The two servers of a run: a broker, and a PostgreSQL for the outbox. The jobs are in Redis if that is the broker."""

from __future__ import annotations

import os
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

import acemq
from acemq import DbJobStore, DbOutboxStore
from tests.services import PostgreSQL, RabbitMQ, RedisServer, Server
from tests.services.rabbitmq import BIN_VARIABLE
from tests.soak.program import LEASE
from tests.versions.install import install_program
from tests.versions.sets import NEWEST

DURABLE_BROKERS = ("rabbitmq", "redis", "postgresql")
WITHOUT_DISK = "redis-without-disk"
"""It loses its messages at each kill, so a run on it must fail."""


@dataclass(frozen=True)
class Servers:
    broker: Server
    database: Server

    def urls(self, broker_port, database_port):
        """Return the URLs of a worker, which reaches the servers through these ports."""
        broker, database = (
            server.url.replace(f":{server.port}", f":{port}")
            for server, port in ((self.broker, broker_port), (self.database, database_port))
        )
        # RabbitMQ has no leases. It closes a connection after two silent heartbeats.
        query = "heartbeat=2" if isinstance(self.broker, RabbitMQ) else f"lease={LEASE.total_seconds():.0f}"
        job_store = broker if isinstance(self.broker, RedisServer) else database
        return {"broker": f"{broker}?{query}", "database": database, "job_store": job_store}

    async def create_tables(self):
        for store in (DbOutboxStore(self.database.url), DbJobStore(self.database.url)):
            await store.create()
            await store.close()
        if isinstance(self.broker, PostgreSQL):
            async with acemq.connect(f"{self.broker.url}?create_schema=true"):
                pass

    def megabytes_on_disk(self):
        folders = (self.broker.home, self.database.home)
        return (
            sum(_size(os.path.join(at, name)) for each in folders for at, _, names in os.walk(each) for name in names)
            >> 20
        )


@contextmanager
def start_servers(broker):
    with ExitStack() as stack:
        yield Servers(stack.enter_context(_obtain(broker)), stack.enter_context(_obtain("postgresql")))


def title_of(server):
    """Return its name and version, as the server says them."""
    if isinstance(server, RabbitMQ):
        return "RabbitMQ " + server.ctl("eval", "rabbit_misc:version().").strip('"\n')
    if isinstance(server, PostgreSQL):
        return "PostgreSQL " + server.execute("SHOW server_version").split()[0]
    info = server.info("server")
    return f"Valkey {info['valkey_version']}" if "valkey_version" in info else f"Redis {info['redis_version']}"


def _obtain(name):
    if name == "postgresql":
        return PostgreSQL.obtain(max_wal_size="256MB", autovacuum_naptime="10s")
    if name == "rabbitmq":
        if not os.environ.get(BIN_VARIABLE):
            (program,) = (each for each in NEWEST.servers if each.variable == BIN_VARIABLE)
            os.environ[BIN_VARIABLE] = str(install_program(program))
        return RabbitMQ.obtain()
    return RedisServer.obtain(appendonly="no" if name == WITHOUT_DISK else "yes", appendfsync="always")


def _size(path):
    try:
        return os.stat(path).st_size
    except FileNotFoundError:  # the server has deleted it meanwhile
        return 0
