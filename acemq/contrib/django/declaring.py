"""Additions to `django.tasks`: options of a task, options of one call, and schedules."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any, TypedDict, Unpack, cast

from django.conf import settings

from acemq._util.checks import check_option_names, check_switch
from acemq.contrib.django.entries import aliases
from acemq.contrib.django.project import project_of
from acemq.core.clock import Duration
from acemq.core.retry import RetryPolicy
from acemq.errors import ConfigurationError
from acemq.jobs import Breaker, Dedupe, Failure, Misfire, Overlap, Rate, Scope

if TYPE_CHECKING:
    from acemq.contrib.django.tasks_api import Task, TaskResult


class DjangoTaskOptions(TypedDict, total=False):
    """Options of `task_options`. Except for `atomic` and `on_death`, they are those of `Jobs.task`."""

    name: str
    """The name that its jobs store. Default: the module and the name of the function."""
    aliases: Sequence[str]
    retry: RetryPolicy
    max_age: Duration | None
    timeout: Duration
    retry_after_crash: bool
    classify: Callable[[Exception], Failure | None]
    breaker: Breaker
    rate: Rate
    group_rate: Rate
    keep_result: Duration | None
    """How long the return value is kept. `None` drops it without a check. Default: as long as its job."""
    on_death: Callable[[TaskResult], object] | None
    """A plain function that a worker calls with the result of each dead job. It is retried, and may make queries."""
    process: bool
    soft_timeout: Duration
    version: int
    atomic: bool
    """Run the function in `transaction.atomic()`, and commit the end of its job with its work. Default: `False`."""
    redact: Sequence[str]
    """The arguments that commands and records hide: `"args"`, `"kwargs"` or both."""


class CallOptions(TypedDict, total=False):
    """Options of `with_options`. They are those of `ConfiguredTask.options`."""

    delay: Duration
    expires_in: Duration
    expires_at: datetime
    timeout: Duration
    headers: Mapping[str, str | None]
    dedupe: Dedupe
    lock: str
    group: str
    group_rate: Rate
    cost: int
    after: Iterable[object]
    """The jobs to wait for, as the results of `enqueue` or as ids."""
    after_end: bool
    tags: Sequence[str]
    created_by: str


class DjangoScheduleOptions(TypedDict, total=False):
    """Options of `schedule`. They are those of `Jobs.schedule`."""

    zone: str
    """Default: the setting `TIME_ZONE`."""
    misfire: Misfire
    window: Duration
    tolerance: Duration
    overlap: Overlap
    scope: Scope
    node_timeout: Duration
    version: int
    enabled: bool


def task_options[F: Callable[..., Any]](**options: Unpack[DjangoTaskOptions]) -> Callable[[F], F]:
    """Decorate a function below Django's `@task`: `@task_options(retry=RetryPolicy.fixed(3, MINUTE))`.

    `atomic=True` does not work with `async` or `process=True`. A thread cannot be killed, so a task that has ignored
    its time limit may still run beside its `on_death` function. Other backends ignore the options.
    """
    check_option_names("task_options", options, DjangoTaskOptions.__optional_keys__)
    check_switch("atomic", options.get("atomic"))

    def decorate(function: F) -> F:
        if not callable(function):
            raise ConfigurationError("@task_options decorates a function; write it below @task")
        vars(function)["acemq_options"] = {**getattr(function, "acemq_options", {}), **options}
        return function

    return decorate


def with_options[T](task: T, **options: Unpack[CallOptions]) -> T:
    """Return a task of `django.tasks` with options for its calls: `with_options(ship, lock="o-1").enqueue("o-1")`.

    The given task stays as it is. Other backends ignore the options.
    """
    from acemq.contrib.django.backend_task import with_call_options  # That module needs Django's task API.

    check_option_names("with_options", options, CallOptions.__annotations__)
    return cast("T", with_call_options(checked_task(task, "task.options(…)"), options))


def schedule(
    name: str,
    cron: str,
    task: object,
    *,
    args: Sequence[object] = (),
    kwargs: Mapping[str, object] | None = None,
    **options: Unpack[DjangoScheduleOptions],
) -> None:
    """Declare a schedule for a task of `django.tasks`, in a module that workers import, such as `tasks.py`.

    Together, the workers enqueue at most one job for each occurrence. Raise `version` with each change.
    Other backends ignore the schedule.
    """
    check_option_names("schedule", options, DjangoScheduleOptions.__annotations__)
    checked = checked_task(task, "get_jobs().schedule(…)")
    if checked.backend in aliases():
        project = project_of(checked.backend)
        configured, arguments = project.declared.call_of(checked, args, kwargs or {})
        options.setdefault("zone", default_zone())
        project.jobs.schedule(name, cron, configured.call(*arguments), **options)


def default_zone() -> str:
    return getattr(settings, "TIME_ZONE", None) or "UTC"


def checked_task(task: object, for_own_tasks: str) -> Task:
    from acemq.contrib.django.tasks_api import Task

    if not isinstance(task, Task):
        raise ConfigurationError(
            f"task must be a task of django.tasks, not {type(task).__name__}; decorate its function with @task, "
            f"or for a task of acemq use {for_own_tasks}"
        )
    return task
