"""A Django project migrates the tables of a release, and does the work that it has left."""

import subprocess
import sys

import pytest

from tests.jobs.databases import DATABASES, new_database
from tests.released import THIS_VERSION
from tests.stored.opening import load, written_since

pytestmark = pytest.mark.full


@written_since("0.2", DATABASES)
def test_its_outbox_record_and_its_job_are_handled(request, written):
    load(written, url := new_database(request, written.partition("-")[0]))
    command = [sys.executable, "-m", "tests.stored.programs.in_django", url, "work"]
    assert subprocess.check_output(command, cwd=THIS_VERSION, text=True).split() == ["entry", "confirmation"]
