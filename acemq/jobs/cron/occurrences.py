"""The instants at which a CRON expression is due. Within this module an instant is whole seconds since 1970."""

from bisect import bisect_left
from collections import deque
from collections.abc import Iterator
from datetime import UTC, date, datetime, timedelta, tzinfo
from difflib import get_close_matches
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError, available_timezones

from acemq.errors import ConfigurationError, ScheduleError
from acemq.jobs.cron.parsing import parse

HORIZON = timedelta(days=8 * 365 + 2)
"""How far ahead the next occurrence is sought. Leap days can be eight years apart."""
MAX_ZONE_LENGTH = 64
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_SECOND = timedelta(seconds=1)
_DAY_SECONDS = 86_400

# Occurrences are sought between these times. Beyond them, some zones have no local time.
_EARLIEST = datetime(1, 1, 2, tzinfo=UTC)
_LATEST = datetime(9999, 12, 31, tzinfo=UTC)

_NOT_ZONES = ("localtime", "posix", "right/")
"""Beginnings of files among the zones that differ from host to host, or count leap seconds."""


class Cron:
    """A CRON expression in a time zone: `Cron("30 2 * * MON-FRI", "Europe/Paris")`.

    The fields are minute, hour, day of the month, month, and day of the week. With six, seconds come first. As day of
    the month, `L` is the last day, `L-3` three days before it, `15W` the weekday nearest to the 15th, and `LW` the last
    weekday. As day of the week, `FRI#2` is the second Friday, and `5L` the last. Sunday is 0 or 7; Quartz counts
    from 1, so write names in its expressions. A range without a step may wrap, as `22-5` does. In a day field, `?`
    means `*`. If neither day field begins with `*` or `?`, a match in one suffices: `0 0 13 * FRI` is every 13th and
    every Friday. The macros are `@hourly`, `@daily`, `@midnight`, `@weekly` (Sunday), `@monthly`, `@yearly` and
    `@annually`.

    A fixed time of day occurs once when clocks change: at the end of a gap, or the first time in a repeated hour. An
    expression with `*` in second, minute or hour occurs whenever the local clock shows a matching time.
    `@every 90m` occurs at each multiple of its interval since 1970, in any zone.

    Results are in UTC. In every method, `after` is exclusive and `until` is inclusive.
    """

    def __init__(self, expression: str, zone: str = "UTC") -> None:
        """Raises `ScheduleError` for a wrong expression or an unknown zone."""
        self.expression = expression
        self.zone = zone
        self._pattern = parse(expression)
        self.tzinfo = _find_zone(zone, expression)
        self._last_matching_day: int | None = None

    def next(self, after: datetime) -> datetime | None:
        """Return the next occurrence. `None`: there is none within eight years."""
        _seconds(after)  # refuses a wrong time before the addition does
        return next(self.between(after, min(after, _LATEST - HORIZON) + HORIZON), None)

    def between(self, after: datetime, until: datetime) -> Iterator[datetime]:
        """Return the occurrences, the earliest first."""
        return (self._instant(base, index) for base, indexes in self._runs(after, until) for index in indexes)

    def count(self, after: datetime, until: datetime) -> int:
        """Count the occurrences. The cost depends on the number of days only."""
        return sum(len(indexes) for _, indexes in self._runs(after, until))

    def last(self, after: datetime, until: datetime) -> datetime | None:
        """Return the latest occurrence, if there is one."""
        for base, indexes in deque(self._runs(after, until), maxlen=1):
            return self._instant(base, indexes[-1])
        return None

    def _instant(self, base: int, index: int) -> datetime:
        return _EPOCH + timedelta(seconds=base + self._pattern.times[index])

    def _runs(self, after: datetime, until: datetime) -> Iterator[tuple[int, range]]:
        """Yield the occurrences in groups: an instant, and the indexes of the times of day to add to it.

        Each step covers the time until the next local midnight or clock change.
        """
        start = _seconds(after) + 1
        stop = _seconds(until) + 1
        is_wall_clock = self._pattern.is_wall_clock
        if interval := self._pattern.interval:
            if instants := range(start + -start % interval, stop, interval):
                yield instants[0], range(len(instants))
            return
        before, _ = self._clock_at(start - 1)
        while start < stop:
            offset, is_repeated = clock = self._clock_at(start)
            midnight = start - (start + offset) % _DAY_SECONDS
            end = self._next_change(clock, start, min(midnight + _DAY_SECONDS, stop))
            if is_wall_clock and before < offset and self._matches_in_gap(start + before, start + offset):
                yield start - self._pattern.times[0], range(1)
                start += 1  # a regular occurrence at this instant is the same one
            if not (is_wall_clock and is_repeated) and (indexes := self._matching(start + offset, end + offset)):
                yield midnight, indexes
            start = end
            before = offset

    def _clock_at(self, instant: int) -> tuple[int, int]:
        """Return the zone's offset in seconds, and 1 if its clocks show this time for the second time."""
        if self.tzinfo is UTC:
            return 0, 0
        local = datetime.fromtimestamp(instant, self.tzinfo)
        return (local.utcoffset() or timedelta()) // _SECOND, local.fold

    def _next_change(self, clock: tuple[int, int], start: int, end: int) -> int:
        if self._clock_at(end - 1) == clock:
            return end
        return start + bisect_left(range(start, end), True, key=lambda instant: self._clock_at(instant) != clock)

    def _matching(self, start: int, end: int) -> range:
        """Return the indexes of the times from local time `start` to before `end`, on the day of `start`."""
        day, second = divmod(start, _DAY_SECONDS)
        times = self._pattern.times
        indexes = range(bisect_left(times, second), bisect_left(times, second + end - start))
        if indexes and day != self._last_matching_day:
            if not self._pattern.matches(date.fromordinal(_EPOCH.toordinal() + day)):
                return range(0)
            self._last_matching_day = day
        return indexes

    def _matches_in_gap(self, start: int, end: int) -> bool:
        next_day = start - start % _DAY_SECONDS + _DAY_SECONDS
        return bool(self._matching(start, end) or self._matching(next_day, end))

    def __repr__(self) -> str:
        return f"Cron({self.expression!r}, {self.zone!r})"


def _seconds(at: object) -> int:
    if not isinstance(at, datetime):
        raise ConfigurationError(f"{at!r} must be a datetime with a time zone, for example datetime.now(UTC)")
    if at.utcoffset() is None:
        raise ConfigurationError(f"{at.isoformat()} is naive; give it a time zone, for example UTC")
    return (min(max(at, _EARLIEST), _LATEST) - _EPOCH) // _SECOND


def _find_zone(name: object, expression: str) -> tzinfo:
    if name == "UTC":  # needs no database of zones
        return UTC
    advice = "expected an IANA name as text, such as 'Europe/Paris'"
    if isinstance(name, str) and len(name) <= MAX_ZONE_LENGTH and not name.startswith(_NOT_ZONES):
        try:
            return ZoneInfo(name)
        except ZoneInfoNotFoundError, ValueError, OSError:
            known = {each.lower(): each for each in available_timezones()}
            if not known:
                advice = "this host has no time zones: pip install 'acemq[jobs]'"
            elif similar := get_close_matches(name.lower(), known, 1):
                advice = f"expected an IANA name, such as {known[similar[0]]!r}"
    raise ScheduleError(f"time zone {name!r:.100} is unknown; {advice}", expression=expression)
