"""The mutants of a file: those of mutmut, and one without each statement that has an effect or returns a constant."""

import difflib
import inspect
import pkgutil
import re
import zlib
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from types import CodeType

import libcst
from libcst.metadata import PositionProvider
from mutmut.mutation.file_mutation import MutationVisitor
from mutmut.mutation.mutators import mutation_operators
from mutmut.mutation.pragma_handling import get_ignored_lines


@dataclass(frozen=True)
class Mutant:
    id: str
    """Stays the same when other lines of the file change."""
    path: Path
    function: str
    function_lines: range
    lines: range
    source: str
    diff: str

    def apply(self) -> None:
        """Change the function in this process, also for the modules that have imported it."""
        code = compile(self.source, self.path.resolve(), "exec", dont_inherit=True)
        target = pkgutil.resolve_name(".".join(self.path.with_suffix("").parts))
        for name in self.function.split("."):
            code = {each.co_name: each for each in code.co_consts if isinstance(each, CodeType)}[name]
            target = vars(target)[name]
        inspect.unwrap(target.fget if isinstance(target, property) else target).__code__ = code


def mutants_of(path: Path) -> Iterator[Mutant]:
    source = path.read_text()
    lines = source.splitlines(keepends=True)
    undecorated = re.sub(r"(?m)^( *)@(?=property|\w*contextmanager)", r"\1#", source)  # mutmut would skip these
    tree = libcst.MetadataWrapper(libcst.parse_module(undecorated))
    operators = [*mutation_operators, (libcst.BaseSmallStatement, "statement", _removed)]
    visitor = MutationVisitor(operators, get_ignored_lines(str(path), undecorated, tree))
    tree.visit(visitor)
    positions = tree.resolve(PositionProvider)
    classes = [node for node in tree.module.body if isinstance(node, libcst.ClassDef)]
    prefixes = {method: f"{each.name.value}." for each in classes for method in each.body.body}
    seen: Counter[str] = Counter()

    def lines_of(node: libcst.CSTNode) -> range:
        return range(positions[node].start.line, positions[node].end.line + 1)

    for mutation in visitor.mutations:
        function, place = mutation.contained_by_top_level_function, lines_of(mutation.original_node)
        if not isinstance(function, libcst.FunctionDef) or place.start not in lines_of(function.body):
            continue
        if function.name.value == "__init__":
            continue
        changed = function.deep_replace(mutation.original_node, mutation.mutated_node)
        changed = changed.with_changes(leading_lines=(), decorators=())
        text = tree.module.code_for_node(libcst.IndentedBlock([changed]) if function in prefixes else changed)
        new, whole = text.lstrip("\n").splitlines(keepends=True), lines_of(function)
        old = slice(whole.start - 1, whole.stop - 1)
        changes = list(difflib.unified_diff(lines[old], new, n=0))[2:]
        diff = "\n".join(f"{line[0]} {line[1:].strip()}" for line in changes if line[0] in "+-")
        name = prefixes.get(function, "") + function.name.value
        stem = f"{path}:{name}:{zlib.crc32(diff.encode()) & 0xFFFF:04x}"
        seen[stem] += 1
        mutated = "".join(lines[: old.start] + new + lines[old.stop :])
        yield Mutant(f"{stem}-{seen[stem]}", path, name, whole, place, mutated, diff)


def _removed(node: libcst.BaseSmallStatement) -> Iterator[libcst.BaseSmallStatement]:
    match node:
        case (
            libcst.Expr(value=libcst.Call() | libcst.Await())
            | libcst.Assign(targets=[libcst.AssignTarget(target=libcst.Attribute() | libcst.Subscript())])
            | libcst.AugAssign()
            | libcst.Del()
            | libcst.Raise()
            | libcst.Return(value=None)
        ):
            yield libcst.Pass()
        case libcst.Return(value=libcst.Name(value=name)) if name.isupper():
            yield libcst.Return(libcst.Name("None"))
