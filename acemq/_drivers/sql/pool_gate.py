"""Decides how many calls use one of acemq's own pools at once, and so how many connections that opens."""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TypeVar

from .errors import advice_for, error_text, is_server_full

T = TypeVar("T")

log = logging.getLogger("acemq.sql")

GROW_AFTER_SECONDS = 0.25
FULL_SERVER_PAUSE_SECONDS = 5.0
_LOG_AGAIN_SECONDS = 60.0
_LONG_AGO = float("-inf")


class PoolGate:
    """Lets calls take turns on the open connections while the server refuses more."""

    def __init__(self) -> None:
        self._turns = 1
        self._running = 0
        self._waiting: deque[asyncio.Future[None]] = deque()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._growth: asyncio.TimerHandle | None = None
        self._refused_at = self._logged_at = _LONG_AGO

    async def run(self, call: Callable[[], Awaitable[T]]) -> T:
        """Run a call that takes one connection. It fails at a full server only if it had the pool to itself."""
        loop = asyncio.get_running_loop()
        self._loop = self._loop or loop
        if loop is not self._loop:  # A synchronous engine can serve several loops, but a future cannot.
            return await call()
        was_refused = False
        while True:
            await self._take_turn(loop)
            is_last_try = was_refused and self._turns == 1
            try:
                return await call()
            except Exception as error:
                if is_last_try or not is_server_full(error):
                    raise
                was_refused = True
                self._note_refusal(error, loop.time())
            finally:
                self._end_turn(loop)

    async def _take_turn(self, loop: asyncio.AbstractEventLoop) -> None:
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
        if loop.time() >= self._refused_at + FULL_SERVER_PAUSE_SECONDS:
            self._turns = max(self._turns, to)
        self._admit(loop)

    def _note_refusal(self, error: Exception, now: float) -> None:
        self._turns = max(1, min(self._turns, self._running - 1))
        self._refused_at = now
        if now >= self._logged_at + _LOG_AGAIN_SECONDS:
            self._logged_at = now
            log.warning("calls wait for a connection to the database: %s%s", error_text(error), advice_for(error))
