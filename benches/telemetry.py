"""Measures the processor time that metrics and traces add to a message or job, in memory."""

from collections.abc import Sequence
from functools import partial

from benches.clients.watching import FAST_METRICS, METRICS, SOME_TRACING
from benches.rounds import Measure
from benches.running import Task, python_client, run_client
from benches.targets import Target

SEND, CONSUME, JOBS = "send", "consume and acknowledge", "enqueue and run jobs"
BARE, FAST, UNCHANGED, TRACED = "without an SDK", "metrics, use_fast_metrics()", "metrics", "traces, 1 % sampled"

_SWITCHED_ON = {BARE: (), FAST: (FAST_METRICS,), UNCHANGED: (METRICS,), TRACED: (SOME_TRACING,)}

TARGETS = tuple(
    Target(
        name=f"processor time, {measure}, {ours}",
        measure=measure,
        ours=ours,
        peer=BARE,
        figure="cpu_per_10k",
    )
    for measure in (SEND, CONSUME, JOBS)
    for ours in (FAST, UNCHANGED, TRACED)
)


def measures(*, quick: bool = False) -> Sequence[Measure]:
    messages = 20_000 if quick else 60_000
    return (
        _measure(SEND, "send", messages),
        _measure(CONSUME, "consume", messages),
        _measure(JOBS, "jobs", messages // 10),
    )


def _measure(name: str, job: str, count: int) -> Measure:
    tasks = {each: Task(job=job, count=count, promises=on, limit=60) for each, on in _SWITCHED_ON.items()}
    runs = {each: partial(run_client, python_client("telemetry", task), patience=150) for each, task in tasks.items()}
    return Measure(name=name, candidates=runs)
