"""Measures the patterns, each compared with the bare operations that it uses, such as a publish or an `await`."""

from collections.abc import Callable, Sequence
from functools import partial

from benches import filling
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

SCHEDULING = "schedule a message, 256 awaiting a confirm"
MOVING = "forward due messages"
ASKING = "request and reply, one after the other"
SEALING = "publish 1 KiB, each awaited"
UNDOING = "a saga of three steps"

PUBLISH_ONLY, BY_HAND, BARE = "aio-pika, publish only", "publish and reply by hand", "the same awaits without a saga"

TARGETS = (
    Target(name=f"{SCHEDULING}, of publish", measure=SCHEDULING, ours="schedule", peer="publish"),
    Target(name=f"{MOVING}, of {PUBLISH_ONLY}", measure=MOVING, ours="scheduler", peer=PUBLISH_ONLY),
    Target(
        name="memory growth over 20,000 forwarded messages, MB",
        measure=MOVING,
        ours="scheduler",
        figure="grown_mb",
    ),
    Target(
        name=f"{ASKING}, p50, of {BY_HAND}",
        measure=ASKING,
        ours="request",
        peer=BY_HAND,
        figure="p50_ms",
    ),
    Target(name=f"{SEALING}, encrypted, of plain", measure=SEALING, ours="encrypted", peer="plain"),
    Target(
        name=f"{UNDOING}, of {BARE}",
        measure=UNDOING,
        ours="saga",
        peer=BARE,
    ),
)

_QUEUE = "bench"


def measures(url: str, *, quick: bool = False) -> Sequence[Measure]:
    def run(job: str, count: int, *, client: str = "patterns", window: int = 1) -> Callable[[], Figures]:
        task = Task(job=job, url=url, queue=_QUEUE, count=count, window=window, limit=20)
        return partial(_run, client, task)

    many, few = (4_000, 500) if quick else (20_000, 3_000)
    return (
        Measure(
            name=SCHEDULING,
            candidates={"publish": run("publish", many, window=256), "schedule": run("schedule", many, window=256)},
        ),
        Measure(
            name=MOVING,
            candidates={
                PUBLISH_ONLY: run("publish", many, client="aio_pika_raw", window=256),
                "scheduler": run("move", many),
            },
        ),
        Measure(name=ASKING, candidates={BY_HAND: run("by_hand", few), "request": run("request", few)}),
        Measure(name=SEALING, candidates={"plain": run("plain", few), "encrypted": run("encrypted", few)}),
        Measure(
            name=UNDOING,
            candidates={BARE: run("bare_awaits", many), "saga": run("saga", many)},
        ),
    )


def _run(client: str, task: Task) -> Figures:
    filling.make_fresh(task.url, task.queue)
    return run_client(python_client(client, task), patience=2 * task.limit + 60)
