"""Counts the jobs of a `wait_for_jobs` by their ends. The job that will wake the workflow depends on each of them."""

from collections import Counter
from collections.abc import Iterable
from datetime import datetime
from itertools import batched

from acemq.jobs.formats.ids import derived_job_id, digest
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.rules import MAX_JOBS_PER_BATCH
from acemq.jobs.stores.signals import PREFIX, WAKE_SIGNAL, Entries, Restarts, signals_for
from acemq.jobs.values import JobRecord, JobState, JobStatus

CHILD_RESULT = f"{PREFIX}result "
"""Begins the name of the entry for a child or an awaited job that has succeeded. Its id follows."""
CHILD_DEATH = f"{PREFIX}death "
"""Begins the name of the entry for an awaited job that is dead. The `deaths` of a `WaitEnd` and its id follow."""


def wake_signal(wait: str, entries: Entries) -> str:
    restarts = Restarts.of(entries).count
    return WAKE_SIGNAL + (digest(wait, restarts) if restarts else digest(wait))


def wake_job_id(parent: str, created_at: datetime, signal: str, wakes: int) -> str:
    """After a wake, a dead job may be requeued, and then needs another one."""
    return derived_job_id(f"{parent} {signal} {wakes}", created_at)


class ChildCounter:
    """It is valid until the next run of its workflow. Counts are the succeeded and the dead jobs."""

    def __init__(
        self, job: JobRecord, entries: Entries, wait: str, total: int, complete: set[str] | None = None
    ) -> None:
        """`complete` has the waking jobs whose dependencies have all succeeded. Later counters can share it."""
        self.total = total
        signal = wake_signal(wait, entries)
        wakes = len(signals_for(signal, entries))
        self._wakes = [wake_job_id(job.id, job.created_at, signal, each) for each in (wakes, wakes - 1) if each >= 0]
        self._collected = {name.removeprefix(CHILD_RESULT) for name in entries if name.startswith(CHILD_RESULT)}
        self._complete = set[str]() if complete is None else complete
        self._read: tuple[int, int] | None = None

    async def count(self, store: JobStore) -> tuple[int, int] | None:
        """Return `None` if the wait has not suspended its job yet."""
        unmet, dead = await store.count_dependencies(self._wakes[0])
        if unmet:
            self._read = None
            return self.total - unmet, dead
        self._read = self._read or await self._read_jobs(store)
        return self._read

    async def _read_jobs(self, store: JobStore) -> tuple[int, int] | None:
        """A store forgets its counts when the last job ends, which may be long before the workflow collects them."""
        for job_id in self._wakes:
            if job_id in self._complete:
                return self.total, 0
            if (wake := await store.get(job_id)) is not None:
                left = [each for each in wake.after if each not in self._collected]
                states = Counter(job.state for job in await read_statuses(store, left))
                done = self.total - len(left) + states[JobState.SUCCEEDED]
                if done == self.total:
                    self._complete.add(job_id)
                return done, states[JobState.DEAD]
        return None


async def read_statuses(store: JobStore, ids: Iterable[str]) -> list[JobStatus]:
    """Return those of any number of jobs that are in the store, in the order of `ids`."""
    jobs: list[JobStatus] = []
    for batch in batched(ids, MAX_JOBS_PER_BATCH, strict=False):
        found = await store.statuses(batch)
        jobs += (found[job_id] for job_id in batch if job_id in found)
    return jobs
