"""A derived record is one that a stream processor has made from another, whose headers it has passed on.

It has an id of its own, as one input may have many outputs. It inherits the type, the version and the correlation id.
Only Kafka has such records.
"""

from __future__ import annotations

from collections.abc import Container, Iterable

from msgspec.structs import force_setattr

from acemq.core import headers as h
from acemq.core.transport import Delivery


def inherited_id(headers: h.Headers) -> str | None:
    """Return the id of the message from which this one was derived. `None`: it is not a derived record."""
    return h.identity(headers[h.DERIVED_FROM]) if h.DERIVED_FROM in headers else None


def choose_types(arrivals: Iterable[Delivery], known: Container[str]) -> None:
    """Give each derived record its routing key as its type, if the consumer has a class for that.

    Otherwise, a refund that was derived from a payment would be read as a payment. Call this before any copy is made,
    because a copy has another routing key, and must keep its class.
    """
    for delivery in arrivals:
        if delivery.inherits_type and delivery.routing_key in known:
            own = {name: value for name, value in delivery.headers.items() if name not in (h.TYPE, h.VERSION)}
            force_setattr(delivery, "headers", own)  # The transport knows a delivery by its identity.
