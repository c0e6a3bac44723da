"""Django's task API: the names of `django.tasks` that acemq uses, or an error for a Django without it."""

from importlib.util import find_spec
from typing import TYPE_CHECKING

from acemq.errors import ConfigurationError

if TYPE_CHECKING or find_spec("django.tasks"):
    from django.tasks.backends.base import BaseTaskBackend
    from django.tasks.base import Task, TaskContext, TaskError, TaskResult, TaskResultStatus
    from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
    from django.tasks.signals import task_enqueued, task_finished, task_started
    from django.utils.json import normalize_json
else:
    raise ConfigurationError("this Django has no task API; upgrade to Django 6.1")

__all__ = [
    "BaseTaskBackend",
    "InvalidTask",
    "Task",
    "TaskContext",
    "TaskError",
    "TaskResult",
    "TaskResultDoesNotExist",
    "TaskResultStatus",
    "normalize_json",
    "task_enqueued",
    "task_finished",
    "task_started",
]
