"""Translates between messages and stream entries.

An entry has the fields `e` (expiry in milliseconds of the epoch, or 0), `h` (headers), `p` (properties) and `b` (body).
"""

from datetime import UTC, datetime, timedelta
from functools import lru_cache

import msgspec

from acemq.core.headers import NONE, Headers, from_text, to_text
from acemq.core.topology import check_key
from acemq.core.transport import (
    BadHeader,
    Delivery,
    MessageRefused,
    MessageTooLarge,
    Outgoing,
    Published,
    PublishResult,
)
from acemq.errors import AcemqError, ConfigurationError
from acemq.transports.base.subscription import DeliveryLease

from .keys import RedisQueue

MAX_MILLISECONDS = 2**50
"""The longest duration, 35,000 years. Sums of such lengths are still exact in the numbers of Lua."""
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MILLISECOND = timedelta(milliseconds=1)

type FetchedEntry = tuple[bytes, int, bytes, bytes, bytes]
"""Member, number of deliveries, headers, properties and body."""


class EntryProperties(msgspec.Struct, omit_defaults=True, gc=False):
    id: str | None = None
    type: str | None = None
    exchange: str = ""
    key: str | None = None
    reply_to: str | None = None
    priority: int | None = None
    expires_in: timedelta | None = None
    ordering_key: str | None = None


class NewEntry(msgspec.Struct, eq=False, gc=False):
    """A message on its way to its queues."""

    exchange: str
    key: str
    mandatory: bool
    priority: int | None
    """Priority that the queue must have. `None` for a copy, whose priority was chosen for another queue."""
    arguments: tuple[bytes, str | bytes, bytes, bytes]
    """Options, headers, properties and body, for `publish.lua`."""
    size: int
    expires: bool = False
    version: bytes = b""
    """Version of the topology by which it was routed. Empty if the script need not check it."""


class EntryLease(DeliveryLease):
    queue: RedisQueue
    member: bytes
    fetch_id: bytes


_encode = msgspec.json.Encoder().encode
_decode = msgspec.json.Decoder(EntryProperties).decode


def milliseconds(length: timedelta) -> int:
    """Round up, so that nothing happens early."""
    whole, rest = divmod(length, _MILLISECOND)
    return max(0, min(whole + bool(rest), MAX_MILLISECONDS))


def refused(error: AcemqError) -> PublishResult:
    return PublishResult(Published.REFUSED, error)


def to_entry(out: Outgoing, limit: int) -> NewEntry | PublishResult:
    """Translate a message. Refuses what cannot be stored unchanged, before any I/O."""
    exchange = out.exchange
    key = out.routing_key
    priority = out.priority
    lifetime = out.expires_in
    try:
        headers = to_text(out.headers, arrived=out.is_copy)
        _check_target(exchange, key)
        properties = _encode(
            EntryProperties(
                out.message_id, out.content_type, exchange, key, out.reply_to, priority, lifetime, out.ordering_key
            )
        )
    except ConfigurationError as error:
        return refused(_bad_header(str(error), out.headers))
    except UnicodeEncodeError as error:
        return refused(MessageRefused(f"{error.object[:40]!r} holds half of a surrogate pair, which UTF-8 lacks"))
    size = len(out.body) + len(headers) + len(properties)
    if size > limit and not out.is_copy:
        text = f"message {out.message_id} has {size:,} bytes with its headers; {limit:,} are allowed"
        return refused(MessageTooLarge(text, size=size, limit=limit))
    options = b""
    if priority or out.delay or lifetime is not None:
        delay = milliseconds(out.delay) if out.delay else 0
        options = b"%d %d %d" % (max(priority or 0, 0), delay, -1 if lifetime is None else milliseconds(lifetime))
    arguments = options, headers, properties, bytes(out.body)
    return NewEntry(
        exchange, key, out.mandatory, None if out.is_copy else priority, arguments, size, lifetime is not None
    )


def _bad_header(reason: str, headers: Headers) -> BadHeader:
    return BadHeader(reason, name=next((name for name in headers if repr(name[:40]) in reason), ""))


@lru_cache(maxsize=256)
def _check_target(exchange: str, key: str) -> None:
    check_key("exchange", exchange)
    check_key("routing key", key)


@lru_cache(maxsize=16)
def _time_of(milliseconds_text: bytes) -> datetime | None:
    """Another client can choose an id that is no time. Redis then gives all later entries such an id."""
    try:
        return _EPOCH + int(milliseconds_text) * _MILLISECOND
    except ValueError, OverflowError:
        return None


def to_delivery(entry: FetchedEntry, fence: int, lease: EntryLease) -> Delivery:
    member, deliveries, header_text, property_text, body = entry
    headers: Headers = NONE
    fault = None
    try:
        headers = from_text(header_text)
        properties = _decode(property_text)
    except (ValueError, OverflowError, RecursionError) as error:
        properties = EntryProperties()
        fault = f"its stream entry cannot be read: {error if property_text else 'it has no field b'}"
    return Delivery(
        queue=lease.queue.name,
        body=body,
        headers=headers,
        message_id=properties.id,
        content_type=properties.type,
        exchange=properties.exchange,
        routing_key=lease.queue.name if properties.key is None else properties.key,
        reply_to=properties.reply_to,
        redelivered=deliveries > 1,
        deliveries=deliveries,
        fence=fence,
        lease_until=lease.until,
        enqueued_at=_time_of(member[2 : member.index(b"-")]),
        priority=properties.priority,
        expires_in=properties.expires_in,
        arrived_at=None if properties.expires_in is None else datetime.now(UTC),
        ordering_key=properties.ordering_key,
        fault=fault,
        receipt=lease,
    )
