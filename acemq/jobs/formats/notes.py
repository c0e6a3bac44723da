"""What a workflow records beside the results of its steps: its notes, and how its waits have ended.

Both are plain JSON, so that programs without the job's codec can read them.
"""

from collections.abc import Sequence
from datetime import datetime, timedelta
from operator import attrgetter
from typing import Literal

import msgspec

from acemq.jobs.stores.signals import ENDED, NOTES, TIMED_OUT, Entries, signal_entry
from acemq.jobs.values import EncodedResult, JobRecord, JobView, Progress

type NoteKind = Literal[
    "called", "seen", "failed", "cancelled", "timers", "excused", "withdrawn", "retry", "cut off", "progress", "plan"
]
"""
- `called`: the handler has called the step or wait `name`.
- `seen`: the handler has got its result. For a wait, `data` is a copy of the `entry` with its end.
- `failed`: the step `name` has raised the error in `data`.
- `cancelled`: the handler has cancelled the step `name`.
- `timers`: sleeps or timeouts of the branch `name` have ended. `data` is a `FiredTimers`.
- `excused`: a replay need not come to `name`, and its earlier notes set no order.
- `withdrawn`: the note whose number is `name` no longer counts.
- `retry`: the step `name` has failed, and runs again by its own policy. `data` is a `StepRetry`.
- `cut off`: a suspension has come too early, so the later ones wait longer.
- `progress`: `data` is the last `Progress` before a suspension.
- `plan`: `data` has the names of the steps with which a saga goes on.
"""


class Stamp(msgspec.Struct, frozen=True, omit_defaults=True):
    """Places a record in the timeline, and tells a job's past. Releases up to 0.4 have written none."""

    at: datetime
    position: int
    """The number of entries that the job had before. Unlike the clocks of several workers, it gives the order."""
    children: tuple[str, ...] = ()
    """The ids of the first jobs that the step has enqueued in its own transaction."""


class Note(msgspec.Struct, frozen=True, omit_defaults=True):
    number: int
    """Orders the notes of a job. A replay gives the outcomes to its branches in this order."""
    kind: NoteKind
    name: str
    data: EncodedResult = EncodedResult("", "")
    error_type: str | None = None
    visit: int = 0
    """The number of earlier calls with this name."""
    seconds: int = 0
    """How long the handler has run before it made or cancelled the call."""
    entry: str = ""
    saga_step: str | None = None
    version: int = 1
    """The version of the task that has made the note."""
    follows_timeout: bool = False
    """The call has come after a timeout that has no note."""
    stamp: Stamp | None = None
    shows_text: bool = False
    """Operators may see the text of the error, as the worker does not have `error_text=False`."""
    is_repair: bool = False
    """An operator has made the note, in order to repeat a failed step."""


class FiredTimers(msgspec.Struct, omit_defaults=True):
    """Timers of one branch and kind, with consecutive numbers."""

    kind: str
    first: int
    shortest: float
    longest: float
    """The range of their delays, in seconds."""
    count: int = 0
    seconds: int = 0
    """The longest time that a replay must expect to wait for one of them."""
    goes_on: bool = False
    """The branch has set the next one, as a polling loop does."""
    is_background: bool = False
    """They belong to a loop that goes on beside the steps of other branches, as a heartbeat does."""


class StepRetry(msgspec.Struct, frozen=True):
    fence: int
    failed_at: datetime
    until: datetime
    is_timeout: bool
    period: timedelta | None = None
    """The retries after `until` follow at this interval, without notes of their own."""
    overdue: timedelta = timedelta()
    """The earlier retries have waited so long for other steps. That does not count towards `max_age`."""
    text: str = ""
    """The beginning of the error's text."""

    def next_after(self, time: datetime) -> datetime:
        if self.period is None or time < self.until:
            return self.until
        if not self.period:
            return time
        return self.until + ((time - self.until) // self.period + 1) * self.period


class WaitEnd(msgspec.Struct, frozen=True, omit_defaults=True):
    signal: str | None = None
    """The entry of the signal that the wait has taken."""
    has_timed_out: bool = False
    dead_job: tuple[str, str, str] | None = None
    """Id, reason and error of the first awaited job that is dead."""
    deaths: str | None = None
    """The digest in the names of the entries for the dead jobs that the wait returns as errors."""


def notes_of(entries: Entries, *, with_repaired: bool = False) -> list[Note]:
    """Return the notes that count, in their order. `with_repaired` adds those that an operator has withdrawn."""
    lists = (entry.payload for name, entry in entries.items() if name.startswith(NOTES))
    notes = [note for each in lists for note in msgspec.json.decode(each, type=list[Note])]
    withdrawals = (note for note in notes if note.kind == "withdrawn")
    withdrawn = {int(note.name) for note in withdrawals if not (with_repaired and note.is_repair)}
    return sorted((note for note in notes if note.number not in withdrawn), key=attrgetter("number"))


def last_progress(entries: Entries) -> Progress | None:
    notes = [note for note in notes_of(entries) if note.kind == "progress"]
    return msgspec.json.decode(notes[-1].data.payload, type=Progress) if notes else None


def latest_progress(job: JobRecord, before_wait: Progress | None) -> Progress | None:
    """The job's record can lack a report that was made just before a wait."""
    of_run = Progress(job.progress, job.progress_note)
    if of_run == Progress():
        return before_wait
    return before_wait or of_run if job.view is JobView.SUSPENDED else of_run


def plan_repetition(notes: Sequence[Note], failures: Sequence[Note]) -> tuple[set[str], list[Note]]:
    """Return the names to excuse and the notes to withdraw, so that the steps of these failures run again."""
    first = min(note.number for note in failures)
    # A later call may have waited for the end of such a step, as behind a semaphore.
    later = {note.name for note in notes if note.number > first and note.kind != "timers"}
    # The timeouts that have passed beside those steps must not end their next attempts.
    calls = {(note.name, note.visit) for note in failures}
    began = next(note.number for note in notes if (note.name, note.visit) in calls)
    timers = [note for note in notes if note.kind == "timers" and note.number > began]
    return later, [*timers, *failures]


def end_of_wait(wait: str, entries: Entries) -> WaitEnd:
    """A single wait stores only the number of its signal, and a sleep nothing."""
    stored: WaitEnd | int | None = msgspec.json.decode(entries[ENDED + wait].payload, type=WaitEnd | int | None)
    if isinstance(stored, int):
        signal = signal_entry(wait, stored)
        return WaitEnd(signal, has_timed_out=entries[signal] == TIMED_OUT)
    return stored or WaitEnd()


def name_of_wait(key: str) -> str:
    """Return the name that the program has given a wait. The key of a renewed wait also has a number."""
    return key.partition("\n")[0]
