"""The job that follows a dead task of `django.tasks`: it calls `on_death`, and sends a missing `task_finished`."""

from collections.abc import Callable
from typing import Any

from acemq.contrib.django.declared_tasks import DeclaredTasks
from acemq.contrib.django.history import History
from acemq.contrib.django.tasks_api import task_finished
from acemq.errors import ChildDiedError, SoftTimeoutError
from acemq.jobs import DeadReason, JobContext, JobRecord, Jobs, JobState, Task
from acemq.jobs.jobs import runtime_of
from acemq.jobs.limits import JOB_RETRY
from acemq.jobs.tasks.calls import Call

DEATH_TASK = "acemq.django.on_death"
_RECEIVERS_OF_DJANGO = 1
"""It logs the end of each run."""
_ENDED_BY_WORKER = (DeadReason.TIMEOUT, DeadReason.CANCELLED, DeadReason.ZOMBIE)


class TaskDeaths:
    """A project without hooks and receivers gets no such task, and no jobs of it."""

    def __init__(self, jobs: Jobs, declared: DeclaredTasks, history: Callable[[str], History | None]) -> None:
        self._jobs = jobs
        self._declared = declared
        self._history = history
        self._task: Task[[str], Any] | None = None

    def watch(self) -> None:
        """Have workers follow the deaths of the tasks, by the hooks and receivers that there are now."""
        jobs = self._jobs
        has_receivers = len(task_finished.receivers) > _RECEIVERS_OF_DJANGO
        hooks = runtime_of(jobs).death_hooks
        for name, declared in list(self._declared.by_name.items()):
            if not has_receivers and declared.on_death is None:
                hooks.pop(name, None)
                continue
            if self._task is None:
                queue = declared.job_task.defaults.queue  # With the task's own queue, workers need no further one.
                self._task = jobs.task(DEATH_TASK, queue=queue, retry=JOB_RETRY, retry_after_crash=True)(self._follow)
            hooks[name] = self._call_for

    def _call_for(self, job: JobRecord) -> Call:
        assert self._task is not None
        return self._task.options(queue=job.queue, priority=job.priority).call(job.id)

    def _follow(self, job: JobContext, job_id: str) -> None:
        history = self._history(job_id)
        if history is None or history.job.state is not JobState.DEAD:  # an operator has requeued or deleted it
            return
        result = self._declared.result_of(history)
        declared = self._declared.by_name[history.job.task]

        def send() -> None:
            task_finished.send_robust(declared.call.sender, task_result=result)

        if not _has_sent_failure(history, in_child=declared.job_task.defaults.process):
            job.step_sync("task_finished", send)
        if declared.on_death is not None:
            declared.on_death(result)


def _has_sent_failure(history: History, *, in_child: bool) -> bool:
    """Whether the function itself has ended the last run, and the job with it."""
    job = history.job
    run = next(reversed(history.attempts), None)
    if run is None or run.outcome != "dead" or run.ended_at != job.finished_at:
        return False
    if job.abandoned:  # A stop kills a child, but lets any other function end.
        return job.reason is DeadReason.INTERRUPTED and not in_child
    # With these reasons, the job has died in place of its next run.
    if job.reason in (DeadReason.EXPIRED, DeadReason.EXHAUSTED, DeadReason.INTERRUPTED, DeadReason.UNREADABLE):
        return False
    if in_child and job.error_type != SoftTimeoutError.__name__:
        return job.reason not in _ENDED_BY_WORKER and job.error_type != ChildDiedError.__name__
    return True
