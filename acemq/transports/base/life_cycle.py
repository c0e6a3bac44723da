"""The life cycle of a transport that talks to a server: opening, phases, closing and opening again."""

import asyncio
import logging
from abc import ABC, abstractmethod
from collections.abc import Callable
from datetime import timedelta
from typing import Any, Protocol

from acemq._util.aio import end_task, is_running_on, mark_as_read, run_to_end, shielded
from acemq._util.inspection import check_plain_function
from acemq.core.clock import Clock, check_duration
from acemq.core.transport import Phase, TransportError, TransportState, WrongLoop
from acemq.errors import ClosedError

from .reconnecting import BaseReconnector


class OpenParts(Protocol):
    """The connections and tasks of an open transport. Each opening makes new ones. Times are in seconds."""

    loop: asyncio.AbstractEventLoop

    async def open(self, within: float, /) -> None:
        """Return once connected; try until cancelled. Raises at once what waiting does not solve."""

    async def close(self, grace: float, /) -> None:
        """Finish outstanding work and disconnect. Closing may have interrupted `open`."""

    async def abandon(self) -> None:
        """Clean up after an `open` that has failed or was cancelled."""


class ReconnectingParts(OpenParts, Protocol):
    def open_at_once(self) -> None:
        """Connect in the background."""


_ENDED_PHASES = (Phase.CLOSING, Phase.CLOSED)


class LifeCycle[P: OpenParts](ABC):
    """Implements `open`, `open_at_once` and `close` of a transport, and keeps its phase."""

    def __init__(
        self, name: str, clock: Clock, on_change: Callable[[TransportState], None] | None, log: logging.Logger
    ) -> None:
        """`name` stands for the transport in errors."""
        if on_change is not None:
            check_plain_function("on_change", on_change, "takes a TransportState")
        self._name = name
        self._clock = clock
        self._on_change = on_change
        self._log = log
        self._phase = Phase.NEW
        self._since = clock.now()
        self._parts: P | None = None
        self._opening: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self._name} {self._phase}>"

    @property
    @abstractmethod
    def state(self) -> TransportState: ...

    @abstractmethod
    def _make_parts(self) -> P:
        """Make the parts for one opening, without I/O."""

    @abstractmethod
    def _not_reached(self, parts: P, seconds: float) -> TransportError:
        """Return the error for an `open` that has used up its time."""

    async def open(self, *, within: timedelta) -> None:
        limit = check_duration("within", within).total_seconds()
        parts = self._begin()
        self._opening = opening = asyncio.create_task(parts.open(limit))
        try:
            await asyncio.wait({opening}, timeout=limit)
            if opening.cancelled():
                raise ClosedError(f"{self._name} was closed while it was opening")
            if not opening.done():
                raise self._not_reached(parts, limit)
            opening.result()
        except BaseException:
            if self._closing is None:  # otherwise `close` cleans up
                await run_to_end(_abandon(parts, opening))
                self._parts = None
                self._enter_phase(Phase.NEW)
            raise

    async def open_at_once[R: ReconnectingParts](self: LifeCycle[R]) -> None:
        self._begin().open_at_once()

    async def close(self, grace: timedelta = timedelta(seconds=5)) -> None:
        if self._closing is None:
            if self._parts is None:
                self._enter_phase(Phase.CLOSED)
                return
            self._check_loop(self._parts)
            self._enter_phase(Phase.CLOSING)
            self._closing = asyncio.create_task(self._close(self._parts, grace.total_seconds()))
        # All callers wait for the same task; a cancelled one does not stop it.
        await shielded(self._closing)

    def _state_with(self, server: BaseReconnector, **more: Any) -> TransportState:
        """Return the state of an open transport that has one connection."""
        return TransportState(
            phase=self._phase,
            since=self._since,
            endpoint=self._name,
            last_error=server.last_error,
            last_error_at=server.last_error_at,
            terminal=server.has_failed_permanently,
            dials=server.attempts,
            generation=server.generation,
            restores=server.restores,
            **more,
        )

    def _begin(self) -> P:
        if self._phase not in (Phase.NEW, Phase.CLOSED):
            raise ClosedError(f"{self._name} is open already")
        self._opening = None
        self._parts = parts = self._make_parts()
        self._enter_phase(Phase.CONNECTING)
        return parts

    async def _close(self, parts: P, grace: float) -> None:
        try:
            if self._opening is not None and not self._opening.done():
                await _cancel(self._opening)
                grace = 0
            await parts.close(grace)
        finally:
            self._parts = self._closing = None
            self._enter_phase(Phase.CLOSED)

    def _require_open(self) -> P:
        """Return the parts. Raises `ClosedError` or `WrongLoop`."""
        parts = self._parts
        if parts is None or self._phase in _ENDED_PHASES:
            raise ClosedError(f"{self._name} is {'closed' if self._phase is not Phase.NEW else 'not open yet'}")
        self._check_loop(parts)
        return parts

    def _check_loop(self, parts: P) -> None:
        if not is_running_on(parts.loop):
            raise WrongLoop(f"{self._name} belongs to the event loop that opened it; open one per loop")

    @property
    def _is_open(self) -> bool:
        """Whether the transport's phase follows that of its connections."""
        return self._phase in (Phase.CONNECTING, Phase.CONNECTED, Phase.RECONNECTING)

    def _enter_phase(self, phase: Phase) -> None:
        """Set the phase and report the state, even if the phase is the same."""
        if phase is not self._phase:
            self._phase = phase
            self._since = self._clock.now()
        if self._on_change is not None:
            try:
                self._on_change(self.state)
            except Exception:
                self._log.exception("on_change has failed")


async def _abandon(parts: OpenParts, opening: asyncio.Task[None]) -> None:
    await _cancel(opening)
    await parts.abandon()


async def _cancel(opening: asyncio.Task[None]) -> None:
    await end_task(opening)
    mark_as_read(opening)
