"""Records the outcomes of runs. Runs that end during one settlement share the transaction of the next."""

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from itertools import islice

import msgspec

from acemq.errors import JobRefusedError, StoreError, StoreUnavailableError
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.shared_calls import MAX_SHARED_CHARACTERS
from acemq.jobs.tasks.store_calls import Outage
from acemq.jobs.values import Bury, JobOutcome, JobState, Snooze, Succeed
from acemq.jobs.worker.handling.job_run import JobRun

log = logging.getLogger("acemq")


MAX_JOBS_PER_SETTLEMENT = 200
_REFUSED_SECONDS = 2.0
"""Longest pause after the store has refused one outcome. The others wait so long."""


class Ended(msgspec.Struct, eq=False):
    """A run that has ended."""

    run: JobRun
    outcome: JobOutcome
    may_be_written: bool = False
    """A settlement got no response."""


class JobSettler:
    """Settles the runs of one worker. A settlement is repeated until the store takes it."""

    def __init__(self, store: JobStore, outage: Outage, settled: Callable[[JobRun, JobOutcome, bool], None]) -> None:
        """`settled` is told of each outcome whether it was recorded."""
        self._store = store
        self._outage = outage
        self._settled = settled
        self._waiting: deque[Ended] = deque()
        self._added = asyncio.Event()

    def add(self, ended: Ended) -> None:
        if not self._waiting:
            self._added.set()
        self._waiting.append(ended)

    async def run(self) -> None:
        while True:
            while self._waiting:
                await self._settle(self._next_batch())
            self._added.clear()
            await self._added.wait()

    def _next_batch(self) -> list[Ended]:
        batch = list(islice(self._waiting, MAX_JOBS_PER_SETTLEMENT))
        size = 0
        for count, ended in enumerate(batch, 1):
            if (result := ended.run.result) is not None:
                size += len(result.value.payload)
            elif isinstance(ended.outcome, Snooze) and ended.outcome.restart is not None:
                size += len(ended.outcome.restart.payload)
            if size >= MAX_SHARED_CHARACTERS:
                return batch[:count]
        return batch

    async def _settle(self, batch: Sequence[Ended]) -> None:
        """Settle the first runs that wait. One that the store refuses goes behind the others."""
        try:
            results = await self._write(batch)
        except (StoreError, JobRefusedError) as error:
            if len(batch) > 1:
                for ended in batch:
                    await self._settle((ended,))
            else:
                self._waiting.rotate(-1)
                await self._outage.pause(StoreError(str(error)), longest=_REFUSED_SECONDS)
            return
        self._outage.responded()
        for written in results:
            ended = self._waiting.popleft()
            if written and ended.run.own_end.transaction is not None:
                _warn_of_rollback(ended)
            self._settled(ended.run, ended.outcome, written)

    async def _write(self, batch: Sequence[Ended]) -> list[bool]:
        results = await self._until_response(batch, partial(self._store.settle, [ended.outcome for ended in batch]))
        return [
            written
            or (ended.may_be_written and await self._until_response(batch, partial(self._was_written, ended.outcome)))
            for ended, written in zip(batch, results, strict=True)
        ]

    async def _until_response[T](self, batch: Sequence[Ended], call: Callable[[], Awaitable[T]]) -> T:
        """Repeat one call alone. If connections often break, the calls of a batch never succeed in a row."""
        while True:
            try:
                return await call()
            except (StoreUnavailableError, asyncio.CancelledError) as error:
                for ended in batch:
                    ended.may_be_written = True
                if isinstance(error, asyncio.CancelledError) or not error.transient:
                    raise
                await self._outage.pause(error)

    async def _was_written(self, outcome: JobOutcome) -> bool:
        """Whether an earlier call has ended the run, and not the recovery of another worker."""
        run = outcome.job
        if not isinstance(outcome, Succeed):
            for attempt in await self._store.attempts(run.id):
                if attempt.fence == run.fence:
                    return attempt.outcome != "lost"
        # A success leaves no attempt, nor does a job that never started.
        record = await self._store.get(run.id)
        if record is None or record.fence != run.fence:
            return False
        if isinstance(outcome, Bury):
            return record.state is JobState.DEAD and record.reason is outcome.reason
        return isinstance(outcome, Succeed) and record.state is JobState.SUCCEEDED


def _warn_of_rollback(ended: Ended) -> None:
    """A handler may roll back on purpose, as for a duplicate, so its success counts."""
    if isinstance(ended.outcome, Succeed) and not ended.may_be_written:
        text = "job %s of %s has succeeded, but its finish_in was rolled back; if its work is needed, commit or raise"
        log.warning(text, ended.outcome.job.id, ended.run.job.task)
