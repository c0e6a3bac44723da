"""The recent runs of a queue, minute by minute. Jobs and messages are judged by the same numbers."""

from collections.abc import Iterable
from itertools import zip_longest

import msgspec

MIN_MINUTES = 2
"""The current minute may have only begun, so the one before it always counts."""
ENOUGH_RUNS = 10
MIN_FAILED_RUNS = 5


class Trend(msgspec.Struct, frozen=True):
    """Runs that ended in each minute of the clock, the current minute first. Minutes beyond the end had none."""

    runs: tuple[int, ...] = ()
    failed: tuple[int, ...] = ()
    """Part of `runs`."""

    @staticmethod
    def sum_of(trends: Iterable[Trend]) -> Trend:
        parts = list(trends)
        runs = zip_longest(*(each.runs for each in parts), fillvalue=0)
        failed = [each.failed for each in parts]
        return Trend(tuple(map(sum, runs)), tuple(map(sum, zip_longest(*failed, fillvalue=0))))

    def per_minute(self, second: int) -> tuple[float, float]:
        """Return the rates of runs and of failed runs. `second`: how far the current minute has come."""
        minutes = MIN_MINUTES - 1 + second / 60
        return sum(self.runs[:MIN_MINUTES]) / minutes, sum(self.failed[:MIN_MINUTES]) / minutes

    def failing(self, *, is_retrying: bool) -> tuple[int, int] | None:
        """Return the numbers of failed and of all recent runs, if most have failed.

        Retries become rare as their delays grow. So while work `is_retrying`, older minutes count until there are
        enough runs to judge.
        """
        runs = failed = 0
        for minute, (ended, bad) in enumerate(zip_longest(self.runs, self.failed, fillvalue=0)):
            if minute >= MIN_MINUTES and (runs >= ENOUGH_RUNS or not is_retrying):
                break
            runs = runs + ended
            failed = failed + bad
        return (failed, runs) if failed >= MIN_FAILED_RUNS and 2 * failed > runs else None
