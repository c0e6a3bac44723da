"""Gives an exclusive queue one active consumer at a time, by a lease with a fencing token: a stalled consumer fetches
nothing."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

import sqlalchemy as sa
from sqlalchemy import exc

from acemq._aio import shielded
from acemq._sql.statements import Statements, decode_text
from acemq.transport import TransportError

if TYPE_CHECKING:
    from .operations import SqlOperations

EXCLUSIVE_LEASE_SECONDS = 15.0
"""How long the standby consumers wait for an active consumer that has stopped renewing."""
EXCLUSIVE_RENEW_SECONDS = EXCLUSIVE_LEASE_SECONDS / 3


def acquire_lease(
    connection: sa.Connection, now: int, statements: Statements, queue: int, consumer_id: str, lease: float
) -> int | None:
    """Acquire or renew the lease, and return its fencing token; `None` while another consumer has it."""
    parameters = {"queue": queue, "holder": consumer_id, "lease": int(lease * 1_000_000), "now": now}
    row = connection.execute(statements["exclusive"], parameters).first()
    if row is None:
        connection.execute(statements["insert_exclusive"], parameters)
        return 1
    holder, token, left = decode_text(row[0]), int(row[1]), int(row[2])
    if holder == consumer_id:  # after an outage, too, if no other consumer has taken over
        connection.execute(statements["renew_exclusive"], {**parameters, "fence": token})
        return token
    if left > 0:
        return None
    connection.execute(statements["take_exclusive"], parameters)
    # Messages that the previous consumer left unacknowledged come first. Their leases may be longer than this one, and
    # messages behind them must not overtake them.
    statements.use_indexes(connection)
    connection.execute(statements["return_held"], parameters)
    return token + 1


def is_lease_held(connection: sa.Connection, now: int, statements: Statements, queue: int) -> bool:
    """Whether a consumer has the lease now."""
    row = connection.execute(statements["exclusive"], {"queue": queue, "now": now}).first()
    return row is not None and int(row[2]) > 0


class ExclusiveLease:
    """The lease of one subscription, or its attempts to get it."""

    def __init__(self, operations: SqlOperations) -> None:
        self._operations = operations
        self.consumer_id = operations.next_id()
        self.fence: int | None = None
        self._renew_at = 0.0
        self._asking: asyncio.Task[None] | None = None
        self._is_released = False

    @property
    def is_held(self) -> bool:
        return self.fence is not None

    def renew_soon(self) -> None:
        """Renew it before the next fetch: another consumer may have taken over during an outage."""
        self._renew_at = 0.0

    def reset(self) -> None:
        self.fence, self._renew_at = None, 0.0

    async def acquire(self, queue: int) -> None:
        """Acquire the lease if it is free, and renew it in time if it is held."""
        loop = asyncio.get_running_loop()
        if self.fence is not None and loop.time() < self._renew_at:
            return
        reconnector = self._operations.reconnector
        await reconnector.wait_connected(loop.time() + 10)
        if not self._is_released:
            self._asking = reconnector.track(self._ask(queue))
            await shielded(self._asking)

    async def _ask(self, queue: int) -> None:
        operations = self._operations
        began = operations.loop.time()
        for _ in range(3):
            try:
                self.fence = await operations.reconnector.run_now(
                    lambda connection: acquire_lease(
                        connection,
                        operations.now(),
                        operations.statements,
                        queue,
                        self.consumer_id,
                        EXCLUSIVE_LEASE_SECONDS,
                    ),
                )
                break
            except TransportError as error:
                # Two consumers inserted the first row at once.
                cause = error.__cause__
                if not isinstance(cause, exc.IntegrityError):
                    raise
        self._renew_at = began + EXCLUSIVE_RENEW_SECONDS

    async def release(self, queue: int) -> None:
        """Give up the lease for good."""
        self._is_released = True
        if self._asking is not None and not self._asking.done():
            await asyncio.wait({self._asking})  # otherwise it could take effect after the release
        fence, operations = self.fence, self._operations
        self.fence = None
        if fence is None:
            return
        parameters = {"queue": queue, "holder": self.consumer_id, "fence": fence}
        with suppress(TransportError):
            await operations.reconnector.run(
                lambda connection: connection.execute(operations.statements["release_exclusive"], parameters), within=1
            )
