"""Jobs whose groups take turns, beside jobs without groups, on PostgreSQL and Redis."""

from collections.abc import Iterator, Sequence
from functools import partial

from msgspec.structs import replace

from benches.databases import POSTGRESQL, Places
from benches.jobs import REDIS, run_on_store
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target
from tests.services import RedisServer

NONE, TWO, FEW, MANY = "no groups", "2 groups", "1,000 groups", "100,000 groups"
WORK, WORK_TEN = "work off a backlog, 200 at once", "work off a backlog, 10 at once"
ENQUEUE, BATCHES = "enqueue one by one, 64 callers", "enqueue in batches of 100"
FETCH, LATECOMER = "fetch 10 jobs", "starts until 10 jobs behind 100,000 of another group have started"


def _targets(store: str) -> Iterator[Target]:
    for name in (WORK, WORK_TEN, ENQUEUE, BATCHES):
        measure = f"{store}: {name}"
        yield Target(name=f"{measure}, {FEW}, of {NONE}", measure=measure, ours=FEW, peer=NONE)
    fetch, late = f"{store}: {FETCH}", f"{store}: {LATECOMER}"
    yield Target(name=f"{fetch}, p50 with {MANY}, of {FEW}", measure=fetch, ours=MANY, peer=FEW, figure="p50_ms")
    yield Target(name=late, measure=late, ours=TWO, figure="messages")


TARGETS: Sequence[Target] = (*_targets(POSTGRESQL), *_targets(REDIS))


def measures(places: Places, redis: RedisServer, *, quick: bool = False) -> Sequence[Measure]:
    def some(few: int, many: int) -> int:
        return few if quick else many

    run = partial(run_on_store, places, redis, "acemq_groups")
    base = Task(job="work", queue="bench", limit=some(4, 10))
    backlog = replace(base, waiting=some(10_000, 100_000), limit=120)
    with_and_without = {NONE: 0, FEW: 1_000}
    runs = {
        WORK: (replace(base, count=some(10_000, 30_000), prefetch=200), with_and_without),
        WORK_TEN: (replace(base, count=some(3_000, 5_000), prefetch=10), with_and_without),
        ENQUEUE: (replace(base, job="enqueue", count=some(5_000, 10_000), window=64), with_and_without),
        BATCHES: (replace(base, job="enqueue", count=some(10_000, 30_000), batch=100), with_and_without),
        FETCH: (replace(backlog, job="fetch", count=some(200, 1_000)), {FEW: 1_000, MANY: backlog.waiting}),
        LATECOMER: (replace(backlog, job="latecomer"), {TWO: 2}),
    }
    return [
        Measure(
            name=f"{store}: {name}",
            candidates={label: partial(run, store, replace(task, keys=keys)) for label, keys in candidates.items()},
            most_rounds=3 if task.waiting else None,
        )
        for store in (POSTGRESQL, REDIS)
        for name, (task, candidates) in runs.items()
    ]
