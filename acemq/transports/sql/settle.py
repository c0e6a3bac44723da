"""Settles messages and renews their leases, only while the fetch that delivered them still holds them.

The fetch is compared by its id: after a restore or a failover, row numbers and fencing tokens are given out again.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from datetime import timedelta
from typing import Any

import msgspec
import sqlalchemy as sa

from acemq._drivers.sql.compiled import execute_compiled
from acemq._drivers.sql.dialects import Dialect
from acemq._drivers.sql.errors import error_text
from acemq._drivers.sql.idle_limit import with_idle_limit
from acemq._drivers.sql.statements import Statements, decode_text
from acemq.core.headers import to_text
from acemq.core.transport import (
    NotConnected,
    Settled,
    Settlement,
    Verb,
)
from acemq.errors import AcemqError
from acemq.transports.base.coalescer import Coalescer
from acemq.transports.base.subscription import DeliveryLease

from .publish import empty_if_default, encode_properties, once_if_equal
from .reconnector import ANSWER_TIMEOUT_SECONDS, Reconnector
from .routes import microseconds

log = logging.getLogger("acemq.sql")


_MICROSECOND = timedelta(microseconds=1)
SETTLE_AGAIN_SECONDS = 0.2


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
        return {row[0] for row in execute_compiled(connection, statements["settle"], parameters).all()}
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


class SqlSettler:
    """Joins settlements into batches, and repeats those whose answer was lost."""

    def __init__(
        self, reconnector: Reconnector, on_requeued: Callable[[set[int]], None], *, max_concurrent: int
    ) -> None:
        """`on_requeued` gets the ids of the queues to which messages have returned."""
        self._reconnector = reconnector
        self._database = reconnector.database
        self._on_requeued = on_requeued
        self.batches: Coalescer[SettleCommand, Settled] = Coalescer(
            self.settle, max_concurrent=max_concurrent, max_items=1_000, may_send=lambda: True
        )

    async def settle(self, commands: list[SettleCommand]) -> Sequence[Settled]:
        # Settle even if the caller has stopped waiting. Otherwise the messages would be handled again.
        await self._reconnector.wait_connected(float("inf"))
        dialect = self._database.dialect
        statements = self._database.statements

        def work(connection: Any) -> set[int]:
            return settle(connection, self._database.now(), dialect, statements, commands)

        repeated = [command for command in commands if command.is_repeated]
        done = set[int]()
        has_failed = False
        while True:
            try:
                done |= await self._reconnector.run_now(with_idle_limit(work), autocommit=True)
                done |= await self._settled_before([command for command in repeated if command.seq not in done])
                break
            except NotConnected:
                if (
                    has_failed
                    and max(each.lease_until for each in commands) <= self._database.options.clock.monotonic()
                ):
                    raise
            # The answer was lost, but the settlement may have taken effect. Settle again, then check what is left.
            await asyncio.sleep(SETTLE_AGAIN_SECONDS if has_failed else 0)
            repeated = commands
            has_failed = True
            await self._reconnector.wait_connected(float("inf"))
        back = {command.queue_id for command in commands if command.delay is not None}
        if back:
            self._on_requeued(back)
        return [Settled.DONE if command.seq in done else Settled.STALE for command in commands]

    async def _settled_before(self, commands: list[SettleCommand]) -> set[int]:
        """Return the rows that an earlier try has settled, whose answer was lost."""
        if not commands:
            return set()
        found = await self._reconnector.run_now(
            lambda connection: find_settled(connection, self._database.statements, commands),
            autocommit=True,
            read_only=True,
        )
        # After the lease has ended, another consumer may have fetched and settled the message. Then ours is unknown.
        now = self._database.options.clock.monotonic()
        return found & {command.seq for command in commands if command.lease_until > now}

    async def give_back(self, handles: Iterable[DeliveryHandle]) -> None:
        """Requeue deliveries. If that fails, they are available again when their lease ends."""
        commands: list[SettleCommand] = []
        for handle in handles:
            if not handle.is_released:
                handle.is_released = True
                commands.append(SettleCommand(handle.seq, handle.fetch_id, handle.queue_id, 0))
        if commands:
            await self.requeue(commands)

    async def requeue(self, commands: list[SettleCommand]) -> None:
        try:
            await self.batches.submit(commands, ANSWER_TIMEOUT_SECONDS).future
        except (AcemqError, TimeoutError) as error:
            why = error_text(error)
            log.warning(
                "%d deliveries could not be requeued (%s); they are available again when their lease ends",
                len(commands),
                why,
            )

    async def renew(self, handles: Sequence[DeliveryHandle], lease: timedelta, *, apart: bool = False) -> set[int]:
        """Return the rows that are renewed. `apart`: see `Database.run_apart`."""
        dialect = self._database.dialect
        statements = self._database.statements
        commands = [SettleCommand(each.seq, each.fetch_id, each.queue_id) for each in handles]
        work = with_idle_limit(
            lambda connection: renew(connection, self._database.now(), dialect, statements, commands, lease)
        )
        if apart:
            return await self._database.run_apart(work)
        return await self._reconnector.run(work, within=ANSWER_TIMEOUT_SECONDS, autocommit=True)
