"""What the installer of the servers says when it cannot install."""

import os
import subprocess
import sys
import tempfile

import pytest

from tests.versions.sets import ROOT


@pytest.mark.parametrize(("mode", "text"), [(0o755, "micromamba is not on the PATH"), (0o777, "Another user could")])
def test_it_says_in_one_line_why_it_cannot_install(mode, text):
    with tempfile.TemporaryDirectory() as folder:  # other users have no access to `tmp_path`
        os.chmod(folder, mode)
        done = subprocess.run(
            [sys.executable, "-m", "tests.versions"],
            cwd=ROOT,
            env=os.environ | {"PATH": folder, "ACEMQ_VERSIONS_DIR": folder},
            capture_output=True,
            text=True,
            check=False,
        )

    assert done.returncode == 1
    (line,) = done.stderr.splitlines()
    assert line.startswith(text)
