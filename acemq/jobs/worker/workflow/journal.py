"""The records of a job, as one run reads and writes them."""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from datetime import datetime
from functools import partial
from itertools import batched
from operator import attrgetter
from typing import NoReturn, TypedDict, Unpack

import msgspec

from acemq._util.aio import side_by_side
from acemq.core.clock import Timer, sleep
from acemq.errors import JobStoppedError, LeaseLostError, StoreUnavailableError
from acemq.jobs.formats.notes import Note, NoteKind, Stamp, notes_of
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import FINAL, NOTES, Entries, as_entry, is_progress
from acemq.jobs.values import MAX_ENTRY_BYTES, AttemptRecord, EncodedResult
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.run_state import RunState

log = logging.getLogger("acemq")


MAX_CALLS_AT_ONCE = 100
MAX_CHILDREN_IN_STAMP = 100
_RETRY_SECONDS = 1.0
_KINDS_IN_TIMELINE = ("failed", "cancelled", "retry")
_KINDS_OF_PATH = ("called", "seen", "failed", "cancelled", "timers")
_NO_DATA = EncodedResult("", "")


class _Details(TypedDict, total=False):
    error_type: str
    visit: int
    seconds: int
    entry: str
    follows_timeout: bool
    shows_text: bool


class Journal:
    """`write` stores an entry at once. `note` and `write_later` leave that to the next `flush`."""

    def __init__(self, run: RunState, worker: WorkerContext) -> None:
        self._run = run
        self._worker = worker
        self.job = run.job.job
        self.entries: dict[str, EncodedResult] = {}
        """The stored entries, and those of `write_later`."""
        self.is_read = self.job.fence == 1  # The first run has nothing to read.
        self.read_at = worker.clock.monotonic()
        self._notes: defaultdict[str, list[Note]] = defaultdict(list)
        self._last_number = 0
        self.saga_step: str | None = None
        self._new_notes: list[Note] = []
        self.unrecorded_steps: set[str] = set()
        """The steps without `once` that this run has called, until their failure is stored. A result is an entry."""
        self._packed_notes: dict[str, EncodedResult] = {}
        """A write that was cancelled may have arrived, so the next flush must repeat the same entries."""
        self._later: dict[str, EncodedResult] = {}
        self.held: dict[str, EncodedResult] = {}
        """These entries are stored before the next one. Their writes could not be made within a handler's block."""
        self.holders = 0
        """The number of calls from a block that keeps the store from writing."""
        self._earlier_runs: Sequence[AttemptRecord] | None = () if self.is_read else None
        self._is_lost = False
        self._end_of_read: asyncio.Event | None = None
        self._flushing = asyncio.Lock()
        self._calls: dict[asyncio.Timeout, Timer | None] = {}
        """The time limit of each call of the store, and the timer that ends it."""
        self._calling_since = 0.0
        self._called_seconds = 0.0

    # Reading

    async def read(self) -> Entries:
        """All callers go on together. Behind a lock, the last branches would come too late for their turns."""
        while self._end_of_read is not None:
            await self._end_of_read.wait()
        self.take_first_entries()
        if not self.is_read:
            self._end_of_read = end = asyncio.Event()
            try:
                await self.read_signals()
                self._restore_notes()
                self.is_read = True
            finally:
                self._end_of_read = None
                end.set()
        return self.entries

    def take_first_entries(self) -> None:
        """Read without the store, if the check of the version has done so."""
        if not self.is_read and self._run.first_entries:
            self.entries.update(self._run.first_entries)
            self.read_at = self._run.limit.began_at
            self._restore_notes()
            self.is_read = True

    async def read_signals(self) -> None:
        """Read the entries again. During a run, other processes add only signals."""
        self.entries.update(await self.ask(lambda store: store.steps(self.job.id)))
        self.read_at = self._worker.clock.monotonic()

    def _restore_notes(self) -> None:
        for note in notes_of(self.entries):
            self._notes[note.name].append(note)
            self._last_number = note.number
            if note.entry:  # A crash may have come between the two parts of a flush.
                self.write_later(note.entry, note.data)

    def notes(self, name: str, *kinds: NoteKind) -> list[Note]:
        return [note for note in self._notes.get(name, ()) if note.kind in kinds]

    def notes_of_handler(self) -> list[Note]:
        """Return the notes of the handler, or of the current step of a saga, in their order."""
        notes = (note for each in self._notes.values() for note in each if note.saga_step == self.saga_step)
        return sorted(notes, key=attrgetter("number"))

    def is_excused(self, name: str) -> bool:
        notes = self._notes.get(name, ())
        return any(note.kind == "excused" and note.saga_step == self.saga_step for note in notes[-1:])

    def is_excused_by_repair(self, name: str) -> bool:
        return any(note.is_repair for note in self.notes(name, "excused"))

    @property
    def has_step_retries(self) -> bool:
        return any(note.kind == "retry" for notes in self._notes.values() for note in notes)

    def failed_steps(self) -> list[str]:
        """Return the names of the steps that have a recorded failure and no result."""
        return [name for name in self._notes if name not in self.entries and self.notes(name, "failed")]

    async def earlier_runs(self) -> Sequence[AttemptRecord]:
        if self._earlier_runs is None:
            self._earlier_runs = await self.ask(lambda store: store.attempts(self.job.id))
        return self._earlier_runs

    async def last_death(self) -> int:
        """Return the fencing token of the last run that has made the job dead, or 0."""
        return max((run.fence for run in await self.earlier_runs() if run.outcome == "dead"), default=0)

    async def now(self) -> datetime:
        return await self.ask(lambda store: store.now())

    # Writing

    def stamp(self, children: Sequence[str] = ()) -> Stamp:
        """Return the stamp for a record that is made now. Any thread may call this."""
        return Stamp(self._worker.clock.now(), len(self.entries), tuple(children[:MAX_CHILDREN_IN_STAMP]))

    async def write(self, name: str, entry: EncodedResult) -> None:
        if self.holders:
            self.hold(name, entry)
            return
        if self.held:
            await self.write_held()
        await self._store(name, entry)

    def hold(self, name: str, entry: EncodedResult) -> None:
        self.entries[name] = self.held[name] = entry

    async def write_held(self) -> None:
        for name, entry in self.held.copy().items():
            await self._store(name, entry)
            self.held.pop(name, None)

    async def _store(self, name: str, entry: EncodedResult) -> None:
        if not await self.ask(lambda store: store.record_step(self.job, name, entry)):
            self.lose_job()
        self.check_not_lost()
        self.add_stored(name, entry)

    def add_stored(self, name: str, entry: EncodedResult) -> None:
        self.entries[name] = entry
        if is_progress(name):
            self._run.findings.has_new_attempts = True

    async def write_all(self, entries: Entries) -> None:
        """Store entries in any order. A database takes those that come together in one transaction."""
        names = list(entries)
        for part in batched(names, MAX_CALLS_AT_ONCE, strict=False):
            await side_by_side(lambda name: self.write(name, entries[name]), part, most=MAX_CALLS_AT_ONCE)

    def write_later(self, name: str, entry: EncodedResult) -> None:
        if name not in self.entries:
            self.entries[name] = self._later[name] = entry

    def renew_attempts(self, failure: Note) -> None:
        """A final failure is progress. The failed step may have used up the attempts that a refund now needs."""
        if self._run.attempt > 1:
            self.write_later(f"{FINAL}{failure.number}", as_entry(None))

    def is_stored(self, name: str) -> bool:
        return name in self.entries and name not in self._later

    def note(self, kind: NoteKind, name: str, data: EncodedResult = _NO_DATA, **details: Unpack[_Details]) -> Note:
        self._last_number += 1
        version = self._run.task.defaults.version
        stamp = self.stamp() if kind in _KINDS_IN_TIMELINE else None
        note = Note(
            self._last_number, kind, name, data, saga_step=self.saga_step, version=version, stamp=stamp, **details
        )
        self._notes[name].append(note)
        self._new_notes.append(note)
        return note

    def note_return_to(self, name: str) -> None:
        """Tell the timeline that a repeat has not abandoned this wait. To a replay, a second excuse is no news."""
        if any(note.is_repair for note in self._notes.get(name, ())[-1:]):
            self.note("excused", name)

    def withdraw(self, note: Note) -> None:
        self._notes[note.name].remove(note)
        self.note("withdrawn", str(note.number))

    def note_seen(self, name: str, visit: int, entry: str) -> None:
        if entry in self._later:
            self.note("seen", name, self._later[entry], visit=visit, entry=entry)
        else:
            self.note("seen", name, visit=visit)

    def forget_path(self) -> None:
        """Drop the calls and outcomes after which nothing has begun, so that failed steps run again."""
        for note in [each for each in self._new_notes if each.kind in _KINDS_OF_PATH]:
            self._new_notes.remove(note)
            self._notes[note.name].remove(note)
            if self._later.pop(final := f"{FINAL}{note.number}", None) is not None:
                del self.entries[final]

    async def flush(self) -> None:
        """Store what the handler has seen. The notes come first and in order, so a crash leaves no gap."""
        async with self._flushing:
            if self.held and not self.holders:
                await self.write_held()
            later = self._later.copy()
            self._packed_notes |= {f"{NOTES}{each[0].number}": as_entry(each) for each in _in_parts(self._new_notes)}
            failed = {note.name for note in self._new_notes if note.kind == "failed"}
            self._new_notes = []
            for name, entry in self._packed_notes.copy().items():
                await self.write(name, entry)
                del self._packed_notes[name]
            self.unrecorded_steps -= failed
            await self.write_all(later)
            for name in later:
                del self._later[name]

    # Calls of the store

    async def ask[T](self, call: Callable[[JobStore], Awaitable[T]]) -> T:
        """Make a call of the store. A slow one must not make the handler seem to ignore its cancellation."""
        limit = asyncio.timeout(None)
        self._count_time()
        self._calls[limit] = None
        try:
            async with limit:
                if self._run.cancelled is not None:
                    self.hurry()
                return await self._repeat(call)
        except TimeoutError:
            if self._run.cancelled is None:
                raise
            raise JobStoppedError(self._run.cancelled) from None
        finally:
            self._count_time()
            if (timer := self._calls.pop(limit)) is not None:
                timer.cancel()

    async def ask_all[T](self, calls: Iterable[Callable[[JobStore], Awaitable[T]]]) -> list[T]:
        """Make calls at the same time, so that the store can send them together."""
        return await side_by_side(self.ask, list(calls), most=MAX_CALLS_AT_ONCE)

    async def _repeat[T](self, call: Callable[[JobStore], Awaitable[T]]) -> T:
        """Repeat a call of the store until the run is cancelled. To give up earlier would repeat a finished step.

        That also holds for a refusal that needs a person, such as a missing right or a Redis without free memory.
        """
        refused = self._worker.refused_calls
        try:
            while True:
                self.check_not_lost()
                try:
                    return await call(self._worker.store)
                except StoreUnavailableError as error:
                    if call not in refused:
                        log.warning("a step of job %s waits for the job store: %s", self.job.id, error)
                    elif self._run.cancelled is not None:
                        raise JobStoppedError(self._run.cancelled) from error
                    refused[call] = f"a step of job {self.job.id} waits for the job store: {error}"
                await sleep(self._worker.clock, _RETRY_SECONDS)
        finally:
            refused.pop(call, None)

    def hurry(self) -> None:
        """Give calls of the store half of the time that the cancelled run has left. Its handler needs the rest."""
        if self._run.kept_lock is not None:  # It has no limit any more, and a step that ends now needs its record.
            return
        clock = self._worker.clock
        grace = self._worker.settings.stop_grace.total_seconds()
        seconds = max(self._run.cancelled_at + grace - clock.monotonic(), 0) / 2
        for limit, timer in self._calls.items():
            self._calls[limit] = timer or clock.call_later(seconds, partial(limit.reschedule, 0))

    def seconds_in_store(self) -> float:
        """Return for how long this run has waited for the store."""
        self._count_time()
        return self._called_seconds

    def _count_time(self) -> None:
        now = self._worker.clock.monotonic()
        if self._calls:
            self._called_seconds += now - self._calling_since
        self._calling_since = now

    def lose_job(self) -> NoReturn:
        """The store has refused a write of this run."""
        self._is_lost = True
        raise self._run.lease_lost_error()

    def check_not_lost(self) -> None:
        if self._is_lost or self._run.is_over:
            raise LeaseLostError(f"job {self.job.id}", self.job.fence)

    def check_may_begin(self) -> None:
        """Raise if the run is cancelled or has lost its job."""
        self.check_not_lost()
        if self._run.cancelled is not None:
            raise JobStoppedError(self._run.cancelled)


def _in_parts(notes: Sequence[Note]) -> Iterator[list[Note]]:
    """Split notes into lists that are no larger than an entry may be."""
    part: list[Note] = []
    size = 0
    for note in notes:
        length = len(msgspec.json.encode(note)) + 1
        if part and size + length >= MAX_ENTRY_BYTES:
            yield part
            part = []
            size = 0
        part.append(note)
        size += length
    if part:
        yield part
