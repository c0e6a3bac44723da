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
from itertools import takewhile
from types import FrameType, FunctionType
from typing import Any, TypeVar, cast

from acemq.errors import ConfigurationError

C = TypeVar("C", bound=type)
F = TypeVar("F", bound=Callable[..., object])

_CACHE = dis.opmap["CACHE"]
_POP_TOP = dis.opmap["POP_TOP"]
_LOADS = ("LOAD_ATTR", "LOAD_METHOD")
_ENDS = ("POP_TOP", "STORE_", "RETURN_", "RAISE_")
"""Beginnings of the names of instructions with which a statement ends."""


def builder(*, results: Collection[str] = (), refuses: Collection[str] = ()) -> Callable[[C], C]:
    """Decorate a class, so that each public method that returns a changed copy warns if the copy is dropped.

    The methods are found by their return annotation: the class itself, or one of the names in `results`. A
    statement that calls one of `refuses` raises `ConfigurationError` instead, as the work would do damage without it.
    """

    def decorate(kind: C) -> C:
        for name, method in list(vars(kind).items()):
            if isinstance(method, FunctionType) and not name.startswith("_"):
                returned = re.match(r"\w*", str(method.__annotations__.get("return")))
                if returned and returned[0] in (kind.__name__, *results):
                    setattr(kind, name, _checked(method, refuses))
        return kind

    return decorate


def needs_call(advice: str) -> Callable[[F], F]:
    """Decorate a method whose result only describes work, so that it warns if a statement drops that result."""

    def decorate(method: F) -> F:
        @functools.wraps(method)
        def call(*arguments: Any, **options: Any) -> object:
            described = method(*arguments, **options)
            if _dropping_statement(method.__name__) is not None:
                warnings.warn(f"{method.__name__}() {advice}", RuntimeWarning, stacklevel=2)
            return described

        return cast("F", call)

    return decorate


def _checked(method: FunctionType, refuses: Collection[str]) -> Callable[..., object]:
    name = method.__name__

    @functools.wraps(method)
    def call(*arguments: Any, **options: Any) -> object:
        copy = method(*arguments, **options)
        if (done := _dropping_statement(name)) is not None:
            text = (
                f"{method.__qualname__}() returns a changed copy, which this statement drops, so it has no effect; "
                f"keep the result: x = x.{name}(…)"
            )
            chain = takewhile(lambda each: not each.opname.startswith(_ENDS), done)
            if name in refuses or any(each.opname in _LOADS and each.argval in refuses for each in chain):
                raise ConfigurationError(text)
            warnings.warn(text, RuntimeWarning, stacklevel=2)
        return copy

    return call


def _dropping_statement(name: str) -> list[dis.Instruction] | None:
    """If the caller of a wrapper drops the result of this method, return its instructions so far, the last first."""
    wrapper = sys._getframe(1)  # pyright: ignore[reportPrivateUsage]
    if (caller := wrapper.f_back) is None or not _drops_result(caller):
        return None
    done = [each for each in dis.get_instructions(caller.f_code) if each.offset <= caller.f_lasti][::-1]
    return done if _called_name(done) == name else None


def _drops_result(caller: FrameType) -> bool:
    code = caller.f_code.co_code
    at = caller.f_lasti + 2
    while at < len(code) and code[at] == _CACHE:
        at += 2
    return at < len(code) and code[at] == _POP_TOP


def _called_name(backwards: list[dis.Instruction]) -> str | None:
    """Return the method whose result is dropped. In `parts.extend(map(base.queue, names))`, that is `extend`."""
    for each in backwards:
        # A call begins in the source where the expression of its method begins.
        if each.opname in _LOADS and _start(each) == _start(backwards[0]):
            return str(each.argval)
    return None


def _start(instruction: dis.Instruction) -> tuple[int | None, int | None] | None:
    return instruction.positions and (instruction.positions.lineno, instruction.positions.col_offset)
