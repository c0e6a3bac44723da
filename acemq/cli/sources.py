"""Lets a command work on all sources of one service, or of several.

`overview`, `explain` and `deck` take `--app` more than once.
"""

import asyncio
import re
import shlex
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from datetime import timedelta
from functools import cached_property
from typing import Annotated

import typer
from msgspec.structs import replace

from acemq._util.aio import run_in_chosen_loop
from acemq.cli import options as o
from acemq.cli import settings
from acemq.cli.access import Access
from acemq.cli.finder import SourceFinder, close_engine_of
from acemq.cli.programs import name_beside
from acemq.errors import ConfigurationError
from acemq.mq import AceMQ, connect
from acemq.ops.base.sources import SOURCE_LIMIT, SourceName, Sources, unread_outbox
lazy from acemq.ops.attention.entries import NextStep, Overview
lazy from acemq.ops.explain import Explanation
lazy from acemq.ops.explain.claims import inboxes_of
lazy from acemq.ops.processes.held_keys import held_store_of

CLOSE_SECONDS = 1.0

JobsUrl = Annotated[
    str | None,
    typer.Option(
        "--jobs", metavar="URL", description="URL of the job store. Default: ACEMQ_JOBS_URL, then the database."
    ),
]
SourceLimit = Annotated[
    timedelta,
    typer.Option(
        "--timeout",
        parser=o.duration,
        metavar="TIME",
        show_default=False,
        description="Longest wait for a source. Default: 3s.",
    ),
]

_PLAIN_NAME = re.compile(r"\w[\w.-]*")
"""Such a name fits into an address of the Deck."""


class SourcesAccess(Access):
    """The sources and the output of one command. The parameters are options of the command line."""

    def __init__(
        self,
        app: o.ProgramName = None,
        url: o.Url = None,
        topology: o.TopologyName = None,
        jobs: JobsUrl = None,
        database: o.DatabaseUrl = None,
        prefix: o.Prefix = o.PREFIX,
        table: o.Table = None,
        schema: o.Schema = None,
        max_attempts: o.Ceiling = None,
        timeout: SourceLimit = SOURCE_LIMIT,
        as_json: o.Json = False,
        wide: o.Wide = False,
    ) -> None:
        finder = SourceFinder(app, url, topology, jobs, database, prefix, table, schema, max_attempts)
        super().__init__(finder, timeout, as_json, wide)
        self.notes = self.steps.notes

    @property
    def unread(self) -> list[str]:
        return list(self.finder.unread.values())

    def run[T](self, work: Callable[[Sources], Awaitable[T]]) -> T:
        """Run `work` with the sources, and close them. Raises `ConfigurationError` if none is named."""
        closing = AsyncExitStack()
        sources = self.sources(closing)

        async def run() -> T:
            try:
                return await work(sources)
            finally:
                with suppress(Exception):  # the result says already that a source does not answer
                    await asyncio.wait_for(closing.aclose(), CLOSE_SECONDS)

        found = run_in_chosen_loop(run())
        read = found.sources if isinstance(found, Overview | Explanation) else ()
        self.steps.has_job_store = not any(each.name == "job store" and each.state == "absent" for each in read)
        return found

    def command_line(self, step: NextStep) -> str:
        """Return a step as a line for a shell, with the options that name its sources. It has no password."""
        return self.steps.line(step)

    def sources(self, closing: AsyncExitStack) -> Sources:
        """Return the sources, which `closing` closes. None of them is open yet."""
        finder = self.finder
        if_present = set[SourceName]()
        topology = finder.find_topology()
        broker = self._broker(closing)
        if (jobs := finder.find_jobs()) is not None:
            closing.push_async_callback(jobs.close)
        further_jobs = tuple((each, finder.app and name_beside(finder.app, each)) for each in finder.own_jobs[1:])
        for each, _ in further_jobs:
            closing.push_async_callback(each.close)
        further_outboxes = finder.own_outboxes[1:]
        outbox = finder.own_outboxes[0] if further_outboxes else finder.find_outbox()
        for store in () if outbox is None else (outbox, *further_outboxes):
            closing.push_async_callback(close_engine_of, store)
        if (held := held_store_of(finder.program)) is not None:
            closing.push_async_callback(close_engine_of, held)
        for inbox in inboxes_of(finder.program):
            closing.push_async_callback(close_engine_of, inbox)
        if broker is None and jobs is None and outbox is None:
            raise ConfigurationError(
                "no broker, job store or database is named; give --app, --url, --jobs or --database, "
                f"or set {settings.URL_VARIABLE}, {settings.JOBS_VARIABLE} or {settings.DATABASE_VARIABLE}"
            )
        if finder.may_lack_jobs:
            if_present.add("job store")
        if outbox is not None and not finder.own_outboxes and finder.table in (None, o.OUTBOX_TABLE):
            if_present.add("outbox")
        return Sources(
            broker=broker,
            topology=topology,
            queues=finder.handled_queues,
            program=finder.program,
            jobs=jobs,
            further_jobs=further_jobs,
            outbox=outbox,
            further_outboxes=tuple(further_outboxes),
            if_present=frozenset(if_present),
            unread=(*finder.unread.items(), *map(unread_outbox, finder.unreadable_outboxes)),
        )

    def _broker(self, closing: AsyncExitStack) -> Callable[[], Awaitable[AceMQ]] | None:
        if not (self.finder.url or self.finder.default_url):
            return None
        # The margin lets the transport say why it cannot connect.
        options = self.finder.connect_options()
        options |= {"name": "acemq-cli", "connect_timeout": self.timeout * 0.9}
        url = self.finder.broker_url()
        turn = asyncio.Lock()
        opened = list[AceMQ]()
        connect(url, **options).drop()  # a wrong URL is wrong usage, and is found here

        async def connection() -> AceMQ:
            """Each call tries anew until one has succeeded. That connection then reconnects by itself."""
            async with turn:
                if not opened:
                    opened.append(await closing.enter_async_context(connect(url, **options)))
            return opened[0]

        return connection


# Several services


ProgramNames = Annotated[
    list[str] | None,
    typer.Option(
        "--app",
        metavar="MODULE:NAME",
        description="Your App or Jobs, instead of URLs. It is imported, but not started. Repeat it for several "
        "services.",
    ),
]


class ServicesAccess(SourcesAccess):
    """The sources of one service or of several. The parameters are options of the command line."""

    def __init__(
        self,
        app: ProgramNames = None,
        url: o.Url = None,
        topology: o.TopologyName = None,
        jobs: JobsUrl = None,
        database: o.DatabaseUrl = None,
        prefix: o.Prefix = o.PREFIX,
        table: o.Table = None,
        schema: o.Schema = None,
        max_attempts: o.Ceiling = None,
        timeout: SourceLimit = SOURCE_LIMIT,
        as_json: o.Json = False,
        wide: o.Wide = False,
    ) -> None:
        self._apps = list(dict.fromkeys(app or ()))
        first = next(iter(self._apps), None)
        super().__init__(
            first, url, topology, jobs, database, prefix, table, schema, max_attempts, timeout, as_json, wide
        )
        self._of_one_service = {
            "--topology": topology,
            "--jobs": jobs,
            "--database": database,
            "--prefix": None if prefix == o.PREFIX else prefix,
            "--table": table,
            "--schema": schema,
            "--max-attempts": max_attempts,
        }

    @property
    def unread(self) -> list[str]:
        """With several services, each `Sources` has its own."""
        return [] if self._services else super().unread

    def of(self, service: str | None) -> SourcesAccess:
        """Return the access whose steps name this service."""
        return self if service is None else self._services[service]

    def line_for_all(self, step: NextStep) -> str:
        """Return a step for a command that takes all the services."""
        line, end, arguments = self.command_line(step).partition(" -- ")
        return line + "".join(f" --app {shlex.quote(each)}" for each in self._apps[1:]) + end + arguments

    def sources(self, closing: AsyncExitStack) -> Sources:
        if not self._services:
            return super().sources(closing)
        first, *others = (replace(each.sources(closing), service=name) for name, each in self._services.items())
        return replace(first, other_services=tuple(others))

    @cached_property
    def _services(self) -> dict[str, SourcesAccess]:
        """Each of several services by the name of its `App`, or else by its `--app`."""
        if len(self._apps) < 2:
            return {}
        if given := [flag for flag, value in self._of_one_service.items() if value is not None]:
            raise ConfigurationError(f"each of several services has its own sources; leave out {' and '.join(given)}")
        accesses = [SourcesAccess(each, self.finder.url, timeout=self.timeout) for each in self._apps]
        names = [each.finder.program.options.get("name", "") if each.finder.program else "" for each in accesses]
        return {
            name if names.count(name) == 1 and _PLAIN_NAME.fullmatch(name) else app: access
            for name, app, access in zip(names, self._apps, accesses, strict=True)
        }
