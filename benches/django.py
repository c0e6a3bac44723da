"""What a team that leaves Celery compares: Django tasks beside django-tasks-db and Celery, and child processes."""

from collections.abc import Callable, Sequence
from functools import partial
from importlib.util import find_spec

from msgspec.structs import replace

from benches.databases import POSTGRESQL, Places, run_on
from benches.rounds import Measure
from benches.running import Figures, Task
from benches.targets import Target

OURS, TASKS_DB, CELERY = "acemq", "django-tasks-db", "Celery on Redis"
CREATE = "Model.objects.create()"
IN_PROCESS, IN_THREAD = "process=True", "a thread"

BACKLOG = "work off Django tasks with one query, 2 worker processes"
ENQUEUE = "enqueue inside atomic()"
EMPTY = "run empty plain functions, 10 at once"

_MODULES = {TASKS_DB: "django_tasks_db", CELERY: "celery"}

TARGETS: Sequence[Target] = (
    *(Target(name=f"{BACKLOG}, of {peer}", measure=BACKLOG, ours=OURS, peer=peer) for peer in (TASKS_DB, CELERY)),
    Target(name=f"{ENQUEUE}, p50, of {CREATE}", measure=ENQUEUE, ours=OURS, peer=CREATE, figure="p50_ms"),
    Target(
        name=f"{EMPTY}, time with {IN_PROCESS}, of {IN_THREAD}",
        measure=EMPTY,
        ours=IN_PROCESS,
        peer=IN_THREAD,
        figure="ms",
    ),
)


def left_out() -> dict[str, str]:
    if find_spec("django") is None:
        return dict.fromkeys((OURS, CREATE, *_MODULES), "Django is not installed; the extra bench has it")
    return {
        peer: "it is not installed; the extra bench has it"
        for peer, module in _MODULES.items()
        if find_spec(module) is None
    }


def measures(places: Places, redis_url: str, *, quick: bool = False) -> Sequence[Measure]:
    def some(few: int, many: int) -> int:
        return few if quick else many

    def run(client: str, task: Task) -> Callable[[], Figures]:
        return partial(run_on, places, POSTGRESQL, client, task)

    def on_site(task: Task, backend: str, **more: object) -> Callable[[], Figures]:
        return run("django_jobs", replace(task, backend=backend, **more))

    backlog = Task(job="work", count=some(3_000, 12_000), processes=2, limit=60)
    enqueueing = Task(job="enqueue", count=some(300, 2_000))
    empty = Task(job="in_threads", queue="bench", count=some(2_000, 10_000), prefetch=10, limit=30)
    candidates = {
        # The peers get fewer tasks, so that their runs take about as long.
        BACKLOG: {
            OURS: on_site(backlog, "acemq"),
            TASKS_DB: on_site(backlog, "django_tasks_db", count=backlog.count // 6),
            CELERY: on_site(backlog, "celery", count=backlog.count // 3, broker=redis_url),
        },
        ENQUEUE: {
            OURS: on_site(enqueueing, "acemq"),
            TASKS_DB: on_site(enqueueing, "django_tasks_db"),
            CREATE: on_site(enqueueing, "acemq", job="create"),
        },
        EMPTY: {
            IN_THREAD: run("acemq_plain_jobs", empty),
            IN_PROCESS: run("acemq_plain_jobs", replace(empty, job="in_processes")),
        },
    }
    missing = left_out()
    return [
        Measure(name=measure, candidates=installed)
        for measure, runs in candidates.items()
        if (installed := {name: each for name, each in runs.items() if name not in missing})
    ]
