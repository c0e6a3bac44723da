"""The sets of versions on which the tests run, and the tests of each set. The manual's table is made from them.

This module needs only the standard library: it is read before anything is installed.
"""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).parents[2]
STATE = ROOT / ".venv" / "versions"
"""Holds the virtual environment of each set."""


@dataclass(frozen=True)
class Program:
    name: str
    version: str
    """The beginning of its version."""
    packages: tuple[str, ...] = ()
    """Its packages in conda-forge. Without any, the tests use the program that is installed."""
    variable: str = ""
    """Names its `bin` folder for `tests/services`. Without packages, it names the version, which those install."""


@dataclass(frozen=True)
class Tests:
    __test__ = False

    named: tuple[str, ...] = ()
    """Beginnings of the ids of tests, whatever their markers."""
    quick: tuple[str, ...] = ()
    """Folders, of which it has what `make test` runs without a server."""


@dataclass(frozen=True)
class VersionSet:
    name: str
    python: Program
    servers: tuple[Program, ...]
    has_lowest_dependencies: bool = False
    in_ci: Tests = Tests()
    """What CI runs on it, for each commit."""
    further: Tests = Tests()
    """What `make test-versions` runs besides."""

    def paths(self, *, only_ci: bool) -> list[str]:
        """Return the files and folders that have its tests."""
        paths = {each.partition("::")[0] for tests in self._lists(only_ci) for each in (*tests.quick, *tests.named)}
        outermost = [path for path in paths if not path.startswith(tuple(paths - {path}))]
        return [VERSION_CHECKS, *sorted(outermost)]

    def has(self, test: str, *, is_quick: bool, only_ci: bool) -> bool:
        return any(
            test.startswith((VERSION_CHECKS, *tests.named)) or (is_quick and test.startswith(tests.quick))
            for tests in self._lists(only_ci)
        )

    def _lists(self, only_ci: bool) -> list[Tests]:
        return [self.in_ci] if only_ci else [self.in_ci, self.further]


VERSION_CHECKS = "tests/versions/test_running.py"

INSTALLED_SERVERS = (
    Program("RabbitMQ", "3.10"),
    Program("PostgreSQL", "15"),
    Program("MariaDB", "10.11"),
    Program("Redis", "7.0"),
)

NEWEST = VersionSet(
    "newest",
    python=Program("Python", "3.15", ("python",)),
    servers=(
        Program("RabbitMQ", "4.2", ("rabbitmq-server",), "ACEMQ_RABBITMQ_BIN"),
        Program("PostgreSQL", "18", ("postgresql",), "ACEMQ_POSTGRES_BIN"),
        Program("MySQL", "9", ("mysql-server", "mysql-client"), "ACEMQ_MYSQL_BIN"),
        Program("Valkey", "9", ("valkey-server",), "ACEMQ_REDIS_BIN"),
        Program("Kafka", "4.4", variable="ACEMQ_KAFKA_VERSION"),
    ),
    in_ci=Tests(
        named=(
            "tests/transports/rabbitmq/test_conformance.py::TestQuorum",
            "tests/transports/sql/test_conformance.py::TestPostgreSQL",
            "tests/jobs/stores/redis/test_conformance.py::TestRedis::",
            "tests/jobs/stores/test_every_store.py",
            "tests/transports/kafka/test_patterns.py::test_a_retry_a_dead_letter_and_a_replay_reach_no_other_service",
            "tests/contrib/test_django_tasks.py::test_the_backend_and_the_harness_pass_the_tests_of_the_project",
        ),
        quick=("tests/core/", "tests/codec/", "tests/engine/consuming/"),
    ),
    further=Tests(
        named=(
            "tests/transports/rabbitmq/test_conformance.py",
            "tests/transports/redis/test_conformance.py",
            "tests/transports/sql/test_conformance.py::TestMariaDB",
            "tests/jobs/stores/redis/test_conformance.py",
            "tests/jobs/stores/sql/test_conformance.py::TestMariadb",
            "tests/jobs/stores/sql/test_conformance.py::TestPostgresql",
            "tests/transports/kafka/test_patterns.py",
            # RabbitMQ 4 counts deliveries in its own way.
            "tests/engine/consuming/test_delivery_limit.py",
            "tests/contrib/test_django_admin.py",
            "tests/contrib/test_django_tasks.py",
            "tests/drivers/test_neighbours.py::test_an_idle_worker_logs_nothing_and_is_not_traced",
            # Other versions skip these, or some of them.
            "tests/examples/test_django_shop.py",
            "tests/transports/sql/test_logins.py",
            "tests/transports/sql/test_raw.py::test_aiosqlite_in_autocommit_mode_is_refused",
        ),
        quick=("tests/engine/", "tests/control/", "tests/jobs/", "tests/patterns/", "tests/util/"),
    ),
)

OLDEST = VersionSet(
    "oldest",
    python=Program("Python", "3.11", ("python",)),
    servers=(*INSTALLED_SERVERS, Program("Kafka", "3.9", variable="ACEMQ_KAFKA_VERSION")),
    has_lowest_dependencies=True,
    in_ci=Tests(
        named=(
            "tests/transports/redis/test_conformance.py::TestRedis::",
            "tests/jobs/stores/sql/test_conformance.py::TestPostgresql",
            "tests/transports/kafka/test_patterns.py::test_a_retry_a_dead_letter_and_a_replay_reach_no_other_service",
            # These cover code that differs between the versions of a library.
            "tests/contrib/test_aio_pika.py",
            "tests/contrib/test_django_tasks.py::test_the_backend_and_the_harness_pass_the_tests_of_the_project",
            "tests/transports/aws/test_sending.py",
            "tests/transports/redis/test_driver.py",
            "tests/stores/test_storage_parameters.py",
            "tests/stores/test_once_session_ends.py",
        ),
        quick=("tests/codec/", "tests/engine/telemetry/", "tests/transports/rabbitmq/unit/"),
    ),
    further=Tests(
        named=(
            "tests/transports/rabbitmq/test_conformance.py",
            "tests/transports/redis/test_conformance.py",
            "tests/transports/sql/test_conformance.py::TestMariaDB",
            "tests/transports/sql/test_conformance.py::TestSQLite",
            "tests/jobs/stores/redis/test_conformance.py",
            "tests/jobs/stores/sql/test_conformance.py::TestMariadb",
            "tests/jobs/stores/sql/test_conformance.py::TestSqlite",
            "tests/transports/kafka/test_patterns.py",
            "tests/jobs/tasks/test_transactions.py",
            "tests/contrib/test_django_children.py",
            "tests/contrib/test_django_tasks.py",
            "tests/transports/rabbitmq/test_tls.py",
            "tests/transports/redis/test_bad_input.py",
            "tests/transports/redis/test_other_clients.py",
            "tests/transports/redis/test_tls.py",
        ),
    ),
)

PREVIOUS = VersionSet(
    "previous",
    python=Program("Python", "3.14", ("python",)),
    servers=(Program("MySQL", "8.4", ("mysql-server", "mysql-client"), "ACEMQ_MYSQL_BIN"),),
    further=Tests(
        named=(
            "tests/transports/sql/test_conformance.py::TestMariaDB",
            "tests/jobs/stores/sql/test_conformance.py::TestMariadb",
            "tests/transports/sql/test_logins.py",
        ),
        quick=("tests/core/", "tests/codec/", "tests/engine/", "tests/util/"),
    ),
)
"""The versions before the newest, which most teams run. CI leaves them out."""

SETS = {each.name: each for each in (NEWEST, PREVIOUS, OLDEST)}


def lower_bounds() -> dict[str, str]:
    """The lower bound of each library that acemq or one of its extras for users needs, and of aio-pika."""
    return _bounds(r">=([\w.]+)")


def minor_caps() -> dict[str, str]:
    """The upper bound of each such library that is held back within its major version."""
    return _bounds(r">=[\w.]+,<(\d+\.[\d.]+)")


def _bounds(pattern: str) -> dict[str, str]:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    extras = project["optional-dependencies"]
    requirements = [
        *project["dependencies"],
        *(each for extra in re.findall(r"[\w-]+(?=[,\]])", extras["all"][0]) for each in extras[extra]),
    ]
    found = (re.match(r"([\w-]+)(?:\[.*\])?" + pattern, each) for each in requirements)
    return {each[1]: each[2] for each in found if each}
