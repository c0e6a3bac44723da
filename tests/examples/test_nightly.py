"""The example of jobs, run as its readers run it."""

import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]


def test_both_nights_are_reported_although_the_server_fails():
    command = [sys.executable, "-W", "error", "-m", "examples.nightly"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=100, check=False)

    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout == (ROOT / "examples" / "nightly" / "output.txt").read_text()
    rows = re.findall(r"^ +[A-Z]{3} +(\d+) +(\d+)", done.stdout, re.MULTILINE)
    assert [sum(map(int, column)) for column in zip(*rows, strict=True)] == [1_785, 12]
