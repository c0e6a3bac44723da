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

from importlib import import_module
from typing import TYPE_CHECKING

from acemq.contrib.django.messages import add_to_outbox, connection, publish_on_commit
from acemq.contrib.django.old_connections import closing_old_connections
lazy from acemq.contrib.django.calls import (
    asignal_job,
    call_jobs,
    cancel,
    enqueue,
    enqueue_many,
    get_job,
    remove_schedule,
    restart,
    save_schedule,
    signal_job,
)
lazy from acemq.contrib.django.declaring import schedule, task_options, with_options
lazy from acemq.contrib.django.project import get_jobs

if TYPE_CHECKING:
    from acemq.contrib.django.backend import TaskBackend as TaskBackend
    from acemq.contrib.django.deck import deck_urls as deck_urls

__all__ = [
    "add_to_outbox",
    "asignal_job",
    "call_jobs",
    "cancel",
    "closing_old_connections",
    "connection",
    "enqueue",
    "enqueue_many",
    "get_job",
    "get_jobs",
    "publish_on_commit",
    "remove_schedule",
    "restart",
    "save_schedule",
    "schedule",
    "signal_job",
    "task_options",
    "with_options",
]

_MAY_BE_REFUSED = {
    "TaskBackend": "backend",  # needs Django 6.1
    "deck_urls": "deck",  # needs the extra `deck`
}
"""The module of each name whose import can raise. As lazy names, they would fail tools that read each name."""


# A type checker that sees `__getattr__` accepts every misspelt name.
if not TYPE_CHECKING:

    def __getattr__(name: str) -> object:
        if name not in _MAY_BE_REFUSED:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"{__name__}.{_MAY_BE_REFUSED[name]}"), name)
