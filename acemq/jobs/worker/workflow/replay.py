"""The records to which a run must come before it begins anything, and the order of their outcomes.

Once a handler has branches, each call and each outcome gets a note. A later run hands an outcome over only after all
calls and outcomes with an earlier note. So a step that came too late for a race or a timeout does so again.
"""

import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal

from acemq.core.retry import RetryPolicy
from acemq.jobs.formats.notes import Note, name_of_wait
from acemq.jobs.stores.signals import BEGAN, PREFIX, begun_waits
from acemq.jobs.worker.workflow.branches import AnyTask, Branch
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.timers import TimerOrder

type _Event = tuple[Literal["call", "outcome"], str, int]


@dataclass(eq=False)
class WorkflowCall:
    """One call of a step or wait. A wait has the name of the entry for its beginning."""

    name: str
    branch: Branch | None = None
    """It is `None` if a thread makes the call."""
    is_from_pool: bool = False
    """The call comes from a thread that the handler has started itself."""
    visit: int = 0
    """The number of earlier calls with this name, which have all failed or were cancelled."""
    handled: BaseException | None = field(default_factory=sys.exception)
    """The error of the `except` or `finally` block that makes the call."""
    task: AnyTask | None = None
    """The task that awaits a step. Unlike `branch`, it is also known within another step."""
    retry: RetryPolicy | None = None

    @property
    def follows_timeout(self) -> bool:
        """Whether a timeout without a note may have led to this call."""
        return self.branch is not None and any(each.has_unrecorded_timeout for each in self.branch.lineage())


class HandlerReplay:
    """Belongs to one call of a handler, or of a saga's step."""

    def __init__(self, journal: Journal, timers: TimerOrder, time: Callable[[], float], *, is_saga: bool) -> None:
        self._journal = journal
        self._timers = timers
        self._time = time
        self._began_at = time()
        notes = journal.notes_of_handler()
        timers.expect(note for note in notes if note.kind == "timers")
        excused = {note.name: note.number for note in notes if note.kind == "excused"}
        self._expected: dict[_Event, Note] = {
            ("call" if note.kind == "called" else "outcome", note.name, note.visit): note
            for note in notes
            if note.kind in ("called", "seen", "failed") and note.number > excused.get(note.name, 0)
        }
        self._noted = set(self._expected)
        self.waits = waits = begun_waits(journal.entries)
        recorded = {BEGAN + name_of_wait(key) for key, wait in waits.items() if wait.saga_step == journal.saga_step}
        recorded.update(note.name for note in notes if note.kind == "retry")
        self._suspensions = frozenset(recorded)
        """The recorded waits, and the steps that have waited for a retry."""
        if not is_saga:  # A result does not say to which step of its saga it belongs.
            recorded.update(name for name in journal.entries if not name.startswith(PREFIX))
        self._unreached = recorded - excused.keys()
        self._may_have_raced = bool(timers.background)
        self.is_lenient = False
        """The run goes on although its code does not come to all records."""

    @property
    def is_complete(self) -> bool:
        return self.is_lenient or not (self.has_notes_left or self._unreached)

    @property
    def is_before_suspension(self) -> bool:
        return not (self.is_lenient or self._unreached.isdisjoint(self._suspensions))

    @property
    def has_notes_left(self) -> bool:
        return bool(self._expected or self._timers.recorded)

    @property
    def next_note(self) -> Note | None:
        return next(iter(self._expected.values()), None)

    def lacks(self, name: str) -> bool:
        return name in self._unreached

    def missing(self) -> list[str]:
        """Return the names of the records to which the run has not come."""
        return sorted(self._unreached.union(note.name for note in self._expected.values()))

    def calls_missed_after_race(self) -> list[Note]:
        """Return the missing calls that may depend on a race against work outside of steps."""
        calls = (note for note in self._expected.values() if note.kind == "called")
        return [note for note in calls if self._may_have_raced or note.follows_timeout]

    def is_beyond_records(self, call: WorkflowCall) -> bool:
        """Whether no earlier run has made this call, or any that is still to come."""
        return not self.missing() and all(note.visit != call.visit for note in self._journal.notes(call.name, "called"))

    def may_have_suspended_at(self, call: WorkflowCall) -> bool:
        return call.name in self._unreached and call.name in self._suspensions

    def add_call(self, call: WorkflowCall, *, needs_note: bool) -> None:
        event: _Event = ("call", call.name, call.visit)
        self._unreached.discard(call.name)
        note = self._expected.pop(event, None)
        if call.branch is not None and (note is not None or needs_note):
            self._timers.note_reached(call.branch.lineage(), note)
        if call.follows_timeout:
            self._may_have_raced = True
        if needs_note and event not in self._noted:
            self._noted.add(event)
            self.note("called", call)

    def note(self, kind: Literal["called", "cancelled"], call: WorkflowCall) -> Note:
        self._timers.note_fired()
        seconds = round(self._time() - self._began_at)
        return self._journal.note(
            kind, call.name, visit=call.visit, seconds=seconds, follows_timeout=call.follows_timeout
        )

    def is_ordered(self, call: WorkflowCall) -> bool:
        return call.branch is not None and ("call", call.name, call.visit) in self._noted

    def was_handed_over(self, call: WorkflowCall) -> bool:
        """Whether an earlier run has given the outcome of this call to the handler."""
        return ("outcome", call.name, call.visit) in self._noted

    def is_due(self, call: WorkflowCall) -> bool:
        """Whether the handler may have the outcome of this call now. One without a note comes after all others."""
        if (note := self._expected.get(("outcome", call.name, call.visit))) is not None:
            return note is self.next_note and self._timers.first_before(note) is None
        return self.is_lenient or not self.has_notes_left

    def add_outcome(self, call: WorkflowCall, entry: str | None = None) -> None:
        """`entry` has the result. A failure has a note of its own instead."""
        if self.was_handed_over(call):
            self._expected.pop(("outcome", call.name, call.visit), None)
            if call.branch is not None and call.branch.parent is not None:
                self._may_have_raced = True
        elif self.is_lenient and self._expected:  # A deploy has put this call before others with earlier notes.
            self._journal.note("excused", call.name)
        elif entry is not None and self.is_ordered(call):
            self._timers.note_fired()
            self._journal.note_seen(call.name, call.visit, entry)

    def excuse(self, *names: str) -> None:
        """Let no run wait for these records any more."""
        self._expected = {event: note for event, note in self._expected.items() if note.name not in names}
        self._unreached.difference_update(names)
        for name in names:
            self._journal.note("excused", name)
