"""The name of a `type` statement is no class and no union. `get_args` finds nothing in it, and `isinstance` raises."""

import ast
import re
from importlib import import_module
from pathlib import Path
from typing import TypeAliasType

import pytest

ROOT = Path(__file__).parents[1]
TYPE_ARGUMENT = {"get_args": 0, "get_origin": 0, "isinstance": 1, "issubclass": 1}
"""The position at which each function takes a type."""
CALL = re.compile(rf"(?:{'|'.join(TYPE_ARGUMENT)})\((?:\n.*)?.*")


def members(node):
    match node:
        case ast.BinOp(left=left, right=right):
            return [*members(left), *members(right)]
        case ast.Tuple(elts=items):
            return [member for each in items for member in members(each)]
        case ast.Name(id=name):
            return [name]
    return []


def names_given_as_types(tree):
    for node in ast.walk(tree):
        match node:
            case ast.Call(func=ast.Name(id=called) | ast.Attribute(attr=called)) if called in TYPE_ARGUMENT:
                yield from (name for each in node.args[TYPE_ARGUMENT[called] :] for name in members(each))


def misused_aliases(sources):
    """Return each module and alias that it gives to such a function. `sources` has the text of each module."""
    aliases = {name for text in sources.values() for name in re.findall(r"(?m)^type (\w+)", text)}
    return [
        (module, name)
        for module, text in sources.items()
        if aliases & set(re.findall(r"\w+", " ".join(CALL.findall(text))))  # Parsing all files would take seconds.
        for name in names_given_as_types(ast.parse(text))
        # A class can have the name of an alias in another module.
        if name in aliases and isinstance(getattr(import_module(module), name, None), TypeAliasType)
    ]


def test_no_alias_is_given_to_get_args_or_isinstance():
    files = [file for folder in ("acemq", "benches", "docs", "tests") for file in (ROOT / folder).rglob("*.py")]
    sources = {".".join(file.relative_to(ROOT).with_suffix("").parts): file.read_text("utf-8") for file in files}

    assert misused_aliases(sources) == []


type Colour = str | int


@pytest.mark.parametrize("call", ["typing.get_args(Colour)", "isinstance(0, int | Colour)", "isinstance(0, (Colour,))"])
def test_the_scan_finds_such_a_call(call):
    assert misused_aliases({__name__: f"type Colour = str | int\n{call}"}) == [(__name__, "Colour")]
