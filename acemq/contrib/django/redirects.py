"""Changes a function of Django in place, for tests. A patch of its name would miss the references that exist."""

import threading
from collections.abc import Callable
from functools import partial
from types import FunctionType
from typing import Any

_lock = threading.Lock()
_originals: dict[object, FunctionType] = {}
"""An unchanged copy of each function that is redirected now."""
_targets: dict[object, list[Callable[..., object]]] = {}
"""The targets of each of these functions. The last one gets the calls."""


def redirect(function: Any, to: Callable[..., object]) -> Callable[[], None]:
    """Make each call of `function` a call of `to`, with the original as first argument.

    Returns a function that undoes this; call it once. Redirects may overlap and end in any order. The latest one holds.
    """
    with _lock:
        if function not in _originals:
            _originals[function] = _copy(function)
            _targets[function] = []
        target = partial(to, _originals[function])
        _targets[function].append(target)
        # Another thread may call the function between these lines, and `_forward` needs its target.
        function.__kwdefaults__ = {"to": target}
        function.__code__ = _forward.__code__
    return partial(_undo, function, target)


def _undo(function: Any, target: Callable[..., object]) -> None:
    with _lock:
        targets = _targets[function]
        targets.remove(target)
        if targets:
            function.__kwdefaults__ = {"to": targets[-1]}
            return
        del _targets[function]
        original = _originals.pop(function)
        function.__code__ = original.__code__
        function.__kwdefaults__ = original.__kwdefaults__


def _copy(function: FunctionType) -> FunctionType:
    copy = FunctionType(function.__code__, function.__globals__, argdefs=function.__defaults__)
    copy.__kwdefaults__ = function.__kwdefaults__
    return copy


def _forward(*args: object, to: Callable[..., object]) -> object:
    return to(*args)
