"""acemq uses nothing that Windows or macOS lacks, as far as a type checker can tell."""

import subprocess
import sys

import pytest

from tests.versions.sets import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]


@pytest.mark.parametrize("platform", ["win32", "darwin"])
def test_mypy_finds_nothing(platform):
    command = [sys.executable, "-m", "mypy", "--platform", platform, "--cache-dir", f".mypy_cache/{platform}"]

    checked = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)

    assert checked.returncode == 0, checked.stdout
