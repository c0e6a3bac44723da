"""Gives a command access to a broker or an outbox. The parameters of each class are options of the command line."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from datetime import timedelta
from functools import cached_property
from typing import Any

from acemq._util.aio import run_in_chosen_loop
from acemq.cli import options as o
from acemq.cli.finder import SourceFinder, close_engine_of
from acemq.cli.logs import printable
from acemq.cli.output import Output
from acemq.cli.settings import unnamed_database
from acemq.cli.steps import StepWriter
from acemq.errors import ConfigurationError
from acemq.mq import AceMQ, connect
lazy from acemq._drivers.sql.address import endpoint_of
lazy from acemq.jobs import Jobs
lazy from acemq.ops.attention.remedies import Remedy
lazy from acemq.ops.setup.databases import reaching
lazy from acemq.stores.outbox_names import outbox_names
lazy from acemq.stores.sql.outbox import DbOutboxStore


class Access:
    """The sources, the next steps and the output of one command."""

    def __init__(self, finder: SourceFinder, timeout: timedelta, as_json: bool, wide: bool) -> None:
        self.finder = finder
        self.timeout = timeout
        self.steps = StepWriter(finder)
        self.output = Output(as_json=as_json, wide=wide, complete=self.steps.complete)

    def advise(self, remedies: Iterable[Remedy]) -> None:
        """Print the ways out of a trouble. A command stands in a line of its own, so that it can be pasted."""
        for text, step in remedies:
            self.output.line(printable(text if step is None else f"{text}:"))
            if step is not None:
                self.output.unbroken(f"  {self.steps.line(step)}")
        for note in self.steps.notes:
            self.output.line(note)


class BrokerAccess(Access):
    def __init__(
        self,
        app: o.ProgramName = None,
        url: o.Url = None,
        topology: o.TopologyName = None,
        jobs: o.AuditUrl = None,
        prefix: o.Prefix = o.PREFIX,
        schema: o.Schema = None,
        timeout: o.Timeout = o.TEN_SECONDS,
        as_json: o.Json = False,
        wide: o.Wide = False,
    ) -> None:
        super().__init__(SourceFinder(app, url, topology, jobs, prefix=prefix, schema=schema), timeout, as_json, wide)

    def run[T](self, work: Callable[[AceMQ], Awaitable[T]], *, creates_tables: bool = False, **options: Any) -> T:
        """Run `work` with an open connection. Ctrl-C and SIGTERM cancel it, so that it cleans up."""
        self.finder.refuse_ignored(uses_schema=not self.finder.own_jobs)
        url = self.finder.broker_url(creates_tables=creates_tables)
        options = self.finder.connect_options() | options

        async def run() -> T:
            async with connect(url, name="acemq-cli", connect_timeout=self.timeout, **options) as mq:
                return await work(mq)

        return run_in_chosen_loop(run())

    def run_audited[T](self, work: Callable[[AceMQ, Jobs | None], Awaitable[T]], **options: Any) -> T:
        """Run `work` also with the job store that keeps the audit, if there is one."""

        async def with_store(mq: AceMQ) -> T:
            async with self.finder.audit_store() as jobs:
                return await work(mq, jobs)

        return self.run(with_store, **options)


class OutboxAccess(Access):
    def __init__(
        self,
        app: o.ProgramName = None,
        database: o.DatabaseUrl = None,
        table: o.Table = None,
        schema: o.Schema = None,
        max_attempts: o.Ceiling = None,
        jobs: o.AuditUrl = None,
        prefix: o.Prefix = o.PREFIX,
        timeout: o.Timeout = o.TEN_SECONDS,
        as_json: o.Json = False,
        wide: o.Wide = False,
    ) -> None:
        finder = SourceFinder(app, None, None, jobs, database, prefix, table, schema, max_attempts)
        super().__init__(finder, timeout, as_json, wide)

    @cached_property
    def store(self) -> DbOutboxStore:
        finder = self.finder
        found = finder.find_outbox() if finder.app is None or finder.database or finder.relayed else None
        if found is None and finder.app:
            raise ConfigurationError(
                f"{finder.app} relays no outbox of a database; leave out --app, or give --database"
            )
        if found is None:
            raise unnamed_database("--database or an --app that relays this outbox")
        finder.refuse_ignored(uses_schema=not finder.own_outboxes)
        for sentence in finder.unread.values():
            self.output.line(sentence)
        return found

    def require_one(self) -> None:
        """Refuse an act that could mean several outboxes."""
        if len(stores := self.finder.own_outboxes) > 1:
            tables = ", ".join(outbox_names(stores))
            raise ConfigurationError(
                f"{self.finder.app} relays several outboxes: {tables}; name one with --table or --database"
            )

    def run[T](self, work: Callable[[DbOutboxStore], Awaitable[T]]) -> T:
        """Run `work` with the store and return its result. Ctrl-C cancels it. The table must exist and fit.

        Raises `ConnectionFailedError` if the database does not answer or refuses the work.
        """
        store = self.store
        seconds = self.timeout.total_seconds()

        async def run() -> T:
            try:
                with reaching(endpoint_of(store.location.url), seconds):
                    async with asyncio.timeout(seconds):
                        await store.check()
                    return await work(store)
            finally:
                await close_engine_of(store)

        return run_in_chosen_loop(run())
