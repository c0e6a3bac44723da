"""Measures `acemq explain` beside a million outbox records and as many claims."""

from collections.abc import Sequence
from functools import partial

from acemq.ops.base.sources import SOURCE_LIMIT
from benches.databases import POSTGRESQL, Places, run_on
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target

MEASURE = f"explain, {POSTGRESQL}"
FULL = "1,000,000 outbox records"
_LIMIT_MS = SOURCE_LIMIT.total_seconds() * 1000

_target = partial(Target, measure=MEASURE, ours=FULL)
TARGETS: Sequence[Target] = (
    _target(name="a recent id with ten parts, ms", figure="recent_ms", at_most=_LIMIT_MS),
    _target(name="the oldest id with ten parts, ms", figure="oldest_ms"),
    _target(name="parts found of the oldest id", figure="oldest_parts"),
    _target(name="a key, ms", figure="key_ms"),
)


def measures(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="explain", sent=100_000 if quick else 1_000_000, limit=600)
    run = partial(run_on, places, POSTGRESQL, "acemq_explain", task)
    return [Measure(name=MEASURE, candidates={FULL: run}, most_rounds=3)]
