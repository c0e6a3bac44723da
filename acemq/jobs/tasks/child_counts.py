"""Counts the jobs of a `wait_for_jobs` by their ends. The job that will wake the workflow depends on each of them."""

from collections import Counter
from datetime import datetime

from acemq._util.aio import side_by_side
from acemq._util.aio.portal import is_in_a_loop
from acemq.jobs.formats.ids import derived_job_id, digest
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import WAKE_SIGNAL, Entries, Restarts, signals_for
from acemq.jobs.tasks.child_records import CHILD_RESULT
from acemq.jobs.values import JobRecord, JobState

MAX_READS_AT_ONCE = 100


def wake_signal(wait: str, entries: Entries) -> str:
    restarts = Restarts.of(entries).count
    return WAKE_SIGNAL + (digest(wait, restarts) if restarts else digest(wait))


def wake_job_id(parent: str, created_at: datetime, signal: str, wakes: int) -> str:
    """After a wake, a dead job may be requeued, and then needs another one."""
    return derived_job_id(f"{parent} {signal} {wakes}", created_at)


class ChildCounter:
    """It is valid until the next run of its workflow. Counts are the succeeded and the dead jobs."""

    def __init__(self, job: JobRecord, entries: Entries, wait: str, total: int) -> None:
        self.total = total
        signal = wake_signal(wait, entries)
        wakes = len(signals_for(signal, entries))
        self._wakes = [wake_job_id(job.id, job.created_at, signal, each) for each in (wakes, wakes - 1) if each >= 0]
        self._collected = {name.removeprefix(CHILD_RESULT) for name in entries if name.startswith(CHILD_RESULT)}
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
            if (wake := await store.get(job_id)) is not None:
                left = [each for each in wake.after if each not in self._collected]
                states = Counter(await _states_of(store, left))
                return self.total - len(left) + states[JobState.SUCCEEDED], states[JobState.DEAD]
        return None


async def _states_of(store: JobStore, ids: list[str]) -> list[JobState | None]:
    if not is_in_a_loop():  # A view of Django makes its calls without one.
        return [await store.state_of_job(job_id) for job_id in ids]
    return await side_by_side(store.state_of_job, ids, most=MAX_READS_AT_ONCE)
