"""A scenario as plain data. Times are seconds since its start.

Each default is the most ordinary choice. A scenario prints only what differs from it, as Python that makes it again.
"""

from dataclasses import dataclass, fields, replace
from typing import ClassVar, Literal

type Broker = Literal["memory", "leased", "rabbitmq3", "rabbitmq4", "aws"]

type Reader = Literal["consume", "batches", "receive", "pull", "once"]

type Trouble = Literal[
    "fail",
    "fatal",
    "excepted",  # an error that the policy names in `except_for`
    "bad_answer",
    "retry_later",  # `Ack.retry` with a delay of its own
    "in_progress",
    "reject",
    "park",
    "release",
    "end",  # a step ends its run early
    "hang",
    "crash",
    "refused_commit",  # with `once`: its row breaks a deferred constraint
    "own_commit",  # with `once`: the handler commits, and catches the error
    "undecodable",  # until the event `repair`
]

type EventKind = Literal[
    # Of the broker and the stores
    "cut",
    "lost_confirm",
    "refused_confirm",
    "slow_confirm",
    "slow_ack",
    "failed_ack",
    "failed_renewal",
    "block",
    "freeze",  # the broker answers no publish, and keeps its connections
    "broker_restart",
    "expire_leases",
    "expire_lease",  # only the oldest one of each queue
    "store_away",
    "lost_commit",  # the database commits, and the connection ends before its answer
    # Of a process
    "pause",
    "stop",
    "kill",
    "deploy",
    "rolling_restart",
    # Of an operator
    "repair",
    "resume",
    "skip",
    "replay",
    "rewind",  # replays the dead letters of a pipeline into its first step
]

type Moment = Literal["copy", "delivery", "acknowledgement", "result", "store_call", "store_answer", "commit"]
"""A step of a process: at the broker, at the end of a handler, or at a store."""

ALWAYS = 1_000_000
HANG_SECONDS = 100
TIMEOUT_SECONDS = 10
"""The `handler_timeout` of a flow that has one."""
ASKED_SECONDS = 3
"""The delay that the troubles `retry_later` and `in_progress` ask for."""
AWAY_AT = 2
MAX_AGE_SECONDS = 8
LONG_WAIT_SECONDS = 1_000
"""Longer than SQS can delay a message."""
CLAIM_SECONDS = 30
RELAY_SECONDS = 5
BATCH_SIZE = 3
BATCH_SECONDS = 0.5
SAVE_EVERY = 3


class Brief:
    NEEDED: ClassVar = ()
    """Fields that shrinking must leave as they are, because other parts of the scenario rely on them."""

    def __repr__(self):
        changed = [each.name for each in fields(self) if getattr(self, each.name) != each.default]
        return f"{type(self).__name__}({', '.join(f'{name}={getattr(self, name)!r}' for name in changed)})"


@dataclass(frozen=True, repr=False)
class Flow(Brief):
    """Queues and their handlers. Each process runs all flows."""

    NEEDED: ClassVar = ("steps", "has_outbox", "backoff", "attempts", "reader")

    name: str
    attempts: int = 3
    retry_seconds: float = 1
    backoff: Literal["fixed", "exponential", "listed", "default"] = "fixed"
    """`exponential` has a ceiling of three times the first wait. `default` is the policy of the connection."""
    has_max_age: bool = False
    prefetch: int = 1
    has_default_prefetch: bool = False
    """Its consumers get no `prefetch=`, and so fetch more while messages wait for a retry."""
    has_timeout: bool = False
    is_idempotent: bool = False
    has_outbox: bool = False
    """Its messages are written to an outbox, with their key."""

    def wait_after(self, attempt):
        """Return the seconds from a failed attempt to the next, without jitter."""
        doubled = 2 ** (attempt - 1)
        factor = {"fixed": 1, "exponential": min(doubled, 3), "listed": attempt, "default": doubled}[self.backoff]
        return self.retry_seconds * factor


@dataclass(frozen=True, repr=False)
class Queue(Flow):
    reader: Reader = "consume"
    concurrency: int = 1


@dataclass(frozen=True, repr=False)
class Ordered(Flow):
    partitions: int = 1
    on_failure: Literal["STOP", "RETRY_IN_PLACE", "SKIP"] | None = "STOP"
    """`None`: it has `retry=` or the defaults, so a halted message is tried again by itself."""
    concurrency: int | None = None
    away_seconds: float = 0
    """From `AWAY_AT` on, the system that the handler calls is away for this long."""
    share: int | Literal["even"] | None = None
    """Partitions of one process. `None`: the first process takes all, and the others are on standby."""


@dataclass(frozen=True, repr=False)
class Pipeline(Flow):
    steps: tuple[str, ...] = ("a", "b")
    added_step: str | None = None
    """One of `steps`, which a process knows only after its deploy."""
    slip: Literal["declared", "itinerary"] = "declared"
    concurrency: int = 1


@dataclass(frozen=True, repr=False)
class Stream(Flow):
    """Only the first process reads it, with a store of offsets."""

    on_failure: Literal["STOP", "SKIP"] = "STOP"
    start: Literal["first", "next"] = "first"


@dataclass(frozen=True, repr=False)
class Send(Brief):
    """A message, and what its handler does with it."""

    flow: str
    number: int
    """The id of the message is made of it, so that two flows can have the same id."""
    at: float = 0
    process: int = 0
    key: str = "k"
    delay: float = 0
    expires_in: float | None = None
    is_sent_twice: bool = False
    via: tuple[str, ...] | None = None
    is_rolled_back: bool = False
    work_seconds: float = 0
    trouble: Trouble | None = None
    times: int = 1
    """Runs that end in the trouble. Later ones succeed, as do all after the event `repair`."""
    stage: int = 0
    """Position in the route of the step that has the trouble."""

    @property
    def label(self):
        """The payload, which names the message in the history."""
        return f"{self.flow}/{self.number}"

    def is_selected_by(self, selects):
        return selects == "all" or (selects == "even" and self.number % 2 == 0)

    @property
    def options(self):
        """The envelope and the headers with which it is sent."""
        return {
            "message_id": f"id-{self.number}",
            "correlation_id": f"order-{self.number}",
            "causation_id": f"cause-{self.number}",
            "version": 2,
            "headers": {"tenant": self.key, "number": self.number},
        }


@dataclass(frozen=True, repr=False)
class Event(Brief):
    kind: EventKind
    at: float = 0
    process: int = 0
    seconds: float = 1
    """How long it lasts, how long the process stays down, or how long a replay takes for a message."""
    times: int = 1
    """How often it happens in a row, or how many calls it hits."""
    limit: float = 20
    """Time limit of a stop."""
    closes: Literal["connection", "flows"] = "connection"
    """What a stop closes first."""
    selects: Literal["all", "even", "none"] = "all"
    """Numbers of the messages that the filter of a replay accepts."""
    is_dry: bool = False
    """This and the next four are options of a replay."""
    keeps_attempts: bool = False
    most: int | None = None
    together: int | None = None
    has_rate: bool = True
    moment: Moment | None = None
    """From `at` on, the event waits for this step, and hits the process that takes it."""
    passes: int = 0
    """Moments, or calls of the broker, that it lets pass first."""
    hits_only_copies: bool = False
    """A fault of publishes spares the first one of each message."""


@dataclass(frozen=True, repr=False)
class Scenario(Brief):
    PARTS: ClassVar = ("flows", "sends", "events")

    seed: int = 0
    """For the choices of a run: jitter, and which process goes first."""
    broker: Broker = "memory"
    processes: int = 1
    flows: tuple[Flow, ...] = ()
    sends: tuple[Send, ...] = ()
    events: tuple[Event, ...] = ()

    @property
    def is_rabbitmq(self):
        return self.broker.startswith("rabbitmq")

    @property
    def has_leases(self):
        return self.broker in ("leased", "aws")

    @property
    def has_long_waits(self):
        waits = [flow.retry_seconds for flow in self.flows] + [send.delay for send in self.sends]
        return LONG_WAIT_SECONDS in waits

    @property
    def has_database(self):
        return any(flow.has_outbox or is_once(flow) for flow in self.flows)

    def flow_of(self, label):
        return next(flow for flow in self.flows if label.startswith(f"{flow.name}/"))

    def send_of(self, label):
        return next(send for send in self.sends if send.label == label)

    def reductions(self):
        """Yield the scenario without one of its parts, and without what needs that part."""
        for flow in self.flows:
            sends = tuple(send for send in self.sends if send.flow != flow.name)
            yield replace(self, flows=without(self.flows, flow), sends=sends)
        for part in ("events", "sends"):
            for entry in getattr(self, part):
                yield replace(self, **{part: without(getattr(self, part), entry)})
        if self.processes > 1:
            yield replace(self, processes=self.processes - 1)
        if self.broker != "memory" and not any(isinstance(flow, Stream) for flow in self.flows):
            yield replace(self, broker="memory")


def without(entries, entry):
    return tuple(each for each in entries if each is not entry)


def is_once(flow):
    return isinstance(flow, Queue) and flow.reader == "once"


def is_batched(flow):
    return isinstance(flow, Queue) and flow.reader == "batches"


def keeps_places(flow):
    """Whether a failed message is tried again in its place."""
    return isinstance(flow, Ordered | Stream)


def runs_keys_at_once(flow):
    return isinstance(flow, Ordered) and flow.concurrency is not None


def retries_halts(flow):
    return isinstance(flow, Ordered) and flow.on_failure is None


def is_pulled(flow):
    return isinstance(flow, Queue) and flow.reader in ("pull", "receive")
