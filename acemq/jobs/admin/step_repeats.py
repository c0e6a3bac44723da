"""Lets a dead workflow repeat a step or wait whose failure is final, because its code has gone on after it."""

from collections.abc import Mapping, Sequence
from itertools import takewhile

from msgspec.structs import replace

from acemq.errors import ConfigurationError, JobFailedError, WaitTimeoutError
from acemq.jobs.admin.timeline import NO_POSITION, JobTimeline, TimelineEntry, noted_name
from acemq.jobs.formats.notes import Note, Stamp, end_of_wait, name_of_wait, notes_of, plan_repetition
from acemq.jobs.formats.saga_log import is_saga
from acemq.jobs.limits import cut
from acemq.jobs.stores.signals import (
    BEGAN,
    ENDED,
    NOTES,
    RENEWED,
    RENEWING_NOTES,
    Entries,
    StoredWait,
    as_entry,
    begun_waits,
)
from acemq.jobs.tasks.runtime import JobRuntime
from acemq.jobs.values import JobRecord, JobRepair

MAX_LISTED_CHARACTERS = 300


class StepRepeat:
    """The plan to repeat some steps of one dead job. Raises `ConfigurationError` if one has no final failure."""

    def __init__(self, job: JobRecord, entries: Entries, steps: Sequence[str], runtime: JobRuntime) -> None:
        if is_saga(job):
            raise ConfigurationError(f"job {job.id} is a saga, which repeats no failed step; requeue it without one")
        # If a step has failed again after its repeat, the same request must work once more.
        failures = final_failures(entries, with_repaired=True)
        for step in steps:
            if step not in failures:
                problem = f"has done step {step!r}" if step in entries else f"has no recorded failure of step {step!r}"
                advised = steps_to_advise(job, failures)
                advice = f"name one of {_listed(advised)}" if advised else "a plain requeue is enough"
                raise ConfigurationError(f"job {job.id} {problem}; {advice}")
        self._job = job
        self._notes = notes_of(entries, with_repaired=True)
        named = [failures[step] for step in steps]
        self._named = {note.name for note in named}
        cancelled = [note for each in named for note in self._cancelled_with(each) if failures.get(note.name) == note]
        self._failures = list(dict.fromkeys([*named, *cancelled]))
        self.later = self._later_entries(JobTimeline(job, entries, (), runtime), failures)
        """The steps and waits that have followed the first of the failures, or may have, as they have no stamp."""

    def _cancelled_with(self, failure: Note) -> list[Note]:
        """Return the cancellations that directly follow a failure, as in a task group. Those steps run again, too."""
        later = (note for note in self._notes if note.number > failure.number)
        together = takewhile(lambda note: note.kind in ("failed", "cancelled"), later)
        begun = {(note.name, note.visit) for note in self._notes if note.number < failure.number}
        return [note for note in together if note.kind == "cancelled" and (note.name, note.visit) in begun]

    def _later_entries(self, timeline: JobTimeline, failures: Mapping[str, Note]) -> list[TimelineEntry]:
        first = min(self._failures, key=lambda note: note.number)
        since = first.stamp.position if first.stamp else NO_POSITION
        # Parallel branches may share a position, but their notes have the order.
        earlier = [note for note in self._notes if note.number < first.number]
        ended_before = {note.name for note in earlier if note.kind == "seen"}
        ended_before.update(note.name for note in failures.values() if note.number < first.number)
        return [
            replace(entry, result=None)
            for position, entry, _ in timeline.steps_and_waits()
            if (position >= since or position == NO_POSITION)
            and noted_name(entry) not in ended_before
            and noted_name(entry) not in self._named
        ]

    def repair(self) -> JobRepair:
        """Withdraw the failures. The later records stay, but the next run need not come to them."""
        waits = [note for note in self._failures if note.entry]
        excused, withdrawn = plan_repetition([*self._notes, *waits], self._failures)
        excused.update(map(noted_name, self.later))
        changes = [Note(0, "excused", name) for name in sorted(excused)]
        # A repair is one entry. The next run stores the `entry` of each note, and so begins these waits anew.
        changes += [Note(0, "excused", note.name, as_entry(None), entry=note.entry) for note in waits]
        changes += [Note(0, "withdrawn", str(note.number)) for note in withdrawn if note not in waits]
        first = self._notes[-1].number + 1 if self._notes else 1
        entry = as_entry([replace(note, number=number, is_repair=True) for number, note in enumerate(changes, first)])
        return JobRepair(
            fence=self._job.fence,
            name=f"{RENEWING_NOTES if waits else NOTES}{first}",
            payload=entry.payload,
            content_type=entry.content_type,
            detail=f"repeats step {_listed([note.name.removeprefix(BEGAN) for note in self._failures])}",
        )


def final_failures(entries: Entries, *, with_repaired: bool = False) -> dict[str, Note]:
    """Return the last recorded failure of each step that has no result, and of each wait."""
    notes = notes_of(entries, with_repaired=with_repaired)
    failures = (note for note in notes if note.kind in ("failed", "cancelled"))
    of_steps = {note.name: note for note in failures if note.name not in entries and note.saga_step is None}
    return _failed_waits(entries, notes, with_repaired=with_repaired) | of_steps


def steps_to_advise(job: JobRecord, failures: Mapping[str, Note]) -> list[str]:
    """Many workflows expect the timeout of a wait, and go on by design. Only one that has ended the job counts."""
    timeouts = (name for name, note in failures.items() if note.entry and note.error_type == WaitTimeoutError.__name__)
    passed = {name for name in timeouts if str(WaitTimeoutError(name)) not in (job.last_error or "")}
    return [name for name in failures if name not in passed]


def _failed_waits(entries: Entries, notes: Sequence[Note], *, with_repaired: bool) -> dict[str, Note]:
    """A wait has no note of its failure, so this makes one. Its `entry` is the one that renews the wait."""
    renewals = set[str]() if with_repaired else {*entries, *(note.entry for note in notes)}
    ended = [(key, wait) for key, wait in begun_waits(entries).items() if ENDED + key in entries]
    in_order = sorted(ended, key=lambda each: (len(each[0]), each[0]))  # The key of a renewed wait has a number.
    failures: dict[str, Note] = {}
    for name, (key, wait) in {name_of_wait(key): (key, wait) for key, wait in in_order}.items():
        end = end_of_wait(key, entries)
        if (end.has_timed_out or end.dead_job) and wait.saga_step is None and RENEWED + key not in renewals:
            failures[name] = Note(
                _last_number_before_end(name, wait, notes),
                "failed",
                BEGAN + name,
                error_type=(JobFailedError if end.dead_job else WaitTimeoutError).__name__,
                entry=RENEWED + key,
                stamp=None if wait.position is None else Stamp(wait.since, wait.position),
            )
    return failures


def _last_number_before_end(name: str, wait: StoredWait, notes: Sequence[Note]) -> int:
    """Return the number of the last note that is known not to follow the end of a wait."""
    position = wait.position or 0
    own = (note for note in notes if note.name == BEGAN + name and note.kind == "seen")
    earlier = (note for note in notes if note.stamp is not None and note.stamp.position <= position)
    return max((note.number for note in (*own, *earlier)), default=0)


def check_steps(steps: str | Sequence[str]) -> list[str]:
    names: list[object] = list(steps) if isinstance(steps, list | tuple) else [steps]
    if not names or not all(isinstance(each, str) and each for each in names):
        raise ConfigurationError(f"repeat_step={steps!r} must be the name of a step, or a list of such names")
    return list(dict.fromkeys(map(str, names)))


def _listed(steps: Sequence[str]) -> str:
    return cut(", ".join(map(repr, steps)), MAX_LISTED_CHARACTERS)
