"""Measures the same work through each interface, on small and large messages, and the start of the command."""

import resource
import subprocess
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from benches import filling
from benches.databases import POSTGRESQL, Places
from benches.rounds import Measure
from benches.running import ROOT, Figures, Task, python_client, run_client
from benches.targets import Target

SIZES = {"256 bytes": 256, "100 kB": 100_000}
BATCHES = (10, 1_000)
ASYNC, BLOCKING, BUS, PIKA = "async", "acemq.blocking", "a bus", "pika"
SQLALCHEMY, DJANGO = "async, on SQLAlchemy", "on Django"
SYNC = "synchronous, on SQLAlchemy"
ONCE, TRANSACTION = "once", "a plain transaction"
AHEAD, ONE_BY_ONE = "the default prefetch", "prefetch=1"

SEND, PULL, CONSUME = "send, each awaited, {}", "pull and acknowledge, {}", "consume, {}"
BOOK = "an outbox, an ordered queue and once, {}"
ENQUEUE, FAN_OUT = "enqueue {:,} calls in a transaction", "a workflow of {:,} children with a group's rate"
TEST = "a test of 100 jobs"
CRASHES, NO_CRASHES = "{}, with crashes", "{}, without"
DATACLASSES = "handle 3,000 dataclasses in 124 kB"
PARTITIONS = "64 partitions on PostgreSQL with a backlog of 100 kB each"
HELP, START = "--help", "start a worker without a server, and stop it"

_JOBS_CLIENT = "interfaces_jobs"
_FEW_ROUNDS = 3
"""For the measures without a goal."""
_TESTS = {"async": "test", "synchronous": "test_blocking", "Django": "test_in_django"}


def _cpu(measure: str, ours: str, peer: str, figure: str = "cpu_per_10k", at_most: float | None = None) -> Target:
    name = f"{measure}, {ours}: processor time, of {peer}"
    return Target(name=name, measure=measure, ours=ours, peer=peer, figure=figure, at_most=at_most)


_PAIRS = (
    (SEND, BLOCKING, PIKA),
    (SEND, BUS, ASYNC),
    (PULL, BLOCKING, PIKA),
    (CONSUME, BUS, ASYNC),
    (BOOK, DJANGO, SQLALCHEMY),
)
TARGETS = (
    _cpu(HELP, "acemq", "Celery", "cpu_ms", at_most=1),
    _cpu(DATACLASSES, ONCE, TRANSACTION, at_most=1.2),
    _cpu(START, "acemq", "Celery", "cpu_ms"),
    *(_cpu(measure.format(size), ours, peer) for measure, ours, peer in _PAIRS for size in SIZES),
    *(
        _cpu(measure.format(batch), ours, SQLALCHEMY)
        for measure in (ENQUEUE, FAN_OUT)
        for batch in BATCHES
        for ours in (SYNC, DJANGO)
    ),
    *(_cpu(TEST, CRASHES.format(way), NO_CRASHES.format(way)) for way in _TESTS),
    Target(
        name=f"{PARTITIONS}: memory, of {ONE_BY_ONE}", measure=PARTITIONS, ours=AHEAD, peer=ONE_BY_ONE, figure="rss_mb"
    ),
)


def measures(url: str, places: Places, *, quick: bool = False) -> Sequence[Measure]:
    def on_broker(job: str, size: int) -> Callable[[], Figures]:
        count = (1_000 if size < 1_000 else 200) // (4 if quick else 1)
        return partial(_on_broker, Task(job=job, url=url, queue="bench", count=count, size=size))

    def on_database(job: str, task: Task, client: str = "interfaces") -> Callable[[], Figures]:
        return lambda: _run(replace(task, job=job, database=places.fresh(POSTGRESQL)), client)

    def of_jobs(measure: str, job: str, batch: int) -> Measure:
        task = Task(job="", batch=batch, count=max(batch, 200), limit=30)
        ways = {SQLALCHEMY: job, SYNC: f"{job}_blocking", DJANGO: f"{job}_in_django"}
        candidates = {way: on_database(each, task, _JOBS_CLIENT) for way, each in ways.items()}
        return Measure(name=measure.format(batch), candidates=candidates, most_rounds=_FEW_ROUNDS)

    def of_size(name: str, size: int) -> Sequence[Measure]:
        jobs = {
            SEND: {ASYNC: "send", BLOCKING: "send_blocking", BUS: "send_to_bus", PIKA: "send_with_pika"},
            PULL: {ASYNC: "pull", BLOCKING: "pull_blocking", PIKA: "pull_with_pika"},
            CONSUME: {ASYNC: "consume", BUS: "consume_from_bus"},
        }
        booking = Task(job="", count=50 if quick else 150, size=size)
        books = {SQLALCHEMY: on_database("book", booking), DJANGO: on_database("book_in_django", booking)}
        return (
            *(
                Measure(
                    name=measure.format(name),
                    candidates={way: on_broker(job, size) for way, job in ways.items()},
                    most_rounds=_FEW_ROUNDS,
                )
                for measure, ways in jobs.items()
            ),
            Measure(name=BOOK.format(name), candidates=books, most_rounds=_FEW_ROUNDS),
        )

    tests = {
        label.format(way): on_database(job, Task(job="", count=100, promises=promises), _JOBS_CLIENT)
        for way, job in _TESTS.items()
        for label, promises in ((CRASHES, ("crashes",)), (NO_CRASHES, ()))
    }
    large = Task(job="", count=200)
    backlog = Task(job="", partitions=64, count=64 * 40, size=SIZES["100 kB"], limit=60)
    programs = Path(sys.executable).parent
    return (
        Measure(
            name=HELP,
            candidates={name: partial(_cpu_of, programs / name.lower(), "--help") for name in ("acemq", "Celery")},
        ),
        Measure(
            name=START,
            candidates={
                name: partial(_cpu_of, sys.executable, "-m", "benches.clients.starting", name)
                for name in ("acemq", "Celery")
            },
        ),
        *(measure for name, size in SIZES.items() for measure in of_size(name, size)),
        *(of_jobs(ENQUEUE, "enqueue", batch) for batch in BATCHES),
        *(of_jobs(FAN_OUT, "fan_out", batch) for batch in BATCHES),
        Measure(name=TEST, candidates=tests, most_rounds=_FEW_ROUNDS),
        Measure(
            name=DATACLASSES,
            candidates={ONCE: on_database("handle_once", large), TRANSACTION: on_database("handle_plainly", large)},
        ),
        Measure(
            name=PARTITIONS,
            candidates={
                AHEAD: on_database("work_off", replace(backlog, prefetch=0)),
                ONE_BY_ONE: on_database("work_off", replace(backlog, prefetch=1)),
            },
            most_rounds=1,
        ),
    )


def _on_broker(task: Task) -> Figures:
    filling.remove(task.url, task.queue)
    return _run(task)


def _run(task: Task, client: str = "interfaces") -> Figures:
    return run_client(python_client(client, task), patience=2 * task.limit + 60)


def _cpu_of(*command: str | Path) -> Figures:
    """Return the shortest processor time of three runs."""

    def run() -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        subprocess.run(command, cwd=ROOT, check=True, capture_output=True)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime

    return {"cpu_ms": round(1_000 * min(run() for _ in range(3)), 1)}
