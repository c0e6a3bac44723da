"""A message as one source has it."""

from datetime import datetime
from typing import Literal

import msgspec

from acemq.core import headers as h
from acemq.core.envelope import MAX_EPOCH_MS, from_millis
from acemq.core.headers import Headers
from acemq.ops.explain.parts import PartOutcome


class MessageRow(msgspec.Struct, frozen=True, kw_only=True, eq=False):
    """An outbox record, a dead letter or a held message. A halt counts as a row without headers."""

    source: Literal["outbox", "dead letter", "ordered queue"]
    id: str
    """The id of the message, which a hop of a pipeline does not share with its outbox record."""
    exchange: str = ""
    queue: str
    """The queue or partition that it was sent to or has failed in. With an exchange, this is the routing key."""
    headers: Headers = {}
    body: bytes | None = None
    is_cut: bool = False
    """Whether `body` is only a beginning."""
    content_type: str | None = None
    key: str | None = None
    written_at: datetime | None = None
    """When an outbox got it."""
    outcome: PartOutcome
    service: str | None = None
    """The one of several services in whose sources it was found."""

    @property
    def is_published(self) -> bool:
        return self.outcome.state == "published"

    @property
    def correlation_id(self) -> str:
        return h.text(self.headers.get(h.CORRELATION)) or self.id

    @property
    def causation_id(self) -> str | None:
        return h.text(self.headers.get(h.CAUSATION))

    @property
    def type(self) -> str | None:
        return h.text(self.headers.get(h.TYPE))

    @property
    def first_seen(self) -> datetime | None:
        """When the message was first sent. All steps of a run have the same time."""
        millis = h.count(self.headers, h.FIRST_SEEN)
        return from_millis(millis) if 0 < millis < MAX_EPOCH_MS else None
