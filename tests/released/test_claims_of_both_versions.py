"""The released version keys a claim by message id, this one by queue and id. Both share a table in a rolling deploy."""

import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.stores.places import DATABASES, url_for

PROGRAM = Path(__file__).with_name("handling.py").read_text()
THIS_VERSION = Path(__file__).parents[2]


@contextmanager
def program(version, url):
    """Runs until the block is left; gives what asks it to handle messages."""
    command = [sys.executable, "-c", PROGRAM, url]
    with subprocess.Popen(
        command, cwd=version, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as running:

        def handled(how, queues, ids):
            running.stdin.write(f"{how} {queues} {ids}\n")
            running.stdin.flush()
            return running.stdout.readline().strip() or running.stderr.read()

        yield handled
        running.stdin.close()


@pytest.mark.slow
@pytest.mark.parametrize("kind", DATABASES)
def test_a_message_is_handled_once_by_whichever_version_comes_first(released, request, tmp_path, kind):
    url = url_for(kind, request, tmp_path)
    with program(released, url) as old:
        assert old("beside", "orders", "a") == "orders a"
        assert old("once", "orders", "a,A") == "orders A"
        with program(THIS_VERSION, url) as new:
            assert new("beside", "orders", "a,A,b") == "orders b"
            assert new("once", "orders", "a,A,b,B") == "orders B"
            assert old("beside", "orders", "a,b,B,c") == "orders c"
            assert old("once", "orders", "b,B,c") == "nothing"
            # An event for two queues is lost in neither, although the released version still runs.
            assert new("beside", "mails,orders", "c,d,d") == "mails d,orders d"
            assert new("once", "mails,orders", "d,e") == "mails e,orders e"
            assert old("once", "orders", "d,e,f") == "orders f"


@pytest.mark.full
@pytest.mark.parametrize(
    "kind", ["sqlite", *(pytest.param(kind, marks=pytest.mark.slow) for kind in DATABASES if kind != "sqlite")]
)
def test_a_step_runs_once_in_whichever_version_comes_first(each_release, request, tmp_path, kind):
    url = url_for(kind, request, tmp_path)
    with program(THIS_VERSION, url) as new:
        assert new("step", "billing", "a") == "billing.check a"
        with program(each_release, url) as old:
            assert old("step", "billing", "a,b") == "billing.check b"
        assert new("step", "billing", "a,b") == "nothing"
        assert new("step", "billing,shipping", "c") == "billing.check c,shipping.check c"
