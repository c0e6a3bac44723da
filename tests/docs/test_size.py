"""The manual stays short enough to read. "Where a fact belongs" in `CONTRIBUTING.md` has the rule."""

from tests.docs.markdown import ROOT

MAX_WORDS = 82_000


def test_guides_and_reference_together_keep_to_their_limit_of_words():
    words = sum(len(page.read_text().split()) for page in (ROOT / "docs").rglob("*.md"))
    assert 0 < words <= MAX_WORDS, "Cut what is said twice. Do not move text into docstrings or squeeze sentences."
