"""Measures the views of the Deck beside many ended jobs, and what five open browsers cost a worker."""

from collections.abc import Sequence
from functools import partial

from benches.databases import Places
from benches.operating import FULL, STORES, run_on_store
from benches.rounds import Measure
from benches.running import Task
from benches.targets import Target

VIEWS = {
    "overview": "",
    "queue": "queues/jobs/default",
    "faults": "dead",
    "fault": "dead?fault={fault}",
    "active": "jobs",
    "active_of_queue": "jobs?queue=later",
    "succeeded": "jobs?place=archive",
    "succeeded_of_queue": "jobs?place=archive&queue=default",
    "succeeded_of_idle_queue": "jobs?place=archive&queue=later",
    "dead": "jobs?place=dead",
    "dead_of_queue": "jobs?place=dead&queue=default",
    "dead_of_idle_queue": "jobs?place=dead&queue=later",
    "dead_of_fault": "jobs?place=dead&fault={fault}",
    "job": "jobs/{job}",
    "schedules": "schedules",
    "schedule": "schedules/nightly-7",
    "workers": "workers",
    "audit": "audit",
    "explain": "explain/{job}",
}
"""Addresses by the name of their figure, without `_ms`. The idle queue has no ended job."""


def watching(store: str) -> str:
    return f"the Deck with five browsers, {store}"


def _targets(store: str) -> list[Target]:
    target = partial(Target, measure=watching(store), ours=FULL)
    return [
        *(target(name=f"view {view}, {store}, ms", figure=f"{view}_ms") for view in VIEWS),
        target(name=f"rate of a worker, {store}, of that without browsers", figure="rate_kept"),
    ]


TARGETS: Sequence[Target] = tuple(each for store in STORES for each in _targets(store))


def measures(places: Places, *, quick: bool = False) -> Sequence[Measure]:
    task = Task(job="watch", waiting=50_000 if quick else 1_000_000, count=15_000 if quick else 40_000, limit=600)
    return [
        Measure(
            name=watching(store),
            candidates={FULL: partial(run_on_store, places, store, "acemq_deck", task)},
            most_rounds=3,
        )
        for store in STORES
    ]
