"""Measures a whole service, from a commit on PostgreSQL to the handler of an ordered queue on RabbitMQ.

It is compared with the same service written by hand on SQLAlchemy and aio-pika. `clients/ledger.py` is the application.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache, partial

from msgspec.structs import replace

from benches.rounds import Measure
from benches.running import Figures, Task, python_client, run_client
from benches.targets import Target

RATE = "from the commit to handled, as fast as possible"
OWN_HALF = "from the commit to handled, each at half its own rate"
SAME_LOAD = "from the commit to handled, both at half the lower rate"
BACKLOG = "a committed backlog, to a handler without a database"

OURS, BY_HAND, ALONE = "acemq", "SQLAlchemy and aio-pika", "the transactions alone"

TARGETS = (
    Target(name=f"{RATE}, of {BY_HAND}", measure=RATE, ours=OURS, peer=BY_HAND, at_least=4),
    Target(name=f"{RATE}, {ALONE}, of {BY_HAND}", measure=RATE, ours=ALONE, peer=BY_HAND),
    Target(name=f"{OWN_HALF}, p99", measure=OWN_HALF, ours=OURS, peer=BY_HAND, figure="p99_ms", at_most=0.5),
    Target(name=f"{OWN_HALF}, p50", measure=OWN_HALF, ours=OURS, peer=BY_HAND, figure="p50_ms"),
    Target(name=f"{SAME_LOAD}, p99", measure=SAME_LOAD, ours=OURS, peer=BY_HAND, figure="p99_ms", at_most=0.5),
    Target(name=f"{SAME_LOAD}, p50", measure=SAME_LOAD, ours=OURS, peer=BY_HAND, figure="p50_ms"),
    Target(name=f"{BACKLOG}, of {BY_HAND}", measure=BACKLOG, ours=OURS, peer=BY_HAND),
)

_CLIENTS = {OURS: ("acemq_service", 1), BY_HAND: ("aio_pika_service", 16), ALONE: ("ledger", 0)}
"""Module and prefetch of each candidate. That of acemq is its default."""
_BOTH = (OURS, BY_HAND)


def measures(broker: str, database: str, *, quick: bool = False) -> Sequence[Measure]:
    """Return the measures. `database` is a SQLAlchemy URL of PostgreSQL; its schema `public` is dropped."""
    task = Task(job="serve", url=broker, database=database, queue="bench-service", keys=200, limit=30)
    count, seconds = (40, 0.5) if quick else (800, 10)
    rates: dict[str, float] = {}

    def at_full_rate(name: str) -> Figures:
        figures = _run(name, replace(task, count=count))
        rates[name] = figures["rate"]
        return figures

    def at_half_of(names: Sequence[str], name: str) -> Figures:
        rate = min(rates.get(each) or at_full_rate(each)["rate"] for each in names) / 2
        return at_load(name, rate)

    @cache  # for the slower candidate of a round, both halves are the same run
    def at_load(name: str, rate: float) -> Figures:
        return _run(name, replace(task, count=round(rate * seconds), rate=rate))

    backlog = replace(task, job="backlog", count=4 * count)
    return (
        Measure(name=RATE, candidates={name: partial(at_full_rate, name) for name in _CLIENTS}),
        Measure(name=OWN_HALF, candidates={name: partial(at_half_of, (name,), name) for name in _BOTH}),
        Measure(name=SAME_LOAD, candidates={name: partial(at_half_of, _BOTH, name) for name in _BOTH}),
        Measure(name=BACKLOG, candidates={name: partial(_run, name, backlog) for name in _BOTH}),
    )


def _run(name: str, task: Task) -> Figures:
    module, prefetch = _CLIENTS[name]
    return run_client(python_client(module, replace(task, prefetch=prefetch)), patience=2 * task.limit + 60)
