"""The parts of `make test-full`. `python -m tests.support.parts` prints their names."""

PARTS = {
    "engine": ("tests/core/", "tests/codec/", "tests/engine/", "tests/combinations/", "tests/wire/", "tests/foreign/"),
    "patterns": ("tests/patterns/", "tests/control/", "tests/stores/"),
    "crash": ("tests/crash/",),
    "crash-ledgers": ("tests/crash/test_ledger_killed.py", "tests/crash/test_whole_way.py"),
    "crash-rabbitmq": (
        "tests/crash/test_broker_killed.py",
        "tests/crash/test_cluster.py",
        "tests/crash/test_delivery_limit.py",
        "tests/crash/test_retry_queues.py",
    ),
    "jobs": ("tests/jobs/",),
    "jobs-crash": ("tests/jobs/crash/", "tests/jobs/load/", "tests/jobs/once/"),
    "job-stores": ("tests/jobs/stores/",),
    "rabbitmq-kafka": ("tests/transports/rabbitmq/", "tests/transports/kafka/"),
    "sql": ("tests/transports/sql/", "tests/drivers/"),
    "transports": ("tests/transports/",),
    "programs": ("tests/app/", "tests/contrib/", "tests/docs/", "tests/examples/"),
    "released": ("tests/released/", "tests/stored/"),
    "windows": ("tests/windows/",),
    "others": ("tests/",),
}
"""The files and folders of each part."""


def part_of(file: str) -> str:
    """Return the part that names the file most closely."""
    named = [(len(path), part) for part, paths in PARTS.items() for path in paths if file.startswith(path)]
    return max(named)[1]


if __name__ == "__main__":
    print(*PARTS)
