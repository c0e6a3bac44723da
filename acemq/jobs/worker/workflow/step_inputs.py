"""Finds the objects that the call of a step was given."""

from __future__ import annotations

import inspect
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from typing import cast

from acemq.jobs.context import JobContext

_SEARCH_DEPTH = 3
"""This leads from the call of a step through its function and a repository to the session."""


def inputs_of(value: object, depth: int = _SEARCH_DEPTH) -> Iterator[object]:
    yield value
    if depth and not isinstance(value, JobContext):  # The context leads to every dependency.
        with suppress(Exception):  # An object may be a proxy without a target.
            for part in _parts_of(value):
                yield from inputs_of(part, depth - 1)


def _parts_of(value: object) -> list[object]:
    """Return the arguments, enclosed variables, items or attributes."""
    if isinstance(value, partial):
        call = cast("partial[object]", value)
        return [call.func, *call.args, *call.keywords.values()]
    if inspect.ismethod(value):
        return [value.__self__]
    if isinstance(value, dict):
        return list(cast("dict[object, object]", value).values())
    if isinstance(value, list | tuple):
        return list(cast("Iterable[object]", value))
    if inspect.isfunction(value):
        return list(inspect.getclosurevars(value).nonlocals.values())
    slots = (name for kind in type(value).__mro__ for name in vars(kind).get("__slots__", ()))
    return [*getattr(value, "__dict__", {}).values(), *(getattr(value, name, None) for name in slots)]
