"""The log of a saga: what has happened to its steps, in order.

Each entry is a recorded step of the job. Its name has all facts but the result, so a reader needs no codec.
"""

import re
from collections.abc import Iterable
from typing import Literal, NamedTuple, cast, get_args

import msgspec

from acemq.jobs.stores.sagas import SAGA_HEADER, has_begun
from acemq.jobs.values import AttemptRecord, DeadReason, JobRecord, JobState

SAGA_STEP_NAME_LIMIT = 90
"""The rest of the name of a recorded step is for the other facts of an entry."""

type SagaStepState = Literal["done", "failed", "stopped", "undone", "unresolved"]
"""`stopped`: a cancel or the saga's timeout came before the step had succeeded.

`unresolved`: its undo has failed, or it may have had its effect and has no stored result.
"""

BEGAN_STEP = "0. began"
"""Records the start of a saga that has a timeout."""

_ENTRY = re.compile(rf"([0-9]+)\. ({'|'.join(get_args(SagaStepState.__value__))}) (.+) \(attempt ([0-9]+)\)", re.DOTALL)


class LogEntry(NamedTuple):
    number: int
    state: SagaStepState
    step: str
    attempt: int
    """The attempt of the job in which it was written."""

    @property
    def name(self) -> str:
        return f"{self.number}. {self.state} {self.step} (attempt {self.attempt})"


def log_of(recorded: Iterable[str]) -> list[LogEntry]:
    """Return the entries among the names of recorded steps."""
    found = filter(None, map(_ENTRY.fullmatch, recorded))
    return sorted(LogEntry(int(each[1]), cast("SagaStepState", each[2]), each[3], int(each[4])) for each in found)


def is_saga(job: JobRecord) -> bool:
    return SAGA_HEADER in job.headers


class SagaProgress(msgspec.Struct, frozen=True):
    """The progress of the saga of a job."""

    steps: dict[str, SagaStepState]
    """The states of the steps that the saga has reached, in their order.

    A step without an undo function stays `done`.
    """
    is_half_done: bool
    """The job is dead, and its steps may be neither all done nor all undone. A requeue continues it."""

    def __str__(self) -> str:
        return ", ".join(f"{step} {state}" for step, state in self.steps.items()) or "no step has ended"


def progress_of(job: JobRecord, recorded: Iterable[str], runs: Iterable[AttemptRecord]) -> SagaProgress:
    steps: dict[str, SagaStepState] = {entry.step: entry.state for entry in log_of(recorded)}
    is_clean = job.reason in (DeadReason.COMPENSATED, DeadReason.EXPIRED) or not (steps or has_begun(runs))
    return SagaProgress(steps, job.state is JobState.DEAD and not is_clean)
