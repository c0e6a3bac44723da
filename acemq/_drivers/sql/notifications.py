"""Receives PostgreSQL's notifications, by which processes tell each other of new work."""

import asyncio
import random
from collections.abc import Callable, Hashable
from contextlib import AsyncExitStack, suppress
from typing import Any, NamedTuple
from weakref import WeakValueDictionary

from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from acemq._drivers.untraced import stop_tracing
from acemq._util.aio import Pauses, end_task, mark_as_read, own_lookups, run_to_end

from .driver_connection import is_closed, terminate
from .engines import with_own_pool

CONNECT_TIMEOUT_SECONDS = 10.0
PROBE_SECONDS = 20.0
"""How often the connection is used. Otherwise a server or firewall would end it as idle, and a firewall does that
silently."""
RECONNECT_SECONDS = (0.5, 30.0)
"""First and longest pause before another attempt to connect."""
_DEFAULT_PORT = 5432
_SESSION = (
    "SELECT extract(epoch FROM pg_postmaster_start_time()), current_database(), session_user, "
    "(SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid())"
)

type Notify = Callable[[str | None], None]
"""Gets the payload of a notification. `None`: it listens from this moment, and there may be earlier work."""


class PostgresListener:
    """Listens on one channel, through asyncpg or psycopg. Listeners with one URL and event loop share a connection."""

    def __init__(
        self,
        engine: Callable[[], AsyncEngine],
        channel: str,
        notify: Notify,
        on_lost: Callable[[], object] = lambda: None,
    ) -> None:
        """`on_lost` is called when a connection that has listened ends, but not by `stop`."""
        self._engine = engine
        self._channel = channel
        self._notify = notify
        self._on_lost = on_lost
        self._task: asyncio.Task[None] | None = None
        self._unfinished: list[asyncio.Task[None]] = []
        """The latest task and earlier ones, which may need another cancellation."""
        self._start_ended = asyncio.Event()
        """Set when the latest task listens, or has ended."""
        self._shared: _SharedConnection | None = None

    @property
    def connection(self) -> Any:
        """The driver's connection while it listens."""
        return None if self._shared is None else self._shared.connection

    @property
    def is_connected(self) -> bool:
        return self.connection is not None and not is_closed(self.connection)

    async def start(self) -> None:
        """Return once it listens, or is stopped. Raises the driver's error. Concurrent calls share one connection."""
        if self._task is not None and self._start_ended.is_set() and not self.is_connected:
            self._task.cancel()
            self._task = self._shared = None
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
        self._task = self._shared = None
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
        pauses = Pauses(*RECONNECT_SECONDS)
        while True:
            try:
                await self.start()
                pauses.reset()
                assert self._task is not None
                await asyncio.wait({self._task})
            except Exception:  # the callers find the work when they poll
                pass
            finally:
                await self.stop()
            await asyncio.sleep(pauses.next() * random.uniform(0.5, 1))

    async def _run(self, start_ended: asyncio.Event) -> None:
        """Listen until the connection is lost or this task is cancelled."""
        stop_tracing()
        subscriber = _Subscriber(self._channel, self._notify, asyncio.Event())
        async with AsyncExitStack() as leaving:
            async with AsyncExitStack() as closing, asyncio.timeout(CONNECT_TIMEOUT_SECONDS):
                connection, identity = await _connect(self._engine(), closing)
                shared = _shared.setdefault((asyncio.get_running_loop(), identity), _SharedConnection())
                leaving.push_async_callback(shared.leave, subscriber)
                await shared.join(subscriber, connection, closing)
            if self._task is not asyncio.current_task():  # the driver has dropped the cancellation of `stop`
                return
            self._shared = shared
            shared.wake_all()  # A notification may have been on its way to the former connection.
            start_ended.set()
            await subscriber.lost.wait()
            if self._task is asyncio.current_task():
                self._shared = None
                self._on_lost()


class _Subscriber(NamedTuple):
    channel: str
    notify: Notify
    lost: asyncio.Event


class _SharedConnection:
    """The connection of all listeners on one database.

    Each listener brings a new connection, which replaces the former one. Only a login shows where an engine leads, and
    the former connection may have gone silent.
    """

    def __init__(self) -> None:
        self.connection: Any = None
        self._closing = AsyncExitStack()
        self._subscribers: list[_Subscriber] = []
        self._joining = asyncio.Lock()

    async def join(self, subscriber: _Subscriber, connection: Any, closing: AsyncExitStack) -> None:
        """Move all channels to `connection`. Once they are there, this object takes over `closing`."""
        async with self._joining:
            for channel in {each.channel for each in (*self._subscribers, subscriber)}:
                if hasattr(connection, "add_listener"):  # the driver is asyncpg
                    await connection.add_listener(channel, self._on_notification)
                else:
                    await connection.execute(f'LISTEN "{channel}"')
            self._subscribers.append(subscriber)
            receiving = asyncio.create_task(self._receive(connection), name="acemq receives notifications")
            closing.push_async_callback(end_task, receiving)
            await self._replace(connection, closing.pop_all())

    async def leave(self, subscriber: _Subscriber) -> None:
        self._subscribers = [each for each in self._subscribers if each is not subscriber]
        if not self._subscribers:
            await self._replace(None, AsyncExitStack())

    def wake_all(self) -> None:
        for each in self._subscribers:
            each.notify(None)

    async def _replace(self, connection: Any, closing: AsyncExitStack) -> None:
        former = self._closing
        self.connection = connection
        self._closing = closing
        await run_to_end(former.aclose())

    async def _receive(self, connection: Any) -> None:
        """Pass notifications on until the connection is lost, and then report the loss."""
        with suppress(Exception):
            await (self._watch_asyncpg if hasattr(connection, "add_listener") else self._read_psycopg)(connection)
        if connection is self.connection:
            self.connection = None
            for each in self._subscribers:
                each.lost.set()

    async def _read_psycopg(self, connection: Any) -> None:
        while True:
            async for each in connection.notifies(timeout=PROBE_SECONDS):
                self._on_notification(connection, each.pid, each.channel, each.payload)
            async with asyncio.timeout(CONNECT_TIMEOUT_SECONDS):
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
        for each in self._subscribers:
            if each.channel == channel:
                each.notify(str(payload))


_shared: WeakValueDictionary[tuple[asyncio.AbstractEventLoop, Hashable], _SharedConnection] = WeakValueDictionary()


async def _connect(engine: AsyncEngine, closing: AsyncExitStack) -> tuple[Any, Hashable]:
    """Return a new connection of the driver, and a value that is equal for connections that can replace it."""
    # The engine's pool may be used up. It would also open another connection in place of this one, and keep it.
    with own_lookups():
        source = await with_own_pool(engine).execution_options(isolation_level="AUTOCOMMIT").connect()
    closing.push_async_callback(_discard, source)
    pooled = await source.get_raw_connection()
    connection = pooled.driver_connection
    pooled.detach()
    closing.callback(terminate, connection)
    try:
        session: Hashable = tuple((await source.exec_driver_sql(_SESSION)).one())
    except DBAPIError:  # The user may lack the right to ask, and then shares nothing.
        session = object()
    return connection, (engine.url.set(port=engine.url.port or _DEFAULT_PORT), session)


async def _discard(source: AsyncConnection) -> None:
    with suppress(Exception):
        await run_to_end(source.invalidate())  # a close would try to reset the connection
