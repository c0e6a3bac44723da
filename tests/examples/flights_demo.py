"""Runs `make demo` as its readers do, and knows what a right run prints."""

import os
import re
import subprocess
import sys
from pathlib import Path

from tests.support.secret import assert_unprinted

ROOT = Path(__file__).parents[2]
DATA = ROOT / "examples" / "flights" / "data"
FLIGHTS = "flights-2013-01.csv"

RIGHT = "lost 0, twice 0, out of order 0"
KILL = (
    "was killed",
    "Written but not committed, so it must be repeated:",
    "Committed but unacknowledged, so `once` must skip it:",
)
ALL_FLIGHTS = (
    "Committed: 1,785 flights, with 3,558 messages.",
    "Rolled back after sending, and then repeated: 8 transactions.",
    "Recorded: 1,721 arrivals.",
    "Filtered out: 12 cancelled flights.",
    "Dead-lettered: 52 flights to unknown airports (BQN, PSE, SJU, STT).",
    "Booked: 1,766 flights of 1,053 aircraft.",
    'Held: 7 flights of one aircraft, with the error "N730MQ is grounded".',
    "Added 4 airports, and replayed 52 dead letters.",
    "Released N730MQ, and booked 7 more flights.",
    "flights 1,785 rows, expected 1,785 arrivals 1,773 rows, expected 1,773 bookings 1,773 rows, expected 1,773",
)
FIRST_150 = (
    "Committed: 150 flights, with 300 messages.",
    "Recorded: 142 arrivals.",
    "Dead-lettered: 8 flights",
    "Held: 1 flight of one aircraft",
    "replayed 8 dead letters.",
    "flights 150 rows, expected 150 arrivals 150 rows, expected 150 bookings 150 rows, expected 150",
)


def command(folder, *arguments):
    return [sys.executable, "-m", "examples.flights", "--file", str(folder / "demo.db"), *arguments]


def environment(url=""):
    return os.environ | {"ACEMQ_URL": url}


def run(folder, *arguments, url="", cwd=ROOT):
    """`folder` gets the files of the run. The demo has a time limit of its own, which says what it has waited for."""
    done = subprocess.run(
        command(folder, *arguments), cwd=cwd, env=environment(url), capture_output=True, text=True, check=False
    )
    assert_unprinted(done.stdout + done.stderr, "the demo")
    return done


def expect(done, *sentences):
    assert (done.returncode, done.stderr) == (0, ""), done.stdout + done.stderr
    text = re.sub(r"\s+", " ", done.stdout)
    assert [each for each in (*sentences, RIGHT) if each not in text] == [], done.stdout
