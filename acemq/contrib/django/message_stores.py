"""The outbox, the inbox and the held keys in a database of Django.

An `App` is made on import, and a test runner replaces the databases later. So each call chooses its store anew. Writes
use Django's connection. A relay or an operator has connections of its own, which no test can use.
"""

import asyncio
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager
from datetime import timedelta
from functools import partial
from inspect import iscoroutinefunction
from typing import Any

import sqlalchemy as sa
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, DatabaseError, connections

from acemq._drivers.django import database_of, installed_app
from acemq._drivers.sql.borrowed_connection import borrow, engine_on
from acemq._drivers.sql.ddl import TableLocation
from acemq._drivers.sql.dialects import ErrorKind, find_dialect
from acemq._util.aio.no_loop import run_at_once
from acemq.contrib.django.address import driver_connection, url_of
from acemq.contrib.django.entries import aliases, options_of
from acemq.contrib.django.environment import is_testing
from acemq.core.claims.arrivals import MAX_WAIT, MessageArrival, check_max_wait
from acemq.core.claims.idempotency import ClaimRequest, Lookup, OnceClaim, RefusalAnswer
from acemq.core.claims.identity import OnceRefusal
from acemq.core.clock import Clock
from acemq.errors import ConfigurationError, TopologyError
from acemq.stores import MAX_ATTEMPTS, IdempotencyClaim, OutboxRecord
from acemq.stores.held import HELD_TABLE
from acemq.stores.memory import MemoryIdempotencyStore
from acemq.stores.sql import DbIdempotencyStore, DbOutboxStore
from acemq.stores.sql.held import DbHeldStore
from acemq.stores.sql.outbox.own_relays import OwnRelays


def migrate_advice(alias: str) -> str:
    option = "" if alias == DEFAULT_DB_ALIAS else f" --database {alias}"
    return (
        f"Add 'acemq.contrib.django' to INSTALLED_APPS, name the App in ACEMQ_APP, and run `manage.py migrate{option}`"
    )


class DjangoStore[S: (DbOutboxStore, DbIdempotencyStore, DbHeldStore)]:
    """Has the methods of a store of class `S`, and connects nowhere until one is called."""

    name: str

    def __init__(self, alias: str, kind: type[S]) -> None:
        self.alias = alias
        self._kind: type[S] = kind
        self._own: S | None = None
        self._of_test: object = None
        self._writers: dict[str, S] = {}

    def __getattr__(self, name: str) -> Callable[..., Any]:
        if name.startswith("_") or not iscoroutinefunction(getattr(self._kind, name, None)):
            raise AttributeError(name)
        return partial(self._call, name)

    async def _call(self, name: str, /, *args: object, **options: object) -> Any:
        if self._of_test is None:
            return await getattr(self.table_owner, name)(*args, **options)
        # In the thread of the handlers, the call cannot see the open transaction of one.
        method = getattr(self._of_test, name)
        return await sync_to_async(lambda: run_at_once(method(*args, **options)))()

    @property
    def table_owner(self) -> S:
        """The store with connections of its own."""
        self.check_reachable()
        if self._own is None:
            self._own = self._new_store(self._url())
        return self._own

    @property
    def location(self) -> TableLocation:
        if is_testing():
            return TableLocation(sa.make_url(self._url()), None, self.name, None)
        return self.table_owner.location

    def check_reachable(self) -> None:
        if is_testing() and self._of_test is None:
            raise ConfigurationError(
                f"this call would reach the table {self.name!r} past the transaction of the test; name the App in the "
                "setting ACEMQ_APP, and run it with TaskHarness()"
            )

    async def check(self) -> None:
        """Raise `TopologyError` if the table is missing. A test leaves this out, as it does the housekeeping."""
        if self._of_test is None:
            try:
                await self.table_owner.check()
            except TopologyError as error:
                raise TopologyError(*error.problems, advice=migrate_advice(self.alias)) from None

    def create_table_sql(self, dialect: str | None = None) -> str:
        return self._writer.create_table_sql(dialect)

    def upgrade(self) -> bool:
        """Add what the table and the tenants' copies of it lack, on Django's connection."""
        return self._writer.upgrade_on(borrow(driver_connection(self.alias)))

    async def close(self) -> None:
        if self._own is not None:
            await self._own.close()

    @contextmanager
    def on_connection_of_test(self, clock: Clock) -> Generator[None]:
        """Within the block, make all calls on this thread's connection."""
        connection = driver_connection(self.alias)
        if (project := installed_app()) and project.is_closed_to_test(self._database_name):
            raise ConfigurationError(
                f"database {self.alias!r} is the real one, whose messages this test would lose. Derive the test from "
                "django.test.TestCase. If that database is meant for tests, repeat its NAME under TEST"
            )
        self._of_test = self._store_of_test(connection, clock)
        try:
            yield
        finally:
            self._of_test = None

    def _new_store(self, url: str) -> S:
        return self._kind(url)

    def _new_writer(self, engine: sa.Engine) -> S:
        return self._kind(engine)

    def _store_of_test(self, connection: object, clock: Clock) -> object:
        return self._kind(engine_on(connection))

    @property
    def _writer(self) -> S:
        """The store for the transactions of Django. It cannot connect."""
        database = self._database_name
        if database not in self._writers:
            self._writers[database] = self._new_writer(borrow(driver_connection(self.alias)).engine)
        return self._writers[database]

    @property
    def _database_name(self) -> str:
        return str(connections[self.alias].settings_dict["NAME"])

    def _url(self) -> str:
        """The options `url` and `listen` of the tasks say how to reach their database, so they hold here, too."""
        database = connections[self.alias]
        options = _options_of_tasks_in(self.alias)
        url = sa.make_url(options.get("url") or url_of(database.vendor, self.alias, database.settings_dict))
        url = url.difference_update_query(("prefix", "schema"))
        if not options.get("listen", True):
            url = url.update_query_dict({"listen": "false"})
        return url.render_as_string(hide_password=False)


def _options_of_tasks_in(database: str) -> Mapping[str, Any]:
    """Return the options of the first entry in `TASKS` that keeps its jobs in this database."""
    for alias in aliases():
        options = options_of(alias)
        if options.get("database", DEFAULT_DB_ALIAS) == database and "store" not in options:
            return options
    return {}


class DjangoInbox(DjangoStore[DbIdempotencyStore]):
    name = "acemq_idempotency"

    def __init__(self, alias: str) -> None:
        super().__init__(alias, DbIdempotencyStore)
        self.max_wait = check_max_wait(getattr(settings, "ACEMQ_MAX_WAIT", MAX_WAIT), "ACEMQ_MAX_WAIT")

    def _new_store(self, url: str) -> DbIdempotencyStore:
        return DbIdempotencyStore(url, max_wait=self.max_wait)

    async def claim(self, key: str, /, *, lease: timedelta, fingerprint: bytes | None = None) -> Any:
        return await self._call("claim", key, lease=lease, fingerprint=fingerprint)

    @property
    def original_methods(self) -> tuple[object, ...]:
        """The store of a test is in memory, and has only `claim`."""
        return (DjangoInbox.claim,) if self._of_test is None else ()

    def claim_within_sync(self, key: str, within: Any, /, **options: Any) -> IdempotencyClaim:
        return self._writer.claim_within_sync(key, within, **options)

    def claim_request_sync(self, *args: Any) -> OnceClaim:
        return self._writer.claim_request_sync(*args)

    def claim_new_on(self, *args: Any) -> dict[str, OnceClaim]:
        return self._writer.claim_new_on(*args)

    def purges_due_after(self, claims: int, /) -> int:
        """A test makes no purge, which would use its connection at any time, also while a handler waits for it."""
        return 0 if is_testing() else self.table_owner.purges_due_after(claims)

    @property
    def sees_purges_in_transaction(self) -> bool:
        return is_testing() or self._writer.sees_purges_in_transaction

    def is_too_old_on(
        self, arrival: MessageArrival, keys: Sequence[str], schema: str | None, connection: sa.Connection, /
    ) -> bool:
        return self._writer.is_too_old_on(arrival, keys, schema, connection)

    def refuse_on(self, *args: Any) -> RefusalAnswer:
        return self._writer.refuse_on(*args)

    async def refuse(
        self,
        request: ClaimRequest,
        refusal: OnceRefusal,
        retention: timedelta,
        undone: OnceClaim | None = None,
        also: Callable[[sa.Connection], None] | None = None,
        /,
    ) -> RefusalAnswer:
        if self._of_test is None:
            return await self.table_owner.refuse(request, refusal, retention, undone, also)
        if refusal.how == "undecodable":
            return "remembered"  # Such a message is parked on its arrival, when the test may be using the connection.

        def refuse_in_test() -> RefusalAnswer:
            return self.refuse_on(borrow(driver_connection(self.alias)), request, refusal, retention, undone, also)

        return await sync_to_async(refuse_in_test)()

    def _store_of_test(self, connection: object, clock: Clock) -> object:
        """`idempotency=` claims a message on its arrival, when the test may be using the connection."""
        return MemoryIdempotencyStore(clock=clock)


class DjangoHeld(DjangoStore[DbHeldStore]):
    name = HELD_TABLE

    def __init__(self, alias: str) -> None:
        super().__init__(alias, DbHeldStore)

    async def exists(self) -> bool:
        """A test has no other build whose keys it would have to look for."""
        return not is_testing() and await self.table_owner.exists()

    async def keys_if_readable(self, *args: Any) -> Any:
        """Each ordered queue asks this. A test has given its connection to the store only if one has `hold_keys`."""
        return None if is_testing() and self._of_test is None else await self._call("keys_if_readable", *args)

    def lookup_on(self, *args: Any) -> Lookup:
        return self._writer.lookup_on(*args)

    def has_key_on(self, *args: Any) -> bool:
        return self._writer.has_key_on(*args)

    def has_partition_on(self, *args: Any) -> bool:
        return self._writer.has_partition_on(*args)

    def remove_on(self, *args: Any) -> bool:
        return self._writer.remove_on(*args)


class DjangoOutbox(DjangoStore[DbOutboxStore]):
    name = "acemq_outbox"
    max_attempts = MAX_ATTEMPTS

    def __init__(self, alias: str) -> None:
        super().__init__(alias, DbOutboxStore)
        self._own_relays = OwnRelays()

    def _new_writer(self, engine: sa.Engine) -> DbOutboxStore:
        writer = DbOutboxStore(engine)
        writer.own_relays = self._own_relays
        return writer

    async def claim(self, most: int, /) -> Any:
        return await self._call("claim", most)

    async def published(self, ids: Sequence[str], token: int, /) -> Any:
        return await self._call("published", ids, token)

    async def advance(self, most: int, published: Sequence[str], token: int, /) -> Any:
        return await self._call("advance", most, published, token)

    original_methods: tuple[object, ...] = (claim, published, advance)
    """If a subclass or a wrapper replaces one of these, a relay fetches one record of each key at a time."""

    def add_sync(self, record: OutboxRecord, within: Any, /) -> bool:
        return self.add_many_sync([record], within) == 1

    def add_many_sync(self, records: Sequence[OutboxRecord], within: Any, /) -> int:
        with self._joining(within) as database:
            return self._writer.add_many_sync(records, database)

    def add_on(self, connection: sa.Connection, record: OutboxRecord, /) -> None:
        """The inbox stores a refusal on a connection of its own, and in a test on that of Django."""
        store = self.table_owner if self._of_test is None else self._writer
        store.add_on(connection, record)

    def add_retired_sync(self, record: OutboxRecord, within: Any, /) -> bool:
        with self._joining(within) as database:
            return self._writer.add_retired_sync(record, database)

    def body_of_sync(self, id: str, within: Any, /) -> bytes | None:
        with self._joining(within) as database:
            return self._writer.body_of_sync(id, database)

    def cancel_sync(self, id: str, within: Any, /) -> bool:
        with self._joining(within) as database:
            return self._writer.cancel_sync(id, database)

    @contextmanager
    def _joining(self, within: Any) -> Generator[Any]:
        database = database_of(within)
        if database is None or database.alias != self.alias:
            raise self._other_transaction_error()
        try:
            yield database
        except TopologyError as error:
            raise TopologyError(*error.problems, advice=migrate_advice(self.alias)) from None
        except DatabaseError as error:
            if find_dialect(database.vendor).error_kind(error.__cause__ or error) is ErrorKind.SCHEMA:
                text = f"database {self.alias!r} lacks the table of the outbox"
                raise TopologyError(text, advice=migrate_advice(self.alias)) from error
            raise

    async def add(self, records: object, within: object, /) -> bool:
        raise self._other_transaction_error()

    add_many = cancel = add

    async def listen(self, wake: Callable[[], None], /) -> None:
        if self._of_test is None:
            await self.table_owner.listen(wake)
        else:
            await asyncio.Event().wait()  # the harness wakes the relay

    async def listen_here(self, wake: Callable[[], None], is_running: Callable[[], bool], /) -> None:
        await self._own_relays.listen(wake, lambda: self._of_test is None and is_running())

    def _other_transaction_error(self) -> ConfigurationError:
        connection = "connection" if self.alias == DEFAULT_DB_ALIAS else f"connections[{self.alias!r}]"
        return ConfigurationError(
            f"this outbox is in Django's database {self.alias!r}, and the transaction given is not; "
            f"write outbox.bind_sync({connection}) in a plain function"
        )
