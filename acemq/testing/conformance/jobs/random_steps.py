"""The last scenario of group J: random steps on the store and on a model of it."""

import random
from collections import deque
from datetime import timedelta

from acemq.jobs.values import (
    Bury,
    DeadReason,
    Dedupe,
    FencedId,
    GiveBack,
    JobOutcome,
    JobState,
    Place,
    Requeue,
    Snooze,
    Succeed,
    Until,
)
from acemq.testing.conformance.jobs.bench import HOUR, MINUTE, OPERATOR, SECOND, START, Bench, retry
from acemq.testing.conformance.jobs.hooks import JobStoreHooks
from acemq.testing.conformance.jobs.model import Model
from acemq.testing.conformance.jobs.runner import job_scenario

STEPS = 2_000
QUEUES = ("q", "r")
TASKS = ("t", "u")
WORKERS = ("w1", "w2", "w3", "w4")


class RandomSteps:
    """Makes each step on both, and compares the results."""

    def __init__(self, bench: Bench, seed: int) -> None:
        self.bench = bench
        self.model = Model(START)
        self.random = random.Random(seed)
        self.runs: deque[FencedId] = deque(maxlen=40)
        """The latest runs, also those that have ended or lost their job."""
        self.jobs: deque[str] = deque(maxlen=60)
        self.history: deque[str] = deque(maxlen=12)

    async def step(self) -> None:
        steps = {
            **{self.insert: 20, self.fetch: 25, self.start: 25, self.settle: 20, self.pass_time: 10, self.recover: 4},
            **{self.release: 2, self.heartbeat: 4, self.cancel: 3, self.requeue: 4, self.purge: 1, self.control: 2},
        }
        (step,) = self.random.choices([*steps], [*steps.values()])
        await step()

    def compare(self, what: str, found: object, wanted: object) -> None:
        self.history.append(f"{what} → {found}")
        assert found == wanted, f"wanted {wanted}; the last steps: {'; '.join(self.history)}"
        # The speed of a store is not tested here, and thousands of calls take minutes on a busy machine.
        self.bench.renew_time_limit()

    async def insert(self) -> None:
        ends: list[Until | timedelta] = [Until.DONE, Until.STARTED, MINUTE]
        job = self.bench.job(
            task=self.random.choice(TASKS),
            queue=self.random.choice(QUEUES),
            priority=self.random.choice([-1, 0, 0, 0, 1]),
            delay=self.random.choice([0, 0, 0, 30]) * SECOND,
            dedupe=Dedupe(self.random.choice("ab"), until=self.random.choice(ends))
            if self.random.random() < 0.2
            else None,
        )
        self.compare(f"insert {job.id}", await self.bench.insert(job), [self.model.insert(job)])
        self.jobs.append(job.id)

    async def fetch(self) -> None:
        queue = self.random.choice(QUEUES)
        tasks = self.random.choice([TASKS, TASKS[:1]])
        most = 1 if queue in self.model.caps else self.random.randint(1, 3)
        worker = self.random.choice(WORKERS)
        fetched = [job.job for job in await self.bench.fetch(most, worker, queues=(queue,), tasks=tasks)]
        self.compare(f"fetch {most} from {queue}", fetched, self.model.fetch(queue, tasks, most))
        self.runs += fetched

    async def start(self) -> None:
        if self.runs:
            run = self.random.choice([*self.runs][-6:])
            is_idempotent = self.random.random() < 0.6
            found = await self.bench.start(run, max_age=HOUR, retry_after_crash=is_idempotent)
            wanted = self.model.start(run, max_attempts=3, max_age=HOUR, is_idempotent=is_idempotent)
            self.compare(f"start {run}", found, [wanted])

    async def settle(self) -> None:
        if self.runs:
            run = self.random.choice(self.runs)
            delay = self.random.choice([0, 5, 50, 4_000]) * SECOND
            outcomes: list[JobOutcome] = [
                *[Succeed(job=run)] * 3,
                *[retry(run, delay)] * 3,
                Bury(job=run, reason=DeadReason.FATAL),
                GiveBack(job=run, most=2),
                Snooze(job=run, delay=delay),
            ]
            outcome = self.random.choice(outcomes)
            self.compare(f"{outcome}", await self.bench.settle(outcome), [self.model.settle(outcome)])

    async def release(self) -> None:
        if self.runs:
            run = self.random.choice(self.runs)
            self.compare(f"release {run}", await self.bench.store.release([run]), [self.model.release(run)])

    async def heartbeat(self) -> None:
        runs = self.random.sample(self.runs, min(len(self.runs), 10))
        self.compare("heartbeat", (await self.bench.heartbeat(*runs)).kept, self.model.heartbeat(runs))

    async def recover(self) -> None:
        running = [job for job in self.model.jobs.values() if job.state is JobState.RUNNING]
        self.compare("recover", await self.bench.store.recover(1_000), self.model.recover())
        for job in running:
            if job.state is JobState.PENDING:  # a store may spread the retries over five times their delay
                due_at = (await self.bench.get(job.id)).due_at
                now = self.model.now
                self.compare(f"{job.id} is due in time", job.due_at <= due_at <= now + 5 * (job.due_at - now), True)
                job.due_at = due_at

    async def cancel(self) -> None:
        if self.jobs:
            job = self.random.choice(self.jobs)
            self.compare(f"cancel {job}", await self.bench.store.cancel(job, OPERATOR), self.model.cancel(job))

    async def requeue(self) -> None:
        if self.jobs:
            job = self.random.choice(self.jobs)
            acted = await self.bench.store.requeue([job], Requeue(), OPERATOR)
            found = "requeued" if acted.affected else next(iter(acted.skipped))
            self.compare(f"requeue {job}", found, self.model.requeue(job))

    async def purge(self) -> None:
        if self.jobs:
            job = self.random.choice(self.jobs)
            affected = (await self.bench.store.purge(Place.DEAD, [job], OPERATOR)).affected
            self.bench.purged += affected
            self.compare(f"purge {job}", affected, self.model.purge(job))

    async def control(self) -> None:
        """Pause or resume a queue, or change its cap."""
        revisions = {view.name: view.revision for view in await self.bench.store.queues()}
        queue = self.random.choice(QUEUES)
        if queue not in revisions:
            return
        if self.random.random() < 0.5:
            cap = self.random.choice([None, 1, 3])
            await self.bench.store.cap(queue, cap, revisions[queue], OPERATOR)
            self.model.caps.pop(queue, None)
            if cap is not None:
                self.model.caps[queue] = cap
        elif queue in self.model.paused:
            self.model.paused.remove(queue)
            self.compare(f"resume {queue}", await self.bench.store.resume(queue, OPERATOR), True)
        else:
            # A store may release fetched jobs when it pauses their queue, or leave that to their worker.
            await self.bench.store.release(self.model.release_all(queue))
            self.model.paused.add(queue)
            self.compare(f"pause {queue}", await self.bench.store.pause(queue, OPERATOR), True)

    async def pass_time(self) -> None:
        await self.bench.forward(timedelta(seconds=self.random.choice([0.001, 1, 5, 5, 10, 30, 70])))
        self.model.now = self.bench.clock.now()

    async def compare_all(self) -> None:
        for job in self.model.jobs.values():
            record = await self.bench.get(job.id)
            found = (record.state, record.due_at, record.fence, record.attempt, record.interruptions)
            self.compare(job.id, found, (job.state, job.due_at, job.fence, job.attempt, job.interruptions))


class RandomScenarios(JobStoreHooks):
    @job_scenario("J-118", "random steps give the same as on a plain model")
    async def test_j118_model(self, bench: Bench) -> None:
        steps = RandomSteps(bench, seed=118)
        for _ in range(STEPS):
            await steps.step()
        await steps.compare_all()
