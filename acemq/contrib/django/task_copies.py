"""The class of the backend's tasks, and copies of tasks, which cannot be changed."""

from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, fields
from typing import Any

from acemq.contrib.django.entries import aliases
from acemq.contrib.django.project import project_of
from acemq.contrib.django.tasks_api import Task
from acemq.core.clock import SystemClock
from acemq.jobs.tasks.context import CURRENT_JOB
from acemq.jobs.tasks.direct_calls import DirectCall


@dataclass(frozen=True, kw_only=True)
class BackendTask(Task):
    """A task of acemq's backend. In a direct call, `current_job()` returns a job that reports to no store."""

    call_options: Mapping[str, Any] = field(compare=False, repr=False, default_factory=dict[str, Any])

    def call(self, /, *args: Any, **kwargs: Any) -> Any:
        with self._as_job(args, kwargs):
            return super().call(*args, **kwargs)

    async def acall(self, /, *args: Any, **kwargs: Any) -> Any:
        with self._as_job(args, kwargs):
            return await super().acall(*args, **kwargs)

    @contextmanager
    def _as_job(self, args: Sequence[object], kwargs: Mapping[str, object]) -> Generator[None]:
        """A task that another one calls belongs to the job of that one."""
        job = CURRENT_JOB.get()
        if job is None and self.backend in aliases():
            task = project_of(self.backend).declared.add(self).job_task
            job = DirectCall(task, {"args": args, "kwargs": kwargs}).context(SystemClock())
        token = CURRENT_JOB.set(job)
        try:
            yield
        finally:
            CURRENT_JOB.reset(token)


def with_call_options(task: Task, options: Mapping[str, Any]) -> Task:
    return _copy(task, BackendTask, call_options={**call_options_of(task), **options})


def call_options_of(task: Task) -> Mapping[str, Any]:
    return task.call_options if isinstance(task, BackendTask) else {}


def as_stored(task: Task, **stored: object) -> Task:
    """Return the task with the values of a stored job, even if today's settings would refuse them."""
    is_same = all(getattr(task, name) == value for name, value in stored.items())
    return task if is_same else _copy(task, type(task), **stored)


def _copy(task: Task, kind: type[Task], **changes: object) -> Task:
    copy = object.__new__(kind)
    for name, value in ({each.name: getattr(task, each.name) for each in fields(task)} | changes).items():
        object.__setattr__(copy, name, value)
    return copy
