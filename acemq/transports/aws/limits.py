"""Limits of SQS and SNS. Each names the part of botocore's service models that states it, and a test compares them."""

import re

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
