"""Gives an exclusive queue one active consumer at a time, by a lease with a fencing token: a stalled consumer fetches
nothing."""

import asyncio
from contextlib import suppress
from math import inf

import sqlalchemy as sa
from sqlalchemy import exc

from acemq._drivers.sql.idle_limit import with_idle_limit
from acemq._drivers.sql.statements import Statements, decode_text
from acemq._util.aio import shielded
from acemq.core.reasons import no_answer
from acemq.core.transport import TimedOut, TransportError
from acemq.transports.base.coalescer import Coalescer

from .reconnector import ANSWER_TIMEOUT_SECONDS, Reconnector

EXCLUSIVE_LEASE_SECONDS = 15.0
"""How long the standby consumers wait for an active consumer that has stopped renewing."""
EXCLUSIVE_RENEW_SECONDS = EXCLUSIVE_LEASE_SECONDS / 3
MAX_LEASES_PER_STATEMENT = 500


def acquire_lease(
    connection: sa.Connection,
    now: int,
    statements: Statements,
    queue: int,
    consumer_id: str,
    lease: float,
    revoked: int | None = None,
    is_standby: bool = False,
) -> int | None:
    """Acquire or renew the lease, and return its fencing token; `None` while another consumer has it.

    `revoked`: a token of this consumer that is to be replaced by the next one. Each fetch locks the lease's row, so
    no fetch with the old token is still running afterwards.

    `is_standby`: wait for no lock. Behind that of a frozen consumer, each standby would occupy a connection.
    """
    parameters = {"queue": queue, "holder": consumer_id, "lease": int(lease * 1_000_000), "now": now}
    row = connection.execute(statements["exclusive_unless_locked" if is_standby else "exclusive"], parameters).first()
    if row is None:
        if is_standby and connection.scalar(statements["exclusive_exists"], parameters):
            return None
        connection.execute(statements["insert_exclusive"], parameters)
        return 1
    holder = decode_text(row[0])
    token = int(row[1])
    left = int(row[2])
    if holder == consumer_id and token == revoked:
        connection.execute(statements["take_exclusive"], parameters)
        return token + 1
    # The lease is renewed after an outage, too, if no other consumer has taken over.
    if holder == consumer_id:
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


class LeaseHolders:
    """Tells which consumer has the lease of a queue. Concurrent calls share one statement, which waits for no lock."""

    def __init__(self, reconnector: Reconnector) -> None:
        self._reconnector = reconnector
        self.batches: Coalescer[int, str | None] = Coalescer(
            self._read, max_concurrent=1, max_items=MAX_LEASES_PER_STATEMENT, may_send=lambda: True
        )

    async def holder_of(self, queue: int) -> str | None:
        (holder,) = await self.batches.submit([queue], inf).future
        return holder

    async def _read(self, queues: list[int]) -> list[str | None]:
        database = self._reconnector.database

        def read(connection: sa.Connection) -> dict[int, str]:
            parameters = {"queues": queues, "now": database.now()}
            rows = connection.execute(database.statements["exclusive_holders"], parameters)
            return {int(queue): decode_text(holder) for queue, holder in rows}

        await self._reconnector.wait_connected(asyncio.get_running_loop().time() + ANSWER_TIMEOUT_SECONDS)
        try:
            # All standby consumers wait for this statement, and its connection may be the only one that is silent.
            async with asyncio.timeout(ANSWER_TIMEOUT_SECONDS if database.can_hang else None):
                holders = await self._reconnector.run_now(read, autocommit=True, read_only=True)
        except TimeoutError:
            raise TimedOut(f"{database.address.endpoint}: {no_answer(ANSWER_TIMEOUT_SECONDS)}") from None
        return [holders.get(queue) for queue in queues]


class ExclusiveLease:
    """The lease of one subscription, or its attempts to get it."""

    def __init__(self, reconnector: Reconnector, holders: LeaseHolders, consumer_id: str) -> None:
        self._reconnector = reconnector
        self._database = reconnector.database
        self._clock = reconnector.database.options.clock
        self._holders = holders
        self._loop = asyncio.get_running_loop()
        self.consumer_id = consumer_id
        self.fence: int | None = None
        self._revoked: int | None = None
        self._renew_at = self._ends_at = 0.0
        self._asking: asyncio.Task[None] | None = None
        self._is_released = False
        self._may_be_held = False
        """Whether the lease is held, or the answer to an acquisition was lost."""

    @property
    def is_held(self) -> bool:
        return self.fence is not None

    @property
    def until(self) -> float:
        """End of the lease, by the transport's clock. `inf` while it is not held."""
        return self._ends_at if self.is_held else inf

    def seconds_to_renewal(self) -> float:
        """Return how long the holder may sleep. It is never zero, because a renewal stays due during an outage."""
        return max(self._renew_at - self._loop.time(), EXCLUSIVE_RENEW_SECONDS / 5)

    def renew_soon(self) -> None:
        """Renew it before the next fetch: another consumer may have taken over during an outage."""
        self._renew_at = 0.0

    def revoke_fence(self) -> None:
        """Get the next token before the next fetch. A fetch without an answer may still run, or arrive later."""
        self._revoked = self.fence
        self._renew_at = 0.0

    def was_kept_since(self, fence: int | None) -> bool:
        """Whether no other consumer has had the queue. Losing it and getting it back takes two tokens."""
        return self.fence == fence or (fence is not None and self.fence == fence + 1)

    def reset(self) -> None:
        self.fence = None
        self._revoked = None
        self._renew_at = 0.0

    async def acquire(self, queue: int) -> None:
        """Acquire the lease if it is free, and renew it in time if it is held."""
        if self.fence is not None and self._loop.time() < self._renew_at:
            return
        await self._reconnector.wait_connected(self._loop.time() + 10)
        if not self._is_released:
            self._asking = self._reconnector.track(self._ask(queue))
            await shielded(self._asking)

    async def _ask(self, queue: int) -> None:
        is_standby = self.fence is None
        began = self._loop.time()
        ends_at = self._clock.monotonic() + EXCLUSIVE_LEASE_SECONDS

        def acquire(connection: sa.Connection) -> int | None:
            now = self._database.now()
            statements = self._database.statements
            lease = EXCLUSIVE_LEASE_SECONDS
            return acquire_lease(connection, now, statements, queue, self.consumer_id, lease, self._revoked, is_standby)

        # A standby that locked the row would delay the fetches of the active consumer.
        if is_standby and await self._holders.holder_of(queue) not in (None, self.consumer_id):
            self._may_be_held = False
            return
        self._may_be_held = True
        for _ in range(3):
            try:
                self.fence = await self._reconnector.run_now(with_idle_limit(acquire))
                self._may_be_held = self.is_held
                break
            except TransportError as error:
                # Two consumers inserted the first row at once.
                cause = error.__cause__
                if not isinstance(cause, exc.IntegrityError):
                    raise
        self._renew_at = began + EXCLUSIVE_RENEW_SECONDS
        self._ends_at = ends_at

    def extend(self, connection: sa.Connection, queue: int | None, until: float) -> bool:
        """Let a lease that is still held last at least until then. It waits for no lock, and suits any thread."""
        statements = self._database.statements
        lease = int((until - self._clock.monotonic()) * 1_000_000)
        parameters = {"queue": queue, "holder": self.consumer_id, "lease": lease, "now": self._database.now()}
        row = connection.execute(statements["exclusive_unless_locked"], parameters).first()
        if row is None or (decode_text(row[0]), int(row[1])) != (self.consumer_id, self.fence):
            return False
        if lease > int(row[2]):
            connection.execute(statements["renew_exclusive"], {**parameters, "fence": row[1]})
        return True

    async def release(self, queue: int) -> None:
        """Give up the lease for good."""
        self._is_released = True
        if self._asking is not None and not self._asking.done():
            await asyncio.wait({self._asking})  # otherwise it could take effect after the release
        may_be_held = self._may_be_held
        self.fence = None
        self._may_be_held = False
        if not may_be_held:
            return
        parameters = {"queue": queue, "holder": self.consumer_id}
        release = self._database.statements["release_exclusive"]
        with suppress(TransportError):
            await self._reconnector.run(
                with_idle_limit(lambda connection: connection.execute(release, parameters)), within=1
            )
