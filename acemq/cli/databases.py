"""The outbox in a database, opened for one command."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Annotated, TypeVar

import typer

from acemq.cli.options import TEN_SECONDS, Json, Timeout, Wide
from acemq.cli.output import Output
from acemq.cli.settings import database_url
from acemq.errors import ConfigurationError
from acemq.ops.databases import check_database_url, reaching
from acemq.stores import MAX_ATTEMPTS

if TYPE_CHECKING:
    from acemq.stores.sql.outbox import DbOutboxStore
    from acemq.stores.sql.source import EngineSource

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
        self.database, self.table, self._schema, self.max_attempts = database, table, schema, max_attempts
        self.timeout, self._seconds = timeout, timeout.total_seconds()
        self.output = Output(as_json=as_json, wide=wide)

    def run(self, work: Callable[[DbOutboxStore], Awaitable[T]]) -> T:
        """Run `work` with the store and return its result. Ctrl-C cancels it. The table must exist and fit.

        Raises `ConnectionFailedError` if the database does not answer or refuses the work.
        """
        return asyncio.run(self._run(work))

    async def _run(self, work: Callable[[DbOutboxStore], Awaitable[T]]) -> T:
        store, source = outbox_at(database_url(self.database), self.table, self._schema, self.max_attempts)
        self.table = store.name
        from acemq._drivers.sql.address import endpoint_of

        try:
            with reaching(endpoint_of(source.engine.url), self._seconds):
                async with asyncio.timeout(self._seconds):
                    await store.check()
                return await work(store)
        finally:
            await source.close()


def outbox_at(url: str, table: str, schema: str | None, max_attempts: int) -> tuple[DbOutboxStore, EngineSource]:
    """Return the outbox, and its engine for the caller to close. Connects nowhere."""
    check_database_url(url)
    from acemq.stores.sql.outbox import DbOutboxStore
    from acemq.stores.sql.source import EngineSource

    # The application may have made its engine with any driver, and have installed no other.
    source = EngineSource(url, None, None, lenient=True, schema=schema)
    name = source.table_name(table, "outbox")
    return DbOutboxStore(source.engine, name, schema=source.options["schema"], max_attempts=max_attempts), source


def is_default_database(store: DbOutboxStore) -> bool:
    """Whether a command finds this outbox without `--database`, and so needs no password in its arguments."""
    from acemq._drivers.sql.address import endpoint_of

    own = store.location
    try:
        found = outbox_at(database_url(None), own.table, own.schema, store.max_attempts)[0].location
    except ConfigurationError:
        return False
    return (endpoint_of(found.url), found.schema, found.table) == (endpoint_of(own.url), own.schema, own.table)
