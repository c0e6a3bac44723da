"""Runs a transaction on an engine, and retries it. The transport and all stores use these functions.

A piece of work is a function of a SQLAlchemy `Connection`. It is the same for an engine, for the thread of a SQLite
file (`sqlite_file.py`) and for a transaction of the caller (`joining.py`).
"""

import asyncio
import random
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import AbstractContextManager, AsyncExitStack, asynccontextmanager, nullcontext, suppress
from weakref import WeakValueDictionary

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from acemq._drivers.untraced import untraced
from acemq._util.aio import in_own_thread
from acemq.core.direct_calls import unwatched
from acemq.errors import AcemqError

from .dialects import DIALECTS, ErrorKind
from .engines import connecting, connection_of
from .sqlite_file import between_forks, refuse_inherited

type Work[R] = Callable[[sa.Connection], R]

MAX_TRIES = 5
FIRST_PAUSE_SECONDS = 0.02
CLOSE_SECONDS = 2.0
_OPEN_FILE_SECONDS = 0.5
_THREADS_PER_ENGINE = 32
_THREAD = "acemq database"

_free_threads: WeakValueDictionary[tuple[int, int], asyncio.Semaphore] = WeakValueDictionary()
"""The key is the ids of an event loop and a synchronous engine. An entry lasts while they have calls under way."""


async def retry_transaction[R](
    attempt: Callable[[], Awaitable[R]],
    is_retried: Callable[[Exception], bool],
    engine: AsyncEngine | sa.Engine | None = None,
) -> R:
    """Call `attempt` up to five times, while `is_retried` accepts the driver's error. Raises the last error.

    `engine` loses its idle connections when a server is read-only: after a failover they lead to the old one.
    """
    tries = 0
    while True:
        try:
            return await untraced(attempt)
        except AcemqError:
            raise
        except Exception as error:
            if engine is not None and DIALECTS[engine.dialect.name].error_kind(error) is ErrorKind.READ_ONLY:
                await drop_idle(engine)
            if tries == MAX_TRIES - 1 or not is_retried(error):
                raise
        await asyncio.sleep(FIRST_PAUSE_SECONDS * 2**tries * random.uniform(0.5, 1))
        tries += 1


async def run_transaction[R](
    engine: AsyncEngine | sa.Engine, begin: Callable[[sa.Connection], AbstractContextManager[object]], work: Work[R]
) -> R:
    """Run `work` once, on a connection of the pool. A synchronous engine runs it in a thread.

    `begin` sets the isolation level, begins the transaction, and commits it.
    """

    def transaction(connection: sa.Connection) -> R:
        with begin(connection):
            return work(connection)

    if is_file := engine.dialect.name == "sqlite":
        refuse_inherited(engine.url)
    if isinstance(engine, AsyncEngine):
        async with _open_file(engine) if is_file else connection_of(engine) as connection:
            return await connection.run_sync(transaction)

    def in_thread() -> R:
        with between_forks() if is_file else nullcontext():
            with connecting():
                connection = engine.connect()
            with connection:
                return transaction(connection)

    key = id(asyncio.get_running_loop()), id(engine)
    async with _free_threads.setdefault(key, asyncio.Semaphore(_THREADS_PER_ENGINE)):
        return await in_own_thread(in_thread, _THREAD)


async def drop_idle(engine: AsyncEngine | sa.Engine) -> None:
    """Close the idle connections of the pool. Never raises, and gives up on a silent server."""
    with suppress(Exception):
        async with asyncio.timeout(CLOSE_SECONDS):
            if isinstance(engine, AsyncEngine):
                await engine.dispose()
            else:
                await in_own_thread(engine.dispose, _THREAD)


@asynccontextmanager
async def _open_file(engine: AsyncEngine) -> AsyncGenerator[AsyncConnection]:
    """Connect to the engine. A cancellation lets the file open first, because aiosqlite would leave it open."""
    async with AsyncExitStack() as stack:
        with unwatched():
            opening = asyncio.create_task(stack.enter_async_context(engine.connect()))
        try:
            await asyncio.wait({opening})
        except asyncio.CancelledError:
            try:
                await asyncio.wait({opening}, timeout=_OPEN_FILE_SECONDS)
            finally:
                opening.cancel()  # it waits for the pool
            await asyncio.gather(opening, return_exceptions=True)
            raise
        yield opening.result()
