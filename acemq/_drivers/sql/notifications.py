"""Receives PostgreSQL's notifications, by which processes tell each other of new work."""

from __future__ import annotations

import asyncio
import random
from collections.abc import Callable
from contextlib import suppress
from typing import Any, TypeAlias, cast

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from acemq._util.aio import end_task, mark_as_read, own_lookups, run_to_end

from .driver_connection import is_closed, terminate

CONNECT_TIMEOUT_SECONDS = 10.0
PROBE_SECONDS = 20.0
"""How often the connection is used. Otherwise a server or firewall would end it as idle, and a firewall does that
silently."""
RECONNECT_SECONDS = (0.5, 30.0)
"""First and longest pause before another attempt to connect."""

Notify: TypeAlias = Callable[[str | None], None]
"""Gets the payload of a notification. `None`: it listens from this moment, and there may be earlier work."""


class PostgresListener:
    """Listens on one channel, through asyncpg or psycopg."""

    def __init__(
        self,
        engine: Callable[[], AsyncEngine],
        channel: str,
        notify: Notify,
        on_lost: Callable[[], object] = lambda: None,
    ) -> None:
        """`on_lost` is called when a connection that has listened ends, but not by `stop`."""
        self._engine, self._channel, self._notify, self._on_lost = engine, channel, notify, on_lost
        self._task: asyncio.Task[None] | None = None
        self._unfinished: list[asyncio.Task[None]] = []
        """The latest task and earlier ones, which may need another cancellation."""
        self._start_ended = asyncio.Event()
        """Set when the latest task listens, or has ended."""
        self.connection: Any = None
        """The driver's connection while it listens."""

    @property
    def is_connected(self) -> bool:
        return self.connection is not None and not is_closed(self.connection)

    async def start(self) -> None:
        """Return once it listens, or is stopped. Raises the driver's error. Concurrent calls share one connection."""
        if self._task is not None and self._start_ended.is_set() and not self.is_connected:
            self._task.cancel()
            self._task = self.connection = None
        if self._task is None:
            self._start_ended = ended = asyncio.Event()
            self._task = asyncio.create_task(self._run(ended), name="acemq listens to PostgreSQL")
            self._unfinished.append(self._task)
            self._task.add_done_callback(self._unfinished.remove)
            self._task.add_done_callback(mark_as_read)
            self._task.add_done_callback(lambda _: ended.set())
        task = self._task
        await self._start_ended.wait()
        if task.done() and not task.cancelled():
            task.result()

    async def stop(self) -> None:
        self._task = self.connection = None
        for task in self._unfinished[::-1]:
            await end_task(task)

    async def listen(self) -> None:
        """Listen until cancelled. Raises `ConnectionError` when the connection is lost."""
        try:
            await self.start()
            assert self._task is not None
            await asyncio.wait({self._task})
        finally:
            await self.stop()
        raise ConnectionError("the connection that listens was lost")

    async def keep_listening(self) -> None:
        """Listen until cancelled. Connects again after each loss, with growing pauses."""
        first, longest = RECONNECT_SECONDS
        pause = first
        while True:
            try:
                await self.start()
                pause = first
                assert self._task is not None
                await asyncio.wait({self._task})
            except Exception:  # the callers find the work when they poll
                pause = min(2 * pause, longest)
            finally:
                await self.stop()
            await asyncio.sleep(pause * random.uniform(0.5, 1))

    async def _run(self, start_ended: asyncio.Event) -> None:
        """Own one connection, from its beginning until it is lost or this task is cancelled."""
        source: AsyncConnection | None = None
        connection: Any = None
        try:
            async with asyncio.timeout(CONNECT_TIMEOUT_SECONDS):
                with own_lookups():
                    source = await self._engine().execution_options(isolation_level="AUTOCOMMIT").connect()
                pooled = await source.get_raw_connection()
                connection = cast("Any", pooled.driver_connection)
                # The connection leaves the pool, so that a pool of one still has one for other work.
                pooled.detach()
                if hasattr(connection, "add_listener"):  # the driver is asyncpg
                    await connection.add_listener(self._channel, self._on_notification)
                else:
                    await connection.execute(f'LISTEN "{self._channel}"')
            if self._task is not asyncio.current_task():  # the driver has dropped the cancellation of `stop`
                return
            self.connection = connection
            self._notify(None)
            start_ended.set()
            await self._receive(connection)
            if connection is self.connection:
                self.connection = None
                self._on_lost()
        finally:
            if connection is not None:
                terminate(connection)
            if source is not None:
                with suppress(Exception):
                    await run_to_end(source.invalidate())  # a close would try to reset the connection

    async def _receive(self, connection: Any) -> None:
        """Return when the connection is lost."""
        with suppress(Exception):
            if hasattr(connection, "add_listener"):
                await self._watch_asyncpg(connection)
            else:
                while True:
                    async for notification in connection.notifies(timeout=PROBE_SECONDS):
                        self._notify(notification.payload)
                    await connection.execute("SELECT 1")

    async def _watch_asyncpg(self, connection: Any) -> None:
        ended = asyncio.Event()

        def on_termination(connection: object) -> None:
            ended.set()

        connection.add_termination_listener(on_termination)
        while not connection.is_closed():
            try:
                async with asyncio.timeout(PROBE_SECONDS):
                    await ended.wait()
            except TimeoutError:
                await connection.fetchval("SELECT 1", timeout=CONNECT_TIMEOUT_SECONDS)

    def _on_notification(self, connection: object, pid: int, channel: str, payload: object) -> None:
        self._notify(str(payload))
