"""The watch of a SQLAlchemy engine. It also covers the copies of that engine which have their own pools."""

import asyncio
import inspect
import threading
from collections.abc import Callable, Generator
from concurrent.futures import Future
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any
from weakref import WeakSet, WeakValueDictionary, ref

import sqlalchemy as sa
from sqlalchemy import event, exc
from sqlalchemy.ext.asyncio import AsyncEngine
from sqlalchemy.pool import ConnectionPoolEntry, PoolProxiedConnection
from sqlalchemy.util import await_only, greenlet_spawn

from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.borrowed_connection import is_borrowed
from acemq._drivers.sql.engines import Login
from acemq._drivers.sql.hooks import CALL, IS_WRAPPED, wrap_dialect
from acemq._util.aio import run_in_own_thread

from .connections import PendingLogin, WatchedConnection
from .probe import LoginNeedsLoopError, Probe
from .switch import is_switched_on
from .thread import Watch

_INFO_KEY = "acemq.watched"
_watches: WeakValueDictionary[int, EngineWatch] = WeakValueDictionary()
"""The key is the id of the dialect, which an engine shares with its copies."""
_making = threading.Lock()
_probing: ContextVar[Probe | None] = ContextVar("acemq probe", default=None)
"""The probe that is logging in. It uses the dialect of the engine, too."""

_NO_ANSWER = "the database has not answered this login"
_GRACE_TURNS = 50
_TURN_SECONDS = 0.02
"""A login may have waited for a blocked event loop, so it gets another second in which that loop runs."""


def watch_of(engine: sa.Engine) -> EngineWatch | None:
    """Return the watch of an engine, which the first call makes. A file and a borrowed connection have none.

    A store calls this when it is made, because the copy of a pool gets no later listeners.
    """
    if engine.dialect.name == "sqlite" or is_borrowed(engine):
        return None
    key = id(engine.dialect)
    if (watch := _watches.get(key)) is None:
        if not is_switched_on():
            return None
        with _making:
            watch = _watches[key] = _watches.get(key) or EngineWatch(engine)
    watch.engines.add(engine)
    return watch


def note_worker(engine: AsyncEngine | sa.Engine) -> None:
    """Tell the watch that this process takes work from the database."""
    watch = watch_of(engine.sync_engine if isinstance(engine, AsyncEngine) else engine)
    if watch is not None and not watch.is_worker:
        watch.is_worker = True
        watch.wake()  # A kept connection has left its pool already, so no checkout will do this.


class _PreparedLogin(Exception):
    """Carries the final arguments of a login out of the pool, before the driver is called."""


class EngineWatch(Watch):
    def __init__(self, engine: sa.Engine) -> None:
        dialect = self._dialect = engine.dialect
        super().__init__(endpoint_of(engine.url), dialect.name, self._connect_probe, is_async=dialect.is_async)
        self.engines = WeakSet([engine])
        """A strong reference, also to a pool, would keep the connections of an engine that the program has dropped."""
        pool = engine.pool
        self._may_use_dialect = isinstance(pool, sa.QueuePool) and pool.checkedin() + pool.checkedout() > 0
        """Whether a login has passed the dialect, or may have before this watch. Those of an `async_creator` do not."""
        event.listen(engine, "do_connect", self._log_in)
        event.listen(engine, "checkout", self._on_checkout, insert=True)
        event.listen(engine, "checkin", self._on_checkin)
        wrap_dialect(dialect)

    def ensure_marked(self, pooled: PoolProxiedConnection) -> WatchedConnection:
        """Return the state of a connection, which may have left its pool before this process was a worker."""
        connection = self._state_of(pooled)
        if not connection.is_introduced:
            with suppress(Exception):  # A cluster may refuse the lock. The next statement reports a lost connection.
                self.introduce(connection, pooled)
        return connection

    def note_held_claim_of(self, engine: sa.Engine) -> None:
        """Keep probing, but not after the program has disposed of the engine. A test may drop the database next."""
        engine_ref = ref(engine)
        pool_ref = ref(engine.pool)
        self.note_held_claim(lambda: (alive := engine_ref()) is not None and alive.pool is pool_ref())

    def _state_of(self, pooled: PoolProxiedConnection) -> WatchedConnection:
        info = pooled.info
        if _INFO_KEY not in info:
            info[_INFO_KEY] = self.add(pooled.driver_connection)
        connection: WatchedConnection = info[_INFO_KEY]
        if self.is_worker:
            vars(pooled)[CALL] = connection.call
        return connection

    def _log_in(self, dialect: Any, entry: ConnectionPoolEntry | None, arguments: Any, options: Any) -> Any:
        self._may_use_dialect = True
        if entry is not None:
            entry.info[IS_WRAPPED] = True
        if not self.is_worker:
            return None
        # SQLAlchemy calls no listener after one that connects, and the program may have added its own later.
        listeners = list(dialect.dispatch.do_connect)
        for later in listeners[listeners.index(self._log_in) + 1 :]:
            if (made := later(dialect, entry, arguments, options)) is not None:
                return made
        if (probe := _probing.get()) is None:
            self.wake()
        elif dialect.is_async:
            raise _PreparedLogin(arguments, options)
        connect = partial(dialect.connect, *arguments, **options)
        pending = (probe or self.inspector).logins
        if dialect.is_async:
            made = await_only(log_in_on_loop(connect, pending, self.inspector.now))
        else:
            made = log_in_from_thread(connect, pending, self.inspector.now)
        if probe is None and entry is not None:
            entry.info[_INFO_KEY] = self.add(dialect.get_driver_connection(made))
        return made

    def _on_checkout(self, of_pep_249: Any, entry: object, pooled: PoolProxiedConnection) -> None:
        if _probing.get() is not None:
            return
        connection = self._state_of(pooled)
        connection.used_since = self.inspector.now
        if connection.end_reason is not None:
            raise exc.DisconnectionError(connection.end_reason)
        if not self.is_worker:
            return
        self.wake()
        if not connection.is_introduced:
            try:
                try:
                    self.introduce(connection, of_pep_249)
                finally:
                    # A rollback would undo the settings that the program has made on connecting.
                    connection.call(of_pep_249.commit)
            except Exception as error:  # A cluster may refuse the lock, and the connection then works without it.
                if not connection.is_open or self._dialect.is_disconnect(error, of_pep_249, None):  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
                    raise exc.DisconnectionError("the server has ended this connection") from error

    def _on_checkin(self, of_pep_249: object, entry: ConnectionPoolEntry) -> None:
        # Without a connection, the entry has lost it, or has given it away for LISTEN.
        if of_pep_249 is not None and (connection := entry.info.get(_INFO_KEY)) is not None:
            connection.used_since = None
            connection.is_doubted = False

    def _connect_probe(self, probe: Probe) -> AbstractContextManager[Any]:
        _probing.set(probe)
        if self._dialect.is_async:
            return self._probing_on(partial(self._open_by_driver, self._prepare_login(), probe))
        return self._probing_on(partial(self._open_by_pool, probe))

    def _prepare_login(self) -> Callable[[], Any]:
        """Return the call of the driver that logs in.

        The program's `do_connect` listeners run here, as they may supply a fresh token. Outside of a greenlet,
        SQLAlchemy refuses to await anything for them or for an `async_creator`.
        """
        if not self._may_use_dialect:
            raise LoginNeedsLoopError
        try:
            self._empty_pool().connect()
        except _PreparedLogin as login:
            arguments, given = login.args
        except exc.MissingGreenlet:
            raise LoginNeedsLoopError from None
        else:
            raise LoginNeedsLoopError
        options = dict(given)
        creator = options.get("async_creator_fn")
        if creator is not None and not isinstance(getattr(creator, "__self__", None), Login):
            raise LoginNeedsLoopError
        if callable(options.get("password")):
            options["password"] = _plain_password(options["password"]())
        if self._dialect.driver == "asyncpg":  # Only a statement without a name passes every pooler.
            options.update(prepared_statement_cache_size=0, prepared_statement_name_func=lambda: "")
        return partial(self._dialect.connect, *arguments, **options)

    @contextmanager
    def _probing_on(self, log_in: Callable[[ExitStack], Any]) -> Generator[Any]:
        with ExitStack() as ending:
            connection = log_in(ending)
            connection.rollback()
            # On MySQL, the statements of a probe begin no transaction.
            with _autocommitting(connection) if self._dialect.name == "postgresql" else nullcontext():
                yield connection

    def _terminate(self, connection: Any) -> None:
        with suppress(Exception):  # Each driver has its own error for a lost connection.
            self._dialect.do_terminate(connection)

    def _empty_pool(self) -> sa.Pool:
        if (engine := next(iter(self.engines), None)) is None:
            raise ConnectionError("the program has dropped its engine")
        return engine.pool.recreate()

    def _note_login(self, probe: Probe, ending: ExitStack, made: Any, *_: object) -> None:
        ending.callback(self._terminate, made)  # SQLAlchemy leaves it open if a later listener fails.
        probe.note_login(self._dialect.get_driver_connection(made))

    def _open_by_driver(self, connect: Callable[[], Any], probe: Probe, ending: ExitStack) -> Any:
        """The listeners of the pool are left out, since they can await code of the program."""
        made = await_only(log_in_on_loop(connect, probe.logins, self.inspector.now))
        self._note_login(probe, ending, made)
        if self._dialect.name != "postgresql":
            driver: Any = self._dialect.get_driver_connection(made)
            driver.show_warnings = _skip_warnings
        return made

    def _open_by_pool(self, probe: Probe, ending: ExitStack) -> Any:
        pool = self._empty_pool()
        event.listen(pool, "connect", partial(self._note_login, probe, ending), insert=True)
        pooled = pool.connect()
        pooled.detach()
        return pooled.dbapi_connection


async def _skip_warnings() -> None:
    """MySQL 8 warns that its list of processes is deprecated, and asyncmy would log that for each survey.

    The successor of that list is empty where the performance schema is off, and `max_error_count` needs a privilege.
    """


def _plain_password(answer: object) -> object:
    """asyncpg takes a function for the password, and would await its result."""
    if inspect.iscoroutine(answer):
        answer.close()
    if inspect.isawaitable(answer):
        raise LoginNeedsLoopError
    return answer


@contextmanager
def _autocommitting(connection: Any) -> Generator[None]:
    """Restore the mode at the end. With `creator=`, a closed connection may return to a pool of the driver."""
    before = connection.autocommit
    connection.autocommit = True
    try:
        yield
    finally:
        with suppress(Exception):  # Each driver has its own error for a lost connection.
            connection.autocommit = before


# Logins that a watch can give up. A frozen server accepts connections, and some drivers then wait without end.


async def log_in_on_loop(connect: Callable[[], Any], pending: set[PendingLogin], now: int) -> Any:
    loop = asyncio.get_running_loop()
    limit = asyncio.timeout(None)

    def expire_after(turns: int) -> None:
        if login not in pending or limit.expired():
            return
        if turns:
            loop.call_later(_TURN_SECONDS, expire_after, turns - 1)
        else:
            limit.reschedule(loop.time())

    def give_up() -> None:
        try:
            loop.call_soon_threadsafe(expire_after, _GRACE_TURNS)
        except RuntimeError:  # The loop is closed.
            pending.discard(login)

    pending.add(login := PendingLogin(give_up, now))
    try:
        async with limit:
            return await greenlet_spawn(connect)
    except TimeoutError:
        if limit.expired():
            raise TimeoutError(_NO_ANSWER) from None
        raise
    finally:
        pending.discard(login)


def log_in_from_thread(connect: Callable[[], Any], pending: set[PendingLogin], now: int) -> Any:
    """The driver runs in another thread, which is left behind if the watch gives up."""
    is_over = threading.Event()
    try:
        opening = run_in_own_thread(connect, "acemq logs in")
    except RuntimeError:  # The program ends, and starts no more threads.
        return connect()
    opening.add_done_callback(lambda _: is_over.set())
    pending.add(login := PendingLogin(is_over.set, now))
    try:
        is_over.wait()
    finally:
        pending.discard(login)
    if opening.done():
        return opening.result()
    opening.add_done_callback(_close_late)
    raise TimeoutError(_NO_ANSWER)


def _close_late(opening: Future[Any]) -> None:
    with suppress(Exception):  # Its caller has had an error already.
        opening.result().close()
