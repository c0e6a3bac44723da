"""The sets of servers on which the tests run. The manual's table is made from them.

This module needs only the standard library: it is read before anything is installed.
"""

from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).parents[2]


@dataclass(frozen=True)
class Program:
    name: str
    version: str
    """The beginning of its version."""
    packages: tuple[str, ...] = ()
    """Its packages in conda-forge."""
    variable: str = ""
    """Names its `bin` folder for `tests/services`. Without packages, it names the version, which those install."""


@dataclass(frozen=True)
class VersionSet:
    name: str
    servers: tuple[Program, ...]
    """They replace the servers that are installed."""


SET_VARIABLE = "ACEMQ_VERSION_SET"
"""Names the set on which the tests run."""

INSTALLED_SERVERS = (
    Program("RabbitMQ", "3.10"),
    Program("PostgreSQL", "15"),
    Program("MariaDB", "10.11"),
    Program("Redis", "7.0"),
)
"""Those of Debian 12."""

NEWEST = VersionSet(
    "newest",
    servers=(
        Program("RabbitMQ", "4.2", ("rabbitmq-server",), "ACEMQ_RABBITMQ_BIN"),
        Program("PostgreSQL", "18", ("postgresql",), "ACEMQ_POSTGRES_BIN"),
        Program("MySQL", "9", ("mysql-server", "mysql-client"), "ACEMQ_MYSQL_BIN"),
        Program("Valkey", "9", ("valkey-server",), "ACEMQ_REDIS_BIN"),
        Program("Kafka", "4.4", variable="ACEMQ_KAFKA_VERSION"),
    ),
)

OLDEST = VersionSet(
    "oldest",
    servers=(
        Program("MySQL", "8.4", ("mysql-server", "mysql-client"), "ACEMQ_MYSQL_BIN"),
        Program("Kafka", "3.9", variable="ACEMQ_KAFKA_VERSION"),
    ),
)
"""Its other servers are those that are installed."""

SETS = {each.name: each for each in (NEWEST, OLDEST)}
