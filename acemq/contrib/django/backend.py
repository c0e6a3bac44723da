"""`TaskBackend`: acemq as the backend of `django.tasks`."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import cached_property

from django.apps import apps
from django.core import checks
from django.utils import timezone

from acemq.contrib.django.backend_task import BackendTask
from acemq.contrib.django.entries import AcemqBackend
from acemq.contrib.django.project import Project, project_for
from acemq.contrib.django.task_results import new_result
from acemq.contrib.django.tasks_api import BaseTaskBackend, Task, TaskResult, TaskResultDoesNotExist, task_enqueued
from acemq.errors import AcemqError, JobRefusedError
from acemq.jobs.limits import check_id


class TaskBackend(BaseTaskBackend, AcemqBackend):
    """Stores the tasks of `django.tasks` as jobs. `manage.py acemq_worker` runs them.

        TASKS = {"default": {"BACKEND": "acemq.contrib.django.TaskBackend"}}

    Within `transaction.atomic()`, a job exists once that commits. Otherwise it is committed when `enqueue` returns.
    The tables have no migration files, so `migrate --check` does not report missing ones.

    In a worker, Django's own log lines follow `LOGGING`, as in a web process. By default only `DEBUG` prints them, even
    the errors of signal receivers. `acemq_worker -v 0` drops the two lines for each run. `current_job()` also works in
    `task.call()`, but not under Django's immediate backend; use `eager` instead of that.

    Each attempt sends `task_started` and `task_finished`, before its outcome is stored. The status is `READY` if a
    retry follows or the task waits. If an attempt is killed and then retried, it sends no `task_finished`. If a job
    dies outside of a run, a worker sends `task_finished` with the status `FAILED`. To see the errors of earlier
    attempts in `context.task_result`, call its `refresh()`.

    With the option `eager`, jobs run one at a time in the thread that commits them:

    - Within `atomic()`, `enqueue` returns before the task has run. Call `refresh()` on its result after the block.
    - A task that a task enqueues runs after that one has ended, so a task cannot wait for its result.
    - Delays, retries and `rate` do not wait, and `timezone.now()` does not move. After 100 delays in a row, a job
      waits for a commit after its due time. A job that sleeps or waits for a signal stays suspended.
    - A thread that runs jobs also takes those of other threads, whose calls return without waiting.
    - While a `TaskHarness` is open, jobs run only when it asks.
    - With a `store` outside of Django's databases, a rollback undoes an enqueue only in tests.
    """

    supports_defer = supports_async_task = supports_get_result = supports_priority = True
    task_class = BackendTask

    @cached_property
    def _project(self) -> Project:
        return project_for(self.alias, self.options)

    def validate_task(self, task: Task) -> None:
        super().validate_task(task)
        self._project.declared.add(task)  # Django calls this for each task that a module defines

    def enqueue(self, task: Task, args: Sequence[object], kwargs: Mapping[str, object]) -> TaskResult:
        self.validate_task(task)
        configured, arguments = self._project.declared.call_of(task, args, kwargs)
        job = self._project.insert(configured, *arguments)
        created_at = job._created_at  # pyright: ignore[reportPrivateUsage]
        result = new_result(self.alias, task, job.id, *arguments, enqueued_at=created_at or timezone.now())
        if job.was_new:
            task_enqueued.send(type(self), task_result=result)
        if self._project.is_on("eager"):
            # The run comes after the signal of the enqueue, which would otherwise follow the signals of the run.
            self._project.wrote()
            result.refresh()
        return result

    def get_result(self, result_id: str) -> TaskResult:
        """Return the present state of a job. A value is kept for `keep_result`, by default as long as its job."""
        history = None
        with suppress(JobRefusedError):  # no job has such an id
            history = self._project.history(check_id(str(result_id)))
        if history is None:
            raise TaskResultDoesNotExist(f"there is no job {result_id!r}; ended jobs are deleted after a time")
        return self._project.declared.result_of(history)

    def check(self, **kwargs: object) -> list[checks.Error]:
        """Report wrong settings in Django's system check. It connects nowhere."""
        found: list[checks.Error] = []
        if not apps.is_installed("acemq.contrib.django"):
            text = "acemq has no commands and no tables; add 'acemq.contrib.django' to INSTALLED_APPS"
            found.append(checks.Error(text, id="acemq.E001"))
        try:
            _ = self._project.store.name
        except AcemqError as error:
            found.append(checks.Error(str(error), id="acemq.E002"))
        return found
