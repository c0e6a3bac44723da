"""Workers while clocks go forward and back."""

import random

import pytest

from acemq.jobs import Misfire, Overlap
from tests.jobs.schedules.fleet import HOUR, MINUTE, SECOND, on
from tests.jobs.schedules.reference import occurrences, utc

SYDNEY, HAVANA, DENVER = "Australia/Sydney", "America/Havana", "America/Denver"
QUARTERS = " ".join(f"11-07T0{7 + number // 4}:{15 * (number % 4):02}" for number in range(9))
THIRDS = " ".join(f"10-31T0{hour}:{minute}0" for hour in "01" for minute in "024")
CASES = {
    "JC-53 a": ("0 2 * * *", SYDNEY, "10-01T16:00 10-02T16:00 10-03T15:00"),
    "JC-53 b": ("0,30 1-3 * * *", SYDNEY, "10-02T15:00 10-02T15:30 10-02T16:00 10-02T16:30 10-03T14:00"),
    "JC-53 c": ("0 0 * * *", HAVANA, "03-13T05:00 03-14T05:00 03-15T04:00"),
    "JC-53 d": ("0 */6 * * *", DENVER, "03-14T07:00 03-14T12:00 03-14T18:00"),
    "JC-54 a": ("30 2 * * *", SYDNEY, "04-02T15:30 04-03T15:30 04-04T16:30"),
    "JC-54 b": ("15 1 * * *", DENVER, "11-07T07:15 11-08T08:15"),
    "JC-54 c": ("*/15 * * * *", DENVER, QUARTERS),
    "JC-54 d": ("30 0 * * *", HAVANA, "11-07T04:30 11-08T05:30"),
    "London forward": ("30 1 * * *", "Europe/London", "03-28T01:00 03-29T00:30"),
    "London back": ("30 1 * * *", "Europe/London", "10-31T00:30 11-01T01:30"),
    "two in a gap": ("15,45 2 * * *", "America/New_York", "03-14T07:00 03-15T06:15"),
    "none in a gap": ("*/20 2 * * *", "Europe/Berlin", "03-27T01:40 03-29T00:00"),
    "both times": ("*/20 2 * * *", "Europe/Berlin", THIRDS),
    "gap at midnight": ("30 0 * * *", "America/Santiago", "09-04T04:30 09-05T04:00"),
}


@pytest.mark.full
@pytest.mark.parametrize("case", CASES)
async def test_jobs_come_at_these_times_and_at_no_others(fleet, case):
    cron, zone, times = CASES[case]
    expected = [utc(each) for each in times.split()]
    await fleet.advance(expected[0] - MINUTE - fleet.clock.now())
    await fleet.start(cron, zone=zone)
    record = await fleet.jobs.schedules.get("s")
    for number, at in enumerate(expected):
        assert fleet.jobs.schedules.next(record, 1) == [at]
        await fleet.advance(at - 20 * SECOND - fleet.clock.now())
        assert fleet.ran() == expected[:number]
        await fleet.advance(20 * SECOND)
    assert fleet.ran() == [each.due_at for each in await fleet.history()] == expected


@pytest.mark.full
@on("memory")
@pytest.mark.parametrize(
    ("zone", "change", "repeated_minutes"),
    [
        ("Europe/Berlin", "03-28T01:00", 0),
        ("Europe/Berlin", "10-31T01:00", 60),
        ("America/New_York", "03-14T07:00", 0),
        ("America/New_York", "11-07T06:00", 60),
        ("Australia/Lord_Howe", "10-02T15:30", 0),
        ("Australia/Lord_Howe", "04-03T15:00", 30),
    ],
)
async def test_every_minute_over_a_clock_change_with_three_workers_and_restarts(fleet, zone, change, repeated_minutes):
    crons = {"elapsed": "* * * * *", "wall-clock": "0-59 0-23 * * *", "nightly": "15,45 1,2 * * *"}
    options = {"zone": zone, "misfire": Misfire.ALL, "overlap": Overlap.ALLOW}
    after, until, choose = utc(change) - 1.5 * HOUR, utc(change) + 1.5 * HOUR, random.Random(change)
    await fleet.advance(after - fleet.clock.now())
    workers = [await fleet.start(crons, **options) for _ in range(3)]
    for minute in range(0, 180, 3):
        restarted = choose.sample(range(3), 3 if minute % 45 == 0 else int(minute % 15 == 0))
        for number in restarted:
            await fleet.stop(workers[number])
        for _ in range(3):
            await fleet.advance(MINUTE)
        for number in restarted:
            workers[number] = await fleet.start(crons, **options)

    assert (len(fleet.ran("elapsed")), len(fleet.ran("wall-clock"))) == (180, 180 - repeated_minutes)
    for name, cron in crons.items():
        assert fleet.ran(name) == occurrences(cron, zone, after, until)
