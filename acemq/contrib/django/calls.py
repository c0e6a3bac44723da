"""The calls of a view. Each uses Django's connection, so within `transaction.atomic()` it commits with the data."""

from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from typing import Any, TypedDict, Unpack, cast, overload
from uuid import UUID

from asgiref.sync import sync_to_async

from acemq._util.checks import check_option_names
from acemq.contrib.django.declaring import checked_task, default_zone
from acemq.contrib.django.entries import DEFAULT_BACKEND
from acemq.contrib.django.project import Project, project_of, project_of_task, project_with
from acemq.core.clock import Duration
from acemq.errors import ConfigurationError, JobRefusedError, UnknownScheduleError
from acemq.jobs import (
    Call,
    CancelResult,
    ConfiguredTask,
    JobHandle,
    JobRecord,
    JobRestart,
    Jobs,
    Misfire,
    Overlap,
    ScheduleRecord,
)
from acemq.jobs.jobs import tasks_of
from acemq.jobs.limits import check_id
from acemq.jobs.tasks.enqueueing import checked_calls

_PROGRAM = "code"
"""The actor in the audit, unless the caller names a person."""


class SavedScheduleOptions(TypedDict, total=False):
    """Options of `save_schedule`. They are those of `Jobs.schedule`."""

    zone: str
    """Default: the setting `TIME_ZONE`."""
    misfire: Misfire
    window: Duration
    tolerance: Duration
    overlap: Overlap


@overload
def enqueue[**P, T](task: ConfiguredTask[P, Awaitable[T]], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[T]: ...
@overload
def enqueue[**P, T](task: ConfiguredTask[P, T], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle[T]: ...
def enqueue[**P](task: ConfiguredTask[P, object], /, *args: P.args, **kwargs: P.kwargs) -> JobHandle:
    """Store a call of a task of `get_jobs()`, on Django's connection.

    Within `transaction.atomic()`, the job exists once that commits. Otherwise it is committed on return.
    For another `Jobs` on the same database, call `task.enqueue_in_sync(connection.connection, …)` within `atomic()`.
    """
    if not isinstance(task, ConfiguredTask):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(
            f"enqueue() takes a task of get_jobs(), not a {type(task).__name__}. "
            "For a task of django.tasks, call task.enqueue(…), which also joins the transaction"
        )
    return project_of_task(task).enqueue(task, *args, **kwargs)


def enqueue_many[T = Any](calls: Iterable[Call[T]], *, backend: str = DEFAULT_BACKEND) -> list[JobHandle[T]]:
    """Store calls of tasks of `get_jobs()`, all or none, as `Jobs.enqueue_many` does, on Django's connection.

    Within `transaction.atomic()`, the jobs exist once that commits. Otherwise they are committed on return.
    """
    project = project_of(backend)
    given = checked_calls(calls)
    if foreign := {call.task for call in given} - tasks_of(project.jobs).keys():
        raise ConfigurationError(
            f"task {min(foreign)!r} belongs to other Jobs; declare it with @get_jobs().task(…), or name its backend="
        )
    return project.enqueue_many(given)


def cancel(
    job: object, *, by: str = _PROGRAM, note: str = "", children: bool = False, backend: str = DEFAULT_BACKEND
) -> CancelResult:
    """Cancel a job, as `Jobs.cancel` does. `job` is what `enqueue` has returned, or its id.

    Within `transaction.atomic()`, the cancel counts once that commits. No worker starts a waiting job meanwhile.
    """
    project, job_id = _find(job, backend)
    if not _is_id(job_id):
        return CancelResult.UNKNOWN
    return project.run(lambda jobs: jobs.cancel(job_id, by=by, note=note, children=children))


def get_job(job: object, *, backend: str = DEFAULT_BACKEND) -> JobRecord | None:
    """Return a job as the store has it, with its `progress`. `job` is what `enqueue` has returned, or its id."""
    project, job_id = _find(job, backend)
    return project.run(lambda jobs: jobs.get(job_id)) if _is_id(job_id) else None


def signal_job(
    job_id: str, name: str, value: object = None, *, id: str | None = None, backend: str = DEFAULT_BACKEND
) -> bool:
    """Send a value to a wait of a job, as `Jobs.signal` does, on Django's connection.

    Within `transaction.atomic()`, the signal counts once that commits. A refusal leaves the transaction usable.
    """
    project, job_id = _find(job_id, backend)
    return project.signal(job_id, name, value, id)


async def asignal_job(
    job_id: str, name: str, value: object = None, *, id: str | None = None, backend: str = DEFAULT_BACKEND
) -> bool:
    """`signal_job` for an async view."""
    return await sync_to_async(signal_job)(job_id, name, value, id=id, backend=backend)


def save_schedule(
    name: str,
    cron: str,
    task: object,
    *,
    args: Sequence[object] = (),
    kwargs: Mapping[str, object] | None = None,
    by: str = _PROGRAM,
    **options: Unpack[SavedScheduleOptions],
) -> ScheduleRecord:
    """Store a schedule at run time, or replace and enable the one with this name, as `Jobs.schedules.save` does.

    `task` is one of `django.tasks` or of `get_jobs()`. Raises `ScheduleError` for a wrong expression or zone.
    """
    check_option_names("save_schedule", options, SavedScheduleOptions.__annotations__)
    if isinstance(task, ConfiguredTask):
        own = cast("ConfiguredTask[..., object]", task)
        project = project_of_task(own)
        call = own.call(*args, **kwargs or {})
    else:
        project = project_of((checked := checked_task(task, "@get_jobs().task(…)")).backend)
        configured, arguments = project.declared.call_of(checked, args, kwargs or {})
        call = configured.call(*arguments)
    options.setdefault("zone", default_zone())
    return project.change(lambda jobs: jobs.schedules.save(name, cron, call, by=by, **options))


def restart(task: object, /, *args: object, **kwargs: object) -> JobRestart:
    """Make the `JobRestart` of a task of `django.tasks`, whose own `call` would run it: `return restart(task, …)`."""
    checked = checked_task(task, "JobRestart(task.call(…))")
    configured, arguments = project_of(checked.backend).declared.call_of(checked, args, kwargs)
    return JobRestart(configured.call(*arguments))


def remove_schedule(name: str, *, by: str = _PROGRAM, backend: str = DEFAULT_BACKEND) -> bool:
    """Delete a schedule. Its jobs stay. Returns `False` if there is none of this name."""

    async def remove(jobs: Jobs) -> bool:
        try:
            await jobs.schedules.remove(name, revision=(await jobs.schedules.get(name)).revision, by=by)
        except UnknownScheduleError:
            return False
        return True

    return project_of(backend).change(remove)


def call_jobs[T](work: Callable[[Jobs], Awaitable[T]], *, backend: str = DEFAULT_BACKEND) -> T:
    """Make any other call on Django's connection: `call_jobs(lambda jobs: jobs.queues.pause("mail", by="amy"))`.

    `work` must use the `Jobs` that it is given. It runs without an event loop, so it cannot sleep or wait for a job.
    """
    return project_of(backend).run(work)


def _is_id(job_id: object) -> bool:
    """A text that no job can have, such as a blank field of a model, names an unknown job. Other types are refused."""
    try:
        return bool(check_id(job_id))
    except JobRefusedError:
        if isinstance(job_id, str):
            return False
        raise


def _find(job: object, backend: str) -> tuple[Project, str]:
    """A handle or a result names its backend. A `UUIDField` holds an id as a `UUID`."""
    job_id = str(job) if isinstance(job, UUID) else getattr(job, "id", job)
    project = project_with(getattr(job, "_runtime", None)) or project_of(getattr(job, "backend", backend))
    return project, cast("str", job_id)
