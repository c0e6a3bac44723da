"""Copies that wait for days are skipped, and the simulation notices a product that forgets by the clock."""

import pytest

from acemq.stores.sql import claim_sources
from tests.simulation.long_waits import DrawnLongWaits


@pytest.mark.full
@pytest.mark.parametrize("seed", range(6))
def test_each_entry_is_booked_once(seed):
    if failure := DrawnLongWaits().failure_of(seed):
        pytest.fail(failure, pytrace=False)


@pytest.mark.full
def test_claims_that_end_by_the_clock_are_noticed(monkeypatch):
    monkeypatch.setattr(claim_sources, "first_seen_in", lambda headers: claim_sources.SENT_NOW)
    assert DrawnLongWaits().failure_of(0)
