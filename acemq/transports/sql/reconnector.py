"""Keeps the connection to the database: notices when it is lost or silent, and reconnects until closed."""

import asyncio
import logging
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from acemq._drivers.sql.database import Work, retry_transaction
from acemq._drivers.sql.dialects import ErrorKind
from acemq._drivers.sql.errors import error_text, is_refused_login, is_server_full
from acemq._util.aio import shielded
from acemq.core.clock import SYSTEM
from acemq.core.reasons import no_answer
from acemq.core.transport import Phase, TransportError
from acemq.errors import AcemqError, SecurityError
from acemq.transports.base.reconnecting import BaseReconnector, FailureLog

from .database import Database

log = logging.getLogger("acemq.sql")

ANSWER_TIMEOUT_SECONDS = 10.0
"""Time limit of operations that get none from their caller."""
PROBE_AFTER_SECONDS = 2.0
"""After this time without an answer, the database is probed."""
PROBE_TIMEOUT_SECONDS = 5.0
"""How long the answer to a probe may take. After that the connection counts as lost."""
PREPARE_TIMEOUT_SECONDS = 30.0
"""Time limit for preparing a new connection. No probe notices a server that goes silent meanwhile."""
_LOG_AGAIN_SECONDS = 30.0
_LOSSES = (ErrorKind.LOST, ErrorKind.READ_ONLY, ErrorKind.SCHEMA, ErrorKind.DATABASE)


class Reconnector(BaseReconnector):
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
        options = database.options
        super().__init__(
            database.address.endpoint,
            clock=options.clock,
            pause_clock=SYSTEM,
            backoff=options.reconnect,
            on_change=on_change,
            failures=FailureLog(log, "cannot connect to %s, %d tries so far: %s"),
        )
        self.database = database
        self.since = options.clock.now()
        """The time at which the connection was last made or lost."""
        self.answered_at = 0.0
        """When the database last answered, by the event loop's clock."""
        self._on_loss = on_loss
        self._on_reconnect = on_reconnect
        self._probe = probe
        self._free_connections = asyncio.Semaphore(options.pool)
        self._probe_connection = asyncio.Semaphore(1)
        """Reserved for probes: work on all other connections may be waiting for a lock."""
        self._lost = asyncio.Event()
        self._lost.set()
        self._busy_logged_at = float("-inf")

    async def close(self, within: float) -> None:
        self.phase = Phase.CLOSING
        await self._stop_reconnecting()
        if self._unfinished and within > 0:
            await asyncio.wait(self._unfinished, timeout=within)
        if self._unfinished:
            self.database.abort()
            await asyncio.wait(self._unfinished, timeout=0.2)
            for task in self._unfinished:
                task.cancel()
        await self.database.close()
        self.phase = Phase.CLOSED

    async def run[T](self, work: Work[T], *, within: float, autocommit: bool = False, read_only: bool = False) -> T:
        """Wait for the connection, run the work, and wait for its result. Raises a `TransportError`."""
        until = self._loop.time() + within
        await self.wait_connected(until)
        return await self.run_now(work, autocommit=autocommit, read_only=read_only)

    async def run_now[T](self, work: Work[T], *, autocommit: bool = False, read_only: bool = False) -> T:
        """Run the work now. A cancelled caller only stops waiting. After a deadlock or lock timeout it is run again."""
        return await shielded(self.run_background(work, autocommit=autocommit, read_only=read_only))

    async def probe[T](self, work: Work[T]) -> T:
        """Run a small query on the connection that is reserved for probes."""
        return await self._run_with_retries(work, autocommit=True, read_only=True, room=self._probe_connection)

    def run_background[T](self, work: Work[T], *, autocommit: bool = False, read_only: bool = False) -> asyncio.Task[T]:
        return self.track(self._run_with_retries(work, autocommit, read_only, self._free_connections))

    def report_loss(self, why: str) -> None:
        """React to the loss of the connection."""
        if self.phase is not Phase.CONNECTED:
            return
        log.info("lost %s: %s; connecting again", self.database.address.endpoint, why)
        self.since = self._clock.now()
        self._connection_lost(why)
        self._lost.set()
        self.database.abort()
        self._on_loss()

    def _report_refused_login(self, why: str) -> None:
        """Keep the connections that are still open: a new password or a full server prevents new ones."""
        if not self.database.has_open_connection():
            self.report_loss(why)
        elif self.phase is Phase.CONNECTED:
            self._record_error(why)
            self._on_change()

    async def _run_with_retries[T](
        self, work: Work[T], autocommit: bool, read_only: bool, room: asyncio.Semaphore
    ) -> T:
        generation = self.generation

        async def run() -> T:
            nonlocal generation
            generation = self.generation
            try:
                return await self.database.run(work, autocommit=autocommit, read_only=read_only)
            except Exception as error:
                if is_refused_login(error):  # The state shows it, even if the call succeeds on an open connection.
                    self._report_refused_login(str(self.database.translate(error)))
                raise

        async def attempt() -> T:
            gate = None if room is self._probe_connection else self.database.gate
            async with room:
                return await (run() if gate is None else gate.run(run))

        try:
            done = await retry_transaction(attempt, self._is_retried)
        except AcemqError:
            raise
        except Exception as error:
            translated = self.database.translate(error)
            if is_server_full(error):
                self._report_refused_login(str(translated))
            # A login from before a failover can time out long after the transport has reconnected.
            elif generation == self.generation and self.database.dialect.error_kind(error) in _LOSSES:
                self.report_loss(error_text(error))
            raise translated from error
        self.answered_at = self._loop.time()
        return done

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
                self.report_loss(no_answer(PROBE_TIMEOUT_SECONDS))
        await self.database.drop_idle()

    async def _try_connect(self, deadline: float | None) -> bool:
        self.attempts += 1
        try:
            await self.database.connect()
        except (TransportError, SecurityError) as error:
            self._attempt_failed(error, deadline)
            return False
        if deadline is None:  # the caller of `open` prepares the first connection
            if not await self._restored():
                return False
            log.info("connected to %s", self.name)
        self._lost.clear()
        self.since = self._clock.now()
        self.answered_at = self._loop.time()
        return True

    async def _restored(self) -> bool:
        try:
            async with asyncio.timeout(PREPARE_TIMEOUT_SECONDS if self.database.can_hang else None):
                await self._on_reconnect()
        except TransportError as error:
            self._record_error(str(error))
            return False
        except TimeoutError:
            self._record_error(no_answer(PREPARE_TIMEOUT_SECONDS))
            self.database.abort()
            await self.database.drop_idle()
            return False
        return True

    def _is_retried(self, error: Exception) -> bool:
        if self.database.dialect.error_kind(error) is not ErrorKind.TRANSIENT:
            return False
        if self._loop.time() - self._busy_logged_at >= _LOG_AGAIN_SECONDS:
            self._busy_logged_at = self._loop.time()
            log.info("%s: %s; tried again", self.database.address.endpoint, error_text(error))
        return True
