"""The pause between two looks, and the horizon of the open writers."""

from types import SimpleNamespace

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


def test_a_result_that_another_look_overtakes_does_not_pass_an_open_writer():
    writers = OpenWriters()

    def answering(now, open_writers, meanwhile=lambda: None):
        def execute(query):
            meanwhile()
            return SimpleNamespace(one=lambda: (now, open_writers))

        return SimpleNamespace(execute=execute)

    later = answering(200, ["began before row 20"])
    earlier = answering(100, ["another"], meanwhile=lambda: writers.read(later, None, 20))
    assert writers.read(earlier, None, 10) == (0, 0)
    assert writers.read(later, None, 20) == (10, 100)
