"""Presents jobs as Django's `TaskResult`."""

import builtins
import re
import sys
from collections.abc import Sequence
from datetime import datetime
from pkgutil import resolve_name
from textwrap import dedent
from traceback import format_exception
from typing import Any

from django.conf import settings
from django.utils import timezone

from acemq import errors
from acemq.contrib.django.history import History
from acemq.contrib.django.task_copies import as_stored
from acemq.contrib.django.tasks_api import Task, TaskError, TaskResult, TaskResultStatus
from acemq.core.ack import Ack
from acemq.jobs import JobContext
from acemq.jobs.values import Bury, JobOutcome, JobState, Retry, Succeed

_STATUSES = {
    JobState.RUNNING: TaskResultStatus.RUNNING,
    JobState.SUCCEEDED: TaskResultStatus.SUCCESSFUL,
    JobState.DEAD: TaskResultStatus.FAILED,
}
"""A job in any other state is ready."""
_NOT_RAISED = "acemq.errors.JobFailedError"
"""Class of a failure without an exception, such as a lost worker."""


def new_result(alias: str, task: Task, job_id: str, args: Any, kwargs: Any, **known: Any) -> TaskResult:
    """Return the result of a job that is ready, unless `known` says otherwise."""
    fields: dict[str, Any] = {"status": TaskResultStatus.READY, "errors": [], "worker_ids": [], **known}
    for name in ("enqueued_at", "started_at", "last_attempted_at", "finished_at"):
        fields[name] = _local(fields.get(name))
    return TaskResult(task=task, id=job_id, args=args, kwargs=kwargs, backend=alias, **fields)


def running_result(alias: str, task: Task, job: JobContext, args: Any, kwargs: Any) -> TaskResult:
    """Return the result of a run without a query. It counts earlier attempts, and lacks their workers and errors."""
    now = timezone.now()
    return new_result(
        alias, _of_job(alias, task, job.queue, job.priority, job.created_at, job.scheduled_for), job.id, args, kwargs,
        status=TaskResultStatus.RUNNING, enqueued_at=job.created_at, started_at=now, last_attempted_at=now,
        worker_ids=_padded([job.worker], job.attempt),
    )  # fmt: skip


def ended(result: TaskResult, outcome: JobOutcome | None, value: object) -> TaskResult:
    """Change the result of a run to what follows from its outcome. `value` was returned or raised."""
    if isinstance(outcome, Retry | Bury) and (failure := outcome.failure) is not None:
        if isinstance(value, BaseException):
            path = f"{type(value).__module__}.{type(value).__qualname__}"
            result.errors.append(_task_error(path, "".join(format_exception(value))))
        else:
            result.errors.append(_error(outcome.reason, failure.error_type, failure.text, failure.traceback))
    if isinstance(outcome, Succeed):
        _change(result, status=TaskResultStatus.SUCCESSFUL, finished_at=timezone.now())
        _change(result, _return_value=None if isinstance(value, Ack) else value)
    elif isinstance(outcome, Bury):
        _change(result, status=TaskResultStatus.FAILED, finished_at=timezone.now())
    else:
        _change(result, status=TaskResultStatus.READY)
    return result


def stored_result(alias: str, task: Task, history: History, arguments: dict[str, Any], value: object) -> TaskResult:
    job = history.job
    runs = [each for each in history.attempts if each.counted]
    starts = [each.started_at for each in runs]
    workers = [each.worker or "" for each in runs]
    if job.state in (JobState.RUNNING, JobState.SUCCEEDED):  # the store lists only runs that have failed
        starts.append(job.started_at)
        workers.append(job.worker or "")
    failures = [_error(each.reason, each.error_type, each.text, each.traceback) for each in runs]
    if job.state is JobState.DEAD and (not runs or runs[-1].retry_at is not None):
        # The job has died outside of a run.
        failures.append(_error(job.reason, job.error_type, job.last_error, job.traceback))
    result = new_result(
        alias, _of_job(alias, task, job.queue, job.priority, job.created_at, job.scheduled_for), job.id,
        arguments.get("args", []), arguments.get("kwargs", {}),
        status=_STATUSES.get(job.state, TaskResultStatus.READY), enqueued_at=job.created_at,
        started_at=next(iter(starts), None), last_attempted_at=next(reversed(starts), None),
        finished_at=job.finished_at, errors=failures, worker_ids=_padded(workers, job.attempt),
    )  # fmt: skip
    _change(result, _return_value=value)
    return result


def _of_job(alias: str, task: Task, queue: str, priority: int, created: datetime, due: datetime | None) -> Task:
    run_after = _local(due) if due is not None and due > created else None
    return as_stored(task, backend=alias, queue_name=queue, priority=priority, run_after=run_after)


def _padded(workers: Sequence[str], attempts: int) -> list[str]:
    """Django counts the attempts by their workers. An empty text stands for one that is not known."""
    return [""] * (attempts - len(workers)) + list(workers)


def _error(reason: str | None, kind: str | None, text: str | None, traceback: str | None) -> TaskError:
    summary = ": ".join(filter(None, (kind or reason, text)))
    path = _class_path(kind, traceback or "") if kind else _NOT_RAISED
    return _task_error(path, f"{dedent(traceback) if traceback else summary}\n")


class _NestedTaskError(TaskError):
    """Django imports only a class at the top of a module, and so not `Order.DoesNotExist`."""

    @property
    def exception_class(self) -> type[BaseException]:
        found = resolve_name(self.exception_class_path)
        if not (isinstance(found, type) and issubclass(found, BaseException)):
            raise ValueError(f"{self.exception_class_path!r} names no exception")  # noqa: TRY004 - as in Django
        return found


def _task_error(path: str, traceback: str) -> TaskError:
    kind = TaskError if path.rpartition(".")[0] in sys.modules else _NestedTaskError
    return kind(exception_class_path=path, traceback=traceback)


def _class_path(kind: str, traceback: str) -> str:
    """The store has only the name of the class. Its module is in the traceback, unless it is one of these two."""
    if modules := re.findall(rf"^[ |]*([\w.]+)\.{re.escape(kind)}(?::|$)", traceback, re.MULTILINE):
        return f"{modules[-1]}.{kind}"
    return next((f"{each.__name__}.{kind}" for each in (builtins, errors) if hasattr(each, kind)), _NOT_RAISED)


def _local(time: datetime | None) -> datetime | None:
    """Return a time as Django's settings have them: without a zone if `USE_TZ` is off."""
    if time is None or getattr(settings, "USE_TZ", True) or not timezone.is_aware(time):
        return time
    return timezone.make_naive(time, timezone.get_default_timezone())


def _change(result: TaskResult, **fields: object) -> None:
    for name, value in fields.items():
        object.__setattr__(result, name, value)
