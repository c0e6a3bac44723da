"""The port to a broker: `Transport`, which the author of a transport implements, and the values that it exchanges.

Batches are the normal case; a single message is a batch of one. Values are frozen `msgspec.Struct`s: created for every
message, they cost a fifth of a frozen dataclass, and their classes load fifty times as fast. `msgspec.structs.replace`
returns a copy with changed fields.

The protocols that a transport may add are in `acemq.core.optional_parts`.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Literal, Protocol

import msgspec

from acemq.core.headers import Headers
from acemq.core.topology import Finding as Finding
from acemq.core.topology import Queue, Topology  # `apply` returns findings
from acemq.errors import AcemqError, CapabilityError

FOREVER = timedelta.max
type Ordering = Literal["none", "fifo"]
type Kind = Literal["queue", "exchange"]
type StreamOffset = Literal["first", "last", "next"] | int | datetime | timedelta
"""Where a subscription to a stream begins: at one of its ends, at an offset, at a time, or that long ago."""


# Errors of the port. The library translates each into a public one (`acemq.errors`).


class TransportError(AcemqError):
    """Base of the errors that a transport raises or returns. `code` is the broker's error number, if it has one."""

    retryable = True

    def __init__(self, text: str, *, code: int | None = None) -> None:
        self.code = code
        super().__init__(text)


class NotConnected(TransportError):
    """No connection to a server within the time limit. `hosts`: those tried. `last`: the last failure, no secret."""

    def __init__(
        self, text: str, *, code: int | None = None, hosts: Sequence[str] = (), last: str | None = None
    ) -> None:
        self.hosts = tuple(hosts)
        self.last = last
        super().__init__(text, code=code)


class AccessDenied(TransportError):
    """The server refused the credentials, or the user lacks a permission."""

    retryable = False


class Blocked(TransportError):
    """The broker does not accept publishes at the moment. The text is its reason."""


class TimedOut(TransportError):
    """No answer within the time."""


class WrongLoop(TransportError):
    """A call from another event loop than the one that opened the transport."""

    retryable = False


class QueueMissing(TransportError):
    retryable = False


class QueueUnavailable(TransportError):
    """The queue exists, but cannot be used now, because the node of a cluster that stores it is down."""


class ExchangeMissing(TransportError):
    retryable = False


class Unroutable(TransportError):
    """No queue took the message. The text is the broker's."""

    retryable = False


class Nacked(TransportError):
    """The broker rejected the publish after it had received it. Some queues of a fan-out may have the message."""


class QueueFull(TransportError):
    """A queue at its `max_length`."""


class MessageRefused(TransportError):
    """The broker or transport never accepts this message because of its content. Nothing was written."""

    retryable = False


class BadHeader(MessageRefused):
    def __init__(self, text: str, *, name: str) -> None:
        self.name = name
        super().__init__(text)


class MessageTooLarge(MessageRefused):
    def __init__(self, text: str, *, size: int, limit: int, code: int | None = None) -> None:
        self.size = size
        self.limit = limit
        super().__init__(text, code=code)


class ServerTooOld(TransportError):
    retryable = False

    def __init__(self, text: str, *, found: str, wanted: str) -> None:
        self.found = found
        self.wanted = wanted
        super().__init__(text)


class SchemaMissing(TransportError):
    retryable = False


# Publishing


class AmqpProperties(msgspec.Struct, frozen=True, kw_only=True):
    """AMQP properties of other clients, which each copy keeps. acemq sets `correlation_id` on requests and replies."""

    content_encoding: str | None = None
    correlation_id: str | None = None
    timestamp: int | None = None
    """Seconds of the epoch, by AMQP's definition. Some clients write milliseconds."""
    type: str | None = None
    app_id: str | None = None


class Outgoing(msgspec.Struct, frozen=True, kw_only=True):
    exchange: str
    """Empty: the default exchange, whose routing key is the queue."""
    routing_key: str
    body: bytes
    headers: Headers
    """Envelope and application headers, ready for the wire."""
    message_id: str
    content_type: str | None
    """`None` only on a copy of a message that came without one."""
    reply_to: str | None = None
    mandatory: bool = True
    persistent: bool = True
    delay: timedelta | None = None
    """Counted from the time when the broker accepts it."""
    expires_in: timedelta | None = None
    priority: int | None = None
    ordering_key: str | None = None
    amqp: AmqpProperties | None = None
    """Properties for a transport that speaks AMQP. The others ignore them."""
    is_copy: bool = False
    """A copy of a delivery. The broker has carried the message before, so `max_message` does not apply.

    A queue that lacks its `priority` stores it at the highest level that it has, and delivers it with that `priority`.
    """
    is_first: bool = False
    """The publish that gives a message its id, or a repetition of it. A broker may store equal ones only once.

    On a copy, it only says that the message comes from a delay queue, and so is neither a retry nor a replay.
    """
    is_independent: bool = False
    """It need not keep its place among the other messages of its batch."""


class Published(StrEnum):
    ROUTED = "routed"
    """Durable in every matching queue."""
    UNROUTABLE = "unroutable"
    """Accepted nowhere; nothing is stored."""
    REFUSED = "refused"
    """Nothing was written: safe to send again."""
    FAILED = "failed"
    """Unknown: the message may be in all, some or none of its queues."""


class PublishResult(msgspec.Struct, frozen=True):
    outcome: Published
    error: AcemqError | None = None
    """A `TransportError` or `CapabilityError`; `None` only with `ROUTED`."""
    broker_id: str | None = None


ROUTED = PublishResult(Published.ROUTED)


# Receiving


class Delivery(msgspec.Struct, frozen=True, kw_only=True, eq=False, weakref=True):
    """One message handed to one consumer. Compared by identity."""

    queue: str
    body: bytes
    headers: Headers
    """All headers, as they arrived."""
    message_id: str | None
    content_type: str | None
    exchange: str
    """The exchange to which it was published. Empty if unknown."""
    routing_key: str
    reply_to: str | None = None
    redelivered: bool = False
    deliveries: int | None = None
    """Number of deliveries, including this one. `None` if the broker does not count."""
    fence: int | None = None
    """Fencing token: grows with every delivery of this queue. `None` if the broker has none."""
    lease_until: float | None = None
    """End of the lease, by `Clock.monotonic()`. `None`: until settled, or the connection is lost."""
    enqueued_at: datetime | None = None
    priority: int | None = None
    expires_in: timedelta | None = None
    """The lifetime with which the message was published, if the broker reports it."""
    arrived_at: datetime | None = None
    """The time at which the broker delivered it as unexpired. Only a message with `expires_in` has one."""
    ordering_key: str | None = None
    has_foreign_key: bool = False
    """Whether a message of an ordered queue has a key from a producer that does not know this queue."""
    partition: str = ""
    """Names the part of the queue that it comes from, if one part can fall behind the others."""
    amqp: AmqpProperties | None = None
    """Properties that another AMQP client has set. `None`: it has set none of them."""
    fault: str | None = None
    """Why the message could not be parsed. `body` has the raw bytes. It can still be settled."""
    receipt: object = None
    """Data of the transport. It is never pickled or compared."""


class LostBy(StrEnum):
    LEASE = "lease"
    CONNECTION = "connection"
    CHANNEL = "channel"
    QUEUE = "queue"


# Settling


class Verb(StrEnum):
    ACCEPT = "accept"
    REQUEUE = "requeue"
    DROP = "drop"
    """Remove without handling and without dead-lettering."""


class Settlement(msgspec.Struct, frozen=True):
    delivery: Delivery
    verb: Verb
    delay: timedelta = timedelta()
    """Time until the next delivery. It applies only to `REQUEUE`."""
    headers: Headers | None = None
    """Headers that replace the stored ones. They apply only to `REQUEUE`, and need `requeue_rewrites`."""


class Settled(StrEnum):
    DONE = "done"
    STALE = "stale"
    """The delivery no longer belongs to this consumer. Nothing was changed."""
    FAILED = "failed"
    """The broker could not be reached. It will deliver the message again."""


class Renewal(msgspec.Struct, frozen=True):
    outcome: Literal["renewed", "lost", "failed"]
    """`failed`: it is not known. Try again while the lease runs."""
    until: float | None = None
    error: TransportError | None = None


# Capabilities and state


class LeaseTerms(msgspec.Struct, frozen=True, kw_only=True):
    default: timedelta
    shortest: timedelta
    longest: timedelta
    step: timedelta
    """Granularity; values are rounded up to it."""
    renewable: bool


class Capabilities(msgspec.Struct, frozen=True, kw_only=True):
    """What a transport can do. `Transport.capabilities_of` is exact for one queue or exchange."""

    transport: str
    durable: bool
    """Accepted messages survive a restart of the server, as it is configured now."""
    delivery: Literal["at_least_once", "at_most_once"] = "at_least_once"
    ordering: Ordering = "none"
    """Order of the messages of one publisher in one queue."""
    ordered_queues: bool = False
    requeue_place: Literal["head", "tail", "any"] = "any"
    unroutable: Literal["told", "checked", "unknown"] = "unknown"
    publish_delay: timedelta | None = None
    """Longest delay of a publish. `None`: the broker cannot delay; `FOREVER`: any delay.

    With `requeue_delay`, a longer delay to a queue arrives early, and acemq requeues the message until it is due. That
    counts neither as an attempt nor towards `max_deliveries`. Other long delays wait in `acemq.schedule.due` for a
    scheduler, and refuse `priority=`, `ordering_key=`, `mandatory=False` and `persistent=False`. Such a message keeps
    its envelope, and is parked if its destination answers `MessageRefused`.
    """
    requeue_delay: timedelta | None = None
    requeue_rewrites: bool = False
    dead_letter_routes: bool = False
    """A queue can send expired messages to an exchange, which retry queues need."""
    expiry: bool = False
    priorities: int = 0
    """Most priority levels of a queue."""
    lease: LeaseTerms | None = None
    hold_limit: timedelta | None = None
    """Longest a delivery may stay unsettled, renewals included."""
    retention: timedelta | None = None
    """Age at which the broker deletes a message, without a dead letter. `None`: never."""
    fenced: bool = False
    """A stale settlement never changes anything."""
    counts_deliveries: bool = False
    delivery_limit: int | None = None
    """Deliveries after which the broker itself gives a message up, as far as is known. `None`: never."""
    exclusive: bool = False
    consumer_priority: bool = False
    consumer_arguments: bool = False
    """`subscribe` passes `arguments` of its options on to the broker."""
    transactions: bool = False
    max_length: bool = False
    streams: bool = False
    topic_patterns: Literal["full", "anchored", "none"] = "full"
    max_message: int | None = None
    """Largest encoded message in bytes, with headers and attributes."""
    max_batch: int | None = None
    max_batch_bytes: int | None = None
    depth: Literal["exact", "ready", "approximate", "none"] = "none"
    shares_messages: bool = True
    """Any consumer can get any waiting message. False: a message waits for the process that has its partition."""
    free_names: bool = True
    """A name can have any characters, and a queue and an exchange can have the same one."""
    notes: tuple[str, ...] = ()
    """Plain sentences for a report."""

    def check(self, topology: Topology, *, transport: str = "") -> None:
        """Raise `CapabilityError` for the first option of a queue that a transport of these capabilities cannot honour.

        `transport`: its name in the error, where that is not the one of these capabilities.
        """
        transport = transport or self.transport
        for queue in topology.queues:
            for capability, option, is_there in _NEEDS:
                if option(queue) and not is_there(self):
                    raise CapabilityError(transport, capability, f"{option(queue)} of queue {queue.name!r}")
            levels = queue.priorities if isinstance(queue.priorities, int) else 0
            option_given = f"priorities={levels} of queue {queue.name!r}"
            if levels and not self.priorities:
                raise CapabilityError(transport, "priority levels", option_given, "Use priorities='lanes'")
            if levels and queue.type == "quorum":
                raise CapabilityError(transport, "priority levels on quorum queues", option_given, "Use type='classic'")
            if levels > self.priorities:
                raise CapabilityError(transport, f"more than {self.priorities} priority levels", option_given)


_NEEDS: tuple[tuple[str, Callable[[Queue], object], Callable[[Capabilities], bool]], ...] = (
    ("streams", lambda queue: queue.type == "stream" and "type='stream'", lambda has: has.streams),
    ("expiry", lambda queue: queue.ttl and f"ttl={queue.ttl}", lambda has: has.expiry),
    ("max_length", lambda queue: queue.max_length and f"max_length={queue.max_length}", lambda has: has.max_length),
    ("leases", lambda queue: queue.lease and f"lease={queue.lease}", lambda has: has.lease is not None),
    ("order", lambda queue: queue.ordered and "ordered=True", lambda has: has.ordered_queues or has.ordering == "fifo"),
)
"""Capabilities, each with the option that needs it, and a test whether a transport has it."""


class Phase(StrEnum):
    NEW = "new"
    CONNECTING = "connecting"
    CONNECTED = "connected"
    RECONNECTING = "reconnecting"
    CLOSING = "closing"
    CLOSED = "closed"


class TransportState(msgspec.Struct, frozen=True, kw_only=True):
    phase: Phase
    since: datetime
    endpoint: str
    """host:port/vhost or the like; no user, no secret."""
    blocked: str | None = None
    """The broker's reason while it refuses publishes."""
    last_error: str | None = None
    last_error_at: datetime | None = None
    terminal: bool = False
    """Waiting does not resolve the last error."""
    dials: int = 0
    """Attempts to connect since the last connection."""
    generation: int = 0
    """Connections made so far."""
    outstanding: int = 0
    """Publishes without a result."""
    restores: int = 0
    """Times since opening that the broker had lost this transport's topology, which was then declared again."""
    lost: Mapping[str, int] = {}
    """Unacknowledged messages that another client or a retention has deleted since opening, by queue."""
    partly_blocked: str | None = None
    """The broker's reason while it refuses publishes to some queues, such as those on one node of a cluster."""
    publishes_apart: bool = False
    """Publishes have a connection of their own that works in each phase."""
    recent_loss: str | None = None
    """Says which messages were lately lost, skipped or held up in the broker. The health is degraded meanwhile."""
    unmatched: Mapping[str, int] = {}
    """Records of an exchange's topic that were read since opening, and that no binding has matched, by queue."""


class SubscriptionPhase(StrEnum):
    ACTIVE = "active"
    PAUSED = "paused"
    WAITING = "waiting"
    """Waits for a queue that another exclusive consumer has."""
    RECOVERING = "recovering"
    STOPPED = "stopped"
    CLOSED = "closed"


class SubscriptionState(msgspec.Struct, frozen=True, kw_only=True):
    phase: SubscriptionPhase
    since: datetime
    generation: int = 1
    """Number of times that the broker accepted the subscription."""
    gap: bool = False
    """The queue had to be created again, so messages may have been missed."""
    held: int = 0
    last_contact: float | None = None
    error: str | None = None
    is_queue_unavailable: bool = False
    """It waits for the node that stores its queue, so a restart of the program would not help."""


class StreamLock(msgspec.Struct, frozen=True):
    """The option `lock` of a subscription to a stream. Of those with one `name`, one is active and the others wait."""

    name: str
    position: Callable[[], Awaitable[int | None]]
    """Awaited whenever the subscription has got the lock, before any delivery. Returns the offset at which to continue,
    or `None` to keep it. If it raises, the lock is released."""


class Depth(msgspec.Struct, frozen=True, kw_only=True):
    """Number of messages in a queue, as the broker reported it at `at`."""

    ready: int
    """RabbitMQ says 0 for a quorum queue whose leader does not answer, as right after a node was lost."""
    held: int | None
    """`None`: the broker does not say."""
    delayed: int | None
    exact: bool
    at: datetime
    consumers: int | None = None
    """Consumers of the queue in all programs, without paused ones. `None`: the broker does not say."""


class ApplyMode(StrEnum):
    """What `declare` does with missing objects: create them, raise, or only report them."""

    CREATE = "create"
    VERIFY = "verify"
    REPORT = "report"


# The port


class Sink(Protocol):
    """Receives deliveries. Its methods are plain functions, called on the event loop and in order.

    The transport never calls them after `Subscription.close`.
    """

    def deliver(self, batch: Sequence[Delivery], /) -> None: ...
    def lost(self, batch: Sequence[Delivery], by: LostBy, /) -> None: ...
    def changed(self, state: SubscriptionState, /) -> None: ...


class Subscription(Protocol):
    @property
    def queue(self) -> str: ...
    @property
    def state(self) -> SubscriptionState: ...
    def pause(self) -> None:
        """Fetch no more messages. Unsettled deliveries stay with the consumer."""
        ...

    def resume(self) -> None: ...
    async def stop(self) -> None:
        """Stop deliveries. After it returns, `deliver` is not called, and deliveries can still be settled."""
        ...

    async def close(self) -> None:
        """Stop, then requeue all unsettled deliveries at once."""
        ...


class Transport(Protocol):
    """A connection to a broker. Belongs to the event loop that opened it.

    After the first successful `open` it reconnects by itself, without a time limit, with jittered back-off.
    """

    @property
    def capabilities(self) -> Capabilities:
        """General values before `open`, exact ones of the server after it."""
        ...

    def capabilities_of(self, kind: Kind, name: str, /) -> Capabilities:
        """Return the capabilities of one queue or exchange. No I/O."""
        ...

    @property
    def state(self) -> TransportState:
        """The current state. No I/O."""
        ...

    async def open(self, *, within: timedelta) -> None:
        """Connect. After `within`, raise `NotConnected` with every endpoint that was tried.

        Errors such as `AccessDenied` are raised at once. After a failure, no connection or task remains.
        """
        ...

    async def close(self, grace: timedelta = ...) -> None:
        """Stop subscriptions, wait up to `grace` for confirms, requeue deliveries, disconnect. Idempotent."""
        ...

    async def apply(self, topology: Topology, mode: ApplyMode) -> Sequence[Finding]:
        """Compare with the broker, then create missing objects, raise, or only report. Never deletes or changes any."""
        ...

    async def publish(
        self, batch: Sequence[Outgoing], *, within: timedelta, transaction: object | None = None
    ) -> Sequence[PublishResult]:
        """Return a result for each message, in order. `within` limits the whole call. One message never raises.

        If a message must wait for the confirm of an earlier one to keep its place, its limit begins at that confirm.
        """
        ...

    async def subscribe(
        self,
        queue: str,
        sink: Sink,
        *,
        prefetch: int,
        exclusive: bool = False,
        lease: timedelta | None = None,
        options: Mapping[str, object] | None = None,
    ) -> Subscription:
        """Start deliveries to `sink`, at most `prefetch` unsettled ones. Raises `QueueMissing` or `NotConnected`.

        `options` always has the consumer's `name`. Further options that the transport lacks raise `CapabilityError`.
        With the option `offset`, it reads a stream from there, and the subscription has the methods of `Seeks`.
        The option `lock` is then a `StreamLock`.
        """
        ...

    async def pull(
        self, queue: str, *, most: int, wait: timedelta, lease: timedelta | None = None
    ) -> Sequence[Delivery]:
        """Return up to `most` messages after at most `wait`, or an empty list. Raises `NotConnected` in an outage."""
        ...

    async def settle(self, batch: Sequence[Settlement]) -> Sequence[Settled]:
        """Return a result for each settlement, in order. One settlement never raises."""
        ...

    async def renew(self, batch: Sequence[Delivery], lease: timedelta) -> Sequence[Renewal]: ...
    async def depth(self, queue: str) -> Depth: ...
    async def exists(self, name: str, kind: Kind = "queue") -> bool: ...
    async def delete(self, name: str, kind: Kind = "queue", *, only_if_empty: bool = False) -> bool: ...
    async def purge(self, queue: str) -> int | None: ...


class Factory(Protocol):
    """Creates a transport for a URL. Offered as an entry point of the group `acemq.transports`, named by URL scheme."""

    def __call__(self, url: str, /, **options: object) -> Transport:
        """Create the transport. Raises `ConfigurationError` for a wrong URL or option. No I/O."""
        ...
