"""Keeps a deploy from changing the past of a job.

A run begins no new step, and does not end its job, while a finished wait and a later recorded step lie ahead. If a
lower version has begun the wait, that is enough. A loop that polls outside of steps skips only sleeps, so it goes on.
"""

from acemq.errors import UnreadableResultError
from acemq.jobs.formats.notes import name_of_wait
from acemq.jobs.formats.stalls import END, describe_changed_past
from acemq.jobs.stores.signals import BEGAN, ENDED, GUARDS_PAST, PREFIX, VERSION, Entries, StoredWait, permissions
from acemq.jobs.tasks.record_reader import RecordReader
from acemq.jobs.worker.workflow.replay import HandlerReplay


class ChangedPastError(UnreadableResultError):
    """Ends a run, and stalls its job."""


class Past:
    """A wait has the name of the entry for its beginning."""

    def __init__(self, entries: Entries, replay: HandlerReplay, version: int, reader: RecordReader) -> None:
        self._entries, self._replay, self._reader = entries, replay, reader
        waits = sorted(replay.waits.items(), key=lambda each: (each[1].position or 0, each[1].since))
        names = dict.fromkeys(BEGAN + name_of_wait(key) for key, _ in waits)
        self._places = {name: place for place, name in enumerate(names)}
        self._finished = {BEGAN + name_of_wait(key): wait for key, wait in waits if ENDED + key in entries}
        self._raised_to = version if entries.get(f"{VERSION}{version}") == GUARDS_PAST else 0
        self._passed = -1
        """The place of the latest wait that the run has reached before any branch. It has skipped the earlier ones."""
        self.latest_wait = next(reversed(names), None)
        """The wait that the job has begun last, until the run reaches it."""
        self.is_permitted = False
        """An operator's permission has let this run into its past."""

    def reach(self, name: str, *, has_branched: bool) -> None:
        if name == self.latest_wait:
            self.latest_wait = None
        if not has_branched:
            self._passed = max(self._passed, self._places.get(name, -1))

    def error_for(self, step: str = END) -> ChangedPastError | None:
        """Return the error if this new step, or the end of the job, would come in its past."""
        self._finished = {name: wait for name, wait in self._finished.items() if self._lies_ahead(name)}
        if not self._finished:
            return None
        name, wait = next(iter(self._finished.items()))
        if not (wait.version < self._raised_to or self._lacks_step_after(wait)):
            return None
        if self._is_allowed(step):
            self.is_permitted = True
            return None
        return ChangedPastError(describe_changed_past(name.removeprefix(BEGAN), step))

    def _lies_ahead(self, wait: str) -> bool:
        return self._replay.lacks(wait) and self._places[wait] > self._passed

    def _lacks_step_after(self, wait: StoredWait) -> bool:
        """Records without a stamp prove nothing: the first of their releases ran a caught step again at each wake."""
        steps = (name for name in self._entries if not name.startswith(PREFIX) and self._replay.lacks(name))
        stamps = (self._reader.read(self._entries[name])[1] for name in steps)
        return any(stamp is not None and stamp.position > (wait.position or 0) for stamp in stamps)

    def _is_allowed(self, step: str) -> bool:
        return any(self._reader.read(self._entries[each])[0] == step for each in permissions(self._entries))
