"""Links from the pages to other files of the repository, as the site shows them.

The programs of `docs/snippets` become pages of the site. Other files are named by their path.
"""

import posixpath
import re
from collections.abc import Iterator

from docs.update import DOCS, listing

LINK = re.compile(r"\[([^]]+)\]\((?!\w+:)([^)\s#]+)(#[^)\s]*)?\)")


def added_pages() -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each page that the site makes from another file."""
    for file in sorted(linked_snippets()):
        text = listing(file.removeprefix("docs/"))
        yield str(_page_of(file)), f"# {posixpath.basename(file)}\n\nThis is the file `{file}`.\n\n{text}\n"


def linked_snippets() -> set[str]:
    files = {
        _target(page.relative_to(DOCS).as_posix(), link[2])
        for page in DOCS.rglob("*.md")
        for link in LINK.finditer(page.read_text())
    }
    return {file for file in files if file.startswith("docs/snippets/")}


def with_links_of_the_site(markdown: str, page: str) -> str:
    def on_the_site(link: re.Match[str]) -> str:
        text, file = link[1], _target(page, link[2])
        if found := _page_of(file):
            return f"[{text}]({posixpath.relpath(found, posixpath.dirname(page) or '.')}{link[3] or ''})"
        return text if text.startswith("`") else f"{text} (`{file}`)"

    return LINK.sub(on_the_site, markdown)


def _target(page: str, link: str) -> str:
    """The path in the repository to which a link on this page of the site leads."""
    return posixpath.normpath(posixpath.join("docs", posixpath.dirname(page), link))


def _page_of(file: str) -> str | None:
    if file.startswith("docs/snippets/"):
        return f"listings/{posixpath.splitext(file.removeprefix('docs/snippets/'))[0]}.md"
    return file.removeprefix("docs/") if file.startswith("docs/") else None
