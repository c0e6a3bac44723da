"""The features of workflows through the async, synchronous and Django interfaces, on PostgreSQL and Redis."""

import itertools
from collections.abc import Sequence
from functools import partial

from benches.databases import POSTGRESQL
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target
from tests.services import PostgreSQL, RedisServer

REDIS = "Redis"
ASYNC, SYNCHRONOUS, DJANGO = "async", "synchronous", "Django"
FEATURES = {
    "restart": "a restart after 100 signals",
    "signal": "a signal by key after 100 others",
    "wake": "from a signal by key to the end of its job",
    "free_key": "a signal to a free key beside 1,000 ended jobs",
    "changed": "one of 100 calls of job.changed",
    "cancel": "a cancel, for one of 1,000 children",
    "watch": "the first update of a watch of 1,000 children",
}
"""The large input of each feature, by the beginning of its figures."""
_CHILDREN = 1_000
_STORES = (POSTGRESQL, REDIS)
_TIMED = {POSTGRESQL: (ASYNC, SYNCHRONOUS, DJANGO), REDIS: (ASYNC, SYNCHRONOUS)}
"""With Redis, Django makes the synchronous calls. Only their round trips are counted."""
_PATIENCE_SECONDS = 120


def _targets(store: str) -> list[Target]:
    target = partial(Target, measure=f"times on {store}")
    growth = f"{store}: {FEATURES['free_key']}, of that beside 10"
    targets = [target(name=growth, ours=ASYNC, figure="free_key_growth")]
    for feature, what in FEATURES.items():
        figure = f"{feature}_large_ms"
        targets.append(target(name=f"{store}: {what}, ms", ours=ASYNC, figure=figure))
        targets += (
            target(name=f"{store}: {what}, {interface}", ours=interface, peer=ASYNC, figure=figure)
            for interface in _TIMED[store][1:]
        )
    return targets


TARGETS: Sequence[Target] = tuple(target for store in _STORES for target in _targets(store))


def measures(postgresql: PostgreSQL, redis: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    """The round trips have a run of their own, because counting them costs time."""
    numbers = itertools.count()

    def run(store: str, interface: str, *, is_counted: bool) -> Figures:
        redis.execute("FLUSHALL")
        task = Task(
            job="measure",
            url=redis.url if store == REDIS else postgresql.create_database(f"features{next(numbers)}"),
            database_pid=getattr(redis if store == REDIS else postgresql, "pid", 0),
            backend=interface,
            count=200 if quick else _CHILDREN,
            is_counted=is_counted,
        )
        figures = run_client(python_client("acemq_features", task), _PATIENCE_SECONDS)
        return {name: value for name, value in figures.items() if name.endswith("_trips") == is_counted}

    def measure(name: str, store: str, *, is_counted: bool) -> Measure:
        interfaces = (ASYNC, SYNCHRONOUS, DJANGO) if is_counted else _TIMED[store]
        candidates = {each: partial(run, store, each, is_counted=is_counted) for each in interfaces}
        return Measure(name=f"{name} on {store}", candidates=candidates, most_rounds=1 if is_counted else None)

    return [
        *(measure("times", store, is_counted=False) for store in _STORES),
        *(measure("round trips", store, is_counted=True) for store in _STORES),
    ]
