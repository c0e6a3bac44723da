"""Workflows with many children, on PostgreSQL and Redis: their cancel, their summary, and a batch in a transaction."""

from collections.abc import Sequence
from functools import partial

from benches.databases import POSTGRESQL, Places
from benches.jobs import REDIS, run_on_store
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target
from tests.services import RedisServer

CANCEL, SUMMARY = "cancel with 10,000 pending children", "summary of 100,000 children"
BATCH = "500 calls in a transaction"
_STORES = (POSTGRESQL, REDIS)

TARGETS: Sequence[Target] = (
    *(
        Target(name=f"{measure} on {store}, {what}", measure=measure, ours=store, figure=figure, at_most=goal)
        for measure, what, figure, goal in (
            (CANCEL, "ms until the call returns", "ms", 100),
            (CANCEL, "seconds until all are dead", "seconds", 60),
            (SUMMARY, "MB more memory", "grown_mb", 100),
        )
        for store in _STORES
    ),
    Target(
        name=f"{BATCH} on {POSTGRESQL}, statements", measure=BATCH, ours=POSTGRESQL, figure="statements", at_most=24
    ),
)


def measures(places: Places, redis: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    def measure(name: str, job: str, count: int, stores: Sequence[str] = _STORES) -> Measure:
        task = Task(job=job, queue="bench", count=count, size=1_000, limit=300)
        run = partial(run_on_store, places, redis, "acemq_children")
        return Measure(name=name, candidates={store: partial(run, store, task) for store in stores}, most_rounds=1)

    return [
        measure(CANCEL, "cancel", 1_000 if quick else 10_000),
        measure(SUMMARY, "summary", 5_000 if quick else 100_000),
        measure(BATCH, "batch", 500, [POSTGRESQL]),
    ]
