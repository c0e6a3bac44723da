"""The geometry of a chart. Templates draw it as SVG, with the same numbers as a table."""

from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from typing import NamedTuple

import msgspec

from acemq.ops.base.trend import Trend
from acemq.ops.jobs.runs import MINUTE, TREND_MINUTES, first_step

HEIGHT = 100
MIN_BAR_PERCENT = 0.8
"""A step of a second stays visible beside a wait of a week."""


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

    def path(self, part: str, lowest: int = 2) -> str:
        """Return the outline of all bars, each 10 units apart. `part`: `value` or `failed`.

        `lowest`: the height at which a bar is still seen, in percent.
        """
        heights = enumerate((getattr(each, part) for each in self.bars), self.slots - len(self.bars))
        scale = HEIGHT / (self.peak or 1)
        tops = ((at * 10 + 1, max(round(n * scale), lowest)) for at, n in heights if n)
        return "".join(f"M{left} {HEIGHT}v-{height}h8V{HEIGHT}z" for left, height in tops)


def trend_chart(trend: Trend, now: datetime, step: timedelta = MINUTE, steps: int = TREND_MINUTES) -> BarChart:
    last = first_step(now, step, 1)
    runs = dict(enumerate(trend.runs))
    failed = dict(enumerate(trend.failed))
    bars = [ChartBar(last - ago * step, runs.get(ago, 0), failed.get(ago, 0)) for ago in range(steps)]
    return BarChart(bars[::-1], steps)


class DurationBar(NamedTuple):
    took: timedelta
    left: float
    width: float
    """In percent of the axis, as is `left`."""


class TimeAxis[T]:
    """Spans the entries of a timeline or the parts of a tree, from the first beginning to the last end."""

    def __init__(self, entries: Sequence[T], period_of: Callable[[T], tuple[datetime, datetime] | None]) -> None:
        self._period_of = period_of
        times = [time for each in entries for time in period_of(each) or ()]
        self._start = min(times, default=datetime.min)
        self.length = max(times, default=datetime.min) - self._start

    def bar(self, entry: T) -> DurationBar | None:
        if (period := self._period_of(entry)) is None:
            return None
        began, ended = period
        whole = self.length or timedelta.resolution
        width = max(100 * (ended - began) / whole, MIN_BAR_PERCENT)
        left = min(100 * (began - self._start) / whole, 100 - width)
        return DurationBar(ended - began, round(left, 2), round(width, 2))
