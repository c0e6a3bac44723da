"""Refuses a call on a builder whose result is thrown away: `ledger.partitions(8)` as a statement changes nothing.
The same holds for a coroutine that would send or store something: `mail.enqueue(7)` without `await`.

The check reads the caller's next instruction. A finalizer could not tell such a statement from a copy that a program
keeps and then does not need, and it would report the mistake only after the work has begun.
"""

import dis
import functools
import inspect
import re
import sys
from annotationlib import Format, get_annotations
from collections.abc import Callable, Collection
from itertools import takewhile
from types import CoroutineType, FrameType, FunctionType
from typing import Any, cast

from acemq.errors import ConfigurationError, NotAwaitedError

_CACHE = dis.opmap["CACHE"]
_POP_TOP = dis.opmap["POP_TOP"]
_PRINT = dis.opmap["CALL_INTRINSIC_1"]
"""The instruction with which the interactive prompt prints a result."""
_ENDS = ("POP_TOP", "STORE_", "RETURN_", "RAISE_")
"""Beginnings of the names of instructions with which a statement ends."""


def builder[C: type](*, results: Collection[str] = (), limits: Collection[str] = ()) -> Callable[[C], C]:
    """Decorate a class, so that each public method that returns a changed copy raises if the copy is dropped.

    The methods are found by their return annotation: the class itself, or one of the names in `results`. The
    interactive prompt may print a copy, unless the statement calls one of `limits`, whose loss would do damage.
    """

    def decorate(kind: C) -> C:
        for name, method in list(vars(kind).items()):
            if isinstance(method, FunctionType) and not name.startswith("_"):
                returned = re.match(r"\w*", get_annotations(method, format=Format.STRING).get("return", ""))
                if returned and returned[0] in (kind.__name__, *results):
                    problem = (
                        f"{method.__qualname__}() returns a changed copy, which this statement drops, so it has no "
                        f"effect; keep the result: x = x.{name}(…)"
                    )
                    setattr(kind, name, _checked(method, problem, limits))
        return kind

    return decorate


def needs_call[F: Callable[..., object]](advice: str) -> Callable[[F], F]:
    """Decorate a method whose result only describes work, so that it raises if a statement drops that result."""
    return lambda method: _checked(method, f"{method.__name__}() {advice}", ())


def needs_await[F: Callable[..., object]](in_plain_code: str) -> Callable[[F], F]:
    """Decorate an `async def` method, so that it raises if a statement drops its coroutine."""

    def decorate(method: F) -> F:
        problem = (
            f"{method.__name__}() was not awaited, so this statement has done nothing; "
            f"write `await` before it, or in a function without `async`, call {in_plain_code}"
        )
        return inspect.markcoroutinefunction(_checked(method, problem, (), NotAwaitedError))

    return decorate


def _checked[F: Callable[..., object]](
    method: F, problem: str, limits: Collection[str], refusal: type[ConfigurationError] = ConfigurationError
) -> F:
    name = method.__name__

    @functools.wraps(method)
    def call(*arguments: Any, **options: Any) -> object:
        result = method(*arguments, **options)
        caller = sys._getframe().f_back  # pyright: ignore[reportPrivateUsage]
        if caller is not None and _drops_result(caller, name, limits):
            if isinstance(result, CoroutineType):
                result.close()  # Python would warn of it, too.
            raise refusal(problem)
        return result

    return cast("F", call)


def _drops_result(caller: FrameType, name: str, limits: Collection[str]) -> bool:
    """Whether the caller's statement ends with a call of this method, and keeps no result."""
    code = caller.f_code.co_code
    at = caller.f_lasti + 2
    while (following := code[at]) == _CACHE:  # A call is never the last instruction.
        at += 2
    if following != _POP_TOP and following != _PRINT:
        return False
    done = [each for each in dis.get_instructions(caller.f_code) if each.offset <= caller.f_lasti][::-1]
    if _called_name(done) != name:
        return False
    if following == _POP_TOP:
        return True
    statement = takewhile(lambda each: not each.opname.startswith(_ENDS), done)
    return any(each.opname == "LOAD_ATTR" and each.argval in limits for each in statement)


def _called_name(backwards: list[dis.Instruction]) -> str | None:
    """Return the method whose result is dropped. In `parts.extend(map(base.queue, names))`, that is `extend`."""
    for each in backwards:
        # A call begins in the source where the expression of its method begins.
        if each.opname == "LOAD_ATTR" and _start(each) == _start(backwards[0]):
            return str(each.argval)
    return None


def _start(instruction: dis.Instruction) -> tuple[int | None, int | None] | None:
    return instruction.positions and (instruction.positions.lineno, instruction.positions.col_offset)
