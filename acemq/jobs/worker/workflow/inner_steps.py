"""The steps within another step. They take no turns, but a failure on which their code has acted is recorded."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Generator
from contextlib import contextmanager
from hashlib import sha256
from itertools import takewhile
from traceback import walk_tb
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from acemq.jobs.notes import Note
from acemq.jobs.stores.signals import CAUGHT, ESCAPED, as_entry
from acemq.jobs.worker.workflow.branches import AnyTask, Branches
from acemq.jobs.worker.workflow.handling import ErrorHandling, reads_errors_as_values
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.path import stems_from


class _InnerFailure(NamedTuple):
    note: Note
    error: BaseException
    bystanders: set[AnyTask]
    """The tasks that were at other work. Their next steps do not show that the failure was caught."""


class _Followed(NamedTuple):
    handling: ErrorHandling
    unawaited: dict[object, AnyTask]
    """The tasks that the error may end while the outer step is at other work, by their outermost frames."""

    @property
    def rests_in_task(self) -> bool:
        """An `await` of that task would have added its frame to the traceback."""
        trace = self.handling.error.__traceback__
        return trace is not None and (task := self.unawaited.get(trace.tb_frame)) is not None and task.done()

    @property
    def may_have_been_read(self) -> bool:
        frames = (frame for frame, _ in walk_tb(self.handling.error.__traceback__))
        awaiting = takewhile(lambda frame: frame not in self.unawaited, frames)
        return self.handling.has_unaware_calls and any(reads_errors_as_values(frame.f_code) for frame in awaiting)


class InnerSteps:
    """Belongs to one attempt of the outer step."""

    def __init__(self, journal: Journal, branches: Branches | None) -> None:
        self._branches = branches
        self._journal = journal
        self._outer_task = asyncio.current_task()
        self._calling: list[AnyTask | None] = []
        self._calls = Counter[str]()
        self._failures: dict[str, _InnerFailure] = {}
        self._followed: dict[str, _Followed] = {}
        self.has_ended = False

    @property
    def has_failures(self) -> bool:
        return bool(self._failures) and not self.has_ended

    def reach(self, name: str) -> Note | None:
        """Return the record of this call, if it has failed."""
        for each in self._followed.values():
            each.handling.add_call(is_unaware=each.rests_in_task)
        self._calls[name] += 1
        entry = self._journal.entries.get(self._entry_of(name))
        return None if entry is None else msgspec.json.decode(entry.payload, type=Note)

    @contextmanager
    def calling(self) -> Generator[None]:
        self._calling.append(task := asyncio.current_task())
        try:
            yield
        finally:
            self._calling.remove(task)

    def add_failure(self, note: Note, error: BaseException) -> None:
        if self._branches is not None and self._outer_task is not None:
            note = replace(note, beside_busy_parent=self._branches.is_busy(self._outer_task))
        self.follow(note, error)
        witnesses = {asyncio.current_task(), None if self._outer_task in self._calling else self._outer_task}
        self._failures[self._entry_of(note.name)] = _InnerFailure(note, error, asyncio.all_tasks() - witnesses)

    def follow(self, note: Note, error: BaseException) -> None:
        tasks = asyncio.all_tasks() if note.beside_busy_parent else ()
        unawaited: dict[object, AnyTask] = {getattr(task.get_coro(), "cr_frame", None): task for task in tasks}
        self._followed[self._entry_of(note.name)] = _Followed(ErrorHandling(error), unawaited)

    async def withdraw_uncaught(self, escaped: BaseException) -> None:
        """Let those steps run again whose stored failures have left the outer step without being caught."""
        while self._followed:
            name, followed = self._followed.popitem()
            if (
                name in self._journal.entries
                and followed.handling.is_uncaught(escaped)
                and not followed.may_have_been_read
            ):
                await self._journal.write(ESCAPED + name, as_entry(None))

    async def record_caught(self, handled: BaseException | None) -> None:
        """Store the failures from which the next step may follow. `handled`: the error of the `except` around it."""
        for name, failure in self._failures.copy().items():
            is_handled = handled is not None and stems_from(handled, failure.error)
            if not self.has_ended and (is_handled or asyncio.current_task() not in failure.bystanders):
                await self._journal.write(name, as_entry(failure.note))
                self._failures.pop(name, None)

    def _entry_of(self, name: str) -> str:
        digest = sha256(name.encode()).hexdigest()  # The longest name of a step leaves no room for a prefix.
        entry = first = f"{CAUGHT}{digest}\n{self._calls[name]}"
        withdrawals = 0
        while ESCAPED + entry in self._journal.entries:
            withdrawals += 1
            entry = f"{first} {withdrawals}"
        return entry
