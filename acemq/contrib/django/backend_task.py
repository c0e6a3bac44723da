"""The class of the backend's tasks."""

from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from acemq.contrib.django.entries import aliases
from acemq.contrib.django.project import project_of
from acemq.contrib.django.task_copies import call_options_of, copy_of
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
    return copy_of(task, BackendTask, call_options={**call_options_of(task), **options})
