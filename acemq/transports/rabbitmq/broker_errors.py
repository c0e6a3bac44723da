"""Reads the texts of the broker's errors.

For a publishing channel they name an exchange, a routing key or a size, never the message. The texts are those of
RabbitMQ 3.10 to 4.3.
"""

import re
from collections.abc import Collection

from acemq.core.clock import Clock
from acemq.core.headers import STREAM_OFFSET
from acemq.core.topology import Declaration, Finding
from acemq.core.transport import (
    AccessDenied,
    ExchangeMissing,
    MessageTooLarge,
    Outgoing,
    QueueMissing,
    QueueUnavailable,
    TransportError,
)

from .protocol import CloseReason

# Reply codes of AMQP
ACCESS_REFUSED = 403
NOT_FOUND = 404
LOCKED = 405
PRECONDITION_FAILED = 406
INTERNAL_ERROR = 541

REFUSAL_MEMORY_SECONDS = 5.0
"""How long similar messages are refused without sending them, because each one sent costs the channel."""
_DEFAULT_EXCHANGE = "amq.default"
"""The broker's name for the default exchange in such errors."""
_TOPIC_DENIED = re.compile(r"access to topic '(.*)' in exchange '(.*)' in vhost", re.DOTALL)
_NAMED_EXCHANGE = re.compile(r"exchange '(.*)' in vhost", re.DOTALL)
_MAX_SIZE = re.compile(r"larger than configured max size (\d+)")
_UNAVAILABLE = re.compile(
    r"NOT_FOUND - (?:home node '[^']*' of durable |failed to perform operation on )?queue '(.*)' in vhost '.*'"
    r"(?: is down or inaccessible| process is stopped by supervisor| due to timeout)",
    re.DOTALL,
)


def queue_unavailable(queue: str, reason: object) -> QueueUnavailable:
    return QueueUnavailable(
        f"queue {queue!r} exists, but its node seems to be down ({reason}); it can be used when that node is back"
    )


def channel_error(text: str, code: int | None) -> TransportError:
    """The error for a closed channel. RabbitMQ also says "not found" of a queue whose node is down."""
    if code == NOT_FOUND and (found := _UNAVAILABLE.match(text)):
        # The text loses its code, which would suggest a missing queue.
        return queue_unavailable(found[1], text.removeprefix("NOT_FOUND - "))
    return TransportError(text, code=code)


def access_denied(text: object) -> AccessDenied:
    """`text`: the broker's text, which names the missing permission."""
    return AccessDenied(f"{text}. An administrator grants it with `rabbitmqctl set_permissions`", code=ACCESS_REFUSED)


def explain_denial(error: TransportError, what: str) -> TransportError:
    """Turn a refused access to `what` into an `AccessDenied` with advice. Return any other error as it is."""
    return access_denied(f"{what}: {error}") if error.code == ACCESS_REFUSED else error


class Refusal:
    """A kind of message that the broker refuses, and the error for it."""

    def __init__(
        self,
        error: TransportError,
        *,
        exchange: str | None = None,
        routing_key: str | None = None,
        max_body_bytes: int | None = None,
    ) -> None:
        self.error = error
        self._exchange = "" if exchange == _DEFAULT_EXCHANGE else exchange
        self._routing_key = routing_key
        self._max_body_bytes = max_body_bytes

    @staticmethod
    def parse(reason: CloseReason) -> Refusal | None:
        """Read why a channel was closed. `None` if the text does not say what was refused."""
        match reason.code:
            case 403 if found := _TOPIC_DENIED.search(reason.text):
                # With topic authorisation, other keys of this exchange may be allowed.
                return Refusal(access_denied(reason.text), exchange=found[2], routing_key=found[1])
            case 403 if found := _NAMED_EXCHANGE.search(reason.text):
                return Refusal(access_denied(reason.text), exchange=found[1])
            case 404 if found := _NAMED_EXCHANGE.search(reason.text):
                return Refusal(ExchangeMissing(reason.text, code=404), exchange=found[1])
            case 406 if found := _MAX_SIZE.search(reason.text):
                return Refusal(TransportError(reason.text, code=406), max_body_bytes=int(found[1]))
            case _:
                return None

    @property
    def is_permanent(self) -> bool:
        """The broker refuses every such message. A missing exchange, however, may have existed before and may be
        created again."""
        return not isinstance(self.error, ExchangeMissing)

    def applies_to(self, message: Outgoing) -> bool:
        if self._max_body_bytes is not None:
            return len(message.body) > self._max_body_bytes
        return message.exchange == self._exchange and self._routing_key in (None, message.routing_key)

    def error_for(self, message: Outgoing) -> TransportError:
        if self._max_body_bytes is None:
            return self.error
        size = len(message.body)
        text = f"the message has {size} bytes; the broker accepts {self._max_body_bytes}"
        return MessageTooLarge(text, size=size, limit=self._max_body_bytes, code=self.error.code)


class RecentRefusals:
    """Refusals of the last seconds."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._until: dict[Refusal, float] = {}

    def add(self, refusal: Refusal) -> None:
        self._until[refusal] = self._clock.monotonic() + REFUSAL_MEMORY_SECONDS

    def current(self) -> Collection[Refusal]:
        now = self._clock.monotonic()
        self._until = {refusal: until for refusal, until in self._until.items() if until > now}
        return self._until


def queue_error(queue: str, error: TransportError) -> TransportError:
    """Translate the error with which the broker refuses deliveries of `queue`."""
    match error.code:
        case 404 if _UNAVAILABLE.search(str(error)):
            return queue_unavailable(queue, error)
        case 404:
            return QueueMissing(f"there is no queue {queue!r}: {error}", code=404)
        case 403:
            return access_denied(f"queue {queue!r} must not be read: {error}")
        case 406 if f"invalid arg '{STREAM_OFFSET}'" in str(error):
            return QueueMissing(f"queue {queue!r} is not a stream; consume it, or declare a stream of another name")
        case _:
            return error


# Drift

_INEQUIVALENT = re.compile(
    r"inequivalent arg '(?P<argument>[^']+)' .*?: received (?P<wanted>.*?) but current is (?P<found>.*)"
)
_VALUE = re.compile(r"the value '(?P<value>.*)' of type '(?P<type>.*)'|'(?P<word>.*)'|(?P<none>none)")


def drift_of(declared: Declaration, text: str) -> Finding:
    """Read a difference from the text of a 406. The broker names only the first one that it finds."""
    difference = _INEQUIVALENT.search(text)
    if difference is None:
        return Finding(verdict="drift", kind=declared.kind, name=declared.name, note=text)
    return Finding(
        verdict="drift",
        kind=declared.kind,
        name=declared.name,
        argument=difference["argument"],
        wanted=_value(difference["wanted"], difference["argument"]),
        found=_value(difference["found"], difference["argument"]),
    )


def _value(text: str, argument: str) -> object:
    """Read a value from the broker's text: `none`, `'true'`, `the value '1000' of type 'signedint'`."""
    found = _VALUE.match(text)
    if found is None:
        return text
    if found["none"]:
        return "classic" if argument == "x-queue-type" else None
    value = found["word"] if found["word"] is not None else found["value"]
    if value in ("true", "false"):
        return value == "true"
    if re.fullmatch(r"-?\d+", value) and found["type"] != "longstr":
        return int(value)
    return value
