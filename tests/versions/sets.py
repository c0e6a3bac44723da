"""The sets of servers on which the tests run, and the tests of each set. The manual's table is made from them.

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
    in_ci: tuple[str, ...]
    """Beginnings of the ids of the tests that CI runs on it, whatever their markers."""
    further: tuple[str, ...]
    """Those of the tests that `make test-versions` runs besides."""

    def paths(self, *, only_ci: bool) -> list[str]:
        """Return the files that have its tests."""
        return list(dict.fromkeys(each.partition("::")[0] for each in self._tests(only_ci)))

    def has(self, test: str, *, only_ci: bool) -> bool:
        return test.startswith(self._tests(only_ci))

    def _tests(self, only_ci: bool) -> tuple[str, ...]:
        return (VERSION_CHECKS, *self.in_ci, *(() if only_ci else self.further))


VERSION_CHECKS = "tests/versions/test_running.py"

INSTALLED_SERVERS = (
    Program("RabbitMQ", "3.10"),
    Program("PostgreSQL", "15"),
    Program("MariaDB", "10.11"),
    Program("Redis", "7.0"),
)
"""Those of Debian 12."""

_ON_KAFKA = "tests/transports/kafka/test_patterns.py::test_a_retry_a_dead_letter_and_a_replay_reach_no_other_service"
_ON_EACH_SERVER = (
    "tests/transports/rabbitmq/test_conformance.py",
    "tests/transports/redis/test_conformance.py",
    "tests/transports/sql/test_conformance.py::TestMariaDB",
    "tests/transports/sql/test_conformance.py::TestPostgreSQL",
    "tests/transports/sql/test_logins.py",
    "tests/transports/kafka/test_patterns.py",
    "tests/jobs/stores/redis/test_conformance.py",
    "tests/jobs/stores/sql/test_conformance.py::TestMariadb",
    "tests/jobs/stores/sql/test_conformance.py::TestPostgresql",
)

NEWEST = VersionSet(
    "newest",
    servers=(
        Program("RabbitMQ", "4.2", ("rabbitmq-server",), "ACEMQ_RABBITMQ_BIN"),
        Program("PostgreSQL", "18", ("postgresql",), "ACEMQ_POSTGRES_BIN"),
        Program("MySQL", "9", ("mysql-server", "mysql-client"), "ACEMQ_MYSQL_BIN"),
        Program("Valkey", "9", ("valkey-server",), "ACEMQ_REDIS_BIN"),
        Program("Kafka", "4.4", variable="ACEMQ_KAFKA_VERSION"),
    ),
    in_ci=(
        "tests/transports/rabbitmq/test_conformance.py::TestQuorum",
        "tests/transports/sql/test_conformance.py::TestPostgreSQL",
        "tests/jobs/stores/redis/test_conformance.py::TestRedis::",
        "tests/jobs/stores/test_every_store.py",
        _ON_KAFKA,
    ),
    further=(
        *_ON_EACH_SERVER,
        "tests/engine/consuming/test_delivery_limit.py",  # RabbitMQ 4 counts deliveries in its own way.
        "tests/transports/rabbitmq/test_prefetch_mark.py",
        "tests/crash/test_ordered_killed.py::test_the_order_outlasts_deploys_that_add_and_remove_concurrency",
    ),
)

OLDEST = VersionSet(
    "oldest",
    servers=(
        Program("MySQL", "8.4", ("mysql-server", "mysql-client"), "ACEMQ_MYSQL_BIN"),
        Program("Kafka", "3.9", variable="ACEMQ_KAFKA_VERSION"),
    ),
    in_ci=(
        "tests/transports/redis/test_conformance.py::TestRedis::",
        "tests/jobs/stores/sql/test_conformance.py::TestPostgresql",
        "tests/jobs/stores/test_every_store.py",
        _ON_KAFKA,
    ),
    further=_ON_EACH_SERVER,
)
"""Its other servers are those that are installed. MySQL takes the place of MariaDB, which `make test-full` has."""

SETS = {each.name: each for each in (NEWEST, OLDEST)}
