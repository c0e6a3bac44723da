"""How a command reaches a broker, and the options that such commands share."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeVar

from acemq.cli.options import TEN_SECONDS, Json, Timeout, TopologyName, Url, Wide
from acemq.cli.output import Output
from acemq.cli.settings import broker_url
from acemq.mq import AceMQ, connect

T = TypeVar("T")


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

    def run(self, work: Callable[[AceMQ], Awaitable[T]], *, interop: bool = False, creates_tables: bool = False) -> T:
        """Run `work` with an open connection. Ctrl-C and SIGTERM cancel it, so that it cleans up."""
        url = broker_url(self.url, creates_tables=creates_tables)

        async def run() -> T:
            async with connect(url, name="acemq-cli", connect_timeout=self.timeout, interop=interop) as mq:
                return await work(mq)

        return asyncio.run(run())
