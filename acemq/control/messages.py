"""Requests and answers on the exchange `acemq.control`. They are plain JSON. Only `show_message` gets a body.

Processes of several versions read them side by side, so a new field needs a default.
"""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Annotated, Literal

import msgspec
from msgspec.structs import replace

from acemq.core.envelope import new_id
from acemq.core.topology import Topology
from acemq.core.transport import Capabilities, Outgoing
from acemq.engine.connection import HealthPart
from acemq.engine.consuming import LastRun
from acemq.engine.telemetry import one_line
from acemq.patterns.ordered.samples import PartitionLoad
from acemq.patterns.streams.state import ReaderStop

EXCHANGE = "acemq.control"
REQUEST_KEY = "request"
MAX_REQUEST_BYTES = 16 * 1024
MAX_TEXT_CHARS = 1_000
MAX_SHOWN_BODY_BYTES = 16 * 1024

type Act = Literal[
    "pause_consumers",
    "resume_consumers",
    "resume_partition",
    "skip_message",
    "show_message",
    "resume_reader",
    "skip_entry",
]
type Outcome = Literal["done", "begun", "refused", "failed", "not_here"]
"""`begun`: another answer follows at its end. `not_here`: the process has no such consumer or halt."""


class Addressed(msgspec.Struct, frozen=True):
    """The part of a request that is enough to answer it."""

    id: Annotated[str, msgspec.Meta(pattern=r"^[0-9A-Za-z-]{1,64}\Z")]

    @property
    def answer_key(self) -> str:
        return f"answer.{self.id}"


class Request(Addressed, frozen=True, kw_only=True):
    action: Literal["status"] | Act
    by: Annotated[str, msgspec.Meta(max_length=128)] = ""
    """Name of the operator, as the asker gives it. Each act needs one."""
    target: Annotated[str, msgspec.Meta(max_length=255)] = ""
    """Name of a queue, an ordered queue or a stream."""
    partition: int | None = None
    message_id: str | None = None
    since: datetime | None = None
    """Time of the halt, which tells two messages with one id apart. `None`: any."""
    offset: int | None = None
    """Entry of a stream."""
    force: bool = False
    """For `resume_partition`."""

    @property
    def subject(self) -> str:
        """The queue that the request is about."""
        return self.target if self.partition is None else f"{self.target}.{self.partition}"


class Process(msgspec.Struct, frozen=True, kw_only=True):
    """The connection of a process that has answered."""

    id: str
    """Random, as containers may share host name and pid."""
    name: str
    host: str
    pid: int
    version: str
    control: str
    """The actions that the process allows: `resume` or `all`."""

    def __str__(self) -> str:
        return f"{self.name}@{self.host}:{self.pid}"


class ActAnswer(msgspec.Struct, frozen=True):
    """The report of one process on what it has done about a request."""

    process: Process
    outcome: Outcome
    affected: int = 0
    """Number of consumers or messages."""
    detail: str = ""
    body: bytes = b""
    """For `show_message`, the beginning of the body as the broker has it, so an encrypted one stays encrypted."""
    content_type: str | None = None
    is_forced: bool = False
    """Without it, the command of 0.9 reports that the process has ignored `force`."""

    @property
    def is_cut(self) -> bool:
        """Whether `body` is only a beginning."""
        return len(self.body) == MAX_SHOWN_BODY_BYTES


class ConsumerStatus(msgspec.Struct, frozen=True, kw_only=True):
    queue: str
    name: str
    state: str
    """A `ConsumerState`, or `standby`, or `halted`."""
    in_flight: int
    held: int
    counters: Mapping[str, int]
    """The fields of `ConsumerCounters`."""
    handler: str = ""
    lanes: tuple[str, ...] = ()
    """Names of its priority lanes beside `queue`."""
    lag: float | None = None
    """Seconds for which the oldest message has waited. `None`: on standby, or without a subscription."""
    runs: tuple[int, ...] = ()
    """Runs of the handler in each of the last 30 minutes, the current one first."""
    failed: tuple[int, ...] = ()
    longest_run: float = 0.0
    """Seconds for which its oldest handler without a time limit has run. `lag` includes them."""
    last_runs: Mapping[str, LastRun] = {}
    """See `RunHistory.last`."""
    load: PartitionLoad | None = None
    """Only the active consumer of a partition reports it."""
    blocked_by: str | None = None
    """Why its partition waits for one message, such as for a claim that another process has."""
    declared: tuple[str, ...] = ()
    """The dead-letter and parked queues that its connection has created or verified."""

    @property
    def dead_lettered(self) -> int:
        """The number of dead-lettered messages, including those that the handler has rejected."""
        return self.counters.get("dead_lettered", 0) + self.counters.get("rejected", 0)


class HaltStatus(msgspec.Struct, frozen=True, kw_only=True):
    """A `Halt`, with the name of its ordered queue."""

    name: str
    partition: int
    message_id: str
    key: str | None
    error: str
    attempts: int
    since: datetime
    is_undecodable: bool = False
    is_retried: bool = False
    waiting: int | None = None
    """Messages behind this one. `None`: the process does not know."""
    raised_in: str | None = None
    needs_force: bool = False

    @property
    def is_parked_by_skip(self) -> bool:
        return self.is_undecodable or self.needs_force


class HeldKeyStatus(HaltStatus, frozen=True, kw_only=True):
    """A `HeldKey`. An act names its first message, as it names that of a halt."""

    messages: int


class OrderedStatus(msgspec.Struct, frozen=True, kw_only=True):
    name: str
    queues: tuple[str, ...]
    """Names of the partitions' queues, by number."""
    owned: tuple[int, ...]
    """Partitions of which this process is the active consumer."""
    store_failure: str | None = None
    """See `OrderedConsumer.store_failure`."""


class ProcessStatus(msgspec.Struct, frozen=True, kw_only=True):
    """The answer of one process to the request `status`."""

    process: Process
    health: tuple[HealthPart, ...] | None
    """`None`: its checks have not ended yet."""
    consumers: tuple[ConsumerStatus, ...]
    ordered: tuple[OrderedStatus, ...]
    halts: tuple[HaltStatus, ...]
    held_keys: tuple[HeldKeyStatus, ...] = ()
    room_waits: tuple[HaltStatus, ...] = ()
    """The first message of each partition that waits for room in the database. An operator can skip it."""
    stopped_readers: tuple[ReaderStop, ...] = ()
    pipelines: Mapping[str, tuple[str, ...]] = {}
    """The queues of the steps of each pipeline, in their order."""


def plain(text: str) -> str:
    """Return a user's text in one short line that JSON can carry."""
    return one_line(text[:MAX_TEXT_CHARS])[:MAX_TEXT_CHARS]


def decode[T](body: bytes, kind: type[T]) -> T:
    """Raises `ValueError` for any other body."""
    try:
        return msgspec.json.decode(body, type=kind)
    except (msgspec.DecodeError, RecursionError) as error:
        raise ValueError(str(error)) from None


def outgoing(key: str, value: msgspec.Struct, can: Capabilities, expires_in: timedelta) -> Outgoing:
    """Return the message for a request or an answer. It passes no codec and no interceptor."""
    return Outgoing(
        exchange=EXCHANGE,
        routing_key=key,
        body=msgspec.json.encode(value),
        headers={},
        message_id=new_id(),
        content_type="application/json",
        expires_in=expires_in if can.expiry else None,
    )


def answer_queue_of(request: Addressed) -> str:
    return f"{EXCHANGE}.{request.answer_key}"


def outgoing_answer(request: Addressed, value: msgspec.Struct, can: Capabilities, expires_in: timedelta) -> Outgoing:
    message = outgoing(request.answer_key, value, can, expires_in)
    return replace(message, exchange="", routing_key=answer_queue_of(request)) if _binds_slowly(can) else message


def answer_queue(request: Addressed, can: Capabilities) -> Topology:
    name = answer_queue_of(request)
    return Topology().queue(name, exclusive=True) if _binds_slowly(can) else private_queue(name, request.answer_key)


def _binds_slowly(can: Capabilities) -> bool:
    """Whether a new binding may not apply yet when the answers are sent, as on SNS."""
    return can.unroutable == "checked"


def private_queue(name: str, key: str) -> Topology:
    """Return the exchange, and a queue for one key that ends with its connection."""
    return Topology().exchange(EXCHANGE, "topic").queue(name, exclusive=True).bind(name, EXCHANGE, key)
