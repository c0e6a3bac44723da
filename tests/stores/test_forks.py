"""A forked child loses nothing in a SQLite file that its parent had open."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.waiting import LIMIT_SECONDS

pytestmark = [pytest.mark.full, pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")]


def output_of(holder, folder):
    program = Path(__file__).with_name("forks_program.py")
    # Python warns of the fork itself: threads run.
    command = [sys.executable, "-W", "ignore", program, holder, folder / "shop.db"]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=LIMIT_SECONDS, check=False)
    assert (ended.returncode, ended.stderr) == (0, "")
    return ended.stdout.splitlines()


@pytest.mark.parametrize("holder", ["transport", "url", "async engine", "engine of jobs"])
def test_a_child_loses_no_message_when_its_parent_closes_the_file(holder, tmp_path):
    assert output_of(holder, tmp_path) == ["2"]


def test_a_child_refuses_a_file_whose_connection_was_in_use_at_the_fork(tmp_path):
    refusal, stored = output_of("session", tmp_path)
    assert "was in use when this process was forked" in refusal
    assert stored == "0"
