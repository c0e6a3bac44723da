"""Translates the options of a queue into attributes of SQS, and compares them with those of an existing queue."""

import json
from collections.abc import Mapping
from math import ceil

from acemq.core.topology import Queue, Topology
from acemq.errors import CapabilityError, ConfigurationError
from acemq.transports.base.options import check_lease_length

from .capabilities import OF_NEW_QUEUE
from .limits import MAX_RETENTION_SECONDS
from .policy import QueuePolicy

_OF_FIFO_QUEUE = {"FifoQueue": "true", "DeduplicationScope": "messageGroup", "FifoThroughputLimit": "perMessageGroupId"}
_KEY = "KmsMasterKeyId"
_OF_ENCRYPTION = (_KEY, "KmsDataKeyReusePeriodSeconds")


def check_queues(topology: Topology) -> None:
    """Refuse the options that SQS lacks."""
    OF_NEW_QUEUE.check(topology)
    for queue in topology.queues:
        if queue.lease is not None:
            check_lease_length(f"lease of queue {queue.name!r}:", queue.lease)
        if queue.auto_delete and not queue.exclusive:
            option = f"auto_delete=True of queue {queue.name!r}"
            raise CapabilityError("aws", "a count of consumers", option, "Use exclusive=True")
        if "FifoQueue" in named_attributes(queue):
            raise ConfigurationError(f"queue {queue.name!r} has the native attribute FifoQueue; write ordered=True")


def named_attributes(queue: Queue) -> dict[str, str]:
    """Return the attributes that the topology names. Only these are compared."""
    named = {} if queue.lease is None else {"VisibilityTimeout": str(ceil(queue.lease.total_seconds()))}
    for name, value in queue.native.get("aws", {}).items():
        try:
            named[name] = value if isinstance(value, str) else json.dumps(value)
        except TypeError:
            raise ConfigurationError(f"attribute {name} of queue {queue.name!r} must be text or fit JSON") from None
    return named


def attributes_of_new(queue: Queue, source: Mapping[str, str]) -> dict[str, str]:
    """`source`: attributes of the queue whose failed messages it takes. They stay encrypted with the same key."""
    if source.get(_KEY):
        encryption = {name: source[name] for name in _OF_ENCRYPTION if name in source}
    else:
        encryption = {}
    retention = {"MessageRetentionPeriod": str(MAX_RETENTION_SECONDS)}
    return {**retention, **encryption, **(_OF_FIFO_QUEUE if queue.ordered else {}), **named_attributes(queue)}


def found_attributes(queue: Queue, found: Mapping[str, str]) -> dict[str, str | None]:
    """Return the present values of the named attributes. One that means the same is spelled as it was named."""
    return {
        name: wanted if _meaning(name, wanted) == _meaning(name, found.get(name, "")) else found.get(name)
        for name, wanted in named_attributes(queue).items()
    }


def is_closed_to_sns(attributes: Mapping[str, str]) -> bool:
    """The policy of the key that AWS manages cannot be changed, so it never lets SNS encrypt a message.

    Source: SQS Developer Guide, "Amazon SQS Key management".
    """
    return attributes.get(_KEY, "").endswith("alias/aws/sqs")


def _meaning(name: str, text: str) -> object:
    """SQS rewrites JSON, and a number in it may come back as text. acemq itself adds to the policy."""
    try:
        if name == "Policy":
            return QueuePolicy(text).foreign_statements
        return json.loads(text, parse_int=str)
    except ValueError, AttributeError:
        return text
