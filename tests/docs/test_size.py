"""The manual stays short enough to read. "Where a fact belongs" in `CONTRIBUTING.md` has the rule."""

from tests.docs.markdown import ROOT

MAX_WORDS = 57_000
DOCS = ROOT / "docs"


def test_the_manual_keeps_to_its_limit_of_words():
    manual = [page for page in DOCS.rglob("*.md") if not page.is_relative_to(DOCS / "reference")]
    words = sum(len(page.read_text().split()) for page in manual)
    assert 0 < words <= MAX_WORDS, "Cut what is said twice. Do not move text to the reference or squeeze sentences."
