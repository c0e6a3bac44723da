"""Old copies and late repeats are skipped or parked, and the simulation notices a product that runs them."""

import pytest

from acemq.core.claims import arrivals
from acemq.patterns.once import handler
from acemq.stores.sql.claims import store
from tests.simulation.long_waits import DrawnLongWaits

SEEDS = range(6)


@pytest.mark.full
@pytest.mark.parametrize("seed", SEEDS)
def test_each_entry_is_booked_once(seed):
    if failure := DrawnLongWaits().failure_of(seed):
        pytest.fail(failure, pytrace=False)


@pytest.mark.full
def test_claims_that_end_by_the_clock_are_noticed(monkeypatch):
    monkeypatch.setattr(arrivals, "first_seen_in", lambda headers: arrivals.SENT_NOW)
    assert "booked twice" in DrawnLongWaits().failure_of(0)


@pytest.mark.full
def test_a_late_repeat_that_runs_is_noticed(monkeypatch):
    monkeypatch.setattr(handler, "parks_late_repeats", lambda *arguments: False)
    assert "booked twice" in DrawnLongWaits().failure_of(0)


@pytest.mark.full
def test_a_missing_look_at_the_horizon_is_noticed(monkeypatch):
    monkeypatch.setattr(store, "is_behind_horizon", lambda *arguments: False)
    assert any("booked twice" in (DrawnLongWaits().failure_of(seed) or "") for seed in SEEDS)
