"""Measures an ordered queue of 8 partitions on RabbitMQ, compared with the same quorum queues used without an order."""

import time
from collections.abc import Sequence
from functools import partial

from msgspec.structs import replace

from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

HANDLED = "consume, 8 partitions, one process"
WAITED = "consume, 8 partitions, 1,000 keys, a handler of 20 ms"
SENT = "send, 256 awaiting a confirm"
TAKEN_OVER = "takeover after kill -9"

ORDERED, ORDINARY = "ordered queue", "ordinary queues"
CONCURRENT = "concurrency=128"

TARGETS = (
    Target(name=f"{WAITED}, {CONCURRENT}, of the default", measure=WAITED, ours=CONCURRENT, peer=ORDERED),
    Target(name=f"{HANDLED}, of {ORDINARY}", measure=HANDLED, ours=ORDERED, peer=ORDINARY),
    Target(name=f"{SENT}, of {ORDINARY}", measure=SENT, ours=ORDERED, peer=ORDINARY),
    Target(name=f"{TAKEN_OVER}, ms", measure=TAKEN_OVER, ours=ORDERED, figure="ms"),
)

_QUEUE = "bench-ordered"
_SETTLING = 0.5


def measures(url: str, *, quick: bool = False) -> Sequence[Measure]:
    handled = Task(job="ordered", url=url, queue=_QUEUE, count=4_000 if quick else 10_000, limit=3)
    waited = replace(handled, job="waiting", keys=1_000)
    sent = replace(handled, job="send_ordered", window=256)
    return (
        Measure(
            name=HANDLED,
            candidates={
                ORDERED: partial(fill_and_run, handled, handled.count),
                ORDINARY: partial(fill_and_run, replace(handled, job="plain"), handled.count),
            },
        ),
        Measure(
            name=WAITED,
            candidates={
                CONCURRENT: partial(fill_and_run, replace(waited, job="concurrent"), waited.count),
                ORDERED: partial(fill_and_run, waited, waited.count),
            },
        ),
        Measure(
            name=SENT,
            candidates={
                ORDERED: partial(fill_and_run, sent, 0),
                ORDINARY: partial(fill_and_run, replace(sent, job="send_plain"), 0),
            },
        ),
        Measure(name=TAKEN_OVER, candidates={ORDERED: partial(fill_and_run, replace(handled, job="take_over"), 0)}),
    )


def fill_and_run(task: Task, filled: int) -> Figures:
    patience = 2 * task.limit + 60
    run_client(python_client("acemq_ordered", replace(task, job="fill", count=filled)), patience)
    time.sleep(_SETTLING)  # the broker finishes its earlier work
    return run_client(python_client("acemq_ordered", task), patience)
