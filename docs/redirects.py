"""Redirects of the site, from each former address in the table of `reference/moved.md` to the present page."""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator

from docs.update import DOCS

ROW = re.compile(r"^\| (`.+`) \| \[.+\]\((\S+)\) \|$", re.MULTILINE)


def moved_pages() -> dict[str, str]:
    """The present address for each former one, both seen from `docs/`."""
    rows = ROW.findall((DOCS / "reference" / "moved.md").read_text())
    return {old: posixpath.normpath(f"reference/{new}") for olds, new in rows for old in re.findall("`(.+?)`", olds)}


def redirects() -> Iterator[tuple[str, str]]:
    """Yield the name and the HTML of each file."""
    for old, new in moved_pages().items():
        page, mark, anchor = new.removeprefix("../").partition("#")  # On the site, UPGRADING.md is among the pages.
        url = f"{posixpath.relpath(_folder(page), _folder(old))}/{mark}{anchor}"
        refresh = f'<meta http-equiv="refresh" content="0; url={url}">'
        html = f'<!doctype html><title>Moved</title>{refresh}<a href="{url}">This page has moved.</a>\n'
        yield f"{_folder(old)}/index.html", html


def _folder(page: str) -> str:
    return page.removesuffix(".md").removesuffix("/index")
