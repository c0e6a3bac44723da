"""The rows in which the messages of held keys wait, as values. `acemq.stores.sql.held` stores them."""

from datetime import datetime

import msgspec

from acemq.core.transport import Delivery

HELD_TABLE = "acemq_held"


class HeldRow(msgspec.Struct, frozen=True, kw_only=True):
    """What the table says about one message, apart from its contents."""

    seq: int = 0
    """The order of the rows. The database assigns it."""
    name: str
    partition: int
    partitions: int
    """The number of partitions that the ordered queue had."""
    key_hash: int
    key: str | None
    """Only for operators. `None`: the message is encrypted, or does not tell its key."""
    message_id: str
    held_at: datetime
    error: str = ""
    """Empty: the message has not failed, and only waits behind another."""
    raised_in: str | None = None
    attempts: int = 0
    crashes: int = 0
    """How many processes in a row have begun with this message, and have stored no outcome."""


class StoredKey(msgspec.Struct, frozen=True):
    """A key that has rows."""

    first: HeldRow
    messages: int


def row_of(delivery: Delivery) -> HeldRow | None:
    """Return the row of a delivery that was read from the table. `None`: it has come from the broker."""
    return delivery.receipt if isinstance(delivery.receipt, HeldRow) else None
