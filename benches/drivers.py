"""Each call of jobs on each way to the database, beside procrastinate, pgqueuer and django-tasks-db.

Each row has round trips beside its time. A second client counts them once, because counting slows a client down.
"""

from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import cache, partial
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from msgspec.structs import replace

from benches import django, jobs
from benches.bursts import ResidentClient, figures_of
from benches.clients.job_libraries import ASYNCPG, PGBOUNCER, PSYCOPG
from benches.databases import MARIADB, POSTGRESQL, Places, run_on
from benches.django import TASKS_DB
from benches.jobs import OURS, PGQUEUER, PROCRASTINATE
from benches.rounds import Measure
from benches.running import Figures, Task
from benches.targets import Target


class Candidate(NamedTuple):
    library: str
    way: str

    def __str__(self) -> str:
        return f"{self.library} {'through' if self.way == PGBOUNCER else 'on'} {self.way}"


ON = {way: Candidate(OURS, way) for way in (ASYNCPG, PSYCOPG, PGBOUNCER, MARIADB)}
PROCRASTINATE_ON = {way: Candidate(PROCRASTINATE, way) for way in (PSYCOPG, PGBOUNCER)}
PGQUEUER_ON = {way: Candidate(PGQUEUER, way) for way in (ASYNCPG, PSYCOPG)}
ATOMIC = "acemq with atomic=True"

BACKLOG, LONE = "a backlog of jobs, 200 at once", "a lone job"
RESULT, FAILURE = "a lone job with a result", "a lone job that fails"
ENQUEUE, ENQUEUE_IN = "enqueue", "enqueue in the caller's transaction"
DEDUPE, LOCK = "enqueue with a dedupe key", "enqueue with a lock"
DJANGO_TASKS, GET_RESULT = "a backlog of Django tasks with one query", "Django's get_result"
REPLAY, ORDERED = "replay 100 of 10,000 dead-lettered messages", "a backlog of an ordered queue"


def _ratio(measure: str, what: str, ours: Candidate, peer: Candidate, **options: Any) -> Target:
    name = f"{measure}, {ours}: {what}, of {peer}"
    return Target(name=name, measure=measure, ours=str(ours), peer=str(peer), **options)


def _round_trips(measure: str, ours: object, at_most: float) -> Target:
    name = f"{measure}, {ours}: round trips"
    return Target(name=name, measure=measure, ours=str(ours), figure="round_trips", at_most=at_most)


TARGETS: Sequence[Target] = (
    *(_ratio(BACKLOG, "rate", ON[way], peer, at_least=2) for way, peer in PROCRASTINATE_ON.items()),
    *(_ratio(BACKLOG, "rate", ON[way], peer, at_least=1.3) for way, peer in PGQUEUER_ON.items()),
    # Through PgBouncer, a worker of procrastinate would wait for its next poll.
    *(
        _ratio(LONE, "median latency", ON[way], PROCRASTINATE_ON[PSYCOPG], figure="p50_ms", at_most=1)
        for way in (PSYCOPG, PGBOUNCER)
    ),
    *(_ratio(LONE, "median latency", ON[way], peer, figure="p50_ms") for way, peer in PGQUEUER_ON.items()),
    _round_trips(LONE, ON[MARIADB], 24),
    *(
        _round_trips(measure, ON[way], at_most)
        for measure, at_most in {LONE: 7, RESULT: 7, FAILURE: 7, ENQUEUE_IN: 1, DEDUPE: 5, LOCK: 6}.items()
        for way in (ASYNCPG, PSYCOPG)
    ),
    _round_trips(DJANGO_TASKS, ATOMIC, 6),
    _round_trips(LONE, ON[PGBOUNCER], 6),
    _round_trips(GET_RESULT, OURS, 1),
    Target(name=f"{DJANGO_TASKS}, {ATOMIC}: rate, of {TASKS_DB}", measure=DJANGO_TASKS, ours=ATOMIC, peer=TASKS_DB),
    Target(
        name=f"{GET_RESULT}: processor time, of {TASKS_DB}",
        measure=GET_RESULT,
        ours=OURS,
        peer=TASKS_DB,
        figure="cpu_per_10k",
        at_most=1,
    ),
    Target(name=f"{GET_RESULT}: p50, of {TASKS_DB}", measure=GET_RESULT, ours=OURS, peer=TASKS_DB, figure="p50_ms"),
    Target(
        name=f"{REPLAY}: round trips for each, beyond two dry runs",
        measure=REPLAY,
        ours=OURS,
        figure="further_round_trips",
        at_most=4,
    ),
    _round_trips(ORDERED, ON[ASYNCPG], 1),
    _round_trips(ORDERED, ON[MARIADB], 7),
)

_FEW_ROUNDS = 2
"""For the measures whose goals are counts."""
_LIMIT_SECONDS = 120


def left_out() -> dict[str, str]:
    missing = jobs.left_out()
    peers = (*PROCRASTINATE_ON.values(), *PGQUEUER_ON.values())
    of_django = {TASKS_DB: django.left_out()[TASKS_DB]} if TASKS_DB in django.left_out() else {}
    return {str(each): missing[each.library] for each in peers if each.library in missing} | of_django


@contextmanager
def measures(places: Places, pooler: str, *, quick: bool = False) -> Generator[Sequence[Measure]]:
    """Give the measures, and end their clients afterwards. `pooler` is the address of a PgBouncer for PostgreSQL."""
    missing = left_out()
    with ExitStack() as clients:
        found = (*_of_jobs(places, pooler, clients, quick=quick), *_of_others(places, quick=quick))
        yield [
            Measure(
                name=each.name,
                candidates={name: run for name, run in each.candidates.items() if name not in missing},
                most_rounds=each.most_rounds,
            )
            for each in found
        ]


def _of_jobs(places: Places, pooler: str, clients: ExitStack, *, quick: bool) -> Iterator[Measure]:
    @cache
    def client(candidate: Candidate, is_counted: bool) -> ResidentClient:
        url = places.fresh(MARIADB if candidate.way == MARIADB else POSTGRESQL)
        if candidate.way == PGBOUNCER:
            url = url.replace(urlsplit(url).netloc.rpartition("@")[2], pooler)
        task = Task(job=candidate.library, url=url, backend=candidate.way, is_counted=is_counted, limit=_LIMIT_SECONDS)
        return clients.enter_context(closing(ResidentClient("job_calls", task)))

    def run(candidate: Candidate, job: str, count: int, counted: int, is_counted: bool) -> Figures:
        is_backlog = job == "backlog"
        size = counted if is_counted else count
        burst = client(candidate, is_counted).burst(size, job=job, prefetch=200 if is_backlog else 10)
        figures = figures_of([burst])
        shown = ("rate" if is_backlog else "p50_ms", "cpu_per_10k")
        return {name: figures[name] for name in shown} | {"round_trips": burst.round_trips}

    def measure(name: str, job: str, candidates: Sequence[Candidate], most_rounds: int | None = _FEW_ROUNDS) -> Measure:
        runs = {
            str(each): _timed_and_counted(partial(run, each, job, *_sizes(job, each)), quick) for each in candidates
        }
        return Measure(name=name, candidates=runs, most_rounds=most_rounds)

    ours, procrastinate, pgqueuer = (list(each.values()) for each in (ON, PROCRASTINATE_ON, PGQUEUER_ON))
    yield measure(BACKLOG, "backlog", [*ours, *procrastinate, *pgqueuer], most_rounds=None)
    yield measure(LONE, "lone plain", [*ours, PROCRASTINATE_ON[PSYCOPG], *pgqueuer], most_rounds=None)
    yield measure(RESULT, "lone result", ours)
    yield measure(FAILURE, "lone failure", ours)
    yield measure(ENQUEUE, "enqueue plain", [*ours, *procrastinate, *pgqueuer])
    yield measure(ENQUEUE_IN, "enqueue transaction", [*ours, *procrastinate, *pgqueuer])
    yield measure(DEDUPE, "enqueue dedupe", [*ours, *procrastinate, *pgqueuer])
    yield measure(LOCK, "enqueue lock", [*ours, *procrastinate])


def _sizes(job: str, candidate: Candidate) -> tuple[int, int]:
    """Return the jobs of a timed burst, and of a counted one. Slow candidates get a shorter backlog."""
    if job != "backlog":
        return (15, 5) if job.startswith("lone") else (50, 5)
    if candidate.library == PROCRASTINATE:
        return 400, 400
    return {MARIADB: (2_000, 1_000), PGBOUNCER: (5_000, 2_000)}.get(candidate.way, (10_000, 2_000))


def _of_others(places: Places, *, quick: bool) -> Iterator[Measure]:
    def run(client: str, task: Task, database: str = POSTGRESQL) -> Callable[[], Figures]:
        return _timed_and_counted(
            lambda is_counted: run_on(places, database, client, task, is_counted=is_counted), quick
        )

    on_site = partial(run, "django_jobs")
    working = Task(job="work", backend="acemq", count=1_000, limit=_LIMIT_SECONDS)
    reading = replace(working, job="get_result", count=200)
    replaying = Task(job="replay", queue="bench", count=10_000, limit=_LIMIT_SECONDS)
    ordering = Task(job="ordered", queue="bench", count=400, limit=_LIMIT_SECONDS)
    candidates = {
        DJANGO_TASKS: {
            OURS: on_site(working),
            ATOMIC: on_site(replace(working, promises=("atomic",))),
            TASKS_DB: on_site(replace(working, backend="django_tasks_db", count=300)),
        },
        GET_RESULT: {OURS: on_site(reading), TASKS_DB: on_site(replace(reading, backend="django_tasks_db"))},
        REPLAY: {OURS: run("acemq_round_trips", replaying)},
        ORDERED: {
            str(ON[ASYNCPG]): run("acemq_round_trips", ordering),
            str(ON[MARIADB]): run("acemq_round_trips", ordering, MARIADB),
        },
    }
    return (
        Measure(name=name, candidates=runs, most_rounds=None if name == GET_RESULT else 1)
        for name, runs in candidates.items()
    )


def _timed_and_counted(run: Callable[[bool], Figures], quick: bool) -> Callable[[], Figures]:
    """Join the times of a direct run with the round trips of a counted one. `run` takes whether to count.

    A quick look has only the counted run, so its times include the forwarder.
    """
    if quick:
        return partial(run, True)

    @cache
    def counts() -> Figures:
        return {name: value for name, value in run(True).items() if name.endswith("round_trips")}

    return lambda: counts() | {name: value for name, value in run(False).items() if name not in counts()}
