"""Compares the sentences that a checker quotes with the manual."""

import inspect
import re
from pathlib import Path

ROOT = Path(__file__).parents[2]
DOCS = ROOT / "docs"


def text_of(page):
    """Return the pages of this name on one line."""
    return " ".join(word for file in DOCS.rglob(page) for word in file.read_text().split())


def missing_quotes(checker):
    """Return the quotes that are not on their page, and the rules without a quote."""
    folders = {Path(inspect.getfile(rule)).parent for rule in checker.RULES.values()}
    source = "".join(file.read_text() for folder in folders for file in sorted(folder.glob("*.py")))
    quotes = re.findall(r'([\w./-]+\.md): "(.+)"', source)
    missing = [quote for page, quote in quotes if quote not in text_of(page)]
    return missing + [rule.__name__ for rule in checker.RULES.values() if '.md: "' not in rule.__doc__]
