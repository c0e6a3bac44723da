"""The manual stays short enough to read. "Where a fact belongs" in `CONTRIBUTING.md` has the rule."""

from docs.tables import TABLES
from docs.update import PART
from tests.docs.markdown import DOCS, LINK, page

MAX_WORDS = 80_000
MAX_WORDS_OF_PATH = 12_000
ADVICE = "Cut what is said twice. Do not move text into docstrings or squeeze sentences."


def words_of(text):
    """Count the words of a page with its listings, but without the tables that are made from the code."""
    return len(PART.sub(lambda part: "" if part[1] in TABLES else part[0], text).split())


def newcomers_path():
    """The pages that the first page tells a newcomer to read. Its link to the tutorial stands for all steps."""
    steps = page("index.md").partition("## Your first service")[2].partition("\n## ")[0]
    linked = {DOCS / link.partition("#")[0] for link in LINK.findall(steps)}
    assert DOCS / "tutorial/handler.md" in linked
    return linked | set(DOCS.glob("tutorial/*.md"))


def test_guides_and_reference_together_stay_below_their_limit_of_words():
    assert 0 < sum(words_of(file.read_text()) for file in DOCS.rglob("*.md")) < MAX_WORDS, ADVICE


def test_the_path_of_a_newcomer_keeps_to_its_limit_of_words():
    assert sum(words_of(file.read_text()) for file in newcomers_path()) <= MAX_WORDS_OF_PATH, ADVICE


def test_a_listing_counts_and_a_generated_table_does_not():
    part = "<!-- from: {} -->\none two\n<!-- end -->"
    assert words_of(part.format("outcomes")) == 0
    assert words_of(part.format("snippets/readme/first.py")) == 9
