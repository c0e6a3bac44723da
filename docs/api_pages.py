"""The API on the site: each public name has a page, below the page that lists the names of its subject."""

import re
from collections.abc import Iterator

from docs.api import SUBJECTS, import_path
from docs.update import DOCS

SUBJECT = re.compile(r"^<!-- site: api-(\S+) -->$", re.MULTILINE)
NAMES = " ".join(SUBJECTS.values()).split()

type Nav = list[NavEntry]
type NavEntry = str | dict[str, str | Nav]
"""A page, or a title with its page or section."""


def page_of(name: str) -> str:
    return f"reference/api/{import_path(name)}.md"


def short_name(name: str) -> str:
    """`TaskHarness` for `contrib.django.testing.TaskHarness`. A function of a bridge keeps its module's name."""
    *modules, last = name.split(".")
    return f"{modules[-1]}.{last}" if modules[:1] == ["contrib"] and last.islower() else last


def with_pages_of_names(nav: Nav) -> Nav:
    """Return the navigation with a section in place of each page that lists names."""
    return [_expanded(entry) for entry in nav]


def _expanded(entry: NavEntry) -> NavEntry:
    if isinstance(entry, dict):
        return {title: with_pages_of_names(each) if isinstance(each, list) else each for title, each in entry.items()}
    text = (DOCS / entry).read_text()
    names = [name for subject in SUBJECT.findall(text) for name in SUBJECTS.get(subject, "").split()]
    if not names:
        return entry
    title = text.partition("\n")[0].removeprefix("# ")
    return {title: [{"Overview": entry}, *({short_name(name): page_of(name)} for name in _sorted(names))]}


def alphabet() -> str:
    """All names as links, with a paragraph for each first letter."""
    return "\n\n".join(_paragraphs())


def _paragraphs() -> Iterator[str]:
    letters: dict[str, list[str]] = {}
    for name in _sorted(NAMES):
        letters.setdefault(short_name(name)[0].upper(), []).append(f"[`{short_name(name)}`][{import_path(name)}]")
    for letter, links in letters.items():
        yield f"**{letter}**&ensp;{' '.join(links)}"


def _sorted(names: list[str]) -> list[str]:
    return sorted(names, key=lambda name: short_name(name).lower())
