"""Durable jobs on PostgreSQL: backlogs beside pgqueuer, the round trips of an enqueue, and workflows beside DBOS."""

from collections.abc import Callable, Sequence
from functools import partial

from msgspec.structs import replace

from benches.databases import POSTGRESQL, Places, run_on
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target
from tests.services import RedisServer

OURS, DBOS, REDIS = "acemq", "DBOS", "Redis"
ONE_TASK, TEN_TASKS, PGQUEUER = "acemq with one task", "acemq with ten tasks", "pgqueuer with ten entrypoints"
ONE_IN_GROUPS, TEN_IN_GROUPS = "one task in 1,000 groups", "ten tasks in 1,000 groups"
WITHOUT_RATE, WITH_RATE = "without group_rate", "with group_rate"

BACKLOG, BELOW = "a backlog of jobs, 200 at once", "a backlog of jobs of 1,000 tenants below their rate"
ENQUEUE = "round trips of an enqueue"
EMPTY, ONCE = "empty steps of a lone workflow", "steps that insert a row in their transaction"
SAGAS = "sagas of three steps, 200 at once"

BESIDE_PGQUEUER = Target(
    name="Jobs of ten tasks on PostgreSQL", measure=BACKLOG, ours=TEN_TASKS, peer=PGQUEUER, at_least=1.2
)
BELOW_THEIR_RATE = Target(
    name="Jobs of 1,000 tenants below their rate", measure=BELOW, ours=WITH_RATE, peer=WITHOUT_RATE, at_least=0.35
)
OF_BACKLOGS = (
    BESIDE_PGQUEUER,
    replace(BESIDE_PGQUEUER, peer=ONE_TASK, at_least=0.9),
    Target(
        name="Jobs of ten tasks in 1,000 groups", measure=BACKLOG, ours=TEN_IN_GROUPS, peer=ONE_IN_GROUPS, at_least=0.9
    ),
)
OF_TENANTS = (BELOW_THEIR_RATE,)
OF_ENQUEUES = tuple(
    Target(name=f"Round trips of an enqueue {kind}", measure=ENQUEUE, ours=OURS, figure=figure, at_most=most)
    for kind, figure, most in (
        ("with a lock", "lock", 2),
        ("with a dedupe key", "dedupe", 1),
        ("with a lock, in the caller's transaction", "lock_in_transaction", 1),
        ("with a dedupe key, in the caller's transaction", "dedupe_in_transaction", 1),
    )
)
OF_STEPS = (
    Target(name="Steps with `once`", measure=ONCE, ours=OURS, peer=DBOS, at_least=1.6),
    Target(name="Empty steps of a lone workflow", measure=EMPTY, ours=OURS, peer=DBOS, at_least=1.4),
)
OF_SAGAS = (Target(name="Sagas, 200 at once", measure=SAGAS, ours=OURS, peer=DBOS, at_least=5),)

_WORK = Task(job="work", queue="bench", prefetch=200, limit=10)


def run_on_store(places: Places, redis: RedisServer, client: str, store: str, task: Task) -> Figures:
    """Run a client on an empty store: a new database, or Redis."""
    if store != REDIS:
        return run_on(places, store, client, task)
    try:
        return run_client(python_client(client, replace(task, url=redis.url)), 2 * task.limit + 60)
    finally:
        redis.execute("FLUSHALL")


def backlogs(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    one = replace(_WORK, count=2_000 if quick else 30_000)
    ten = replace(one, tasks=10)
    candidates = {
        ONE_TASK: _run(places, "acemq_jobs", one),
        TEN_TASKS: _run(places, "acemq_jobs", ten),
        PGQUEUER: _run(places, "pgqueuer_jobs", ten),
        ONE_IN_GROUPS: _run(places, "acemq_jobs", replace(one, keys=1_000)),
        TEN_IN_GROUPS: _run(places, "acemq_jobs", replace(ten, keys=1_000)),
    }
    return (Measure(name=BACKLOG, candidates=candidates),)


def tenants(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    task = replace(_WORK, job="below", count=2_000 if quick else 8_000, keys=1_000)
    candidates = {
        WITHOUT_RATE: _run(places, "acemq_jobs", task),
        WITH_RATE: _run(places, "acemq_jobs", replace(task, promises=("group_rate",))),
    }
    return (Measure(name=BELOW, candidates=candidates),)


def enqueues(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="count", queue="bench", count=3 if quick else 5, is_counted=True)
    return (Measure(name=ENQUEUE, candidates={OURS: _run(places, "acemq_enqueues", task)}),)


def steps(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    def measure(name: str, job: str) -> Measure:
        task = Task(job=job, count=100 if quick else 900, limit=60)
        candidates = {OURS: _run(places, "acemq_steps", task), DBOS: _run(places, "dbos_jobs", task)}
        return Measure(name=name, candidates=candidates)

    return measure(EMPTY, "empty"), measure(ONCE, "once")


def sagas(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    task = replace(_WORK, job="sagas", count=800 if quick else 3_200)
    # DBOS gets fewer, so that its runs take about as long.
    of_dbos = replace(task, count=task.count // 4)
    candidates = {OURS: _run(places, "acemq_jobs", task), DBOS: _run(places, "dbos_jobs", of_dbos)}
    return (Measure(name=SAGAS, candidates=candidates),)


def _run(places: Places, client: str, task: Task) -> Callable[[], Figures]:
    return partial(run_on, places, POSTGRESQL, client, task)
