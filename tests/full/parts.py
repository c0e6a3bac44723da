"""The parts of `make test-full`, in the order in which it runs them."""

from dataclasses import dataclass

from tests.versions.sets import NEWEST, OLDEST, VersionSet


@dataclass(frozen=True)
class Part:
    tests: tuple[str, ...]
    """Folders, files, or ids of tests, below `tests/`."""
    servers: VersionSet | None = None
    """Without it, the part runs on the installed servers. Those parts together have each test once."""

    @property
    def paths(self) -> list[str]:
        return [f"tests/{each}" for each in self.tests]

    def arguments(self) -> list[str]:
        """Return what selects the part for pytest. A path within its folders belongs to the part that names it."""
        others = [path for part in PARTS.values() if part != self and not part.servers for path in part.paths]
        within = [] if self.servers else [path for path in others if path.startswith(tuple(self.paths))]
        return [*self.paths, *(f"--ignore={path}" for path in within)]


_ON_MYSQL_AND_KAFKA = (
    "versions/test_running.py",
    "transports/kafka/test_patterns.py",
    "transports/kafka/test_faults.py::test_a_message_that_kills_its_process_is_dead_lettered_and_no_other",
    "transports/sql/test_conformance.py::TestMariaDB",
    "transports/sql/test_logins.py",
    "jobs/stores/sql/test_conformance.py::TestMariadb",
    "jobs/stores/test_every_store.py",
)
"""In both sets, MySQL takes the place of MariaDB."""

PARTS = {
    "engine": Part(("core/", "codec/", "engine/", "combinations/", "wire/", "foreign/")),
    "patterns": Part(("patterns/", "control/", "stores/")),
    "jobs": Part(("jobs/",)),
    "job-stores": Part(("jobs/stores/",)),
    "jobs-crash": Part(("jobs/crash/", "jobs/load/", "jobs/once/")),
    "crash": Part(("crash/",)),
    "rabbitmq-kafka": Part(("transports/rabbitmq/", "transports/kafka/")),
    "transports": Part(("transports/", "drivers/")),
    "programs": Part(("app/", "contrib/", "docs/", "examples/")),
    "released": Part(("released/", "stored/")),
    "others": Part(("",)),
    "oldest": Part(_ON_MYSQL_AND_KAFKA, OLDEST),
    "newest": Part(
        (
            *_ON_MYSQL_AND_KAFKA,
            "transports/rabbitmq/test_conformance.py",
            "transports/rabbitmq/test_prefetch_mark.py",
            "engine/consuming/test_delivery_limit.py",  # RabbitMQ 4 counts deliveries in its own way.
            "crash/test_ordered_killed.py::test_the_order_outlasts_deploys_that_add_and_remove_concurrency",
            "transports/redis/test_conformance.py",
            "transports/sql/test_conformance.py::TestPostgreSQL",
            "jobs/stores/redis/test_conformance.py",
            "jobs/stores/sql/test_conformance.py::TestPostgresql",
        ),
        NEWEST,
    ),
}
