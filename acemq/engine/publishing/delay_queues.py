"""Delay queues: each has one fixed delay, and a message passes several until it is due.

See fixtures/wire/CONTRACT.md section 6.

They replace delayed publishes on brokers that can only dead-letter expired messages. A scheduler consumes the control
queue and republishes the messages: `acemq.patterns.scheduler`, or one in another language.

A message keeps its envelope on this way, so a consumer can recognise a duplicate. Other libraries, releases up to 0.4
and senders with `interop=True` give each copy a new one.
"""

from datetime import timedelta

import msgspec
from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.envelope import message_id_in, new_id, write
from acemq.core.headers import Headers, HeaderValue
from acemq.core.topology import QUORUM_SUFFIX, SCHEDULE_EXCHANGE, SCHEDULER_TOPOLOGY
from acemq.core.transport import Delivery, Outgoing

SCHEDULED_TYPE = "ScheduledMessage"
"""Type of a delayed message that has not kept its envelope."""

_MILLISECOND = timedelta(milliseconds=1)
DELAYED_CONTENT_TYPE = "application/octet-stream"
"""Content type of messages in the delay queues."""
_DEFAULT_CONTENT_TYPE = "application/json"

_HEADERS_OF_THE_WAY = frozenset(
    {h.SCHEDULE_EXCHANGE, h.SCHEDULE_ROUTING_KEY, h.SCHEDULE_DUE_AT, h.SCHEDULE_CONTENT_TYPE, h.PASSED_ON}
)


class DelayQueue(msgspec.Struct, frozen=True):
    queue: str
    millis: int


DELAY_QUEUES = tuple(
    DelayQueue(queue.name, queue.ttl // _MILLISECOND) for queue in SCHEDULER_TOPOLOGY.queues if queue.ttl is not None
)
"""The delay queues, the longest first."""

MAX_EARLY_MS = DELAY_QUEUES[-1].millis - 1
"""How early a scheduler delivers at most, as no delay queue is shorter. Added to a due time, it prevents that."""


class DelayedTarget(msgspec.Struct, frozen=True):
    """Destination and due time of a message in the delay queues."""

    exchange: str
    routing_key: str
    due_ms: int
    content_type: str = _DEFAULT_CONTENT_TYPE

    def to_headers(self) -> dict[str, HeaderValue]:
        return {
            h.SCHEDULE_EXCHANGE: self.exchange,
            h.SCHEDULE_ROUTING_KEY: self.routing_key,
            h.SCHEDULE_DUE_AT: self.due_ms,
            h.SCHEDULE_CONTENT_TYPE: self.content_type,
        }

    @staticmethod
    def from_headers(headers: Headers) -> DelayedTarget | None:
        """Read the destination. `None`: the message breaks the wire contract and has none."""
        exchange, routing_key = (_text(headers.get(name)) for name in (h.SCHEDULE_EXCHANGE, h.SCHEDULE_ROUTING_KEY))
        due_ms = h.integer(headers.get(h.SCHEDULE_DUE_AT))
        if exchange is None or routing_key is None or due_ms is None:
            return None
        return DelayedTarget(
            exchange, routing_key, due_ms, h.text(headers.get(h.SCHEDULE_CONTENT_TYPE)) or _DEFAULT_CONTENT_TYPE
        )


def _text(value: object) -> str | None:
    """Return the text of a header, also an empty one: that is the default exchange."""
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    return value if isinstance(value, str) else None


def padded_ms(delay: timedelta) -> int:
    """Return the time from the send to the due time in the header, with which no scheduler delivers before `delay`."""
    return delay // _MILLISECOND + MAX_EARLY_MS


def delay_queue_for(remaining_ms: int) -> DelayQueue | None:
    """Return the longest delay queue that is not too long. `None`: the message is due within a second."""
    for delay_queue in DELAY_QUEUES:
        if delay_queue.millis <= remaining_ms:
            return delay_queue
    return None


def count_hops(remaining_ms: int) -> int:
    """Return how many delay queues a message passes, if each takes exactly its time."""
    count = 0
    for delay_queue in DELAY_QUEUES:
        if remaining_ms >= delay_queue.millis:
            passed, remaining_ms = divmod(remaining_ms, delay_queue.millis)
            count += passed
    return count


def to_quorum_queue(copy: Outgoing) -> Outgoing:
    """Address a copy for a classic delay queue to the quorum queue with the same delay. Others stay as they are."""
    if copy.exchange != SCHEDULE_EXCHANGE or all(copy.routing_key != each.queue for each in DELAY_QUEUES):
        return copy
    return replace(copy, routing_key=copy.routing_key + QUORUM_SUFFIX)


def next_copy(target: DelayedTarget, body: bytes, *, now_ms: int, origin: str) -> Outgoing:
    """Return the next copy as the other libraries write it, with a new envelope."""
    identity = new_id()
    headers = write(id=identity, type=SCHEDULED_TYPE, correlation_id=identity, first_seen_ms=now_ms, origin=origin)
    message = Outgoing(
        exchange=target.exchange,
        routing_key=target.routing_key,
        body=body,
        headers=headers,
        message_id=identity,
        content_type=target.content_type,
    )
    return on_its_way(target, message, now_ms)


def keeps_envelope(headers: Headers, *, interop: bool) -> bool:
    """Whether a scheduler passes on these headers. Its `interop` must not take the envelope of another service."""
    return h.TYPE in headers and not (interop and headers[h.TYPE] == SCHEDULED_TYPE)


def same_message(target: DelayedTarget, delivery: Delivery, *, now_ms: int) -> Outgoing:
    """Return the next copy with the envelope of the delivery."""
    received = h.without_broker_headers(delivery.headers)
    headers = {name: value for name, value in received.items() if name not in _HEADERS_OF_THE_WAY}
    if headers[h.TYPE] == SCHEDULED_TYPE:
        # Its writer expects the last scheduler to begin the age and the attempts.
        headers |= {h.FIRST_SEEN: now_ms, h.ATTEMPT: 1}
    message = Outgoing(
        exchange=target.exchange,
        routing_key=target.routing_key,
        body=delivery.body,
        headers=headers,
        message_id=message_id_in(headers, delivery.message_id) or new_id(),
        content_type=target.content_type,
        reply_to=delivery.reply_to,
        amqp=delivery.amqp,
    )
    return on_its_way(target, message, now_ms)


def on_its_way(target: DelayedTarget, message: Outgoing, now_ms: int) -> Outgoing:
    """Address a message to its next delay queue. If it is due, it stays as it is."""
    delay_queue = delay_queue_for(target.due_ms - now_ms)
    if delay_queue is None:
        return message
    return replace(
        message,
        exchange=SCHEDULE_EXCHANGE,
        routing_key=delay_queue.queue,
        headers={**message.headers, **target.to_headers()},
        content_type=DELAYED_CONTENT_TYPE,
    )
