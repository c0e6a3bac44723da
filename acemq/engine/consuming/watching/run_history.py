"""The recent runs of one consumer, for operators. They are taken from its counters, so a success costs nothing."""

from datetime import datetime

import msgspec

from acemq._util.dicts import drop_oldest
from acemq.core.clock import Clock
from acemq.engine.consuming.settling.outcomes import ConsumerCounters, CopyTarget, Decision

MINUTES_KEPT = 30


class LastRun(msgspec.Struct, frozen=True):
    at: datetime
    error: str = ""


class RunHistory:
    """Runs and failures by the minute of the clock, and the last run of each outcome."""

    def __init__(self, counters: ConsumerCounters, clock: Clock) -> None:
        self.last: dict[CopyTarget, LastRun] = {}
        """The last run for each destination of a message: `none` is a success, and `own queue` a retry."""
        self._counters = counters
        self._clock = clock
        self._succeeded = self._failed = 0
        self._minutes: dict[int, tuple[int, int]] = {}

    def note_failure(self, decision: Decision) -> None:
        text = decision.reason or decision.error_header or ""
        if decision.error is not None and text != (kind := type(decision.error).__name__):
            text = f"{kind}: {text}"
        self.last[decision.outcome.copy] = LastRun(self._clock.now(), text)

    def sample(self) -> int:
        """Add the runs since the last call to the current minute, and return their number."""
        counters = self._counters
        all_failed = counters.retried + counters.rejected + counters.dead_lettered + counters.parked
        succeeded = counters.acked - self._succeeded
        failed = all_failed - self._failed
        if succeeded or failed:
            self._succeeded = counters.acked
            self._failed = all_failed
            minute = self._minute()
            runs, bad = self._minutes.get(minute, (0, 0))
            self._minutes[minute] = runs + succeeded + failed, bad + failed
            drop_oldest(self._minutes, keep=MINUTES_KEPT)
        if succeeded:
            self.last["none"] = LastRun(self._clock.now())
        return succeeded + failed

    def by_minute(self) -> tuple[tuple[int, ...], tuple[int, ...]]:
        """Return the runs and the failed ones of each minute, from the current one back to the oldest that has any."""
        now = self._minute()
        count = min(now + 1 - min(self._minutes, default=now + 1), MINUTES_KEPT)
        minutes = [self._minutes.get(now - back, (0, 0)) for back in range(count)]
        return tuple(runs for runs, _ in minutes), tuple(failed for _, failed in minutes)

    def _minute(self) -> int:
        return int(self._clock.now().timestamp() // 60)
