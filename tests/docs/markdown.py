"""The links and code blocks of a page."""

import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]
README = ROOT / "README.md"
DOCS = ROOT / "docs"
SNIPPETS = DOCS / "snippets"
FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\[[^]]+\]\(([^)\s]+)\)")


def blocks(path: Path) -> Iterator[tuple[str, str]]:
    """Language and text of each code block."""
    yield from FENCE.findall(path.read_text())


def anchors(path: Path) -> set[str]:
    """The anchors that GitHub and the site give the headings of a page."""
    headings = re.findall(r"^#+ (.+)$", FENCE.sub("", path.read_text()), re.MULTILINE)
    return {"-".join(re.sub(r"[^\w\s-]", "", heading.lower()).split()) for heading in headings}


def leads_somewhere(link: str, page: Path = README) -> bool:
    file, _, anchor = link.partition("#")
    target = page.parent / file if file else page
    return target.is_file() and (not anchor or anchor in anchors(target))


def page(name: str) -> str:
    return (DOCS / name).read_text()
