"""What happened in a run, recorded outside acemq. Messages are named by their labels."""

from __future__ import annotations

from dataclasses import dataclass, field
from math import inf
from typing import Literal


@dataclass
class Sent:
    """One call that sent a message, or one transaction that wrote it to the outbox."""

    label: str
    at: float
    route: tuple[str, ...] = ()
    """The steps of a pipeline that the sender asked for."""
    partition: int | None = None
    result: Literal["confirmed", "refused", "unknown"] = "unknown"


@dataclass
class Run:
    """One call of a handler."""

    label: str
    process: str
    began: float
    step: str = ""
    passed: tuple[str, ...] = ()
    """The steps of a pipeline whose results are in its payload."""
    is_rewound: bool = False
    """Its message had passed this step before, although its route has the step only once."""
    ended: float = inf
    result: str = "running"
    """`ok`, `cancelled`, `timeout`, `killed`, or the trouble of its message."""

    @property
    def stage(self):
        return len(self.passed)


@dataclass
class Incident:
    """An event as it took place, or its consequence, such as `forced_stop` for a stop that reached its limit."""

    kind: str
    began: float
    ended: float
    process: str | None = None
    """`None`: it concerns all processes."""
    label: str | None = None
    """The message, job, queue or call of the store that it concerns."""
    limit: float = inf
    """The time limit of a stop, or the size of a step of the clock."""

    def touches(self, since, until, process=None):
        concerns = process is None or self.process in (None, process)
        return concerns and self.began <= until and self.ended >= since

    def __str__(self):
        until = f"until {self.ended:.3f}" if self.ended > self.began else None
        return " ".join(filter(None, (self.kind.upper(), self.process, self.label, until)))


@dataclass
class DeadLetter:
    """A message that was found in a dead-letter or parked queue."""

    label: str
    queue: str
    stage: int
    how: str | None
    seen: float
    is_final: bool
    """False: an operator has read it, and may have sent it back."""


@dataclass
class History:
    sent: list[Sent] = field(default_factory=list)
    runs: list[Run] = field(default_factory=list)
    incidents: list[Incident] = field(default_factory=list)
    dead_letters: list[DeadLetter] = field(default_factory=list)

    # The state at the end
    waiting: list[tuple[str, str]] = field(default_factory=list)
    """Label and place of each message that is still in a queue or in the outbox."""
    committed: list[str] = field(default_factory=list)
    """The rows that handlers with `once` have written."""
    announced: list[str] = field(default_factory=list)
    """The messages that they have sent through the outbox, as the broker has them."""
    leftovers: list[str] = field(default_factory=list)
    """Tasks, threads, leases and claims that outlived an orderly stop."""
    errors: list[str] = field(default_factory=list)
    """Exceptions that no call may raise, and that acemq has logged as its own faults."""

    def runs_of(self, label, stage=None):
        return [run for run in self.runs if run.label == label and stage in (None, run.stage)]

    def sent_of(self, label):
        return [sent for sent in self.sent if sent.label == label]

    def confirmed(self):
        return [sent for sent in self.sent if sent.result == "confirmed"]

    def happened(self, kinds, since=0, until=inf, process=None):
        return [each for each in self.incidents if each.kind in kinds and each.touches(since, until, process)]

    def timeline(self):
        """Return one line for each thing that happened, in order."""
        timed = [(each.at, each) for each in self.sent]
        timed += [(each.began, each) for each in (*self.runs, *self.incidents)]
        timed += [(each.seen, each) for each in self.dead_letters]
        return [f"{at:9.3f}  {_described(each)}" for at, each in sorted(timed, key=lambda pair: pair[0])]


def _described(entry):
    match entry:
        case Sent():
            return f"send {entry.label}: {entry.result}"
        case Run():
            step = f" at step {entry.step}" if entry.step else ""
            return f"{entry.process} handles {entry.label}{step} until {entry.ended:.3f}: {entry.result}"
        case Incident():
            return str(entry)
        case DeadLetter():
            return f"{entry.label} is in {entry.queue}: {entry.how}"
