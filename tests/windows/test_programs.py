"""The demo, the examples and the README's service, on Windows."""

import shutil
import sqlite3
from contextlib import closing

import pytest

from tests.versions.sets import ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]

IN_A_CHILD = """
import asyncio, os
from acemq.jobs import Jobs

jobs = Jobs("sqlite:///jobs.db")

@jobs.task("pid", process=True, keep_result=60)
def pid() -> int:
    return os.getpid()

async def main():
    async with jobs, jobs.work("default"):
        handle = await pid.enqueue()
        print("in a child:", await handle.result() != os.getpid())

if __name__ == "__main__":
    asyncio.run(main())
"""

IN_A_HARNESS = """
import os
from acemq.testing import MessageHarness
from bank import Payment, app, outbox, pay
from models import create_tables

async def test_a_payment_is_booked():
    await create_tables()
    await app.create_tables()
    async with MessageHarness(app, outbox=outbox.store) as harness:
        await pay(Payment("ada", 500))
        await harness.run_until_idle()
        assert len(harness.handled(Payment)) == 1
    os.remove("bank.db")  # The examples do this, and Windows refuses it for an open file.
"""


@pytest.fixture
def bank(tmp_path):
    return shutil.copytree(ROOT / "docs/snippets/readme", tmp_path / "bank")


def test_the_demo_loses_nothing_and_its_commands_work(windows, tmp_path):
    output = windows.python("-m", "examples.flights", "--departures", "40", cwd=tmp_path)

    assert "lost 0, twice 0, out of order 0" in output
    commands = [line.split()[3:] for line in output.splitlines() if "python.exe -m acemq " in line]
    assert commands
    for words in commands:
        if words[0] != "deck":
            windows.python("-m", "acemq", *words, cwd=tmp_path)


@pytest.mark.parametrize(
    ("words", "end"),
    [
        ("examples.nightly", "12 jobs have succeeded, 0 are dead"),
        ("examples.shop --deaths 1", "Every order that was committed is billed once, and nothing else is."),
    ],
)
def test_an_example_ends_well(windows, tmp_path, words, end):
    assert windows.python("-m", *words.split(), cwd=tmp_path).rstrip().endswith(end)


def test_the_example_without_an_app_ends_on_ctrl_c(windows, tmp_path):
    output = windows.interrupt(ROOT / "examples/without_app/bank.py", after="booking", cwd=tmp_path)

    assert "booking 5000000 cents for ada" in output
    assert "KeyboardInterrupt" not in output


@pytest.mark.parametrize("loop", ["default", "selector"])
def test_the_service_of_the_readme_books_a_payment_and_ends_on_ctrl_c(windows, bank, loop):
    for command in ("models.py", "-m acemq tables create --app bank:app", "pay.py"):
        windows.python(*command.split(), cwd=bank, ACEMQ_LOOP=loop)

    windows.interrupt("-m", "acemq", "run", "bank:app", after="booking 500 cents for ada", cwd=bank, ACEMQ_LOOP=loop)

    with closing(sqlite3.connect(bank / "bank.db")) as database:
        assert database.execute("SELECT account, cents FROM bookings").fetchall() == [("ada", 500)]


def test_a_harness_runs_that_service(windows, bank):
    (bank / "test_bank.py").write_text(IN_A_HARNESS)

    assert "1 passed" in windows.python("-m", "pytest", "--asyncio-mode=auto", cwd=bank)


def test_a_task_runs_in_a_child_process(windows, tmp_path):
    (tmp_path / "program.py").write_text(IN_A_CHILD)

    assert "in a child: True" in windows.python("program.py", cwd=tmp_path)
