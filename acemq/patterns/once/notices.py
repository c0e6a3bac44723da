"""Writes the notice of a failure to the outbox, in the transaction that stores the refusal."""

import logging

import msgspec
from sqlalchemy import Connection

from acemq._drivers.sql.packets import exceeded_packet_limit
from acemq._util.inspection import implements
from acemq.codec.formats import ENCRYPTED, media_type
from acemq.core.claims.failure_notices import notice_headers
from acemq.core.envelope import new_id
from acemq.core.transport import Outgoing
from acemq.engine.connection import runtime_of
from acemq.patterns.outbox import Outbox
from acemq.stores import OutboxRecord
from acemq.stores.outbox import OutboxTable
from acemq.stores.sql.outbox.headers import encode_headers

log = logging.getLogger("acemq")


class Notices(msgspec.Struct, frozen=True):
    """The queue of `failures_to=`, and the outbox in the database of the refusal."""

    queue: str
    outbox: Outbox | None
    """`None`: the database is that of a tenant, and has none. For any other, the start has checked this."""


class Notice:
    """The notice of one dead letter."""

    def __init__(self, notices: Notices, letter: Outgoing, *, is_skip: bool) -> None:
        self.queue = notices.queue
        self.is_written = False
        self._outbox = notices.outbox
        self._letter = letter
        self._is_skip = is_skip

    def write(self, connection: Connection) -> None:
        """Add it to the outbox, or log why that cannot be. The refusal is stored either way."""
        if self._outbox is None or not implements(store := self._outbox.store, OutboxTable):
            self._log_omission("the database of its tenant has no outbox")
            return
        record = self._record_for(self._outbox)
        if limit := exceeded_packet_limit(connection, record.body, encode_headers(record.headers).encode()):
            self._log_omission(
                f"with its {len(record.body):,} bytes, the statement exceeds the limit of {limit:,}. "
                "Raise max_allowed_packet of the database, or send smaller messages"
            )
            return
        store.add_on(connection, record)
        self.is_written = True

    def _record_for(self, outbox: Outbox) -> OutboxRecord:
        """The record has no key of its own, so it holds up no other in the outbox."""
        letter = self._letter
        key = None if media_type(letter.content_type) == ENCRYPTED else letter.ordering_key
        return OutboxRecord.written(
            "",
            self.queue,
            letter.body,
            content_type=letter.content_type,
            headers=notice_headers(letter.headers, new_id(), key=key, is_skip=self._is_skip),
            key=None,
            now=runtime_of(outbox.connection).clock.now(),
        )

    def _log_omission(self, reason: str) -> None:
        text = "queue %r gets no notice of the failure of message %s: %s"
        log.error(text, self.queue, self._letter.message_id, reason)
