"""Tells whether a failed attempt of a step may have left work in the dependencies of its handler.

The next attempt would commit that work a second time, so it needs a new run with new dependencies. But a new run must
wait for the steps that still run. So the step stays in its run if the dependencies are proven to be as they were:
each session is empty before and after the attempt, and no other object has changed. An object that acemq cannot
inspect counts as changed.
"""

import logging
from collections.abc import Sequence
from operator import is_

from acemq._guards.object_parts import is_constant, is_transparent, parts_of
from acemq._guards.resources import (
    is_closed_client,
    is_connection,
    is_empty_session,
    is_stateless_client,
)
from acemq.jobs.tasks.context import JobContext

MAX_PARTS = 2000
"""A dependency that consists of more objects is not compared."""


class DependencySnapshot:
    """The dependencies of a handler when an attempt begins. `yielded` has those from generators."""

    def __init__(self, dependencies: Sequence[object], yielded: Sequence[object]) -> None:
        self._dependencies = dependencies
        self._yielded = set(map(id, yielded))
        self._before = self._read()

    def is_unchanged(self) -> bool:
        if self._before is None or (after := self._read()) is None:
            return False
        return len(after) == len(self._before) and all(map(is_, after, self._before, strict=True))

    def _read(self) -> list[object] | None:
        found: list[object] = []
        for dependency in self._dependencies:
            if (parts := _all_parts_of(dependency)) is None or any(map(_may_hide_work, parts)):
                return None
            is_known = is_stateless_client(dependency) or any(map(is_connection, parts))
            if id(dependency) in self._yielded and not is_known:
                return None  # Its transaction may be elsewhere, such as in a context variable.
            found += parts
        return found


def _all_parts_of(value: object) -> list[object] | None:
    """Returns `None` if there are too many, if another thread changes them, or if a class has no hash."""
    parts = [value]
    seen: set[int] = set()
    for part in parts:
        try:
            if id(part) in seen or is_connection(part) or keeps_no_work(part):
                continue
            seen.add(id(part))
            parts += (*parts_of(part, MAX_PARTS), ...)  # With this mark, a move to the next list is a change.
        except RuntimeError, TypeError:
            return None
        if len(parts) > MAX_PARTS:
            return None
    return parts


def keeps_no_work(value: object) -> bool:
    return is_constant(value) or is_stateless_client(value) or issubclass(type(value), JobContext | logging.Logger)


def _may_hide_work(value: object) -> bool:
    if is_connection(value):
        return not is_empty_session(value)
    return is_closed_client(value) or not (keeps_no_work(value) or is_transparent(value))
