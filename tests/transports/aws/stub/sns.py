"""The calls of SNS, and the one of STS that tells the account."""

import json
import math
import re
from contextlib import suppress
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from uuid import uuid4

from tests.transports.aws.stub.rules import (
    ACCOUNT,
    REGION,
    Refusal,
    check_group,
    check_message,
    require,
    run_batch,
    size_of,
)

PAGE = 20


@dataclass
class Topic:
    attributes: dict
    tags: list
    subscriptions: dict = field(default_factory=dict)
    """The attributes of each, by its ARN."""


class Sns:
    def __init__(self, sqs):
        self.topics: dict[str, Topic] = {}
        self._sqs = sqs

    def _topic(self, arn):
        if arn not in self.topics:
            raise Refusal("NotFound", "Topic does not exist", 404)
        return self.topics[arn]

    def _subscription(self, arn):
        if (found := self._topic(arn.rpartition(":")[0]).subscriptions.get(arn)) is None:
            raise Refusal("NotFound", "Subscription does not exist", 404)
        return found

    def GetCallerIdentity(self):
        return {"Account": ACCOUNT}

    def CreateTopic(self, Name, Attributes=None, Tags=()):
        attributes = Attributes or {}
        form = r"[\w-]{1,251}\.fifo" if attributes.get("FifoTopic") == "true" else r"[\w-]{1,256}"
        require(re.fullmatch(form, Name, re.ASCII), "InvalidParameter", "Topic Name")
        arn = f"arn:aws:sns:{REGION}:{ACCOUNT}:{Name}"
        topic = self.topics.setdefault(arn, Topic(attributes, list(Tags)))
        require(topic.tags == list(Tags), "InvalidParameter", "Topic already exists with different tags")
        return {"TopicArn": arn}

    def DeleteTopic(self, TopicArn):
        self.topics.pop(TopicArn, None)

    def GetTopicAttributes(self, TopicArn):
        return {"Attributes": {**self._topic(TopicArn).attributes, "TopicArn": TopicArn}}

    def ListTagsForResource(self, ResourceArn):
        return {"Tags": self._topic(ResourceArn).tags}

    def Subscribe(self, TopicArn, Protocol, Endpoint, Attributes=None):
        subscriptions, wanted = self._topic(TopicArn).subscriptions, {**(Attributes or {}), "Endpoint": Endpoint}
        require(TopicArn.endswith(".fifo") or not Endpoint.endswith(".fifo"), "InvalidParameter", "FIFO queue")
        _check_filter(wanted.get("FilterPolicy", "{}"))
        arn = next((arn for arn, each in subscriptions.items() if each["Endpoint"] == Endpoint), None)
        arn = arn or f"{TopicArn}:{uuid4()}"
        require(subscriptions.setdefault(arn, wanted) == wanted, "InvalidParameter", "exists with other attributes")
        return {"SubscriptionArn": arn}

    def Unsubscribe(self, SubscriptionArn):
        self._topic(SubscriptionArn.rpartition(":")[0]).subscriptions.pop(SubscriptionArn, None)

    def ListSubscriptionsByTopic(self, TopicArn, NextToken="0"):
        found = self._topic(TopicArn).subscriptions.items()
        listed = [{"SubscriptionArn": arn, "Protocol": "sqs", "Endpoint": each["Endpoint"]} for arn, each in found]
        end = int(NextToken) + PAGE
        return {"Subscriptions": listed[end - PAGE : end], **({"NextToken": str(end)} if end < len(listed) else {})}

    def GetSubscriptionAttributes(self, SubscriptionArn):
        return {"Attributes": self._subscription(SubscriptionArn)}

    def SetSubscriptionAttributes(self, SubscriptionArn, AttributeName, AttributeValue):
        _check_filter(AttributeValue)
        self._subscription(SubscriptionArn)[AttributeName] = AttributeValue

    def PublishBatch(self, TopicArn, PublishBatchRequestEntries):
        topic, entries = self._topic(TopicArn), PublishBatchRequestEntries
        limit = int(topic.attributes.get("MaximumMessageSize", 262_144))
        total = sum(size_of(entry["Message"], entry.get("MessageAttributes", {})) for entry in entries)
        require(total <= limit, "BatchRequestTooLong")

        def publish(entry):
            check_message(entry["Message"], entry.get("MessageAttributes", {}), limit)
            check_group(entry, is_fifo=TopicArn.endswith(".fifo"))
            for subscription in topic.subscriptions.values():
                with suppress(Refusal):  # the publisher is not told
                    self._deliver(TopicArn, subscription, entry)
            return {"MessageId": str(uuid4())}

        return run_batch(entries, publish)

    def _deliver(self, topic, subscription, entry):
        assert subscription.get("RawMessageDelivery") == "true"
        queue = self._sqs.queues.get(subscription["Endpoint"].rpartition(":")[2])
        policy = json.loads(subscription.get("FilterPolicy", "{}"))
        if queue and _admits(queue, topic) and matches(policy, entry.get("MessageAttributes", {})):
            copy = {**entry, "MessageBody": entry["Message"]}
            if not queue.is_fifo:
                copy.pop("MessageDeduplicationId", None)
            self._sqs.store(queue, copy)


def _admits(queue, topic):
    for statement in json.loads(queue.attributes.get("Policy", "{}")).get("Statement", ()):
        sources = [each.get("aws:SourceArn", []) for each in statement.get("Condition", {}).values()]
        patterns = [arn for each in sources for arn in ([each] if isinstance(each, str) else each)]
        applies = statement["Principal"] == {"Service": "sns.amazonaws.com"} and statement["Resource"] == queue.arn
        if applies and any(fnmatchcase(topic, pattern) for pattern in patterns):
            return True
    return False


def matches(policy, attributes):
    """Whether a filter policy lets a message with these attributes pass."""
    return all(
        any(matches(choice, attributes) for choice in rules)
        if name == "$or"
        else name in attributes and any(_holds(rule, attributes[name]) for rule in rules)
        for name, rules in policy.items()
    )


def _holds(rule, attribute):
    value = attribute["StringValue"]
    match rule, attribute["DataType"]:
        case str(), "String":
            return value == rule
        case {"prefix": text}, "String":
            return value.startswith(text)
        case {"suffix": text}, "String":
            return value.endswith(text)
        case {"numeric": [test, number]}, "Number":
            return {"=": float(value) == number, ">=": float(value) >= number}[test]
    return False


def _check_filter(text):
    policy = json.loads(text)
    require("$or" not in policy or len(policy["$or"]) >= 2, "InvalidParameter", "$or needs two objects")
    choices = policy.get("$or", [policy])
    require(len({name for choice in choices for name in choice}) <= 5, "InvalidParameter", "more than 5 keys")
    combinations = sum(math.prod(map(len, choice.values())) for choice in choices)
    require(combinations <= 150, "InvalidParameter", "FilterPolicy: Filter policy is too complex")
