"""Compares the sentences that a checker quotes with the manual."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]


def missing_quotes(checker):
    """Return the quotes that are not on their page, and the rules without a quote."""
    quotes = re.findall(r'(\S+\.md): "(.+)"', Path(checker.__file__).read_text())
    missing = [quote for page, quote in quotes if quote not in " ".join((ROOT / "docs" / page).read_text().split())]
    return missing + [rule.__name__ for rule in checker.RULES.values() if '.md: "' not in rule.__doc__]
