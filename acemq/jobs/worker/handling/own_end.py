"""The state of a transaction in which a handler ends its own job, by `finish_in` or under `once`."""

from collections.abc import Generator
from contextlib import contextmanager
from typing import Any, Protocol, cast

from msgspec import UNSET
lazy from sqlalchemy import Connection
lazy from sqlalchemy.ext.asyncio import AsyncConnection, AsyncSession
lazy from sqlalchemy.orm import Session

from acemq._util.inspection import has_sqlalchemy
from acemq.engine.dependencies import is_success
from acemq.errors import CapabilityError, FatalError
from acemq.jobs.stores import TransactionalJobWriter
from acemq.jobs.tasks.once import ONCE_TRANSACTION
from acemq.jobs.values import Succeed
from acemq.jobs.worker import guards as _guards
from acemq.jobs.worker.children.context import refuse_finish_in
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.workflow.branches import Suspended
lazy from acemq.jobs.worker.guards import FinishInSession
lazy from acemq.jobs.worker.handling.job_run import JobRun


class EndingTransaction(Protocol):
    @property
    def is_active(self) -> bool: ...


class OwnEnd:
    transaction: EndingTransaction | None = None
    """The transaction in which the end is written. `None`: the worker will write it."""
    session: FinishInSession | None = None
    """Tells whether the session of `finish_in` has committed or rolled back."""
    _is_writing = False

    @property
    def holds_lock(self) -> bool:
        """Whether the transaction locks the job: a heartbeat would wait for it, and recovery skips it."""
        return self._is_writing or (self.transaction is not None and self.transaction.is_active)

    @contextmanager
    def writing(self) -> Generator[None]:
        self._is_writing = True
        try:
            yield
        finally:
            self._is_writing = False

    def check_not_dropped(self, result: object) -> None:
        """Raise if the handler reports a success, although its session was closed without a commit."""
        if self.session and self.session.is_undecided and not self.holds_lock and is_success(result):
            raise FatalError("the session of finish_in was closed without a commit, so its work is lost; commit it")


# `finish_in`: the success of a job, written in a transaction of its handler.


class EndInTransaction:
    """Writes the success of one run, and notes the transaction in its `OwnEnd`."""

    def __init__(self, run: JobRun, worker: WorkerContext) -> None:
        self._run, self._worker = run, worker

    async def write(self, within: AsyncSession | AsyncConnection, result: object) -> None:
        with self._writing_end("finish_in") as store:
            if not await store.finish_in(within, self._success(result)):
                raise self._run.lease_lost_error()
            self._follow_transaction(within)

    def write_sync(self, within: Session | Connection, result: object) -> None:
        with self._writing_end("finish_in_sync") as store:
            if not store.finish_in_sync(within, self._success(result)):
                raise self._run.lease_lost_error()
            self._follow_transaction(within)

    def _follow_transaction(self, within: Any) -> None:
        session: Any = within() if callable(within) else within  # A scoped session gives its current one.
        self._run.own_end.transaction = session.get_transaction()
        if has_sqlalchemy():
            self._run.own_end.session = _guards.FinishInSession(within)

    def _success(self, result: object) -> Succeed:
        name = self._run.task.name
        keeps = self._run.task.result_codec is not None
        if keeps and result is UNSET:
            raise FatalError(f"task {name!r} keeps its result, which must commit with its end; give finish_in result=")
        if not keeps and result is not UNSET:
            raise FatalError(f"task {name!r} keeps no result; give it keep_result=, or call finish_in without result=")
        kept = self._run.task.kept(result) if keeps else None
        return Succeed(job=self._run.job.job, completed=self._run.completed, result=kept, progress=self._run.progress)

    @contextmanager
    def _writing_end(self, call: str) -> Generator[TransactionalJobWriter]:
        store = self._worker.store
        if self._run.task.defaults.process:
            refuse_finish_in(self._run.task.name)
        if ONCE_TRANSACTION.get() is not None:
            raise FatalError(f"{call}() is inside once(), which writes the record by itself; remove the call")
        if self._run.task.defaults.is_saga:
            raise FatalError(f"{call}() would end the job in the middle of its saga; commit without it")
        if not store.capabilities.transactional:
            raise CapabilityError(f"the {store.name} job store", "transactions of the caller", call)
        if self._run.is_over:
            raise self._run.lease_lost_error()
        if self._run.is_suspended or self._run.fault is not None:
            raise Suspended(f"{call}() comes after a wait that has not ended")
        if self._run.workflow is not None or self._run.has_finished_waits:
            self._run.steps.check_early_end()
        with self._run.own_end.writing():
            yield cast("TransactionalJobWriter", store)
