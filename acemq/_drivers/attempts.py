"""Back-off for connections that are opened on demand: those of stores, pools and waiting consumers."""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import timedelta

from acemq.core.retry import Backoff

LONGEST_WAIT_SECONDS = 1.0
_WHILE_UNREACHABLE = Backoff(ceiling=timedelta(seconds=LONGEST_WAIT_SECONDS))
_WHILE_REFUSED = Backoff(ceiling=timedelta(seconds=5))
_CHECK_SECONDS = 0.02
"""Waiting callers look this often. An event would belong to one event loop, and a store may outlive that."""


class ConnectAttempts:
    """Spaces out the attempts to connect to one server, however many callers need a connection.

    After a failure, one caller makes the next attempt after a pause, and the others share its error.
    """

    def __init__(self, is_refusal: Callable[[Exception], bool], *, waits: bool = True) -> None:
        """`is_refusal`: whether an error is a refused login, after which the pauses grow longer.

        `waits`: a caller waits for an attempt that is at most a second away. Otherwise it gets the last error at once.
        """
        self._is_refusal = is_refusal
        self._patience = LONGEST_WAIT_SECONDS if waits else 0.0
        self._error: Exception | None = None
        self._failures = 0
        self._next_at = 0.0

    def reset(self) -> None:
        """Allow the next attempt at once, for a caller that makes pauses of its own."""
        self._error = None
        self._failures = 0

    async def run[T](self, connect: Callable[[], Awaitable[T]]) -> T:
        """Return the result of `connect`. Raises its error, or that of another caller's attempt."""
        await self._wait_for_turn()
        failures = self._failures
        try:
            connection = await connect()
        except Exception as error:
            if failures == self._failures:  # attempts that ran together count once
                backoff = _WHILE_REFUSED if self._is_refusal(error) else _WHILE_UNREACHABLE
                self._next_at = asyncio.get_running_loop().time() + backoff.pause(failures)
                self._error = error
                self._failures = failures + 1
            raise
        self.reset()
        return connection

    async def _wait_for_turn(self) -> None:
        failures = self._failures
        while self._error is not None:
            now = asyncio.get_running_loop().time()
            if failures != self._failures or self._next_at > now + self._patience:
                raise self._error.with_traceback(None)
            if self._next_at <= now:
                self._next_at = now + LONGEST_WAIT_SECONDS  # if this attempt hangs or is cancelled, another follows
                return
            await asyncio.sleep(_CHECK_SECONDS)
