"""Measures this checkout in turns with the last release, because figures of different days cannot be compared."""

from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory

from msgspec.structs import replace

from benches import ordered, rabbitmq
from benches.forwarder import at_a_distance
from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target
from tests.released import unpack
from tests.stored import LAST_RELEASE

OURS = "this commit"

SAGA = "a saga of three steps in a process"
CONSUME = "consume and acknowledge on RabbitMQ"
KEYS = "128 keys at once on RabbitMQ, a handler of 20 ms"
RESTART = "restart with 100 queues and 40 partitions, 1 ms away"
WRITES = "an ordered queue on SQLite with prefetch=32"

TARGETS = (
    *(
        Target(name=f"{name}, {what}, of {LAST_RELEASE}", measure=name, ours=OURS, peer=LAST_RELEASE, figure=figure)
        for name, what, figure in (
            (SAGA, "rate", "rate"),
            (CONSUME, "rate", "rate"),
            (KEYS, "rate", "rate"),
            (RESTART, "time", "ms"),
        )
    ),
    Target(name=f"{WRITES}, writing transactions for a message", measure=WRITES, ours=OURS, figure="writes"),
)

_PATIENCE_SECONDS = 300


@contextmanager
def measures(url: str, *, quick: bool = False) -> Generator[Sequence[Measure]]:
    """Give the measures, and remove the unpacked release afterwards."""

    def measure(name: str, run: Callable[[Task], Figures], task: Task, most_rounds: int | None = None) -> Measure:
        tasks = {OURS: task, LAST_RELEASE: replace(task, release=folder)}
        candidates = {candidate: partial(run, each) for candidate, each in tasks.items()}
        return Measure(name=name, candidates=candidates, most_rounds=most_rounds)

    @cache
    def declare_queues() -> None:
        _run("acemq_releases", replace(starting, url=url))

    def restart(task: Task) -> Figures:
        declare_queues()
        return _run("acemq_releases", task)

    share = 10 if quick else 1
    saga = Task(job="saga", count=100_000 // share)
    consuming = Task(job="consume", url=url, queue="bench", count=20_000 // share)
    keys = Task(job="concurrent", url=url, queue="bench-ordered", count=8_000 // share, keys=1_000)
    writing = Task(job="writes", queue="bench", count=1_000 // share, keys=100, prefetch=32)
    with TemporaryDirectory(prefix="acemq-") as folder, at_a_distance(url) as distant_url:
        unpack(Path(folder))
        starting = Task(job="start", url=distant_url, queue="bench-restart")
        yield (
            measure(SAGA, partial(_run, "patterns"), saga),
            measure(CONSUME, partial(rabbitmq.consume, rabbitmq.candidates(None)[rabbitmq.OURS]), consuming),
            measure(KEYS, partial(ordered.fill_and_run, filled=keys.count), keys),
            measure(WRITES, partial(_run, "acemq_releases"), writing, most_rounds=3),
            measure(RESTART, restart, starting, most_rounds=3),
        )


def _run(client: str, task: Task) -> Figures:
    return run_client(python_client(client, task), _PATIENCE_SECONDS)
