"""The envelope on SQS. An input is a body, the attribute `acemq.envelope`, and two more texts.

Reading a message of any sender never raises, and its copy for a retry reads the same. What acemq writes is refused with
`MessageRefused`, or is legal on SQS and reads back unchanged.
"""

import json
from contextlib import nullcontext, suppress

from acemq.core.transport import MessageRefused, Outgoing
from acemq.transports.aws.capabilities import ILLEGAL_CHARACTER
from acemq.transports.aws.envelope import ENVELOPE, read_message, write_message
from acemq.transports.base.subscription import DeliveryLease
from tests.fuzz.inputs import joined, texts

LEASE = DeliveryLease(holder=None, until=0)
_HEADERS = {"n": 1, "f": [0.5, {"$f": "nan"}], "b": {"$b": "AA=="}, "t": {"$t": 1}, "o": {"$o": {"$b": None}}}
_ENVELOPE = json.dumps({"v": 1, "headers": _HEADERS, "body": "b", "id": "m", "exchange": "shop", "key": "a.b"})


def _notification(**attributes):
    listed = {name: {"Type": kind, "Value": value} for name, (kind, value) in attributes.items()}
    return json.dumps({"Type": "Notification", "TopicArn": "t", "Message": "AA==", "MessageAttributes": listed})


SEEDS = [
    joined("AA==", _ENVELOPE, "order.placed", "shop"),
    joined("-", '{"v":1,"headers":{},"body":"z","type":"text/plain","reply_to":"r","ordering_key":"k"}'),
    joined("{}", "", "count", "1.5"),
    joined(_notification(n=("Number", "12"), b=("Binary", "AA=="), s=("String", "é"))),
    joined(_notification(**{ENVELOPE: ("String", _ENVELOPE)})),
]
WORDS = [
    *('{"$b":', '{"$t":', '{"$f":', '{"$o":', "[" * 60, "]" * 60, "null", "true", "1e999", "-0.0", "inf", "9" * 20),
    *("\\ud800", "\\u0000", "\uffff", "😀", "x-acemq-id", "x-acemq-attempt", "253402300800", "-62135596800"),
]


def checker():
    return nullcontext(check)


def check(data):
    body, envelope, name, value = texts(data, 4)
    _check_written(data, name, value)
    if any(ILLEGAL_CHARACTER.search(text) for text in (body, envelope, name, value)):
        return  # SQS delivers no such message
    attributes = {name: {"DataType": "Number", "StringValue": value}}
    if envelope:
        attributes[ENVELOPE] = {"DataType": "String", "StringValue": envelope}
    delivery = _read(body, attributes)
    kept = {field: getattr(delivery, field) for field in ("body", "headers", "message_id", "content_type", "reply_to")}
    _check_round_trip(Outgoing(exchange="", routing_key="q", ordering_key=delivery.ordering_key, is_copy=True, **kept))


def _check_written(body, name, value):
    properties = {"message_id": name, "content_type": value, "reply_to": value or None, "ordering_key": name or None}
    headers = {name: value, "nested": {name: [value, body[:20]]}} if name else {}
    with suppress(MessageRefused):
        _check_round_trip(Outgoing(exchange=value[:9], routing_key=name, body=body, headers=headers, **properties))


def _check_round_trip(sent):
    body, attributes, size = write_message(sent)
    written = [body, *(each["StringValue"] for each in attributes.values())]
    assert all(text and not ILLEGAL_CHARACTER.search(text) for text in written), "SQS refuses it"
    assert len(attributes) <= 10
    assert size >= sum(len(text.encode()) for text in written)
    read = _read(body, attributes)
    assert read.fault is None, read.fault
    for field in (
        "body",
        "headers",
        "message_id",
        "content_type",
        "reply_to",
        "exchange",
        "routing_key",
        "ordering_key",
    ):
        assert repr(getattr(read, field)) == repr(getattr(sent, field)), field  # nan is not equal to itself


def _read(body, attributes):
    return read_message({"MessageId": "of-sqs", "Body": body or "-", "MessageAttributes": attributes}, "q", LEASE, None)
