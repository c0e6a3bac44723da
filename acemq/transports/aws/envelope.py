"""Translates between messages and the body and attributes that SQS and SNS carry.

A message of acemq has one attribute for all its headers and properties, because SQS allows only ten attributes
(SQS Developer Guide, on message attributes). Sizes and empty values: MessageAttributeValue in botocore's models.
Further attributes are for filters and other programs. acemq does not read them back.
"""

import base64
import json
import re
from collections.abc import Container, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from math import inf
from typing import Any, Literal, cast

import msgspec

from acemq.core.headers import NONE, Headers, HeaderValue, from_text, in_ascii, integer, to_text
from acemq.core.topology import check_key
from acemq.core.transport import BadHeader, Delivery, MessageRefused, Outgoing
from acemq.errors import ConfigurationError
from acemq.transports.base.subscription import DeliveryLease

from .capabilities import ILLEGAL_CHARACTER, MAX_ATTRIBUTES
from .filters import attributes_of

ENVELOPE = "acemq.envelope"
EMPTY_BODY = "-"
"""Stands for an empty body, which SQS refuses."""
SYSTEM_ATTRIBUTES = ["ApproximateReceiveCount", "SentTimestamp", "MessageGroupId"]

type Attributes = Mapping[str, Mapping[str, Any]]
type BodyEncoding = Literal["t", "b", "z"]
"""Text, base64, or empty."""

_UNREADABLE = (msgspec.DecodeError, ValueError, RecursionError)

_NAME = re.compile(r"(?!(?:aws|amazon)\.|(?:x-)?acemq[.-]|x-schedule-)[\w-]+(\.[\w-]+)*", re.ASCII | re.IGNORECASE)
"""Names that AWS allows, without those of acemq."""
_TEXT = re.compile(r"(?! *$)[ -\ud7ff\ue000-\ufffd]+")
"""SNS refuses empty values and emoji, and its filters refuse control characters."""
_MAX_NUMBER = 10**9


class EnvelopeAttribute(msgspec.Struct, omit_defaults=True, gc=False):
    v: Literal[1]
    headers: msgspec.Raw
    body: BodyEncoding
    id: str | None = None
    type: str | None = None
    reply_to: str | None = None
    exchange: str = ""
    key: str | None = None
    ordering_key: str | None = None


class NotificationAttribute(msgspec.Struct, rename="pascal"):
    type: str
    value: str


class SnsNotification(msgspec.Struct, rename="pascal"):
    """Body from a subscription without raw delivery. The source of `bindings.py` shows one."""

    type: Literal["Notification"]
    topic_arn: str
    message: str
    message_id: str | None = None
    message_attributes: dict[str, NotificationAttribute] = {}


_encode = msgspec.json.Encoder().encode
_decode_envelope = msgspec.json.Decoder(EnvelopeAttribute).decode
_decode_notification = msgspec.json.Decoder(SnsNotification).decode
_NO_ENVELOPE = EnvelopeAttribute(1, msgspec.Raw(b"{}"), "t")


# Writing


def write_message(out: Outgoing, limit: float = inf, filtered: Container[str] = ()) -> tuple[str, Attributes, int]:
    """Return body, attributes, and their size as AWS counts it. Raises `MessageRefused`.

    Headers are repeated as attributes while the size stays within `limit`. Those in `filtered` are needed in any case.
    """
    body, encoding = _write_body(bytes(out.body))
    attributes = {ENVELOPE: {"DataType": "String", "StringValue": _write_envelope(out, encoding)}}
    if out.exchange:
        for name, value in attributes_of(_check_routing_key(out.routing_key)).items():
            attributes[name] = {"DataType": "String" if isinstance(value, str) else "Number", "StringValue": str(value)}
    size = len(out.body) if encoding == "t" else len(body)
    size += sum(_size_of(*each) for each in attributes.items())
    for name, attribute in attributes_for(out.headers, filtered):
        larger = size + _size_of(name, attribute)
        if len(attributes) < MAX_ATTRIBUTES and (larger <= limit or name in filtered):
            attributes[name] = attribute
            size = larger
    return body, attributes, size


def _size_of(name: str, attribute: Mapping[str, str]) -> int:
    return len(name) + len(attribute["DataType"]) + len(attribute["StringValue"].encode())


def _write_body(body: bytes) -> tuple[str, BodyEncoding]:
    if not body:
        return EMPTY_BODY, "z"
    try:
        if not ILLEGAL_CHARACTER.search(text := body.decode()):
            return text, "t"
    except UnicodeDecodeError:
        pass
    return base64.b64encode(body).decode(), "b"


def _write_envelope(out: Outgoing, encoding: BodyEncoding) -> str:
    try:
        headers = msgspec.Raw(to_text(out.headers, arrived=out.is_copy))
    except ConfigurationError as error:
        name = next((name for name in out.headers if repr(name[:40]) in str(error)), "")
        raise BadHeader(str(error), name=name) from None
    properties = out.message_id, out.content_type, out.reply_to, out.exchange, out.routing_key, out.ordering_key
    try:
        return in_ascii(_encode(EnvelopeAttribute(1, headers, encoding, *properties)).decode())
    except UnicodeEncodeError as error:
        raise MessageRefused(f"{error.object[:40]!r} holds half of a surrogate pair, which UTF-8 lacks") from None


def _check_routing_key(key: str) -> str:
    if found := ILLEGAL_CHARACTER.search(key):
        raise MessageRefused(f"SQS refuses the character {found[0]!r} of routing key {key[:40]!r}; leave it out")
    try:
        return check_key("routing key", key)
    except ConfigurationError as error:
        raise MessageRefused(str(error)) from None


# Reading


def read_message(message: Mapping[str, Any], queue: str, lease: DeliveryLease, group: str | None) -> Delivery:
    """Translate a message of ReceiveMessage, from any sender. `group`: its group, if the queue is a FIFO queue."""
    text: str = message.get("Body", "")
    attributes: Attributes = message.get("MessageAttributes", {})
    message_id: str = message["MessageId"]
    if ENVELOPE not in attributes and '"TopicArn"' in text:
        with suppress(*_UNREADABLE):  # then it is an ordinary body
            inner = _decode_notification(text)
            text = inner.message
            attributes = _attributes_in(inner)
            message_id = inner.message_id or message_id
    body = text.encode(errors="surrogatepass")
    envelope = _NO_ENVELOPE
    fault = None
    headers: Headers = NONE
    if ENVELOPE in attributes:
        try:
            envelope, headers, body = _read_envelope(attributes[ENVELOPE].get("StringValue", ""), body)
        except _UNREADABLE as error:
            fault = f"its attribute {ENVELOPE} cannot be read: {error}"
    if envelope is _NO_ENVELOPE:
        headers = {name: _read_attribute(attribute) for name, attribute in attributes.items()}
    system: Mapping[str, str] = message.get("Attributes", {})
    deliveries = int(system.get("ApproximateReceiveCount", 1))
    sent_at = system.get("SentTimestamp")
    return Delivery(
        queue=queue,
        body=body,
        headers=headers,
        message_id=message_id if envelope.id is None else envelope.id,
        content_type=envelope.type,
        exchange=envelope.exchange,
        routing_key=queue if envelope.key is None else envelope.key,
        reply_to=envelope.reply_to,
        redelivered=deliveries > 1,
        deliveries=deliveries,
        lease_until=lease.until,
        enqueued_at=datetime.fromtimestamp(int(sent_at) / 1000, UTC) if sent_at else None,
        ordering_key=group if envelope is _NO_ENVELOPE else envelope.ordering_key,
        fault=fault,
        receipt=lease,
    )


def _read_envelope(text: str, body: bytes) -> tuple[EnvelopeAttribute, Headers, bytes]:
    envelope = _decode_envelope(text)
    if envelope.body != "t":
        body = base64.b64decode(body, validate=True) if envelope.body == "b" else b""
    return envelope, from_text(bytes(envelope.headers)), body


def _attributes_in(notification: SnsNotification) -> Attributes:
    return {
        name: {"DataType": each.type, "BinaryValue": base64.b64decode(each.value)}
        if each.type.startswith("Binary")
        else {"DataType": each.type, "StringValue": each.value}
        for name, each in notification.message_attributes.items()
    }


def _read_attribute(attribute: Mapping[str, Any]) -> HeaderValue:
    """A Number stays text if a header's number would lose some of its digits."""
    if "BinaryValue" in attribute:
        return bytes(attribute["BinaryValue"])
    text: str = attribute.get("StringValue", "")
    if attribute["DataType"].startswith("Number"):
        if (whole := integer(text)) is not None:
            return whole
        with suppress(ValueError):
            if str(number := float(text)) == text:
                return number
    return text


def attributes_for(headers: Headers, first: Container[str]) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield the headers that AWS accepts as attributes, in their order, but those named in `first` before all.

    The attributes serve filters of SNS, and consumers without acemq.

    Source of the rules: SNS Developer Guide, "Amazon SNS message attributes". They are stricter than those of SQS.
    """
    for name in sorted(filter(_NAME.fullmatch, headers), key=lambda name: name not in first):
        kind, text = _spell(headers[name])
        if _TEXT.fullmatch(text):
            yield name, {"DataType": kind, "StringValue": text}


def _spell(value: object) -> tuple[str, str]:
    """Return the type and the text of an attribute. The text is empty for a value that has none."""
    match value:
        case str():
            return "String", value
        case bool():
            return "String", json.dumps(value)
        case int() | float():
            text = json.dumps(value)
            return "Number" if abs(value) <= _MAX_NUMBER and "e" not in text else "String", text
        case list() | tuple() if all(isinstance(each, str) for each in cast("Sequence[object]", value)):
            return "String.Array", json.dumps(value, ensure_ascii=False)
        case _:
            return "String", ""
