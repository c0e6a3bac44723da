"""Options of a publish, with their checks."""

import time
from collections import deque
from collections.abc import AsyncIterable, Collection, Hashable, Iterable, Iterator, Mapping
from datetime import timedelta
from typing import Any, TypedDict, cast

from acemq._util.checks import check_option_names, check_switch
from acemq.codec import AnyCodec
from acemq.codec.class_parts import is_model
from acemq.core import headers as h
from acemq.core.clock import Duration, check_duration
from acemq.core.envelope import Envelope
from acemq.core.headers import HeaderValue
from acemq.core.topology import check_key, check_name
from acemq.errors import ConfigurationError

ENVELOPE_FIELDS = ("headers", "message_id", "type", "version", "correlation_id", "causation_id", "claim")
_ENVELOPE_OPTIONS = frozenset(ENVELOPE_FIELDS) | {"envelope"}
_MILLISECOND = timedelta(milliseconds=1)


class PublishOptions(TypedDict, total=False):
    """Options of a publish. All are optional."""

    headers: Mapping[str, HeaderValue]
    """Headers of your application. Names that begin with `x-acemq-` are refused."""
    message_id: str
    """Id of the message. Default: a new UUID."""
    type: str
    """Type of the message. Default: the routing key."""
    version: int
    """Version of the payload's structure. Default: 1."""
    correlation_id: str
    """Id shared by related messages. Default: that of the message being handled, otherwise the message id."""
    causation_id: str
    """Id of the message that caused this one. Default: that of the message being handled."""
    claim: str
    """Free text of your application, for example where a payload is stored. acemq does not read it."""
    envelope: Envelope
    """A complete envelope in place of the seven options above."""
    codec: AnyCodec
    """Writes the payload. Default: the codec of the connection."""
    content_type: str
    """Selects one of several codecs. For `bytes` it is only a label."""
    persistent: bool
    """The message survives a restart of the broker. Default: true."""
    mandatory: bool
    """Raise `UnroutableError` if no queue accepts the message. Default: true."""
    priority: int
    """Priority from 0 to 255, below the number of levels of the queue. With priority lanes: 0 low, 1 normal, 2 high."""
    expires_in: Duration
    """Time after which the message is no longer handled. Must be longer than `delay`."""
    delay: Duration
    """Time before the delivery. On RabbitMQ and Kafka, a running `App` or a scheduler delivers the message."""
    reply_to: str
    """Queue for the reply."""
    ordering_key: str
    """Key whose messages keep their order. On Kafka, any queue takes it as the record's key. On SQS, the queue must be
    declared with `ordered`."""
    transaction: object
    """If the broker is your database: your session or connection, whose commit sends it. Otherwise use an outbox."""
    timeout: Duration
    """Longest wait for the connection and the confirm. Default: `publish_timeout` of the connection."""


PUBLISH_OPTIONS = frozenset(PublishOptions.__annotations__)


def delay_of(options: PublishOptions) -> timedelta | None:
    return check_duration("delay", options["delay"], zero=True) if "delay" in options else None


def without_options(options: PublishOptions, names: Collection[str]) -> PublishOptions:
    return cast("PublishOptions", {name: value for name, value in options.items() if name not in names})


def with_envelope(envelope: Envelope, options: PublishOptions | None = None) -> PublishOptions:
    """Return the options with this envelope, without those that it replaces."""
    return {**without_options(options or {}, _ENVELOPE_OPTIONS), "envelope": envelope}


def time_left(limit: timedelta, began: float) -> timedelta:
    """Return the rest of a time limit, and at least a millisecond, as a transport takes no less."""
    return max(limit - timedelta(0, time.perf_counter() - began), _MILLISECOND)


# Checks for mistakes that no broker would accept


def check_destination(exchange: str, routing_key: str) -> None:
    if not isinstance(routing_key, str):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(
            f"{routing_key!r} is not a name; the payload comes last: send(queue, payload), "
            "publish(exchange, routing_key, payload)"
        )
    check_key("routing key", routing_key)
    if exchange:
        check_name("exchange", exchange)
    elif not routing_key:
        raise ConfigurationError("the queue name is empty; give send() the queue for the message")


def check_values(options: PublishOptions) -> None:
    """Refuse options that are wrong on every broker."""
    if not PUBLISH_OPTIONS.issuperset(options):
        check_option_names("publish", options, PUBLISH_OPTIONS)
    version = options.get("version", 1)
    if type(version) is not int or version < 1:
        raise ConfigurationError(f"version={version!r} must be a whole number, 1 or more")
    check_priority(options)
    given: Mapping[str, Any] = options
    for name, value in given.items():
        if name in {"timeout", "expires_in", "delay"}:
            check_duration(name, value, zero=name == "delay")
        elif name in {"reply_to", "content_type"} and value is not None and not isinstance(value, str):
            raise ConfigurationError(f"{name}={value!r} must be text; str() makes it so")
        elif name in {"mandatory", "persistent"}:
            check_switch(name, value)


def check_envelope_options(options: PublishOptions) -> PublishOptions:
    """Refuse options that make no valid envelope. Return the options, with `headers` as they will be sent."""
    envelope = options.get("envelope")
    if envelope is not None:
        check_envelope(envelope)
        if given := [name for name in ENVELOPE_FIELDS if name in options]:
            raise ConfigurationError(
                f"envelope= contains {', '.join(given)}; leave that out, or use envelope.replace()"
            )
    if identity := options.get("message_id"):
        check_key("message_id", identity)
    if "type" in options:
        check_key("type", options["type"])
    if "headers" in options:
        return {**options, "headers": h.check_application(options["headers"])}
    return options


def check_envelope(envelope: object) -> Envelope:
    if not isinstance(envelope, Envelope):
        raise ConfigurationError(f"envelope={envelope!r} must be an Envelope, such as message.envelope")
    return envelope


def check_priority(options: PublishOptions) -> int | None:
    priority = options.get("priority")
    if priority is not None and (type(priority) is not int or not 0 <= priority <= 255):
        raise ConfigurationError(f"priority={priority!r} must be a whole number from 0 to 255")
    return priority


def check_payloads[T](what: str, given: Iterable[T]) -> Iterator[T]:
    """Return an iterator. Refuse what is not iterable, and what is a single payload."""
    _check_iterable(what, given)
    # Another task may empty the caller's buffer while the batch waits.
    return iter(list(given) if type(given) in (list, set, deque) else given)


def check_collected[T](what: str, given: Iterable[T]) -> Iterator[T]:
    """Like `check_payloads`, for a caller that collects payloads before it encodes them."""
    payloads = check_payloads(what, given)
    return payloads if isinstance(given, Collection) else _without_reuse(what, payloads)


def _without_reuse[T](what: str, payloads: Iterator[T]) -> Iterator[T]:
    last = object()
    for payload in payloads:
        if payload is last and not isinstance(payload, Hashable):
            raise ConfigurationError(
                f"{what} yields the same {type(payload).__name__} twice, so each message would get its last value; "
                "yield a new object each time, with new lists and dicts in it. To repeat one value, pass [payload] * n"
            )
        last = payload
        yield payload


def _check_iterable(what: str, given: object) -> None:
    kind = given.__class__.__name__
    if _iterates_over_fields(type(given)) or not isinstance(given, Iterable):
        step = "read it first: [each async for each in …]" if isinstance(given, AsyncIterable) else "pass a list"
        raise ConfigurationError(f"{what} must be an iterable, not one {kind}; {step}")
    if isinstance(given, str | bytes | Mapping):
        parts = "key" if isinstance(given, Mapping) else "character"
        raise ConfigurationError(
            f"each {parts} of a {kind} would be sent as a payload; to send it whole, pass [payload], or use send(); "
            f"if you mean each {parts}, pass list(…)"
        )


def _iterates_over_fields(kind: Any) -> bool:
    """Whether it is a model of pydantic, which yields names and values unless it has its own `__iter__`."""
    return is_model(kind) and str(kind.__iter__.__module__).startswith("pydantic.")
