"""Gives each task of `django.tasks` a task of acemq. A job names one of these, so no row can cause an import."""

import inspect
import sys
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any

import msgspec
from django.apps import apps
from django.utils import timezone

from acemq._util.annotations import Annotations
from acemq._util.checks import check_kind
from acemq._util.inspection import check_parameters, check_plain_function, is_async, signature_of
from acemq.codec.changes import find_changes
from acemq.contrib.django.history import History
from acemq.contrib.django.store import DjangoJobStore
from acemq.contrib.django.task_calls import AsyncTaskCall, TaskCall, as_json
from acemq.contrib.django.task_copies import call_options_of
from acemq.contrib.django.task_results import stored_result
from acemq.contrib.django.tasks_api import InvalidTask, Task, TaskResult, TaskResultDoesNotExist, normalize_json
from acemq.core.retry import RetryPolicy
from acemq.errors import ConfigurationError, DecodeError, EncodeError, FatalError, JobRefusedError
from acemq.jobs import ConfiguredTask, JobHandle, Jobs
from acemq.jobs import Task as JobTask
from acemq.jobs.jobs import runtime_of
from acemq.jobs.limits import LONGEST_DELAY
from acemq.jobs.tasks.results import declares_restart
from acemq.jobs.tasks.task import warn_of_steps_in_process
from acemq.jobs.worker.once import once_of

_OWN_ATOMIC = "use transaction.atomic() in the function instead"


class UnstorableArgumentError(EncodeError, TypeError, ValueError):
    """JSON cannot hold an argument of a task. Django's own backends raise `TypeError` or `ValueError` for that."""


class Declared(msgspec.Struct, frozen=True):
    task: Task
    job_task: JobTask[..., Any]
    signature: inspect.Signature
    is_atomic: bool
    call: TaskCall | AsyncTaskCall
    on_death: Callable[[TaskResult], object] | None

    def check_arguments(self, args: Sequence[object], kwargs: Mapping[str, object]) -> None:
        try:
            self.signature.bind(*(None,) * self.task.takes_context, *args, **kwargs)
        except TypeError as error:
            raise TypeError(f"{self.task.module_path}() {error}") from None

    def check_keys(self, args: Sequence[object], kwargs: Mapping[str, object], stored: tuple[Any, Any]) -> None:
        """Refuse a key that JSON turns into text. Django itself refuses a `Decimal`, and decodes bytes."""
        given: Any = normalize_json([args, kwargs])
        if given == [*stored]:
            return
        context = (None,) * self.task.takes_context
        sent, arrived = (self.signature.bind(*context, *each[0], **each[1]).arguments for each in (given, stored))
        annotations = Annotations(self.task.func)
        for name, value in sent.items():
            annotation, _ = annotations.resolve(self.signature.parameters[name].annotation)
            for change in find_changes(name, value, arrived[name], self.task.module_path, annotation):
                if change.kind == "text":
                    raise UnstorableArgumentError(
                        f"an argument of {self.task.module_path} cannot be stored: {change.text}; "
                        "convert the keys with str(), or pass a list of pairs"
                    )


class DeclaredTasks:
    """The tasks that one backend can enqueue and run."""

    def __init__(
        self,
        alias: str,
        jobs: Jobs,
        store: DjangoJobStore,
        defaults: Mapping[str, Any],
        *,
        import_tasks: Callable[[], None],
        find_in_child: Callable[[str, str, str], Callable[..., Any]],
    ) -> None:
        self._alias = alias
        self._jobs = jobs
        self._store = store
        self._import_tasks = import_tasks
        self._find_in_child = find_in_child
        # For Django, a result lasts as long as its job.
        keep = min(jobs.retention.done or LONGEST_DELAY, LONGEST_DELAY)
        self._defaults: dict[str, Any] = {"keep_result": keep, **defaults}
        self._by_path: dict[str, Declared] = {}
        self.by_name: dict[str, Declared] = {}
        """The declared tasks, by the names that jobs store."""
        self._lock = threading.Lock()
        runtime_of(jobs).handle_makers[TaskResult] = self._handle_of

    def _handle_of(self, result: TaskResult) -> JobHandle:
        """A step records a child by its handle, and a wait needs one."""
        if result.backend != self._alias:
            raise FatalError(
                f"job {result.id} is in the backend {result.backend!r}, and its workflow in {self._alias!r}; "
                "enqueue the child in the same backend, or return only its id"
            )
        name = self.add(result.task).job_task.name
        return JobHandle(runtime_of(self._jobs), result.id, name, result.task.queue_name, was_new=True)

    def add(self, task: Task) -> Declared:
        """Declare a task, unless it is known. Raises Django's `InvalidTask`."""
        if (declared := self._by_path.get(task.module_path)) is None:
            with self._lock:
                declared = self._by_path.get(task.module_path) or self._declare(task)
        return declared

    def _declare(self, task: Task) -> Declared:
        once = once_of(task.func)
        own = dict(getattr(task.func, "acemq_options", {}))
        name = own.pop("name", task.module_path.lstrip("_"))
        is_atomic = own.pop("atomic", False)
        options = {**self._defaults, **own}
        on_death = options.pop("on_death", None)
        if is_atomic or once or is_async(task.func):
            options["process"] = own.get("process", False)  # the backend's default is for tasks that can have it
        try:
            if task.module_path.endswith("<lambda>"):
                raise ConfigurationError("a worker finds a function by its name, and a lambda has none; use def")
            check_kind("atomic", is_atomic, bool)
            if is_atomic and (is_async(task.func) or options["process"]):
                raise ConfigurationError(f"atomic=True needs a plain function without process=True; {_OWN_ATOMIC}")
            if once and options["process"]:
                raise ConfigurationError("it has once(), but a child cannot end its job; remove process=True")
            if on_death is not None:
                check_plain_function("on_death", on_death, "takes a TaskResult, and may enqueue a task")
                check_parameters("on_death", on_death, "result")
            kind = AsyncTaskCall if is_async(task.func) else TaskCall
            call = kind(self._alias, task, self._store.alias if is_atomic else None)
            call.once = once.for_task(task.func, runtime_of(self._jobs).own_store) if once else None
            call.has_chosen_retry = "retry" in options
            options.setdefault("retry", RetryPolicy.none())  # For Django, an exception ends a task.
            job_task = self._jobs.task(name, queue=task.queue_name, priority=int(task.priority), **options)(call)
        except (ConfigurationError, JobRefusedError) as error:
            raise InvalidTask(f"{task.module_path}: {error}") from error
        if job_task.defaults.process:
            warn_of_steps_in_process(name, task.func)
        call.job_task = job_task
        call.find_in_child = self._find_in_child
        job_task.declares_restart = declares_restart(task.func)
        if job_task.result_codec is not None:
            runtime_of(self._jobs).omits_none.update((name, *job_task.defaults.aliases))
        signature = signature_of(task.func, follow_wrapped=once is not None)
        if once:
            arguments = [each for each in signature.parameters.values() if each.name not in once.supplied]
            signature = signature.replace(parameters=arguments)
        declared = Declared(task, job_task, signature, is_atomic, call, on_death)
        job_task.check_arguments = declared.check_arguments
        self.by_name.update(dict.fromkeys((name, *job_task.defaults.aliases), declared))
        self._by_path[task.module_path] = declared
        return declared

    def add_imported(self, modules: Iterable[str]) -> None:
        """Declare the tasks of other backends too, as `using(backend=…)` may send them here."""
        for name in (*(f"{app.name}.tasks" for app in apps.get_app_configs()), *modules):
            for value in list(getattr(sys.modules.get(name), "__dict__", {}).values()):
                if issubclass(type(value), Task):  # `isinstance` would evaluate lazy objects
                    self.add(value)

    def result_of(self, history: History) -> TaskResult:
        """Return a stored job as Django's result. Raises `TaskResultDoesNotExist`."""
        job = history.job
        if job.task not in self.by_name:
            self._import_tasks()
        if (declared := self.by_name.get(job.task)) is None:
            raise TaskResultDoesNotExist(
                f"job {job.id} names {job.task!r}, which is no task of django.tasks here; "
                "define it in a module `tasks`, or list its module as 'imports' in OPTIONS of TASKS"
            )
        task = declared.job_task
        value = None
        arguments = dict[str, Any]()
        if task.result_codec is not None and (keep := task.defaults.keep_result) is not None:
            if history.result is not None:
                value = task.result_codec.decode(history.result.value, f"the result of job {job.id}")
            elif job.outcome and job.finished_at and history.now - job.finished_at >= keep:
                raise TaskResultDoesNotExist(f"the result of job {job.id} has expired; a longer keep_result= keeps it")
        with suppress(DecodeError):  # the job is dead for that, and its errors say so
            arguments = task.arguments.decode(job.payload, job.content_type)
        return stored_result(self._alias, declared.task, history, arguments, value)

    def call_of(
        self, task: Task, args: Sequence[object], kwargs: Mapping[str, object]
    ) -> tuple[ConfiguredTask[..., Any], tuple[Any, Any]]:
        """Return acemq's task with the options of this one, and its arguments. Raises `TypeError` for a wrong call."""
        declared = self.add(task)
        if declared.is_atomic and self._store.other is not None:
            raise InvalidTask(f"{task.module_path}: atomic=True needs the jobs in a database of Django; {_OWN_ATOMIC}")
        declared.check_arguments(args, kwargs)
        options = dict(call_options_of(task))
        defaults = declared.job_task.defaults
        if defaults.group_rate is not None and options.get("group") is None:
            rule = "has a group_rate, so its calls need a group: with_options(task, group=…)"
            raise JobRefusedError("task", declared.job_task.name, rule)
        if (task.queue_name, task.priority) != (defaults.queue, defaults.priority):
            options.update(queue=task.queue_name, priority=int(task.priority))
        if (run_at := task.run_after) is not None:
            options["run_at"] = run_at if timezone.is_aware(run_at) else timezone.make_aware(run_at)
        configured = declared.job_task.options(**options) if options else declared.job_task
        try:
            positional, named = as_json([list(args), kwargs])
        except (TypeError, ValueError) as error:
            raise UnstorableArgumentError(
                f"an argument of {task.module_path} cannot be stored: {error}; "
                "pass a value that JSON can hold, such as str(instance.pk) or time.isoformat()"
            ) from None
        declared.check_keys(args, kwargs, (positional, named))
        return configured, (positional, named)
