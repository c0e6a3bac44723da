"""How `overview`, `explain` and `deck` find their sources, and how they write a next step for the same sources."""

from __future__ import annotations

import asyncio
import re
import shlex
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from datetime import timedelta
from typing import TYPE_CHECKING, Annotated, Any, TypeVar

import typer

from acemq._util.inspection import implements
from acemq.app.no_broker import NO_BROKER_URL
from acemq.cli import settings
from acemq.cli.brokers import CONNECT_OPTIONS
from acemq.cli.databases import Ceiling, DatabaseUrl, Table, is_default_database, outbox_at
from acemq.cli.jobs.access import PREFIX, Prefix, Schema, job_store_named
from acemq.cli.options import Json, TopologyName, Url, Wide, duration
from acemq.cli.output import Output
from acemq.cli.programs import load_app_or_jobs, name_beside
from acemq.errors import ConfigurationError
from acemq.jobs import Jobs
from acemq.jobs.stores.registry import backend_of
from acemq.mq import AceMQ, connect
from acemq.ops.attention.entries import NextStep
from acemq.ops.sources import SOURCE_LIMIT, SourceName, Sources
from acemq.stores import MAX_ATTEMPTS, OutboxKeeper

if TYPE_CHECKING:
    from acemq.app.program import Program

T = TypeVar("T")

CLOSE_SECONDS = 1.0
OUTBOX_TABLE = "acemq_outbox"
_PASSWORDS = (
    re.compile(r"(//[^/:\s]*:)\S*(?=@)"),
    re.compile(r"(?i)([?&][\w.-]*(?:password|secret|token)[\w.-]*=)[^&]*"),
)

JobsUrl = Annotated[
    str | None,
    typer.Option("--jobs", metavar="URL", help="URL of the job store. Default: ACEMQ_JOBS_URL, then the database."),
]
ProgramName = Annotated[
    str | None,
    typer.Option("--app", metavar="MODULE:NAME", help="Your App or Jobs. It is imported, but not started."),
]
SourceLimit = Annotated[
    timedelta,
    typer.Option(
        "--timeout", parser=duration, metavar="TIME", show_default=False, help="Longest wait for a source. Default: 3s."
    ),
]


class SourcesAccess:
    """The sources and the output of one command. The parameters are options of the command line."""

    def __init__(
        self,
        app: ProgramName = None,
        url: Url = None,
        topology: TopologyName = None,
        jobs: JobsUrl = None,
        database: DatabaseUrl = None,
        prefix: Prefix = PREFIX,
        table: Table = OUTBOX_TABLE,
        schema: Schema = None,
        max_attempts: Ceiling = MAX_ATTEMPTS,
        timeout: SourceLimit = SOURCE_LIMIT,
        as_json: Json = False,
        wide: Wide = False,
    ) -> None:
        self._app, self._url, self._topology, self._jobs_url, self._database = app, url, topology, jobs, database
        self._prefix, self._table, self._schema, self._max_attempts = prefix, table, schema, max_attempts
        self.timeout, self.output = timeout, Output(as_json=as_json, wide=wide)
        self._options: dict[SourceName, dict[str, str | None]] = {}
        """What another command needs to find each source."""
        self._named: Program | Jobs | None = None
        self._if_present = set[SourceName]()
        self.notes: list[str] = []

    def run(self, work: Callable[[Sources], Awaitable[T]]) -> T:
        """Run `work` with the sources, and close them. Raises `ConfigurationError` if none is named."""
        named = self._named = None if self._app is None else load_app_or_jobs(self._app, expected="App")
        program = None if isinstance(named, Jobs) else named
        topology = settings.find_topology(self._topology) if self._topology or program is None else program.topology
        handlers = () if program is None else program.handlers
        queues = tuple(each.source for each in handlers if not (each.is_private or each.partitions))

        async def run() -> T:
            closing = AsyncExitStack()
            try:
                sources = Sources(
                    broker=self._broker(program, closing),
                    topology=topology,
                    queues=queues,
                    jobs=self._jobs([named] if isinstance(named, Jobs) else named.jobs if named else [], closing),
                    outbox=self._outbox(program, closing),
                    if_present=frozenset(self._if_present),
                )
                if not self._options:
                    raise ConfigurationError(
                        "no broker, job store or database is named; give --app, --url, --jobs or --database, "
                        f"or set {settings.URL_VARIABLE}, {settings.JOBS_VARIABLE} or {settings.DATABASE_VARIABLE}"
                    )
                return await work(sources)
            finally:
                with suppress(Exception):  # the result says already that a source does not answer
                    await asyncio.wait_for(closing.aclose(), CLOSE_SECONDS)

        return asyncio.run(run())

    def command_line(self, source: SourceName, step: NextStep) -> str:
        """Return a step as a line for a shell, with the options that name its source. It has no password."""
        if step.command == "jobs work":
            return self._starting_worker(*step.arguments) or self.command_line(source, NextStep("jobs workers"))
        options = {**step.options, **{name: value for name, value in self._options[source].items() if value}}
        words = [word for name, value in options.items() for word in (name, value) if word is not None]
        shown = [self._without_password(word) for word in words]
        is_like_option = any(each.startswith("-") for each in step.arguments)
        rest = (*shown, "--", *step.arguments) if is_like_option else (*step.arguments, *shown)
        return f"acemq {step.command} {shlex.join(rest)}".rstrip()

    def _starting_worker(self, queue: str) -> str | None:
        """Only the program itself has the tasks."""
        named, name = self._named, self._app
        if name is None or named is None or self._jobs_url:
            self._note("`acemq jobs work MODULE:NAME QUEUE` starts a worker; with --app, the step has these names.")
            return None
        if not isinstance(named, Jobs):
            if any(queue in each.queues for each in named.workers):
                return f"acemq run {shlex.quote(name)}"
            name = name_beside(name, named.jobs[0]) if named.jobs else None
        return name and f"acemq jobs work {shlex.join((name, *['--'] * queue.startswith('-'), queue))}"

    def _note(self, note: str) -> None:
        if note not in self.notes:
            self.notes.append(note)

    def _without_password(self, word: str) -> str:
        shown = word
        for pattern in _PASSWORDS if "://" in word else ():
            shown = pattern.sub(r"\1***", shown)
        if shown != word:
            self._note("Replace *** by the password. A URL in a variable, such as ACEMQ_URL, needs no option.")
        return shown

    def _broker(self, program: Program | None, closing: AsyncExitStack) -> Callable[[], Awaitable[AceMQ]] | None:
        setting, own = settings.named_broker_url(), program and program.url
        if not (given := self._url or own or setting) or given == NO_BROKER_URL:
            return None
        self._options["broker"] = {"--url": None if given == setting else given}
        of_app: dict[str, Any] = {} if program is None or self._url else dict(program.options)
        options = {name: value for name, value in of_app.items() if name in CONNECT_OPTIONS}
        # The margin lets the transport say why it cannot connect.
        options |= {"name": "acemq-cli", "connect_timeout": self.timeout * 0.9}
        url, turn, opened = settings.broker_url(given), asyncio.Lock(), list[AceMQ]()
        connect(url, **options).drop()  # a wrong URL is wrong usage, and is found here

        async def connection() -> AceMQ:
            """Each call tries anew until one has succeeded. That connection then reconnects by itself."""
            async with turn:
                if not opened:
                    opened.append(await closing.enter_async_context(connect(url, **options)))
            return opened[0]

        return connection

    def _jobs(self, of_program: list[Jobs], closing: AsyncExitStack) -> Jobs | None:
        if of_program and not self._jobs_url:
            jobs = self._first(of_program, "job store", "--jobs")
            self._options["job store"] = {"--app": self._app}
        elif found := settings.find_job_store(jobs=self._jobs_url, database=self._database):
            if not found.is_for_jobs and self._prefix == PREFIX:
                self._if_present.add("job store")
            schema = self._schema if backend_of(found.url) == "sql" else None  # then it is that of the outbox
            jobs = Jobs(job_store_named(found.url, self._prefix, schema))
            given = found.url if found.is_option else None
            prefix = None if self._prefix == PREFIX else self._prefix
            self._options["job store"] = {"--jobs": given, "--prefix": prefix, "--schema": schema}
        else:
            return None
        closing.push_async_callback(jobs.close)
        return jobs

    def _outbox(self, program: Program | None, closing: AsyncExitStack) -> OutboxKeeper | None:
        relayed = () if program is None or self._database else program.outbox_stores
        if located := [each for each in relayed if implements(each, OutboxKeeper) and hasattr(each, "location")]:
            store: Any = self._first(list(dict.fromkeys(located)), "outbox", "--database")
            address, schema, table, _ = store.location
            url = None if is_default_database(store) else address.render_as_string(hide_password=False)
            attempts = store.max_attempts
            closing.push_async_callback(store.close)
        elif named := self._database or settings.named_database_url():
            url, table, schema, attempts = self._database, self._table, self._schema, self._max_attempts
            store, source = outbox_at(named, table, schema, attempts)
            closing.push_async_callback(source.close)
            if table == OUTBOX_TABLE:
                self._if_present.add("outbox")
        else:
            return None
        self._options["outbox"] = {
            "--database": url,
            "--table": None if table == OUTBOX_TABLE else table,
            "--schema": schema,
            "--max-attempts": None if attempts == MAX_ATTEMPTS else str(attempts),
        }
        found: OutboxKeeper = store
        return found

    def _first(self, stores: list[T], kind: SourceName, option: str) -> T:
        if len(stores) > 1:
            self.notes.append(f"Only the first {kind} of {self._app} is read; name another with {option}.")
        return stores[0]
