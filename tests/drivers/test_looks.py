"""The pause between two looks, and the horizon of the open writers."""

import pytest

from acemq._drivers.sql.looks import Durations, OpenWriters, pause_after


@pytest.mark.parametrize(
    ("seconds", "pause"), [([7], 1), ([0.001] * 3, 1), ([0.05, 7, 7], 2), ([7, 7, 7], 5), ([7, 7, 7, 0.001], 1)]
)
def test_the_pause_follows_the_least_of_three_durations_within_its_limits(seconds, pause):
    durations = Durations()
    for each in seconds:
        durations.note(each)
    assert pause_after(durations.least) == pause


def test_the_horizon_passes_a_number_when_all_writers_that_were_open_with_it_have_ended():
    writers = OpenWriters()
    assert writers.note(10, 100, []) == (10, 100)
    assert writers.note(20, 200, ["a"]) == (10, 100)
    assert writers.note(30, 300, ["a", "b"]) == (10, 100)
    assert writers.note(40, 400, ["b"]) == (20, 200)
    assert writers.note(50, 500, [None]) == (20, 200)
    assert writers.note(60, 600, []) == (60, 600)
