"""The sets of versions on which the tests run, and the tests of each set. The manual's table is made from them.

This module needs only the standard library: it is read before anything is installed.
"""

from __future__ import annotations

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).parents[2]
STATE = ROOT / ".venv" / "versions"
"""Holds the virtual environment of each set, and the list of the tests that passed in its last run."""


@dataclass(frozen=True)
class Program:
    name: str
    version: str
    """The beginning of its version."""
    packages: tuple[str, ...] = ()
    """Its packages in conda-forge. Without any, the tests use the program that is installed."""
    variable: str = ""
    """Names its `bin` folder for `tests/services`."""


@dataclass(frozen=True)
class VersionSet:
    name: str
    python: Program
    servers: tuple[Program, ...]
    has_lowest_dependencies: bool = False
    tests: tuple[str, ...] = ("tests/",)
    """Beginnings of test ids. Each set also has the quick tests, and none has the slow ones."""

    @property
    def passed_file(self) -> Path:
        return STATE / f"{self.name}.passed"

    @property
    def paths(self) -> list[str]:
        """The files and folders that have its tests."""
        paths = {each.partition("::")[0] for each in (*QUICK, *self.tests)}
        outermost = [path for path in paths if not path.startswith(tuple(paths - {path}))]
        return [VERSION_CHECKS, *sorted(outermost)]

    def has(self, test: str, *, needs_server: bool) -> bool:
        return test.startswith((VERSION_CHECKS, *self.tests)) or (test.startswith(QUICK) and not needs_server)


VERSION_CHECKS = "tests/versions/test_running.py"
QUICK = ("tests/engine/", "tests/ops/", "tests/unit/")
"""`make test-quick` runs the tests of these folders that need no server."""

INSTALLED_SERVERS = (
    Program("RabbitMQ", "3.10"),
    Program("PostgreSQL", "15"),
    Program("MariaDB", "10.11"),
    Program("Redis", "7.0"),
)

NEWEST = VersionSet(
    "newest",
    python=Program("Python", "3.14", ("python",)),
    servers=(
        Program("RabbitMQ", "4.2", ("rabbitmq-server",), "ACEMQ_RABBITMQ_BIN"),
        Program("PostgreSQL", "18", ("postgresql",), "ACEMQ_POSTGRES_BIN"),
        Program("MySQL", "8.4", ("mysql-server", "mysql-client"), "ACEMQ_MYSQL_BIN"),
        Program("Valkey", "9", ("valkey-server",), "ACEMQ_REDIS_BIN"),
    ),
    tests=(
        "tests/conformance/",
        # Django 6 needs Python 3.12.
        "tests/contrib/test_django_connections.py",
        "tests/contrib/test_django_tasks.py",
        "tests/examples/test_django_shop.py",
        "tests/crash/",
        "tests/engine/",
        "tests/foreign/",
        "tests/jobs/",
        "tests/transports/rabbitmq/",
        "tests/transports/redis/",
        "tests/transports/sql/",
        "tests/stores/",
        "tests/patterns/streams/",
        "tests/unit/",
        "tests/wire/",
    ),
)

OLDEST = VersionSet(
    "oldest",
    python=Program("Python", "3.11", ("python",)),
    servers=INSTALLED_SERVERS,
    has_lowest_dependencies=True,
    tests=(
        "tests/transports/rabbitmq/test_conformance.py",
        "tests/transports/redis/test_conformance.py",
        "tests/transports/sql/test_conformance.py::TestSQLite",
        "tests/jobs/stores/redis/test_conformance.py",
        "tests/jobs/stores/sql/test_conformance.py::TestSqlite",
        # These cover code that differs between the versions of a library.
        "tests/contrib/test_aio_pika.py",
        "tests/jobs/test_transactions.py",
        "tests/transports/rabbitmq/test_tls.py",
        "tests/transports/redis/test_bad_input.py",
        "tests/transports/redis/test_driver.py",
        "tests/transports/redis/test_other_clients.py",
        "tests/transports/redis/test_tls.py",
        "tests/stores/test_storage_parameters.py",
    ),
)

REST = VersionSet(
    "rest",
    python=Program("Python", "3.11"),
    servers=INSTALLED_SERVERS,
)
"""`make test` in CI, on the programs of Debian 12. It runs after the other sets, and leaves out what they cover."""

SETS = {each.name: each for each in (NEWEST, OLDEST, REST)}

ON_BOTH_SERVERS = re.compile(
    r"^tests/(conformance|rabbitmq|redis|sql)/|conformance\.py|mariadb|test_django_tasks.*project.sqlite", re.IGNORECASE
)
"""Tests whose pass on a new server, or on a new Django, says too little about the old one."""


def is_covered(test: str, *, needs_server: bool, newest: set[str], oldest: set[str]) -> bool:
    """Whether `REST` leaves a test out. `newest` and `oldest` have the tests that passed there, not skipped ones."""
    if test.startswith(VERSION_CHECKS):
        return False
    return test in oldest or (test in newest and not (needs_server and ON_BOTH_SERVERS.search(test)))


def lower_bounds() -> dict[str, str]:
    """The lower bound of each library that acemq or one of its extras for users needs, and of aio-pika."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    extras = project["optional-dependencies"]
    requirements = [
        *project["dependencies"],
        *(each for extra in re.findall(r"[\w-]+(?=[,\]])", extras["all"][0]) for each in extras[extra]),
        *(each for each in extras["dev-tests"] if each.startswith("aio-pika")),
    ]
    found = (re.match(r"([\w-]+)(?:\[.*\])?>=([\w.]+)", each) for each in requirements)
    return {each[1]: each[2] for each in found if each}
