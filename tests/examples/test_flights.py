"""The main example, run as its readers run it."""

import asyncio
import os
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest

import acemq
from examples.flights.count import count
from examples.flights.flights import read_rows
from tests.examples.flights_demo import (
    ALL_FLIGHTS,
    DATA,
    FIRST_150,
    FLIGHTS,
    KILL,
    ROOT,
    command,
    environment,
    expect,
    run,
)
from tests.support.waiting import LIMIT_SECONDS

pytestmark = pytest.mark.timeout(600)

FEW = ("--departures", "150")


def change(database, statement):
    with closing(sqlite3.connect(database)) as connection, connection:
        connection.executescript(statement)


# The whole story


@pytest.mark.full
def test_without_a_server_nothing_is_lost_and_the_printed_commands_open_the_run(tmp_path):
    done = run(tmp_path)
    expect(done, *ALL_FLIGHTS, *KILL)
    assert len(done.stdout.splitlines()) <= 50

    # The log has the failures that the story causes, and no other warning.
    log = (tmp_path / "demo.log").read_text()
    assert not re.search(r"^acemq\.", log, re.MULTILINE)  # The lines of the killed worker have a time and a level, too.
    logged = set(re.findall(r"^\S+ \S+ (?:WARNING|ERROR) ([^:\n]+)", log, re.MULTILINE))
    assert logged == {"acemq.message.dead.lettered", "acemq.message.retried", "acemq.partition.key.held"}

    assert re.search(r"\n +flights .*\n.* check +passed\n.* route +handled +\+", done.stdout)
    *script, deck, _, demo = done.stdout.partition("To look at this run:\n")[2].splitlines()
    shown = subprocess.run(
        ["sh", "-ec", "\n".join(script)], cwd=ROOT, env=environment(), capture_output=True, text=True, check=False
    )
    assert (shown.returncode, shown.stderr) == (0, ""), shown.stdout
    assert shown.stdout.startswith(
        "No open part was found, but parts may be missing.\nN730MQ has 7 parts: 7 handled.\n"
    )
    assert demo.endswith("acemq deck --demo")
    assert deck.endswith("acemq deck --app examples.flights.service:app")

    expect(run(tmp_path, "--count"))
    change(tmp_path / "demo-data.db", "DELETE FROM bookings WHERE flight = 'UA 1545 of 2013-01-01'")
    again = run(tmp_path, "--count")
    assert (again.returncode, again.stderr) == (1, "lost: UA 1545 of 2013-01-01 in bookings\n")
    assert "lost 1, twice 0, out of order 0" in again.stdout


@pytest.mark.full
async def test_the_same_on_rabbitmq_where_an_earlier_run_left_messages(rabbitmq, tmp_path):
    async with acemq.connect(rabbitmq.url) as mq:
        await mq.declare(acemq.Topology().queue("flights.check").queue("flights.route.dlq", type="classic"))
        for queue in ("flights.check", "flights.route.dlq"):
            await mq.send_many(queue, ["left behind"] * 3)
    expect(await asyncio.to_thread(run, tmp_path, url=rabbitmq.url), *ALL_FLIGHTS, *KILL)


@pytest.mark.full
def test_the_same_on_redis(redis_url, tmp_path):
    expect(run(tmp_path, url=redis_url), *ALL_FLIGHTS, *KILL)


@pytest.mark.full
def test_the_same_on_postgresql(postgres_url, tmp_path):
    expect(run(tmp_path, *FEW, url=f"{postgres_url}?create_schema=true"), *FIRST_150, *KILL)


@pytest.mark.full
def test_in_memory_only_the_kill_is_left_out(tmp_path):
    expect(run(tmp_path, *FEW, url="memory://"), *FIRST_150, "This step is left out")


@pytest.mark.full
def test_a_run_after_ctrl_c_has_the_same_sums(tmp_path):
    for heading in ("2. ", "4. "):
        with subprocess.Popen(
            command(tmp_path, *FEW),
            cwd=ROOT,
            env=environment(),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            start_new_session=True,
        ) as demo:
            assert any(line.startswith(heading) for line in demo.stdout)
            os.killpg(demo.pid, signal.SIGINT)  # A terminal sends it to the worker, too.
            _, told = demo.communicate(timeout=LIMIT_SECONDS)
        assert (demo.returncode, told) == (130, "Stopped. The next run starts from the beginning.\n")
    expect(run(tmp_path, *FEW), *FIRST_150, *KILL)


# Runs that must fail


@pytest.mark.full
def test_without_once_the_ledger_books_the_unacknowledged_flight_twice(tmp_path):
    copy = shutil.copytree(ROOT / "examples" / "flights", tmp_path / "examples" / "flights")
    (copy.parent / "__init__.py").touch()
    service = (copy / "service.py").read_text()
    # hold_keys() refuses a handler without `once`, so it has to go, too.
    service, changes = re.subn(r"(?<=@ledger.consume\(\)\n)@app.once\(\)\n| *\.hold_keys\(\).*\n", "", service)
    assert changes == 2
    (copy / "service.py").write_text(service)
    done = run(tmp_path, *FEW, cwd=tmp_path)
    assert "lost 0, twice 1, out of order 0" in done.stdout, done.stdout + done.stderr
    flight = re.search(r"`once` must skip it:\s+([^.]+)\.", done.stdout)[1]
    assert (done.returncode, done.stderr) == (1, f"twice: {' '.join(flight.split())} in bookings\n")


@pytest.mark.full
def test_dead_letters_that_fail_again_count_as_lost(tmp_path):
    data = shutil.copytree(DATA, tmp_path / "data")
    lines = (data / "missing-airports.csv").read_text().splitlines(keepends=True)
    (data / "missing-airports.csv").write_text("".join(line for line in lines if "BQN" not in line))
    done = run(tmp_path, "--data", str(data), "--departures", "20", url="memory://")
    assert (done.returncode, done.stderr) == (1, "lost: B6 725 of 2013-01-01 in arrivals\n")


@pytest.mark.full
def test_at_the_time_limit_it_names_the_wait_and_what_is_missing(tmp_path):
    done = run(tmp_path, *FEW, "--limit", "0")
    assert done.returncode == 1
    assert re.fullmatch(r"Not done after 0 s of waiting for the worker .*\nlost: \w\w \d+ of .* …\n", done.stderr)


@pytest.mark.full
def test_a_bad_url_is_one_line_and_shows_no_password(tmp_path):
    done = run(tmp_path, url="amqp://user:secret@localhost:no-port")
    assert (done.returncode, done.stderr.count("\n")) == (1, 1)
    assert "secret" not in done.stderr


@pytest.mark.full
def test_a_copy_of_the_service_needs_no_other_file_of_the_demo(tmp_path):
    shutil.copy(ROOT / "examples" / "flights" / "service.py", tmp_path)
    program = """
import asyncio, service
asyncio.run(service.create_tables())
with service.sessions.begin() as session:
    service.add_flights([], session)
"""
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, env=environment(), check=True)
    assert count(tmp_path / "flights-demo-data.db", []).is_right


# The count

ROWS = read_rows(DATA / FLIGHTS)
CANCELLED = next(row.key for row in ROWS if not row.took_off)
FIRST, SECOND, *_ = (row.key for row in ROWS if row.tailnum == "N730MQ")


@pytest.fixture
def database(tmp_path):
    """The tables after a right run."""
    with closing(sqlite3.connect(tmp_path / "data.db")) as connection, connection:
        flown = [row for row in ROWS if row.took_off]
        for table, rows in {"flights": ROWS, "arrivals": flown, "bookings": flown}.items():
            connection.execute(f"CREATE TABLE {table} (id INTEGER PRIMARY KEY, flight)")
            connection.executemany(f"INSERT INTO {table} (flight) VALUES (?)", [(row.key,) for row in rows])
    return tmp_path / "data.db"


@pytest.mark.parametrize(
    ("statement", "lost", "twice", "out_of_order"),
    [
        ("", [], [], []),
        (f"DELETE FROM arrivals WHERE flight = '{FIRST}'", [f"{FIRST} in arrivals"], [], []),
        (f"INSERT INTO flights (flight) VALUES ('{FIRST}')", [], [f"{FIRST} in flights"], []),
        (f"INSERT INTO arrivals (flight) VALUES ('{CANCELLED}')", [], [f"{CANCELLED} in arrivals"], []),
        (f"UPDATE bookings SET id = 0 WHERE flight = '{SECOND}'", [], [], [FIRST]),
        (
            f"UPDATE arrivals SET flight = '{SECOND}' WHERE flight = '{FIRST}'",
            [f"{FIRST} in arrivals"],
            [f"{SECOND} in arrivals"],
            [],
        ),
    ],
    ids=["right", "deleted", "doubled", "cancelled", "swapped", "same sums"],
)
def test_the_count_finds_each_kind_of_fault(database, statement, lost, twice, out_of_order):
    change(database, statement)
    counted = count(database, ROWS)
    assert (counted.lost, counted.twice, counted.out_of_order) == (lost, twice, out_of_order)
    assert counted.is_right == (not statement)
