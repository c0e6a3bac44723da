"""CRON expressions and their occurrences. An input is an expression, a zone, and a text that selects the time.

Only `ScheduleError` is raised. The occurrences around a clock change are exactly those that the docstring of `Cron`
promises, and `next`, `between`, `count` and `last` agree.
"""

from bisect import bisect_left
from contextlib import nullcontext
from datetime import UTC, datetime, timedelta
from functools import cache
from itertools import islice
from random import Random
from zoneinfo import available_timezones

from acemq import ScheduleError
from acemq.jobs.cron import Cron
from acemq.jobs.cron.parsing import parse
from tests.fuzz.inputs import joined, texts

SECOND, DAY = timedelta(seconds=1), timedelta(days=1)
COMPARED = 5
"""Occurrences that are compared with the definition."""
ZONES = sorted(available_timezones() - {"localtime"})
ENDS_OF_TIME = datetime.min.replace(tzinfo=UTC), datetime.max.replace(tzinfo=UTC)

SEEDS = [
    joined("30 2 * * *", "Europe/Paris"),
    joined("*/20 */15 0-3 ? JAN-DEC MON-SUN/2", "Australia/Lord_Howe"),
    joined("0,30 0,23 * * *", "Pacific/Apia"),
    joined("0 22-3 LW,L-2,15W * 5L,FRI#2"),
    joined("0 0 29 2 *", "UTC"),
    joined("@daily", "America/Sao_Paulo"),
    joined("@every 90m"),
]
WORDS = ["@every ", "@yearly", "@hourly", " * ", "*/", "L-", "LW", "#5", "SUN", "SAT", "FEB", "DEC", "59", "31", "366d"]


def checker():
    return nullcontext(check)


def check(data):
    expression, zone, _ = texts(data, 3)
    random = Random(data)
    # An unknown zone takes as long as a hundred other inputs.
    zone = zone if zone in ZONES or random.random() < 0.002 else random.choice(ZONES)
    if cron := _read(expression, zone):
        after = _clock_change(cron.tzinfo, random.choice((1893, 1945, 1994, 2011, 2027, 2400)), random.choice((1, 7)))
        after -= SECOND * random.choice((0, 1, 2, random.uniform(-7_200, 7_200), random.uniform(0, 200_000)))
        _check_occurrences(cron, after, after + DAY * random.choice((0.1, 2, 35)), random)
        if random.random() < 0.02:  # it may search eight years
            after = random.choice((after, *ENDS_OF_TIME))
            assert (found := cron.next(after)) is None or (found > after and cron.count(after, found) == 1)


def _read(expression, zone):
    try:
        return Cron(expression, zone)
    except ScheduleError as error:
        refusal = error
    assert refusal.expression == expression
    assert refusal.position is None or 1 <= refusal.position <= len(expression) + 1
    assert str(refusal).isprintable()
    return None


@cache
def _clock_change(zone, year, month):
    """Return an instant of this half year at which the offset changes, or else its end."""
    start = datetime(year, month, 2, tzinfo=UTC)
    first = _offset(start, zone)
    return start + SECOND * bisect_left(
        range(184 * 86_400), True, key=lambda n: _offset(start + SECOND * n, zone) != first
    )


def _offset(instant, zone):
    return instant.astimezone(zone).utcoffset()


def _check_occurrences(cron, after, until, random):
    found = list(islice(cron.between(after, until), COMPARED))
    assert found == sorted(set(found))
    assert all(after < each <= until for each in found)
    end = found[-1] if len(found) == COMPARED else until
    assert cron.count(after, end) == len(found)
    assert cron.last(after, end) == (found[-1] if found else None)
    assert not found or cron.next(after) == found[0]
    middle = after + (until - after) * random.random()
    assert cron.count(after, middle) + cron.count(middle, until) == cron.count(after, until)

    pattern, in_utc = parse(cron.expression), Cron(cron.expression.swapcase())
    candidates = {*found, (after + SECOND).replace(microsecond=0)}
    for offset in {_offset(after, cron.tzinfo), _offset(end, cron.tzinfo)}:
        candidates |= {local - offset for local in islice(in_utc.between(after + offset, end + offset), COMPARED)}
    assert found == sorted(each for each in candidates if after < each <= end and _is_due(each, pattern, cron, in_utc))


def _is_due(instant, pattern, cron, in_utc):
    """The definition of an occurrence, for one instant."""
    if pattern.interval:
        return instant.timestamp() % pattern.interval == 0
    local = instant.astimezone(cron.tzinfo)
    second = 3_600 * local.hour + 60 * local.minute + local.second
    index = bisect_left(pattern.times, second)
    matches = second in pattern.times[index : index + 1] and pattern.matches(local.date())
    if not pattern.is_wall_clock:
        return matches
    shown_before = (instant - SECOND).astimezone(cron.tzinfo).replace(tzinfo=UTC)
    ends_gap_with_match = in_utc.count(shown_before, local.replace(tzinfo=UTC) - SECOND) > 0
    return (matches and not local.fold) or ends_gap_with_match
