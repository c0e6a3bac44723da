"""The watch of a SQLAlchemy engine. It also covers the copies of that engine which have their own pools."""

from __future__ import annotations

import threading
from collections.abc import Generator
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from contextvars import ContextVar
from functools import partial
from typing import Any
from weakref import WeakSet, WeakValueDictionary

import sqlalchemy as sa
from sqlalchemy import event, exc
from sqlalchemy.pool import ConnectionPoolEntry, PoolProxiedConnection
from sqlalchemy.util import await_only

from acemq._drivers.sql.address import endpoint_of
from acemq._drivers.sql.borrowed_connection import is_borrowed

from .calls import INFO_KEY, listen_to_statements, listen_to_transaction_ends
from .connections import WatchedConnection
from .logins import log_in_from_thread, log_in_on_loop
from .probe import Probe
from .thread import Watch

_watches: WeakValueDictionary[int, EngineWatch] = WeakValueDictionary()
"""The key is the id of the dialect, which an engine shares with its copies."""
_making = threading.Lock()
_probing: ContextVar[Probe | None] = ContextVar("acemq probe", default=None)
"""The probe that is logging in. It uses the dialect of the engine, too."""


def watch_of(engine: sa.Engine) -> EngineWatch | None:
    """Return the watch of an engine, which the first call makes. A file and a borrowed connection have none."""
    if engine.dialect.name == "sqlite" or is_borrowed(engine):
        return None
    key = id(engine.dialect)
    if (watch := _watches.get(key)) is None:
        with _making:
            watch = _watches[key] = _watches.get(key) or EngineWatch(engine)
    watch.engines.add(engine)
    return watch


def note_worker(engine: sa.Engine) -> None:
    """Tell the watch that this process takes work from the database."""
    if (watch := watch_of(engine)) is not None:
        watch.is_worker = True


class EngineWatch(Watch):
    def __init__(self, engine: sa.Engine) -> None:
        dialect = self._dialect = engine.dialect
        super().__init__(endpoint_of(engine.url), dialect.name, self._connect_probe, is_async=dialect.is_async)
        self.engines = WeakSet([engine])
        """A strong reference, also to a pool, would keep the connections of an engine that the program has dropped."""
        event.listen(engine, "do_connect", self._log_in)
        event.listen(engine, "checkout", self._on_checkout, insert=True)
        event.listen(engine, "checkin", self._on_checkin)
        if dialect.name != "postgresql":  # Its drivers send no rollback outside of a transaction.
            event.listen(engine, "reset", self._on_reset)
        listen_to_statements(dialect)

    def introduce(self, connection: WatchedConnection, of_pep_249: object) -> None:
        if self.is_worker:  # These listeners slow the statements of all engines, so other processes do without.
            listen_to_transaction_ends()
        super().introduce(connection, of_pep_249)

    def ensure_marked(self, pooled: PoolProxiedConnection) -> WatchedConnection:
        """Return the state of a connection, which may have left its pool before this process was a worker."""
        connection = self._state_of(pooled)
        if connection.is_of_worker is not self.is_worker:
            with suppress(Exception):  # A cluster may refuse the lock. The next statement reports a lost connection.
                self.introduce(connection, pooled)
        return connection

    def note_held_claim_of(self, engine: sa.Engine) -> None:
        """Any listener slows the statements of an engine, so this one is added only when it is needed."""
        self.note_held_claim()
        if not event.contains(engine, "engine_disposed", self._on_dispose):
            event.listen(engine, "engine_disposed", self._on_dispose)

    def _state_of(self, pooled: PoolProxiedConnection) -> WatchedConnection:
        info = pooled.info
        if INFO_KEY not in info:
            info[INFO_KEY] = self.add(pooled.driver_connection)
        connection: WatchedConnection = info[INFO_KEY]
        return connection

    def _log_in(self, dialect: Any, entry: ConnectionPoolEntry | None, arguments: Any, options: Any) -> Any:
        # SQLAlchemy calls no listener after one that connects, and the program may have added its own later.
        listeners = list(dialect.dispatch.do_connect)
        for later in listeners[listeners.index(self._log_in) + 1 :]:
            if (made := later(dialect, entry, arguments, options)) is not None:
                return made
        if (probe := _probing.get()) is None:
            self.wake()
        connect = partial(dialect.connect, *arguments, **options)
        pending = (probe or self.inspector).logins
        if dialect.is_async:
            made = await_only(log_in_on_loop(connect, pending, self.inspector.now))
        else:
            made = log_in_from_thread(connect, pending, self.inspector.now)
        if probe is None and entry is not None:
            entry.info[INFO_KEY] = self.add(dialect.get_driver_connection(made))
        return made

    def _on_checkout(self, of_pep_249: Any, entry: object, pooled: PoolProxiedConnection) -> None:
        if _probing.get() is not None:
            return
        connection = self._state_of(pooled)
        connection.used_since = self.inspector.now
        if connection.end_reason is not None:
            raise exc.DisconnectionError(connection.end_reason)
        self.wake()
        if connection.is_of_worker is not self.is_worker:
            try:
                try:
                    self.introduce(connection, of_pep_249)
                finally:
                    # A rollback would undo the settings that the program has made on connecting.
                    connection.call(of_pep_249.commit)
            except Exception as error:  # A cluster may refuse the lock, and the connection then works without it.
                if not connection.is_open or self._dialect.is_disconnect(error, of_pep_249, None):  # type: ignore[arg-type]  # pyright: ignore[reportArgumentType]
                    raise exc.DisconnectionError("the server has ended this connection") from error

    def _on_reset(self, of_pep_249: object, entry: ConnectionPoolEntry | None, state: object) -> None:
        if entry is not None and (connection := entry.info.get(INFO_KEY)) is not None:
            connection.is_in_driver = True

    def _on_checkin(self, of_pep_249: object, entry: ConnectionPoolEntry) -> None:
        # Without a connection, the entry has lost it, or has given it away for LISTEN.
        if of_pep_249 is not None and (connection := entry.info.get(INFO_KEY)) is not None:
            connection.used_since = None
            connection.is_doubted = False
            connection.is_in_driver = False

    def _on_dispose(self, engine: sa.Engine) -> None:
        if engine in self.engines:  # Spare copies come and go. A test may drop the database next.
            self.stop_lingering()

    @contextmanager
    def _connect_probe(self, probe: Probe) -> Generator[Any]:
        _probing.set(probe)
        with ExitStack() as ending:
            connection = self._open_without_pool(probe, ending)
            connection.rollback()
            # On MySQL, the statements of a probe begin no transaction.
            with _autocommitting(connection) if self._dialect.name == "postgresql" else nullcontext():
                yield connection

    def _terminate(self, connection: Any) -> None:
        with suppress(Exception):  # Each driver has its own error for a lost connection.
            self._dialect.do_terminate(connection)

    def _open_without_pool(self, probe: Probe, ending: ExitStack) -> Any:
        def note_login(made: Any, entry: object) -> None:
            ending.callback(self._terminate, made)  # SQLAlchemy leaves it open if a later listener fails.
            probe.note_login(self._dialect.get_driver_connection(made))

        if (engine := next(iter(self.engines), None)) is None:
            raise ConnectionError("the program has dropped its engine")
        pool = engine.pool.recreate()
        event.listen(pool, "connect", note_login, insert=True)
        pooled = pool.connect()
        pooled.detach()
        return pooled.dbapi_connection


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
