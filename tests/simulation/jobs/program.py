"""The program that each process runs, in an old and a new build: its tasks, their handlers, and its schedules."""

import asyncio
from contextlib import suppress
from datetime import timedelta

from acemq import Ack, FatalError, RetryPolicy, StoreUnavailableError, ThrottledError
from acemq.jobs import Dedupe, JobContext, JobIdempotency, Jobs, JobSnooze, Misfire, Overlap, Rate, Scope, Until
from acemq.jobs.tasks.context import run_of
from acemq.jobs.worker.workflow.branches import Suspended
from tests.simulation.jobs import scenario as times
from tests.simulation.jobs.history import Enqueued, Run, Step
from tests.simulation.jobs.sagas import SagaSteps
from tests.simulation.jobs.scenario import Job
from tests.simulation.jobs.waits import pass_waits
from tests.simulation.jobs.world import label_of, seconds_of

DAY = timedelta(days=1)
TIMEOUT = timedelta(seconds=times.TIMEOUT_SECONDS)
GROUP_RATE = Rate(times.GROUP_RATE, per=times.GROUP_PERIOD_SECONDS)
DEDUPE_UNTIL = {
    "started": Until.STARTED,
    "debounce": Until.STARTED,
    "done": Until.DONE,
    "window": timedelta(seconds=times.DEDUPE_SECONDS),
}


class Program:
    def __init__(self, world, link, process, *, is_new, node=None, crash=None):
        self._world, self._history, self._clock = world, world.history, world.clock
        self._process, self._is_new, self._crash = process, is_new, crash
        self.jobs = Jobs(link, node=node, clock=world.clock)
        self._hook = self.jobs.task(times.HOOK, queue=times.HOOK)(_mourn)
        self.tasks = {task.name: self._declare(task) for task in world.scenario.tasks}

    def _declare(self, task):
        if task.saga_steps:
            return self.jobs.saga(
                SagaSteps(self._world, self._crash).saga(task, is_new=self._is_new),
                queue=task.queue,
                retry=RetryPolicy.fixed(task.attempts, timedelta(seconds=task.retry_seconds)),
                timeout=TIMEOUT if task.has_timeout and not task.is_timeout_of_call else None,
                keep_result=DAY,
                group_rate=GROUP_RATE if task.has_group_rate else None,
            )
        is_renamed = task.is_renamed and self._is_new
        # A task with keys is renamed as the guide says: the old build has the new name as an alias.
        coming = [f"{task.name}.v2"] if task.is_renamed and (task.is_idempotent or task.dedupe) else []
        return self.jobs.task(
            f"{task.name}.v2" if is_renamed else task.name,
            aliases=[task.name] if is_renamed else coming,
            queue=task.queue,
            retry=_policy(task).except_for(KeyError),
            timeout=TIMEOUT if task.has_timeout and not task.is_timeout_of_call else None,
            max_age=timedelta(seconds=times.MAX_AGE_SECONDS) if task.has_max_age else DAY,
            retry_after_crash=task.retry_after_crash,
            idempotency=JobIdempotency(key=lambda key: key, retention=DAY) if task.is_idempotent else None,
            keep_result=DAY if task.keeps_result else None,
            group_rate=GROUP_RATE if task.has_group_rate else None,
            on_death=self._hook if task.has_hook else None,
        )(self._handle)

    def _configured(self, source, delay=0):
        """Return the task of an enqueue or a schedule, with the options that both can have."""
        task = next(task for task in self._world.scenario.tasks if task.name == source.task)
        return self.tasks[task.name].options(
            lock=source.lock,
            timeout=TIMEOUT if task.has_timeout and task.is_timeout_of_call else None,
            expires_in=timedelta(seconds=delay + times.EXPIRY_SECONDS) if task.has_expiry else None,
        )

    async def work(self):
        """Declare the schedules, and return a running worker."""
        for schedule in self._world.scenario.schedules:
            self.jobs.schedule(
                schedule.name,
                f"@every {(self._is_new and schedule.new_every) or schedule.every}s",
                self._configured(schedule).call(""),
                misfire=Misfire(schedule.misfire),
                tolerance=timedelta(seconds=times.TOLERANCE_SECONDS),
                window=timedelta(seconds=times.WINDOW_SECONDS) if schedule.has_window else DAY,
                overlap=Overlap.ALLOW if schedule.may_overlap else Overlap.SKIP,
                scope=Scope.NODE if schedule.is_on_each_node else Scope.CLUSTER,
                version=2 if self._is_new else 1,
            )
        heartbeat = timedelta(seconds=times.HEARTBEAT_SECONDS)
        return await self.jobs.work(
            *times.QUEUES,
            concurrency=self._world.scenario.concurrency,
            drain=timedelta(seconds=times.DRAIN_SECONDS),
            stop_grace=timedelta(seconds=times.GRACE_SECONDS),
            heartbeat=heartbeat,
            heartbeat_timeout=timedelta(seconds=times.LEASE_SECONDS),
            fetch_lease=1.5 * heartbeat,
            recovery_interval=1.5 * heartbeat,
            unreadable_after=2 * heartbeat,
            poll=1.5 * heartbeat,
        )

    async def enqueue(self, job, after):
        """Store a job, and return its id. After an error, do what the guide says."""
        dedupe = self._world.scenario.task_of(job.label).dedupe
        task = self._configured(job, job.delay).options(
            headers={"call": job.label},
            tags=[job.label],
            delay=timedelta(seconds=job.delay) if job.delay else None,
            priority=job.priority,
            group=job.group,
            cost=job.cost,
            dedupe=dedupe and Dedupe(job.key, DEDUPE_UNTIL[dedupe], replace=dedupe == "debounce"),
            after=after,
            after_end=job.after_end and bool(after),
        )
        began, job_id, was_new = self._clock.stamp(), None, True
        while job_id is None:
            try:
                handle = await task.enqueue(job.key)
                job_id, was_new = handle.id, handle.was_new
            except StoreUnavailableError as error:
                job_id = await self._find(error.job_ids)
        label = self._world.labels.get(job_id, job.label)
        self._history.enqueued.append(Enqueued(job.label, began, self._clock.stamp(), label, was_new))
        return job_id

    async def _find(self, job_ids):
        while True:
            await asyncio.sleep(2)
            with suppress(StoreUnavailableError):
                return job_ids[0] if job_ids and await self.jobs.get(job_ids[0]) else None

    async def _handle(self, job: JobContext, key: str) -> str | None:
        results = {self._world.labels[job_id]: job.results[job_id] for job_id in job.after if job_id in job.results}
        call = job.headers.get("call")
        run = Run(label_of(job), self._process, self._clock.stamp(), job.attempt, job.fence, results, call)
        run.key, run.scheduled_for = key, seconds_of(job.scheduled_for)
        self._history.runs.append(run)
        source = self._world.scenario.source_of(run.label)
        try:
            names = [f"s{number}" for number in range(self._world.scenario.task_of(run.label).steps)]
            for name in reversed(names) if self._is_new else names:
                value = await job.step(name, self._step, run, name, source.work_seconds / len(names))
                self._note(run, name, "returned", value)
            await pass_waits(self._world, job)
            await asyncio.sleep(source.work_seconds)
            return await self._end(run, self._trouble_of(source))
        except Suspended:
            run.result = "suspended"
            raise
        finally:
            run.ended, run.cancelled = self._clock.stamp(), (reason := run_of(job).cancelled) and reason.value
            if run.result == "running":
                run.result = "stopped"

    async def _step(self, run, name, seconds) -> int:
        self._note(run, name, "began")
        await asyncio.sleep(seconds)
        self._note(run, name, "worked", run.fence)
        return run.fence

    def _note(self, run, name, kind, value=None):
        self._history.steps.append(Step(run.label, name, self._clock.stamp(), kind, run.fence, value))

    def _trouble_of(self, source):
        if not isinstance(source, Job):
            return None
        troubled = [run for run in self._history.runs if run.label == source.label and run.result != "suspended"]
        return source.trouble if len(troubled) <= source.times else None

    async def _end(self, run, trouble):
        if trouble == "hang":
            await asyncio.sleep(times.HANG_SECONDS)
        elif trouble == "deaf":
            end = self._clock.monotonic() + times.HANG_SECONDS
            while (left := end - self._clock.monotonic()) > 0:
                with suppress(asyncio.CancelledError):
                    await asyncio.sleep(left)
        elif trouble == "crash":
            await self._crash()
        run.result = "ok" if trouble in (None, "hang", "deaf") else trouble
        delay = timedelta(seconds=times.THROTTLE_SECONDS)
        match trouble:
            case "fail":
                raise ConnectionError("the service is away")
            case "fatal":
                raise FatalError("the order is wrong")
            case "excepted":
                raise KeyError("the order is unknown")
            case "throttle":
                raise ThrottledError(retry_after=delay)
            case "reject":
                return Ack.reject("the order is refused")
            case "retry_later":
                return Ack.retry(delay=delay)
            case "snooze":
                return JobSnooze(delay)
        return None if self._world.scenario.task_of(run.label).returns_none else run.label


async def _mourn(job_id: str) -> None: ...


def _policy(task):
    if task.has_growing_waits and task.attempts > 1:
        return RetryPolicy.delays(*map(task.wait_after, range(1, task.attempts)))
    return RetryPolicy.fixed(task.attempts, task.retry_seconds)
