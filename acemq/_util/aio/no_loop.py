"""Lets a thread without an event loop share the code of a coroutine."""

from collections.abc import Coroutine
from contextlib import closing
from typing import Any, cast


def run_at_once[R](work: Coroutine[Any, Any, R]) -> R:
    """Return the result of a coroutine that never suspends. It may block the current thread instead."""
    with closing(work):
        try:
            work.send(None)
        except StopIteration as end:
            return cast("R", end.value)
    raise AssertionError(f"{work!r} has suspended without an event loop")
