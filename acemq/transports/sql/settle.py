"""Settles messages and renews their leases, only while the fetch that delivered them still holds them.

The fetch is compared by its id: after a restore or a failover, row numbers and fencing tokens are given out again.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from datetime import timedelta

import msgspec
import sqlalchemy as sa

from acemq._drivers.sql.dialects import Dialect
from acemq._drivers.sql.statements import Statements, decode_text
from acemq.core.headers import to_text
from acemq.core.transport import Settlement, Verb
from acemq.transports.base.leases import DeliveryLease

from .publish import empty_if_default, encode_properties, once_if_equal
from .routes import microseconds

_MICROSECOND = timedelta(microseconds=1)


class DeliveryHandle(DeliveryLease):
    """Identifies a delivery: its row, the fetch that took it, and its lease."""

    seq: int
    fetch_id: str
    """Id of the fetch that took it; unique among all processes."""
    queue_id: int


class SettleCommand(msgspec.Struct, frozen=True):
    """A settlement as the database statements take it."""

    seq: int
    fetch_id: str
    queue_id: int
    """Id of its queue."""
    delay: int | None = None
    """Microseconds until the message is available again, 0 for at once; `None` removes it."""
    headers: str | None = None
    properties: str | None = None
    """The properties that go with the new headers."""
    lease_until: float = float("inf")
    """When the lease of the delivery ends, by the transport's clock."""
    is_repeated: bool = False
    """An earlier settlement of the same delivery had no answer, and may have taken effect."""


def settle_command(settlement: Settlement, handle: DeliveryHandle) -> SettleCommand:
    """Translate a settlement. Raises `ConfigurationError` for headers that cannot be stored."""
    delay = headers = properties = None
    if settlement.verb is Verb.REQUEUE:
        delay = microseconds(settlement.delay)
    if settlement.headers is not None:
        headers = to_text(settlement.headers, arrived=True)
        properties = encode_properties(settlement.delivery, settlement.headers)
    return SettleCommand(
        handle.seq, handle.fetch_id, handle.queue_id, delay, headers, properties, handle.until, handle.is_unanswered
    )


def settle(
    connection: sa.Connection, now: int, dialect: Dialect, statements: Statements, commands: Sequence[SettleCommand]
) -> set[int]:
    """Settle the messages. Returns the rows for which that took effect."""
    if dialect.array_statements:
        parameters = {
            "seqs": [each.seq for each in commands],
            "fetch_ids": once_if_equal([each.fetch_id for each in commands]),
            "delays": empty_if_default([each.delay for each in commands], None),
            "headers": empty_if_default([each.headers for each in commands], None),
            "properties": empty_if_default([each.properties for each in commands], None),
        }
        return {row[0] for row in connection.execute(statements["settle"], parameters)}
    accepted = all(each.delay is None for each in commands)
    if accepted and dialect.name == "sqlite":
        # One text for the whole list, so that the statement does not depend on its length.
        parameters = {"commands": msgspec.json.encode({each.seq: each.fetch_id for each in commands}).decode()}
        return {row[0] for row in statements.fetch_all(connection, "remove_held", parameters)}
    if accepted:
        pairs = {"seqs": [each.seq for each in commands], "pairs": [(each.seq, each.fetch_id) for each in commands]}
        if connection.execute(statements["remove_held"], pairs).rowcount == len(commands):
            return {each.seq for each in commands}
        connection.rollback()  # some have a new holder; find out which ones
    still_held = _still_held(connection, statements, commands)
    removed = [each.seq for each in still_held if each.delay is None]
    if removed:
        connection.execute(statements["remove"], {"seqs": removed})
    back: defaultdict[int, list[int]] = defaultdict(list)
    for each in still_held:
        if each.delay is None:
            continue
        if each.headers is None:
            back[each.delay].append(each.seq)
        else:
            changed = {"headers": each.headers, "properties": each.properties}
            parameters = {"seq": each.seq, "delay": each.delay, "now": now, **changed}
            connection.execute(statements["requeue_changed"], parameters)
    for delay, seqs in back.items():
        connection.execute(statements["requeue"], {"seqs": seqs, "delay": delay, "now": now})
    return {each.seq for each in still_held}


def find_settled(connection: sa.Connection, statements: Statements, commands: Sequence[SettleCommand]) -> set[int]:
    """Return which settlements took effect although their answer was lost. An acknowledged message is gone, and nothing
    else removes a held one."""
    there = {row[0] for row in connection.execute(statements["existing"], {"seqs": [each.seq for each in commands]})}
    return {each.seq for each in commands if each.seq not in there or each.delay is not None}


def renew(
    connection: sa.Connection,
    now: int,
    dialect: Dialect,
    statements: Statements,
    commands: Sequence[SettleCommand],
    lease: timedelta,
) -> set[int]:
    length = lease // _MICROSECOND
    if dialect.array_statements:
        parameters = {
            "seqs": [each.seq for each in commands],
            "fetch_ids": once_if_equal([each.fetch_id for each in commands]),
            "lease": length,
        }
        return {row[0] for row in connection.execute(statements["renew"], parameters)}
    still_held = {each.seq for each in _still_held(connection, statements, commands)}
    if still_held:
        connection.execute(statements["extend_leases"], {"seqs": sorted(still_held), "lease": length, "now": now})
    return still_held


def _still_held(
    connection: sa.Connection, statements: Statements, commands: Sequence[SettleCommand]
) -> list[SettleCommand]:
    """Return the commands whose fetch still holds the message. The rows are locked where others could change them in
    between."""
    rows = connection.execute(statements["lock_held"], {"seqs": sorted({each.seq for each in commands})})
    holders = {seq: decode_text(holder) for seq, holder in rows}
    return [each for each in commands if holders.get(each.seq) == each.fetch_id]
