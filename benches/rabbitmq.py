"""Measures acemq, aio-pika, FastStream and a client in C on RabbitMQ, with persistent JSON messages in a durable queue.

acemq runs with everything that it does by default: envelope, mandatory publishes, typed decoding, retry policy and
counters. The client in C sends the same headers, and mandatory as well.
"""

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from benches import c_client, filling
from benches import replay as replays
from benches.clients.watching import FAST_METRICS, METRICS, SOME_TRACING
from benches.rounds import Measure
from benches.running import Figures, Task, cpu_of, python_client, run_client, run_pair
from benches.targets import Target


@dataclass(frozen=True, kw_only=True)
class Candidate:
    command: Callable[[Task], list[str]]
    """Returns the command of the client for a task. Jobs: `publish`, `consume`, `receive`, and `fill` if `fills`."""
    fills: bool = False
    """Whether the client fills the queue itself. Otherwise it publishes one message, which is copied."""
    declares: bool = False
    """Whether the client declares the queue itself, because it needs other arguments."""
    changes: Mapping[str, object] | None = None
    """Fields of the task that differ from those of the measure."""

    def task(self, task: Task) -> Task:
        return replace(task, **(self.changes or {}))


OURS, AIO_PIKA, FASTSTREAM, C = "acemq", "aio-pika", "FastStream", "C"
UVLOOP, MANY, C_BY_50 = "acemq on uvloop", "acemq, publish_many of 200", "C, one acknowledgement for 50"
UNWATCHED_AIO_PIKA = "aio-pika without any"


def candidates(c: Path | None) -> dict[str, Candidate]:
    """Return the candidates by name. `c` is the path of the client in C, if it could be built."""
    ours = partial(python_client, "acemq_rabbitmq")
    every = {
        OURS: Candidate(command=ours, fills=True),
        UVLOOP: Candidate(command=ours, fills=True, changes={"loop": "uvloop"}),
        MANY: Candidate(command=ours, changes={"window": 1, "batch": 200}),
        AIO_PIKA: Candidate(command=partial(python_client, "aio_pika_raw")),
        FASTSTREAM: Candidate(command=partial(python_client, "faststream_rabbitmq")),
    }
    if c is not None:
        in_c = partial(c_client.command, c)
        every |= {C: Candidate(command=in_c), C_BY_50: Candidate(command=in_c, changes={"ack_every": 50})}
    return every


def _watched(every: Mapping[str, Candidate]) -> dict[str, Candidate]:
    """Return the candidates with telemetry. They fill the queue themselves, as copies would all belong to one trace."""
    return {
        OURS: Candidate(command=every[OURS].command, fills=True, changes={"promises": (FAST_METRICS, SOME_TRACING)}),
        UNWATCHED_AIO_PIKA: every[AIO_PIKA],
        FASTSTREAM: Candidate(
            command=every[FASTSTREAM].command, fills=True, changes={"promises": (METRICS, SOME_TRACING)}
        ),
    }


AWAITED = "publish, each awaited"
OUTSTANDING = "publish, 256 awaiting a confirm"
OUTSTANDING_QUORUM = "publish, 256 awaiting a confirm, quorum queue"
OUTSTANDING_4K = "publish, 256 awaiting a confirm, 4 KiB"
CONSUME = "consume and acknowledge"
CONSUME_QUORUM = "consume and acknowledge, quorum queue"
CONSUME_4K = "consume and acknowledge, 4 KiB"
CONSUME_WATCHED = "consume and acknowledge, with metrics, and 1 % of traces"
END_TO_END = "publish and consume at once, two processes"
LATENCY = "latency at 200 messages a second, two processes"
HEADER_TABLE = "encode and decode 10 headers"
GROWTH = "memory growth over 100,000 messages"


def _ratio(measure: str, peer: str, ours: str = OURS, figure: str = "rate") -> Target:
    name = f"{measure}{ours.removeprefix(OURS)}, of {peer}"
    return Target(name=name, measure=measure, ours=ours, peer=peer, figure=figure)


TARGETS = (
    *(
        _ratio(measure, peer)
        for measure in (AWAITED, OUTSTANDING, OUTSTANDING_QUORUM, OUTSTANDING_4K)
        for peer in (AIO_PIKA, FASTSTREAM, C)
    ),
    *(_ratio(OUTSTANDING, peer, ours=MANY) for peer in (AIO_PIKA, C)),
    replace(_ratio(CONSUME, FASTSTREAM), at_least=6),
    *(_ratio(CONSUME, peer) for peer in (AIO_PIKA, C, C_BY_50)),
    *(
        _ratio(measure, peer)
        for measure in (CONSUME_QUORUM, CONSUME_4K, END_TO_END)
        for peer in (AIO_PIKA, FASTSTREAM, C)
    ),
    *(_ratio(CONSUME_WATCHED, peer) for peer in (UNWATCHED_AIO_PIKA, FASTSTREAM)),
    *(
        Target(name=f"{what}, of {peer}", measure=measure, ours=OURS, peer=peer, figure=figure)
        for measure, what, figure in (
            (LATENCY, "latency at 200 messages a second, p50", "p50_ms"),
            (LATENCY, "latency at 200 messages a second, p99", "p99_ms"),
            (OUTSTANDING, "client CPU, publish", "cpu_per_10k"),
            (CONSUME, "client CPU, consume", "cpu_per_10k"),
        )
        for peer in (AIO_PIKA, FASTSTREAM)
    ),
    _ratio(HEADER_TABLE, "pamqp", figure="us"),
    Target(name=f"{GROWTH}, MB", measure=GROWTH, ours=OURS, figure="grown_mb"),
    *(_ratio(measure, OURS, ours=UVLOOP) for measure in (OUTSTANDING, CONSUME)),
    _ratio(LATENCY, C, figure="p50_ms"),
    Target(name=f"{LATENCY}, {C}, of {AIO_PIKA}", measure=LATENCY, ours=C, peer=AIO_PIKA, figure="p50_ms"),
    *replays.TARGETS,
)

PREFETCH = 200
_QUEUE = "bench"
_SETTLING = 0.5
"""Seconds in which the broker finishes its earlier work."""


def measures(url: str, *, quick: bool = False, c: Path | None = None, broker_pid: int = 0) -> Sequence[Measure]:
    def some(few: int, many: int) -> int:
        return few if quick else many

    every = candidates(c)
    beside = (OURS, AIO_PIKA, FASTSTREAM, C)
    base = Task(job="publish", url=url, queue=_QUEUE, broker_pid=broker_pid, prefetch=PREFETCH, limit=3 if quick else 8)
    outstanding = replace(base, count=some(4_000, 16_000), window=256)
    consuming = replace(base, job="consume", count=some(6_000, 25_000))
    watched = replace(consuming, count=some(6_000, 16_000))
    both = replace(outstanding, job="receive", count=some(4_000, 16_000))
    paced = replace(both, count=some(200, 800), window=1, rate=200, limit=30)
    growth = replace(outstanding, job="growth", count=some(10_000, 100_000), limit=120)

    def measure(name: str, run: Callable[[Candidate, Task], Figures], task: Task, *more: str) -> Measure:
        taking_part = {each: every[each] for each in (*beside, *more) if each in every}
        return Measure(name=name, candidates={each: partial(run, found, task) for each, found in taking_part.items()})

    return (
        measure(AWAITED, publish, replace(base, count=some(500, 2_000)), UVLOOP),
        measure(OUTSTANDING, publish, outstanding, UVLOOP, MANY),
        measure(OUTSTANDING_QUORUM, publish, replace(outstanding, queue_type="quorum"), MANY),
        measure(OUTSTANDING_4K, publish, replace(outstanding, size=4096)),
        measure(CONSUME, consume, consuming, UVLOOP, C_BY_50),
        measure(CONSUME_QUORUM, consume, replace(consuming, queue_type="quorum")),
        measure(CONSUME_4K, consume, replace(consuming, count=some(4_000, 15_000), size=4096)),
        Measure(
            name=CONSUME_WATCHED,
            candidates={each: partial(consume, found, watched) for each, found in _watched(every).items()},
        ),
        measure(END_TO_END, _both, both),
        measure(LATENCY, _both, paced, UVLOOP),
        Measure(
            name=HEADER_TABLE,
            candidates={
                OURS: partial(_headers, Task(job="ours", count=some(2_000, 10_000))),
                "pamqp": partial(_headers, Task(job="pamqp", count=some(2_000, 10_000))),
            },
        ),
        Measure(name=GROWTH, candidates={OURS: partial(_grow, every[OURS], growth)}, most_rounds=1),
        *replays.measures(url, quick=quick),
    )


def publish(candidate: Candidate, task: Task) -> Figures:
    _make_fresh(candidate, task)
    figures = _run_beside_broker(candidate, task)
    sent = int(figures["messages"])
    filling.check_depth(task.url, task.queue, least=sent, most=sent)
    return figures


def consume(candidate: Candidate, task: Task) -> Figures:
    _make_fresh(candidate, task)
    if candidate.fills:
        _run(candidate, replace(task, job="fill"))
        filling.check_depth(task.url, task.queue, least=task.count, most=task.count)
    else:
        _run(candidate, replace(task, job="publish", count=1))
        filling.clone(task.url, task.queue, task.count)
    time.sleep(_SETTLING)
    figures = _run_beside_broker(candidate, task)
    # Only messages that were unacknowledged when the client stopped may be in the queue again.
    filling.check_depth(task.url, task.queue, most=task.count - int(figures["messages"]) + task.prefetch)
    return figures


def _make_fresh(candidate: Candidate, task: Task) -> None:
    if candidate.declares:
        filling.remove(task.url, task.queue)
    else:
        filling.make_fresh(task.url, task.queue, task.queue_type)


def _both(candidate: Candidate, task: Task) -> Figures:
    """Publish in one process and receive in another. Return the figures of the receiver."""
    task = candidate.task(task)
    filling.make_fresh(task.url, task.queue, task.queue_type)
    time.sleep(_SETTLING)
    return run_pair(
        candidate.command(task),
        # The sender gets twice the time: if it stopped before the receiver, that would wait forever.
        candidate.command(replace(task, job="publish", limit=2 * task.limit)),
        partial(filling.await_consumer, task.url, task.queue),
        patience=_patience(task),
    )


def _grow(candidate: Candidate, task: Task) -> Figures:
    filling.make_fresh(task.url, task.queue)
    return _run(candidate, task)


def _headers(task: Task) -> Figures:
    return run_client(python_client("header_table", task), patience=60)


def _run_beside_broker(candidate: Candidate, task: Task) -> Figures:
    """Also measure the processor time of the broker, if its process is known."""
    if not task.broker_pid:
        return _run(candidate, task)
    before = cpu_of(task.broker_pid)
    figures = _run(candidate, task)
    return {
        **figures,
        "broker_cpu_per_10k": round((cpu_of(task.broker_pid) - before) / figures["messages"] * 10_000, 4),
    }


def _run(candidate: Candidate, task: Task) -> Figures:
    return run_client(candidate.command(candidate.task(task)), _patience(task))


def _patience(task: Task) -> float:
    return 2 * task.limit + 30
