"""Groups dead jobs into faults, and sums the minutes of a series. Every job store uses these functions."""

from collections import defaultdict
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta

from msgspec.structs import replace

from acemq.core.faults import MASK, SharedText
from acemq.jobs.stores.sagas import as_read
from acemq.jobs.values import Cursor, DeadReason, Fault, Point

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)

type Cause = tuple[str, str, str | None]
"""Fault, reason and error type of a dead job."""


def group_faults(newest_first: Iterable[tuple[Cause, Cursor, str | None]]) -> list[Fault]:
    """Return the faults of dead jobs, the largest first. Each job comes with the text of its error."""
    groups: defaultdict[Cause, list[Cursor]] = defaultdict(list)
    texts: defaultdict[Cause, dict[str | None, None]] = defaultdict(dict)
    for cause, job, text in newest_first:
        groups[cause].append(job)
        texts[cause][text] = None
    faults = (
        Fault(
            fault=fault,
            reason=DeadReason(reason),
            error_type=error_type,
            text=_shared_text(*texts[fault, reason, error_type]),
            count=len(jobs),
            first=jobs[-1].at,
            last=jobs[0].at,
            sample=jobs[0].id,
        )
        for (fault, reason, error_type), jobs in groups.items()
    )
    return sorted(map(as_read, faults), key=lambda fault: (-fault.count, fault.fault))


def _shared_text(first: str | None, *others: str | None) -> str | None:
    if not others:
        return first
    shared = SharedText(first or "")
    for text in others:
        shared.add(text or "")
    line = str(shared)
    return line if MASK in line else f"{line} {MASK}"  # They differ behind the words that are compared.


def start_of_step(at: datetime, step: timedelta) -> datetime:
    return at - (at - _EPOCH) % step


def sum_series(minutes: Iterable[Point], step: timedelta) -> list[Point]:
    """Return one point for each step of time, queue, task and outcome, in that order."""
    points: dict[tuple[datetime, str, str, str], Point] = {}
    for each in minutes:
        at = start_of_step(each.at, step)
        key = at, each.queue, each.task, each.outcome
        if (known := points.get(key)) is None:
            points[key] = replace(each, at=at)
        else:
            longest = max(known.longest, each.longest)
            points[key] = replace(
                known, count=known.count + each.count, total=known.total + each.total, longest=longest
            )
    return [points[key] for key in sorted(points)]
