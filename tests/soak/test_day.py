"""The report of the bad day hides no broken bound."""

import pytest

from tests.soak.day_results import DayResult, stored_days_table
from tests.soak.results import origin_of
from tests.support.bad_day import Figure


def day_on(broker, *figures, **more):
    origin = {"database": "PostgreSQL 15", "seed": 1, "date": "2026-01-01", "commit": "", "cpus": 2}
    size = {"seconds": 900, "outage_seconds": 70, "rate": 3, "events": ["scaling"], "payments": 10, "workflows": 1}
    return DayResult(broker=broker, figures=list(figures), **origin | size | more)


def test_the_table_has_the_longest_standstill_of_each_event_and_each_broken_bound(tmp_path):
    with pytest.raises(ValueError, match="no bad day is stored"):
        stored_days_table(tmp_path)
    standstills = [Figure("scaling: standstill, s", seconds, 5) for seconds in (1, 4, 2)]
    day_on("PostgreSQL 15", *standstills, Figure("scaling: moves", 0, 0)).store(tmp_path)
    assert "moves" not in stored_days_table(tmp_path)
    day_on("Redis 8", Figure("scaling: moves", 3, 0)).store(tmp_path)
    assert stored_days_table(tmp_path).splitlines()[-2:] == [
        "| scaling: standstill, s | 5 | 4 | – |",
        "| scaling: moves | 0 | 0 | 3 |",
    ]


def test_the_table_says_what_a_figure_leaves_out_on_one_broker(tmp_path):
    figure = Figure("deploy: done, s", 7, 60)
    day_on("Redis 8", figure).store(tmp_path)
    assert "deploy" not in stored_days_table(tmp_path)
    day_on("Kafka 4, 3 nodes", figure, caveats={figure.name: "It leaves out one queue."}).store(tmp_path)
    assert stored_days_table(tmp_path).splitlines()[-3:] == [
        "| deploy: done, s | 60 | 7 † | 7 |",
        "",
        "† It leaves out one queue.",
    ]


def test_the_manual_names_each_commit_at_which_a_run_was_measured():
    days = [day_on("Redis 8", commit=commit) for commit in ("abc", "def", "abc")]
    assert origin_of(days) == (
        "Measured on 2026-01-01 at `abc` or `def`, with PostgreSQL 15 as the database, on 2 CPUs."
    )
