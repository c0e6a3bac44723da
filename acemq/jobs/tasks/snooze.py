"""`JobSnooze`: the outcome with which a handler puts its job off."""

import logging

from acemq.core.ack import Ack, Verdict
from acemq.core.clock import Duration
from acemq.jobs.limits import check_span

log = logging.getLogger("acemq")

_WARNED: set[str] = set()
"""Each task gets one warning about the writes that its snooze has rolled back."""


class JobSnooze(Ack):
    """Runs the job again after `delay`, without using an attempt: `return JobSnooze(timedelta(hours=6))`.

    `delay` is at most ten years. Beyond `max_age` of the task or the expiry of the job, the job is dead as `expired`.
    The run's open transaction is rolled back. It is not for handlers of messages.
    """

    __slots__ = ()

    def __init__(self, delay: Duration) -> None:
        super().__init__(Verdict.IN_PROGRESS, None, check_span("delay", delay))

    def __repr__(self) -> str:
        return f"JobSnooze({self.delay!r})"


def is_snooze(result: object) -> bool:
    return isinstance(result, Ack) and result.verdict is Verdict.IN_PROGRESS


def warn_of_snoozed_writes(task: str) -> None:
    if task not in _WARNED:
        _WARNED.add(task)
        log.warning(
            "task %r has written and then returned a snooze, which rolls back these writes. To keep them, "
            "enqueue the next run as a new job with delay=, and return None",
            task,
        )
