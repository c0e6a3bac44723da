"""What the processes of a run share: the job store, its clock, and the history."""

import json
from datetime import timedelta

from acemq import MemoryJobStore
from acemq.jobs import JobFilter, JobState, Place
from tests.simulation.jobs.history import Change, Hook, StoredCall
from tests.simulation.jobs.scenario import HOOK
from tests.simulation.memory.loops import EPOCH
from tests.simulation.memory.world import Outage, Recorder

MAX_JOBS = 200


class StoreClock:
    """The clock of the store's machine. Its date can step, while those of the workers go on."""

    def __init__(self, clock):
        self._clock, self.monotonic, self.call_later = clock, clock.monotonic, clock.call_later
        self.ahead = 0.0

    def now(self):
        self.ahead += 1e-6  # two calls in one turn of the loops must differ in age
        return self._clock.now() + timedelta(seconds=self.ahead)


def seconds_of(instant):
    return (instant - EPOCH).total_seconds()


def label_of(job):
    """Return the label of a `JobRecord` or `JobContext`."""
    return job.occurrence or job.tags[0]


class World(Recorder):
    def __init__(self, scenario, history, clock):
        super().__init__(history, clock)
        self.scenario = scenario
        self.store_clock = StoreClock(clock)
        self.store = MemoryJobStore(clock=self.store_clock)
        self.store_away = Outage()
        self.traps = []
        """Events that wait for a call of the store, once for each call that they hit."""
        self.labels = {}
        """Labels by the id of their job."""
        self.fetched_at = {}
        """Time of the last fetch of each job, by id."""
        self.group_caps = {}
        self.has_groups = any(job.group for job in scenario.jobs)
        self._seen = {}
        """The last state, by id, of each job that has not succeeded."""
        self._revisions = {}
        self._hook_ids = set()

    def id_of(self, label):
        return next((job_id for job_id, each in self.labels.items() if each == label), None)

    @property
    def has_active_jobs(self):
        return any(state != "dead" for state, _ in self._seen.values())

    def forget(self, job_id):
        """For a dead job that an operator purges."""
        del self._seen[job_id]

    async def observe(self, call, process):
        """Record what a call has changed. Nothing else runs meanwhile, as the memory store never suspends."""
        pages = [await self.store.page(place, JobFilter(), None, MAX_JOBS) for place in (Place.ACTIVE, Place.DEAD)]
        records = {record.id: record for page in pages for record in reversed(page.rows) if record.task != HOOK}
        succeeded = [await self.store.get(job_id) for job_id in self._seen if job_id not in records]
        at, store_time = self.clock.stamp(), seconds_of(self.store_clock.now())
        for record in (*succeeded, *records.values()):
            if self._revisions.get(record.id) != record.revision:
                self._revisions[record.id] = record.revision
                stored = record.headers.get("call"), store_time, seconds_of(record.scheduled_for)
                self.history.calls.append(StoredCall(self._label(record), at, *stored))
            state = record.outcome or ("pending" if record.state is JobState.FETCHED else record.state.value)
            seen = state, record.reason.value if state == "dead" else None
            if self._seen.get(record.id) != seen:
                self._seen[record.id] = seen
                label = self._label(record)
                run = record.attempt, record.fence, self.fetched_at.get(record.id), seconds_of(record.due_at)
                self.history.changes.append(Change(label, at, store_time, call, process, *seen, *run))
        for record in succeeded:
            del self._seen[record.id]
        for hook in [each for each in pages[0].rows if each.task == HOOK and each.id not in self._hook_ids]:
            self._hook_ids.add(hook.id)
            job_id = json.loads(hook.payload)["job_id"]
            self.history.hooks.append(Hook(self.labels.get(job_id, job_id), at, process))

    def _label(self, record):
        label = label_of(record)
        if record.id not in self.labels and label in self.labels.values():
            self.history.errors.append(f"{label} was stored twice")
        return self.labels.setdefault(record.id, label)
