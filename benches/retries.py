"""Measures retries: many that are due at the same time, and a few among many messages that do not fail."""

from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

DUE = "20,000 retries due at once, until handled"
SAFE, CLASSIC = "retry queue", "classic retry queue"
FEW = "consume with handlers of 50 ms"
WELL, FAILING = "none fails", "one message in 20 fails"
"""Only the messages that do not fail are counted."""

TARGETS = (
    Target(name=f"due to handled, of {CLASSIC}", measure=DUE, ours=SAFE, peer=CLASSIC, figure="ms"),
    Target(name=f"{FEW}, where {FAILING}", measure=FEW, ours=FAILING, peer=WELL),
)


def measures(url: str, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="safe", url=url, queue="bench-retries", count=2_000 if quick else 20_000)
    few = Task(job="well", url=url, queue="bench-failing", count=2_000 if quick else 5_000, limit=5 if quick else 18)
    return (
        Measure(name=DUE, candidates={SAFE: partial(_run, task), CLASSIC: partial(_run, replace(task, job="classic"))}),
        Measure(
            name=FEW, candidates={WELL: partial(_run_few, few), FAILING: partial(_run_few, replace(few, job="failing"))}
        ),
    )


def _run(task: Task) -> Figures:
    return run_client(python_client("acemq_retries", task), patience=180)


def _run_few(task: Task) -> Figures:
    return run_client(python_client("acemq_failing", task), patience=180)
