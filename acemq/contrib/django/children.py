"""Prepares the child processes of a worker, so that a task with `process=True` finds Django as in a thread."""

import sys
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import Any

import django
from django.conf import settings
from django.db.backends.signals import connection_created

from acemq.errors import SoftTimeoutError
from acemq.jobs.worker.children.pool import prepare_children
lazy from acemq.contrib.django.project import project_of


def set_up_in_children(backend: str | None = None) -> None:
    """Let each child set up Django, and import the tasks of this backend, with the receivers of their signals."""
    if not getattr(settings, "SETTINGS_MODULE", None):  # after `settings.configure()`, the program must do it
        return
    prepare_children(_set_up)
    if backend is not None:
        if (urls := getattr(settings, "ROOT_URLCONF", "")) in sys.modules:  # the system checks import the views
            prepare_children(import_module, urls)
        prepare_children(_import_tasks, backend)


def _set_up() -> None:
    connection_created.connect(_watch_queries)
    django.setup()


def _import_tasks(backend: str) -> None:
    project = project_of(backend)
    project.store.watch_connections()
    project.import_tasks()


def _watch_queries(connection: Any, **_: object) -> None:
    if _closing_if_interrupted not in connection.execute_wrappers:
        connection.execute_wrappers.insert(0, _closing_if_interrupted)  # an open `execute_wrapper()` removes the last


def _closing_if_interrupted(execute: Callable[..., object], *query: Any) -> object:
    """A connection that still waits for an answer refuses the queries with which the task cleans up."""
    try:
        return execute(*query)
    except SoftTimeoutError:
        database = query[-1]["connection"]
        with suppress(Exception):  # only psycopg has this call
            database.connection.cancel()  # the statement would go on, and keep its locks
        database.close()
        raise
