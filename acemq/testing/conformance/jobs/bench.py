"""Workbench of a scenario for job stores: handles, short methods for its steps, and the census at its end."""

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Collection, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

from acemq.core.clock import MovableClock
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.registry import check_job_store
from acemq.jobs.values import (
    Actor,
    Bury,
    DeadReason,
    Dedupe,
    FailureText,
    FencedId,
    Fetched,
    FetchedJob,
    Heartbeat,
    HeartbeatResult,
    Inserted,
    JobFetchRequest,
    JobFilter,
    JobOutcome,
    JobRecord,
    JobState,
    NewJob,
    Place,
    Retry,
    Start,
    Succeed,
    Until,
    WorkerRecord,
)
from acemq.testing.conformance.jobs.hooks import JobStoreHooks

START = datetime(2027, 1, 1, tzinfo=UTC)
SECOND = timedelta(seconds=1)
MINUTE = timedelta(minutes=1)
HOUR = timedelta(hours=1)
DAY = timedelta(days=1)
FETCH_LEASE = 15 * SECOND
HEARTBEAT_TIMEOUT = MINUTE
OPERATOR = Actor(by="amy")
FAILURE = FailureText(error_type="ConnectionError", text="no route to host", traceback="line 1", fault="f1")

_CENSUS_SAMPLE = 20
"""Number of jobs, keys and tags that the census looks up one by one."""


class Bench:
    """`store` is open when the scenario begins. The clock stands until the scenario moves it."""

    def __init__(self, suite: JobStoreHooks) -> None:
        self.suite = suite
        self.clock = MovableClock(START)
        self._clock: MovableClock | None = self.clock
        self.store: JobStore
        self.stores: list[JobStore] = []
        self.many = 200 if suite.stress else 25
        """How many tasks do something at once."""
        self.rounds = 200 if suite.stress else 20
        """How often a race is repeated."""
        self.measured: dict[str, float | int | str] = {}
        self.accepted: set[str] = set()
        self.purged = 0
        self.renew_time_limit: Callable[[], None] = lambda: None
        """Starts the time limit of the scenario again. A long scenario calls it, so that only a hang fails it."""
        self._fences: dict[str, int] = {}
        self._keys: set[tuple[str, str]] = set()
        self._tags: set[str] = set()
        self._claims: set[tuple[str, str]] = set()
        self._numbers = itertools.count(1)
        self._handles: list[JobStore] = []

    # Handles

    async def begin(self, store: JobStore | None = None) -> JobStore:
        """Open the first handle, and create the tables."""
        self.store = store or await self.suite.make(self.clock)
        check_job_store(self.store)
        self.stores.append(self.store)
        await self.store.create()
        await self.store.open()
        return self.store

    async def open(self) -> JobStore:
        """Return another open handle on the same data."""
        store = await self.suite.make(self._clock)
        self.stores.append(store)
        await store.open()
        return store

    async def use_own_clock(self) -> JobStore:
        """Go on with a store that has no given clock."""
        await self.close()
        self._clock = None
        return await self.begin(await self.suite.make(None))

    async def close(self) -> None:
        for store in self.stores:
            await store.close()

    async def at_once[R](self, number: int, call: Callable[[JobStore, int], Awaitable[R]]) -> list[R]:
        """Call so many times at the same moment, over four handles if the store can be shared."""
        handles = self._handles
        while len(handles) < (4 if self.store.capabilities.shared else 1):
            handles.append(await self.open() if handles else self.store)
        barrier = asyncio.Barrier(number)

        async def one(place: int) -> R:
            await barrier.wait()
            return await call(handles[place % len(handles)], place)

        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(one(place)) for place in range(number)]
        return [task.result() for task in tasks]

    # Jobs

    def job(self, **fields: Any) -> NewJob:
        """The job of the suite, with some fields changed."""
        given: dict[str, Any] = {
            "id": f"01941f29-7c00-7000-8000-{next(self._numbers):012x}",
            **{"task": "t", "queue": "q", "payload": '{"n": 1}', "max_attempts": 3, "max_age": DAY},
            **fields,
        }
        return NewJob(**given)

    async def insert(self, *jobs: NewJob, store: JobStore | None = None, repeated: bool = False) -> list[Inserted]:
        self.expect(*jobs)
        inserted = await (store or self.store).insert(jobs, repeated=repeated)
        self.accepted.update(each.id for each in inserted if each.was_new)
        return inserted

    def expect(self, *jobs: NewJob) -> None:
        """Have the census look for the keys and tags of these jobs."""
        for job in jobs:
            self._tags.update(job.tags)
            if job.dedupe is not None and isinstance(job.dedupe.until, Until):
                self._keys.add((job.task, job.dedupe.key))

    async def add(self, number: int = 1, **fields: Any) -> list[str]:
        """Insert so many equal jobs in one batch, and return their ids."""
        return [each.id for each in await self.insert(*(self.job(**fields) for _ in range(number)))]

    async def get(self, job: str | FencedId, store: JobStore | None = None) -> JobRecord:
        record = await (store or self.store).get(job if isinstance(job, str) else job.id)
        assert record is not None, f"there is no job {job}"
        return record

    async def state(self, job: str | FencedId) -> JobState:
        return (await self.get(job)).state

    # Workers

    async def request(
        self,
        most: int = 1,
        worker: str = "w",
        *,
        queues: Sequence[str] = ("q",),
        tasks: Collection[str] = ("t",),
        store: JobStore | None = None,
        **fields: Any,
    ) -> Fetched:
        given: dict[str, Any] = {"fetch_id": f"fetch-{next(self._numbers)}", "lease": FETCH_LEASE, **fields}
        request = JobFetchRequest(worker=worker, queues=tuple(queues), tasks=frozenset(tasks), most=most, **given)
        while True:
            fetched = await (store or self.store).fetch(request)
            if fetched.jobs or not fetched.contended:
                break
            await asyncio.sleep(0.005)
        for each in fetched.jobs:
            assert each.job.fence > self._fences.get(each.job.id, 0), f"the fence of {each.job.id} did not grow"
            self._fences[each.job.id] = each.job.fence
        return fetched

    async def fetch(self, most: int = 1, worker: str = "w", **options: Any) -> list[FetchedJob]:
        return list((await self.request(most, worker, **options)).jobs)

    async def fetch_ids(self, most: int = 1, worker: str = "w", **options: Any) -> list[str]:
        return [each.job.id for each in await self.fetch(most, worker, **options)]

    async def start(self, *jobs: FencedId, store: JobStore | None = None, **limits: Any) -> list[bool]:
        given: dict[str, Any] = {
            **{"lease": HEARTBEAT_TIMEOUT, "max_attempts": 3, "max_age": DAY, "retry_after_crash": False},
            **limits,
        }
        return await (store or self.store).start([Start(job=job, **given) for job in jobs])

    async def run(
        self,
        most: int = 1,
        worker: str = "w",
        *,
        limits: dict[str, Any] | None = None,
        store: JobStore | None = None,
        **options: Any,
    ) -> list[FencedId]:
        """Fetch and start. Each fetched job must start."""
        jobs = [each.job for each in await self.fetch(most, worker, store=store, **options)]
        assert await self.start(*jobs, store=store, **(limits or {})) == [True] * len(jobs)
        return jobs

    async def run_one(self, worker: str = "w", **options: Any) -> FencedId:
        jobs = await self.run(1, worker, **options)
        assert jobs, "no job was due"
        return jobs[0]

    async def settle(self, *outcomes: JobOutcome, store: JobStore | None = None) -> list[bool]:
        return await (store or self.store).settle(outcomes)

    async def succeed(self, *jobs: FencedId) -> None:
        assert await self.settle(*(Succeed(job=job) for job in jobs)) == [True] * len(jobs)

    async def fail(self, job: FencedId, delay: timedelta = 10 * SECOND) -> None:
        assert await self.settle(retry(job, delay)) == [True]

    async def bury(
        self, *jobs: FencedId, reason: DeadReason = DeadReason.FATAL, failure: FailureText = FAILURE
    ) -> None:
        outcomes = [Bury(job=job, reason=reason, failure=failure) for job in jobs]
        assert await self.settle(*outcomes) == [True] * len(jobs)

    async def add_dead(self, number: int = 1, reason: DeadReason = DeadReason.FATAL, **fields: Any) -> list[str]:
        ids = await self.add(number, **fields)
        options: dict[str, Any] = {"queues": (fields.get("queue", "q"),), "tasks": (fields.get("task", "t"),)}
        jobs = await self.run(number, **options)
        assert {job.id for job in jobs} == set(ids), "other jobs were due"
        await self.bury(*jobs, reason=reason)
        return ids

    async def heartbeat(
        self, *jobs: FencedId, worker: str = "w", store: JobStore | None = None, **fields: Any
    ) -> HeartbeatResult:
        record = self.worker(worker)
        beat = Heartbeat(worker=record, jobs=jobs, lease=HEARTBEAT_TIMEOUT, **fields)
        return await (store or self.store).heartbeat(beat)

    def worker(self, id: str, **fields: Any) -> WorkerRecord:
        given: dict[str, Any] = {
            **{"node": "", "host": "h", "pid": 1, "version": "1", "queues": ("q",), "tasks": ("t",)},
            **{"concurrency": 10, "in_flight": 0, "started_at": START},
            **fields,
        }
        return WorkerRecord(id=id, **given)

    async def claim(self, key: str, job: FencedId, task: str = "t") -> tuple[str, str | None]:
        self._claims.add((task, key))
        answer = await self.store.claim(task, key, job)
        return answer.answer, answer.job_id

    async def forward(self, by: timedelta) -> None:
        await self.clock.advance(by)

    # Census

    async def take_census(self) -> None:
        """Check that each accepted job is in exactly one place, and that nothing points to a job that is gone."""
        store = await self.open()
        counts = {place: await store.count(place, JobFilter(), 1_000_000) for place in Place}
        found = {place.value: count.value for place, count in counts.items()}
        wanted = len(self.accepted) - self.purged
        assert sum(found.values()) == wanted, f"{len(self.accepted)} accepted, {self.purged} purged, found {found}"
        views = await store.queues()
        active = sum(view.pending + view.fetched + view.running for view in views)
        agree = active == found[Place.ACTIVE] if all(view.is_exact for view in views) else active < found[Place.ACTIVE]
        assert agree, f"the queues have {active} jobs, and {found} were found"
        for id, fence in itertools.islice(self._fences.items(), _CENSUS_SAMPLE):
            record = await store.get(id)
            assert record is None or record.fence >= fence, f"the fence of {id} fell from {fence} to {record.fence}"
        for tag in sorted(self._tags)[:_CENSUS_SAMPLE]:
            for place in Place:
                for row in (await store.page(place, JobFilter(tag=tag), None, 200)).rows:
                    assert row.id in self.accepted, f"tag {tag!r} leads to {row.id}"
                    assert tag in row.tags
        await self._check_keys(store)

    async def _check_keys(self, store: JobStore) -> None:
        for task, key in sorted(self._keys)[:_CENSUS_SAMPLE]:
            probe = self.job(task=task, queue="census", dedupe=Dedupe(key, Until.DONE))
            (inserted,) = await store.insert([probe])
            if not inserted.was_new:
                record = await store.get(inserted.id)
                assert record is not None, f"the key {key!r} belongs to {inserted.id}, which is gone"
                assert record.finished_at is None, f"the key {key!r} belongs to {inserted.id}, which has ended"
        for task, key in sorted(self._claims)[:_CENSUS_SAMPLE]:
            await store.insert([self.job(task=task, queue="census")])
            probe_run = await self.run_one("census", queues=("census",), tasks=(task,), store=store)
            answer = await store.claim(task, key, probe_run)
            if answer.answer == "in_progress":
                record = await store.get(answer.job_id or "")
                assert record is not None, f"the claim of {key!r} belongs to {answer.job_id}, which is gone"
                is_kept = record.reason is DeadReason.ZOMBIE or record.abandoned
                assert record.finished_at is None or is_kept, f"the claim of {key!r} belongs to a job that has ended"


def retry(
    job: FencedId,
    delay: timedelta = 10 * SECOND,
    reason: DeadReason = DeadReason.TRANSIENT,
    failure: FailureText = FAILURE,
) -> Retry:
    return Retry(job=job, delay=delay, reason=reason, failure=failure)
