"""The last write of a transaction under `once`: the entry of a step, or the end of a task's job."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from itertools import batched
from typing import Any, NoReturn, cast

from acemq._util.aio import wait_until_done
from acemq._util.inspection import implements
from acemq.core.ack import Ack
from acemq.errors import CapabilityError, LeaseLostError, StoreError
from acemq.jobs.formats.notes import Stamp
from acemq.jobs.stores import TransactionalJobWriter
from acemq.jobs.stores.port import FrameworkJobStore, TransactionalSteps, WriteWatch
from acemq.jobs.stores.signals import as_entry
from acemq.jobs.tasks.children import enqueued_by
from acemq.jobs.values import EncodedResult, Succeed
from acemq.jobs.worker.handling.run_state import RunState
from acemq.jobs.worker.workflow.child_ids import MAX_IDS_PER_ENTRY
from acemq.jobs.worker.workflow.journal import MAX_CHILDREN_IN_STAMP, Journal
lazy from acemq.jobs.worker.handling.session_writes import SessionWatch
lazy from acemq.patterns.once.place import Place


class Record:
    """What the records have in common. The methods are in the order of their calls."""

    is_active = False
    """Whether the transaction has locked the job, and has not ended."""
    is_in_block = False
    """Whether the transaction is a savepoint within one of the handler."""
    may_call_again = True
    """Whether a run may be repeated after its function has begun."""

    def __init__(self, run: RunState) -> None:
        self.run = run
        self.worker = run.worker_context
        self.children: list[str] = []
        """The ids of the jobs that the current transaction has enqueued."""

    @property
    def stores_result(self) -> bool:
        return True

    def prepare(self, within: Any) -> None:
        """Raise before the function runs if the store cannot write in this transaction."""
        store = self.worker.store
        if not implements(store, TransactionalSteps):  # A test may have replaced the store of the declaration.
            raise CapabilityError(f"the {store.name} job store", "transactions of the caller", "once()")
        store.prepare_in_sync(within)

    def watching(self, within: Any) -> AbstractContextManager[WriteWatch | None]:
        """Return a watch of the function's writes, if its result can be a snooze."""
        return nullcontext()

    def write(self, result: object, within: Any) -> None:
        """Raises `LeaseLostError` if another run has the job."""

    async def note_commit(self, place: Place) -> None:
        """The database has confirmed the commit."""

    async def is_committed_after_error(self, place: Place) -> bool:
        return False

    def may_repeat(self, *, is_rolled_back: bool) -> bool:
        """`is_rolled_back`: the error itself says that nothing is committed."""
        return self.run.cancelled is None and not (self.run.is_over or self.is_in_block)

    def refuse(self, error: Exception) -> NoReturn:
        """End the run with this error."""
        raise error


class _RecordInWorkflow(Record):
    """The record of a step. `end_run` ends the run with an error that the handler cannot catch."""

    def __init__(self, run: RunState, end_run: Callable[[Exception], NoReturn]) -> None:
        super().__init__(run)
        self._end_run = end_run

    def refuse(self, error: Exception) -> NoReturn:
        if self.run.is_over or isinstance(error, LeaseLostError):
            raise error
        self._end_run(error)


class BlockRecord(_RecordInWorkflow):
    """Writes nothing, as such a step within an open block is recorded by `blocks.py`."""

    is_in_block = True


class StepRecord(_RecordInWorkflow):
    def __init__(
        self,
        run: RunState,
        journal: Journal,
        end_run: Callable[[Exception], NoReturn],
        name: str,
        encode: Callable[[object, Stamp], EncodedResult],
    ) -> None:
        if run.is_over:
            raise run.lease_lost_error()
        super().__init__(run, end_run)
        self._name = name
        self._encode = encode
        self._journal = journal
        self._store = cast("TransactionalSteps", self.worker.store)
        self._sent: EncodedResult | None = None

    def write(self, result: object, within: Any) -> None:
        self._sent = self._encode(result, self._journal.stamp(self.children))
        # The stamp has no room for more ids, but a cancel must find every child.
        parts = batched(self.children[MAX_CHILDREN_IN_STAMP:], MAX_IDS_PER_ENTRY, strict=False)
        others = {enqueued_by(self._name) + ids[0]: as_entry([[each] for each in ids]) for ids in parts}
        for name, entry in {**others, self._name: self._sent}.items():
            if not self._store.record_step_in_sync(within, self._journal.job, name, entry):
                self._journal.lose_job()

    async def note_commit(self, place: Place) -> None:
        await place.await_on_loop(self._add(self._sent))

    async def _add(self, entry: EncodedResult | None) -> None:
        if entry is not None:
            self._journal.add_stored(self._name, entry)

    async def is_committed_after_error(self, place: Place) -> bool:
        """Once the record was sent, only the database knows the outcome."""
        if self._sent is None:
            return False
        self._sent = None
        self._journal.check_not_lost()
        await place.await_on_loop(self._read_despite_cancellation())
        return self._name in self._journal.entries

    async def _read_despite_cancellation(self) -> None:
        reading = self.worker.loop.create_task(self._read(), name="acemq worker reads the record of a step")
        await wait_until_done(reading)
        reading.result()

    async def _read(self) -> None:
        try:
            entry = await self._journal.ask(lambda _: self._store.committed_step(self._journal.job.id, self._name))
        except StoreError as error:
            self.refuse(error)
        await self._add(entry)


class TaskRecord(Record):
    """After an error in the commit, the settlement decides: it changes nothing in a job that has ended."""

    def __init__(self, run: RunState, *, has_chosen_retry: bool) -> None:
        super().__init__(run)
        # A program gives a task one attempt because of effects that no rollback undoes.
        self.may_call_again = not (has_chosen_retry and run.task.defaults.retry.max_attempts == 1)

    @property
    def stores_result(self) -> bool:
        task = self.run.task
        return task.result_codec is not None and task.defaults.keep_result is not None

    def watching(self, within: Any) -> AbstractContextManager[WriteWatch | None]:
        if implements(store := self.worker.store, FrameworkJobStore):
            block = store.open_block()
            return nullcontext() if block is None else block.watching()
        return SessionWatch(within)

    def write(self, result: object, within: Any) -> None:
        run = self.run
        run.check_return(result)
        kept = None if isinstance(result, Ack) else run.task.kept_by(run.job, result)
        done = Succeed(job=run.job.job, completed=run.completed, result=kept, progress=run.progress, ends_run=True)
        with run.own_end.writing():
            if not cast("TransactionalJobWriter", self.worker.store).finish_in_sync(within, done):
                raise run.lease_lost_error()
            self.is_active = True
            run.own_end.transaction = self

    def may_repeat(self, *, is_rolled_back: bool) -> bool:
        if is_rolled_back:
            self.run.own_end.transaction = None
        return self.run.own_end.transaction is None and super().may_repeat(is_rolled_back=is_rolled_back)
