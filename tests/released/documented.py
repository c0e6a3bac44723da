"""What the manual shows of acemq: `python -m tests.released.documented` records it in `documented.txt`.

Each line is one spelling that a program may rely on:

    acemq.App.consume(retry=)    a name, a member, or a keyword
    Sent.queue                   a member of a class that programs get, and do not import
    acemq dlq show --limit       a command with a flag
    "acemq.publish.total"        a metric, a diagnostic, a logger or a variable of the environment

Members and keywords are matched by their spelling, so `.close()` on one page protects `close` of each public class.
A new record keeps the lines of the last one, because the API reference shows members and keywords that no page repeats.
With `--check`, it prints those lines of its input that this build lacks. That checks names, and not behaviour.
"""

import annotationlib
import ast
import enum
import inspect
import pkgutil
import re
import sys
import typing
from collections import defaultdict
from contextlib import suppress
from functools import cache
from itertools import accumulate
from pathlib import Path

import django
import typer.main
from django.conf import settings

import acemq
import acemq.jobs
from acemq.cli.commands import app
from docs.api import SUBJECTS, import_path

ROOT = Path(__file__).parents[2]
RECORD = Path(__file__).with_name("documented.txt")
MANUAL = ("README.md", "docs/**/*.md", "docs/snippets/**/*.py", "examples/**/*.py", "examples/**/*.md")
PUBLIC_MODULES = ("acemq.testing", "acemq.testing.conformance", "acemq.transport", "acemq.transports.memory")
"""Their names count if the manual has them. Those of the API reference all count."""
BROKER_NAMES = {"acemq.control"}
"""The manual means an exchange, and not the module of this name."""
CODE = re.compile(r"```\w*\n(.*?)```|`([^`]+)`", re.DOTALL)
GENERATED_TABLE = re.compile(r"<!-- from: [\w-]+ -->(.*?)<!-- end -->", re.DOTALL)


# What this build offers


def resolve(path):
    try:
        return pkgutil.resolve_name(path)
    except acemq.AcemqError:  # The name exists, and asks for an extra.
        return path
    except ImportError, AttributeError, ValueError:
        return None


@cache
def classes_of_package():
    modules = [each.name for each in pkgutil.walk_packages(acemq.__path__, "acemq.", onerror=lambda _: None)]
    loaded = filter(inspect.ismodule, (resolve(name) for name in modules if not name.endswith("__main__")))
    return {each for module in loaded for each in vars(module).values() if is_own_class(each)}


def is_own_class(thing):
    return issubclass(type(thing), type) and thing.__module__.startswith("acemq")


def annotated_names(kind):
    """Some annotations name a class that only type checkers import."""
    return list(annotationlib.get_annotations(kind, format=annotationlib.Format.FORWARDREF))


def keywords_of(function):
    if hasattr(function, "__struct_fields__"):  # The signature of msgspec needs each annotation to resolve.
        return set(function.__struct_fields__)
    try:
        parameters = inspect.signature(function, annotation_format=annotationlib.Format.STRING).parameters
    except TypeError, ValueError:
        return set()
    hints = " ".join(str(each.annotation) for each in parameters.values())
    unpacked = re.findall(r"Unpack\[(?:[\w.]+\.)?(\w+)", hints)
    options = [each for each in classes_of_package() if typing.is_typeddict(each) and each.__name__ in unpacked]
    named = [each.name for each in parameters.values() if each.kind not in (each.VAR_POSITIONAL, each.VAR_KEYWORD)]
    return {*named, *(name for each in options for name in annotated_names(each))} - {"self", "cls"}


def members_of(kind):
    if issubclass(kind, enum.Enum):
        return set(kind.__members__)
    names = {*dir(kind), *(name for base in kind.__mro__ for name in annotated_names(base))}
    return {name for name in names if not name.startswith("_")}


def spellings_below(path, thing):
    """Yield the keywords of a function or class, and the members of a class with their keywords."""
    if callable(thing) and not isinstance(thing, enum.EnumType):
        yield from (f"{path}({keyword}=)" for keyword in keywords_of(thing))
    if isinstance(thing, type):
        for name in members_of(thing):
            yield f"{path}.{name}"
            if inspect.isroutine(member := getattr(thing, name, None)):
                yield from spellings_below(f"{path}.{name}", member)


def commands(command, path):
    yield path
    words = (word for each in command.params for word in (*each.opts, *each.secondary_opts))
    yield from (f"{path} {word}" for word in words if word.startswith("-"))
    for name, inner in getattr(command, "commands", {}).items():
        yield from commands(inner, f"{path} {name}")


def texts():
    source = "".join(file.read_text() for file in Path(acemq.__file__).parent.rglob("*.py"))
    return set(re.findall(r'"(?:acemq(?:\.\w+)+|ACEMQ_\w+)"', source))


def offered(paths, classes):
    found = {path: thing for path in paths if (thing := resolve(path)) is not None}
    named = [*found.items(), *((each.__name__, each) for each in classes)]
    below = (line for name, thing in named for line in spellings_below(name, thing))
    return {*found, *below, *commands(typer.main.get_command(app), "acemq"), *texts()}


def missing(lines):
    """Return the recorded lines that this build lacks."""
    names = (line.partition("(")[0] for line in lines if line.startswith("acemq."))
    paths = {path for name in names for path in accumulate(name.split("."), "{}.{}".format)}
    return sorted(set(lines) - offered(paths, classes_of_package()))


# What the manual shows


def code_of_manual():
    """Yield each block and each inline piece of code. Of a generated table, only the first column counts."""
    for file in {file for pattern in MANUAL for file in ROOT.glob(pattern)} - set(ROOT.glob("docs/*/upgrading.md")):
        text = GENERATED_TABLE.sub(lambda table: " ".join(re.findall(r"(?m)^\|([^|]*)", table[1])), file.read_text())
        yield from (block or inline for block, inline in CODE.findall(text)) if file.suffix == ".md" else [text]


def words_of_manual():
    words = defaultdict(set)
    for code in code_of_manual():
        first = re.findall(r"\A(?:await )?@?(\w+)(?:\Z|[(.\[])", code)
        words["paths"].update(re.findall(r"(?<![\w./-])acemq(?:\.\w+)+", code), imports_in(code))
        words["names"].update(re.findall(r"\w+", code))
        words["members"].update(re.findall(r"\.(\w+)", code), first)
        words["keywords"].update(re.findall(r"(\w+)=", code), re.findall(r"[\"'](\w+)[\"']:", code), first)
        words["flags"].update(re.findall(r"(?<![\w-])--?[a-z][\w-]*", code))
        words["variables"].update(re.findall(r"\bACEMQ_\w+", code))
    return words


def imports_in(code):
    with suppress(SyntaxError):
        for node in ast.walk(ast.parse(code)):
            if isinstance(node, ast.ImportFrom) and (node.module or "").split(".")[0] == "acemq":
                yield from (f"{node.module}.{each.name}" for each in node.names)


def documented():
    """Return the lines for today's manual."""
    words = words_of_manual()
    in_reference = {*acemq.__all__, *" ".join(SUBJECTS.values()).split()}
    others = {f"{module}.{name}": name for module in PUBLIC_MODULES for name in resolve(module).__all__}
    named = {path for path, name in others.items() if name in words["names"] - in_reference}
    paths = {*map(import_path, in_reference), *named, *words["paths"]} - BROKER_NAMES
    without_path = set(filter(is_own_class, map(resolve, others))) - set(filter(is_own_class, map(resolve, paths)))

    def is_shown(line):
        if line.startswith('"'):
            return line.strip('"') in words["paths"] | words["variables"]
        if line.startswith("acemq "):
            return " -" not in line or line.split()[-1] in words["flags"]
        name, _, keyword = line.removesuffix("=)").partition("(")
        is_name_shown = name in paths or name.rpartition(".")[2] in words["members"]
        return is_name_shown and (not keyword or keyword in words["keywords"])

    return sorted(filter(is_shown, offered(paths, without_path)))


if __name__ == "__main__":
    # Some names of `acemq.contrib.django` load only within a project.
    of_django = [f"django.contrib.{name}" for name in ("admin", "auth", "contenttypes")]
    settings.configure(INSTALLED_APPS=[*of_django, "acemq.contrib.django"])
    django.setup()
    if sys.argv[1:] == ["--check"]:
        sys.stdout.writelines(f"{line}\n" for line in missing(sys.stdin.read().splitlines()))
    else:
        lines = {*RECORD.read_text().splitlines(), *documented()}
        RECORD.write_text("".join(f"{line}\n" for line in sorted(lines)))
