"""Reads a CRON expression into the days and the times of day that it names."""

import re
import sys
from array import array
from calendar import SATURDAY, SUNDAY, monthrange
from collections.abc import Callable, Sequence
from datetime import date

import msgspec

from acemq.errors import ScheduleError

MAX_EXPRESSION_LENGTH = 200
_MACROS = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
_UNIT_SECONDS = {"S": 1, "M": 60, "H": 3_600, "D": 86_400}
MAX_INTERVAL_DAYS = 366
_ANY = ("*", "?")
_ORDER = "second (optional), minute, hour, day of the month, month, day of the week"
type _DayTest = Callable[[date], bool]


class CronField(msgspec.Struct, frozen=True):
    what: str
    first: int
    last: int
    names: tuple[str, ...] = ()


_SECOND = CronField("a second", 0, 59)
_MINUTE = CronField("a minute", 0, 59)
_HOUR = CronField("an hour", 0, 23)
_DAY = CronField("a day of the month", 1, 31)
_MONTH = CronField(
    "a month", 1, 12, ("JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC")
)
_WEEKDAY = CronField("a day of the week", 0, 7, ("SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"))


class CronPattern(msgspec.Struct, frozen=True, kw_only=True):
    """The local times of an expression, without a zone."""

    times: Sequence[int]
    """Seconds since midnight, ascending."""
    is_wall_clock: bool
    """Whether it names fixed times of day. With a `*` in second, minute or hour, it follows elapsed time."""
    months: set[int]
    days: list[_DayTest]
    weekdays: list[_DayTest]
    either_day: bool
    """Both day fields are restricted, and so one of them suffices, as in crontab(5)."""
    interval: int | None = None
    """Seconds of `@every`. It has no days, and its `times` are the multiples of the interval."""

    def matches(self, day: date) -> bool:
        if day.month not in self.months:
            return False
        by_day = any(test(day) for test in self.days)
        by_weekday = any(test(day) for test in self.weekdays)
        return (by_day or by_weekday) if self.either_day else (by_day and by_weekday)


class CronToken(msgspec.Struct, frozen=True):
    """A part of an expression, which knows its position for errors."""

    expression: str
    start: int
    end: int

    @property
    def text(self) -> str:
        return self.expression[self.start : self.end].upper()

    def split(self, separator: str, most: int = -1) -> list[CronToken]:
        parts: list[CronToken] = []
        start = self.start
        for text in self.text.split(separator, most):
            parts.append(CronToken(self.expression, start, start + len(text)))
            start += len(text) + 1
        return parts

    def without_suffix(self) -> CronToken:
        return CronToken(self.expression, self.start, self.end - 1)

    def value(self, field: CronField) -> int:
        if self.text in field.names:
            return field.first + field.names.index(self.text)
        if self.text.isdigit() and field.first <= int(self.text) <= field.last:
            return int(self.text)
        names = f", or {field.names[0]} to {field.names[-1]}" if field.names else ""
        raise self.error(f"{field.what} from {field.first} to {field.last}{names}")

    def error(self, expected: str) -> ScheduleError:
        found = repr(self.expression[self.start : self.end]) if self.text else "nothing"
        position = self.start + 1
        text = f"CRON expression {self.expression!r} has {found} at position {position}; expected {expected}"
        return ScheduleError(text, expression=self.expression, position=position)


def parse(expression: object) -> CronPattern:
    """Raises `ScheduleError` with the position of the fault, and what was expected there."""
    if not isinstance(expression, str) or len(expression) > MAX_EXPRESSION_LENGTH:
        text = (
            f"a CRON expression must be a text of at most {MAX_EXPRESSION_LENGTH} characters, such as '0 2 * * *', "
            "or '@every 2s' for an interval"
        )
        raise ScheduleError(text, expression=str(expression))
    if expression.isascii() and (every := re.fullmatch(r"\s*@every\b\s*(.*?)\s*", expression, re.IGNORECASE)):
        return _every(CronToken(expression, *every.span(1)))
    second, minute, hour, day, month, weekday = _fields(expression)
    for token in (second, minute, hour, month):
        if "?" in token.text:  # AWS EventBridge has six fields too, and one of its day fields is always `?`
            raise token.error(f"'?' only in a day field; the order is {_ORDER}, and there is no year")
    seconds = _list(second, _SECOND)
    minutes = _list(minute, _MINUTE)
    hours = _list(hour, _HOUR)
    return CronPattern(
        times=array("i", (3_600 * h + 60 * m + s for h in hours for m in minutes for s in seconds)),
        is_wall_clock="*" not in second.text + minute.text + hour.text,
        days=[_day_test(item) for item in day.split(",")],
        months=set(_list(month, _MONTH)),
        weekdays=[_weekday_test(item) for item in weekday.split(",")],
        either_day=not day.text.startswith(_ANY) and not weekday.text.startswith(_ANY),
    )


def _every(token: CronToken) -> CronPattern:
    number = token.text[:-1]
    unit = _UNIT_SECONDS.get(token.text[-1:], 0)
    interval = int(number) * unit if number.isdigit() else 0
    if not 0 < interval <= MAX_INTERVAL_DAYS * _UNIT_SECONDS["D"]:
        raise token.error(f"a whole number with s, m, h or d, such as 90m, from 1s to {MAX_INTERVAL_DAYS}d")
    times = range(0, sys.maxsize, interval)
    return CronPattern(
        interval=interval, times=times, is_wall_clock=False, months=set(), days=[], weekdays=[], either_day=False
    )


def _fields(expression: str) -> list[CronToken]:
    if foreign := re.search(r"[^\x00-\x7f]", expression):
        raise CronToken(expression, *foreign.span()).error("an ASCII character")
    if macro := _MACROS.get(expression.strip().lower()):
        return _fields(macro)
    fields = [CronToken(expression, *found.span()) for found in re.finditer(r"\S+", expression)]
    if fields and fields[0].text.startswith("@"):
        raise CronToken(expression, fields[0].start, fields[-1].end).error(f"one of {', '.join(_MACROS)}, @every")
    if len(fields) not in (5, 6):
        wrong = fields[6] if len(fields) > 6 else CronToken(expression, len(expression), len(expression))
        raise wrong.error("5 fields (minute, hour, day of the month, month, day of the week), or 6 with seconds first")
    return fields if len(fields) == 6 else [CronToken("0", 0, 1), *fields]


def _list(token: CronToken, field: CronField) -> list[int]:
    return sorted({value for item in token.split(",") for value in _range(item, field)})


def _range(item: CronToken, field: CronField) -> Sequence[int]:
    span, *step = item.split("/", 1)
    low, *high = span.split("-", 1)
    highest = 6 if field is _WEEKDAY else field.last  # 7 is Sunday again
    if span.text in _ANY:
        first = field.first
        last = highest
    elif high:
        first = low.value(field)
        last = high[0].value(field)
        if field is _WEEKDAY and first and high[0].text == "SUN":  # MON-SUN runs upwards, and so may have a step
            last = 7
    else:
        first = low.value(field)
        last = max(first, highest) if step else first
    if last < first:
        if step:  # libraries disagree on where the step continues after the end of the field
            raise span.error("a range that runs upwards, as it has a step; list the values instead")
        return [*range(first, field.last + 1), *range(field.first, last + 1)]
    return range(first, last + 1, step[0].value(CronField("a step", 1, highest - field.first + 1)) if step else 1)


def _day_test(item: CronToken) -> _DayTest:
    if item.text == "LW":
        return lambda day: day.day == _nearest_workday(day, _last_day(day))
    if item.text == "L" or item.text.startswith("L-"):
        before = 0 if item.text == "L" else item.split("-", 1)[1].value(CronField("a number of days", 0, 30))
        return lambda day: day.day == _last_day(day) - before
    if item.text.endswith("W"):
        near = item.without_suffix().value(_DAY)
        return lambda day: near <= _last_day(day) and day.day == _nearest_workday(day, near)
    days = _range(item, _DAY)
    return lambda day: day.day in days


def _weekday_test(item: CronToken) -> _DayTest:
    if "#" in item.text:
        name, number = item.split("#", 1)
        weekday = name.value(_WEEKDAY) or 7
        week = number.value(CronField("a number", 1, 5))
        return lambda day: day.isoweekday() == weekday and (day.day + 6) // 7 == week
    if item.text.endswith("L") and item.text != "L":
        weekday = item.without_suffix().value(_WEEKDAY) or 7
        return lambda day: day.isoweekday() == weekday and day.day + 7 > _last_day(day)
    weekdays = {each or 7 for each in _range(item, _WEEKDAY)}
    return lambda day: day.isoweekday() in weekdays


def _last_day(month: date) -> int:
    return monthrange(month.year, month.month)[1]


def _nearest_workday(month: date, day: int) -> int:
    """Return the nearest day from Monday to Friday within the month."""
    weekday = month.replace(day=day).weekday()
    if weekday == SATURDAY:
        return day - 1 if day > 1 else day + 2
    if weekday == SUNDAY:
        return day + 1 if day < _last_day(month) else day - 2
    return day
