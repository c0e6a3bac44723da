"""Changes a function of Django in place, for tests. A patch of its name would miss the references that exist."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from types import FunctionType
from typing import Any


def redirect(function: Any, to: Callable[..., object]) -> Callable[[], None]:
    """Make each call of `function` a call of `to`, with the original as first argument. Returns what undoes that."""
    code, defaults = function.__code__, function.__kwdefaults__
    original = FunctionType(code, function.__globals__, argdefs=function.__defaults__)
    original.__kwdefaults__ = defaults
    function.__kwdefaults__, function.__code__ = {"to": partial(to, original)}, _forward.__code__

    def undo() -> None:
        function.__code__, function.__kwdefaults__ = code, defaults

    return undo


def _forward(*args: object, to: Callable[..., object]) -> object:
    return to(*args)
