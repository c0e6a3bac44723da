"""Lets objects give up the connections and threads that a forked child has inherited."""

import os
from collections.abc import Callable
from contextlib import suppress
from typing import Any
from weakref import WeakKeyDictionary

_resets: WeakKeyDictionary[Any, Callable[[Any], None]] = WeakKeyDictionary()
_kept: list[object] = []


def after_fork[T](owner: T, reset: Callable[[T], None]) -> None:
    """Call `reset(owner)` in each forked child, as long as the owner exists."""
    _resets[owner] = reset


def never_finalize(inherited: object) -> None:
    """Keep an object beyond the end of the program. A driver's finalizer would end the parent's session."""
    _kept.append(inherited)
    with suppress(ImportError, AttributeError):  # not every build of Python has them
        import ctypes

        ctypes.pythonapi.Py_IncRef(ctypes.py_object(inherited))


def _reset_all() -> None:
    for owner, reset in list(_resets.items()):
        reset(owner)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_reset_all)
