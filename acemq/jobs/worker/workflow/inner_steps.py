"""The steps within another step. They take no turns, but a failure on which their code has acted is recorded."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Generator
from contextlib import contextmanager
from typing import NamedTuple

import msgspec

from acemq.jobs.notes import Note
from acemq.jobs.stores.signals import CAUGHT, as_entry
from acemq.jobs.worker.workflow.branches import AnyTask
from acemq.jobs.worker.workflow.journal import Journal
from acemq.jobs.worker.workflow.path import stems_from


class _Failure(NamedTuple):
    note: Note
    error: BaseException
    bystanders: set[AnyTask]
    """The tasks that were at other work. Their next steps do not show that the failure was caught."""


class InnerSteps:
    """Belongs to one attempt of the outer step."""

    def __init__(self, journal: Journal) -> None:
        self._journal = journal
        self._outer_task = asyncio.current_task()
        self._calling: list[AnyTask | None] = []
        self._calls = Counter[str]()
        self._failures: dict[str, _Failure] = {}
        self.has_ended = False

    @property
    def has_failures(self) -> bool:
        return bool(self._failures) and not self.has_ended

    def reach(self, name: str) -> Note | None:
        """Return the record of this call, if it has failed."""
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
        witnesses = {asyncio.current_task(), None if self._outer_task in self._calling else self._outer_task}
        self._failures[self._entry_of(note.name)] = _Failure(note, error, asyncio.all_tasks() - witnesses)

    async def record_caught(self, handled: BaseException | None) -> None:
        """Store the failures from which the next step may follow. `handled`: the error of the `except` around it."""
        for name, failure in self._failures.copy().items():
            is_handled = handled is not None and stems_from(handled, failure.error)
            if not self.has_ended and (is_handled or asyncio.current_task() not in failure.bystanders):
                await self._journal.write(name, as_entry(failure.note))
                self._failures.pop(name, None)

    def _entry_of(self, name: str) -> str:
        return f"{CAUGHT}{name}\n{self._calls[name]}"
