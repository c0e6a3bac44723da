"""CRON expressions: what they mean, and what is refused. Case JC-55."""

import os
import random
from datetime import UTC, datetime, timedelta

import pytest

from acemq import ConfigurationError, ScheduleError
from acemq.jobs import Cron
from tests.jobs.schedules import reference
from tests.jobs.schedules.reference import utc

ZONES = (
    *("UTC", "Europe/London", "Europe/Berlin", "Europe/Dublin", "Europe/Moscow", "America/New_York", "America/Havana"),
    *("America/Santiago", "America/Sao_Paulo", "America/St_Johns", "America/Nuuk", "America/Caracas", "Asia/Tehran"),
    *("Asia/Kathmandu", "Africa/Casablanca", "Australia/Sydney", "Australia/Lord_Howe", "Pacific/Chatham"),
    *("Pacific/Apia", "Antarctica/Troll"),
)


def between(expression, after, until, zone="UTC"):
    return list(Cron(expression, zone).between(utc(after) - timedelta.resolution, utc(until) - timedelta.resolution))


@pytest.mark.parametrize(
    ("expression", "after", "until", "days"),
    [
        ("0 0 13 * 5", "08-01", "09-01", [6, 13, 20, 27]),
        ("0 0 12 * 5", "08-01", "09-01", [6, 12, 13, 20, 27]),
        ("0 0 */3 * 1", "03-01", "04-01", [1, 22]),
        ("0 0 LW * *", "01-01", "2028-01-01", [29, 26, 31, 30, 31, 30, 30, 31, 30, 29, 30, 31]),
        ("0 0 15W may,AUG *", "01-01", "12-01", [14, 16]),
        ("0 0 1W 5 *", "01-01", "12-01", [3]),
        ("0 0 * * FRI#2", "01-01", "04-01", [8, 12, 12]),
        ("0 0 ? * 5L", "01-01", "03-01", [29, 26]),
        ("0 0 1,L-3,L 2 ?", "01-01", "12-01", [1, 25, 28]),
        ("0 0 * * SAT-SUN", "01-01", "01-08", [2, 3]),
        ("0 0 5/10 * *", "01-01", "02-01", [5, 15, 25]),
        ("@weekly", "01-01", "01-15", [3, 10]),
    ],
)
def test_an_expression_is_due_on_its_days(expression, after, until, days):
    assert [at.day for at in between(expression, after, until)] == days


@pytest.mark.parametrize(
    ("expression", "listed"),
    [
        ("58-1 22-2 1 * *", "58,59,0,1 22,23,0,1,2 1 * *"),
        ("0 0 30-2 NOV-FEB *", "0 0 30,31,1,2 11,12,1,2 *"),
        ("0 0 * * FRI-MON", "0 0 * * 5,6,0,1"),
        ("0 0 * * 6-0", "0 0 * * 6,0"),
        ("0 0 * * 7-1", "0 0 * * 0,1"),
        ("0 0 * * WED-SUN/2", "0 0 * * 3,5,0"),
    ],
)
def test_a_range_may_pass_the_end_of_its_field(expression, listed):
    assert between(expression, "01-01", "2028-01-01") == between(listed, "01-01", "2028-01-01")


def test_days_that_not_every_month_has():
    assert [at.month for at in between("0 12 31 * *", "01-01", "2028-01-01", "Europe/Rome")] == [1, 3, 5, 7, 8, 10, 12]
    assert [at.year for at in between("0 12 29 2 *", "01-01", "2033-01-01")] == [2028, 2032]
    assert Cron("0 12 29 2 *").next(utc("2096-02-29T12:00")) == utc("2104-02-29T12:00")
    assert Cron("0 0 31 2 *").next(utc("01-01")) is None


@pytest.mark.parametrize(
    ("expression", "position", "expected"),
    [
        ("@reboot", 1, "one of @yearly"),
        ("60 * * * *", 1, "a minute from 0 to 59"),
        ("* * * *", 8, "5 fields"),
        ("", 1, "5 fields"),
        ("* * * * * * 2027", 13, "5 fields"),
        ("*/0 * * * *", 3, "a step from 1 to 60"),
        ("*/90 * * * *", 3, "a step from 1 to 60"),
        ("0 22-5/2 * * *", 3, "runs upwards, as it has a step"),
        ("0 6 * * ? *", 9, "only in a day field; the order is second"),
        ("30 4 ? * MON *", 6, "only in a day field"),
        ("? * * * *", 1, "only in a day field"),
        ("0  1,,2 * * *", 6, "an hour"),
        ("0 0 32W * *", 5, "a day of the month"),
        ("0 0 * JUNE *", 7, "JAN to DEC"),
        ("0 0 * * 5#6", 11, "from 1 to 5"),
        ("0 ² * * *", 3, "ASCII"),
        ("0," * 100 + "0 * * * *", None, "at most 200"),
        (None, None, "must be a text"),
    ],
)
def test_a_wrong_expression_is_refused_with_its_position(expression, position, expected):
    with pytest.raises(ScheduleError, match=expected) as refused:
        Cron(expression)
    assert refused.value.position == position


def test_any_text_is_an_expression_or_a_schedule_error():
    choose, valid = random.Random(1), 0
    for _ in range(3_000):
        fields = ["1", "1", "*", "*", "*"]
        fields[choose.randrange(5)] = "".join(choose.choices([*"0137*?,-/#LW @\0", "SUN"], k=choose.randint(1, 4)))
        try:
            valid += Cron(" ".join(fields)).count(utc("01-25"), utc("03-02")) > 0
        except ScheduleError:
            continue
    assert valid > 100


@pytest.mark.parametrize(
    "zone", ["Europe/Pariss", "Europe", "", "../UTC", "\0", "localtime", "posixrules", "right/UTC", None]
)
def test_an_unknown_zone_is_refused(zone):
    with pytest.raises(ScheduleError, match="is unknown; expected an IANA name"):
        Cron("@daily", zone)


def test_a_naive_time_is_refused():
    with pytest.raises(ConfigurationError, match="naive"):
        Cron("@daily").next(utc("01-01").replace(tzinfo=None))


def random_expression(choose):
    """Most are due at night, when clocks change."""
    one, number = choose.choice, choose.randint
    fields = (
        one(["", "", "", number(0, 59)]),
        one([0, 30, number(0, 59), "15,45", "*/30"]),
        one([0, 1, 2, 2, 3, 23, "1-3", "0-4/2", number(0, 23), "*/11"]),
        one(["*"] * 5 + [number(1, 31), "25-31", "*/3", "L", f"L-{number(1, 30)}", "LW", f"{number(1, 31)}W"]),
        one(["*", "3,4,9-12", "*/3", number(1, 12)]),
        one(["*", "*", "*", 0, number(1, 7), "5-7", "*/2", f"{number(0, 7)}L", f"{number(0, 7)}#{number(1, 5)}"]),
    )
    return " ".join(map(str, fields))


def compare(expression, after, until):
    local = list(reference.local_times(expression, after, until))
    for zone in ZONES:
        expected = reference.occurrences(expression, zone, after, until, local)
        assert list(Cron(expression, zone).between(after, until)) == expected, (expression, zone)


@pytest.mark.full
def test_a_year_agrees_with_a_second_implementation():
    for seed in range(30):
        compare(random_expression(random.Random(seed)), utc("2011-01-02"), utc("2012-01-02"))


@pytest.mark.full
@pytest.mark.parametrize("seed", range(200 if os.environ.get("ACEMQ_FULL_SCALE") else 10))
def test_twenty_years_agree_with_a_second_implementation(seed):
    compare(random_expression(random.Random(seed)), utc("2008-01-01"), utc("2028-01-01"))


@pytest.mark.parametrize("expression", ["*/15 * * * *", "0,15,45 0-3,23 * * *", "20 0,2 * * *"])
@pytest.mark.parametrize(
    ("zone", "change"),
    [
        ("Europe/Berlin", "03-28T01:00"),
        ("Europe/Berlin", "10-31T01:00"),
        ("America/St_Johns", "2010-11-07T02:31"),  # back over midnight
        ("Pacific/Apia", "2011-12-30T10:00"),  # forward by a day
    ],
)
def test_a_search_may_begin_and_end_anywhere_in_a_clock_change(expression, zone, change):
    cron, after, until = Cron(expression, zone), utc(change) - timedelta(days=1), utc(change) + timedelta(days=1)
    expected = reference.occurrences(expression, zone, after, until)
    for seconds in (900 * quarter + more for quarter in range(-8, 9) for more in (-1, -0.5, 0, 1)):
        at = utc(change) + timedelta(seconds=seconds)
        past = sum(each <= at for each in expected)
        assert (cron.count(after, at), cron.last(after, at), cron.next(at)) == (past, *expected[past - 1 : past + 1])


@pytest.mark.parametrize("zone", ["UTC", "Pacific/Kiritimati", "America/New_York"])
def test_the_ends_of_the_calendar_do_not_overflow(zone):
    cron, first, last = Cron("0 0 1 6 *", zone), datetime.min.replace(tzinfo=UTC), datetime.max.replace(tzinfo=UTC)
    assert (cron.next(first).year, cron.next(last.replace(year=9998)).year, cron.next(last)) == (1, 9999, None)
    assert cron.count(last.replace(year=9998), last) == 1
