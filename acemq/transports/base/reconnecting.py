"""Keeps a connection to a server: reconnects with back-off until it is closed."""

import asyncio
import logging
import random
from abc import ABC, abstractmethod
from collections.abc import Callable
from datetime import datetime

from acemq._util.aio import TaskSet, end_task, supervise
from acemq.core.clock import Clock, InterruptibleSleep, sleep
from acemq.core.retry import Backoff
from acemq.core.transport import NotConnected, Phase, TransportError
from acemq.errors import ClosedError, SecurityError

from .events import Condition

FIRST_RECONNECT_SECONDS = 0.1
"""Longest pause before the first attempt after a loss. It is random, so that many clients do not reconnect at once."""
STABLE_AFTER_SECONDS = 30.0
"""A connection that lasted this long was stable: after its loss the back-off begins anew."""
PERMANENT_FAILURE_PAUSE_SECONDS = (5.0, 30.0)
"""Shortest and longest pause while the server refuses for a reason that waiting does not solve."""
_LOG_INTERVAL_SECONDS = 30.0


class FailureLog:
    """Logs the failed attempts of a transport's connections: the first as an error, then a count every 30 s."""

    def __init__(self, log: logging.Logger, text: str = "%s: cannot connect, %d rounds so far: %s") -> None:
        self._log = log
        self._text = text
        self._logged_at = float("-inf")

    def log(self, name: str, rounds: int, error: str | None, now: float) -> None:
        if now - self._logged_at >= _LOG_INTERVAL_SECONDS:
            level = logging.ERROR if rounds == 1 else logging.WARNING
            self._log.log(level, self._text, name, rounds, str(error).removeprefix(f"{name}: "))
            self._logged_at = now

    def reset(self) -> None:
        self._logged_at = float("-inf")


class BaseReconnector(ABC):
    """Decides when to connect, and keeps the connection's state. A subclass connects, notices a loss, and closes."""

    silent_round_seconds = 4.0
    """A round of attempts that took this long has waited for a silent server. The back-off then begins anew."""

    def __init__(
        self,
        name: str,
        *,
        clock: Clock,
        pause_clock: Clock,
        backoff: Backoff,
        on_change: Callable[[], None],
        failures: FailureLog,
    ) -> None:
        """`clock` dates the errors. `pause_clock` times the pauses between attempts."""
        self.name = name
        self.phase = Phase.NEW
        self.generation = 0
        """Connections made so far."""
        self.attempts: int = 0
        """Attempts since the last success."""
        self.restores = 0
        self.last_error: str | None = None
        self.last_error_at: datetime | None = None
        self.has_failed_permanently = False
        self._clock = clock
        self._pause_clock = pause_clock
        self._backoff = backoff
        self._between_rounds = InterruptibleSleep(pause_clock)
        self._on_change = on_change
        self._failures = failures
        self._loop = asyncio.get_running_loop()
        self._supervisor: asyncio.Task[None] | None = None
        self._is_stopping = False
        self._changed = Condition()
        """Notified when the connection is made, and when closing begins."""
        self._unfinished = TaskSet(lambda name, error: None)  # the caller gets the error, unless it is gone
        self.track = self._unfinished.start
        """Start a task that closing waits for."""

    @abstractmethod
    async def _try_connect(self, deadline: float | None) -> bool:
        """Try each host once, and return whether the connection is ready for use.

        Count each attempt in `attempts`, and pass its error to `_attempt_failed`.
        `deadline`: when the caller of `open` stops waiting, by the event loop's clock. `None` in the background.
        """

    @abstractmethod
    async def _wait_for_loss(self) -> None:
        """Return when there is no connection, and the remains of the last one are closed."""

    @property
    def is_connected(self) -> bool:
        return self.phase is Phase.CONNECTED

    async def open(self, within: float) -> None:
        """Return once connected; try until cancelled. Raises at once what waiting does not solve."""
        deadline = self._loop.time() + within
        self._enter_phase(Phase.CONNECTING)
        rounds = 0
        while not await self._try_connect(deadline):
            await sleep(self._pause_clock, self._backoff.pause(rounds))
            rounds += 1
        self._connected()
        self._start_reconnecting()

    def open_at_once(self) -> None:
        """Connect in the background, and try again after every kind of error."""
        self._enter_phase(Phase.CONNECTING)
        self._start_reconnecting()

    async def wait_connected(self, until: float) -> None:
        """Return once connected. Raises `NotConnected` at `until`, by the event loop's clock, or `ClosedError`."""
        while not self.is_connected:
            if self.phase in (Phase.CLOSING, Phase.CLOSED):
                raise ClosedError("the transport is closed")
            if not await self._changed.wait(until - self._loop.time()) and not self.is_connected:
                last = self.last_error
                reason = (last or "no answer").removeprefix(f"{self.name}: ")
                raise NotConnected(f"no connection to {self.name}: {reason}", hosts=(self.name,), last=last)

    async def stop_reconnecting(self) -> None:
        """Make no further attempt. A working connection stays, and callers that wait for a lost one are refused."""
        if not self.is_connected:
            self.phase = Phase.CLOSING
        await self._stop_reconnecting()

    async def result_of[T](self, task: asyncio.Task[T]) -> T:
        """Wait for a task of `track`, which closing may cancel. A cancelled caller only stops waiting."""
        await asyncio.wait([task])
        if task.cancelled():
            raise ClosedError("the transport is closed")
        return task.result()

    def _start_reconnecting(self) -> None:
        self._is_stopping = False
        self._supervisor = supervise(self._keep_connected, f"acemq keeps the connection {self.name}")

    async def _stop_reconnecting(self) -> None:
        """End the attempts, and wake the tasks that wait for the connection. Call it in the phase `CLOSING`."""
        if self._supervisor is not None:
            self._is_stopping = True
            await end_task(self._supervisor)
            self._supervisor = None
        self._changed.notify_all()

    async def _keep_connected(self) -> None:
        clock = self._pause_clock
        rounds = 0
        while True:
            up_at = clock.monotonic()
            await self._wait_for_loss()
            if clock.monotonic() - up_at >= STABLE_AFTER_SECONDS:
                rounds = 0
            failed = 0
            while True:
                await self._between_rounds.pause(self._pause_after(rounds))
                rounds += 1
                began = clock.monotonic()
                is_connected = await self._try_connect(None)
                if self._is_stopping:  # a driver has dropped the cancellation
                    return
                if is_connected:
                    break
                if clock.monotonic() - began >= self.silent_round_seconds:
                    rounds = 1
                failed += 1
                self._failures.log(self.name, failed, self.last_error, clock.monotonic())
            self._connected()

    def end_pause(self) -> None:
        """Try to reconnect now, because the server is known to be back."""
        self._between_rounds.end()

    def _pause_after(self, rounds: int) -> float:
        if rounds == 0:
            return random.uniform(0, FIRST_RECONNECT_SECONDS)
        if self.has_failed_permanently:
            return random.uniform(*PERMANENT_FAILURE_PAUSE_SECONDS)
        return self._backoff.pause(rounds - 1)

    def _connected(self) -> None:
        self.attempts = 0
        self.has_failed_permanently = False
        self.generation += 1
        self._failures.reset()
        self._enter_phase(Phase.CONNECTED)
        self._changed.notify_all()

    def _connection_lost(self, why: str) -> None:
        self._record_error(why)
        self._enter_phase(Phase.RECONNECTING)

    def report_restore(self) -> None:
        """Count that the server had lost the topology, and that it was declared again."""
        self.restores += 1
        self._on_change()

    def _attempt_failed(self, error: TransportError | SecurityError, deadline: float | None) -> None:
        """Report the error. Raise it if a caller waits for the connection and waiting does not solve it."""
        self._record_error(str(error), is_permanent=isinstance(error, SecurityError) or not error.retryable)
        self._on_change()
        if self.has_failed_permanently and deadline is not None:
            raise error

    def _record_error(self, text: str, *, is_permanent: bool = False) -> None:
        self.last_error = text
        self.last_error_at = self._clock.now()
        self.has_failed_permanently = is_permanent

    def _enter_phase(self, phase: Phase) -> None:
        self.phase = phase
        self._on_change()
