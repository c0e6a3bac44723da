"""Copies of deliveries, for messages that are republished: retried, dead-lettered, parked or replayed."""

from datetime import timedelta

from acemq.core import headers as h
from acemq.core.envelope import Envelope, to_millis
from acemq.core.headers import Headers
from acemq.core.transport import Delivery, Outgoing

_MILLISECOND = timedelta(milliseconds=1)


def copy_to(queue: str, delivery: Delivery, headers: Headers, message_id: str) -> Outgoing:
    """Return a copy with other headers. It keeps the priority, and has no expiry, which only some copies need."""
    return Outgoing(
        exchange="",
        routing_key=queue,
        body=delivery.body,
        headers=headers,
        message_id=message_id,
        content_type=delivery.content_type,
        reply_to=delivery.reply_to,
        priority=delivery.priority,
        ordering_key=delivery.ordering_key,
        amqp=delivery.amqp,
        is_copy=True,
    )


def expiry_of(delivery: Delivery, envelope: Envelope) -> int | None:
    """Milliseconds of the epoch. Expiry counts from the publish, which may be later than `first_seen`."""
    if delivery.expires_in is None:
        return None
    if delivery.enqueued_at is not None:
        published_at = to_millis(delivery.enqueued_at)
    else:
        published_at = h.integer(delivery.headers.get(h.PUBLISHED_AT)) or to_millis(envelope.first_seen)
    lifetime = delivery.expires_in // _MILLISECOND
    if delivery.arrived_at is not None and published_at + lifetime <= (arrived_at := to_millis(delivery.arrived_at)):
        published_at = arrived_at  # another client has republished it, or the clocks of the hosts differ
    return h.cap_integer(published_at + lifetime)
