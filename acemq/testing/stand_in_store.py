"""The memory store that replaces a job store of the program in a harness."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cached_property, partial
from typing import NamedTuple

from msgspec.structs import replace
lazy from sqlalchemy import Connection, select

from acemq._util.aio import is_running_on
from acemq._util.aio.no_loop import run_at_once
from acemq.core.clock import MovableClock
from acemq.errors import CapabilityError, JobRefusedError, NotWaitingError
from acemq.jobs.stores.rules import check_new_jobs
from acemq.jobs.stores.signals import accept
from acemq.jobs.tasks.store_loop import StoreLoop
from acemq.jobs.values import EncodedResult, FencedId, Inserted, JobState, NewJob, Signal, Succeed
from acemq.testing.stepped_worker import HarnessStore
lazy from acemq._drivers.sql.commit_calls import follow_commit
lazy from acemq._drivers.sql.commits import Committer
lazy from acemq._drivers.sql.joining import AsyncTransaction, CallerTransactions, SyncTransaction

_ADVICE = "Give these jobs a test database: JobsHarness(jobs, clock=h.clock, store=DbJobStore(engine, clock=h.clock))"


class _Step(NamedTuple):
    job: FencedId
    name: str
    result: EncodedResult


class StandInStore(HarnessStore):
    """A store whose writes in a SQLAlchemy transaction take effect after the commit. The database gets no write."""

    def __init__(self, clock: MovableClock, *, transactional: bool) -> None:
        super().__init__(clock=clock)
        self.capabilities = replace(self.capabilities, transactional=transactional)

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

    def prepare_in_sync(self, within: SyncTransaction) -> None:
        self._transactions.join_sync(within, _prepare)

    def record_step_in_sync(self, within: SyncTransaction, job: FencedId, name: str, result: EncodedResult) -> bool:
        return self._transactions.join_sync(within, partial(self._stage_fenced, _Step(job, name, result)))

    async def committed_step(self, job_id: str, name: str) -> EncodedResult | None:
        return (await self.steps(job_id)).get(name)

    def _stage_jobs(self, jobs: Sequence[NewJob], connection: Connection, committer: Committer) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        writes = _staged_in(connection, committer)
        inserted = list[Inserted]()
        for job in jobs:
            holder = self._holder_of(job, list(writes.values()))
            inserted.append(Inserted(holder or job.id, was_new=holder is None))
            # A duplicate is written too, as it may replace the job that holds its key.
            writes[partial(self._committed, job)] = job
        return inserted

    def _holder_of(self, job: NewJob, writes: Sequence[object]) -> str | None:
        if job.dedupe is None:
            return None
        staged = (each for each in reversed(writes) if isinstance(each, NewJob))
        keys = {(each.task, each.dedupe.key): each.id for each in staged if each.dedupe is not None}
        return self._data.twin_of(job, {}, self._data.now()) or self._data.twin_of(job, keys, self._data.now())

    def _stage_signal(self, signal: Signal, connection: Connection, committer: Committer) -> bool:
        writes = _staged_in(connection, committer)
        row = self._data.find(signal.job_id)
        state, steps = (row.state, dict(row.recorded_steps or {})) if row else (None, {})
        for earlier in writes.values():
            if isinstance(earlier, NewJob) and earlier.id == signal.job_id:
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

    def _committed(self, write: NewJob | Signal | Succeed | _Step) -> None:
        """A commit may happen in any thread."""
        stay = StoreLoop.of(self).stay
        if stay is None or is_running_on(stay.ready):
            self._write(write)
        else:
            stay.loop.call_soon_threadsafe(self._write, write)

    def _write(self, write: NewJob | Signal | Succeed | _Step) -> None:
        if isinstance(write, NewJob):
            self._insert((write,))
        elif isinstance(write, Signal):
            with suppress(NotWaitingError, JobRefusedError):  # the job has moved on, and the commit has happened
                self._signal(write)
        elif isinstance(write, _Step):
            run_at_once(self.record_step(*write))
        else:
            self._settle(write, self._data.now())


def _prepare(connection: Connection, _: Committer) -> None:
    """Let transactions on a SQLite file take turns from their beginning, as they do with the real store."""
    if connection.dialect.name == "sqlite":
        connection.execute(select(1).with_for_update())


def _staged_in(connection: Connection, committer: Committer) -> dict[Callable[[], object], object]:
    if committer is None:  # a driver reports no commit
        raise CapabilityError("the job store of a harness", "transactions of a driver", "this call", _ADVICE)
    return follow_commit(connection).writes
