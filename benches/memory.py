"""Measures acemq on the memory transport, compared with a bare `asyncio.Queue` and with itself on a fuller queue."""

from collections.abc import Callable, Sequence
from functools import partial

from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

THROUGH = "send and consume, one process"
STANDING = "send and consume beside waiting messages"
GROWTH = "memory growth over 100,000 messages"
HANDLING = "consume waiting messages, by kind of handler"

_HANDLERS = {
    "takes the message": "of_message",
    "takes the payload": "of_payload",
    "depends on a function": "with_function",
    "depends on a generator": "with_generator",
}

TARGETS = (
    Target(
        name=f"{THROUGH}, of asyncio.Queue",
        measure=THROUGH,
        ours="acemq",
        peer="asyncio.Queue",
    ),
    Target(
        name="processor time with 100,000 waiting, of 1,000 waiting",
        measure=STANDING,
        ours="100,000 waiting",
        peer="1,000 waiting",
        figure="cpu_per_10k",
    ),
    Target(
        name="memory growth over 100,000 messages, MB",
        measure=GROWTH,
        ours="acemq",
        figure="grown_mb",
    ),
    *(
        Target(
            name=f"processor time of a handler that {ours}",
            measure=HANDLING,
            ours=ours,
            peer="takes the message",
            figure="cpu_per_10k",
        )
        for ours in ("takes the payload", "depends on a function", "depends on a generator")
    ),
)


def measures(*, quick: bool = False, count: int | None = None) -> Sequence[Measure]:
    """Return the measures. `count` sets the number of messages of all of them, for tests."""
    through = count or (20_000 if quick else 100_000)
    queue = count or (200_000 if quick else 1_000_000)
    standing = count or (10_000 if quick else 50_000)
    return (
        Measure(
            name=THROUGH,
            candidates={
                "asyncio.Queue": _run("queue", queue),
                "acemq": _run("engine", through),
            },
        ),
        Measure(
            name=STANDING,
            most_rounds=1 if quick else None,
            candidates={
                "1,000 waiting": _run("standing", standing, count or 1_000),
                "100,000 waiting": _run("standing", standing, count or 100_000),
            },
        ),
        Measure(name=GROWTH, candidates={"acemq": _run("growth", count or 100_000)}, most_rounds=1),
        Measure(
            name=HANDLING, candidates={name: _run("handling", standing, 0, (kind,)) for name, kind in _HANDLERS.items()}
        ),
    )


def _run(job: str, count: int, waiting: int = 0, promises: tuple[str, ...] = ()) -> Callable[[], Figures]:
    task = Task(job=job, count=count, waiting=waiting, promises=promises, limit=30)
    return partial(run_client, python_client("memory", task), patience=120)
