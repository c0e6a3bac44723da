"""Notices a call on a builder whose result is thrown away: `ledger.partitions(8)` as a statement changes nothing.

The check reads the caller's next instruction. A finalizer could not tell such a statement from a copy that a program
keeps and then does not need, and it would report the mistake only after the work has begun.
"""

from __future__ import annotations

import dis
import functools
import re
import sys
import warnings
from collections.abc import Callable, Collection
from types import FrameType, FunctionType
from typing import Any, TypeVar

from acemq.errors import ConfigurationError

C = TypeVar("C", bound=type)

_CACHE, _POP_TOP = dis.opmap["CACHE"], dis.opmap["POP_TOP"]


def builder(*, results: Collection[str] = (), refuses: Collection[str] = ()) -> Callable[[C], C]:
    """Decorate a class, so that each public method that returns a changed copy warns if the copy is dropped.

    The methods are found by their return annotation: the class itself, or one of the names in `results`. Those in
    `refuses` raise `ConfigurationError` instead, as the work would do damage without their change.
    """

    def decorate(kind: C) -> C:
        for name, method in list(vars(kind).items()):
            if isinstance(method, FunctionType) and not name.startswith("_"):
                returned = re.match(r"\w*", str(method.__annotations__.get("return")))
                if returned and returned[0] in (kind.__name__, *results):
                    setattr(kind, name, _checked(method, is_refused=name in refuses))
        return kind

    return decorate


def _checked(method: FunctionType, *, is_refused: bool) -> Callable[..., object]:
    name = method.__name__

    @functools.wraps(method)
    def call(*arguments: Any, **options: Any) -> object:
        copy = method(*arguments, **options)
        caller = sys._getframe().f_back  # pyright: ignore[reportPrivateUsage]
        if caller is not None and _drops_result(caller) and _called_name(caller) == name:
            text = (
                f"{method.__qualname__}() returns a changed copy, which this statement drops, so it has no effect; "
                f"keep the result: x = x.{name}(…)"
            )
            if is_refused:
                raise ConfigurationError(text)
            warnings.warn(text, RuntimeWarning, stacklevel=2)
        return copy

    return call


def _drops_result(caller: FrameType) -> bool:
    code, at = caller.f_code.co_code, caller.f_lasti + 2
    while at < len(code) and code[at] == _CACHE:
        at += 2
    return at < len(code) and code[at] == _POP_TOP


def _called_name(caller: FrameType) -> str | None:
    """Return the method that the frame calls now. In `parts.extend(map(base.queue, names))`, that is `extend`."""
    done = [each for each in dis.get_instructions(caller.f_code) if each.offset <= caller.f_lasti]
    for each in reversed(done):
        # A call begins in the source where the expression of its method begins.
        if each.opname in ("LOAD_ATTR", "LOAD_METHOD") and _start(each) == _start(done[-1]):
            return str(each.argval)
    return None


def _start(instruction: dis.Instruction) -> tuple[int | None, int | None] | None:
    return instruction.positions and (instruction.positions.lineno, instruction.positions.col_offset)
