"""When the steps of a workflow have begun.

A record has only the end of its step. The step has begun with its run, or when the work before it had ended.
"""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime

from acemq.jobs.formats.notes import Note
from acemq.jobs.values import AttemptRecord, JobRecord

_EARLIEST = datetime.min.replace(tzinfo=UTC)
_KINDS_OF_OUTCOME = ("seen", "failed", "cancelled")


class RunStarts:
    """The starts of the runs that the store still knows."""

    def __init__(self, job: JobRecord, runs: Sequence[AttemptRecord]) -> None:
        self._times = sorted(filter(None, (job.started_at, *(run.started_at for run in runs))))

    def last_until(self, time: datetime | None) -> datetime | None:
        earlier = 0 if time is None else bisect_right(self._times, time)
        return self._times[earlier - 1] if earlier else None


def earliest_beginnings(ends: Mapping[str, datetime | None], notes: Sequence[Note]) -> dict[str, datetime]:
    """Return for each step and wait when the work before it had ended. `ends` has them in the order of the timeline.

    Only the calls of parallel branches have notes. Such a call follows the outcomes that were noted before it.
    """
    in_branches: dict[str, datetime] = {}
    last_outcome = _EARLIEST
    for note in notes:
        if note.kind == "called":
            in_branches.setdefault(note.name, last_outcome)
        elif note.kind in _KINDS_OF_OUTCOME:
            last_outcome = max(last_outcome, ends.get(note.name) or _EARLIEST)
    beginnings: dict[str, datetime] = {}
    last_end = last_end_outside_branches = _EARLIEST
    for name, end in ends.items():
        if name in in_branches:
            beginnings[name] = max(in_branches[name], last_end_outside_branches)
        else:
            beginnings[name] = last_end
            last_end_outside_branches = max(last_end_outside_branches, end or _EARLIEST)
        last_end = max(last_end, end or _EARLIEST)
    return beginnings
