"""Which tests each tier runs, and that test files stay independent."""

import re
import subprocess
from pathlib import Path

import pytest

from tests.full import __main__ as runner
from tests.full.parts import PARTS
from tests.full.record import Record
from tests.support.lacking import CannotBeHad
from tests.support.tiers import full_after, in_ci

ROOT = Path(__file__).parents[1]
FILES = sorted(path.relative_to(ROOT).as_posix() for path in (ROOT / "tests").rglob("test_*.py"))
IMPORT_OF_A_TEST_FILE = re.compile(
    r"^\s*(?:(?:from|import) tests[\w.]*\.test_\w+|from tests[\w.]* import (?:\([^)]*|.*)\btest_\w+)", re.MULTILINE
)


def test_cases_get_their_markers_and_keep_their_values():
    first, *others = full_after(1, ["a", "b", ("c", 1), pytest.param("d", id="named"), *in_ci("e")])

    assert first == "a"
    assert [(each.values, each.id, [mark.name for mark in each.marks]) for each in others] == [
        (("b",), None, ["full"]),
        (("c", 1), None, ["full"]),
        (("d",), "named", ["full"]),
        (("e",), None, ["ci", "full"]),
    ]


def test_the_parts_on_the_installed_servers_have_each_test_file_exactly_once():
    found = []
    for arguments in (part.arguments() for part in PARTS.values() if not part.servers):
        ignored = tuple(each.removeprefix("--ignore=") for each in arguments if each.startswith("--ignore="))
        found += [file for file in FILES if file.startswith(tuple(arguments)) and not file.startswith(ignored)]

    assert sorted(found) == FILES


def test_the_tests_that_are_named_exist():
    in_readme = re.findall(r"tests/[\w/]+\.py::\w+", (ROOT / "tests/README.md").read_text())
    named = [each.partition("::") for each in (*in_readme, *(path for part in PARTS.values() for path in part.paths))]

    assert in_readme
    assert [path for path, _, _ in named if not (ROOT / path).exists()] == []
    assert [name for file, _, name in named if name and f" {name}(" not in (ROOT / file).read_text()] == []


def test_no_module_imports_a_test_file():
    """What tests share belongs in a module of its own."""
    sources = (ROOT / "tests").rglob("*.py")

    assert [str(path.relative_to(ROOT)) for path in sources if IMPORT_OF_A_TEST_FILE.search(path.read_text())] == []


class Checkout:
    """A repository whose parts end as `endings` says: with a status, or with a function that returns one."""

    def __init__(self, folder):
        self.folder, self.endings, self.ran = folder, {}, []
        self.git("init")
        (folder / ".gitignore").write_text("build/\n")
        self.commit()

    def git(self, *arguments):
        author = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
        try:
            subprocess.run(["git", *author, *arguments], cwd=self.folder, check=True, capture_output=True)
        except FileNotFoundError:
            raise CannotBeHad("no git on this machine", packages=["git"]) from None

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "--message", "Change something")

    def edit(self, name, text="edited"):
        (self.folder / name).write_text(f"build/\n{text}\n")
        return 0

    def run_part(self, part, options):
        self.ran.append(name := next(name for name in PARTS if PARTS[name] == part))
        ending = self.endings.pop(name, 0)
        return ending() if callable(ending) else ending

    def run(self):
        """Return the parts that have run, and those that have not passed."""
        self.ran = []
        failed = runner.run_recorded(["engine", "jobs", "crash"], Record(self.folder), again=False)
        return " ".join(self.ran), " ".join(failed)


@pytest.fixture
def checkout(tmp_path, monkeypatch):
    made = Checkout(tmp_path)
    monkeypatch.setattr(runner, "run_part", made.run_part)
    return made


def test_a_stopped_run_continues_with_the_parts_that_have_not_passed(checkout):
    def interrupt():
        raise KeyboardInterrupt

    checkout.endings = {"engine": 1, "crash": interrupt}
    with pytest.raises(KeyboardInterrupt):
        checkout.run()
    checkout.endings = {"engine": 1}
    assert checkout.run() == ("engine crash", "engine")
    assert checkout.run() == ("engine", "")
    assert checkout.run() == ("", "")


def test_a_commit_or_an_edit_begins_anew(checkout):
    checkout.run()
    for edit in ((".gitignore",), ("new.py",), ("new.py", "edited again")):
        checkout.edit(*edit)
        assert checkout.run() == ("engine jobs crash", "")
    checkout.commit()
    assert checkout.run() == ("engine jobs crash", "")


def test_a_part_has_not_passed_if_the_code_has_changed_during_it(checkout):
    checkout.endings = {"jobs": lambda: checkout.edit("new.py")}
    assert checkout.run() == ("engine jobs crash", "engine jobs")
