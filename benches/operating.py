"""Measures the reads of an operator beside many ended jobs, and beside a tenth of them."""

from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from benches.databases import MARIADB, POSTGRESQL, SQLITE, Places, run_on
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target
from tests.services import RedisServer

FULL, TENTH = "1,000,000 succeeded and 200,000 dead jobs", "a tenth of them"
READS = (
    "overview",
    *("purge_all", "purge_old", "purge_queue", "purge_nothing"),
    *("requeue_fault", "requeue_task", "requeue_reason", "requeue_tag"),
    "cancel_queue",
)
"""Names of the client's figures, without `_ms`. All but the first are previews."""
REDIS = "Redis"
STORES = (POSTGRESQL, MARIADB, SQLITE, REDIS)


def reading(database: str) -> str:
    return f"reads of an operator, {database}"


TARGETS: Sequence[Target] = tuple(
    Target(
        name=f"{read}, {database}, {unit}",
        measure=reading(database),
        ours=FULL,
        peer=peer,
        figure=f"{read}_ms",
    )
    for database in STORES
    for read in READS
    for unit, peer in ((f"ms with {FULL}", None), (f"of its time with {TENTH}", TENTH))
)


def measures(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    full = 100_000 if quick else 1_000_000
    return [
        Measure(
            name=reading(database),
            candidates={
                name: partial(
                    run_on_store, places, database, "acemq_operating", Task(job="read", waiting=size, limit=600)
                )
                for name, size in ((TENTH, full // 10), (FULL, full))
            },
            most_rounds=1,
        )
        for database in STORES
    ]


def run_on_store(places: Places, database: str, client: str, task: Task) -> Figures:
    if database != REDIS:
        return run_on(places, database, client, task)
    with RedisServer.obtain(appendonly="no") as server:
        return run_client(python_client(client, replace(task, url=f"{server.url}?allow_loss=true")), task.limit)
