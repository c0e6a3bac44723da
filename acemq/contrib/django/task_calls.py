"""The functions that a worker calls for the tasks of `django.tasks`: they add its context and its signals."""

import json
import logging
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, cast

from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections, transaction
from django.utils.module_loading import import_string
from msgspec import UNSET

from acemq.contrib.django.store import JobAtomic
from acemq.contrib.django.task_results import ended, running_result
from acemq.contrib.django.tasks_api import Task, TaskContext, TaskResult, normalize_json, task_finished, task_started
from acemq.core.ack import Ack, Verdict
from acemq.core.clock import SystemClock
from acemq.errors import FatalError
from acemq.jobs import JobContext
from acemq.jobs import Task as JobTask
from acemq.jobs.tasks.context import CURRENT_JOB, run_of
from acemq.jobs.tasks.snooze import JobRestart, is_snooze, warn_of_snoozed_writes
from acemq.jobs.values import FencedId
from acemq.jobs.worker.children.context import ChildRun
from acemq.jobs.worker.children.soft_timeouts import call_interruptibly
from acemq.jobs.worker.guards.atomic_blocks import AtomicWatch
from acemq.jobs.worker.handling.job_run import JobRun
from acemq.jobs.worker.once.task import run_as_task
from acemq.jobs.worker.settling.failures import decide, is_unreadable
lazy from acemq.jobs.worker.once.claim import JobFunction

log = logging.getLogger("acemq")

_NO_RESULT = Ack.accept()
"""Stands for `None`, which needs no row: a job without a result ends in one statement."""


def as_json(value: object) -> Any:
    """Return a value as it is after a round trip through JSON. Raises `TypeError` and `ValueError` as Django does."""
    return json.loads(json.dumps(normalize_json(value)))


class _Call:
    job_task: JobTask[..., Any]
    find_in_child: Callable[[str, str, str], Callable[..., Any]]
    """Finds this call in a child process, by the alias of its backend, its module and its name."""
    once: JobFunction | None = None
    has_chosen_retry = False

    def __init__(self, alias: str, task: Task, atomic_in: str | None) -> None:
        """`atomic_in`: the database in whose transaction the function runs and its job ends."""
        self._alias = alias
        self._task = task
        self._atomic_in = atomic_in
        self.sender = import_string(getattr(settings, "TASKS")[alias]["BACKEND"])  # noqa: B009
        # Logs and faults show these names.
        self.__module__ = task.func.__module__
        self.__qualname__ = task.func.__qualname__

    def __reduce__(self) -> tuple[Callable[..., object], tuple[str, ...]]:
        return self.find_in_child, (self._alias, self._task.func.__module__, self.job_task.name)

    def _arguments(self, result: TaskResult, args: list[Any]) -> list[Any]:
        return [TaskContext(task_result=result), *args] if self._task.takes_context else args

    def _checked(self, value: object) -> object:
        if (job := CURRENT_JOB.get()) is not None and isinstance(run := run_of(job), JobRun):
            run.check_return(value)
        if isinstance(value, Ack):
            if value.verdict is Verdict.RETRY and self.job_task.defaults.retry.max_attempts == 1:
                text = "%s has returned Ack.retry, but has only one attempt; give it @task_options(retry=…)"
                log.warning(text, self._task.module_path)
            return value
        if value is None or self.job_task.result_codec is None:
            return _NO_RESULT
        try:
            value = as_json(value)
        except (TypeError, ValueError) as error:  # a retry would repeat the work, and fail in the same way
            raise FatalError(
                f"the result of {self._task.module_path} cannot be stored: {error}; "
                "return a value that JSON can hold, or drop it with @task_options(keep_result=None)"
            ) from error
        self.job_task.kept(value)  # raises before the signal reports a success
        return value

    def _started(self, result: TaskResult) -> None:
        task_started.send_robust(self.sender, task_result=result)

    def _finished(self, job: JobContext, result: TaskResult, value: object) -> None:
        """`value`: what the function has returned or raised. An error of a receiver is logged, and changes nothing."""
        if getattr(run_of(job), "is_over", False):  # the worker has given up this thread, and reported the job's end
            return
        if isinstance(run := run_of(job), JobRun):
            task = run.task
            value = run.fault or value
            outcome = None if run.is_suspended else run.decide(value)
        else:
            task = self.job_task.hiding(run.call.job) if isinstance(run, ChildRun) else self.job_task
            outcome = decide(FencedId(job.id, job.fence), value, task, job.attempt, job.cancelled, SystemClock())
        if is_unreadable(outcome):  # The job may be left for another build. If it dies, `TaskDeaths` reports that.
            outcome = None
        if not isinstance(value, BaseException) or (shown := task.report.shown(value)) is value:
            task_finished.send_robust(self.sender, task_result=ended(result, outcome, value))
            return
        result = ended(result, outcome, shown)
        try:  # Django logs the exception that is being handled.
            raise shown from shown.__cause__ or shown.__context__
        except type(shown):
            task_finished.send_robust(self.sender, task_result=result)


class TaskCall(_Call):
    def __call__(self, job: JobContext, args: list[Any], kwargs: dict[str, Any]) -> Any:
        self._started(result := running_result(self._alias, self._task, job, args, kwargs))
        call = partial(self._call, result, args, kwargs)
        committed: list[object] = []
        try:
            if self.once is not None:
                value = run_as_task(self.once, partial(self._bind, result), has_chosen_retry=self.has_chosen_retry)
            elif self._atomic_in is not None:
                value = self._call_atomic(job, call, committed)
            else:
                value = call()
        except BaseException as error:
            # This call is in the `except` block, because receivers read `sys.exc_info()`.
            self._finished(job, result, committed[0] if committed else error)
            raise
        self._finished(job, result, value)
        return value

    def _bind(self, result: TaskResult, arguments: Mapping[str, Any]) -> Callable[..., object]:
        return partial(self._call, result, arguments["args"], arguments["kwargs"])

    def _call(self, result: TaskResult, args: list[Any], kwargs: dict[str, Any], /, **dependencies: object) -> object:
        value = call_interruptibly(self._task.func, *self._arguments(result, args), **kwargs, **dependencies)
        return self._checked(value)

    def _call_atomic(self, job: JobContext, call: Callable[[], object], committed: list[object]) -> object:
        """`committed` gets the value at the commit. After that, a failing `on_commit` function changes nothing."""
        block = JobAtomic()
        keeps = self.job_task.result_codec is not None
        try:
            with transaction.atomic(self._atomic_in):
                transaction.on_commit(lambda: committed.append(value), self._atomic_in)
                with AtomicWatch(connections[self._atomic_in or DEFAULT_DB_ALIAS]) as watch:
                    value = call()
                if isinstance(value, JobRestart):
                    raise FatalError(
                        "a restart would roll back the steps of this task, and never repeat them; "
                        "leave out atomic=True, and write in steps with once()"
                    )
                if is_snooze(value) and watch.has_written:
                    warn_of_snoozed_writes(job.task)
                # The last statement: it raises if an error that the function has caught has ended the transaction.
                if not isinstance(value, Ack) or value.verdict is Verdict.ACCEPT:
                    kept = None if isinstance(value, Ack) else value
                    job.finish_in_sync(cast("Any", block), result=kept if keeps else UNSET)
                else:
                    transaction.set_rollback(True, self._atomic_in)
            return value
        finally:
            block.is_active = False


class AsyncTaskCall(_Call):
    """Receivers of the signals run in a thread, where they may make queries."""

    async def __call__(self, job: JobContext, args: list[Any], kwargs: dict[str, Any]) -> Any:
        await sync_to_async(self._started)(result := running_result(self._alias, self._task, job, args, kwargs))
        try:
            value = self._checked(await self._task.func(*self._arguments(result, args), **kwargs))
        except GeneratorExit:  # the event loop has ended
            raise
        except BaseException as error:
            await sync_to_async(self._finished)(job, result, error)
            raise
        await sync_to_async(self._finished)(job, result, value)
        return value
