"""The geometry of a chart. Templates draw it as SVG, with the same numbers as a table."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

import msgspec

from acemq.jobs.values import Point

MINUTE = timedelta(minutes=1)
MINUTES_SHOWN = 60
HEIGHT = 100
_FAILURES = ("retried", "dead", "lost")


class ChartBar(msgspec.Struct, frozen=True):
    at: datetime
    value: int
    failed: int = 0
    """Part of `value`."""


class BarChart(msgspec.Struct, frozen=True):
    bars: Sequence[ChartBar]
    slots: int
    """Width in bars. The newest bar is at the right end."""

    @property
    def peak(self) -> int:
        return max((each.value for each in self.bars), default=0)

    def path(self, part: str) -> str:
        """Return the outline of all bars, each 10 units apart. `part`: `value` or `failed`."""
        heights = enumerate((getattr(each, part) for each in self.bars), self.slots - len(self.bars))
        scale = HEIGHT / (self.peak or 1)
        return "".join(f"M{at * 10 + 1} {HEIGHT}v-{max(round(n * scale), 2)}h8V{HEIGHT}z" for at, n in heights if n)


def first_minute(now: datetime) -> datetime:
    return now.replace(second=0, microsecond=0) - (MINUTES_SHOWN - 1) * MINUTE


def runs_chart(points: Iterable[Point], since: datetime) -> BarChart:
    ended, failed = Counter[datetime](), Counter[datetime]()
    for point in points:
        ended[point.at] += point.count
        failed[point.at] += point.count if point.outcome in _FAILURES else 0
    minutes = (since + number * MINUTE for number in range(MINUTES_SHOWN))
    return BarChart([ChartBar(at, ended[at], failed[at]) for at in minutes], MINUTES_SHOWN)
