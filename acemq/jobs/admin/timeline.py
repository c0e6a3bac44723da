"""A workflow as a timeline, put together from its records and its failed runs."""

import re
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Literal, NamedTuple

import msgspec
from msgspec.structs import replace

from acemq.codec import Codecs
from acemq.engine.telemetry import redacted_text
from acemq.jobs.formats.notes import Note, Stamp, StepRetry, end_of_wait, name_of_wait, notes_of
from acemq.jobs.formats.saga_log import BEGAN_STEP, LogEntry, is_saga, log_of
from acemq.jobs.formats.step_failures import failed_step_of, is_step_retrying, own_error_of, without_mark
from acemq.jobs.stores.signals import (
    BEGAN,
    ENDED,
    PREFIX,
    RENEWED,
    TIMED_OUT,
    Entries,
    StoredWait,
    begun_waits,
    is_open,
    name_and_number,
    receipt_of,
    signals_for,
)
from acemq.jobs.tasks.child_counts import CHILD_RESULT, read_statuses
from acemq.jobs.tasks.children import RecordedHandle, enqueued_by, enqueued_ids, unpack_handles
from acemq.jobs.tasks.client_runtime import ClientRuntime
from acemq.jobs.tasks.records import REDACTED
from acemq.jobs.tasks.results import RecordReader
from acemq.jobs.tasks.signals import taken_signals, unread_signals
from acemq.jobs.tasks.telemetry import error_line
from acemq.jobs.values import AttemptRecord, DeadReason, JobRecord, JobState, JobStatus

MAX_READ_CHILDREN = 50
"""Only so many children have their times and errors, as each costs a read. All have their state."""
NO_POSITION = -1
"""The position of a record without a stamp. It comes before all others."""
_KINDS_OF_FAILURE = ("retry", "failed", "cancelled")
_READ_ORDER = {"dead": 0, "retrying": 0, "cancelled": 2, "succeeded": 3}
"""Children with an error come first, and then those that go on."""
_NO_TIME = datetime.min.replace(tzinfo=UTC)
_EARLIEST = datetime.min.replace(tzinfo=UTC)
_KINDS_OF_OUTCOME = ("seen", "failed", "cancelled")


class TimelineEntry(msgspec.Struct, frozen=True):
    """A step, wait, signal or child of a workflow."""

    kind: Literal["step", "wait", "signal", "child"]
    name: str
    """A child has the name of its task, or its id if the task is not known."""
    state: str
    """A step is `done`, `retrying`, `failed` or `cancelled`, and in a saga also `stopped` or `unresolved`.

    A wait is `waiting`, `ended`, `timed out`, `failed` or `cancelled`, and a signal is `received`. A child has the
    state of its job, or is `retrying`, `cancelled` or `deleted`.
    """
    at: datetime | None = None
    """The end of a step's last attempt, the beginning of a wait, the arrival of a signal, or the enqueue of a child.

    It is `None` for a step that 0.4 or earlier has recorded, or whose record the codec of this `Jobs` cannot read.
    """
    attempts: int | None = None
    """The attempts of a step or child. A crash is not counted for a step, and a store keeps only 50 runs of a job."""
    error: str | None = None
    """The last error, also if a later attempt has succeeded."""
    traceback: str | None = None
    until: datetime | None = None
    """The next attempt of a step that is retrying, or the limit of a wait that goes on."""
    result: object = None
    """The result of a step or the value of a signal, in JSON types."""
    job_id: str | None = None
    """The id of a child."""
    began_at: datetime | None = None
    """The beginning of a wait, the enqueue of a child, or the beginning of a step's first attempt.

    That of a step is not recorded. It is taken to be the start of its run, or the end of the work before it.
    """
    ended_at: datetime | None = None
    """It is `None` while the step, wait or child goes on, and if the records do not tell."""


class PlacedEntry(NamedTuple):
    position: int
    entry: TimelineEntry
    children: Sequence[TimelineEntry] = ()


class _FailedAttempt(NamedTuple):
    """A failed attempt of a step."""

    state: str
    at: datetime | None
    error: str
    position: int
    fence: int | None = None
    traceback: str | None = None
    retry_at: datetime | None = None


async def read_timeline(job: JobRecord, runtime: ClientRuntime) -> list[TimelineEntry]:
    """Return the timeline. Its values are redacted if the arguments of this record are."""
    store = runtime.store
    entries = await JobTimeline(job, await store.steps(job.id), await store.attempts(job.id), runtime).read()
    if job.payload == REDACTED:
        return [each if each.result is None else replace(each, result=REDACTED) for each in entries]
    return entries


class JobTimeline:
    def __init__(self, job: JobRecord, entries: Entries, runs: Sequence[AttemptRecord], runtime: ClientRuntime) -> None:
        self._job = job
        self._entries = entries
        self._runtime = runtime
        self._reader = RecordReader(runtime.codecs)
        self._failures = self._failures_by_step(runs)
        self._run_starts = RunStarts(job, runs)
        self._notes = notes = notes_of(entries)
        self._is_abandoned = {note.name: note.is_repair for note in notes}
        """Whether a repeat has excused a wait, and no run has come to it since."""
        last_notes = {note.name: note.kind for note in notes if note.kind in _KINDS_OF_FAILURE}
        self._final = {name for name, kind in last_notes.items() if kind != "retry"}
        self._enqueued = enqueued_ids(entries)

    async def read(self) -> list[TimelineEntry]:
        """Return all entries in their order. Children follow the step that has enqueued them."""
        entries = [each for placed in self._with_signals() for each in (placed.entry, *placed.children)]
        listed = {each.job_id for each in entries}
        awaited = (name.removeprefix(CHILD_RESULT) for name in self._entries if name.startswith(CHILD_RESULT))
        entries += [self._child(job_id, job_id, None) for job_id in sorted(awaited) if job_id not in listed]
        return await self._with_children_read(entries)

    def steps_and_waits(self) -> list[PlacedEntry]:
        steps = list(self._recorded_steps())
        without_result = self._failures.keys() - {each.entry.name for each in steps}
        steps += map(self._failing_step, sorted(without_result, key=with_padded_numbers))
        waits = [self._wait(key, wait) for key, wait in sorted(begun_waits(self._entries).items())]
        placed = [*steps, *waits]
        placed = [self._before_later_runs(each, placed) for each in placed]
        return self._with_durations(sorted(placed, key=lambda each: (each.position, each.entry.at or _NO_TIME)))

    def _before_later_runs(self, step: PlacedEntry, others: Sequence[PlacedEntry]) -> PlacedEntry:
        """A failure that only its run tells of has no stamp, as that of an inner step. Its retry gives the place."""
        failures = self._failures.get(step.entry.name)
        retry_at = failures[-1].retry_at if failures else None
        if retry_at is None or step.position < len(self._entries):
            return step
        later = (each.position for each in others if (each.entry.at or _NO_TIME) >= retry_at)
        return step._replace(position=min(later, default=step.position))

    # Durations

    def _with_durations(self, placed: list[PlacedEntry]) -> list[PlacedEntry]:
        next_times = [*(each.entry.at for each in placed[1:]), self._job.finished_at]
        placed = [
            each._replace(entry=self._with_end(each.entry, time))
            for each, time in zip(placed, next_times, strict=False)
        ]
        # A repeat moves a step behind the work that has followed its failure, so both orders tell what came before.
        before_repeats = sorted(map(self._at_first_failure, placed), key=lambda each: each.position)
        earliest = [
            earliest_beginnings({noted_name(each.entry): each.entry.ended_at for each in order}, self._notes)
            for order in (placed, before_repeats)
        ]
        return [each._replace(entry=self._with_beginning(each.entry, earliest)) for each in placed]

    def _at_first_failure(self, placed: PlacedEntry) -> PlacedEntry:
        """Return a step as it was when it first failed for good. Any other entry stays as it is."""
        for failure in self._failures.get(noted_name(placed.entry), ()):
            if failure.state == "failed":
                return PlacedEntry(failure.position, replace(placed.entry, ended_at=failure.at))
        return placed

    def _with_end(self, entry: TimelineEntry, next_time: datetime | None) -> TimelineEntry:
        if entry.kind == "step":
            return entry if entry.state == "retrying" else replace(entry, ended_at=entry.at)
        if entry.ended_at is not None or entry.state not in ("ended", "failed"):
            return entry
        # The end of a wait for jobs has no time, but it has started the run that went on.
        woken_at = self._run_starts.last_until(next_time)
        return replace(entry, ended_at=woken_at) if woken_at and entry.at and woken_at > entry.at else entry

    def _with_beginning(self, entry: TimelineEntry, earliest: Sequence[Mapping[str, datetime]]) -> TimelineEntry:
        if entry.kind != "step" or entry.at is None:
            return entry
        first_end = min(filter(None, (entry.at, *(each.at for each in self._failures.get(entry.name, ())))))
        if (run_start := self._run_starts.last_until(first_end)) is None:
            return entry
        times = (run_start, *(each[entry.name] for each in earliest))
        return replace(entry, began_at=max(time for time in times if time <= first_end))

    # Failures

    def _failures_by_step(self, runs: Sequence[AttemptRecord]) -> dict[str, list[_FailedAttempt]]:
        """Return the failed attempts of each step, the oldest first."""
        found: defaultdict[str, list[_FailedAttempt]] = defaultdict(list)
        for note in notes_of(self._entries, with_repaired=True):
            if note.kind in _KINDS_OF_FAILURE:
                found[note.name].append(self._noted_failure(note))
        for run in runs:
            if (step := failed_step_of(run, is_saga=is_saga(self._job))) is not None:
                self._add_run(found[step], run)
        return dict(found)

    def _noted_failure(self, note: Note) -> _FailedAttempt:
        at, position = _time_and_position(note.stamp)
        if note.kind == "retry":
            retry = msgspec.json.decode(note.data.payload, type=StepRetry)
            error = error_line(note.error_type, retry.text)
            retry_at = retry.until if retry.period is None else None
            return _FailedAttempt("retrying", retry.failed_at, error, position, retry.fence, retry_at=retry_at)
        # A replay needs the whole error, so the note may quote a redacted argument.
        packed = self._reader.read(note.data)[0] if note.shows_text and self._job.payload != REDACTED else None
        text = redacted_text(msgspec.json.decode(packed)["text"]) if packed else None
        return _FailedAttempt(note.kind, at, error_line(note.error_type, text), position)

    def _add_run(self, failures: list[_FailedAttempt], run: AttemptRecord) -> None:
        error = own_error_of(run) or error_line(run.error_type, without_mark(run.text or ""))
        noted = [number for number, each in enumerate(failures) if each.fence == run.fence]
        if noted and not run.counted:  # The note of a retry and its run tell of the same attempt.
            failures[noted[-1]] = failures[noted[-1]]._replace(error=error, traceback=run.traceback)
        else:
            failure = _FailedAttempt(
                "retrying", run.ended_at, error, len(self._entries), None, run.traceback, run.retry_at
            )
            later = (number for number, each in enumerate(failures) if each.at and each.at > run.ended_at)
            failures.insert(next(later, len(failures)), failure)

    # Steps

    def _recorded_steps(self) -> Iterator[PlacedEntry]:
        names = {name for name in self._entries if not name.startswith(PREFIX)}
        if is_saga(self._job):
            log = log_of(names)
            yield from self._saga_steps(log)
            names -= {BEGAN_STEP, *(each.name for each in log)}
        for name in sorted(names, key=with_padded_numbers):
            yield self._done_step(name, record=name, enqueuer=name)

    def _saga_steps(self, log: Sequence[LogEntry]) -> Iterator[PlacedEntry]:
        done = set[str]()
        for each in log:
            name = f"{each.step}/undo" if each.step in done else each.step
            placed = self._done_step(name, record=each.name, enqueuer=f"acemq.saga {name}")
            if each.state == "done":
                done.add(each.step)
            elif each.state != "undone":
                cause = msgspec.convert(placed.entry.result or {}, dict[str, str])
                error = error_line(cause.get("error_type"), cause.get("text")) or None
                placed = placed._replace(entry=replace(placed.entry, state=each.state, result=None, error=error))
            yield placed

    def _done_step(self, name: str, *, record: str, enqueuer: str) -> PlacedEntry:
        result, stamp = self._reader.read(self._entries[record])
        at, position = _time_and_position(stamp)
        failures = self._failures.get(name, ())
        attempts = len(failures) + 1 if stamp else None
        error = failures[-1].error if failures else None
        tasks = {job_id: job_id for job_id in self._enqueued.get(enqueued_by(enqueuer), ())}
        if stamp is not None:
            tasks |= {job_id: job_id for job_id in stamp.children}
        if returned := unpack_handles(result):
            handles = [returned] if isinstance(returned, RecordedHandle) else returned
            if not all(each.was_new for each in handles):  # The id that was recorded for a duplicate names no job.
                tasks.clear()
            tasks |= {each.id: each.task for each in handles}
            result = None
        entry = TimelineEntry("step", name, "done", at, attempts, error or None, result=result)
        return PlacedEntry(position, entry, [self._child(job_id, task, at) for job_id, task in tasks.items()])

    def _failing_step(self, name: str) -> PlacedEntry:
        failures = self._failures[name]
        last = failures[-1]
        if name in self._final:  # The clocks of the worker and the store may disagree on which attempt was the last.
            last = next(each for each in reversed(failures) if each.state != "retrying")
        entry = TimelineEntry("step", name, last.state, last.at, len(failures), last.error or None, last.traceback)
        if last.state == "retrying":
            entry = replace(entry, state="failed") if self._job.finished_at else replace(entry, until=last.retry_at)
        children = [self._child(job_id, job_id, None) for job_id in self._enqueued.get(enqueued_by(name), ())]
        return PlacedEntry(last.position, entry, children)

    # Waits and signals

    def _wait(self, key: str, wait: StoredWait) -> PlacedEntry:
        entries = self._entries
        entry = TimelineEntry("wait", name_of_wait(key), "ended", wait.since, began_at=wait.since)
        if ENDED + key in entries:
            end = end_of_wait(key, entries)
            if end.dead_job is not None:
                job_id, reason, error = end.dead_job
                entry = replace(entry, state="failed", error=f"job {job_id} is dead: {error or reason}")
            elif end.has_timed_out:
                entry = replace(entry, state="timed out")
            elif end.signal is not None and (received_at := receipt_of(end.signal, entries).at) != _NO_TIME:
                entry = replace(entry, ended_at=max(received_at, wait.since))
        elif RENEWED + key in entries or TIMED_OUT in signals_for(key, entries):
            entry = replace(entry, state="timed out")
        elif not is_open(key, entries) or self._is_abandoned.get(BEGAN + entry.name):
            entry = replace(entry, state="cancelled")
        elif not self._job.finished_at:  # A job that ends does not record how its last waits have ended.
            entry = replace(entry, state="waiting", until=wait.until)
        elif self._job.reason is DeadReason.CANCELLED and self._is_unanswered(key, wait):
            entry = replace(entry, state="cancelled")
        is_sleep = wait.type is None and wait.jobs is None
        if entry.state == "timed out" or (is_sleep and ENDED + key in entries):
            entry = replace(entry, ended_at=wait.until)
        return PlacedEntry(NO_POSITION if wait.position is None else wait.position, entry)

    def _is_unanswered(self, key: str, wait: StoredWait) -> bool:
        """Whether no signal has come for an open wait, and no run has begun since."""
        unread = {name_and_number(each)[0] for each in unread_signals(self._entries, taken_signals(self._entries))}
        last_run = self._run_starts.last_until(self._job.finished_at)
        return unread.isdisjoint(wait.signals or (name_of_wait(key),)) and (last_run is None or last_run <= wait.since)

    def _with_signals(self) -> list[PlacedEntry]:
        """Put each signal before the first entry with a later time, and no later than the wait that has taken it."""
        placed = self.steps_and_waits()
        waits = (key for key in begun_waits(self._entries) if ENDED + key in self._entries)
        readers = {end_of_wait(key, self._entries).signal: name_of_wait(key) for key in waits}
        before: defaultdict[int, list[PlacedEntry]] = defaultdict(list)
        for record in unread_signals(self._entries):
            name, _ = name_and_number(record)
            at = receipt_of(record, self._entries).at
            value, _ = self._reader.read(self._entries[record])
            entry = TimelineEntry("signal", name, "received", None if at == _NO_TIME else at, result=value)
            before[_place_of_signal(placed, at, readers.get(record))].append(PlacedEntry(NO_POSITION, entry))
        for number in sorted(before, reverse=True):
            placed[number:number] = before[number]
        return placed

    # Children

    def _child(self, job_id: str, task: str, at: datetime | None) -> TimelineEntry:
        """Return a child as it is shown if the store no longer has it."""
        state = "succeeded" if CHILD_RESULT + job_id in self._entries else "deleted"
        return TimelineEntry("child", task, state, at, job_id=job_id)

    async def _with_children_read(self, entries: Sequence[TimelineEntry]) -> list[TimelineEntry]:
        store = self._runtime.store
        found = await read_statuses(store, (each.job_id for each in entries if each.job_id is not None))
        statuses = {job.id: job for job in found}
        entries = [_with_status(each, statuses[each.job_id]) if each.job_id in statuses else each for each in entries]
        telling = sorted(found, key=lambda job: _READ_ORDER.get(_state_of_child(job), 1))[:MAX_READ_CHILDREN]
        jobs = {each.id: job for each in telling if (job := await store.get(each.id))}
        return [_with_job(each, jobs[each.job_id]) if each.job_id in jobs else each for each in entries]


def noted_name(entry: TimelineEntry) -> str:
    """Return the name that the notes of a workflow have for this step or wait."""
    return BEGAN + entry.name if entry.kind == "wait" else entry.name


def _time_and_position(stamp: Stamp | None) -> tuple[datetime | None, int]:
    return (None, NO_POSITION) if stamp is None else (stamp.at, stamp.position)


def _place_of_signal(placed: Sequence[PlacedEntry], at: datetime, reader: str | None) -> int:
    for number, (_, entry, _) in enumerate(placed):
        if entry.at is not None and entry.at > at:
            return number
        if entry.kind == "wait" and entry.name == reader:
            return number + 1
    return len(placed)


def _state_of_child(job: JobStatus | JobRecord) -> str:
    if job.state is JobState.DEAD and job.reason is DeadReason.CANCELLED:
        return "cancelled"
    return "retrying" if job.state is JobState.PENDING and job.attempt else str(job.state)


def _with_status(child: TimelineEntry, job: JobStatus) -> TimelineEntry:
    return replace(child, name=job.task, state=_state_of_child(job), attempts=job.attempt or None)


def _with_job(child: TimelineEntry, job: JobRecord) -> TimelineEntry:
    state = "retrying" if is_step_retrying(job) else _state_of_child(job)
    error = error_line(job.error_type, job.last_error) or None
    if state == "dead" and job.reason is not None:
        error = error or job.reason.meaning
    return replace(
        child,
        state=state,
        at=job.created_at,
        began_at=job.created_at,
        ended_at=job.finished_at,
        attempts=job.attempt or None,
        error=error,
    )


# When the steps have begun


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

    A record has only the end of its step. The step has begun with its run, or when the work before it had ended.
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


# The recorded steps, as a plain list


class JobStep(msgspec.Struct, frozen=True):
    """A step of a job that has a record."""

    name: str
    state: Literal["done", "failed", "cancelled", "retrying"]
    """`failed` and `cancelled`: the handler has gone on without its result."""
    result: object = None
    """The result in JSON types. `None` also if the codec of this `Jobs` cannot read it."""
    error_type: str | None = None
    retry_at: datetime | None = None

    def __str__(self) -> str:
        if self.state == "done":
            return self.name
        return f"{self.name} ({': '.join(filter(None, (self.state, self.error_type)))})"


def steps_of(entries: Entries, codecs: Codecs, *, is_saga: bool) -> list[JobStep]:
    steps: dict[str, JobStep] = {}
    for note in notes_of(entries):
        if note.kind == "retry":
            retry = msgspec.json.decode(note.data.payload, type=StepRetry)
            until = retry.until if retry.period is None else None
            steps[note.name] = JobStep(note.name, "retrying", error_type=note.error_type, retry_at=until)
        elif note.kind in ("failed", "cancelled"):
            steps[note.name] = JobStep(note.name, note.kind, error_type=note.error_type)
    results = {name: entry for name, entry in entries.items() if not name.startswith(PREFIX)}
    if is_saga:
        results.pop(BEGAN_STEP, None)
        for each in log_of(entries):
            entry = results.pop(each.name)
            if each.state == "done":
                results[each.step] = entry
    reader = RecordReader(codecs)
    steps |= {name: JobStep(name, "done", reader.read(entry)[0]) for name, entry in results.items()}
    return [steps[name] for name in sorted(steps, key=with_padded_numbers)]


def with_padded_numbers(name: str) -> str:
    return re.sub(r"[0-9]+", lambda number: number[0].zfill(20), name)
