"""Turns calls that name each other by position into jobs that name each other by id."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from graphlib import CycleError, TopologicalSorter

from msgspec.structs import replace

from acemq.errors import JobRefusedError
from acemq.jobs.ids import new_job_ids
from acemq.jobs.task import Call
from acemq.stores.job_values import NewJob

MAX_DEPENDENCIES_PER_BATCH = 100_000


def jobs_of_graph(calls: Sequence[Call], headers: Mapping[str, str]) -> list[NewJob]:
    """Return a job for each call. Sorted by id, each job comes after its dependencies, as a store needs it."""
    if (count := sum(len(call.options.after) for call in calls)) > MAX_DEPENDENCIES_PER_BATCH:
        rule = (
            f"are too many; one batch has at most {MAX_DEPENDENCIES_PER_BATCH:,}. Put one job between two wide stages"
        )
        raise JobRefusedError("dependencies", count, rule)
    ids = dict(zip(_in_order(calls), new_job_ids(len(calls)), strict=True))
    return [
        replace(
            call.job(ids[position], headers),
            after=tuple(ids[each] if isinstance(each, int) else each for each in call.options.after),
            after_end=call.options.after_end and bool(call.options.after),
        )
        for position, call in enumerate(calls)
    ]


def _in_order(calls: Sequence[Call]) -> Sequence[int]:
    before = [[each for each in call.options.after if isinstance(each, int)] for call in calls]
    if all(each < position for position, named in enumerate(before) for each in named):
        return range(len(calls))
    latest: dict[object, int] = {}
    for position, (call, named) in enumerate(zip(calls, before, strict=True)):
        if len(calls) == 1:
            raise JobRefusedError("after", named[0], "is a position, which needs other calls in enqueue_many()")
        if named and max(named) >= len(calls):
            rule = f"is no position in this batch; name one from 0 to {len(calls) - 1}"
            raise JobRefusedError(f"call {position}: after", max(named), rule)
        # Calls with one lock or dedupe key keep their order.
        for key in filter(None, (call.options.lock, call.options.dedupe and (call.task, call.options.dedupe.key))):
            if key in latest:
                named.append(latest[key])
            latest[key] = position
    try:
        return list(TopologicalSorter(dict(enumerate(before))).static_order())
    except CycleError as error:
        rule = "wait for each other in a circle, by after= or by the order of a lock or dedupe key; remove one wait"
        raise JobRefusedError("calls", error.args[1][::-1], rule) from None
