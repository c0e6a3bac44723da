"""The memory store that replaces a job store of the program in a `MessageHarness`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING

from msgspec.structs import replace

from acemq.core.clock import MovableClock
from acemq.errors import CapabilityError
from acemq.jobs.store_loop import StoreLoop
from acemq.jobs.stores.rules import check_new_jobs
from acemq.jobs.values import Inserted, NewJob, Succeed
from acemq.testing.stepped_worker import HarnessStore

if TYPE_CHECKING:
    from sqlalchemy import Connection

    from acemq._drivers.sql.commits import Committer
    from acemq._drivers.sql.joining import AsyncTransaction, CallerTransactions, SyncTransaction
    from acemq.testing.staged_writes import StagedWrites

_ADVICE = "Give these jobs a test database: JobsHarness(jobs, clock=h.clock, store=DbJobStore(engine, clock=h.clock))"


class StandInStore(HarnessStore):
    """What it is given in a transaction of SQLAlchemy takes effect after the commit. The database gets no statement."""

    def __init__(self, clock: MovableClock, *, transactional: bool) -> None:
        super().__init__(clock=clock)
        self.capabilities = replace(self.capabilities, transactional=transactional)

    @cached_property
    def _transactions(self) -> CallerTransactions:
        from acemq._drivers.sql.joining import CallerTransactions  # SQLAlchemy is optional

        return CallerTransactions()

    async def insert_in(self, within: AsyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        return await self._transactions.join(within, partial(self._stage_jobs, jobs))

    def insert_in_sync(self, within: SyncTransaction, jobs: Sequence[NewJob]) -> list[Inserted]:
        return self._transactions.join_sync(within, partial(self._stage_jobs, jobs))

    async def finish_in(self, within: AsyncTransaction, done: Succeed) -> bool:
        return await self._transactions.join(within, partial(self._stage_end, done))

    def finish_in_sync(self, within: SyncTransaction, done: Succeed) -> bool:
        return self._transactions.join_sync(within, partial(self._stage_end, done))

    def _stage_jobs(self, jobs: Sequence[NewJob], connection: Connection, committer: Committer) -> list[Inserted]:
        check_new_jobs(jobs, self.capabilities.max_payload)
        writes, inserted = _staged_in(connection, committer).writes, list[Inserted]()
        for job in jobs:
            holder = self._holder_of(job, [value for _, value in writes])
            inserted.append(Inserted(holder or job.id, was_new=holder is None))
            writes.append((self._committed, job))  # also a duplicate, which may replace its holder
        return inserted

    def _holder_of(self, job: NewJob, writes: Sequence[object]) -> str | None:
        if job.dedupe is None:
            return None
        key = job.task, job.dedupe.key
        staged = (each for each in writes if isinstance(each, NewJob))
        twins = (each.id for each in staged if each.dedupe is not None and (each.task, each.dedupe.key) == key)
        return self._data.holder_of_dedupe_key(*key, self._data.now()) or next(twins, None)

    def _stage_end(self, done: Succeed, connection: Connection, committer: Committer) -> bool:
        if self._data.active.running(done.job) is None:
            return False
        _staged_in(connection, committer).writes.append((self._committed, done))
        return True

    def _committed(self, write: NewJob | Succeed) -> None:
        """A commit may happen in any thread."""
        stay = StoreLoop.of(self).stay
        if stay is None or (stay.ready is not None and stay.ready.is_current()):
            self._write(write)
        else:
            stay.loop.call_soon_threadsafe(self._write, write)

    def _write(self, write: NewJob | Succeed) -> None:
        if isinstance(write, NewJob):
            self._insert((write,))
        else:
            self._settle(write, self._data.now())


def _staged_in(connection: Connection, committer: Committer) -> StagedWrites:
    from acemq.testing.staged_writes import StagedWrites

    if committer is None:  # a driver reports no commit
        raise CapabilityError("the job store of a MessageHarness", "transactions of a driver", "this call", _ADVICE)
    return StagedWrites.of(connection)
