"""Which tests each suite runs, and that test files stay independent."""

import re
import subprocess
import sys

import pytest

from tests.support.parts import PARTS
from tests.support.suites import ROOT

FILES = sorted(path.relative_to(ROOT).as_posix() for path in (ROOT / "tests").rglob("test_*.py"))
IMPORT_OF_A_TEST_FILE = re.compile(
    r"^\s*(?:(?:from|import) tests[\w.]*\.test_\w+|from tests[\w.]* import (?:\([^)]*|.*)\btest_\w+)", re.MULTILINE
)
CASES = """
import pytest

def on(*stores):
    cases = [pytest.param(each, marks=[pytest.mark.services] * (each != "sqlite")) for each in stores]
    return pytest.mark.parametrize("store", cases)

def test_plain(): ...

@pytest.mark.full
def test_full(): ...

@pytest.mark.parametrize("size", [1, pytest.param(2, marks=pytest.mark.full), 3])
def test_sizes(size): ...

@pytest.mark.parametrize("step", ["before", "after"])
@on("redis", "sqlite")
def test_steps(store, step): ...

@on("mariadb", "redis")
def test_servers(store): ...

@pytest.mark.short
@on("sqlite", "redis")
def test_each(store): ...

@pytest.mark.short(2)
@pytest.mark.parametrize("seed", [7, 8, 9])
def test_seeds(seed): ...
"""


def test_make_test_runs_the_cases_that_the_readme_says(tmp_path):
    (tmp_path / "test_cases.py").write_text(CASES)
    (tmp_path / "test_long.py").write_text("import pytest\npytestmark = pytest.mark.full\ndef test_long(): ...")
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-p",
        "tests.support.suites",
        "--short",
        "--collect-only",
        "-q",
        tmp_path,
    ]

    listed = subprocess.check_output([*command, "--disable-plugin-autoload"], cwd=ROOT, text=True)

    assert re.findall(r"^\S*\.py::test_(\S+)$", listed, re.MULTILINE) == [
        *("plain", "sizes[1]", "sizes[3]", "steps[sqlite-before]", "steps[sqlite-after]", "servers[mariadb]"),
        *("each[sqlite]", "each[redis]", "seeds[7]", "seeds[8]"),
    ]


def test_the_parts_have_each_test_file_exactly_once(pytestconfig, monkeypatch):
    monkeypatch.setattr(pytestconfig.option, "short", False)
    ask = pytestconfig.hook.pytest_ignore_collect
    files_of = {}
    for part in PARTS:
        monkeypatch.setattr(pytestconfig.option, "part", part)
        files_of[part] = [file for file in FILES if not ask(collection_path=ROOT / file, config=pytestconfig)]

    assert sorted(file for files in files_of.values() for file in files) == FILES
    assert [path for part, paths in PARTS.items() for path in paths if not (ROOT / path).exists()] == []


@pytest.mark.parametrize("listing", [".ci/tests", "tests/README.md"])
def test_the_tests_that_are_named_exist(listing):
    named = re.findall(r"(tests/[\w/]+\.py)::(\w+)", (ROOT / listing).read_text())

    assert named
    assert [name for file, name in named if f" {name}(" not in (ROOT / file).read_text()] == []


def test_no_module_imports_a_test_file():
    """What tests share belongs in a module of its own."""
    sources = (ROOT / "tests").rglob("*.py")

    assert [str(path.relative_to(ROOT)) for path in sources if IMPORT_OF_A_TEST_FILE.search(path.read_text())] == []
