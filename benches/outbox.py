"""Measures the outbox and the unit of work on PostgreSQL and SQLite, compared with the bare operations they use."""

from collections.abc import Callable, Mapping, Sequence
from functools import partial

from msgspec.structs import replace

from benches import filling
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

POSTGRESQL, SQLITE = "PostgreSQL", "SQLite"
RELAY = "relay from {}"
ORDERED = "relay from {} into an ordered queue with 1,000 keys"
ADD = "add a record on {}"
ONCE = "a handler in once() on {}, time in the database"
CLAIM = "fetch 100 records on {}"
BURST = "a pass over a burst on {}"
BEHIND = "a record behind 3,000 others on {}"
IDLE = "an idle relay on {}"
WAKE = f"from the commit to the confirm on {POSTGRESQL}"

RAW = "aio-pika, publish only, 256 awaiting a confirm"
INSERT, WITHOUT, BOTH = "INSERT alone", "without once()", "NOTIFY, then a publish"
SMALL, FULL = "1,000 rows", "2,000,000 rows, half of them sent"
STALE, FRESH = "analysed while idle", "analysed after the burst"
PLAIN = "into a plain queue"
FAILING, GOOD = "they fail", "they are published"
_QUEUE = "bench"


def _targets() -> list[Target]:
    found: list[Target] = []
    for database in (POSTGRESQL, SQLITE):
        relay, add, once, claim, idle = (each.format(database) for each in (RELAY, ADD, ONCE, CLAIM, IDLE))
        found += [
            Target(name=f"{relay}, of {RAW}", measure=relay, ours="acemq", peer=RAW),
            Target(name=f"{add}, of {INSERT}", measure=add, ours="acemq", peer=INSERT, figure="ms"),
            Target(name=f"{once}, of {WITHOUT}", measure=once, ours="acemq", peer=WITHOUT, figure="ms"),
            Target(name=f"{claim}, p50, {FULL}", measure=claim, ours=FULL, peer=SMALL, figure="p50_ms"),
            Target(name=f"{claim}, p99, {FULL}", measure=claim, ours=FULL, peer=SMALL, figure="p99_ms"),
            Target(name=f"{idle}, queries a second", measure=idle, ours="acemq", figure="queries"),
        ]
        burst, behind, ordered = (each.format(database) for each in (BURST, BEHIND, ORDERED))
        found += [
            Target(name=f"{ordered}, of the rate {PLAIN}", measure=ordered, ours="acemq", peer=PLAIN),
            Target(name=f"{burst}, {STALE}", measure=burst, ours=STALE, peer=FRESH, figure="p50_ms"),
            Target(name=f"{behind}, if {FAILING}", measure=behind, ours=FAILING, peer=GOOD, figure="ms"),
        ]
    name = f"{WAKE}, of {BOTH}"
    return [*found, Target(name=name, measure=WAKE, ours="acemq", peer=BOTH, figure="p50_ms")]


TARGETS = tuple(_targets())


def measures(broker: str, databases: Mapping[str, str], *, quick: bool = False) -> Sequence[Measure]:
    """Return the measures. `databases` has SQLAlchemy URLs by `POSTGRESQL` and `SQLITE`; their tables are emptied."""
    found: list[Measure] = []
    for name, database in databases.items():

        def run(job: str, database: str = database, *, patience: float = 120, **more: int | float) -> Run:
            task = Task(job=job, url=broker, database=database, queue=_QUEUE, limit=60)
            return partial(_run, replace(task, **more), patience)

        relayed, few, rows = (1_000, 200, 10_000) if quick else (10_000, 2_000, 1_000_000)
        claims = 200 if quick else 2_000
        raw = Task(job="publish", url=broker, queue=_QUEUE, count=relayed, window=256, limit=30)
        found += [
            Measure(
                name=RELAY.format(name),
                candidates={"acemq": run("relay", count=relayed), RAW: partial(_publish, raw)},
            ),
            Measure(
                name=ORDERED.format(name),
                candidates={"acemq": run("ordered", count=relayed, keys=1_000), PLAIN: run("plain", count=relayed)},
            ),
            Measure(
                name=ADD.format(name), candidates={"acemq": run("add", count=few), INSERT: run("insert", count=few)}
            ),
            Measure(
                name=ONCE.format(name),
                candidates={"acemq": run("once", count=few // 2), WITHOUT: run("without", count=few // 2)},
            ),
            Measure(
                name=CLAIM.format(name),
                candidates={
                    SMALL: run("claim", count=claims, waiting=1_000),
                    FULL: run("claim", count=claims, waiting=rows, sent=rows, patience=900),
                },
                most_rounds=1,  # filling takes long, and each run times many calls
            ),
            Measure(
                name=BURST.format(name),
                candidates={
                    STALE: run("stale", count=40, sent=30_000, waiting=2_000, keys=20),
                    FRESH: run("fresh", count=40, sent=30_000, waiting=2_000, keys=20),
                },
            ),
            Measure(
                name=BEHIND.format(name),
                candidates={FAILING: run("behind_failing", count=3_000), GOOD: run("behind_good", count=3_000)},
            ),
            Measure(name=IDLE.format(name), candidates={"acemq": run("idle", limit=5 if quick else 25)}, most_rounds=1),
        ]
        if name == POSTGRESQL:
            woken = 50 if quick else 200
            candidates = {"acemq": run("wake", count=woken), BOTH: run("notify", count=woken)}
            found.append(Measure(name=WAKE, candidates=candidates))
    return found


type Run = Callable[[], Figures]


def _run(task: Task, patience: float) -> Figures:
    filling.make_fresh(task.url, task.queue)
    figures = run_client(python_client("acemq_outbox", task), patience=patience)
    if task.job == "relay":
        filling.check_depth(task.url, task.queue, least=task.count, most=task.count)
    return figures


def _publish(task: Task) -> Figures:
    filling.make_fresh(task.url, task.queue)
    return run_client(python_client("aio_pika_raw", task), patience=2 * task.limit + 60)
