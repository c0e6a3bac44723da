"""Decides how many of acemq's calls use a pool at once, and so how many connections that opens."""

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import nullcontext, suppress

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine

from .database import CLOSE_SECONDS, run_transaction
from .errors import advice_for, error_text, is_refused_login, is_server_full

log = logging.getLogger("acemq.sql")

GROW_AFTER_SECONDS = 0.25
SHRINK_AFTER_SECONDS = 5.0
LOAD_CALLS = 100
LOAD_SECONDS = 2.0
"""A pool is under load while `LOAD_CALLS` calls in this time find its first few connections busy."""
REFUSAL_PAUSE_SECONDS = 5.0
_LOG_AGAIN_SECONDS = 60.0
_LONG_AGO = float("-inf")


class PoolGate:
    """Lets calls take turns on a few connections. Otherwise each small burst would fill the pool for good.

    While all turns stay taken, as behind a lock, it adds one after another. Under load, only the pool limits the calls.
    It adds no turns for a while after the server has refused a connection.
    """

    def __init__(self, close_surplus: Callable[[], Awaitable[None]] | None = None, *, few: int = 1) -> None:
        """`close_surplus` is awaited before the first call that finds a grown pool quiet again.

        `None`: the pool belongs to the program, and keeps its connections.
        """
        self._close_surplus = close_surplus
        self._turns = self._few = few
        self._crowded_at = deque([_LONG_AGO], maxlen=LOAD_CALLS)
        self._has_grown = self._has_connected = False
        self._running = 0
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._growth: asyncio.TimerHandle | None = None
        self._resized_at = self._refused_at = self._logged_at = _LONG_AGO

    async def run[T](self, call: Callable[[], Awaitable[T]]) -> T:
        """Run a call that takes one connection. A refused login fails it only if it had the pool to itself."""
        loop = asyncio.get_running_loop()
        self._loop = self._loop or loop
        if loop is not self._loop:  # A synchronous engine can serve several loops, but a future cannot.
            return await call()
        was_refused = False
        while True:
            await self._take_turn(loop)
            is_last_try = was_refused and self._turns == 1
            try:
                if self._has_grown and self._running == 1 and loop.time() >= self._resized_at + SHRINK_AFTER_SECONDS:
                    await self._shrink(loop)
                result = await call()
                self._has_connected = True
                return result
            except Exception as error:
                if is_last_try or not self._is_worth_waiting(error):
                    raise
                was_refused = True
                self._note_refusal(error, loop.time())
            finally:
                self._end_turn(loop)

    def _is_worth_waiting(self, error: Exception) -> bool:
        """Open connections outlast a change of the password. A password that has never worked has opened none."""
        return is_server_full(error) or (self._has_connected and is_refused_login(error))

    async def _take_turn(self, loop: asyncio.AbstractEventLoop) -> None:
        if self._running >= self._few:
            self._crowded_at.append(now := loop.time())
            if now < self._crowded_at[0] + LOAD_SECONDS:
                self._grow(loop, to=self._running + len(self._waiting) + 1)
        if self._running < self._turns:
            self._running += 1
            return
        self._waiting.append(turn := loop.create_future())
        self._admit(loop)
        try:
            await turn
        except asyncio.CancelledError:
            if not turn.cancelled():
                self._end_turn(loop)
            with suppress(ValueError):
                self._waiting.remove(turn)
            raise

    def _end_turn(self, loop: asyncio.AbstractEventLoop) -> None:
        self._running -= 1
        self._admit(loop)

    def _admit(self, loop: asyncio.AbstractEventLoop) -> None:
        """Hand out the free turns. The timer runs from the first wait until a turn is left over."""
        while self._waiting and self._running < self._turns:
            if not (turn := self._waiting.popleft()).cancelled():
                self._running += 1
                turn.set_result(None)
        if self._growth is None and self._waiting:
            self._growth = loop.call_later(GROW_AFTER_SECONDS, self._add_turn, loop)
        elif self._growth is not None and self._running < self._turns:
            self._growth.cancel()
            self._growth = None

    def _add_turn(self, loop: asyncio.AbstractEventLoop) -> None:
        self._growth = None
        if self._waiting:
            self._grow(loop, to=self._running + 1)

    def _grow(self, loop: asyncio.AbstractEventLoop, *, to: int) -> None:
        self._has_grown = True
        self._resized_at = loop.time()
        if loop.time() >= self._refused_at + REFUSAL_PAUSE_SECONDS:
            self._turns = max(self._turns, to)
        self._admit(loop)

    async def _shrink(self, loop: asyncio.AbstractEventLoop) -> None:
        self._turns = self._few
        self._resized_at = loop.time()
        self._admit(loop)
        with suppress(Exception):  # The call itself reports a server that is away.
            async with asyncio.timeout(CLOSE_SECONDS):
                if self._close_surplus is not None:
                    await self._close_surplus()
            # An interrupted pool still counts the connections that it has closed, so only success ends the attempts.
            self._has_grown = self._turns > self._few

    def _note_refusal(self, error: Exception, now: float) -> None:
        self._turns = max(1, min(self._turns, self._running - 1))
        self._refused_at = self._resized_at = now
        if now >= self._logged_at + _LOG_AGAIN_SECONDS:
            self._logged_at = now
            log.warning("calls wait for a connection to the database: %s%s", error_text(error), advice_for(error))


async def keep_one_idle(engine: AsyncEngine | sa.Engine) -> None:
    """Close the idle connections of the pool except one, which a full server might not replace."""
    # `Engine.dispose` would replace the pool, and so lose the connections that are in use.
    await run_transaction(engine, nullcontext, lambda connection: connection.engine.pool.dispose())
