"""The tests that the pages show pass. The other code of the pages is driven by the files beside this one."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.snippets import SNIPPETS

ROOT = Path(__file__).parents[2]

RUN_ELSEWHERE = {"tutorial", "django_project"}
"""By test_tutorial.py, and by Django's runner in tests/contrib."""
FOLDERS = sorted({path.parent for path in SNIPPETS.rglob("test_*.py") if not RUN_ELSEWHERE & set(path.parts)})


@pytest.mark.full
@pytest.mark.parametrize("folder", FOLDERS, ids=lambda folder: folder.name)
def test_the_tests_shown_pass(folder):
    files = sorted(folder.glob("test_*.py"))
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "--quiet", "-p", "no:cacheprovider", *files],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    assert int(re.search(r"^(\d+) passed", done.stdout, re.MULTILINE)[1]) >= len(files)
