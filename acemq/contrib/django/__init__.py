"""acemq in a Django project: a backend for `django.tasks`, and jobs and messages of a transaction.

messages.py   publishes with a transaction       backend.py       `TaskBackend`, with task_calls.py and task_results.py
declaring.py  options and schedules of tasks     project.py       the `Jobs` of one entry in `TASKS`
store.py      its store, made at the first use   job_database.py  statements on Django's own connection
address.py    the URL of a database of Django    programs.py      the `Jobs` as the commands load them
calls.py      the calls of a view                task_deaths.py   `on_death`, and `task_finished` after a kill
admin/        jobs and schedules in the admin    eager.py         the option `eager`, with inline_worker.py
deck.py       the Deck as URL patterns           testing.py       `TaskHarness`, for the tests of a project
service.py    the `App` of the settings          app_database.py  its database, with message_stores.py
management/   the commands                       app_of_test.py   runs that `App` for a `TaskHarness`
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

from acemq.contrib.django.messages import add_to_outbox, connection, publish_on_commit
from acemq.contrib.django.old_connections import closing_old_connections

if TYPE_CHECKING:
    from acemq.contrib.django.backend import TaskBackend as TaskBackend
    from acemq.contrib.django.calls import (
        asignal_job,
        call_jobs,
        cancel,
        enqueue,
        get_job,
        remove_schedule,
        save_schedule,
        signal_job,
    )
    from acemq.contrib.django.deck import deck_urls as deck_urls
    from acemq.contrib.django.declaring import schedule, task_options, with_options
    from acemq.contrib.django.project import get_jobs

__all__ = [
    "add_to_outbox",
    "asignal_job",
    "call_jobs",
    "cancel",
    "closing_old_connections",
    "connection",
    "enqueue",
    "get_job",
    "get_jobs",
    "publish_on_commit",
    "remove_schedule",
    "save_schedule",
    "schedule",
    "signal_job",
    "task_options",
    "with_options",
]

_LAZY = {
    "TaskBackend": "backend",  # needs Django 6 or the package django-tasks
    "deck_urls": "deck",  # needs the extra `deck`
    **dict.fromkeys(("schedule", "task_options", "with_options"), "declaring"),  # an outbox needs no jobs
    **dict.fromkeys(("asignal_job", "call_jobs", "cancel", "enqueue", "get_job", "signal_job"), "calls"),
    **dict.fromkeys(("remove_schedule", "save_schedule"), "calls"),
    "get_jobs": "project",
}


# A type checker that sees `__getattr__` accepts every misspelt name.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        if name not in _LAZY:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"{__name__}.{_LAZY[name]}"), name)
