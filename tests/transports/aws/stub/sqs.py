"""The calls of SQS. Each method has the name of its operation, and takes and returns what the protocol carries."""

import asyncio
import json
import re
import time
from contextlib import suppress
from dataclasses import dataclass
from uuid import uuid4

from tests.transports.aws.stub.rules import ACCOUNT, REGION, check_group, check_message, require, run_batch, size_of

RANGES = {
    "DelaySeconds": (0, 900),
    "MaximumMessageSize": (1_024, 1_048_576),
    "MessageRetentionPeriod": (60, 1_209_600),
    "ReceiveMessageWaitTimeSeconds": (0, 20),
    "VisibilityTimeout": (0, 43_200),
}
DEFAULTS = {"MaximumMessageSize": "1048576", "MessageRetentionPeriod": "345600", "VisibilityTimeout": "30"}
OTHER_ATTRIBUTES = {
    "Policy",
    "RedrivePolicy",
    "FifoQueue",
    "DeduplicationScope",
    "FifoThroughputLimit",
    "KmsMasterKeyId",
}
LATE_SECONDS = 0.2
"""A lease ends so much late. The client counts it from the answer, which a busy machine delays."""


@dataclass(eq=False)
class Stored:
    id: str
    body: str
    attributes: dict
    group: str | None
    sent_at: float
    visible_at: float
    receives: int = 0
    received_at: float = 0
    handle: str = ""


class Queue:
    def __init__(self, name, attributes, tags):
        self.arn = f"arn:aws:sqs:{REGION}:{ACCOUNT}:{name}"
        self.attributes, self.tags, self.is_fifo = DEFAULTS | attributes, tags, name.endswith(".fifo")
        self.messages: dict[str, Stored] = {}
        self.deduplication = {}
        self.redriven = []
        """Bodies that the redrive policy has moved away."""
        self.purged_at = -60.0
        self.changed = asyncio.Event()

    @property
    def bodies(self):
        return [message.body for message in list(self.messages.values())]

    def wake(self):
        self.changed.set()
        self.changed = asyncio.Event()


class Sqs:
    def __init__(self):
        self.queues: dict[str, Queue] = {}
        self.deleted_at = {}
        self.skipped_seconds = 0.0
        self.longest_poll = 20.0
        """An empty poll ends after this time, to keep tests short."""
        self.shuffle = None
        """Changes the order in which a standard queue offers its messages."""
        self.stays = lambda: False
        """Whether a standard queue delivers a deleted message once more."""

    def now(self):
        return time.time() + self.skipped_seconds

    def _queue(self, url):
        name = url.rpartition("/")[2]
        require(name in self.queues, "QueueDoesNotExist", "The specified queue does not exist.")
        return self.queues[name]

    # Queues

    def CreateQueue(self, QueueName, Attributes=None, tags=None):
        attributes = Attributes or {}
        form = r"[\w-]{1,75}\.fifo" if attributes.get("FifoQueue") == "true" else r"[\w-]{1,80}"
        require(re.fullmatch(form, QueueName, re.ASCII), "InvalidParameterValue", "QueueName")
        _check_attributes(attributes)
        require(self.now() - self.deleted_at.get(QueueName, 0) >= 60, "QueueDeletedRecently")
        queue = self.queues.setdefault(QueueName, Queue(QueueName, attributes, tags or {}))
        require(attributes.items() <= queue.attributes.items(), "QueueNameExists")
        return self.GetQueueUrl(QueueName)

    def GetQueueUrl(self, QueueName, QueueOwnerAWSAccountId=ACCOUNT):
        self._queue(QueueName if QueueOwnerAWSAccountId == ACCOUNT else "")
        return {"QueueUrl": f"http://127.0.0.1/{ACCOUNT}/{QueueName}"}

    def GetQueueAttributes(self, QueueUrl, AttributeNames):
        queue, counts = self._queue(QueueUrl), dict.fromkeys(("", "NotVisible", "Delayed"), 0)
        now = self.now()
        for message in queue.messages.values():
            counts["" if message.visible_at <= now else "NotVisible" if message.receives else "Delayed"] += 1
        numbers = {f"ApproximateNumberOfMessages{which}": str(count) for which, count in counts.items()}
        return {"Attributes": {**queue.attributes, **numbers, "QueueArn": queue.arn}}

    def SetQueueAttributes(self, QueueUrl, Attributes):
        _check_attributes(Attributes)
        self._queue(QueueUrl).attributes |= Attributes

    def DeleteQueue(self, QueueUrl):
        self._queue(QueueUrl).wake()
        name = QueueUrl.rpartition("/")[2]
        del self.queues[name]
        self.deleted_at[name] = self.now()

    def PurgeQueue(self, QueueUrl):
        queue = self._queue(QueueUrl)
        require(self.now() - queue.purged_at >= 60, "PurgeQueueInProgress")
        queue.messages, queue.purged_at = {}, self.now()

    def ListQueues(self, QueueNamePrefix=""):
        names = [name for name in self.queues if name.startswith(QueueNamePrefix)]
        return {"QueueUrls": [self.GetQueueUrl(name)["QueueUrl"] for name in names]}

    def ListQueueTags(self, QueueUrl):
        return {"Tags": self._queue(QueueUrl).tags}

    def TagQueue(self, QueueUrl, Tags):
        self._queue(QueueUrl).tags |= Tags

    # Messages

    def SendMessageBatch(self, QueueUrl, Entries):
        queue = self._queue(QueueUrl)
        total = sum(size_of(entry["MessageBody"], entry.get("MessageAttributes", {})) for entry in Entries)
        require(total <= 1_048_576, "BatchRequestTooLong")
        return run_batch(Entries, lambda entry: self.store(queue, entry))

    def store(self, queue, entry):
        body, attributes = entry["MessageBody"], entry.get("MessageAttributes", {})
        check_message(body, attributes, int(queue.attributes["MaximumMessageSize"]))
        check_group(entry, is_fifo=queue.is_fifo)
        delay, group, now = entry.get("DelaySeconds", 0), entry.get("MessageGroupId"), self.now()
        require(0 <= delay <= (0 if queue.is_fifo else 900), "InvalidParameterValue", "DelaySeconds")
        key = group, entry.get("MessageDeduplicationId")
        message = queue.deduplication.get(key)
        if message is None or now - message.sent_at >= 300:
            message = Stored(str(uuid4()), body, attributes, group, now, now + delay)
            queue.messages[message.id] = message
            if queue.is_fifo:
                queue.deduplication[key] = message
            queue.wake()
        return {"MessageId": message.id, "MD5OfMessageBody": ""}

    async def ReceiveMessage(self, QueueUrl, MaxNumberOfMessages=1, WaitTimeSeconds=0, VisibilityTimeout=30, **names):
        """As at AWS, a poll goes on when its client has left."""
        require(1 <= MaxNumberOfMessages <= 10 and 0 <= WaitTimeSeconds <= 20, "InvalidParameterValue")
        require(0 <= VisibilityTimeout <= 43_200, "InvalidParameterValue", "VisibilityTimeout")
        end = time.monotonic() + min(WaitTimeSeconds, self.longest_poll)
        while not (found := self._available(queue := self._queue(QueueUrl), MaxNumberOfMessages)):
            if (left := end - time.monotonic()) <= 0:
                return {}
            with suppress(TimeoutError):
                async with asyncio.timeout(min(left, 0.1) if queue.messages else left):
                    await queue.changed.wait()
        return {"Messages": [self._hand_out(message, VisibilityTimeout, names) for message in found]}

    def _available(self, queue, most):
        now, messages = self.now(), list(queue.messages.values())
        withheld = {each.group for each in messages if each.visible_at > now} if queue.is_fifo else ()
        found = [each for each in messages if each.visible_at <= now and each.group not in withheld]
        if redrive := json.loads(queue.attributes.get("RedrivePolicy", "{}")):
            for each in [each for each in found if each.receives >= int(redrive["maxReceiveCount"])]:
                found.remove(each)
                queue.redriven.append(queue.messages.pop(each.id).body)
        if self.shuffle and not queue.is_fifo:
            self.shuffle(found)
        return found[:most]

    def _hand_out(self, message, seconds, names):
        message.receives += 1
        message.received_at, message.handle = self.now(), f"{message.id}/{message.receives}"
        message.visible_at = self.now() + seconds + LATE_SECONDS
        system = {
            "ApproximateReceiveCount": str(message.receives),
            "SentTimestamp": str(int(message.sent_at * 1000)),
            "MessageGroupId": message.group,
        }
        wanted = names.get("MessageSystemAttributeNames", ())
        return {
            "MessageId": message.id,
            "ReceiptHandle": message.handle,
            "Body": message.body,
            "Attributes": {name: value for name, value in system.items() if name in wanted and value},
            "MessageAttributes": message.attributes if names.get("MessageAttributeNames") == ["All"] else {},
        }

    def DeleteMessageBatch(self, QueueUrl, Entries):
        queue = self._queue(QueueUrl)

        def delete(entry):
            # An old handle is accepted, and deletes nothing.
            if message := _with_handle(queue, entry["ReceiptHandle"]):
                if not queue.is_fifo and self.stays():
                    message.visible_at = 0
                else:
                    del queue.messages[message.id]
                queue.wake()

        return run_batch(Entries, delete)

    def ChangeMessageVisibilityBatch(self, QueueUrl, Entries):
        queue = self._queue(QueueUrl)

        def change(entry):
            message, seconds, now = _with_handle(queue, entry["ReceiptHandle"]), entry["VisibilityTimeout"], self.now()
            require(message, "ReceiptHandleIsInvalid")
            require(message.visible_at > now, "AWS.SimpleQueueService.MessageNotInflight")
            require(0 <= seconds <= 43_200 - (now - message.received_at), "InvalidParameterValue", "VisibilityTimeout")
            message.visible_at = now + seconds + (LATE_SECONDS if seconds else 0)
            queue.wake()

        return run_batch(Entries, change)

    def SendMessage(self, QueueUrl, **entry):
        return self.store(self._queue(QueueUrl), entry)

    def DeleteMessage(self, QueueUrl, ReceiptHandle):
        self.DeleteMessageBatch(QueueUrl, [{"Id": "0", "ReceiptHandle": ReceiptHandle}])


def _with_handle(queue, handle):
    require("/" in handle, "ReceiptHandleIsInvalid")
    message = queue.messages.get(handle.partition("/")[0])
    return message if message and message.handle == handle else None


def _check_attributes(attributes):
    for name, value in attributes.items():
        require(name in RANGES or name in OTHER_ATTRIBUTES, "InvalidAttributeName", name)
        require(isinstance(value, str), "InvalidAttributeValue", name)
        if name in RANGES:
            require(value.isdigit() and RANGES[name][0] <= int(value) <= RANGES[name][1], "InvalidAttributeValue", name)
    if policy := attributes.get("Policy"):
        statements = json.loads(policy)["Statement"]
        require(len(policy) <= 8_192, "InvalidAttributeValue", "the policy is too long")
        require(sum(len(each.get("Condition", ())) for each in statements) <= 10, "OverLimit")
