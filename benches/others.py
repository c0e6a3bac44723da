"""Measures calls on one queue or outbox record while the table has a thousand or a million rows of others."""

from collections.abc import Sequence
from functools import partial

from benches.databases import MARIADB, POSTGRESQL, SQLITE, Places, run_on
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target

FEW, MANY = "1,000 rows of others", "1,000,000 rows of others"
CALLS = {
    "depth": "depth of a queue, {}",
    "purge": "purge of 1,000 messages, {}",
    "record": "outbox record beside a held key, {}",
}
"""Measures by job of the client."""

TARGETS: Sequence[Target] = tuple(
    Target(name=f"{name}, of {FEW}", measure=name, ours=MANY, peer=FEW, figure="p50_ms")
    for call in CALLS.values()
    for name in map(call.format, (POSTGRESQL, MARIADB, SQLITE))
)


def measures(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="", queue="bench", count=20 if quick else 100, limit=300)
    many = 100_000 if quick else 1_000_000
    return tuple(
        Measure(
            name=call.format(database),
            candidates={
                name: partial(run_on, places, database, "beside_others", task, job=job, waiting=waiting)
                for name, waiting in ((FEW, 1_000), (MANY, many))
            },
            most_rounds=2,  # includes filling the table
        )
        for job, call in CALLS.items()
        for database in (POSTGRESQL, MARIADB, SQLITE)
    )
