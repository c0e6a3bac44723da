"""Copies of Django's tasks, which cannot be changed."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any

from acemq.contrib.django.tasks_api import Task


@dataclass(frozen=True, kw_only=True)
class _TaskWithOptions(Task):
    call_options: Mapping[str, Any] = field(compare=False)


def with_call_options(task: Task, options: Mapping[str, Any]) -> Task:
    return _copy(task, _TaskWithOptions, call_options={**call_options_of(task), **options})


def call_options_of(task: Task) -> Mapping[str, Any]:
    return task.call_options if isinstance(task, _TaskWithOptions) else {}


def as_stored(task: Task, **stored: object) -> Task:
    """Return the task with the values of a stored job, even if today's settings would refuse them."""
    is_same = all(getattr(task, name) == value for name, value in stored.items())
    return task if is_same else _copy(task, type(task), **stored)


def _copy(task: Task, kind: type[Task], **changes: object) -> Task:
    copy = object.__new__(kind)
    for name, value in ({each.name: getattr(task, each.name) for each in fields(task)} | changes).items():
        object.__setattr__(copy, name, value)
    return copy
