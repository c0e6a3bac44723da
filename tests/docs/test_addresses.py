"""An address that a release has printed still leads somewhere."""

import re
import tomllib
from pathlib import Path
from zipfile import ZipFile

import pytest

from docs.redirects import moved_pages
from tests.docs.markdown import ROOT, anchors, leads_somewhere

RELEASED = tomllib.loads(Path(__file__).with_name("released_addresses.toml").read_text())


@pytest.mark.parametrize("source", ["alerts", "readme"])
def test_the_pages_and_headings_of_alerts_and_of_the_last_readme_exist(source):
    assert [address for address in RELEASED[source] if not leads_somewhere(address)] == []


def test_a_page_of_an_earlier_readme_exists_or_is_listed_as_moved():
    gone = {address.removeprefix("docs/") for address in RELEASED["earlier_readmes"] if not leads_somewhere(address)}
    assert gone - moved_pages().keys() == set()


def test_the_pages_and_headings_that_the_released_packages_name_exist():
    code = ""
    for file in ROOT.glob("tests/released/*.zip"):
        with ZipFile(file) as package:
            code += "".join(package.read(name).decode() for name in package.namelist() if name.endswith(".py"))
    addresses = set(re.findall(r"docs/[\w/.-]+\.md(?:#[\w-]+)?", code))
    assert addresses
    assert [address for address in addresses if not leads_somewhere(address)] == []
    assert missing_headings(code) == []


def test_the_headings_that_docstrings_name_exist():
    assert missing_headings("".join(file.read_text() for file in ROOT.glob("acemq/**/*.py"))) == []


def missing_headings(code):
    headings = re.findall(r'"([A-Z][\w ]+)"\s+(?:in|on)\s+the\s+manual', code)
    assert headings
    known = {anchor for page in ROOT.glob("docs/**/*.md") for anchor in anchors(page)}
    return [heading for heading in headings if "-".join(heading.lower().split()) not in known]
