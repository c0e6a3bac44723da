"""A second implementation of CRON, which shares no code with the first. It converts each local time by itself."""

from calendar import monthrange
from datetime import UTC, datetime, time, timedelta
from functools import cache
from itertools import product
from zoneinfo import ZoneInfo


@cache
def numbers(field, low, high):
    found = set()
    for item in field.split(","):
        span, _, step = item.partition("/")
        ends = [low, high] if span == "*" else [int(each) for each in span.split("-")]
        found.update(range(ends[0], ends[-1] + 1, int(step or 1)))
    return found


@cache
def month_of(first):
    return [first.replace(day=day + 1) for day in range(monthrange(first.year, first.month)[1])]


def is_day(field, day, month):
    if field.endswith("W"):
        target = len(month) if field == "LW" else int(field[:-1])
        workdays = [each for each in month if each.weekday() < 5]
        return target <= len(month) and day == min(workdays, key=lambda each: abs(each.day - target))
    if field.startswith("L"):
        return day.day == len(month) + int(field[1:] or 0)
    return day.day in numbers(field, 1, 31)


def is_weekday(field, day, month):
    if "#" in field or "L" in field:
        same = [each for each in month if each.isoweekday() % 7 == int(field[0]) % 7]
        return day in (same[-1:] if "L" in field else same[int(field[2]) - 1 : int(field[2])])
    return bool({day.isoweekday(), day.isoweekday() % 7} & numbers(field, 0, 7))


def local_times(expression, after, until):
    second, minute, hour, days, months, weekdays = ["0", *expression.split()][-6:]
    times = [time(*each) for each in product(numbers(hour, 0, 23), numbers(minute, 0, 59), numbers(second, 0, 59))]
    combine = all if "*" in (days[0], weekdays[0]) else any
    for number in range(-2, (until - after).days + 3):
        day = after.date() + timedelta(days=number)
        month = month_of(day.replace(day=1))
        if day.month in numbers(months, 1, 12) and combine(
            (is_day(days, day, month), is_weekday(weekdays, day, month))
        ):
            yield from (datetime.combine(day, each) for each in times)


def instants(local, zone):
    """When clocks show a local time: never, once or twice."""
    first, second = zone.utcoffset(local), zone.utcoffset(local.replace(fold=1))
    return [] if first < second else [local - first, local - second]


def occurrences(expression, zone, after, until, local=None):
    zone, is_elapsed, found = ZoneInfo(zone), "*" in "".join(expression.split()[:-3]), set()
    for each in local_times(expression, after, until) if local is None else local:
        shown, later = instants(each, zone), each
        while not shown and not is_elapsed:
            later = later.replace(second=0) + timedelta(minutes=1)
            shown = instants(later, zone)
        found.update(shown if is_elapsed else shown[:1])
    return [at for each in sorted(found) if after < (at := each.replace(tzinfo=UTC)) <= until]


def utc(text):
    """`03-28T01:00` in 2027, or a time with its year."""
    return datetime.fromisoformat(text if text[2] != "-" else f"2027-{text}").replace(tzinfo=UTC)
