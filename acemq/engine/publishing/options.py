"""Options of a publish."""

import time
from collections.abc import Collection, Mapping
from datetime import timedelta
from typing import TypedDict, cast

from acemq.codec import AnyCodec
from acemq.core.clock import Duration, check_duration
from acemq.core.envelope import Envelope
from acemq.core.headers import HeaderValue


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
ENVELOPE_FIELDS = ("headers", "message_id", "type", "version", "correlation_id", "causation_id", "claim")
_ENVELOPE_OPTIONS = frozenset((*ENVELOPE_FIELDS, "envelope"))
_MILLISECOND = timedelta(milliseconds=1)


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
