"""What happened in a run, recorded outside acemq. Messages are named by their labels."""

from copy import copy
from dataclasses import dataclass, field, replace
from math import inf
from typing import Literal

from tests.simulation.scenario import Event


@dataclass
class Sent:
    """One call that sent a message, or one transaction that wrote it to the outbox."""

    label: str
    at: float
    route: tuple[str, ...] = ()
    """The steps of a pipeline that the sender asked for."""
    partition: int | None = None
    result: Literal["confirmed", "refused", "unknown"] = "unknown"
    ended: float = inf


@dataclass
class Copy:
    """A message as the broker has stored it in a queue: from its sender, or for a retry, a step or a dead letter."""

    label: str
    stage: int
    queue: str
    at: float
    process: str | None
    """`None`: the broker itself has moved it."""
    how: str | None = None
    """How it has failed. `None`: it has not, or it is a duplicate that `once` has refused."""


@dataclass
class Delivery:
    """The time in which a process has a message, as the broker sees it."""

    label: str
    stage: int
    queue: str
    process: str
    began: float
    offset: int | None = None
    """Of an entry of a stream."""
    ended: float = inf
    end: Literal["held", "acknowledged", "requeued", "delayed", "returned", "lease", "connection"] = "held"
    """`delayed`: requeued with a delay. `returned`: with its subscription. The last two say what the process lost."""

    @property
    def is_lost(self):
        return self.end in ("lease", "connection")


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
    """`ok`, `cancelled`, `timeout`, `killed`, `database_lost`, or the trouble of its message."""
    attempt: int = 1
    envelope: dict = field(default_factory=dict)
    """What the handler has seen of the options of the send."""
    first_seen: float = 0
    replayed_at: float = 0
    delivery: int = 0
    """Index in `History.deliveries`."""
    batch: int | None = None
    """The runs of a batch have the same number, and end together."""
    is_committed: bool = False
    """With `once`: its row is in the database at the end."""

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
    """The time limit of a stop, the size of a step of the clock, or the fencing token of a lost lease."""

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
    envelope: dict = field(default_factory=dict)
    attempt: int = 1
    failed_in: str | None = None
    error_type: str | None = None


@dataclass
class Replay:
    """One run of a replay."""

    source: str
    process: str
    began: float
    asked: Event
    """Its options."""
    waiting: list[str]
    """The messages in the source at its start."""
    ended: float = inf
    replayed: int | None = None
    """From its result, as is `in_doubt`. `None`: it has returned none."""
    in_doubt: int = 0
    has_failed: bool = False


@dataclass
class History:
    sent: list[Sent] = field(default_factory=list)
    copies: list[Copy] = field(default_factory=list)
    deliveries: list[Delivery] = field(default_factory=list)
    runs: list[Run] = field(default_factory=list)
    replays: list[Replay] = field(default_factory=list)
    incidents: list[Incident] = field(default_factory=list)
    dead_letters: list[DeadLetter] = field(default_factory=list)

    # The state at the end
    waiting: list[tuple[str, str]] = field(default_factory=list)
    """Label and place of each message that is still in a queue or in the outbox."""
    announced: list[int] = field(default_factory=list)
    """The runs with `once`, by index, whose message the broker has got through the outbox."""
    expired_claims: list[tuple[str, float]] = field(default_factory=list)
    """Key and end of each idempotency claim that has expired while its process held it."""
    leftovers: list[str] = field(default_factory=list)
    """Tasks, threads, leases and claims that outlived an orderly stop."""
    errors: list[str] = field(default_factory=list)
    """Exceptions that no call may raise, and that acemq has logged as its own faults."""
    cost: int = 0
    """Callbacks that the event loops have run."""

    def runs_of(self, label, stage=None):
        return [run for run in self.runs if run.label == label and stage in (None, run.stage)]

    def copies_of(self, label, since=0, until=inf, process=None):
        copies = (each for each in self.copies if each.label == label and since <= each.at <= until)
        return [each for each in copies if process in (None, each.process)]

    def deliveries_of(self, label, until=inf):
        return [each for each in self.deliveries if each.label == label and each.began <= until]

    def delivery_of(self, run):
        return self.deliveries[run.delivery]

    def runs_in(self, delivery):
        return [run for run in self.runs if self.deliveries[run.delivery] is delivery]

    def befell(self, label, kinds, since=0, until=inf):
        """Return the incidents that have hit this message."""
        return [each for each in self.happened(kinds, since, until) if each.label == label]

    def sent_of(self, label):
        return [sent for sent in self.sent if sent.label == label]

    def confirmed(self):
        return [sent for sent in self.sent if sent.result == "confirmed"]

    def happened(self, kinds, since=0, until=inf, process=None):
        return [each for each in self.incidents if each.kind in kinds and each.touches(since, until, process)]

    def timeline(self):
        """Return one line for each thing that happened, in order."""
        timed = [(each.at, each) for each in (*self.sent, *self.copies)]
        timed += [(each.began, each) for each in (*self.deliveries, *self.runs, *self.incidents, *self.replays)]
        timed += [(each.seen, each) for each in self.dead_letters]
        return [f"{at:9.3f}  {_described(each)}" for at, each in sorted(timed, key=lambda pair: pair[0])]


def snapshot(history, cost):
    """Return a copy of a history. What the tasks of killed processes do while they are ended must not count."""
    lists = {name: list(map(copy, entries)) for name, entries in vars(history).items() if isinstance(entries, list)}
    return replace(history, **lists, cost=cost)


def _described(entry):
    match entry:
        case Sent():
            return f"send {entry.label}: {entry.result}"
        case Run():
            step, until = f" at step {entry.step}" if entry.step else "", f"until {entry.ended:.3f}"
            return f"{entry.process} handles {entry.label}{step}, attempt {entry.attempt}, {until}: {entry.result}"
        case Copy():
            return f"{entry.process or 'the broker'} puts {entry.label} into {entry.queue}"
        case Delivery():
            return f"{entry.process} has {entry.label} of {entry.queue} until {entry.ended:.3f}: {entry.end}"
        case Replay():
            return f"{entry.process} replays {entry.replayed} of {entry.source} until {entry.ended:.3f}"
        case Incident():
            return str(entry)
        case DeadLetter():
            return f"{entry.label} is in {entry.queue}: {entry.how}"
