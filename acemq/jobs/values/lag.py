"""The lag of a queue."""

from datetime import datetime, timedelta

import msgspec

from acemq.jobs.values import QueueView

LATE_AFTER = timedelta(seconds=60)
"""Lag from which the commands ask for attention."""


class Lag(msgspec.Struct, frozen=True):
    """The time for which the oldest due job of a queue has waited. Jobs that are due later do not count."""

    runnable: timedelta
    """Lag of the jobs that wait only for a worker."""
    paused: timedelta
    """Lag of the jobs that wait for the end of a pause."""
    held: timedelta
    """Lag of the jobs that wait for a circuit breaker or a rate limit."""


def lag_of(queue: QueueView, now: datetime) -> Lag:
    oldest = queue.oldest_due, queue.oldest_paused, queue.oldest_held
    return Lag(*(max(now - (due or now), timedelta()) for due in oldest))
