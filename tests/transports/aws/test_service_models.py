"""The limits and error codes in the transport are those of botocore's service models."""

import re
from functools import cache

import botocore.session
import pytest
from botocore.retries.standard import ThrottledRetryableChecker

from acemq.core.topology import Queue
from acemq.transports.aws import capabilities, errors
from acemq.transports.aws.envelope import SYSTEM_ATTRIBUTES
from acemq.transports.aws.topology import attributes_of_new


@cache
def model(service):
    return botocore.session.Session().get_service_model(service)


def documentation(path):
    """The text of `service.Operation`, or of `service.Operation.Member.Member`."""
    service, operation, *members = path.split(".")
    found = model(service).operation_model(operation)
    shape = found.input_shape
    for name in members:
        found = shape.members[name]
        shape = getattr(found, "member", found)
    return " ".join(re.sub(r"<[^>]+>", "", found.documentation).split())


def codes(service):
    return {shape.error_code for shape in model(service).error_shapes}


SEND, PUBLISH = "sqs.SendMessageBatch", "sns.PublishBatch"
STATEMENTS = [
    (SEND, f"up to {capabilities.MAX_BATCH_ENTRIES} messages"),
    (PUBLISH, f"up to {capabilities.MAX_BATCH_ENTRIES} messages"),
    ("sqs.DeleteMessageBatch", "up to ten messages"),
    ("sqs.ChangeMessageVisibilityBatch", f"up to {capabilities.MAX_BATCH_ENTRIES} ChangeMessageVisibility requests"),
    ("sqs.ReceiveMessage.MaxNumberOfMessages", f"1 to {capabilities.MAX_BATCH_ENTRIES}."),
    (SEND, f"are both 1 MiB {capabilities.MAX_QUEUE_MESSAGE_BYTES:,} bytes"),
    (PUBLISH, f"are both 256 KiB ({capabilities.DEFAULT_TOPIC_MESSAGE_BYTES:,} bytes)"),
    (PUBLISH, "must not exceed the topic's MaximumMessageSize"),
    (f"{SEND}.Entries.DelaySeconds", f"0 to {capabilities.MAX_DELAY_SECONDS}."),
    (f"{SEND}.Entries.DelaySeconds", "you can't set DelaySeconds per message"),
    ("sqs.CreateQueue.Attributes", f"to {capabilities.MAX_RETENTION_SECONDS:,} seconds (14 days)"),
    ("sqs.CreateQueue.Attributes", f"from 0 to {capabilities.MAX_WAIT_SECONDS} (seconds)"),
    (
        "sqs.CreateQueue.Attributes",
        f"0 to {capabilities.MAX_VISIBILITY_SECONDS:,} (12 hours). Default: {capabilities.DEFAULT_VISIBILITY_SECONDS}.",
    ),
    ("sqs.ChangeMessageVisibility", "greater than the maximum time left, Amazon SQS returns an error"),
    ("sqs.CreateQueue.QueueName", f"up to {capabilities.MAX_QUEUE_NAME_LENGTH} characters"),
    ("sqs.CreateQueue.QueueName", "alphanumeric characters, hyphens (-), and underscores (_)"),
    ("sns.CreateTopic.Name", f"between 1 and {capabilities.MAX_TOPIC_NAME_LENGTH} characters"),
    (f"{SEND}.Entries.MessageDeduplicationId", f"{capabilities.DEDUPLICATION_SECONDS // 60}-minute"),
    (f"{SEND}.Entries.MessageGroupId", "MessageGroupId is 128 characters"),
    (f"{SEND}.Entries.MessageGroupId", "enables fair queues"),
    ("sqs.CreateQueue", "wait at least one second after the queue is created"),
    ("sqs.CreateQueue", "wait at least 60 seconds before creating a queue with the same name"),
    ("sqs.PurgeQueue", "might be deleted while the queue is being purged"),
    ("sqs.DeleteMessage", "the request will succeed, but the message might not be deleted"),
    ("sqs.ReceiveMessage", "a weighted random set of machines is sampled"),
]


@pytest.mark.parametrize(("path", "words"), STATEMENTS)
def test_the_model_states_it(path, words):
    assert words in documentation(path)


@pytest.mark.full
def test_the_illegal_characters_are_all_that_the_model_does_not_allow():
    allowed = set()
    for first, last in re.findall(r"#x(\w+)(?: to #x(\w+))?", documentation(SEND)):
        allowed.update(range(int(first, 16), int(last or first, 16) + 1))
    illegal = set(map(ord, capabilities.ILLEGAL_CHARACTER.findall("".join(map(chr, range(0x110000))))))
    assert illegal.isdisjoint(allowed)
    assert len(illegal) + len(allowed) == 0x110000


def test_the_error_codes_are_in_the_models():
    assert {errors.QUEUE_MISSING, errors.QUEUE_EXISTS, errors.OVER_LIMIT, *errors.ADVICE} <= codes("sqs")
    assert codes("sns") >= errors.TOPIC_MISSING
    both = codes("sqs") | codes("sns")
    assert both >= errors.THROTTLED | errors.NOT_AUTHORIZED
    assert {code for code in both if "Throttl" in code} <= errors.THROTTLED
    assert set(ThrottledRetryableChecker._THROTTLED_ERROR_CODES) >= errors._COMMON_THROTTLED


def test_the_names_of_attributes_are_in_the_model():
    assert set(attributes_of_new(Queue("q", ordered=True), {})) <= set(
        model("sqs").shape_for("QueueAttributeName").enum
    )
    assert set(SYSTEM_ATTRIBUTES) <= set(model("sqs").shape_for("MessageSystemAttributeName").enum)
