"""Holds back publishes of the application before they take a permit.

They wait or fail while publishing is paused, the broker is blocked, or their queues are not declared yet.
"""

import asyncio
from collections.abc import Callable
from enum import StrEnum

from acemq.core import transport as port
from acemq.core.clock import Clock, InterruptibleSleep
from acemq.errors import AcemqError, PublishingPausedError

PAUSED_TEXT = "publishing is paused; resume_publishing() ends that"
RETRY_SECONDS = 0.2
"""Pause before another attempt at a queue whose part of the broker is blocked."""


class WhenBlocked(StrEnum):
    """What a publish does while the broker is blocked."""

    REFUSE = "refuse"
    """Raise `BlockedError` at once."""
    WAIT = "wait"
    """Wait within the time limit of the publish, then raise `BlockedError`."""


class Gate:
    """Holds back publishes while `is_shut`, which each publish checks."""

    def __init__(self, when_blocked: WhenBlocked, clock: Clock) -> None:
        self.waits = when_blocked is WhenBlocked.WAIT
        self.is_shut = self.is_paused = False
        self.awaits_broker = False
        """Whether a publish would wait for the broker now, here or in the transport."""
        self._is_connecting = False
        self._clock = clock
        self._blocked: str | None = None
        self._is_closing = False
        self._waiting = InterruptibleSleep(clock)
        self._undeclared = 0
        self._why_undeclared: Callable[[], str] = str

    def pause(self) -> None:
        self.is_paused = True
        self._update()

    def resume(self) -> None:
        self.is_paused = False
        self._update()

    @property
    def awaits_declaration(self) -> bool:
        """Whether something was declared before the connection was open, and has not been tried yet."""
        return self._undeclared > 0

    def hold_for_declaration(self, why: Callable[[], str]) -> None:
        """Hold back publishes, whose queue may be missing, until `declaration_tried` is called as often. `why`: returns
        the reason."""
        self._undeclared += 1
        self._why_undeclared = why
        self._update()

    def declaration_tried(self) -> None:
        self._undeclared -= 1
        self._update()

    async def until_declared(self, within: float) -> None:
        """Return when `awaits_declaration` is false. Raises `NotConnected` after `within` seconds."""
        until = self._clock.monotonic() + within
        while self.awaits_declaration:
            left = until - self._clock.monotonic()
            if left <= 0:
                raise port.NotConnected(self._why_undeclared())
            await self._waiting.pause(left)

    def _update(self) -> None:
        self.is_shut = self.is_paused or self._blocked is not None or self.awaits_declaration
        is_held = self.waits if self._blocked is not None else self._is_connecting
        self.awaits_broker = (is_held or self.awaits_declaration) and not (self.is_paused or self._is_closing)
        self._waiting.end()

    async def wait_for_broker(self, within: float) -> float:
        """Wait until `awaits_broker` is false, for at most `within` seconds. Return the seconds that are left."""
        until = self._clock.monotonic() + within
        while (left := until - self._clock.monotonic()) > 0 and self.awaits_broker:
            await self._waiting.pause(left)
        return left

    def note_state(self, state: port.TransportState) -> None:
        """Note whether the broker blocks publishes, and whether they would wait for a connection."""
        is_away = state.phase in (port.Phase.CONNECTING, port.Phase.RECONNECTING)
        is_connecting = is_away and not state.publishes_apart
        if self._is_closing or (state.blocked == self._blocked and is_connecting == self._is_connecting):
            return
        self._blocked = state.blocked
        self._is_connecting = is_connecting
        self._update()

    async def may_retry(self, state: port.TransportState, within: float) -> bool:
        """After the broker has refused a publish as blocked: wait, and return whether to publish again."""
        self.note_state(state)
        # A broker that is blocked in part leaves the gate open, so only another attempt shows whether it has room.
        pause = RETRY_SECONDS if state.partly_blocked is not None else 0.0
        if within <= 2 * pause:
            return False
        await asyncio.sleep(pause)  # Without it, this loop might never let other tasks run.
        return await self.refusal(within - pause, internal=True) is None

    def close(self) -> None:
        """End all waits, and allow no new one."""
        self._blocked = None
        self._undeclared = 0
        self._is_closing = True
        self._update()

    def _reason(self) -> AcemqError | None:
        if self.awaits_declaration:
            return port.NotConnected(self._why_undeclared())
        return None if self._blocked is None else port.Blocked(self._blocked)

    async def refusal(self, within: float, *, internal: bool = False) -> AcemqError | None:
        """Return why not to publish, after a wait if that may help; `None`: publish. `internal`: ignore a pause."""
        if self.is_paused and not internal:
            return PublishingPausedError(PAUSED_TEXT)
        until = self._clock.monotonic() + within
        while (why := self._reason()) is not None:
            left = until - self._clock.monotonic()
            if left <= 0 or not (self.waits or self.awaits_declaration):
                return why
            await self._waiting.pause(left)
        return None
