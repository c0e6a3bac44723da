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


def set_up_in_children() -> None:
    """Let each child set up Django."""
    if _has_settings_module():
        prepare_children(_set_up)


def import_in_children(import_tasks: Callable[[str], None], backend: str) -> None:
    """Let each child set up Django, and import the tasks of this backend, with the receivers of their signals."""
    if not _has_settings_module():
        return
    prepare_children(_set_up)
    if (urls := getattr(settings, "ROOT_URLCONF", "")) in sys.modules:  # the system checks import the views
        prepare_children(import_module, urls)
    prepare_children(import_tasks, backend)


def _has_settings_module() -> bool:
    """Whether a child can find the settings. After `settings.configure()`, the program must prepare its children."""
    return bool(getattr(settings, "SETTINGS_MODULE", None))


def _set_up() -> None:
    connection_created.connect(_watch_queries)
    django.setup()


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
