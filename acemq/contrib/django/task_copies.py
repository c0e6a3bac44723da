"""Copies of Django's tasks, which cannot be changed."""

from collections.abc import Mapping
from dataclasses import fields
from typing import Any

from acemq.contrib.django.tasks_api import Task


def call_options_of(task: Task) -> Mapping[str, Any]:
    """Return the options of a copy from `with_options`. The task of another backend has none."""
    return getattr(task, "call_options", {})


def as_stored(task: Task, **stored: object) -> Task:
    """Return the task with the values of a stored job, even if today's settings would refuse them."""
    is_same = all(getattr(task, name) == value for name, value in stored.items())
    return task if is_same else copy_of(task, type(task), **stored)


def copy_of(task: Task, kind: type[Task], **changes: object) -> Task:
    copy = object.__new__(kind)
    for name, value in ({each.name: getattr(task, each.name) for each in fields(task)} | changes).items():
        object.__setattr__(copy, name, value)
    return copy
