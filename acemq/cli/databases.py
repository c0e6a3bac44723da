"""The outbox in a database, opened for one command."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Annotated, TypeVar

import typer

from acemq.cli.options import TEN_SECONDS, Json, Timeout, Wide
from acemq.cli.output import Output
from acemq.cli.settings import database_url
from acemq.ops.databases import check_database_url, reaching
from acemq.stores import MAX_ATTEMPTS

if TYPE_CHECKING:
    from acemq.stores.sql.outbox import DbOutboxStore

T = TypeVar("T")

DatabaseUrl = Annotated[
    str | None,
    typer.Option(
        "--database",
        metavar="URL",
        help="URL of the database. Default: ACEMQ_DATABASE_URL, which is not shown in a list of processes.",
    ),
]
Table = Annotated[str, typer.Option("--table", metavar="NAME", help="Table of the outbox.")]
Schema = Annotated[str | None, typer.Option("--schema", metavar="NAME", help="Schema of that table, on PostgreSQL.")]
Ceiling = Annotated[
    int,
    typer.Option(
        "--max-attempts", help="Failures after which a record is retired. Give the max_attempts of your DbOutboxStore."
    ),
]


class OutboxAccess:
    """The outbox and the output of one command. The parameters are options of the command line."""

    def __init__(
        self,
        database: DatabaseUrl = None,
        table: Table = "acemq_outbox",
        schema: Schema = None,
        max_attempts: Ceiling = MAX_ATTEMPTS,
        timeout: Timeout = TEN_SECONDS,
        as_json: Json = False,
        wide: Wide = False,
    ) -> None:
        self._database, self.table, self._schema, self.max_attempts = database, table, schema, max_attempts
        self._seconds = timeout.total_seconds()
        self.output = Output(as_json=as_json, wide=wide)

    def run(self, work: Callable[[DbOutboxStore], Awaitable[T]]) -> T:
        """Run `work` with the store and return its result. Ctrl-C cancels it. The table must exist and fit.

        Raises `ConnectionFailedError` if the database does not answer or refuses the work.
        """
        return asyncio.run(self._run(work))

    async def _run(self, work: Callable[[DbOutboxStore], Awaitable[T]]) -> T:
        check_database_url(url := database_url(self._database))
        from acemq._sql.address import endpoint_of
        from acemq.stores.sql.outbox import DbOutboxStore
        from acemq.stores.sql.source import EngineSource

        # The application may have made its engine with any driver, and have installed no other.
        source = EngineSource(url, None, None, lenient=True, schema=self._schema)
        self.table = source.table_name(self.table, "outbox")
        store = DbOutboxStore(
            source.engine, self.table, schema=source.options["schema"], max_attempts=self.max_attempts
        )
        try:
            with reaching(endpoint_of(source.engine.url), self._seconds):
                async with asyncio.timeout(self._seconds):
                    await store.check()
                return await work(store)
        finally:
            await source.close()
