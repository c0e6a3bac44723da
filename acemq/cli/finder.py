"""Finds the broker, topology, job store and outbox of a command: in an option, in `--app`, or in a setting."""

import asyncio
import getpass
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Literal

from acemq._drivers import django
from acemq._util.inspection import implements
from acemq._util.urls import read_variable, without_secrets
from acemq.cli import settings
from acemq.cli.options import OUTBOX_TABLE, PREFIX
from acemq.cli.programs import load_app_or_jobs
from acemq.core.topology import Topology
from acemq.core.transport_registry import is_database
from acemq.errors import AcemqError, ConfigurationError, SchemaMissingError
from acemq.ops.base.sources import SourceName
lazy from acemq._drivers.sql.database import drop_idle
lazy from acemq.app.no_broker import NO_BROKER_URL
lazy from acemq.app.parts import Part
lazy from acemq.app.program import Program
lazy from acemq.app.tables import message_tables
lazy from acemq.jobs import Jobs
lazy from acemq.jobs.jobs import opened_store
lazy from acemq.jobs.limits import actor_of
lazy from acemq.jobs.stores.registry import backend_of, job_store_at
lazy from acemq.jobs.values import Actor
lazy from acemq.ops.base.audit import RECORD_SECONDS, log
lazy from acemq.ops.setup.databases import check_database_url
lazy from acemq.stores import MAX_ATTEMPTS, OutboxKeeper
lazy from acemq.stores.outbox_names import full_outbox_name, outbox_names
lazy from acemq.stores.sql.outbox import DbOutboxStore
lazy from acemq.stores.sql.store_engine import EngineSource
lazy from acemq.stores.sql.table_store import TableStore

_LOGIN_OPTIONS = ("tls", "credentials", "sentinel_credentials", "engine")
"""The options of an `App` that hold only for its own broker."""


@dataclass
class SourceFinder:
    """The sources of one command. The fields are its options. No method connects, except `audit_store`."""

    app: str | None = None
    url: str | None = None
    topology: str | None = None
    jobs: str | None = None
    database: str | None = None
    prefix: str = PREFIX
    table: str | None = None
    schema: str | None = None
    max_attempts: int | None = None
    expected: Literal["App", "Jobs"] = "App"
    """The kind of object that the error lists if `app` names neither kind."""
    unread: dict[SourceName, str] = field(default_factory=dict[SourceName, str])
    """A sentence for each kind of store of which the `App` has several."""

    @cached_property
    def named(self) -> Program | Jobs | None:
        return None if self.app is None else load_app_or_jobs(self.app, expected=self.expected)

    @property
    def program(self) -> Program | None:
        return None if isinstance(self.named, Jobs) else self.named

    def refuse_ignored(self, *, uses_schema: bool) -> None:
        """Raise `ConfigurationError` for options that describe a store which `--app` brings along."""
        ignored = {
            "--prefix": self.prefix != PREFIX and self.own_jobs,
            "--schema": self.schema is not None and not uses_schema,
            "--max-attempts": self.max_attempts is not None and self.own_outboxes,
        }
        if flags := [flag for flag, is_ignored in ignored.items() if is_ignored]:
            raise ConfigurationError(f"{self.app} has its own store; leave out {' and '.join(flags)}")

    def databases(self) -> list[Any]:
        """Return the engines and URLs of all SQL databases that the options and settings name.

        The broker of an `App` comes as its tables, which have its `tls=` and `credentials=`.
        """
        own_broker = message_tables(self.program, self.default_url) if self.program and not self.url else None
        urls = [None if own_broker else self.url or self.default_url, self.database or settings.named_database_url()]
        if (jobs := self.job_store_url) is not None:
            urls.append(jobs.url)
        stores: list[Any] = self.program.stores if self.program else []
        engines = [each.location.engine for each in stores if hasattr(each, "location")]
        return [*filter(None, (own_broker, *engines)), *(url for url in urls if url and is_database(url))]

    # The broker

    @property
    def default_url(self) -> str | None:
        """The broker of a command without `--url`."""
        url = (self.program and self.program.url) or settings.named_broker_url()
        return None if url == NO_BROKER_URL else url

    def broker_url(self, *, creates_tables: bool = False) -> str:
        """Raises `ConfigurationError` if no broker is named."""
        if not self.url and self.program and self.program.url == NO_BROKER_URL:
            raise ConfigurationError(f"the App {self.app} has no broker; leave out --app, or give --url")
        return settings.broker_url(self.url or self.default_url, creates_tables=creates_tables, flags="--url or --app")

    def connect_options(self, *more: str) -> dict[str, Any]:
        """Return the options with which the `App` logs in and writes messages, and `more` of them."""
        wanted = ("codec", "interop", *more, *(() if self.url else _LOGIN_OPTIONS))
        return {name: value for name, value in self.program.options.items() if name in wanted} if self.program else {}

    def find_topology(self) -> Topology | None:
        url = self.url or self.default_url
        if self.topology or not self.program:
            return settings.find_topology(self.topology, url)
        return self.program.topology_on(url)

    def require_topology(self) -> tuple[Topology, Sequence[Part]]:
        url = self.url or self.default_url
        if self.topology or not self.program:
            return settings.require_topology(self.topology, url)
        return self.program.topology_on(url), self.program.parts

    @property
    def handled_queues(self) -> tuple[str, ...]:
        """The queues of the `App`'s handlers, which its topology need not have."""
        handlers = self.program.handlers if self.program else ()
        return tuple(each.source for each in handlers if not (each.is_private or each.partitions))

    # The job store

    @property
    def own_jobs(self) -> list[Jobs]:
        """The `Jobs` of `--app`, and those of its Django project. The list is empty if `--jobs` is given."""
        if self.jobs or self.named is None:
            return []
        if isinstance(self.named, Jobs):
            return [self.named]
        of_app = self.named.jobs
        project = django.installed_app()
        if project is None or (of_app and self.expected == "Jobs"):
            return of_app
        if not of_app and settings.find_job_store(jobs=None, database=self.database):
            return []
        return list(dict.fromkeys((*of_app, *project.all_jobs())))

    @property
    def job_store_url(self) -> settings.JobStoreUrl | None:
        return None if self.own_jobs else settings.find_job_store(jobs=self.jobs, database=self.database)

    @property
    def may_lack_jobs(self) -> bool:
        """Whether the job store is only the database, which counts if it has the tables."""
        return (found := self.job_store_url) is not None and not found.is_for_jobs and self.prefix == PREFIX

    def find_jobs(self, *, may_be_new: bool = False) -> Jobs | None:
        """Return the job store, for the caller to close. `may_be_new`: a SQLite file need not exist."""
        if (found := self.job_store_url) is None:
            return self._first(self.own_jobs, "job store", "--jobs")
        url = found.url
        prefix = self.prefix
        if backend_of(url) != "sql":  # then the schema is that of the outbox
            return Jobs(job_store_at(url) if prefix == PREFIX else job_store_at(url, prefix=prefix))
        check_database_url(url, may_be_new=may_be_new)
        # It does not listen, so it works behind a pooler.
        return Jobs(job_store_at(url, prefix=prefix, schema=self.schema, create_schema=False, listen=False))

    @asynccontextmanager
    async def audit_store(self) -> AsyncGenerator[Jobs | None]:
        """Yield the `jobs` for `audit_act`. A wrong `--jobs` raises, but a wrong setting must not stop a repair."""
        try:
            jobs = self.find_jobs()
        except ConfigurationError as error:
            if self.jobs:
                raise
            log.error("the job store gets no audit record: %s", without_secrets(str(error)))
            jobs = None
        try:
            yield None if jobs is None or (self.may_lack_jobs and await _lacks_tables(jobs)) else jobs
        finally:
            if jobs is not None:
                await jobs.close()

    # The outbox

    def find_outbox(self) -> DbOutboxStore | None:
        """Return the outbox, which `close_engine_of` closes. Among those of an `App`, `--table` selects one."""
        if self.own_outboxes:
            return self._first(self.own_outboxes, "outbox", "--table or --database")
        if tables := ", ".join(outbox_names(self.relayed)):
            raise ConfigurationError(f"{self.app} relays no outbox {self.table!r}; its outboxes are: {tables}")
        if not (url := self.database or settings.named_database_url()):
            return None
        check_database_url(url)
        # The application may have made its engine with any driver, and have installed no other.
        source = EngineSource(url, None, None, lenient=True, schema=self.schema)
        name = source.table_name(OUTBOX_TABLE if self.table is None else self.table, "outbox")
        attempts = MAX_ATTEMPTS if self.max_attempts is None else self.max_attempts
        return DbOutboxStore(source.engine, name, schema=source.options["schema"], max_attempts=attempts)

    @property
    def own_outboxes(self) -> list[DbOutboxStore]:
        """The outbox stores of the `App` that `--table` selects."""
        named = zip(self.relayed, outbox_names(self.relayed), strict=True)
        return [store for store, name in named if self.table in (None, store.name, name)]

    @property
    def relayed(self) -> list[DbOutboxStore]:
        """The database outboxes that the `App` relays. The list is empty if `--database` is given."""
        stores = self.program.outbox_stores if self.program and not self.database else ()
        kept: list[Any] = [each for each in stores if _is_in_database(each)]
        return list({full_outbox_name(each): each for each in kept}.values())

    @property
    def unreadable_outboxes(self) -> list[object]:
        """The other outboxes that the `App` relays."""
        return [each for each in self.program.outbox_stores if not _is_in_database(each)] if self.program else []

    def _first[T](self, stores: Sequence[T], kind: SourceName, option: str) -> T | None:
        if len(stores) > 1:
            self.unread[kind] = f"Only the first {kind} of {self.app} is read; name another with {option}."
        return stores[0] if stores else None


def _is_in_database(outbox: object) -> bool:
    return implements(outbox, OutboxKeeper) and hasattr(outbox, "location")


async def close_engine_of(store: DbOutboxStore | TableStore) -> None:
    """Close the idle connections of the store's engine, even if it is the application's.

    The next step of a command has another event loop.
    """
    if (engine := store.location.engine) is not None:
        await drop_idle(engine)


async def _lacks_tables(jobs: Jobs) -> bool:
    with suppress(AcemqError, TimeoutError):  # `audit_act` reports a store that fails
        try:
            async with asyncio.timeout(RECORD_SECONDS):
                await (await opened_store(jobs)).check()
        except SchemaMissingError:
            return True
    return False


def operator(by: str | None) -> Actor:
    """Return the person who runs the command, for the audit."""
    try:
        return actor_of(Actor(by=by or read_variable("ACEMQ_OPERATOR") or getpass.getuser(), via="cli"))
    except KeyError, OSError:  # A container may have no user names.
        return Actor(by="unknown", via="cli")
