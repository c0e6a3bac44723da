"""The capabilities of SQS and SNS, in general and for one queue or topic."""

import json
from collections.abc import Mapping
from datetime import timedelta

from msgspec.structs import replace

from acemq.core.transport import Capabilities, LeaseTerms

from . import limits

FAILURE_HEADER_BYTES = 8 * 1024
"""Room that a first publish leaves for the headers of a failure, because SQS makes no exception for copies."""

_SECOND = timedelta(seconds=1)
_LONGEST_LEASE = limits.MAX_VISIBILITY_SECONDS * _SECOND
_LEASE = LeaseTerms(
    default=limits.DEFAULT_VISIBILITY_SECONDS * _SECOND,
    shortest=_SECOND,
    longest=_LONGEST_LEASE,
    step=_SECOND,
    renewable=True,
)

OF_NEW_QUEUE = Capabilities(
    transport="aws",
    durable=True,
    ordered_queues=True,
    unroutable="checked",
    publish_delay=limits.MAX_DELAY_SECONDS * _SECOND,
    requeue_delay=_LONGEST_LEASE,
    lease=_LEASE,
    hold_limit=_LONGEST_LEASE,
    retention=limits.MAX_RETENTION_SECONDS * _SECOND,
    counts_deliveries=True,
    topic_patterns="anchored",
    max_message=limits.MAX_QUEUE_MESSAGE_BYTES - FAILURE_HEADER_BYTES,
    max_batch=limits.MAX_BATCH_ENTRIES,
    max_batch_bytes=limits.MAX_QUEUE_MESSAGE_BYTES,
    depth="approximate",
    notes=("SQS deletes a message at the end of its queue's retention, at most 14 days. It deletes dead letters too.",),
)


def max_receives(attributes: Mapping[str, str]) -> int | None:
    """Return the `maxReceiveCount` of a queue. `None`: it has no redrive policy."""
    receives = json.loads(attributes.get("RedrivePolicy") or "{}").get("maxReceiveCount")
    return None if receives is None else int(receives)


def of_queue(attributes: Mapping[str, str], *, is_fifo: bool) -> Capabilities:
    """`attributes`: the answer of GetQueueAttributes."""
    size = int(attributes.get("MaximumMessageSize", limits.MAX_QUEUE_MESSAGE_BYTES))
    visibility = int(attributes.get("VisibilityTimeout", limits.DEFAULT_VISIBILITY_SECONDS))
    can = replace(
        OF_NEW_QUEUE,
        lease=replace(_LEASE, default=visibility * _SECOND) if visibility else _LEASE,
        retention=int(attributes.get("MessageRetentionPeriod", limits.MAX_RETENTION_SECONDS)) * _SECOND,
        # Near a limit, the core replaces messages by copies, which would break a group's order early. See `redrive`.
        delivery_limit=None if is_fifo else max_receives(attributes),
        max_message=max(size - FAILURE_HEADER_BYTES, size // 2),
        max_batch_bytes=size,
    )
    return replace(can, ordering="fifo", requeue_place="head", publish_delay=None) if is_fifo else can


def of_topic(attributes: Mapping[str, str], *, is_fifo: bool) -> Capabilities:
    """`attributes`: the answer of GetTopicAttributes."""
    size = int(attributes.get("MaximumMessageSize", limits.DEFAULT_TOPIC_MESSAGE_BYTES))
    return replace(
        OF_NEW_QUEUE,
        ordering="fifo" if is_fifo else "none",
        publish_delay=None,
        max_message=min(size, limits.MAX_QUEUE_MESSAGE_BYTES - FAILURE_HEADER_BYTES),
        max_batch_bytes=size,
    )


OF_NEW_TOPIC = of_topic({}, is_fifo=False)
