"""Workflows for operators: the rows of a long timeline, and the repeat of a step in many jobs."""

import asyncio
from collections import Counter
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from itertools import groupby
from typing import NamedTuple

from acemq.errors import ConfigurationError
from acemq.jobs import Acted, Actor, Jobs, TimelineEntry
from acemq.jobs.admin.dead_jobs import jobs_to_requeue, spread
from acemq.jobs.jobs import opened_store
from acemq.jobs.values import Requeue
from acemq.ops.jobs.bulk_jobs import JobSelection

MAX_UNFOLDED_ENTRIES = 30
ENTRIES_AT_EACH_END = 5
MAX_SHOWN_TROUBLES = 10
MAX_REPEATED_JOBS = 1_000
_TROUBLES = ("retrying", "failed", "dead", "unresolved", "waiting", "timed out", "stopped", "cancelled")
"""The states that a folded timeline shows, the most urgent first."""
_GOING_ON = ("waiting", "retrying", "pending", "fetched", "running")
_ENDS_OF_CHILDREN = ("succeeded", "dead", "cancelled", "deleted")
_PLURALS = {"step": "steps", "wait": "waits", "signal": "signals", "child": "children"}


class Fold(NamedTuple):
    """Stands for entries of a long timeline that are left out."""

    start: int
    """The index of the first of them."""
    summary: str


def folded(entries: Sequence[TimelineEntry]) -> list[TimelineEntry | Fold]:
    """Keep the beginning and the end of a long timeline, and its troubles with their neighbours."""
    if len(entries) <= MAX_UNFOLDED_ENTRIES:
        return list(entries)
    numbers = range(len(entries))
    troubles = [number for state in _TROUBLES for number in reversed(numbers) if entries[number].state == state]
    shown = {*numbers[:ENTRIES_AT_EACH_END], *numbers[-ENTRIES_AT_EACH_END:]}
    shown.update(number + offset for number in troubles[:MAX_SHOWN_TROUBLES] for offset in (-1, 0, 1))
    rows = list[TimelineEntry | Fold]()
    for is_shown, group in groupby(numbers, shown.__contains__):
        first, *others = group
        part = entries[first : first + 1 + len(others)]
        rows += part if is_shown or not others else [Fold(first, summary_of(part))]
    return rows


def summary_of(entries: Iterable[TimelineEntry]) -> str:
    """Count entries, as in "40 steps done, 2 children succeeded, 1 child dead"."""
    counts = Counter((each.kind, "open" if each.state == "waiting" else each.state) for each in entries)
    return ", ".join(
        f"{count:,} {kind if count == 1 else _PLURALS[kind]} {state}" for (kind, state), count in counts.items()
    )


def unfinished_children(entries: Iterable[TimelineEntry]) -> list[TimelineEntry]:
    return [each for each in entries if each.kind == "child" and each.state not in _ENDS_OF_CHILDREN]


def period_of(entry: TimelineEntry, now: datetime) -> tuple[datetime, datetime] | None:
    """Return the beginning and the end of an entry, as far as the records tell. One that goes on lasts until now."""
    end = now if entry.state in _GOING_ON else entry.ended_at
    return None if entry.began_at is None or end is None else (entry.began_at, max(end, entry.began_at))


def traceback_of(entries: Sequence[TimelineEntry]) -> str | None:
    """Return the traceback of the last step that has failed and has no result."""
    return next((each.traceback for each in reversed(entries) if each.traceback), None)


async def preview_repeat(
    jobs: Jobs, selection: JobSelection, steps: Sequence[str], per_call: timedelta
) -> dict[str, list[TimelineEntry]]:
    """Return what has followed the steps in each selected job. Raises if one of the jobs cannot repeat them."""
    async with asyncio.timeout(per_call.total_seconds()):
        ids = selection.ids or await _dead_ids(jobs, selection)
    later: dict[str, list[TimelineEntry]] = {}
    for job_id in ids:
        async with asyncio.timeout(per_call.total_seconds()):
            later[job_id] = await jobs.dead.steps_after(job_id, steps)
    return later


async def _dead_ids(jobs: Jobs, selection: JobSelection) -> list[str]:
    """The oldest job comes first, so that the jobs of a lock run in their order."""
    store = await opened_store(jobs)
    _, match = selection.search("requeue", await store.now())
    found, _ = await jobs_to_requeue(store, match, MAX_REPEATED_JOBS + 1)
    if not found:
        raise ConfigurationError("no dead job matches; `acemq jobs faults` lists them")
    if len(found) > MAX_REPEATED_JOBS:
        raise ConfigurationError(f"more than {MAX_REPEATED_JOBS:,} jobs match; select a part with --older-than")
    return [job_id for _, job_id in sorted(found)]


async def repeat(
    jobs: Jobs, ids: Iterable[str], steps: Sequence[str], how: Requeue, *, by: Actor, per_call: timedelta
) -> Acted:
    """Requeue each job in a transaction of its own."""
    affected = 0
    skipped = Counter[str]()
    for job_id in ids:
        delay = spread(how, affected).delay
        async with asyncio.timeout(per_call.total_seconds()):
            acted = await jobs.dead.requeue(
                job_id, by=by, inspected=how.inspected, delay=delay, priority=how.priority, repeat_step=steps
            )
        affected += acted.affected
        skipped.update(acted.skipped)
    return Acted(affected=affected, skipped=dict(skipped))
