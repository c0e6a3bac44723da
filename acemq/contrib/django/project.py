"""The `Jobs` of a Django project: one for each entry in the setting `TASKS`."""

import threading
from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from importlib import import_module
from typing import Any, cast

from django.db import DEFAULT_DB_ALIAS
from django.utils.module_loading import autodiscover_modules, import_string

from acemq._util.checks import check_kind
from acemq.contrib.django.children import import_in_children
from acemq.contrib.django.entries import DEFAULT_BACKEND, aliases, entries, options_of
from acemq.contrib.django.history import History, read_history
from acemq.contrib.django.store import DjangoJobStore
from acemq.errors import ConfigurationError
from acemq.jobs import BlockingJobs, Call, ConfiguredTask, JobHandle, Jobs
from acemq.jobs.jobs import JobsOptions, enqueuer_of, runtime_of, workers_of
from acemq.jobs.limits import check_list
from acemq.jobs.tasks.enqueueing import IDS_OF_STEP
from acemq.jobs.tasks.signals import KeySignal
lazy from acemq.contrib.django.declared_tasks import DeclaredTasks
lazy from acemq.contrib.django.eager import run_at_commit
lazy from acemq.contrib.django.request_store import RequestStore, without_loop
lazy from acemq.contrib.django.task_deaths import TaskDeaths
lazy from acemq.jobs.stores import JobStore

_OF_TABLES = ("prefix", "schema", "listen")
_OF_JOBS = (*(name for name in JobsOptions.__annotations__ if name != "codec"), "on_diagnostic")
_OF_TASKS = ("retry", "retry_after_crash", "process", "keep_result", "on_death")
"""Defaults for the tasks of `django.tasks`."""
_OF_EAGER = ("eager", "eager_propagates")
_OPTIONS = frozenset(("database", "url", "store", "imports", *_OF_EAGER, *_OF_TABLES, *_OF_JOBS, *_OF_TASKS))
_FUNCTIONS = ("context", "on_child_start", "on_death", "on_diagnostic")
"""Options that a dotted path may name, as the settings cannot import the project."""


class Project:
    """The store and the tasks of one backend. Django makes a backend object for each thread; they all share this."""

    def __init__(self, alias: str, options: Mapping[str, Any]) -> None:
        if unknown := options.keys() - _OPTIONS:
            known = ", ".join(sorted(_OPTIONS))
            raise ConfigurationError(f"TASKS[{alias!r}] has the unknown option {min(unknown)!r}; known are: {known}")
        if "store" in options and "url" in options:
            raise ConfigurationError(f"TASKS[{alias!r}] has both 'store' and 'url' in its OPTIONS; leave one out")
        self.alias = alias
        self.options = options
        self._imports = check_list("imports", options.get("imports", ()))
        database = options.get("database", DEFAULT_DB_ALIAS)
        self.store = DjangoJobStore(database, options.get("url"), options.get("store"), self._given(_OF_TABLES))
        self.jobs = Jobs(cast("JobStore", self.store), **self._given(_OF_JOBS))
        self._declared: DeclaredTasks | None = None
        self._deaths: TaskDeaths | None = None
        self._blocking = BlockingJobs(self.jobs)
        enqueuer_of(self.jobs).enqueue_of_framework = self.enqueue
        enqueuer_of(self.jobs).signal_of_framework = self.signal_by_key

    def _given(self, names: tuple[str, ...]) -> dict[str, Any]:
        given = {name: self.options[name] for name in names if name in self.options}
        paths = {name: path for name in _FUNCTIONS if isinstance(path := given.get(name), str)}
        return given | {name: partial(_call_by_path, path) for name, path in paths.items()}

    def is_on(self, option: str) -> bool:
        """Read a switch of eager runs from the present settings, so that a test can override it for all tasks."""
        value: bool = options_of(self.alias).get(option, False)
        check_kind(option, value, bool)
        return value

    def import_tasks(self) -> None:
        """Import the module `tasks` of each installed app, and the modules of the option `imports`."""
        import_in_children(_import_tasks_in_child, self.alias)
        autodiscover_modules("tasks")
        for name in self._imports:
            import_module(name)
        if self.alias in aliases():
            self.declared.add_imported(self._imports)
            with _lock:
                self._deaths = self._deaths or TaskDeaths(self.jobs, self.declared, self.history)
                self._deaths.watch()

    def queues(self) -> list[str]:
        """Return the queues of the setting, and those of the tasks."""
        tasks = runtime_of(self.jobs).tasks.values()
        listed = entries().get(self.alias, {}).get("QUEUES", ())
        return sorted({*listed, *(task.defaults.queue for task in tasks)}) or ["default"]

    def unknown_tasks(self, queues: Sequence[str]) -> list[str]:
        """Return the tasks of waiting jobs that this program lacks. It looks only into a database of Django."""
        waiting = self.store.database.waiting_tasks(queues) if self._uses_django else set[str]()
        return sorted(waiting - runtime_of(self.jobs).tasks.keys())

    @property
    def declared(self) -> DeclaredTasks:
        """The tasks of `django.tasks`. Only they need Django's task API, so they are loaded at their first use."""
        if self._declared is None:
            make = partial(DeclaredTasks, import_tasks=self.import_tasks, find_in_child=_find_call_in_child)
            with _lock:
                self._declared = self._declared or make(self.alias, self.jobs, self.store, self._given(_OF_TASKS))
        return self._declared

    @property
    def _uses_django(self) -> bool:
        """Whether the jobs are on Django's connection. A `JobsHarness` gives them a store of its own."""
        return self.jobs.store is cast("JobStore", self.store) and self.store.is_in_database

    @property
    def _enqueues_on_django(self) -> bool:
        """A step enqueues its jobs once, unless they belong to a transaction that it would repeat."""
        return self._uses_django and (IDS_OF_STEP.get() is None or self.store.database.is_in_transaction)

    def enqueue_many(self, calls: Sequence[Call]) -> list[JobHandle]:
        if self._enqueues_on_django:
            handles = self.jobs.enqueue_many_in_sync(cast("Any", self.store.database), calls)
        else:
            handles = self._blocking.enqueue_many(calls)
        self.wrote()
        return handles

    def enqueue(self, task: ConfiguredTask[..., Any], /, *args: object, **kwargs: object) -> JobHandle:
        job = self.insert(task, *args, **kwargs)
        self.wrote()
        return job

    def insert(self, task: ConfiguredTask[..., Any], /, *args: object, **kwargs: object) -> JobHandle:
        """Store a job. The caller then calls `wrote`."""
        if self._enqueues_on_django:
            return task.enqueue_in_sync(cast("Any", self.store.database), *args, **kwargs)
        return self._blocking.enqueue(task, *args, **kwargs)

    def signal(self, job_id: str, name: str, value: object, id: str | None = None) -> bool:
        if self._uses_django:
            is_first = self.jobs.signal_in_sync(cast("Any", self.store.database), job_id, name, value, id=id)
        else:
            is_first = self._blocking.signal(job_id, name, value, id=id)
        self.wrote()
        return is_first

    def signal_by_key(self, signal: KeySignal) -> bool:
        is_first = self.change(lambda jobs: signal.send(runtime_of(jobs)))
        self.wrote()
        return is_first

    def run[T](self, work: Callable[[Jobs], Awaitable[T]]) -> T:
        """Make any calls of `Jobs` from a plain view. `work` must use the `Jobs` that it is given."""
        if not self._uses_django:
            return self._blocking.run(work)
        database = self.store.database
        runtime = runtime_of(self.jobs)
        store = RequestStore(database, self.store.capabilities, runtime.deaths.report)
        jobs = self.jobs._on_store(cast("JobStore", store), database.clock or runtime.clock)  # pyright: ignore[reportPrivateUsage]

        result = without_loop(work, jobs)
        if store.has_written:
            self.wrote()
        if workers_of(jobs).schedules.changes:
            self.store.after_commit_of(database, workers_of(self.jobs).schedules.changed)
        return result

    def change[T](self, work: Callable[[Jobs], Awaitable[T]]) -> T:
        """`run` for work that reads before it writes. SQLite waits for its lock only if nothing was read before."""
        if self._uses_django and self.store.database.vendor == "sqlite":
            self.store.database.write(lambda _: None)
        return self.run(work)

    def wrote(self) -> None:
        """Note a change after which a job may be due."""
        if self.is_on("eager"):
            run_at_commit(self)

    def history(self, job_id: str) -> History | None:
        if self._uses_django:
            return self.store.database.history(job_id)

        async def read(jobs: Jobs) -> History | None:
            return await read_history(await runtime_of(jobs).opened(), job_id)

        return self._blocking.run(read)


_projects: list[Project] = []
"""All projects. Those of settings that a test has overridden stay, as their tasks are declared only once, on import."""
_lock = threading.RLock()


def project_for(alias: str, options: Mapping[str, Any]) -> Project:
    options = {name: value for name, value in options.items() if name not in _OF_EAGER}
    with _lock:
        for project in _projects:
            if project.alias == alias and project.options == options:
                return project
        _projects.append(project := Project(alias, options))
        return project


def project_of(backend: str) -> Project:
    """Return the project of an alias in `TASKS`. The default one needs no entry, and may be that of another backend."""
    if backend in aliases():
        return project_for(backend, options_of(backend))
    if backend != DEFAULT_BACKEND:
        raise ConfigurationError(
            f"TASKS has no entry {backend!r} with the BACKEND 'acemq.contrib.django.TaskBackend'; "
            f"add it, or name one of: {', '.join(aliases()) or DEFAULT_BACKEND}"
        )
    return project_for(backend, {})


def projects() -> list[Project]:
    """Return the project of each entry. Without one, that is the default project."""
    return [project_of(alias) for alias in aliases() or [DEFAULT_BACKEND]]


def main_project() -> Project:
    """Return the default project, or else that of the first entry with acemq's backend."""
    return project_of(DEFAULT_BACKEND) if DEFAULT_BACKEND in aliases() else projects()[0]


def _import_tasks_in_child(backend: str) -> None:
    project = project_of(backend)
    project.store.watch_connections()
    project.import_tasks()


def _find_call_in_child(alias: str, module: str, name: str) -> Callable[..., Any]:
    declared = project_of(alias).declared
    import_module(module)
    declared.add_imported([module])
    return declared.by_name[name].job_task.function


def _call_by_path(path: str, *args: object) -> object:
    return import_string(path)(*args)


def get_jobs(backend: str = DEFAULT_BACKEND) -> Jobs:
    """Return the `Jobs` of an entry in `TASKS`: for acemq's own tasks, middlewares and the calls of operators.

    Without that setting, the jobs are in the default database. The call connects nowhere.
    """
    return project_of(backend).jobs


def project_with(runtime: object) -> Project | None:
    return next((each for each in _projects if runtime_of(each.jobs) is runtime), None)


def project_of_task(task: ConfiguredTask[..., Any]) -> Project:
    if project := project_with(task._enqueuer.runtime):  # pyright: ignore[reportPrivateUsage]
        return project
    raise ConfigurationError(
        f"task {task.name!r} belongs to other Jobs; declare it with @get_jobs().task(…), "
        "or call its enqueue_in_sync(connection.connection, …)"
    )
