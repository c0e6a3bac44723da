"""Refuses short limits on real time in tests: `python -m tests.support.time_limits [PATH…]`. `make check` runs it.

It finds a measured time that is compared with an upper bound, and a wait whose limit is a number below the one of
`tests/support/waiting.py`. Both are allowed with the marker `virtual_time`, and under `if is_virtual():`.
"""

import ast
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from tests.support.waiting import LIMIT_SECONDS

CLOCK = re.compile(r"\b(monotonic|perf_counter|time\.time|loop(\(\))?\.time)\(\)")
MOVED_BY_THE_TEST = re.compile(r"clock\.monotonic\(\)")
EXPECTS_TIMEOUT = re.compile(r"\b(raises|suppress)\(.*Timeout")
LIMIT_AT = {"asyncio.timeout": 0, "asyncio.wait_for": 1}
"""Calls with a limit among their positional arguments."""
WAITS = re.compile(r"asyncio\.wait_for|subprocess\.\w+|.*\.(wait|join|communicate|result)|(.*\.)?(until|eventually)\w*")
"""Calls with a limit in `timeout=` or `within=`."""


def short_limits(source: str) -> list[tuple[int, str]]:
    """Return the line and the text of each."""
    tree = ast.parse(source)
    if any(ast.unparse(node).startswith("pytestmark") and "virtual_time" in ast.unparse(node) for node in tree.body):
        return []
    return [(node.lineno, ast.unparse(node)) for node in _search(tree, set())]


def _search(node: ast.AST, measured: set[str]) -> Iterator[ast.expr]:
    match node:
        case ast.FunctionDef() | ast.AsyncFunctionDef():
            if any("virtual_time" in ast.unparse(each) for each in node.decorator_list):
                return
            measured = set(measured)
        case ast.If(test=ast.Call(func=ast.Name(id="is_virtual"))):
            return
        case ast.With() | ast.AsyncWith() if any(EXPECTS_TIMEOUT.search(ast.unparse(each)) for each in node.items):
            return
        case ast.Try() if any(each.type and "Timeout" in ast.unparse(each.type) for each in node.handlers):
            return
        case ast.Assign(targets=[target], value=value):
            are_tuples = isinstance(target, ast.Tuple) and isinstance(value, ast.Tuple)
            for name, part in zip(target.elts, value.elts, strict=False) if are_tuples else [(target, value)]:
                if _is_measured(part, measured) and not isinstance(part, ast.Await):
                    measured.add(ast.unparse(name))
        case ast.Assert(test=test):
            yield from (each for each in ast.walk(test) if _is_upper_bound(each, measured))
        case ast.Call() if _is_short(_limit_of(node)):
            yield node
    for child in ast.iter_child_nodes(node):
        yield from _search(child, measured)


def _is_measured(node: ast.AST, measured: set[str]) -> bool:
    if CLOCK.search(MOVED_BY_THE_TEST.sub("", ast.unparse(node))):
        return True
    return any(isinstance(each, ast.Name) and each.id in measured for each in ast.walk(node))


def _is_upper_bound(node: ast.AST, measured: set[str]) -> bool:
    if not isinstance(node, ast.Compare):
        return False
    for left, operator, right in zip([node.left, *node.comparators], node.ops, node.comparators, strict=False):
        lower, upper = (left, right) if isinstance(operator, ast.Lt | ast.LtE) else (right, left)
        if not isinstance(operator, ast.Lt | ast.LtE | ast.Gt | ast.GtE) or not _is_measured(lower, measured):
            continue
        is_generous = "LIMIT_SECONDS" in ast.unparse(upper) or (
            isinstance(upper, ast.Constant) and not _is_short(upper)
        )
        if not is_generous and not _is_measured(upper, measured):
            return True
    return False


def _limit_of(call: ast.Call) -> ast.expr | None:
    name = ast.unparse(call.func)
    if name in LIMIT_AT and len(call.args) > LIMIT_AT[name]:
        return call.args[LIMIT_AT[name]]
    if WAITS.fullmatch(name) and name != "asyncio.wait":  # which only returns at its limit
        return next((each.value for each in call.keywords if each.arg in ("timeout", "within")), None)
    return None


def _is_short(limit: ast.expr | None) -> bool:
    match limit:
        case ast.Constant(value=int(seconds) | float(seconds)):
            return seconds < LIMIT_SECONDS
        case ast.Call(func=ast.Name(id="timedelta"), keywords=[ast.keyword(arg="seconds", value=seconds)]):
            return _is_short(seconds)
    return False


def main(paths: list[str]) -> int | str:
    files = [file for path in map(Path, paths) for file in (sorted(path.rglob("*.py")) if path.is_dir() else [path])]
    found = [f"{file}:{line}: {text}" for file in files for line, text in short_limits(file.read_text())]
    if found:
        print(*found, sep="\n")
        return f"{len(found)} short limits on real time, which a busy machine exceeds. See Time in tests/README.md."
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:] or ["tests"]))
