"""The delivery limit of a broker, and the rule that keeps messages away from it.

RabbitMQ 4 deletes a message of a quorum queue after 20 deliveries. It counts each requeue, closed channel, lost
connection and crash, and a client cannot act at the last two. So acemq acts when a delivery arrives: if its count is
high, the delivery is replaced by an equal copy, whose count begins anew. Any other delivery can be returned in any way.
"""

from math import inf

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.copies import copy_to, expiry_of
from acemq.core.message import envelope_of, exchange_of, routing_key_of
from acemq.core.topology.names import ordered_queue_of
from acemq.core.transport import Capabilities, Delivery, Outgoing

MAX_DELIVERIES_WITHOUT_HANDLER = 4
"""Deliveries after which a pull or a stream replaces a message. A consumer must not take their number for crashes, and
a policy may set a limit as low as 5 that the client cannot see."""
_LAST_DELIVERIES = 3
"""Deliveries that are always left in reserve. A connection can be lost before a copy is confirmed."""


def safe_deliveries(can: Capabilities) -> float:
    """Return the deliveries after which a consumer replaces a message: 12 of 20."""
    return inf if can.delivery_limit is None else max(can.delivery_limit * 3 // 5, 1)


def has_high_count(delivery: Delivery, can: Capabilities) -> bool:
    """Whether acemq must not return the delivery again and again."""
    count = delivery.deliveries or 0
    if count <= 1 or can.delivery_limit is None:
        return False
    return count > min(safe_deliveries(can), MAX_DELIVERIES_WITHOUT_HANDLER)


def needs_copy(delivery: Delivery, can: Capabilities) -> bool:
    """Whether a delivery that no handler gets must be replaced. In a partition, it keeps its place for longer."""
    if not has_high_count(delivery, can):
        return False
    return ordered_queue_of(delivery.queue) is None or is_near_limit(delivery, can)


def is_near_limit(delivery: Delivery, can: Capabilities) -> bool:
    """Whether the delivery must be replaced in any case: after 17 of 20."""
    limit = can.delivery_limit
    return limit is not None and (delivery.deliveries or 0) > max(limit - _LAST_DELIVERIES, safe_deliveries(can))


def is_at_limit(delivery: Delivery, can: Capabilities) -> bool:
    """Whether this is one of the last two deliveries before the broker deletes the message."""
    limit = can.delivery_limit
    return limit is not None and limit <= (delivery.deliveries or 0) <= limit + 1


def equal_copy(delivery: Delivery, clock: Clock, *, unexplained: int = 0, queue: str | None = None) -> Outgoing:
    """Return the copy that replaces a delivery, for its own queue unless `queue` is given.

    `unexplained`: deliveries so far that may have ended in a crash. They still count towards `max_deliveries`.
    """
    envelope = envelope_of(delivery, clock)
    headers = h.without_broker_headers(delivery.headers)
    headers.pop(h.CC_HEADER, None)
    headers.setdefault(h.TYPE, envelope.type)  # without it, the type is the routing key, which changes
    if (expires_at := expiry_of(delivery, envelope)) is not None:
        headers.setdefault(h.EXPIRES_AT, expires_at)
    # This delivery is left out, as no caller and no handler has seen it.
    earlier = h.cap_integer(h.count(delivery.headers, h.EARLIER_DELIVERIES) + (delivery.deliveries or 1) - 1)
    headers |= {h.EARLIER_DELIVERIES: earlier, h.POSTPONED: max(earlier - unexplained, 0)}
    headers[h.EARLIER_ROUTING_KEY] = routing_key_of(delivery)
    if exchange := exchange_of(delivery):
        headers[h.EARLIER_EXCHANGE] = exchange
    return copy_to(queue or delivery.queue, delivery, headers, delivery.message_id or "")
