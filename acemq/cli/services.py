"""Lets `overview`, `explain` and `deck` take `--app` more than once."""

import re
import shlex
from contextlib import AsyncExitStack
from functools import cached_property
from typing import Annotated

import typer
from msgspec.structs import replace

from acemq.cli import options as o
from acemq.cli.sources import JobsUrl, SourceLimit, SourcesAccess
from acemq.errors import ConfigurationError
from acemq.ops.base.sources import SOURCE_LIMIT, Sources
lazy from acemq.ops.attention.entries import NextStep

ProgramNames = Annotated[
    list[str] | None,
    typer.Option(
        "--app",
        metavar="MODULE:NAME",
        description="Your App or Jobs, instead of URLs. It is imported, but not started. Repeat it for several "
        "services.",
    ),
]

_PLAIN_NAME = re.compile(r"\w[\w.-]*")
"""Such a name fits into an address of the Deck."""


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
