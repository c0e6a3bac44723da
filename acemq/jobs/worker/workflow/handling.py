"""What the code of a handler does with the error of a step."""

from __future__ import annotations

import ast
import linecache
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType

from acemq.core.reasons import flatten_errors


@dataclass
class ErrorHandling:
    """Follows one error through the later calls of steps and waits."""

    error: BaseException
    has_unaware_calls: bool = False
    _has_calls: bool = False
    _may_be_caught: bool = False

    def add_call(self, *, is_unaware: bool = False) -> None:
        self._has_calls = True
        self.has_unaware_calls |= is_unaware
        self._may_be_caught = self._may_be_caught or not (is_unaware or _is_in_finally(self.error))

    def is_uncaught(self, escaped: BaseException) -> bool:
        """Whether the error has escaped after calls that a success would have led to as well."""
        errors = (escaped, *flatten_errors(escaped))
        has_escaped = any(self.error is link for each in errors for link in (each, each.__cause__))
        return has_escaped and self._has_calls and not self._may_be_caught


def reads_errors_as_values(code: CodeType) -> bool:
    """Whether a function may see the error of a task without raising it, which leaves no trace in the error."""
    has_keyword = any(isinstance(each, tuple) and "return_exceptions" in each for each in code.co_consts)
    has_inner = any(isinstance(each, CodeType) and reads_errors_as_values(each) for each in code.co_consts)
    return has_keyword or has_inner or "exception" in code.co_names


def _is_in_finally(error: BaseException) -> bool:
    """Only the source tells `finally` from `except`. Without it, the error counts as caught."""
    if error.__traceback__ is None:
        return False
    frame = error.__traceback__.tb_frame
    return frame.f_lineno in _cleanup_lines("".join(linecache.getlines(frame.f_code.co_filename, frame.f_globals)))


@lru_cache(maxsize=32)
def _cleanup_lines(source: str) -> set[int]:
    """Return the lines of `finally` blocks, except those under a condition, such as `if not paid`."""
    try:
        nodes = list(ast.walk(ast.parse(source)))
    except SyntaxError:  # The file has changed since its import.
        return set()
    lines: set[int] = set()
    conditions = ast.If | ast.IfExp | ast.BoolOp | ast.Match | ast.While | ast.For | ast.AsyncFor | ast.comprehension
    for block in (node.finalbody for node in nodes if isinstance(node, ast.Try | ast.TryStar)):
        for statement in block:
            if not any(isinstance(node, conditions) for node in ast.walk(statement)):
                lines.update(_lines_of(statement))
    return lines.difference(*(_lines_of(node) for node in nodes if isinstance(node, ast.ExceptHandler)))


def _lines_of(node: ast.stmt | ast.ExceptHandler) -> range:
    return range(node.lineno, (node.end_lineno or node.lineno) + 1)
