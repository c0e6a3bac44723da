"""How a command reaches a broker, and the options that such commands share."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Annotated, Any, TypeVar

import typer

from acemq.cli.audit import Auditor
from acemq.cli.options import TEN_SECONDS, Json, Timeout, TopologyName, Url, Wide
from acemq.cli.output import Output
from acemq.cli.settings import broker_url
from acemq.mq import AceMQ, connect

if TYPE_CHECKING:
    from acemq.app.program import Program
    from acemq.jobs import Jobs

T = TypeVar("T")

CONNECT_OPTIONS = ("tls", "credentials", "sentinel_credentials", "engine")
"""The options of an `App` that a command needs to reach its broker."""

Where = Annotated[
    list[str] | None,
    typer.Option(
        "--where",
        metavar="FILTER",
        help="FIELD=VALUE, FIELD!=VALUE or FIELD~TEXT; several must all hold. "
        "Fields: id, type, correlation, attempt, replays, error, how, error-type, queue, by, body, header.NAME.",
    ),
]


class BrokerAccess:
    """The broker and the output of one command. The parameters are options of the command line."""

    def __init__(
        self,
        url: Url = None,
        topology: TopologyName = None,
        timeout: Timeout = TEN_SECONDS,
        as_json: Json = False,
        wide: Wide = False,
    ) -> None:
        self.url, self.topology, self.timeout = url, topology, timeout
        self.output = Output(as_json=as_json, wide=wide)

    def run(
        self,
        work: Callable[[AceMQ], Awaitable[T]],
        *,
        interop: bool = False,
        creates_tables: bool = False,
        of: Program | None = None,
    ) -> T:
        """Run `work` with an open connection. Ctrl-C and SIGTERM cancel it, so that it cleans up.

        `of`: a program. The connection writes messages as that does, and goes to its broker unless `--url` is given.
        """
        url = broker_url(self.url or (of.url if of else None), creates_tables=creates_tables)
        wanted = ("codec", "interop", "topology", *(() if self.url else CONNECT_OPTIONS))
        options: dict[str, Any] = {"interop": interop}
        options |= {name: value for name, value in (of.options.items() if of else ()) if name in wanted}

        async def run() -> T:
            async with connect(url, name="acemq-cli", connect_timeout=self.timeout, **options) as mq:
                return await work(mq)

        return asyncio.run(run())

    def run_audited(
        self, auditor: Auditor, work: Callable[[AceMQ, Jobs | None], Awaitable[T]], *, interop: bool = False
    ) -> T:
        """Run `work` also with the job store that keeps the audit, if one is named."""

        async def with_store(mq: AceMQ) -> T:
            async with auditor.store() as jobs:
                return await work(mq, jobs)

        return self.run(with_store, interop=interop)
