"""The calls that a handler has made, and those that a replay must make before it gets an outcome.

A call beside a running step is noted, since a timer may have caused it. So is an expired timeout of `asyncio.wait`.

The failure of a branch is stored when any branch goes on, also if no code has looked at it. If it later escapes from
the handler, the next run puts it *on trial*: it holds the failure back, and begins nothing. If the handler makes all of
its calls again, none of them has followed from the failure, which is withdrawn. Otherwise the failure is upheld.
"""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Callable
from math import inf
from zlib import crc32

import msgspec

from acemq.core.reasons import flatten_errors
from acemq.jobs.notes import Note
from acemq.jobs.stores.signals import ESCAPED, UPHELD, as_entry
from acemq.jobs.worker.workflow.handling import ErrorHandling
from acemq.jobs.worker.workflow.journal import Journal

log = logging.getLogger("acemq")


class Calls(msgspec.Struct, frozen=True):
    checksums: frozenset[int]
    """The names of all calls would not fit into one entry."""
    seconds: float
    """How long the run has taken to make them."""


class HandlerPath:
    def __init__(self, journal: Journal, time: Callable[[], float]) -> None:
        self._journal = journal
        self._time = time
        self.on_trial: dict[Note, Calls] = {}
        self.begin("")

    def begin(self, saga_step: str) -> None:
        """Each step of a saga has a path of its own."""
        self._journal.saga_step = saga_step
        self._began_at = self._time()
        self._made: set[int] = set()
        self.threads: set[int] = set()
        """The threads that have come to a step or wait."""
        self._noted: dict[Note, Calls] | None = None
        self._failures: dict[Note, tuple[BaseException, bool]] = {}
        self.handlings: dict[Note, ErrorHandling] = {}
        self._timeouts = Counter[str]()

    def add_call(self, name: str, earlier_calls: int, *, needs_note: bool) -> None:
        checksum = _checksum_of(name, earlier_calls)
        if needs_note and not any(checksum in calls.checksums for calls in self._missing().values()):
            calls = Calls(frozenset([checksum]), self._time() - self._began_at)
            self._journal.note("called", self._journal.saga_step, as_entry(calls))
        self._made.add(checksum)

    def add_timeout(self, name: str) -> None:
        self.add_call(name, self._timeouts[name], needs_note=True)
        self._timeouts[name] += 1

    def is_next_timeout(self, name: str) -> bool:
        """Whether this timeout has expired at this point of an earlier run."""
        missing = self.missing_before(inf)
        return missing is not None and _checksum_of(name, self._timeouts[name]) in missing.checksums

    def _missing(self) -> dict[Note, Calls]:
        if self._noted is None:
            notes = self._journal.notes(self._journal.saga_step, "called")
            self._noted = {note: msgspec.json.decode(note.data.payload, type=Calls) for note in notes}
        return self._noted

    def missing_before(self, number: float) -> Calls | None:
        """Return the first call that an earlier run has made before this note, and this run has not."""
        missing = self._missing() if self._journal.is_read else {}
        while missing:
            note, calls = next(iter(missing.items()))
            if not calls.checksums <= self._made:
                return calls if note.number < number else None
            del missing[note]
        return None

    def give_up_missing(self) -> None:
        log.warning(
            "job %s has waited in vain for a call of an earlier run; its code has changed", self._journal.job.id
        )
        for note in self._missing():
            self._journal.withdraw(note)
        self._missing().clear()

    # Trials

    def add_failure(self, note: Note, error: BaseException, *, is_of_branch: bool) -> None:
        self._failures[note] = error, is_of_branch

    async def record_escape(self, escaped: BaseException) -> None:
        await self._withdraw_uncaught(escaped)
        calls = Calls(frozenset(self._made), self._time() - self._began_at)
        while self._failures:
            note, (error, is_of_branch) = self._failures.popitem()
            if not is_of_branch and len(self.threads) < 2:  # The code that has gone on has seen it.
                continue
            name = f"{ESCAPED}{note.number}"
            is_stored = note not in self._journal.new_failures
            if is_stored and stems_from(escaped, error) and name not in self._journal.entries:
                await self._journal.write(name, as_entry(calls))

    async def _withdraw_uncaught(self, escaped: BaseException) -> None:
        """A step in `finally` has stored the failure, when nobody knew yet whether it would be caught."""
        handlings, self.handlings = self.handlings, {}
        uncaught = [note for note, handling in handlings.items() if handling.is_uncaught(escaped)]
        if uncaught and not self._journal.new_failures:
            for note in uncaught:
                self._journal.withdraw(note)
                self._failures.pop(note, None)
            await self._journal.flush()

    def open_trial(self, failure: Note) -> bool:
        """`False`: the failure has not escaped, or has had its trial."""
        entries = self._journal.entries
        if (entry := entries.get(f"{ESCAPED}{failure.number}")) is None or f"{UPHELD}{failure.number}" in entries:
            return False
        self.on_trial[failure] = msgspec.json.decode(entry.payload, type=Calls)
        return True

    def missing_for_trial(self) -> Calls | None:
        return next((calls for calls in self.on_trial.values() if not calls.checksums <= self._made), None)

    def withdraw_failures(self) -> None:
        for note in self.on_trial:
            self._journal.withdraw(note)
        self.on_trial.clear()

    async def uphold_failures(self) -> None:
        await self._journal.write_all({f"{UPHELD}{note.number}": as_entry(None) for note in self.on_trial})


def _checksum_of(name: str, earlier_calls: int) -> int:
    return crc32(ascii((name, earlier_calls)).encode())


def stems_from(error: BaseException, origin: BaseException) -> bool:
    """Whether an error is the other one, wraps it, or has it in its group."""
    errors = (error, *flatten_errors(error))
    return any(origin is link for each in errors for link in (each, each.__cause__, each.__context__))
