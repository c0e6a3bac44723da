"""Durable jobs: acemq beside pgqueuer, procrastinate and DBOS on one PostgreSQL, and beside itself on SQLite."""

from collections.abc import Callable, Sequence
from functools import partial
from importlib.util import find_spec

from msgspec.structs import replace

from benches.databases import POSTGRESQL, SQLITE, Places, run_on
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target
from tests.services import RedisServer

OURS, PGQUEUER, PROCRASTINATE, DBOS = "acemq", "pgqueuer", "procrastinate", "DBOS"
BY_HAND, NOTIFY = "single INSERTs", "bare NOTIFY"
ON_SQLITE, REDIS = "acemq on SQLite", "Redis"
OLD_SNAPSHOT, BURST = "acemq beside an old transaction", "acemq after a burst into empty tables"
TEN_TASKS = "acemq with ten tasks"
FEW_ROWS, MANY_ROWS = "1,000 of each", "1,000,000 waiting and 1,000,000 archived"

BEHIND_LOCK, AFTER_JOB = "100,000 behind one lock", "100,000 waiting for another job"
NONE_BLOCKED, FETCH_BLOCKED = "no blocked jobs", "fetch 10 jobs beside blocked ones"

MANY, TEN = "work off a backlog, 200 at once", "work off a backlog, 10 at once"
ENQUEUE, BATCHES = "enqueue one by one, 64 callers", "enqueue in batches of 100"
WAKING, FETCH, IDLE = "from the enqueue to the handler", "fetch 10 jobs", "idle worker"
SAGAS = "sagas of three steps, 200 at once"
HARNESS = "a day of a schedule per minute in JobsHarness"

_FEW_ROUNDS = 2
"""For the measures without a goal."""
_MODULES = {PGQUEUER: "pgqueuer", PROCRASTINATE: "procrastinate", DBOS: "dbos"}

TARGETS: Sequence[Target] = (
    Target(name=f"{MANY}, of {PGQUEUER}", measure=MANY, ours=OURS, peer=PGQUEUER, at_least=1.2),
    *(
        Target(name=f"{measure}, of {peer}", measure=measure, ours=OURS, peer=peer)
        for measure, peer in (
            (MANY, PROCRASTINATE),
            (MANY, DBOS),
            (SAGAS, DBOS),
            (TEN, PGQUEUER),
            (TEN, PROCRASTINATE),
            (ENQUEUE, BY_HAND),
            (BATCHES, PGQUEUER),
        )
    ),
    *(
        Target(name=f"{MANY}, {ours}, of {OURS}", measure=MANY, ours=ours, peer=OURS)
        for ours in (ON_SQLITE, OLD_SNAPSHOT, BURST, TEN_TASKS)
    ),
    *(
        Target(
            name=f"{FETCH}, p50 with {ours}, of {NONE_BLOCKED}",
            measure=FETCH_BLOCKED,
            ours=ours,
            peer=NONE_BLOCKED,
            figure="p50_ms",
        )
        for ours in (BEHIND_LOCK, AFTER_JOB)
    ),
    Target(name=f"{HARNESS}, ms", measure=HARNESS, ours=OURS, figure="ms"),
    Target(name=f"{IDLE}, queries a second", measure=IDLE, ours=OURS, figure="queries"),
    Target(name=f"{WAKING}, p50, of {NOTIFY}", measure=WAKING, ours=OURS, peer=NOTIFY, figure="p50_ms"),
    Target(
        name=f"{FETCH}, p99 with {MANY_ROWS}, of {FEW_ROWS}",
        measure=FETCH,
        ours=MANY_ROWS,
        peer=FEW_ROWS,
        figure="p99_ms",
    ),
)


def left_out() -> dict[str, str]:
    return {
        peer: "it is not installed; the extra bench has it"
        for peer, module in _MODULES.items()
        if find_spec(module) is None
    }


def run_on_store(places: Places, redis: RedisServer, client: str, store: str, task: Task) -> Figures:
    """Run a client on an empty store: a new database, or Redis."""
    if store != REDIS:
        return run_on(places, store, client, task)
    try:
        return run_client(python_client(client, replace(task, url=redis.url)), 2 * task.limit + 60)
    finally:
        redis.execute("FLUSHALL")


def measures(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    missing = left_out()

    def some(few: int, many: int) -> int:
        return few if quick else many

    base = Task(job="work", queue="bench", limit=4 if quick else 10)
    many = replace(base, count=some(10_000, 30_000), prefetch=200)
    ten = replace(base, count=some(3_000, 5_000), prefetch=10)
    one_by_one = replace(base, job="enqueue", count=some(5_000, 10_000), window=64)
    batches = replace(base, job="enqueue", count=some(10_000, 30_000), batch=100)
    waking = replace(base, job="wake", count=50)
    fetching = replace(base, job="fetch", count=some(200, 1_000), limit=300)
    idling = replace(base, job="idle", limit=some(5, 30))

    def run(client: str, task: Task, database: str = POSTGRESQL) -> Callable[[], Figures]:
        return partial(run_on, places, database, client, task)

    def beside(task: Task, *peers: str) -> dict[str, Callable[[], Figures]]:
        found = {OURS: run("acemq_jobs", task)}
        for peer in peers:
            if peer not in missing:
                count = task.count if peer == PGQUEUER else some(500, 1_000)  # the others are much slower
                found[peer] = run(f"{_MODULES[peer]}_jobs", replace(task, count=count))
        return found

    return (
        Measure(
            name=MANY,
            candidates=beside(many, PGQUEUER, PROCRASTINATE, DBOS)
            | {
                OLD_SNAPSHOT: run("acemq_jobs", replace(many, job="old_snapshot")),
                BURST: run("acemq_jobs", replace(many, job="burst")),
                TEN_TASKS: run("acemq_jobs", replace(many, job="ten_tasks")),
                ON_SQLITE: run("acemq_jobs", many, SQLITE),
            },
        ),
        Measure(
            name=SAGAS,
            candidates=beside(replace(many, job="sagas", count=some(3_000, 10_000)), DBOS),
            most_rounds=_FEW_ROUNDS,
        ),
        Measure(name=TEN, candidates=beside(ten, PGQUEUER, PROCRASTINATE), most_rounds=_FEW_ROUNDS),
        Measure(
            name=ENQUEUE,
            candidates=beside(one_by_one) | {BY_HAND: run("raw_sql", replace(one_by_one, job="insert"))},
            most_rounds=_FEW_ROUNDS,
        ),
        Measure(name=BATCHES, candidates=beside(batches, PGQUEUER), most_rounds=_FEW_ROUNDS),
        Measure(
            name=WAKING,
            candidates=beside(waking) | {NOTIFY: run("raw_sql", replace(waking, job="notify"))},
            most_rounds=_FEW_ROUNDS,
        ),
        Measure(
            name=FETCH,
            candidates={
                FEW_ROWS: run("acemq_jobs", replace(fetching, waiting=1_000)),
                MANY_ROWS: run("acemq_jobs", replace(fetching, waiting=some(100_000, 1_000_000))),
            },
            most_rounds=1,
        ),
        Measure(
            name=FETCH_BLOCKED,
            candidates={
                NONE_BLOCKED: run("acemq_jobs", replace(fetching, job="fetch_by_lock", waiting=0)),
                BEHIND_LOCK: run("acemq_jobs", replace(fetching, job="fetch_by_lock", waiting=100_000)),
                AFTER_JOB: run("acemq_jobs", replace(fetching, job="fetch_by_dependants", waiting=100_000)),
            },
            most_rounds=3,
        ),
        Measure(name=HARNESS, candidates={OURS: run("acemq_harness", replace(base, job="day"), SQLITE)}),
        Measure(name=IDLE, candidates=beside(idling), most_rounds=1),
    )
