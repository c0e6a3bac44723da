"""Steps within a transaction that their handler has opened on the jobs' database, as with Django's `atomic()`.

A step with `once` is recorded there, so a rollback takes back its writes and its record. The block may stay open for
long, so it does not lock the job. The key of the record keeps two runs from committing the same step.

Any other step may only read there, and is recorded as usual. A rollback undoes none of its work.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import NoReturn

from acemq._drivers.django import is_set_up
from acemq._util.inspection import implements
from acemq.jobs.stores.port import FrameworkJobStore, OpenBlock
from acemq.jobs.stores.signals import PREFIX
from acemq.jobs.values import EncodedResult
from acemq.jobs.worker import guards as _guards
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.journal import Journal

_IN_BLOCK = f"{PREFIX}in block "
"""Begins the name of a note which says that a step's record may be missing among later ones."""


class Blocks:
    def __init__(self, worker: WorkerContext, journal: Journal) -> None:
        self._worker = worker
        self._journal = journal

    def current(self) -> OpenBlock | None:
        """Return the open block of the caller's thread."""
        store = self._worker.store
        return store.open_block() if implements(store, FrameworkJobStore) else None

    def reading_only(
        self, step: str, refuse: Callable[[Exception], NoReturn], *, has_once: bool
    ) -> AbstractContextManager[None]:
        """Refuse a step that writes or locks in a block of the caller's thread, also on another database."""
        if not is_set_up():
            return nullcontext()
        store = self._worker.runtime.own_store
        alias = store.django_alias if implements(store, FrameworkJobStore) else None
        return _guards.reading_only(step, refuse, alias_of_jobs=alias, has_once=has_once)

    def write(self, block: OpenBlock, name: str, entry: EncodedResult) -> None:
        """Write an entry in the block's own thread."""
        if not block.record_step(self._journal.job, name, entry, earlier=self._journal.held.copy()):
            self._journal.lose_job()

    def record(self, block: OpenBlock, name: str, entry: EncodedResult) -> None:
        """Write a record that counts only if the block commits."""
        self.write(block, name, entry)

        def note_commit() -> None:
            # The second write changes no record, but gives the job new attempts for its progress.
            with suppress(RuntimeError):  # The event loop has ended.
                self._worker.loop.call_soon_threadsafe(self._journal.hold, name, entry)

        block.on_commit(note_commit)

    def note_recorded(self, name: str) -> None:
        if not self.was_recorded(name):
            self._journal.note("excused", _IN_BLOCK + name)

    def was_recorded(self, name: str) -> bool:
        """If such a step has no record, its block was rolled back, and a replay repeats it on the way to later ones."""
        return self._journal.is_excused(_IN_BLOCK + name)
