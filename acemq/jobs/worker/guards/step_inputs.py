"""Finds the objects that the call of a step was given, and the sessions and connections within objects."""

import sys
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, cast

from acemq._guards.object_parts import attributes_of, is_constant, parts_of
from acemq._guards.resources import (
    is_connection,
    is_mysql_connection,
)
from acemq._util.inspection import class_names_of
from acemq.jobs.tasks.context import JobContext
from acemq.jobs.worker.guards.snapshots import MAX_PARTS, keeps_no_work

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
