"""How long the table of claims remembers a message of `once`, whose duplicate may still wait in a queue.

A claim counts for each message that was *sent* before its end, however late that arrives. So the row must outlast its
end. The column `source` says who may delete it:

    source             row of                                          deleted
    empty              a lease, `claim_within`, or a version before    at its end
    a queue's hash     a message of that queue, partition or reader    when that has got to messages sent after its end
    `NO_SOURCE`        a key with a dead letter, or a shared key       by age alone, as a copy may wait in another queue

Any process deletes a row that has ended `MAX_WAIT` ago. A queue that stands still deletes nothing. For an hour
after it goes on, it keeps the rows of its last day, because other processes may still hold the front of its backlog.
"""

import threading
from collections.abc import Callable
from datetime import timedelta
from functools import lru_cache
from typing import Any

import msgspec
from sqlalchemy import Connection

from acemq._drivers.sql.install_lock import stable_hash
from acemq.core import headers as h
from acemq.core.claims.claim_fingerprints import KeyKind
from acemq.core.claims.identity import MessageArrival
from acemq.core.envelope import first_seen_in, to_millis
from acemq.core.message import Message

MAX_WAIT = timedelta(days=30)
GRACE_SHARE = 1 / 24
"""The time for which a queue that goes on keeps its old rows, as a share of the retention."""
NO_SOURCE = 0
SENT_NOW = 2**53
"""Stands for an unknown time of sending. A statement takes the present instead of any later time."""
CLAIMS_PER_PURGE = 500
"""Fewer than a purge deletes, so that the table does not grow."""
CLAIMS_PER_EARLY_PURGE = 50
"""Claims until the first purge, so that short-lived processes purge too, and until the next after a full one."""


def arrival_of(message: Message[Any], key_kind: KeyKind) -> MessageArrival:
    delivery = message.delivery
    sent_at = first_seen_in(delivery.headers)
    if sent_at is None:
        sent_at = SENT_NOW if delivery.enqueued_at is None else to_millis(delivery.enqueued_at)
    if key_kind is KeyKind.SHARED or h.return_count(delivery.headers):
        return MessageArrival(NO_SOURCE, sent_at)
    return MessageArrival(_source(delivery.queue, delivery.partition, message.reader), sent_at)


@lru_cache(maxsize=4096)
def _source(queue: str, partition: str, reader: str) -> int:
    return stable_hash(ascii((queue, partition, reader)))


class SourcePurge(msgspec.Struct):
    """The latest claims of one source, and the purge that follows them."""

    source: int
    is_waiting: Callable[[Connection], bool] | None
    """Says whether earlier messages of the source wait outside of its queue, as those of a held key do."""
    claims_left: int
    oldest: int = SENT_NOW
    """The time at which the oldest of their messages was sent. The purge deletes what had ended by then."""
    schemas: set[str | None] = msgspec.field(default_factory=set[str | None])
    """The tenants' schemas that have these claims. `None` stands for the table of the store itself."""


class SourceProgress:
    """Follows how far the sources of one handler have got in one table. Handlers call it from their threads."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._growing: dict[int, SourcePurge] = {}
        self.due: list[SourcePurge] = []

    def add(self, arrival: MessageArrival, schema: str | None, is_waiting: Callable[[Connection], bool] | None) -> None:
        if (source := arrival.source) == NO_SOURCE:
            return
        with self._lock:
            if (purge := self._growing.get(source)) is None:
                purge = self._growing[source] = SourcePurge(source, is_waiting, CLAIMS_PER_EARLY_PURGE)
            purge.oldest = min(purge.oldest, arrival.sent_at)
            purge.schemas.add(schema)
            purge.claims_left -= 1
            if purge.claims_left <= 0:
                self.due.append(purge)
                self._growing[source] = SourcePurge(source, is_waiting, CLAIMS_PER_PURGE)

    def purge_again_soon(self, source: int) -> None:
        with self._lock:
            purge = self._growing[source]
            purge.claims_left = min(purge.claims_left, CLAIMS_PER_EARLY_PURGE)
