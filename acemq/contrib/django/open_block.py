"""The `atomic()` block in which a handler runs a step."""

from collections.abc import Callable, Mapping
from functools import partial

from django.db import connections, transaction

from acemq.contrib.django.job_database import DjangoJobDatabase
from acemq.jobs.stores.sql.results import NewStep, record_step_without_lock
from acemq.jobs.values import EncodedResult, FencedId
from acemq.jobs.worker.guards.atomic_blocks import AtomicWatch


class AtomicBlock:
    """An `OpenBlock` on the connection of the calling thread."""

    def __init__(self, database: DjangoJobDatabase, *, is_in_test: bool) -> None:
        self._database = database
        self.holds_store = is_in_test or database.vendor == "sqlite"

    def watching(self) -> AtomicWatch:
        return AtomicWatch(connections[self._database.alias])

    def record_step(
        self, job: FencedId, name: str, result: EncodedResult, *, earlier: Mapping[str, EncodedResult]
    ) -> bool:
        step = NewStep(job, name, result)
        return self._database.join(partial(record_step_without_lock, step=step, earlier=earlier))

    def on_commit(self, call: Callable[[], None]) -> None:
        transaction.on_commit(call, self._database.alias)
