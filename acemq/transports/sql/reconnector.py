"""Keeps the connection to the database: notices when it is lost or silent, and reconnects until closed."""

from __future__ import annotations

import asyncio
import logging
import random
from collections.abc import Callable, Coroutine
from contextlib import suppress
from datetime import datetime
from typing import Any, TypeVar

from acemq._aio import supervise
from acemq._sql.dialects import ErrorKind
from acemq._sql.errors import error_text
from acemq.errors import AcemqError, ClosedError, SecurityError
from acemq.transport import NotConnected, Phase, TransportError
from acemq.transports.base.events import TimedEvent

from .database import Database, Work

T = TypeVar("T")

log = logging.getLogger("acemq.sql")

FIRST_RECONNECT_SECONDS = 0.1
"""Longest pause before the first attempt after a loss; random, so that a thousand clients do not reconnect at once."""
STABLE_AFTER_SECONDS = 30.0
"""A connection that has lasted this long counts as stable: its next loss is followed by a quick attempt again."""
PERMANENT_FAILURE_PAUSE_SECONDS = (5.0, 30.0)
"""Shortest and longest pause between attempts while their error is a lasting one, such as a wrong password."""
PROBE_AFTER_SECONDS = 2.0
"""After this time without an answer, the database is probed."""
PROBE_TIMEOUT_SECONDS = 5.0
"""How long the answer to a probe may take. After that the connection counts as lost."""
PREPARE_TIMEOUT_SECONDS = 30.0
"""Time limit for preparing a new connection. No probe notices a server that goes silent meanwhile."""
MAX_TRIES = 5
"""Attempts at work that fails by deadlocks or lock timeouts."""
_LOG_AGAIN_SECONDS = 30.0


class Reconnector:
    def __init__(
        self,
        database: Database,
        *,
        on_change: Callable[[], None],
        on_loss: Callable[[], None],
        on_reconnect: Callable[[], Coroutine[Any, Any, None]],
        probe: Callable[[], Coroutine[Any, Any, None]],
    ) -> None:
        """`on_reconnect` is awaited before a new connection is used. `probe` sends a small query."""
        self.database = database
        self.phase = Phase.NEW
        self.generation = self.attempts = 0
        self.last_error: str | None = None
        self.last_error_at: datetime | None = None
        self.is_permanent = False
        self.since = database.options.clock.now()
        self.answered_at = 0.0
        """When the database last answered, by the event loop's clock."""
        self._on_change, self._on_loss, self._on_reconnect, self._probe = on_change, on_loss, on_reconnect, probe
        self._clock = database.options.clock
        self._loop = asyncio.get_running_loop()
        self._free_connections = asyncio.Semaphore(database.options.pool)
        self._probe_connection = asyncio.Semaphore(1)
        """Reserved for probes: work on all other connections may be waiting for a lock."""
        self._connected = TimedEvent()
        self._lost = asyncio.Event()
        self._supervisor: asyncio.Task[None] | None = None
        self._unfinished: set[asyncio.Task[Any]] = set()
        self._busy_logged_at = float("-inf")

    @property
    def is_connected(self) -> bool:
        return self.phase is Phase.CONNECTED

    async def open(self) -> None:
        """Return once connected. Raises at once what waiting does not change, and tries everything else again until
        cancelled."""
        self._enter_phase(Phase.CONNECTING)
        rounds = 0
        while not await self._try_connect(keeps_trying=False):
            await asyncio.sleep(self.database.options.reconnect.pause(rounds))
            rounds += 1
        self._on_connected()
        self._start_supervising()

    def open_at_once(self) -> None:
        """Connect in the background, and try again after every kind of error."""
        self._lost.set()
        self._enter_phase(Phase.CONNECTING)
        self._start_supervising()

    def _start_supervising(self) -> None:
        self._supervisor = supervise(self._supervise, "acemq keeps the connection to a database")

    async def close(self, within: float) -> None:
        self.phase = Phase.CLOSING
        if self._supervisor is not None:
            self._supervisor.cancel()
            await asyncio.wait({self._supervisor})
        self._connected.set()
        if self._unfinished and within > 0:
            await asyncio.wait(self._unfinished, timeout=within)
        if self._unfinished:
            self.database.abort()
            await asyncio.wait(self._unfinished, timeout=0.2)
            for task in self._unfinished:
                task.cancel()
        await self.database.close()
        self.phase = Phase.CLOSED

    async def wait_connected(self, until: float) -> None:
        """Return once connected. Raises `NotConnected` at `until`, by the event loop's clock."""
        while not self.is_connected:
            if self.phase in (Phase.CLOSING, Phase.CLOSED):
                raise ClosedError("the transport is closed")
            self._connected.clear()
            if not await self._connected.wait(until - self._loop.time()) and not self.is_connected:
                where = self.database.address.endpoint
                raise NotConnected(
                    f"no connection to {where}: {self.last_error or 'no answer'}", hosts=(where,), last=self.last_error
                )

    async def run(self, work: Work[T], *, within: float, autocommit: bool = False, read_only: bool = False) -> T:
        """Wait for the connection, run the work, and wait for its result. Raises a `TransportError`."""
        until = self._loop.time() + within
        await self.wait_connected(until)
        return await self.run_now(work, autocommit=autocommit, read_only=read_only)

    async def run_now(self, work: Work[T], *, autocommit: bool = False, read_only: bool = False) -> T:
        """Run the work now. A cancelled caller only stops waiting. After a deadlock or lock timeout it is run again."""
        return await asyncio.shield(self.run_background(work, autocommit=autocommit, read_only=read_only))

    async def probe(self, work: Work[T]) -> T:
        """Run a small query on the connection that is reserved for probes."""
        return await self._run_with_retries(work, autocommit=True, read_only=True, room=self._probe_connection)

    def run_background(self, work: Work[T], *, autocommit: bool = False, read_only: bool = False) -> asyncio.Task[T]:
        return self.track(self._run_with_retries(work, autocommit, read_only, self._free_connections))

    def track(self, coroutine: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Start a task that `close` waits for."""
        task = asyncio.create_task(coroutine)
        self._unfinished.add(task)
        task.add_done_callback(self._finished)
        return task

    def report_loss(self, why: str) -> None:
        """React to the loss of the connection."""
        if self.phase is not Phase.CONNECTED:
            return
        log.info("lost %s: %s; connecting again", self.database.address.endpoint, why)
        self._record_error(why, permanent=False)
        self._enter_phase(Phase.RECONNECTING)
        self._lost.set()
        self.database.abort()
        self._on_loss()

    def _finished(self, task: asyncio.Task[Any]) -> None:
        self._unfinished.discard(task)
        if not task.cancelled():
            task.exception()  # mark it as read, in case its caller is gone

    async def _run_with_retries(self, work: Work[T], autocommit: bool, read_only: bool, room: asyncio.Semaphore) -> T:
        for number in range(MAX_TRIES):
            try:
                async with room:
                    done = await self.database.run(work, autocommit=autocommit, read_only=read_only)
            except AcemqError:
                raise
            except Exception as error:
                error_kind = self.database.dialect.error_kind(error)
                if error_kind is ErrorKind.TRANSIENT and number < MAX_TRIES - 1:
                    self._log_busy(error)
                    await asyncio.sleep(0.02 * 2**number * random.uniform(0.5, 1))
                    continue
                if error_kind in (ErrorKind.LOST, ErrorKind.READ_ONLY, ErrorKind.SCHEMA, ErrorKind.DATABASE):
                    self.report_loss(error_text(error))
                raise self.database.translate(error) from error
            self.answered_at = self._loop.time()
            return done
        raise AssertionError

    async def _supervise(self) -> None:
        rounds, up_at = 0, self._loop.time()
        while True:
            await self._wait_for_loss()
            await self.database.drop_idle()
            if self._loop.time() - up_at >= STABLE_AFTER_SECONDS:
                rounds = 0
            pause = (
                random.uniform(0, FIRST_RECONNECT_SECONDS)
                if rounds == 0
                else self.database.options.reconnect.pause(rounds - 1)
            )
            logged_at, failures = float("-inf"), 0
            while True:
                await asyncio.sleep(pause)
                rounds += 1
                if await self._try_connect(keeps_trying=True) and await self._restored():
                    break
                failures += 1
                if self._loop.time() - logged_at >= _LOG_AGAIN_SECONDS:
                    level = logging.ERROR if failures == 1 else logging.WARNING
                    where = self.database.address.endpoint
                    log.log(level, "cannot connect to %s, %d tries so far: %s", where, failures, self.last_error)
                    logged_at = self._loop.time()
                pause = (
                    random.uniform(*PERMANENT_FAILURE_PAUSE_SECONDS)
                    if self.is_permanent
                    else self.database.options.reconnect.pause(rounds - 1)
                )
            up_at = self._loop.time()
            log.info("connected to %s", self.database.address.endpoint)
            self._on_connected()

    async def _wait_for_loss(self) -> None:
        """Return when the connection is lost. A database that has been silent for a while is probed."""
        while not self._lost.is_set():
            with suppress(TimeoutError):
                async with asyncio.timeout(PROBE_AFTER_SECONDS):
                    await self._lost.wait()
            if self._lost.is_set() or self._loop.time() - self.answered_at < PROBE_AFTER_SECONDS:
                continue
            asking = self.track(self._probe())
            done, _ = await asyncio.wait({asking}, timeout=PROBE_TIMEOUT_SECONDS if self.database.can_hang else None)
            if not done:
                self.report_loss(f"no answer within {PROBE_TIMEOUT_SECONDS:g} s")

    async def _try_connect(self, *, keeps_trying: bool) -> bool:
        self.attempts += 1
        try:
            await self.database.connect()
        except (TransportError, SecurityError) as error:
            self._record_error(str(error), permanent=isinstance(error, SecurityError) or not error.retryable)
            self._on_change()
            if self.is_permanent and not keeps_trying:
                raise
            return False
        return True

    async def _restored(self) -> bool:
        try:
            async with asyncio.timeout(PREPARE_TIMEOUT_SECONDS if self.database.can_hang else None):
                await self._on_reconnect()
        except TransportError as error:
            self._record_error(str(error), permanent=False)
            return False
        except TimeoutError:
            self._record_error(f"no answer within {PREPARE_TIMEOUT_SECONDS:g} s", permanent=False)
            self.database.abort()
            await self.database.drop_idle()
            return False
        return True

    def _on_connected(self) -> None:
        self._lost.clear()
        self.attempts, self.is_permanent = 0, False
        self.generation += 1
        self.answered_at = self._loop.time()
        self._enter_phase(Phase.CONNECTED)
        self._connected.set()

    def _record_error(self, text: str, *, permanent: bool) -> None:
        self.last_error, self.last_error_at, self.is_permanent = text, self._clock.now(), permanent

    def _enter_phase(self, phase: Phase) -> None:
        self.phase, self.since = phase, self._clock.now()
        self._on_change()

    def _log_busy(self, error: BaseException) -> None:
        if self._loop.time() - self._busy_logged_at >= _LOG_AGAIN_SECONDS:
            self._busy_logged_at = self._loop.time()
            log.info("%s: %s; tried again", self.database.address.endpoint, error_text(error))
