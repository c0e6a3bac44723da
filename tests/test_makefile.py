"""How the Makefile gets a virtual environment of Python 3.15. Scripts stand in for the programs on the `PATH`."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.lacking import CannotBeHad

MAKEFILE = Path(__file__).parents[1] / "Makefile"
OLD = '[ "$1" = -V ] && echo Python 3.11.2'
NEW = '[ "$1" = -c ] || mkdir .venv'
PYENV_SHIM = f"[ ! -e .python-version ] && {OLD}"


def write_program(path, script):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


@pytest.fixture
def make(tmp_path):
    if (program := shutil.which("make")) is None:
        raise CannotBeHad("no make on this machine", packages=["make"])
    (tmp_path / ".python-version").write_text("3.15\n")
    (folder := tmp_path / "bin").mkdir()
    for name in ("mkdir", "rm", "touch"):
        (folder / name).symlink_to(shutil.which(name))

    def run(programs):
        for name, script in programs.items():
            write_program(folder / name, script)
        command = [program, "--file", MAKEFILE, ".venv/python.stamp"]
        return subprocess.run(command, cwd=tmp_path, env={"PATH": folder}, capture_output=True, text=True, check=False)

    return run


@pytest.mark.parametrize(
    ("programs", "command"),
    [
        ({"python3": NEW, "python3.15": NEW, "uv": NEW}, "python3 -m venv .venv"),
        ({"python3": OLD, "python3.15": NEW, "uv": NEW}, "python3.15 -m venv .venv"),
        ({"python3": OLD, "uv": NEW}, "uv venv --seed --python 3.15 .venv"),
    ],
)
def test_the_first_way_to_a_new_python_is_taken(make, programs, command):
    done = make(programs)

    assert (done.returncode, done.stdout.strip()) == (0, command)


@pytest.mark.parametrize(
    ("programs", "found"),
    [({"python3": OLD}, "Python 3.11.2"), ({"python3": PYENV_SHIM}, "Python 3.11.2"), ({}, "none")],
)
def test_without_one_it_names_the_version_and_the_remedy(make, programs, found):
    line, _ = make(programs).stderr.splitlines()  # make adds the second

    assert f"needs Python 3.15, and found {found}." in line
    assert line.endswith("uv venv --seed --python 3.15")


@pytest.mark.parametrize(("inside", "outside", "is_kept"), [(OLD, NEW, False), (OLD, OLD, True), (NEW, NEW, True)])
def test_only_an_older_environment_is_replaced_and_only_by_a_new_one(make, tmp_path, inside, outside, is_kept):
    write_program(tmp_path / ".venv/bin/python", inside)
    (tmp_path / ".venv/python.stamp").touch()

    make({"python3": outside})

    assert (tmp_path / ".venv/bin/python").exists() == is_kept
