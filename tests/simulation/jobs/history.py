"""What happened in a run of jobs, recorded outside acemq. A job is named by its label, or by its occurrence."""

from dataclasses import dataclass, field
from math import inf
from typing import Literal

from tests.simulation.history import Incident

ENDED = ("succeeded", "duplicate", "dead")
ACTIVE = ("pending", "running")

DEATHS = {"kill", "crash", "forced_stop", "unsettled_stop"}
SILENCES = {"cut", "freeze", "slow_call", "slow_answer"}
"""These keep one worker from the store, while others may reach it."""
DELAYS = {*SILENCES, "store_away", "lost_answer"}
STOPS = {"stop", "forced_stop", "unsettled_stop"}


@dataclass
class Enqueued:
    """An enqueue that has returned, or whose job its caller has found after an error."""

    label: str
    began: float
    ended: float
    job: str
    """The job of its handle. It is another one if that has the dedupe key."""
    was_new: bool


@dataclass
class Change:
    """A job as the store showed it after a call that changed it. A fetched job counts as pending."""

    label: str
    at: float
    store_time: float
    call: str
    process: str
    state: Literal["pending", "running", "succeeded", "duplicate", "dead"]
    reason: str | None
    attempt: int
    fence: int
    fetched: float | None
    due: float
    """By the store's clock."""


@dataclass
class StoredCall:
    """The call of a job, as the store showed it after an enqueue that has made or replaced it."""

    label: str
    at: float
    call: str | None
    """The label of that enqueue. `None`: a schedule has made the job."""
    store_time: float
    due: float


@dataclass
class Run:
    """One call of a handler."""

    label: str
    process: str
    began: float
    attempt: int
    fence: int
    results: dict[str, str]
    """The results of its dependencies."""
    call: str | None
    """The enqueue whose headers it has got."""
    ended: float = inf
    result: str = "running"
    """`ok`, `killed`, `stopped` for a cancellation or an error of a step, `suspended`, or the trouble of its job."""
    cancelled: str | None = None
    """Its `job.cancelled` at its end."""
    key: str = ""
    """Its argument."""
    scheduled_for: float = 0


@dataclass
class Step:
    """One call of the function of a step, or one return of `job.step`."""

    label: str
    name: str
    at: float
    kind: Literal["began", "worked", "returned"]
    fence: int
    value: int | None = None
    """The function returns the fencing token of its run."""


@dataclass
class SagaCall:
    """One call of a step of a saga, or of its undo function."""

    label: str
    step: int
    is_undo: bool
    fence: int
    at: float
    ended: float = inf
    has_worked: bool = False
    has_failed: bool = False
    """By an error or at a time limit, and not because its run was to end."""
    answer: Literal["result", "error", "fatal", "lost"] | None = None
    """`None`: a time limit, a stop or a crash has cut it off."""


@dataclass
class Wait:
    """What a handler has seen at one of its waits."""

    label: str
    name: str
    at: float
    store_time: float
    fence: int
    kind: Literal["reached", "suspended", "continued"]
    value: int | Literal["timeout"] | None


@dataclass
class Signalled:
    """A signal or a timeout as the store has answered it. Its sender may have lost the answer."""

    label: str
    name: str
    at: float
    store_time: float
    value: int | Literal["timeout"]
    result: Literal["first", "later", "refused"]
    due: float
    """Of its job, after the call."""


@dataclass
class Turn:
    """A job of a fetch, in a scenario with groups. The jobs without one have the group `""`."""

    label: str
    at: float
    line: tuple[str, str, int]
    """The process, the queue and the priority."""
    group: str
    waiting: list[str]
    """The groups of which the fetch could have taken a further job."""
    excess: int
    """Fetched and running jobs of its group beyond the cap."""


@dataclass
class Hook:
    """A job of the task in `on_death=`, when it was stored."""

    label: str
    """The job whose id it has as its argument."""
    at: float
    process: str


@dataclass
class Occurrence:
    schedule: str
    scope: str
    due: float
    """By the store's clock, as is `recorded`."""
    recorded: float
    outcome: Literal["made", "skipped", "missed"]
    count: int
    label: str


@dataclass
class History:
    enqueued: list[Enqueued] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    calls: list[StoredCall] = field(default_factory=list)
    runs: list[Run] = field(default_factory=list)
    steps: list[Step] = field(default_factory=list)
    saga_calls: list[SagaCall] = field(default_factory=list)
    waits: list[Wait] = field(default_factory=list)
    signals: list[Signalled] = field(default_factory=list)
    progress: list[tuple[str, int]] = field(default_factory=list)
    """Label and fencing token of each run of which the store has a record."""
    turns: list[Turn] = field(default_factory=list)
    hooks: list[Hook] = field(default_factory=list)
    incidents: list[Incident] = field(default_factory=list)

    # The state at the end
    occurrences: list[Occurrence] = field(default_factory=list)
    """The oldest first."""
    schedules_ended: float = inf
    """The store's time at which the schedules were disabled."""
    results: dict[str, str | None] = field(default_factory=dict)
    """What `handle.result()` returns for each succeeded job."""
    half_done: list[str] = field(default_factory=list)
    """The sagas that operators see as such."""
    leftovers: list[str] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    cost: int = 0

    def labels(self):
        """Return the jobs in the order in which they were stored."""
        return list(dict.fromkeys(change.label for change in self.changes))

    def changes_of(self, label):
        return [change for change in self.changes if change.label == label]

    def saga_calls_of(self, label):
        return [call for call in self.saga_calls if call.label == label]

    def state_of(self, label, before=inf):
        """`None`: the job was not stored yet."""
        return next((each.state for each in reversed(self.changes_of(label)) if each.at < before), None)

    def starts(self):
        return [change for change in self.changes if change.state == "running"]

    def counted_attempt(self, start):
        """A run that records something counts as the first."""
        return 1 if (start.label, start.fence) in self.progress else start.attempt

    def start_of(self, label, fence):
        return next(each for each in self.starts() if (each.label, each.fence) == (label, fence))

    def end_of(self, label, fence):
        """Return the change with which the store has ended a run."""
        later = (each for each in self.changes_of(label) if each.fence >= fence)
        return next((each for each in later if each.state != "running"), None)

    def call_of(self, label, before):
        return [each for each in self.calls if each.label == label and each.at <= before][-1]

    def run_of(self, label, fence):
        return next((run for run in self.runs if (run.label, run.fence) == (label, fence)), None)

    def job_of(self, label):
        """Return the job that stands for an enqueue."""
        return next((each.job for each in self.enqueued if each.label == label), label)

    def happened(self, kinds, since=0, until=inf, process=None):
        return [each for each in self.incidents if each.kind in kinds and each.touches(since, until, process)]

    def timeline(self):
        """Return one line for each thing that happened, in order, and then the occurrences."""
        timed = [(each.at, each) for each in (*self.changes, *self.calls, *self.steps, *self.saga_calls)]
        timed += [(each.at, each) for each in (*self.waits, *self.signals, *self.turns, *self.hooks)]
        timed += [(each.began, each) for each in (*self.enqueued, *self.runs, *self.incidents)]
        lines = [f"{at:9.3f}  {_described(each)}" for at, each in sorted(timed, key=lambda pair: pair[0])]
        return lines + [f"{'':9}  {each}" for each in self.occurrences]


def _described(entry):
    match entry:
        case Enqueued():
            return f"enqueue {entry.label} until {entry.ended:.3f}: {'new' if entry.was_new else entry.job}"
        case Change():
            reason = f" as {entry.reason}" if entry.reason else ""
            return f"{entry.call} of {entry.process}: {entry.label} is {entry.state}{reason}, attempt {entry.attempt}"
        case StoredCall():
            return f"{entry.label} has the call of {entry.call}, due at {entry.due:.3f}"
        case Run():
            cancelled = f" ({entry.cancelled})" if entry.cancelled else ""
            return f"{entry.process} handles {entry.label} until {entry.ended:.3f}: {entry.result}{cancelled}"
        case Step():
            return f"step {entry.name} of {entry.label} {entry.kind}"
        case SagaCall():
            outcome = f"{'works' if entry.has_worked else 'has no effect'}{', and fails' if entry.has_failed else ''}"
            return f"{'undo' if entry.is_undo else 'step'} {entry.step} of {entry.label} {outcome}"
        case Wait():
            return f"wait {entry.name} of {entry.label}: {entry.kind}{f' with {entry.value}' if entry.value else ''}"
        case Signalled():
            return f"signal {entry.value} for {entry.name} of {entry.label}: {entry.result}"
        case Turn():
            return f"{entry.line[0]} fetches {entry.label} of the group {entry.group!r}, and leaves {entry.waiting}"
        case Hook():
            return f"{entry.process} stores a hook for {entry.label}"
        case Incident():
            return str(entry)
