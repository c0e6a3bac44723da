"""The memory store that replaces a job store of the program in a harness."""

from asyncio import AbstractEventLoop
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from copy import copy
from functools import cached_property, partial
from typing import NamedTuple

from msgspec.structs import replace
lazy from sqlalchemy import Connection, select
lazy from sqlalchemy.orm import Session

from acemq._util.aio import Portal, is_running_on
from acemq._util.aio.no_loop import run_at_once
from acemq._util.inspection import implements
from acemq.core.clock import MovableClock
from acemq.errors import AcemqError, CapabilityError, JobRefusedError, NotWaitingError
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.memory.data import JobData
from acemq.jobs.stores.memory.rows import JobRow
from acemq.jobs.stores.order import stored_dependencies, unknown_dependency
from acemq.jobs.stores.port import JoiningJobStore, StoreCall
from acemq.jobs.stores.rules import check_new_jobs
from acemq.jobs.stores.sagas import SAGA_HEADER, has_begun
from acemq.jobs.stores.signals import accept, state_for_signal
from acemq.jobs.tasks.cancels import cancel_now
from acemq.jobs.tasks.store_loop import StoreLoop
from acemq.jobs.values import (
    Actor,
    CancelResult,
    EncodedResult,
    FencedId,
    Inserted,
    JobState,
    NewJob,
    Signal,
    Succeed,
    Until,
)
from acemq.testing.stepped_worker import HarnessStore
lazy from acemq._drivers.sql.commit_calls import follow_commit
lazy from acemq._drivers.sql.commits import Committer
lazy from acemq._drivers.sql.joining import AsyncTransaction, CallerTransactions, SyncTransaction

_ADVICE = "Give these jobs a test database: JobsHarness(jobs, clock=h.clock, store=DbJobStore(engine, clock=h.clock))"


class _Batch(NamedTuple):
    jobs: Sequence[NewJob]


class _Step(NamedTuple):
    job: FencedId
    name: str
    result: EncodedResult


class _Cancel(NamedTuple):
    job_id: str
    actor: Actor
    note: str


class _JoinedCall(NamedTuple):
    call: StoreCall[object]


type _Write = _Batch | Signal | Succeed | _Step | _Cancel | _JoinedCall
_WRITES = (_Batch, Signal, Succeed, _Step, _Cancel, _JoinedCall)


class StandInStore(HarnessStore):
    """A store whose writes in a SQLAlchemy transaction take effect after the commit. The database gets no write."""

    def __init__(self, clock: MovableClock, replaced: JobStore) -> None:
        super().__init__(clock=clock)
        self.capabilities = replace(self.capabilities, transactional=replaced.capabilities.transactional)
        self._replaced = replaced
        self._last_preview: tuple[_JoinedCall, StandInStore] | None = None
        """The last staged call, and the copy of this store on which it was made."""

    @cached_property
    def _transactions(self) -> CallerTransactions:
        return CallerTransactions()

    async def insert_in(self, within: AsyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        return await self._transactions.join(within, partial(self._stage_jobs, jobs))

    def insert_in_sync(self, within: SyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        return self._transactions.join_sync(within, partial(self._stage_jobs, jobs))

    async def finish_in(self, within: AsyncTransaction, done: Succeed) -> bool:
        return await self._transactions.join(within, partial(self._stage_fenced, done))

    def finish_in_sync(self, within: SyncTransaction, done: Succeed) -> bool:
        return self._transactions.join_sync(within, partial(self._stage_fenced, done))

    async def signal_in(self, within: AsyncTransaction, signal: Signal) -> bool:
        return await self._transactions.join(within, partial(self._stage_signal, signal))

    def signal_in_sync(self, within: SyncTransaction, signal: Signal) -> bool:
        return self._transactions.join_sync(within, partial(self._stage_signal, signal))

    def is_in_database_of(self, within: object) -> bool:
        """Django's connection reports no commit to this store."""
        replaced = self._replaced
        return (
            isinstance(within, Session) and implements(replaced, JoiningJobStore) and replaced.is_in_database_of(within)
        )

    def call_in_sync[R](self, within: SyncTransaction, call: StoreCall[R]) -> R:
        return self._transactions.join_sync(within, partial(self._stage_call, call))

    async def call_in[R](self, within: AsyncTransaction, call: StoreCall[R]) -> R:
        return await self._transactions.join(within, partial(self._stage_call, call))

    def after_commit_of(self, within: SyncTransaction, call: Callable[[], None]) -> None:
        self._transactions.join_sync(within, _staged_in)[partial(self._in_own_loop, call)] = None

    def cancel_in_sync(self, within: SyncTransaction, job_id: str, actor: Actor, note: str) -> CancelResult:
        return self._transactions.join_sync(within, partial(self._stage_cancel, _Cancel(job_id, actor, note)))

    async def follow_up_cancel(self, job_id: str) -> None:
        """The commit has made the whole cancel."""

    def prepare_in_sync(self, within: SyncTransaction) -> None:
        self._transactions.join_sync(within, _prepare)

    def record_step_in_sync(self, within: SyncTransaction, job: FencedId, name: str, result: EncodedResult) -> bool:
        return self._transactions.join_sync(within, partial(self._stage_fenced, _Step(job, name, result)))

    async def committed_step(self, job_id: str, name: str) -> EncodedResult | None:
        return (await self.steps(job_id)).get(name)

    def _stage_call[R](self, call: StoreCall[R], connection: Connection, committer: Committer) -> R:
        """Make the call on a copy of the store for its answer, and again after the commit for its effect."""
        writes = _staged_in(connection, committer)
        preview = self._preview([each for each in writes.values() if isinstance(each, _WRITES)])
        result = run_at_once(call(preview))
        staged = _JoinedCall(call)
        writes[partial(self._committed, staged)] = staged
        self._last_preview = staged, preview
        return result

    def _preview(self, writes: Sequence[_Write]) -> StandInStore:
        """Return a copy of this store with the writes of a transaction."""
        if (last := self._last_preview) is not None and writes and writes[-1] is last[0]:
            return last[1]

        async def copy_data() -> JobData:
            return self._data.copy()

        loop = self._other_loop()
        preview = copy(self)
        preview._data = self._data.copy() if loop is None else Portal(loop, "the harness").call(copy_data)
        preview._last_preview = None
        for write in writes:
            preview._write(write)
        return preview

    def _stage_jobs(self, jobs: Sequence[NewJob], connection: Connection, committer: Committer) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        writes = _staged_in(connection, committer)
        earlier = list(writes.values())
        if _has_call(earlier):
            return self._stage_call(lambda store: store.insert(jobs), connection, committer)
        staged = {job.id: job for job in _jobs_of(earlier)}
        for job_id in stored_dependencies(jobs):
            if job_id not in staged and self._data.find(job_id) is None:
                raise unknown_dependency(job_id)
        cancelled = (each.job_id for each in earlier if isinstance(each, _Cancel))
        freed = {job_id for job_id in cancelled if self._is_freed(job_id, earlier)}
        keys = dict[tuple[str, str], str]()
        for job in staged.values():
            if job.dedupe is not None and job.id not in freed:
                keys.setdefault((job.task, job.dedupe.key), job.id)
        inserted = [self._answer_to(job, keys, freed) for job in jobs]
        # A duplicate is written too, as it may replace the job that holds its key.
        batch = _Batch(jobs)
        writes[partial(self._committed, batch)] = batch
        return inserted

    def _answer_to(self, job: NewJob, keys: dict[tuple[str, str], str], freed: set[str]) -> Inserted:
        """`keys` has the dedupe keys of this transaction, and gets that of the job."""
        if job.dedupe is None:
            return Inserted(job.id)
        holder = self._data.twin_of(job, {}, self._data.now())
        if holder is None or holder in freed:
            holder = next(filter(None, (keys.get((task, job.dedupe.key)) for task in (job.task, *job.aliases))), None)
        keys.setdefault((job.task, job.dedupe.key), job.id)
        return Inserted(holder or job.id, was_new=holder is None)

    def _is_freed(self, job_id: str, writes: Sequence[object]) -> bool:
        """Whether its cancel in this transaction frees the dedupe key of the job."""
        job = self._unfinished(job_id, writes)
        is_until_end = job is not None and job.dedupe is not None and isinstance(job.dedupe.until, Until)
        return is_until_end and self._ends_at_cancel(job_id)

    def _unfinished(self, job_id: str, writes: Sequence[object]) -> JobRow | NewJob | None:
        staged = (each for each in _jobs_of(writes) if each.id == job_id)
        return self._data.active.rows.get(job_id) or next(staged, None)

    def _ends_at_cancel(self, job_id: str) -> bool:
        if (row := self._data.active.rows.get(job_id)) is None:
            return True
        has_to_undo = SAGA_HEADER in row.headers and has_begun(run_at_once(self.attempts(job_id)))
        return row.state is not JobState.RUNNING and not has_to_undo

    def _stage_cancel(self, cancel: _Cancel, connection: Connection, committer: Committer) -> CancelResult:
        writes = _staged_in(connection, committer)
        earlier = list(writes.values())
        if _has_call(earlier):
            return self._stage_call(lambda store: cancel_now(store, *cancel), connection, committer)
        if self._unfinished(cancel.job_id, earlier) is None:
            return CancelResult.UNKNOWN if self._data.find(cancel.job_id) is None else CancelResult.TOO_LATE
        writes[partial(self._committed, cancel)] = cancel
        if not self._ends_at_cancel(cancel.job_id):
            return CancelResult.REQUESTED
        return CancelResult.TOO_LATE if _has_cancel(cancel.job_id, earlier) else CancelResult.DONE

    def _stage_signal(self, signal: Signal, connection: Connection, committer: Committer) -> bool:
        writes = _staged_in(connection, committer)
        if _has_call(writes.values()):
            return self._stage_call(lambda store: store.signal(signal), connection, committer)
        row = self._data.find(signal.job_id)
        state, steps = (state_for_signal(row.state, row.reason), dict(row.recorded_steps or {})) if row else (None, {})
        for earlier in writes.values():
            if isinstance(earlier, _Batch) and any(job.id == signal.job_id for job in earlier.jobs):
                state = JobState.PENDING
            elif isinstance(earlier, Signal) and earlier.job_id == signal.job_id:
                with suppress(NotWaitingError, JobRefusedError):
                    if staged := accept(earlier, state, steps, self._data.now()):
                        steps |= {staged.entry: earlier.value, staged.receipt_entry: staged.receipt}
        if (accepted := accept(signal, state, steps, self._data.now())) is None:
            return False
        writes[partial(self._committed, signal)] = signal
        return accepted.counts

    def _stage_fenced(self, done: Succeed | _Step, connection: Connection, committer: Committer) -> bool:
        if self._data.active.running(done.job) is None:
            return False
        _staged_in(connection, committer)[partial(self._committed, done)] = done
        return True

    def _committed(self, write: _Write) -> None:
        self._in_own_loop(partial(self._write, write))

    def _in_own_loop(self, call: Callable[[], None]) -> None:
        if (loop := self._other_loop()) is None:
            call()
        else:
            loop.call_soon_threadsafe(call)

    def _other_loop(self) -> AbstractEventLoop | None:
        """Return the loop of the store if the caller is not in it. A transaction may run in any thread."""
        stay = StoreLoop.of(self).stay
        return None if stay is None or is_running_on(stay.ready) else stay.loop

    def _write(self, write: _Write) -> None:
        if isinstance(write, _Batch):
            self._insert(write.jobs)
        elif isinstance(write, Signal):
            with suppress(NotWaitingError, JobRefusedError):  # the job has moved on, and the commit has happened
                self._signal(write)
        elif isinstance(write, _Step):
            run_at_once(self.record_step(*write))
        elif isinstance(write, _Cancel):
            run_at_once(cancel_now(self, *write))
        elif isinstance(write, _JoinedCall):
            with suppress(AcemqError):  # Another change has come first, which a database would have locked out.
                run_at_once(write.call(self))
        else:
            self._settle(write, self._data.now())


def _jobs_of(writes: Iterable[object]) -> Iterator[NewJob]:
    return (job for each in writes if isinstance(each, _Batch) for job in each.jobs)


def _has_call(writes: Iterable[object]) -> bool:
    """Only a copy of the store shows the effect of such a call. A copy for each enqueue would make tests slow."""
    return any(isinstance(each, _JoinedCall) for each in writes)


def _has_cancel(job_id: str, writes: Sequence[object]) -> bool:
    return any(isinstance(each, _Cancel) and each.job_id == job_id for each in writes)


def _prepare(connection: Connection, _: Committer) -> None:
    """Let transactions on a SQLite file take turns from their beginning, as they do with the real store."""
    if connection.dialect.name == "sqlite":
        connection.execute(select(1).with_for_update())


def _staged_in(connection: Connection, committer: Committer) -> dict[Callable[[], object], object]:
    if committer is None:  # a driver reports no commit
        raise CapabilityError("the job store of a harness", "transactions of a driver", "this call", _ADVICE)
    return follow_commit(connection).writes
