"""Renews idempotency claims from a thread while the event loop is blocked.

Unlike the lease of a message, a claim is kept for the whole block. Its handler is still running, and the claim keeps a
second one from starting.
"""

import asyncio
from datetime import timedelta
from typing import Protocol, runtime_checkable

from acemq._util.aio import run_in_driver_loop
from acemq.core.claims.idempotency import MAX_STORE_CALL_SECONDS
from acemq.core.clock import Clock
from acemq.core.lease_standby import LeaseStandby
lazy from acemq.engine.consuming.claims.idempotency import HeldClaim

_MAX_CONNECTIONS = 4


@runtime_checkable
class RenewsClaimsApart(Protocol):
    """Optional part of an idempotency store."""

    async def renew_apart(self, key: str, token: int, /, *, lease: timedelta) -> bool:
        """Renew a claim on a new connection, in the event loop of another thread."""
        ...


class ClaimStandby:
    def __init__(self, store: RenewsClaimsApart, lease: timedelta, clock: Clock) -> None:
        self._store, self._lease, self._clock = store, lease, clock
        self._claims: set[HeldClaim] = set()
        self._thread: LeaseStandby | None = None

    def add(self, held: HeldClaim) -> None:
        self._claims.add(held)
        if self._thread is None:
            self._thread = LeaseStandby(self._clock, self._lease.total_seconds, self._renew_overdue)

    def remove(self, held: HeldClaim) -> None:
        self._claims.discard(held)

    def stop_if_idle(self) -> None:
        if self._thread is not None and not self._claims:
            self._thread.close()
            self._thread = None

    def _renew_overdue(self, loop_ran_at: float) -> None:
        """The event loop renews a claim after a third of its lease, and this thread after a half."""
        soon = self._clock.monotonic() + self._lease.total_seconds() / 2
        if overdue := [held for held in self._claims.copy() if held.lease_until < soon]:
            run_in_driver_loop(self._renew_all(overdue))

    async def _renew_all(self, overdue: list[HeldClaim]) -> None:
        seconds = self._lease.total_seconds()
        room = asyncio.Semaphore(_MAX_CONNECTIONS)

        async def renew(held: HeldClaim) -> None:
            async with room, asyncio.timeout(min(seconds / 4, MAX_STORE_CALL_SECONDS)):
                if held not in self._claims:  # A renewal would take a released claim again.
                    return
                asked = self._clock.monotonic()
                if await self._store.renew_apart(held.key, held.token, lease=self._lease):
                    held.lease_until = asked + seconds
                else:
                    self.remove(held)

        await asyncio.gather(*map(renew, overdue))
