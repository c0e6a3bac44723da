"""Django's database connections: each run gets those of a request, and an outbox writes through them.

Before and after a request, Django closes connections that are broken or too old; so does each run of a handler, task
or step. This module imports nothing of Django, and does nothing until the program has set Django up.
"""

import logging
import os
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from importlib import import_module
from typing import Any, Protocol
from weakref import WeakSet

from acemq._util.aio.threads import run_scope
from acemq.errors import ConfigurationError

log = logging.getLogger("acemq")

_MYSQL_DUPLICATE = 1062
"""Error number for a key that exists."""

watches: dict[str, Any] = {}
"""In a worker, this has the `DjangoWatch` of each alias that acemq uses."""

_renewed: dict[str, WeakSet[Any]] = {}
"""For each alias, the connections that were closed since its last `renew_connections`."""


class DjangoConnection(Protocol):
    """`django.db.connection`, or an item of `django.db.connections`."""

    @property
    def alias(self) -> str: ...


def _call_as_request[R](call: Callable[[], R]) -> R:
    """Make a call in a thread that acemq owns. The connections of that thread are closed when it ends."""
    if not is_set_up():
        return call()
    close_old_connections()
    try:
        return call()
    finally:
        if not hasattr(_thread, "connections"):
            _thread.connections = _ThreadConnections()
        _thread.connections.databases = close_old_connections()


def database_of(given: object) -> Any:
    """Return Django's connection of this thread if `given` is one, or `django.db.connection`. Otherwise `None`."""
    db = sys.modules.get("django.db")
    if db is not None and given is db.connection:
        return db.connections[db.DEFAULT_DB_ALIAS]
    base = sys.modules.get("django.db.backends.base.base")
    if base is not None and isinstance(given, base.BaseDatabaseWrapper):
        return given
    return None


def is_block_of_test(block: object) -> bool:
    """Whether an `atomic()` block has Django's own mark, by which it allows a durable block within a `TestCase`."""
    return getattr(block, "_from_testcase", False)


def driver_errors(error: BaseException | None) -> Iterator[BaseException]:
    """Yield the driver's error behind one of Django, and the earlier ones that a failed rollback has replaced."""
    wrapped = getattr(sys.modules.get("django.db"), "Error", ())
    while isinstance(error, wrapped) and error is not None and (cause := error.__cause__) is not None:
        yield cause
        error = cause.__context__


def installed_app() -> Any:
    """Return the `AppConfig` of `acemq.contrib.django`. `None`: this process has set up no project with that app."""
    if is_set_up() and (registry := sys.modules["django.apps"].apps).is_installed("acemq.contrib.django"):
        return registry.get_app_config("acemq")
    return None


class QueryWrapper:
    """A function for Django's `execute_wrapper`, on the connections of all threads."""

    def __init__(self, wrapper: Callable[..., object]) -> None:
        self._wrapper = wrapper
        self._is_connected = False

    def install(self) -> None:
        """Wrap the connections of this thread, that of `async` functions, and all later ones. Safe to repeat."""
        if not is_set_up():
            return
        self._wrap_own_thread()
        if not self._is_connected:
            self._is_connected = True
            import_module("django.db.backends.signals").connection_created.connect(self._wrap)
            if _has_async_thread():
                _call_in_async_thread(self._wrap_own_thread)

    def _wrap_own_thread(self) -> None:
        for connection in sys.modules["django.db"].connections.all(initialized_only=True):
            self._wrap(connection)

    def _wrap(self, connection: Any, **_: object) -> None:
        if self._wrapper not in connection.execute_wrappers:
            connection.execute_wrappers.insert(0, self._wrapper)  # an open `execute_wrapper()` removes the last


class DjangoTransaction:
    """Runs the statements of an outbox in the open transaction of Django."""

    def __init__(self, database: Any) -> None:
        if not database.in_atomic_block:
            raise ConfigurationError(
                f"database {database.alias!r} has no transaction that a message could join; "
                "call this within transaction.atomic()"
            )
        self._database = database

    def execute(self, statement: str, values: dict[str, Any]) -> int | None:
        """Return the number of rows that the statement has added or found, or `None` if MySQL has refused an id."""
        with self._database.cursor() as cursor:
            try:
                cursor.execute(statement, values)
            except sys.modules["django.db"].IntegrityError as error:
                if self._database.vendor == "mysql" and error.args[0] == _MYSQL_DUPLICATE:
                    return None
                raise
            return int(cursor.rowcount) if cursor.description is None else len(cursor.fetchall())

    def query(self, statement: str, values: dict[str, Any]) -> list[Any]:
        with self._database.cursor() as cursor:
            cursor.execute(statement, values)
            return list(cursor.fetchall())


def renew_connections(alias: str) -> None:
    """Have each thread close its connection before its next run. Django lets no other thread do that."""
    _renewed[alias] = WeakSet()


def close_old_connections(*, only_broken: bool = False) -> list[Any]:
    """Close this thread's connections that are broken or too old. Returns Django's objects for all of them."""
    databases: list[Any] = sys.modules["django.db"].connections.all(initialized_only=True)
    for database in databases:
        # Within a `TestCase`, Django would close the connection, and so undo the transaction of the test.
        if database.in_atomic_block:
            continue
        database.health_check_done = False  # with CONN_HEALTH_CHECKS, the next query finds out if it is broken
        try:
            if database.alias in _renewed and database not in _renewed[database.alias]:
                _renewed[database.alias].add(database)
                database.close()
            if database.alias in watches and database.connection is not None:
                watches[database.alias].between_runs(database)
            if only_broken and database.errors_occurred and database.connection is not None:
                database.errors_occurred = not database.is_usable()  # Django would also close it for its age
            if database.errors_occurred or not only_broken:
                database.queries_log.clear()
                database.close_if_unusable_or_obsolete()
        except Exception as error:
            # A connection that cannot be closed is not a failure of the run.
            log.warning("Django could not close its connection to database %r: %s", database.alias, error)
    return databases


def widen_pools() -> None:
    """Let each of Django's pools that has no `max_size` grow with the threads of a worker. It would stay at 4."""
    for alias, options in _pool_options().items():
        if options.get("max_size") is None:
            # The first query reports a pool that cannot be made.
            with suppress(sys.modules["django.core.exceptions"].ImproperlyConfigured):
                if (pool := getattr(sys.modules["django.db"].connections[alias], "pool", None)) is not None:
                    pool.resize(pool.min_size, sys.maxsize)


def check_pools(concurrency: int, *, has_async_tasks: bool) -> None:
    """Refuse a pool that is too small for a worker: each run keeps its connection until it ends."""
    needed = concurrency + has_async_tasks
    for alias, options in _pool_options().items():
        if isinstance(size := options.get("max_size"), int) and size < needed:
            more = ", and one more for the async tasks" if has_async_tasks else ""
            lower = f", or give --concurrency {size - has_async_tasks}" if size > has_async_tasks else ""
            raise ConfigurationError(
                f"the pool of database {alias!r} has max_size={size}, but a concurrency of {concurrency} needs as many "
                f"connections{more}. Jobs would fail while they wait for one. Set max_size to {needed} in "
                f"DATABASES[{alias!r}]['OPTIONS']['pool']{lower}"
            )


def _pool_options() -> dict[str, Mapping[str, object]]:
    """Return the options of the pools of PostgreSQL, by the alias of their database."""
    if not is_set_up():
        return {}
    connections = sys.modules["django.db"].connections
    return {
        alias: {} if pool is True else pool
        for alias, settings in connections.settings.items()
        if (pool := settings["OPTIONS"].get("pool")) and connections[alias].vendor == "postgresql"
    }


def is_set_up() -> bool:
    # Another thread may be importing these modules.
    registry = getattr(sys.modules.get("django.apps"), "apps", None)
    return registry is not None and registry.ready and hasattr(sys.modules.get("django.db"), "connections")


class _ThreadConnections:
    """Closes the connections of a thread at its end, when Python drops the thread's local values."""

    def __init__(self) -> None:
        self.databases: list[Any] = []
        self._owner = os.getpid(), threading.get_ident()

    def __del__(self) -> None:
        # A forked child drops these values too, and must not end the sessions of its parent.
        if not sys.is_finalizing() and self._owner == (os.getpid(), threading.get_ident()):
            for database in self.databases:
                with suppress(Exception):
                    database.close()


_thread = threading.local()


class _AsyncRuns:
    """The runs of `async` functions. Django makes all their queries in one thread, on one connection.

    That thread takes calls in their order, so a run need not wait for the check that precedes its queries.
    """

    def __init__(self) -> None:
        self._running: list[None] = []
        """One item for each run. Unlike a number, a list is safe in the threads of several event loops."""
        self._is_check_queued = False

    def __enter__(self) -> None:
        self._running.append(None)
        if "django.db" in sys.modules:
            self._queue_check(most_runs=1)

    def __exit__(self, *_: object) -> None:
        self._running.pop()
        if "django.db" in sys.modules:
            self._queue_check(most_runs=0)

    def check_beside_others(self, *, is_async: bool) -> None:
        """Close old connections of this thread for one call, and only broken ones if other runs may be using them."""
        if is_async:  # the call counts as a run
            is_shared = len(self._running) > 1
        else:
            is_shared = bool(self._running) and threading.current_thread() in getattr(_executor(), "_threads", ())
        close_old_connections(only_broken=is_shared)

    def _queue_check(self, most_runs: int) -> None:
        # Closing a connection that works would end the cursors of other runs.
        only_broken = len(self._running) > most_runs
        if (only_broken and self._is_check_queued) or not is_set_up():
            return
        if _has_async_thread():
            self._is_check_queued = True
            _call_in_async_thread(self._check, only_broken)

    def _check(self, only_broken: bool) -> None:
        self._is_check_queued = False
        close_old_connections(only_broken=only_broken)


def _has_async_thread() -> bool:
    """Without it, no `async` function has made a query yet. Once it is started, each run wakes it twice."""
    return bool(getattr(_executor(), "_threads", True))


def _call_in_async_thread[*Ts](call: Callable[[*Ts], None], *arguments: *Ts) -> None:
    with suppress(RuntimeError):  # the executor refuses work when the program ends
        _executor().submit(call, *arguments)


def _executor() -> Any:
    return sys.modules["asgiref.sync"].SyncToAsync.single_thread_executor


async_runs = _AsyncRuns()


def install() -> None:
    """Apply these rules to all runs of this process."""
    run_scope.in_thread = _call_as_request
    run_scope.on_loop = async_runs
