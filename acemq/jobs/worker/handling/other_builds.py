"""Jobs that this build of the program cannot do. The worker leaves them for another build, for a limited time.

A job is left if its version is too high, if its arguments do not decode, or if its workflow or saga ends the run with
an `UnreadableResultError`. It is snoozed, so it keeps its lock and its attempts. Each further try replaces the record
of the last one: a store keeps only the newest runs, and a saga reads from them how far it has come.

A job of a higher version waits without a limit, like one whose task the worker does not know. Its build may well be
running, and only be busy with a backlog.
"""

from contextlib import suppress
from datetime import timedelta
from math import inf

import msgspec

from acemq.core.builds import AWAITS_BUILD, FORGET_SECONDS, HEAD_START, LONGEST_PAUSE, REPORT_SECONDS, pause_after
from acemq.errors import StoreError, UnreadableResultError
from acemq.jobs.formats.builds import LEFT_JOBS, BuildWait
from acemq.jobs.limits import ERROR_LIMIT, cut
from acemq.jobs.values import Acted, Actor, Bury, DeadReason, FetchedJob, Snooze
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.dependency_results import DependencyResults
from acemq.jobs.worker.handling.run_state import RunState
from acemq.jobs.worker.settling.failures import BUSY_DELAY, describe
from acemq.jobs.worker.settling.reporter import JobReporter


class _LeftTask(msgspec.Struct):
    left_at: float = -inf
    long_wait_at: float = -inf
    reported_at: float = -inf


class LeftJobs:
    def __init__(self, worker: WorkerContext) -> None:
        self._worker = worker
        self._store = worker.store
        self._clock = worker.clock
        self._reporter = JobReporter(worker.runtime)
        self._tasks: dict[str, _LeftTask] = {}
        self._latest_tasks: set[str] = set()

    async def decide(self, run: RunState, unreadable: Bury) -> Snooze | Bury:
        """Return the outcome that leaves the job, or `unreadable` if it has waited long enough."""
        job = run.job
        assert unreadable.failure is not None
        try:
            runs = await self._store.attempts(job.job.id)
            now = await self._store.now()
        except StoreError:  # A failure of the store is not a failure of the job.
            return Snooze(job=job.job, delay=BUSY_DELAY)
        if run.is_repeatable and not runs:  # This build has written all of the records itself.
            return unreadable
        earlier = BuildWait.after(runs)
        is_back_from_death = earlier is not None and job.is_requeued and job.due_at != runs[-1].retry_at
        since = now if earlier is None or is_back_from_death else earlier.since
        time_left = None if run.is_above_version else since + self._worker.settings.unreadable_after - now
        if time_left is not None and time_left <= timedelta():
            return unreadable
        if self._note(job.task, now - since):
            self._reporter.awaits_build(run, unreadable.failure, time_left)
            await self._audit(job)
        return Snooze(
            job=job.job,
            delay=min(pause_after(now - since), time_left or LONGEST_PAUSE),
            note=cut(BuildWait(since, unreadable.failure.text).note, ERROR_LIMIT),
            replaces=None if earlier is None else runs[-1].fence,
        )

    async def check_results(self, run: RunState, results: DependencyResults) -> Snooze | None:
        """Leave a job before its handler begins. After the wait it runs, because it may not need that result."""
        try:
            results.check()
        except UnreadableResultError as error:
            failure = describe(run.task, DeadReason.UNREADABLE, error)
            outcome = await self.decide(run, Bury(job=run.job.job, reason=DeadReason.UNREADABLE, failure=failure))
            return outcome if isinstance(outcome, Snooze) else None
        return None

    def _note(self, name: str, waited: timedelta) -> bool:
        """Note that a job of this task is left. Returns whether to report it, as a backlog must not flood the log."""
        self._latest_tasks.add(name)
        task = self._tasks.setdefault(name, _LeftTask())
        task.left_at = now = self._clock.monotonic()
        if waited >= LONGEST_PAUSE:
            task.long_wait_at = now
        if now - task.reported_at < REPORT_SECONDS:
            return False
        task.reported_at = now
        return True

    def pop_latest_tasks(self) -> set[str]:
        """Return the tasks of the jobs that were left since the last call."""
        latest, self._latest_tasks = self._latest_tasks, set()
        return latest

    async def _audit(self, job: FetchedJob) -> None:
        acted = Acted(affected=1, sample=(job.job.id,))
        with suppress(StoreError):  # The next report makes up for it.
            await self._store.record_act(Actor(by=self._worker.id), "leave", LEFT_JOBS, acted, job.task)

    @property
    def head_start(self) -> timedelta:
        """How late this worker wakes for a due job."""
        since = self._clock.monotonic() - self._worker.settings.unreadable_after.total_seconds()
        return HEAD_START if any(task.left_at > since for task in self._tasks.values()) else timedelta()

    @property
    def problem(self) -> str:
        """The text for the health. It is empty if the waits are short, as they are in each roll-out."""
        since = self._clock.monotonic() - FORGET_SECONDS
        names = sorted(name for name, task in self._tasks.items() if task.long_wait_at > since)
        return f"a job of {', '.join(names)} {AWAITS_BUILD}, as this one cannot read it" if names else ""
