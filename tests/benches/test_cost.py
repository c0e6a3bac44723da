"""The Python calls and the round trips to PostgreSQL of each pattern do not grow unnoticed.

The calls include those of SQLAlchemy and the drivers. They are held as a ratio to work by hand, so that a new version
of a library changes both sides. `ACEMQ_COST_ROWS=once pytest -s` lists the calls of one row.
"""

import json
import subprocess
import sys

import pytest

from benches.running import ROOT

COSTS = {
    # row: (the work by hand, the ratio of calls, round trips)
    "ordered send": ("ordered send", 0.372, 0),
    "plain handler": ("plain handler", 0.4, 0),
    "handler that commits": ("handler that commits", 0.921, 3),
    "once": ("once", 1.18, 4),
    "once, Depends": ("once", 1.28, 4),
    "outbox add": ("outbox add", 1.55, 3),
    "add and relay": ("add and relay", 1.4, 5),
    "empty job": (None, 222, 2),
    "job that commits": ("commit", 1.74, 5),
    "empty step": (None, 370, 1),
    "step that commits": ("commit", 2.4, 4),
    "own transaction": ("own transaction", 1.06, 3),
    "another engine": ("own transaction", 1.02, 3),
}
"""A row without work by hand has its number of calls. Raise a figure only for something that every message needs."""


@pytest.mark.full
@pytest.mark.ci
def test_no_pattern_costs_a_tenth_more_than_is_known(postgres_url, rabbit_url, name):
    def count(program):
        database = postgres_url.replace("postgresql:", "postgresql+asyncpg:")
        command = [sys.executable, "-m", f"tests.benches.cost.{program}", database, rabbit_url, f"{name}-{program}"]
        return json.loads(subprocess.check_output(command, cwd=ROOT, timeout=120))

    by_hand, ours = count("by_hand"), count("on_acemq")

    assert ours.keys() == COSTS.keys()
    changed = []
    for row, (beside, known_ratio, known_trips) in COSTS.items():
        calls, trips = ours[row]["calls"], ours[row]["trips"]
        ratio = calls / by_hand[beside]["calls"] if beside else calls
        # Far fewer calls mean that the figure is out of date, and would hide the next growth.
        if not 0.8 < ratio / known_ratio < 1.1 or trips > known_trips:
            changed.append(
                f"{row}: {calls:g} calls, ratio {ratio:.3g} ({known_ratio}), {trips:g} trips ({known_trips})"
            )
        # No count shows the time of the garbage collector.
        if garbage := ours[row]["garbage"]:
            changed.append(f"{row}: a reference cycle keeps {', '.join(garbage)}")
    assert not changed, "\n".join(changed)
