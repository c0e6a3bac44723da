"""Private, disposable servers for tests: on free ports of the loopback, with their data in a folder of their own.

    with RabbitMQ.obtain(consumer_timeout=timedelta(seconds=2)) as server:
        ...  # server.url, server.kill(), server.restart(), server.ctl("list_queues")

    with PostgreSQL.obtain() as server:
        url = server.create_database("mine")

A server that somebody else started is never used and never touched: what is killed here is killed by the id under
which it was started here. All calls block; in a coroutine use `asyncio.to_thread(server.restart)`.
"""

from tests.services.databases import Database, LocalDatabase, MariaDB, PostgreSQL
from tests.services.kafka import Kafka, KafkaCluster
from tests.services.prometheus import Prometheus, promtool
from tests.services.rabbitmq import RIPE, LocalRabbitMQ, RabbitMQ, RabbitMQCluster, Setting
from tests.services.redis import RedisCluster, RedisSentinels, RedisServer
from tests.services.server import CannotBeHad, LocalServer, Server, free_ports, nearest, require_programs

__all__ = [
    "RIPE",
    "CannotBeHad",
    "Database",
    "Kafka",
    "KafkaCluster",
    "LocalDatabase",
    "LocalRabbitMQ",
    "LocalServer",
    "MariaDB",
    "PostgreSQL",
    "Prometheus",
    "RabbitMQ",
    "RabbitMQCluster",
    "RedisCluster",
    "RedisSentinels",
    "RedisServer",
    "Server",
    "Setting",
    "free_ports",
    "nearest",
    "promtool",
    "require_programs",
]
