"""The job store of a Django project."""

import threading
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, cast

from django.db import connections, transaction

from acemq._util.aio.no_loop import run_at_once
from acemq._util.inspection import implements
from acemq.contrib.django.environment import is_testing
from acemq.core.clock import Clock
from acemq.errors import ConfigurationError, SchemaMissingError
from acemq.jobs.stores import (
    AddressedJobStore,
    JobStore,
    RenewableJobStore,
    TransactionalJobWriter,
    TransactionalSignals,
)
from acemq.jobs.stores.deaths import deaths_of
from acemq.jobs.stores.port import JoiningJobStore, OpenBlock, StoreCall
from acemq.jobs.stores.registry import check_job_store, job_store_at, needing_sql
from acemq.jobs.values import (
    MAX_RESULT_BYTES,
    Actor,
    CancelResult,
    EncodedResult,
    FencedId,
    Heartbeat,
    HeartbeatResult,
    Inserted,
    JobStoreCapabilities,
    NewJob,
    Signal,
    Succeed,
)
lazy from acemq._drivers.sql.borrowed_connection import engine_on
lazy from acemq.contrib.django.address import driver_connection, url_of
lazy from acemq.contrib.django.job_database import DjangoJobDatabase
lazy from acemq.contrib.django.message_stores import DjangoInbox
lazy from acemq.contrib.django.open_block import AtomicBlock
lazy from acemq.contrib.django.request_store import RequestStore
lazy from acemq.contrib.django.store_of_test import StoreOfTest
lazy from acemq.contrib.django.watch import watch_alias
lazy from acemq.patterns.once.django_work import DjangoWorkSource

_OF_DATABASES = JobStoreCapabilities(
    durable=True,
    shared=True,
    transactional=True,
    push=False,
    max_result=MAX_RESULT_BYTES,
)


class JobAtomic:
    """The `atomic()` block of a task with `atomic=True`, as `finish_in_sync` takes it."""

    is_active = True

    def get_transaction(self) -> JobAtomic:
        return self


class DjangoJobStore:
    """Writes jobs on Django's connection, and leaves all other calls to a store that it makes at their first use.

    Tasks are declared on import. A test runner replaces the databases later, and its tests must not reach the real one.
    """

    def __init__(self, alias: str, url: str | None, other: JobStore | str | None, tables: Mapping[str, Any]) -> None:
        """`url` replaces the address in the settings of `alias`. `other` is a store outside of Django's databases."""
        if not (other is None or isinstance(other, str)):
            check_job_store(other)
        self.alias = alias
        self.other = other
        self._url = url
        self._table_options = tables
        self._real: JobStore | None = None
        self._of_test: JobStore | None = None
        self._database: DjangoJobDatabase | None = None
        self._making = threading.RLock()
        """The first requests of a process may come together, and must all get the same database and store."""

    @property
    def is_in_database(self) -> bool:
        return self.other is None or self._of_test is not None or is_testing()

    @property
    def is_on_connection_of_test(self) -> bool:
        return self._of_test is not None

    @property
    def database(self) -> DjangoJobDatabase:
        if self._database is None:
            with self._making, needing_sql():
                if self._database is None:
                    self._database = DjangoJobDatabase(self.alias, **self._table_options)
        return self._database

    @property
    def name(self) -> str:
        return self.database.vendor if self.is_in_database else self._store.name

    @property
    def capabilities(self) -> JobStoreCapabilities:
        if not self.is_in_database:
            return self._store.capabilities
        return _OF_DATABASES if self._real is None or is_testing() else self._real.capabilities

    @property
    def display_address(self) -> str:
        """Needs no store of the database, which a test must not make."""
        if not self.is_in_database:
            return cast("AddressedJobStore", self._store).display_address
        tables = ", ".join(f"{option}={value}" for option, value in self._table_options.items())
        return f"DATABASES[{self.alias!r}]{f' ({tables})' if tables else ''}"

    @property
    def table_owner(self) -> JobStore:
        """The store with connections of its own."""
        return self._store

    async def open(self) -> None:
        try:
            await self._store.open()
        except SchemaMissingError as error:
            if not self.is_in_database or "there is no table" not in str(error):
                raise
            raise self.database.not_migrated() from None

    async def close(self) -> None:
        if (store := self._of_test or self._real) is not None:
            await store.close()

    def forget_connections(self) -> None:
        if implements(self._real, RenewableJobStore):
            self._real.forget_connections()

    async def heartbeat(self, heartbeat: Heartbeat) -> HeartbeatResult:
        """Only a worker calls this."""
        store = self._store
        self.watch_connections()
        return await store.heartbeat(heartbeat)

    def watch_connections(self) -> None:
        """Give Django's connections a watch, in a process that runs tasks."""
        if self.is_in_database and not self.is_on_connection_of_test:
            watch_alias(self.alias)

    def insert_in_sync(self, within: object, jobs: Sequence[NewJob]) -> list[Inserted]:
        if self._is_own(within):
            return self.database.insert(jobs, _OF_DATABASES.max_payload)
        return self._writer.insert_in_sync(cast("Any", within), jobs)

    async def insert_in(self, within: Any, jobs: Sequence[NewJob]) -> list[Inserted]:
        return await self._writer.insert_in(within, jobs)

    def signal_in_sync(self, within: object, signal: Signal) -> bool:
        if self._is_own(within):
            return self.database.signal(signal)
        return cast("TransactionalSignals", self._store).signal_in_sync(cast("Any", within), signal)

    async def finish_in(self, within: Any, done: Succeed) -> bool:
        return await self._writer.finish_in(within, done)

    def finish_in_sync(self, within: Any, done: Succeed) -> bool:
        if isinstance(within, JobAtomic) or self._is_own(within):
            return self.database.finish(done)
        return self._writer.finish_in_sync(within, done)

    def _is_own(self, within: object) -> bool:
        return self.is_in_database and (within is self.database or within is connections[self.alias])

    def is_in_database_of(self, within: object) -> bool:
        """A session of SQLAlchemy is left to `enqueue_in`, because this store follows the databases of Django."""
        return self.is_in_database and getattr(within, "alias", None) == self.alias

    def call_in_sync[R](self, within: object, call: StoreCall[R]) -> R:
        if not self._is_own(within):
            return cast("JoiningJobStore", self._store).call_in_sync(cast("Any", within), call)
        store = RequestStore(self.database, self.capabilities, lambda death: deaths_of(self._store).announce([death]))
        return run_at_once(call(cast("JobStore", store)))

    async def call_in[R](self, within: Any, call: StoreCall[R]) -> R:
        return await cast("JoiningJobStore", self._store).call_in(within, call)

    def after_commit_of(self, within: object, call: Callable[[], None]) -> None:
        transaction.on_commit(call, self.alias)

    def cancel_in_sync(self, within: object, job_id: str, actor: Actor, note: str) -> CancelResult:
        return self.call_in_sync(within, lambda store: store.cancel(job_id, actor, note))

    async def follow_up_cancel(self, job_id: str) -> None:
        """`cancel_in_sync` has left that to Django's `on_commit`."""

    # Steps and tasks under `once`, and steps within `atomic()`

    @property
    def django_alias(self) -> str | None:
        return self.alias if self.other is None else None

    def work_source(self) -> object:
        return DjangoWorkSource(self.alias, cast("Any", DjangoInbox(self.alias)), lambda: None)

    def prepare_in_sync(self, within: object) -> None:
        self.database.join(lambda _: None)

    def record_step_in_sync(self, within: object, job: FencedId, name: str, result: EncodedResult) -> bool:
        return self.database.record_step(job, name, result)

    def open_block(self) -> OpenBlock | None:
        if not (self.is_in_database and connections[self.alias].in_atomic_block):
            return None
        return AtomicBlock(self.database, is_in_test=self.is_on_connection_of_test)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(self._store, name)

    @contextmanager
    def on_connection_of_test(self, clock: Clock) -> Generator[None]:
        """Within the block, make all calls on this thread's connection, and by this clock."""
        if self._of_test is not None:
            raise ConfigurationError("a TaskHarness is open already; use one at a time")
        engine = engine_on(driver_connection(self.database.alias))
        self._of_test = StoreOfTest(engine, clock=clock, create_schema=False, **self._table_options)
        self.database.clock = clock
        try:
            yield
        finally:
            self._of_test = self.database.clock = None

    @property
    def _writer(self) -> TransactionalJobWriter:
        return cast("TransactionalJobWriter", self._store)

    @property
    def _store(self) -> JobStore:
        if self._of_test is not None:
            return self._of_test
        if is_testing():
            raise ConfigurationError(
                "this call would reach the job store past the transaction of the test; "
                "make it within `with TaskHarness():`"
            )
        if self._real is None:
            with self._making:
                if self._real is None:
                    self._real = self._make_store()
        return self._real

    def _make_store(self) -> JobStore:
        if self.other is not None:
            return job_store_at(self.other, **self._table_options) if isinstance(self.other, str) else self.other
        vendor = self.database.vendor  # `database` reports a missing SQLAlchemy, which `url_of` needs.
        url = self._url or url_of(vendor, self.alias, connections[self.alias].settings_dict)
        return job_store_at(url, create_schema=False, **self._table_options)
