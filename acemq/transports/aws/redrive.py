"""Keeps messages that acemq returns out of the dead-letter queue of a redrive policy.

SQS moves a message there instead of delivering it more than `maxReceiveCount` times, even if no handler has seen it.
So a message that has had its last receive is not made visible again, but replaced by a copy.
"""

from datetime import timedelta

from msgspec.structs import replace

from acemq.core import headers as h
from acemq.core.clock import Clock
from acemq.core.delivery_limit import equal_copy
from acemq.core.topology import dead_letter_queue_of
from acemq.core.transport import Delivery, Outgoing

from .directory import AwsTarget


def replacement_of(delivery: Delivery, limit: int | None, clock: Clock) -> Outgoing | None:
    """Return the copy that replaces a requeue. `None`: it has receives left, or its copy would hide its fault."""
    receives = delivery.deliveries or 1
    if limit is None or receives < limit or delivery.fault is not None:
        return None
    copy = equal_copy(delivery, clock)
    earlier = h.count(delivery.headers, h.EARLIER_DELIVERIES) + receives
    # As after a requeue, its deliveries still count towards `max_deliveries`.
    counts = {h.EARLIER_DELIVERIES: h.cap_integer(earlier), h.POSTPONED: h.count(delivery.headers, h.POSTPONED)}
    return replace(copy, headers={**copy.headers, **counts})


def delayed(copy: Outgoing, queue: AwsTarget, seconds: int) -> Outgoing | None:
    """Return the copy for a requeue with this delay. `None`: it would be handled too early."""
    if not seconds:
        return copy
    delay = timedelta(seconds=seconds)
    longest = queue.can.publish_delay
    if longest is None or (delay > longest and h.DUE_AT not in copy.headers):
        return None
    postponed = h.cap_integer(h.count(copy.headers, h.POSTPONED) + 1)
    return replace(copy, delay=min(delay, longest), headers={**copy.headers, h.POSTPONED: postponed})


def warning_for(queue: AwsTarget, limit: int) -> str:
    """Return what a consumer of a queue with a redrive policy must know."""
    order = " A stop can then put messages behind later ones of their group." if queue.is_fifo else ""
    return (
        f"queue {queue.name!r} has a redrive policy with maxReceiveCount={limit}. It does not limit "
        f"the attempts of retry=, which end in {dead_letter_queue_of(queue.name)!r}. After a crash, it can also move "
        f"messages that no handler has seen, so acemq replaces those near the limit by copies.{order} Remove the policy"
    )
