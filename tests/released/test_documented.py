"""Programs that follow the manual of the last release keep working: no name that it shows is gone."""

import subprocess
import sys
from pathlib import Path

import pytest

RECORD = Path(__file__).with_name("documented.txt")
MADE_UP = [
    '"acemq.publish.gone"',
    "Sent.gone",
    "acemq dlq show --gone",
    "acemq gone",
    "acemq.App.consume(gone=)",
    "acemq.App.gone",
    "acemq.Gone",
    "acemq.connect(gone=)",
]


@pytest.mark.full
@pytest.mark.ci
def test_nothing_that_the_manual_has_shown_is_gone():
    lines = RECORD.read_text() + "\n".join(MADE_UP)  # These show that the check notices each kind of loss.
    command = [sys.executable, "-m", "tests.released.documented", "--check"]
    checked = subprocess.run(command, input=lines, cwd=RECORD.parents[2], capture_output=True, text=True, check=False)

    assert checked.returncode == 0, checked.stderr
    assert checked.stdout.splitlines() == MADE_UP
