"""Steps within a transaction that their handler has opened on the jobs' database, as with Django's `atomic()`.

A step that writes there is recorded there, so a rollback takes back both. The block may stay open for long, so it does
not lock the job. The key of the record keeps two runs from committing the same step.

Any other step is recorded as usual. A rollback undoes none of its work, so a repeat would double that.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from contextlib import suppress

from acemq._util.inspection import implements
from acemq.jobs.stores.port import FrameworkJobStore, OpenBlock
from acemq.jobs.stores.signals import PREFIX
from acemq.jobs.values import EncodedResult
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.journal import Journal

log = logging.getLogger("acemq")

_MAX_WARNED_STEPS = 20
"""The limit for one task, because the name of a step may contain an id."""
_WARNED_STEPS: defaultdict[str, set[str]] = defaultdict(set)

_IN_BLOCK = f"{PREFIX}in block "
"""Begins the name of a note which says that a step's record may be missing among later ones."""


class Blocks:
    def __init__(self, worker: WorkerContext, journal: Journal) -> None:
        self._worker, self._journal = worker, journal

    def current(self) -> OpenBlock | None:
        """Return the open block of the caller's thread."""
        store = self._worker.store
        return store.open_block() if implements(store, FrameworkJobStore) else None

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


def warn_of_unrecorded_lock(task: str, step: str) -> None:
    """No statement tells a step that picks a free row from one that locks its order and then charges a card."""
    warned = _WARNED_STEPS[task]
    if step not in warned and len(warned) < _MAX_WARNED_STEPS:
        warned.add(step)
        log.warning(
            "step %r of task %r takes a lock and writes nothing. It stays recorded after a rollback, so a retry would "
            "go on without that lock. If the step calls another service, take the lock before the step. Otherwise, "
            "give the step once()",
            step,
            task,
        )
