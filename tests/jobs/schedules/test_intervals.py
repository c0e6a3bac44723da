"""`@every`: occurrences at a fixed distance."""

from datetime import UTC, datetime, timedelta

import pytest

from acemq import ScheduleError
from acemq.jobs import Cron


@pytest.mark.parametrize(("interval", "minutes"), [("420s", 7), ("90m", 90), ("5H", 300), ("2d", 2_880)])
def test_the_occurrences_are_the_multiples_of_the_interval_also_over_a_clock_change(interval, minutes):
    cron, after = Cron(f"@every {interval}", "Europe/Paris"), datetime(2027, 3, 26, tzinfo=UTC)
    instants = [after + timedelta(minutes=each) for each in range(1, 7_201)]
    expected, until = [at for at in instants if not at.timestamp() % (60 * minutes)], instants[-1]

    assert list(cron.between(after, until)) == expected
    assert (cron.count(after, until), cron.last(after, until)) == (len(expected), expected[-1])
    assert (cron.next(expected[0]), cron.last(until, after)) == (expected[1], None)


@pytest.mark.parametrize("interval", ["", "0s", "90", "1.5h", "-1m", "1h30m", "367d", "2w"])
def test_a_wrong_interval_is_refused_with_its_position(interval):
    with pytest.raises(ScheduleError, match="at position 8; expected a whole number"):
        Cron(f"@every {interval}")
