"""Writes into the pages what comes from elsewhere: programs, their output, screens, and tables made from the code.

    python -m docs.update            writes them
    python -m docs.update --check    names the pages that are out of date, and ends with 1

A part stands between two marks, which a reader of the page does not see:

    <!-- from: snippets/first.py -->      a file of this repository, seen from docs/, or a table of `docs.tables`
    <!-- end -->

`snippets/shop.py#outbox` shows one section of a file: the lines from the comment `# [outbox]` to the next such comment.
"""

import re
import sys
from argparse import ArgumentParser, RawDescriptionHelpFormatter
from collections.abc import Sequence
from pathlib import Path

from docs.tables import TABLES

DOCS = Path(__file__).resolve().parent
ROOT = DOCS.parent
FOLDERS_WITH_PAGES = (".", "benches", "docs/**", "examples/*", "tests", "tests/*")
PAGES = sorted(page for folder in FOLDERS_WITH_PAGES for page in ROOT.glob(f"{folder}/*.md"))

PART = re.compile(r"^<!-- from: (\S+) -->\n.*?^<!-- end -->$", re.MULTILINE | re.DOTALL)
SECTION = re.compile(r"^# \[(\w+)\]\n", re.MULTILINE)
LANGUAGES = {".py": "python", ".yaml": "yaml", ".json": "json"}


def updated(page: str) -> str:
    """The text of a page with every part as its source has it."""
    if len(PART.findall(page)) != page.count("\n<!-- from: "):
        raise ValueError("a part has no end mark, and would take the text behind it: add <!-- end -->")
    return PART.sub(lambda part: f"<!-- from: {part[1]} -->\n\n{_part(part[1])}\n\n<!-- end -->", page)


def _part(source: str) -> str:
    return TABLES[source]().strip() if source in TABLES else listing(source)


def listing(source: str) -> str:
    """A file, or a section of it, as a block of code."""
    name, _, section = source.partition("#")
    file = (DOCS / name).resolve()
    if not file.is_relative_to(ROOT):
        raise ValueError(f"{source} is outside of this repository: copy it to docs/snippets")
    if not file.is_file():
        raise ValueError(f"{source} is neither a file, seen from docs/, nor a table of docs/tables.py")
    text = _section(file, section) if section else SECTION.sub("", file.read_text())
    return f"```{LANGUAGES.get(file.suffix, 'text')}\n{text.rstrip()}\n```"


def _section(file: Path, name: str) -> str:
    _, *pieces = SECTION.split(file.read_text())
    sections = dict(zip(pieces[::2], pieces[1::2], strict=True))
    if name not in sections:
        raise ValueError(f"{file.name} has no section {name!r}: add the line `# [{name}]`")
    return sections[name].lstrip("\n")


def main(arguments: Sequence[str] | None = None) -> int:
    parser = ArgumentParser(
        "python -m docs.update", description=__doc__, formatter_class=RawDescriptionHelpFormatter, allow_abbrev=False
    )
    parser.add_argument("--check", action="store_true", help="write nothing, and name the pages that are out of date")
    parser.add_argument("pages", nargs="*", type=Path, help="only these pages; default: all")
    given = parser.parse_args(arguments)
    if missing := [str(page) for page in given.pages if not page.is_file()]:
        parser.error(f"no such page: {', '.join(missing)}")
    old: dict[Path, str] = {}
    for path in [page.resolve() for page in given.pages] or PAGES:
        page = path.read_text()
        try:
            new = updated(page)
        except ValueError as error:
            print(f"{path.relative_to(ROOT)}: {error}", file=sys.stderr)
            return 2
        if new != page:
            old[path] = new
    if old and given.check:
        names = ", ".join(path.relative_to(ROOT).as_posix() for path in old)
        print(f"Out of date: {names}. To write them: make docs-update", file=sys.stderr)
        return 1
    for path, new in old.items():
        path.write_text(new)
    return 0


if __name__ == "__main__":
    sys.exit(main())
