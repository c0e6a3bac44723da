"""Simulated crashes of jobs: before a direct send, and before the record of a step, restart or success."""

from collections.abc import Hashable
from typing import Any, cast

from acemq.core.direct_calls import DIRECT_CALL_WATCHER
from acemq.errors import JobStoppedError
from acemq.jobs.formats.saga_log import BEGAN_STEP, log_of
from acemq.jobs.stores import JobStore
from acemq.jobs.stores.signals import PREFIX, WAKE_TASK
from acemq.jobs.tasks.context import CURRENT_JOB, CancelReason, run_of
from acemq.jobs.values import Bury, FencedId, GiveBack, JobOutcome, Retry, Snooze, Succeed
from acemq.jobs.worker.context import WorkerContext
from acemq.jobs.worker.handling.job_run import JobRun
from acemq.jobs.worker.runs import Runs
from acemq.testing.crashes import MAX_CRASHES, SEND_RULE, Crashes, DirectCalls

_MAX_LOST_STEPS = 3
"""A step with a new name in each run would otherwise crash for ever."""
_SUCCESS = "the success"
_RESTART = "the restart"
_STEP_RULE = (
    "Write to the database under once(), give each call to another service job.step_key, "
    "keep effects and changing values in steps, and give a step the same name in each run"
)
_SUCCESS_RULE = "Write to the database under once(), and give each call to another service a key, such as job.id"

_POSITION_OF_JOB = {"record_step": 0, "record_step_in_sync": 1, "finish_in": 1, "finish_in_sync": 1}
"""The methods of a store that record work, each with the position of the argument that names the job."""


class CrashingRuns(Runs):
    """A run that meets a crash writes nothing more. Its job is given back as at a deploy, which uses no attempt."""

    def __init__(self, worker: WorkerContext, crashes: Crashes) -> None:
        super().__init__(worker)
        self._crashes = crashes
        self._crashed: set[FencedId] = set()
        worker.store = cast("JobStore", _LosingStore(worker.store, self))
        self._context.run(DIRECT_CALL_WATCHER.set, DirectCalls(self._before_direct_call))

    def _before_direct_call(self, kind: str) -> None:
        job = CURRENT_JOB.get()
        if job is not None and isinstance(run := run_of(job), JobRun):
            if not (run.is_over or run.job.job in self._crashed):
                self._strikes(run, "send", f"the first direct {kind}", SEND_RULE)
            self._stop_if_crashed(run)

    def before_success(self, job: FencedId) -> None:
        if (run := self.leased.get(job)) is not None:
            self._reach_end(run, _SUCCESS, _SUCCESS_RULE)
            self._stop_if_crashed(run)

    def before_entry(self, job: FencedId, entry: str) -> None:
        if (run := self.leased.get(job)) is None:
            return
        # The journal holds back the entries of a transaction that the handler has opened, and may have committed.
        is_held = run.workflow is not None and entry in run.workflow.journal.held
        lost = self._crashes.lost_steps.get(job.id, set())
        has_crashed = job in self._crashed
        if (found := _work_of(entry)) is not None:
            work, state = found
            # Parallel steps share one crash. Otherwise a thousand of them would each run a thousand times.
            may_crash = state == "done" and not is_held and len(lost) < _MAX_LOST_STEPS
            if may_crash and self._strikes(run, work, f"the record of {work}", _STEP_RULE):
                if not has_crashed:
                    self._crashes.lost_steps[job.id].add(work)
            elif work in lost and not has_crashed:
                lost.remove(work)
                if state in ("failed", "unresolved"):
                    self._crashes.note_problem(self._point(job, work), "has failed")
        self._stop_if_crashed(run)

    def _reach_end(self, run: JobRun, end: str, rule: str) -> None:
        job = run.job.job
        if job not in self._crashed:
            for work in sorted(self._crashes.lost_steps.get(job.id, ())):
                self._crashes.note_problem(self._point(job, work), "has taken another path, and has left out that step")
            self._strikes(run, end, f"the record of {end}", rule)

    def _strikes(self, run: JobRun, work: str, place: str, rule: str) -> bool:
        job, options = run.job.job, run.task.defaults
        is_repeatable = options.retry_after_crash or options.retry.max_attempts != 1
        is_ending = run.cancelled is not None or run.is_cancel_requested
        if job not in self._crashed and (is_ending or not is_repeatable or run.job.task == WAKE_TASK):
            return False
        if not self._crashes.strikes(self._point(job, work), f"{place} of job {job.id} ({run.job.task})", rule):
            return False
        self._crashes.lost_steps.setdefault(job.id, set())
        self._crashed.add(job)
        return True

    def _point(self, job: FencedId, work: str) -> Hashable:
        """After a restart, a step is new work under its old name. Only the first restart itself meets a crash."""
        return job.id, work, 0 if work == _RESTART else self._crashes.restarts[job.id]

    def _stop_if_crashed(self, run: JobRun) -> None:
        if run.job.job in self._crashed:
            run.note_shutdown()
            raise JobStoppedError(CancelReason.SHUTDOWN)

    def _settle(self, run: JobRun, outcome: JobOutcome) -> None:
        job = run.job.job
        if job not in self._crashed and run.own_end.transaction is None:
            if isinstance(outcome, Succeed) and outcome.duplicate_of is None:
                self._reach_end(run, _SUCCESS, _SUCCESS_RULE)
            elif isinstance(outcome, Snooze) and outcome.restart is not None:
                self._reach_end(run, _RESTART, _STEP_RULE)
                if job not in self._crashed:
                    self._crashes.restarts[job.id] += 1
            elif isinstance(outcome, Retry | Bury) and outcome.failure and run.cancelled is None:
                how = f"has failed with {outcome.failure.error_type}: {outcome.failure.text}"
                self._crashes.note_problem(self._point(job, _SUCCESS), how)
                if (step := f"step {run.findings.raised_in!r}") in self._crashes.lost_steps.get(job.id, ()):
                    self._crashes.note_problem(self._point(job, step), how)
        super()._settle(run, GiveBack(job=job, most=job.fence + MAX_CRASHES) if job in self._crashed else outcome)


def _work_of(entry: str) -> tuple[str, str] | None:
    """Return the words for the step or undo of an entry, and how it has ended. `None`: the entry is acemq's own."""
    for each in log_of([entry]):
        if each.state in ("undone", "unresolved"):
            return f"the undo of {each.step!r}", "done" if each.state == "undone" else each.state
        return f"step {each.step!r}", each.state
    return None if entry.startswith(PREFIX) or entry == BEGAN_STEP else (f"step {entry!r}", "done")


class _LosingStore:
    """The store as the handlers see it. It lacks each method that `inner` lacks, as callers look for some."""

    def __init__(self, inner: JobStore, runs: CrashingRuns) -> None:
        self._inner = inner
        self._runs = runs

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._inner, name)
        if (position := _POSITION_OF_JOB.get(name)) is None or member is None:
            return member

        def write(*args: Any) -> Any:
            if isinstance(named := args[position], Succeed):
                self._runs.before_success(named.job)
            else:
                self._runs.before_entry(named, args[position + 1])
            return member(*args)

        return write
