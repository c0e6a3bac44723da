"""Enqueues a job for each dead job whose task has `on_death=`.

Any process can bury a job, and can be killed right after that. So workers read the deaths from the store. Each death
gives its hook one id, which keeps several workers from storing it twice.
"""

from datetime import datetime, timedelta

from acemq.core.clock import sleep
from acemq.errors import StoreError
from acemq.jobs.formats.headers import is_reserved
from acemq.jobs.formats.ids import derived_job_id
from acemq.jobs.stores.rules import PAGE_LIMIT
from acemq.jobs.values import Cursor, JobFilter, JobRecord, NewJob, Place
from acemq.jobs.worker.context import WorkerContext

FIRST_LOOK_BACK = timedelta(days=1)
_CHECK_SECONDS = 0.5
_ROUNDS = ((600.0, timedelta(hours=1)), (5.0, timedelta(seconds=20)))
"""Seconds between two rounds, and their overlap: a caller's transaction commits a cancel long after its time."""
_OVERLAP_OF_OWN_DEATHS = timedelta(seconds=1)


class DeathHooks:
    """Reads nothing unless a task has a hook."""

    def __init__(self, worker: WorkerContext) -> None:
        self._runtime = worker.runtime
        self._store = worker.store
        self._clock = worker.clock
        self._outage = worker.outages.of("death hooks")
        # The job of an older death may be deleted, and would then run again.
        self._look_back = min(FIRST_LOOK_BACK, worker.retention.done or FIRST_LOOK_BACK)
        self._read_at: dict[timedelta, datetime] = {}
        """Maps each overlap to the store's time at the start of the last round that had at least that overlap."""
        self._stored: dict[str, datetime] = {}
        """Ids of the hooks that a later round will meet again, with the times of their deaths."""
        self._has_new = False

    async def run(self) -> None:
        due = dict.fromkeys(_ROUNDS, self._clock.monotonic())
        reported = self._runtime.deaths.count
        while True:
            now = self._clock.monotonic()
            count = self._runtime.deaths.count
            rounds = [each for each in _ROUNDS if due[each] <= now]
            try:
                if rounds or count != reported:
                    await self._catch_up(rounds[0][1] if rounds else _OVERLAP_OF_OWN_DEATHS)
                    self._outage.responded()
            except StoreError as error:
                await self._outage.pause(error)
                continue
            due = due | {each: now + each[0] for each in rounds}
            reported = count
            await sleep(self._clock, _CHECK_SECONDS)

    async def are_fetched(self) -> bool:
        """Do a round for an idle worker that is about to stop. `False`: fetch, then call it again."""
        if self._runtime.death_hooks:
            await self._catch_up(_ROUNDS[0][1])
        has_new, self._has_new = self._has_new, False
        return not has_new

    async def _catch_up(self, overlap: timedelta) -> None:
        now = await self._store.now()
        last = self._read_at.get(overlap)
        since = now - self._look_back if last is None else last - min(overlap, self._look_back)
        # A queue may delete its jobs sooner than `Retention.done` says.
        queues = await self._store.queues() if last is None else ()
        oldest = {queue.name: now - queue.keep_done for queue in queues if queue.keep_done is not None}
        after: Cursor | None = None
        while True:
            page = await self._store.page(Place.DEAD, JobFilter(since=since), after, PAGE_LIMIT)
            hooks = [self._hook_of(job) for job in page.rows if job.task in self._runtime.death_hooks]
            self._stored |= {hook.id: at for hook, at in hooks if at < oldest.get(hook.queue, at)}
            await self._store_new(hooks)
            if (after := page.next) is None:
                break
        overlaps = (_OVERLAP_OF_OWN_DEATHS, *(each for _, each in _ROUNDS))
        self._read_at |= {each: now for each in overlaps if each <= overlap}
        if overlap == max(overlaps):
            self._stored = {id: at for id, at in self._stored.items() if at >= now - overlap}

    async def _store_new(self, found: list[tuple[NewJob, datetime]]) -> None:
        hooks = {hook.id: (hook, at) for hook, at in found if hook.id not in self._stored}
        if hooks:
            await self._store.insert([hooks[id][0] for id in sorted(hooks)], repeated=True)
            self._stored |= {id: at for id, (_, at) in hooks.items()}
            self._has_new = True

    def _hook_of(self, job: JobRecord) -> tuple[NewJob, datetime]:
        at = job.finished_at or job.created_at
        headers = {name: value for name, value in job.headers.items() if not is_reserved(name)}
        call = self._runtime.death_hooks[job.task](job)
        return call.job(derived_job_id(f"{job.id} {job.fence} {at.timestamp()}", at), headers), at
