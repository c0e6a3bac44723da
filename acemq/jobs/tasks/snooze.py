"""`JobSnooze` and `JobRestart`: the outcomes with which a handler lets its job run again."""

import logging

from msgspec.structs import replace

from acemq.core.ack import Ack, Verdict
from acemq.core.clock import Duration
from acemq.errors import FatalError
from acemq.jobs.limits import check_span
lazy from acemq.jobs.tasks.calls import Call, EnqueueOptions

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


class JobRestart(Ack):
    """Runs a workflow again at once, with new arguments and without its records: `return JobRestart(task.call(…))`.

    The job keeps its id, keys, lock, expiry and signals. Its waits read each name of a signal as a queue, and its steps
    get new values of `step_key`. The run's open transaction is rolled back, so write in steps.

    `call` is one of the same task, without options. A task with `group_rate` adds `options(group=job.group)`.
    """

    __slots__ = ("call",)

    def __init__(self, call: Call) -> None:
        if not isinstance(call, Call):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise FatalError(f"JobRestart got a {type(call).__name__}; write JobRestart(task.call(…))")
        if replace(call.options, group=None, stored_headers={}) != EnqueueOptions():
            raise FatalError("JobRestart got a call with options, but a job keeps its own; write task.call(…)")
        super().__init__(Verdict.IN_PROGRESS)
        self.call = call

    def __eq__(self, other: object) -> bool:
        return isinstance(other, JobRestart) and self.call == other.call

    def __hash__(self) -> int:
        return hash(self.call.payload)

    def __repr__(self) -> str:
        return f"<JobRestart of {self.call.task}>"


def is_snooze(result: object) -> bool:
    return isinstance(result, Ack) and result.verdict is Verdict.IN_PROGRESS


def warn_of_snoozed_writes(task: str) -> None:
    if task not in _WARNED:
        _WARNED.add(task)
        log.warning(
            "task %r has written and then returned a snooze, which rolls back these writes. To keep them, "
            "enqueue the next run as a new job with delay=, and return None. "
            "Before a JobRestart, write in a step with once()",
            task,
        )
