"""The parts of an open transport, and the order in which they close."""

import asyncio
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

from acemq._util.aio import end_task, supervise
from acemq.core.security.exposure import warn_if_exposed
from acemq.errors import AcemqError

from .admin import Admin
from .clients import Clients, log
from .cluster import Cluster
from .commits import CommitReader
from .declarations import Declarations
from .fetcher import Fetchers
from .losses import Losses
from .options import KafkaAddress, KafkaOptions
from .positions import Positions
from .producer import RecordWriter
from .publisher import KafkaPublisher
from .reader import ReaderParts
from .readers import Readers
from .registry import Registry
from .stuck_delays import StuckDelays
from .tables import Tables

_LEAST_CLOSING_SECONDS = 0.5
"""Time for the last commits, and for the clients to close, even if the time of a stop is used up."""


class KafkaParts:
    def __init__(self, address: KafkaAddress, options: KafkaOptions, on_change: Callable[[], None]) -> None:
        warn_if_exposed(log, [host for host, _ in address.nodes], options.tls, to_encrypt="kafkas://")
        self.loop = asyncio.get_running_loop()
        self.unmatched = Counter[str]()
        self.clients = Clients(address, options)
        self.cluster = Cluster(self.clients, self._report_change)
        self.admin = Admin(self.cluster, CommitReader(self.clients))
        self.writer = RecordWriter(self.clients, self.admin)
        self.tables = Tables(self.clients, self.admin)
        self.registry = Registry(options.prefix, self.admin, self.tables, self.writer)
        self.declarations = Declarations(options, self.admin, self.registry, self.writer)
        self.positions = Positions(self.admin, self.registry, self.tables, self.writer)
        self.publisher = KafkaPublisher(
            options.max_message,
            self.cluster,
            admin=self.admin,
            registry=self.registry,
            declarations=self.declarations,
            writer=self.writer,
        )
        self.fetchers = Fetchers(self.clients)
        self.losses = Losses(on_change)
        reader_parts = ReaderParts(
            clients=self.clients,
            cluster=self.cluster,
            admin=self.admin,
            tables=self.tables,
            registry=self.registry,
            positions=self.positions,
            fetchers=self.fetchers,
            losses=self.losses,
            unmatched=self.unmatched,
        )
        self.readers = Readers(reader_parts, self.declarations)
        self.stuck_delays = StuckDelays(
            self.admin, self.registry, self.tables, own_names=(self.declarations.names, self.publisher.delayed_to)
        )
        self._on_change = on_change
        self._renewing = supervise(self.declarations.keep_private_queues, "acemq renews private queues")

    async def open(self, within: float, /) -> None:
        await self.cluster.open(within)

    def open_at_once(self) -> None:
        self.cluster.open_at_once()

    async def close(self, grace: float, /) -> None:
        within = max(grace, _LEAST_CLOSING_SECONDS) if self.cluster.is_connected else 0
        await end_task(self._renewing)
        await asyncio.gather(self.readers.close(within), self._finish_writing(within))
        await self.cluster.close()
        await self.clients.stop(_LEAST_CLOSING_SECONDS)

    async def abandon(self) -> None:
        await self.close(0)

    @property
    def problem(self) -> str | None:
        """What degrades the health although the cluster answers."""
        return self.readers.silent_leader or self.stuck_delays.problem or self.losses.recent

    async def _finish_writing(self, within: float) -> None:
        with suppress(AcemqError, TimeoutError):
            async with asyncio.timeout(within):
                await self.writer.wait_for_answers()
                await self.declarations.delete_private_queues()

    def _report_change(self) -> None:
        self._on_change()
        self.readers.update()
