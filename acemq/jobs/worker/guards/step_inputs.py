"""Finds the objects that the call of a step was given, and the sessions and connections within objects."""

import logging
import sys
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from operator import is_
from typing import Any, cast

from acemq._guards.object_parts import attributes_of, is_constant, is_transparent, parts_of
from acemq._guards.resources import (
    is_closed_client,
    is_connection,
    is_empty_session,
    is_mysql_connection,
    is_stateless_client,
)
from acemq._util.inspection import class_names_of
from acemq.jobs.tasks.context import JobContext

_INPUT_DEPTH = 3
"""This leads from the call of a step through its function and a repository to the session."""
_ATTRIBUTE_DEPTH = 4
"""This leads from a service through its unit of work and a repository to the session."""
_MAX_ITEMS = 10
"""A longer collection among the arguments of a step is data, and has no connection."""
_SCOPED_SESSIONS = {"sqlalchemy.async_scoped_session", "sqlalchemy.scoped_session"}


def given_to(call: Callable[[], object]) -> list[object]:
    """Return the objects that the call leads to."""
    inputs: list[Any] = _with_hashable_class(_inputs_of(call, _INPUT_DEPTH))
    inputs += [each.connection for each in inputs if _is_psycopg2_cursor(each)]
    return [*inputs, *connections_in(inputs)]


def passed_to(call: Callable[[], object]) -> list[object]:
    """Return the arguments of the call, and the object whose method it calls, unless they are constants."""
    if not isinstance(call, partial):
        return []
    passed: list[Any] = _with_hashable_class(
        [*call.args, *call.keywords.values(), getattr(call.func, "__self__", None)]
    )
    return [each.connection if _is_psycopg2_cursor(each) else each for each in passed if not is_constant(each)]


def _with_hashable_class(values: Iterable[object]) -> list[object]:
    """Classes are looked up in caches. One whose metaclass refuses a hash is no session or connection."""
    return [each for each in values if isinstance(cast("object", type(each)), Hashable)]


def _is_psycopg2_cursor(value: object) -> bool:
    """It is written in C, and shows no parts."""
    return issubclass(type(value), getattr(sys.modules.get("psycopg2.extensions"), "cursor", ()))


def _inputs_of(value: object, depth: int) -> Iterator[object]:
    yield value
    if depth and not issubclass(type(value), JobContext):  # The context leads to every dependency.
        with suppress(RuntimeError, TypeError):  # Another thread changes the object, or its class has no hash.
            for part in parts_of(value, _MAX_ITEMS):
                yield from _inputs_of(part, depth - 1)


def connections_in(level: Sequence[object]) -> list[object]:
    """Return the sessions and connections among the values and their attributes."""
    found: dict[int, object] = {}
    for depth in range(_ATTRIBUTE_DEPTH):
        if depth:
            owners = [each for each in level if not (id(each) in found or keeps_no_work(each))]
            level = [each for owner in owners for each in attributes_of(owner)][:MAX_PARTS]
        distinct = {id(each): each for each in level}.values()
        level = [_without_scope(each) for each in _with_hashable_class(distinct) if not is_constant(each)]
        found |= {id(each): each for each in level if is_connection(each) or is_mysql_connection(each)}
    return list(found.values())


def _without_scope(value: Any) -> object:
    """Return the caller's session in place of a scoped session, and `None` while the caller has none."""
    if _SCOPED_SESSIONS.isdisjoint(class_names_of(value)):
        return value
    with suppress(RuntimeError):  # There is no scope, as outside of Flask's context.
        return value() if value.registry.has() else None
    return None


# Tells whether a failed attempt of a step may have left work in the dependencies of its handler.
#
# The next attempt would commit that work a second time, so it needs a new run with new dependencies. But a new run must
# wait for the steps that still run. So the step stays in its run if the dependencies are proven to be as they were:
# each session is empty before and after the attempt, and no other object has changed. An object that acemq cannot
# inspect counts as changed.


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
