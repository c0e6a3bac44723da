"""Each cell of the table holds between crashes, and the simulation notices a product that has another."""

import pytest

from acemq.core.claims import identity
from tests.simulation.same_messages import TABLE, DrawnSameMessages


def test_one_run_keeps_the_table():
    if failure := DrawnSameMessages().failure_of(0):
        pytest.fail(failure, pytrace=False)


@pytest.mark.full
def test_the_runs_reach_each_cell():
    simulation = DrawnSameMessages()
    for seed in range(1, 9):
        if failure := simulation.failure_of(seed):
            pytest.fail(failure, pytrace=False)
    assert simulation.cells >= TABLE.keys()


@pytest.mark.full
@pytest.mark.parametrize("later", identity.Later)
def test_a_wrong_row_is_noticed(later, monkeypatch):
    other = identity.Later.REPEAT if later is identity.Later.COPY else identity.Later.COPY
    monkeypatch.setitem(identity._ROWS, later, identity._ROWS[other])
    assert any(map(DrawnSameMessages().failure_of, range(8)))
