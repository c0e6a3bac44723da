"""The watch of Django's own connections to one database, in a process that runs its handlers or tasks."""

from collections.abc import Callable, Generator, Sized
from contextlib import closing, contextmanager, suppress
from typing import Any
from weakref import WeakKeyDictionary

from django.db import connections
from django.db.backends.signals import connection_created

from acemq._drivers.django import watches
from acemq._drivers.sql.driver_connection import LOGIN_READ_TIMEOUT, lift_read_timeout
from acemq._drivers.sql.watch.connections import WatchedConnection
from acemq._drivers.sql.watch.probe import Probe
from acemq._drivers.sql.watch.switch import is_switched_on
from acemq._drivers.sql.watch.thread import Watch

CONNECT_TIMEOUT_SECONDS = 10
"""Django has no hook before a login, so the driver must give up by itself."""


def watch_alias(alias: str) -> None:
    """Watch the connections that Django opens from now on. It is safe to repeat this."""
    if connections[alias].vendor in ("postgresql", "mysql") and is_switched_on():
        if alias not in watches:
            watches[alias] = DjangoWatch(alias)
        watches[alias].is_worker = True


def _run_query(execute: Callable[..., object], sql: object, values: object, is_many: bool, context: Any) -> object:
    database = context["connection"]
    watch = watches.get(database.alias)
    # A generator of values may pause, and so may a wrapper of the program.
    may_pause = (is_many and not isinstance(values, Sized)) or not all(map(_is_ours, database.execute_wrappers))
    if watch is None or may_pause:
        return execute(sql, values, is_many, context)
    return watch.call(database, execute, sql, values, is_many, context)


def _is_ours(wrapper: object) -> bool:
    return str(getattr(wrapper, "__module__", "")).startswith("acemq.")


def _lift_read_timeout(connection: Any, **_: object) -> None:
    lift_read_timeout(connection.connection)


class DjangoWatch(Watch):
    def __init__(self, alias: str) -> None:
        database: Any = connections[alias]
        super().__init__(repr(alias), database.vendor, self._connect_probe, is_async=False)
        self._alias = alias
        self._states: WeakKeyDictionary[object, WatchedConnection] = WeakKeyDictionary()
        database.settings_dict["OPTIONS"].setdefault("connect_timeout", CONNECT_TIMEOUT_SECONDS)
        connection_created.connect(self._on_connect)
        if database.Database.__name__ == "pymysql":
            connection_created.connect(_lift_read_timeout)
            database.settings_dict["OPTIONS"].setdefault("read_timeout", LOGIN_READ_TIMEOUT)

    def state_of(self, raw: object) -> WatchedConnection:
        if (connection := self._states.get(raw)) is None:
            connection = self._states[raw] = self.add(raw)
        if self.is_worker and not connection.is_introduced:
            with suppress(Exception):  # A cluster may refuse the lock. The next query reports a lost connection.
                self.introduce(connection, raw)
        return connection

    def call(self, database: Any, of_driver: Callable[..., object], *arguments: object) -> object:
        """Make a call that only waits for the database, at least until `end_call`."""
        if database.connection is None or (connection := self._states.get(database.connection)) is None:
            return of_driver(*arguments)
        return connection.call(of_driver, *arguments)

    def end_call(self, database: Any) -> None:
        self.state_of(database.connection).is_in_driver = False

    def _on_connect(self, connection: Any, **_: object) -> None:
        if self.is_worker and connection.alias == self._alias and connection.autocommit:
            self.state_of(connection.connection)
            if _run_query not in connection.execute_wrappers:
                connection.execute_wrappers.insert(0, _run_query)  # An open `execute_wrapper()` removes the last.

    def between_runs(self, database: Any) -> None:
        """Let Django replace a connection that the watch has ended, so that it costs the next run no attempt."""
        if not (self.is_worker and database.autocommit):
            return
        connection = self.state_of(database.connection)
        if connection.end_reason is not None:
            database.errors_occurred = True
        elif connection.is_doubted:
            database.errors_occurred = not database.is_usable()
            connection.is_doubted = False

    @contextmanager
    def _connect_probe(self, probe: Probe) -> Generator[Any]:
        database: Any = connections[self._alias]
        with closing(database.Database.connect(**database.get_connection_params())) as connection:
            probe.note_login(connection)
            lift_read_timeout(connection)
            if database.vendor == "postgresql":
                connection.autocommit = True
            else:
                connection.autocommit(True)
            yield connection
