"""The example of the page "Without an App", run as that page says."""

import os
import signal
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from tests.support.waiting import LIMIT_SECONDS

EXAMPLE = Path(__file__).parents[2] / "examples" / "without_app"


@pytest.mark.full
def test_the_refused_payment_is_booked_after_the_script_has_replayed_it(tmp_path):
    environment = {name: value for name, value in os.environ.items() if name not in ("ACEMQ_URL", "DATABASE_URL")}
    options = {"cwd": tmp_path, "env": environment, "text": True, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-u", EXAMPLE / "bank.py"], **options) as bank:
        try:
            first = {bank.stdout.readline(), bank.stdout.readline()}
            assert first == {"booking 5000000 cents for ada\n", "ada has made a large payment\n"}
            assert (
                subprocess.run([sys.executable, EXAMPLE / "replay.py"], check=True, **options).stdout == "replayed: 1\n"
            )
            assert bank.stdout.readline() == "booking -200 cents for ada\n"
        finally:
            bank.send_signal(signal.SIGINT)
            _, logged = bank.communicate(timeout=LIMIT_SECONDS)
    assert bank.returncode == 0
    assert "Traceback" not in logged
    with closing(sqlite3.connect(tmp_path / "bank.db")) as database:
        assert database.execute("SELECT cents FROM transfers ORDER BY id").fetchall() == [(-200,), (5_000_000,)]
        assert database.execute("SELECT cents FROM bookings ORDER BY id").fetchall() == [(5_000_000,), (-200,)]
