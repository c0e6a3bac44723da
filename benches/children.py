"""Workflows with many children, on PostgreSQL and Redis: their cancel, watches and summary, and a joined batch."""

from collections.abc import Sequence
from functools import partial

from benches.databases import POSTGRESQL, Places
from benches.jobs import REDIS, run_on_store
from benches.rounds import Measure
from benches.running import Figures, Task
from benches.targets import Target
from tests.services import RedisServer

CANCEL, SUMMARY = "cancel with 10,000 pending children", "summary of 100,000 children"
BATCH = "500 calls in a transaction"
WATCHED = "a workflow of 3,000 children"
WATCHERS = {"with 50 watches": 50, "without a watch": 0}
_STORES = (POSTGRESQL, REDIS)

TARGETS: Sequence[Target] = (
    *(
        Target(name=f"{measure} on {store}, {what}", measure=measure, ours=store, figure=figure, at_most=goal)
        for measure, what, figure, goal in (
            (CANCEL, "seconds until all are dead", "seconds", 60),
            (SUMMARY, "MB more memory", "grown_mb", 100),
        )
        for store in _STORES
    ),
    *(
        Target(
            name=f"{WATCHED} on {store}, time with 50 watches",
            measure=f"{WATCHED} on {store}",
            ours="with 50 watches",
            peer="without a watch",
            figure="seconds",
            at_most=1.2,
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

    def watched(store: str) -> Measure:
        def run(watchers: int) -> Figures:
            task = Task(job="watched", queue="bench", count=300 if quick else 3_000, window=watchers, limit=300)
            return run_on_store(places, redis, "acemq_children", store, task)

        candidates = {name: partial(run, watchers) for name, watchers in WATCHERS.items()}
        return Measure(name=f"{WATCHED} on {store}", candidates=candidates)

    return [
        *map(watched, _STORES),
        measure(CANCEL, "cancel", 1_000 if quick else 10_000),
        measure(SUMMARY, "summary", 5_000 if quick else 100_000),
        measure(BATCH, "batch", 500, [POSTGRESQL]),
    ]
