"""The age of a message, by which a store knows whether it can still tell a duplicate.

A claim counts for each message that was sent before its end, so its row stays for `max_wait` after that. The purge
notes the latest end that it has deleted for each queue, which is the *horizon* of that queue. A message from after the
horizon has lost no claim. An older one may be a duplicate, and runs only if a person forces it.

A message that was sent after the end of a claim with its id and body is a *late repeat*, or new work. Only `retention=`
says which. Without it, that message needs a force of its own: one for age lifts only the horizon.
"""

from datetime import timedelta
from typing import Any

import msgspec

from acemq.core import headers as h
from acemq.core.claims.claim_fingerprints import HASH_BYTES, KeyKind, queue_note
from acemq.core.clock import Duration, check_duration
from acemq.core.envelope import first_seen_in, to_millis
from acemq.core.message import Message
from acemq.errors import ConfigurationError

MAX_WAIT = timedelta(days=30)
LEAST_MAX_WAIT = timedelta(days=1)
"""No horizon is nearer than this, so a younger message needs no look at it."""
LEAST_MAX_WAIT_MS = LEAST_MAX_WAIT // timedelta(milliseconds=1)
SHARED_SOURCE = 0
SENT_NOW = 2**53
"""Stands for an unknown time of sending. A statement takes the present instead of any later time."""


class MessageArrival(msgspec.Struct, frozen=True):
    """Where a message is handled, and how old it is. Times are milliseconds of the epoch."""

    source: int
    """A hash of its queue or reader, or `SHARED_SOURCE` for a key that several queues share."""
    sent_at: int
    waits_since: int
    """The time of sending, or the later one at which a person has forced the message."""
    repeat_forced_at: int = 0
    """When it was forced as a late repeat. It passes only claims that had ended by then, so its copy cannot run."""

    @staticmethod
    def of(message: Message[Any], key_kind: KeyKind) -> MessageArrival:
        delivery = message.delivery
        headers = message.wire_headers
        sent_at = first_seen_in(headers)
        if sent_at is None:
            sent_at = SENT_NOW if delivery.enqueued_at is None else to_millis(delivery.enqueued_at)
        source = SHARED_SOURCE if key_kind is KeyKind.SHARED else source_of(message.declared_queue, message.reader)
        if h.FORCED_AT in headers and _is_forced_for(message.reader, headers):
            forced_at = h.integer(headers[h.FORCED_AT]) or 0
            repeat_forced_at = h.integer(headers.get(h.FORCED_REPEAT_AT)) or 0
            return MessageArrival(source, sent_at, max(sent_at, forced_at), max(repeat_forced_at, 0))
        return MessageArrival(source, sent_at, sent_at)

    def may_be_behind_horizon(self, token: int) -> bool:
        """Whether the horizon must be read. The token of the message's claim is the database's time, or a later one."""
        return self.waits_since < token - LEAST_MAX_WAIT_MS


def source_of(queue: str, reader: str = "") -> int:
    """Return the hash of a queue or reader."""
    return int.from_bytes(queue_note(queue, reader)[-HASH_BYTES:], signed=True)


def _is_forced_for(reader: str, headers: h.Headers) -> bool:
    """All readers of a stream get a replayed entry, but a person has looked at the work of only one."""
    return not reader or h.text(headers.get(h.FORCED_FOR)) == reader


def check_max_wait(given: Duration, option: str = "max_wait") -> timedelta:
    max_wait = check_duration(option, given)
    if max_wait < LEAST_MAX_WAIT:
        raise ConfigurationError(
            f"{option}={given!r} is less than a day, so a short backlog would be parked; pass timedelta(days=1) or more"
        )
    return max_wait
