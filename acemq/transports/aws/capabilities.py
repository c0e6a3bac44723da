"""What SQS and SNS can do, in general or for one queue or topic."""

import json
import re
from collections.abc import Mapping
from datetime import timedelta

from msgspec.structs import replace

from acemq.core.transport import Capabilities, LeaseTerms

# Limits. Each names the part of botocore's service models that states it, and a test compares them.


MAX_BATCH_ENTRIES = 10
"""SendMessageBatch, DeleteMessageBatch, ChangeMessageVisibilityBatch, PublishBatch and ReceiveMessage."""
MAX_ATTRIBUTES = 10
"""The most attributes of one message.

SNS accepts more, and then drops the message for each subscription with raw delivery (SNS Developer Guide, "Amazon SNS
message attributes").
"""
MAX_QUEUE_MESSAGE_BYTES = 1_048_576
"""CreateQueue: default and maximum of MaximumMessageSize. SendMessageBatch: also the limit of a whole batch."""
DEFAULT_TOPIC_MESSAGE_BYTES = 262_144
"""CreateTopic: default of MaximumMessageSize. PublishBatch: the attribute also limits a whole batch."""
MAX_DELAY_SECONDS = 900
"""SendMessageBatch, DelaySeconds."""
DEFAULT_VISIBILITY_SECONDS = 30
MAX_VISIBILITY_SECONDS = 43_200
"""ChangeMessageVisibility. It counts from the receive."""
MAX_WAIT_SECONDS = 20
"""CreateQueue, ReceiveMessageWaitTimeSeconds."""
MAX_RETENTION_SECONDS = 1_209_600
"""CreateQueue, MessageRetentionPeriod."""
MAX_QUEUE_NAME_LENGTH = 80
"""CreateQueue, QueueName."""
MAX_TOPIC_NAME_LENGTH = 256
"""CreateTopic, Name."""
DEDUPLICATION_SECONDS = 300
"""SendMessageBatch and PublishBatch, MessageDeduplicationId."""
NEW_QUEUE_SECONDS = 1.0
"""CreateQueue: the time until a new queue can be used."""

GROUP_ID = re.compile(r"[!-~]{1,128}")
"""SendMessageBatch and PublishBatch, MessageGroupId."""
ILLEGAL_CHARACTER = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")
"""SendMessageBatch allows all others."""


# Capabilities


FAILURE_HEADER_BYTES = 8 * 1024
"""Room that a first publish leaves for the headers of a failure, because SQS makes no exception for copies."""

_SECOND = timedelta(seconds=1)
_LONGEST_LEASE = MAX_VISIBILITY_SECONDS * _SECOND
_LEASE = LeaseTerms(
    default=DEFAULT_VISIBILITY_SECONDS * _SECOND,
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
    publish_delay=MAX_DELAY_SECONDS * _SECOND,
    requeue_delay=_LONGEST_LEASE,
    lease=_LEASE,
    hold_limit=_LONGEST_LEASE,
    retention=MAX_RETENTION_SECONDS * _SECOND,
    counts_deliveries=True,
    topic_patterns="anchored",
    max_message=MAX_QUEUE_MESSAGE_BYTES - FAILURE_HEADER_BYTES,
    max_batch=MAX_BATCH_ENTRIES,
    max_batch_bytes=MAX_QUEUE_MESSAGE_BYTES,
    depth="approximate",
    notes=("SQS deletes a message at the end of its queue's retention, at most 14 days. It deletes dead letters too.",),
)


def max_receives(attributes: Mapping[str, str]) -> int | None:
    """Return the `maxReceiveCount` of a queue. `None`: it has no redrive policy."""
    receives = json.loads(attributes.get("RedrivePolicy") or "{}").get("maxReceiveCount")
    return None if receives is None else int(receives)


def of_queue(attributes: Mapping[str, str], *, is_fifo: bool) -> Capabilities:
    """`attributes`: the answer of GetQueueAttributes."""
    size = int(attributes.get("MaximumMessageSize", MAX_QUEUE_MESSAGE_BYTES))
    visibility = int(attributes.get("VisibilityTimeout", DEFAULT_VISIBILITY_SECONDS))
    can = replace(
        OF_NEW_QUEUE,
        lease=replace(_LEASE, default=visibility * _SECOND) if visibility else _LEASE,
        retention=int(attributes.get("MessageRetentionPeriod", MAX_RETENTION_SECONDS)) * _SECOND,
        # Near a limit, the core replaces messages by copies, which would break a group's order early. See `settle.py`.
        delivery_limit=None if is_fifo else max_receives(attributes),
        max_message=max(size - FAILURE_HEADER_BYTES, size // 2),
        max_batch_bytes=size,
    )
    return replace(can, ordering="fifo", requeue_place="head", publish_delay=None) if is_fifo else can


def of_topic(attributes: Mapping[str, str], *, is_fifo: bool) -> Capabilities:
    """`attributes`: the answer of GetTopicAttributes."""
    size = int(attributes.get("MaximumMessageSize", DEFAULT_TOPIC_MESSAGE_BYTES))
    return replace(
        OF_NEW_QUEUE,
        ordering="fifo" if is_fifo else "none",
        publish_delay=None,
        max_message=min(size, MAX_QUEUE_MESSAGE_BYTES - FAILURE_HEADER_BYTES),
        max_batch_bytes=size,
    )


OF_NEW_TOPIC = of_topic({}, is_fifo=False)
