"""Exchanges, queues and bindings as values.

Names and arguments are those of `fixtures/wire/CONTRACT.md`, sections 2 and 3. A broker refuses a queue that exists
with other arguments.
"""

import json
from collections.abc import Iterator, Mapping
from datetime import timedelta
from typing import Any, Literal, TypedDict, Unpack, get_args

import msgspec

from acemq._util.checks import check_count, check_option_names, check_option_types
from acemq.core.clock import Duration, check_duration, optional_duration
from acemq.core.headers import HeaderValue
from acemq.core.retry import RetryPolicy, check_retry
from acemq.core.topology.names import check_name, dead_letter_queue_of
from acemq.errors import ConfigurationError

type ExchangeKind = Literal["direct", "topic", "fanout"]
type QueueType = Literal["quorum", "classic", "stream"]
type NativeArguments = Mapping[str, Mapping[str, HeaderValue]]

DEAD_LETTER_EXCHANGE = "acemq.dlx"
RETRY_EXCHANGE = "acemq.retry"
MAX_PARTITIONS = 10_000

_MILLISECOND = timedelta(milliseconds=1)
NO_NATIVE_ARGUMENTS: NativeArguments = frozendict()


_SHOWN_OPTIONS = (
    "type",
    "durable",
    "exclusive",
    "auto_delete",
    "dead_letter",
    "ttl",
    "max_length",
    "priorities",
    "ordered",
    "lease",
    "native",
)


class Exchange(msgspec.Struct, frozen=True):
    name: str
    kind: ExchangeKind = "direct"
    durable: bool = True
    ordered: bool = False
    partitions: int | None = None
    outside_readers: bool = False
    retention: timedelta | None = None
    external: bool = False


class ForeignTopic(msgspec.Struct, frozen=True):
    """The topic of another program that an ordered queue serves."""

    topic: str
    from_first: bool = False
    group: str | None = None


class WholeQueue(msgspec.Struct, frozen=True):
    """The ordered queue of a partition, for a broker that keeps all partitions in one topic."""

    name: str
    reading: ForeignTopic | None = None


class Queue(msgspec.Struct, frozen=True):
    """A queue as the application described it."""

    name: str
    type: QueueType = "quorum"
    durable: bool = True
    exclusive: bool = False
    auto_delete: bool = False
    dead_letter: bool = False
    ttl: timedelta | None = None
    max_length: int | None = None
    priorities: int | Literal["lanes"] = 0
    ordered: bool = False
    lease: timedelta | None = None
    rungs: tuple[timedelta, ...] = ()
    native: NativeArguments = NO_NATIVE_ARGUMENTS
    partitions: int | None = None
    part_of: WholeQueue | None = None
    external: bool = False

    def arguments(self) -> dict[str, HeaderValue]:
        """Arguments of the declaration on RabbitMQ. A classic queue has no `x-queue-type`."""
        out: dict[str, HeaderValue] = {}
        if self.type != "classic":
            out["x-queue-type"] = self.type
        if self.dead_letter:
            out["x-dead-letter-exchange"] = DEAD_LETTER_EXCHANGE
            out["x-dead-letter-routing-key"] = dead_letter_queue_of(self.name)
        if self.ttl is not None:
            out["x-message-ttl"] = self.ttl // _MILLISECOND
        if self.max_length is not None:
            out["x-max-length"] = self.max_length
            out["x-overflow"] = "reject-publish"
        if isinstance(self.priorities, int) and self.priorities:
            out["x-max-priority"] = self.priorities - 1
        out.update(self.native.get("rabbitmq", {}))
        return out


class Binding(msgspec.Struct, frozen=True):
    exchange: str
    queue: str
    key: str = ""


class Declaration(msgspec.Struct, frozen=True):
    """One exchange, queue or binding with all arguments of its declaration."""

    kind: Literal["exchange", "queue", "binding"]
    name: str
    """Name of the object. A binding has the name of its queue."""
    type: str = ""
    durable: bool = True
    exclusive: bool = False
    auto_delete: bool = False
    arguments: Mapping[str, HeaderValue] = msgspec.field(default_factory=dict[str, HeaderValue])
    exchange: str = ""
    routing_key: str = ""

    def __str__(self) -> str:
        if self.kind == "binding":
            return f"binding   {self.name} <- {self.exchange} on {self.routing_key!r}"
        flags = [word for word, on in _flags(self) if on]
        given = [f"{name}={value!r}" for name, value in sorted(self.arguments.items()) if name != "x-queue-type"]
        return " ".join([f"{self.kind:<9} {self.name} ({', '.join([self.type, *flags])})", *given])


def _flags(declared: Declaration) -> Iterator[tuple[str, bool]]:
    yield "transient", not declared.durable
    yield "exclusive", declared.exclusive
    yield "auto-delete", declared.auto_delete


class QueueOptions(TypedDict, total=False):
    """Options of a queue. All are optional. A broker cannot change them once the queue exists."""

    type: Literal["quorum", "classic"]
    """Type of the queue. Default: quorum, or classic if it is exclusive, auto-delete or transient."""
    durable: bool
    """The queue survives a restart of the broker. Default: true."""
    exclusive: bool
    """Only this connection can use the queue, which is deleted when it closes. Default: false."""
    auto_delete: bool
    """The queue is deleted with its last consumer. Default: false."""
    dead_letter: bool
    """The broker moves messages that expire or exceed a limit to `{queue}.dlq`. Also declares `.dlq` and `.parked`.
    Default: false."""
    retry: RetryPolicy
    """Also declares the retry queues of this policy, and turns on `dead_letter` unless it is given. Default: none."""
    ttl: Duration
    """Longest time that a message can wait in the queue. Default: no limit."""
    max_length: int
    """Largest number of messages. A full queue refuses new ones and drops none. Default: no limit."""
    priorities: int | Literal["lanes"]
    """Number of priority levels of a classic queue. `"lanes"`: three queues, `{queue}.low`, `{queue}` and
    `{queue}.high`. Default: 0."""
    ordered: bool
    """Messages with the same `ordering_key` stay in order, also on a transport that keeps no other order. Default:
    false."""
    lease: Duration
    """Time after which an unacknowledged message is delivered again, on transports with leases. Default: that of the
    transport."""
    partitions: int
    """The most processes that consume the queue at once, on a broker with partitions. Others ignore it. Default: 8."""
    external: bool
    """On Kafka, the name is that of another team's topic, to which you send. It gets no prefix, and the topic must
    exist. Other transports ignore this. Default: false."""
    native: NativeArguments
    """Arguments for one transport, such as `{"rabbitmq": {"x-delivery-limit": 5}}`. Other transports ignore them."""


def make_queue(name: str, **options: Unpack[QueueOptions]) -> Queue:
    check_name("queue", name)
    given: dict[str, Any] = dict(options)
    check_option_names("queue", given, QueueOptions.__annotations__)
    check_option_types(given, QueueOptions)
    policy: RetryPolicy | None = given.pop("retry", None)
    if policy is not None:
        given.setdefault("dead_letter", True)
        given["rungs"] = check_retry(policy).rungs()
    if given.setdefault("type", default_type(given)) not in get_args(QueueType.__value__):
        raise ConfigurationError(f"type={given['type']!r} of queue {name!r} must be quorum or classic")
    for option in ("ttl", "lease"):
        given[option] = optional_duration(option, given.get(option))
    if given.get("max_length") is not None and given["max_length"] < 1:
        raise ConfigurationError(f"max_length={given['max_length']} of queue {name!r} must be 1 or more")
    if "partitions" in given:
        check_count("partitions", given["partitions"], most=MAX_PARTITIONS)
    priorities = given.get("priorities", 0)
    if priorities != "lanes" and (not isinstance(priorities, int) or not 0 <= priorities <= 256):
        raise ConfigurationError(f"priorities={priorities!r} of queue {name!r} must be 0 to 256 levels, or 'lanes'")
    return Queue(name, **given)


def make_stream(name: str, max_age: Duration | None, max_bytes: int | None, segment_bytes: int | None) -> Queue:
    """See `fixtures/wire/CONTRACT.md`, section 15."""
    arguments: dict[str, HeaderValue] = {}
    if max_age is not None:
        arguments["x-max-age"] = _in_largest_unit(check_duration("max_age", max_age))
    if max_bytes is not None:
        arguments["x-max-length-bytes"] = check_count("max_bytes", max_bytes, most=2**63 - 1)
    if segment_bytes is not None:
        arguments["x-stream-max-segment-size-bytes"] = check_count("segment_bytes", segment_bytes, most=2**63 - 1)
    native = {"rabbitmq": arguments} if arguments else NO_NATIVE_ARGUMENTS
    return Queue(check_name("stream", name), "stream", native=native)


def _in_largest_unit(max_age: timedelta) -> str:
    if max_age.microseconds:
        raise ConfigurationError(f"max_age={max_age} must be whole seconds")
    seconds = max_age // timedelta(seconds=1)
    units = {"D": 86_400, "h": 3_600, "m": 60, "s": 1}
    return next(f"{seconds // length}{unit}" for unit, length in units.items() if not seconds % length)


def default_type(options: Mapping[str, Any]) -> QueueType:
    """Quorum; classic for queues that are exclusive, auto-delete or transient."""
    private = options.get("exclusive") or options.get("auto_delete") or not options.get("durable", True)
    return "classic" if private else "quorum"


# A queue as the call that describes it, for the advice of an error


def queue_call(queue: Queue) -> str:
    """Return a text such as `queue("orders", type="classic")`. It leaves out the options that have their defaults."""
    default = Queue(queue.name)
    options = {name: getattr(queue, name) for name in _SHOWN_OPTIONS if getattr(queue, name) != getattr(default, name)}
    arguments = [_literal(queue.name), *(f"{name}={_literal(value)}" for name, value in options.items())]
    return f"queue({', '.join(arguments)})"


def _literal(value: object) -> str:
    match value:
        case str():
            return json.dumps(value, ensure_ascii=False)
        case timedelta():
            return f"{value.total_seconds():.15g}"
        case dict():
            items: dict[object, object] = value  # pyright: ignore[reportUnknownVariableType]
            return f"{{{', '.join(f'{_literal(key)}: {_literal(each)}' for key, each in items.items())}}}"
        case _:
            return repr(value)
