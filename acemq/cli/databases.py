"""The outbox in a database, opened for one command."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, TypeVar

import typer

from acemq._urls import read_scheme, without_secrets
from acemq.cli.options import TEN_SECONDS, Json, Timeout, Wide
from acemq.cli.output import Output
from acemq.cli.settings import database_url
from acemq.errors import ConfigurationError, ConnectionFailedError, MissingExtraError
from acemq.security import redact_user
from acemq.stores import MAX_ATTEMPTS

if TYPE_CHECKING:
    from sqlalchemy import URL, Engine
    from sqlalchemy.ext.asyncio import AsyncEngine

    from acemq.stores.sql.outbox import DbOutboxStore

T = TypeVar("T")

_DRIVERS = {
    "postgresql": ("postgresql+asyncpg", "postgres"),
    "mysql": ("mysql+asyncmy", "mysql"),
    "mariadb": ("mariadb+asyncmy", "mysql"),
    "sqlite": ("sqlite+aiosqlite", "sql"),
}
"""Default driver of a URL, and the extra that installs it."""
_KNOWN_SCHEMES = "postgresql://, mariadb://, mysql:// or sqlite:///"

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
        url = _url(database_url(self._database))
        from sqlalchemy.exc import DBAPIError
        from sqlalchemy.ext.asyncio import AsyncEngine

        from acemq._sql.errors import advice_for
        from acemq.stores.sql.outbox import DbOutboxStore

        engine = _engine(url)
        where = f"{url.get_backend_name()} {url.host or ''}/{url.database or ''}"
        try:
            store = DbOutboxStore(engine, self.table, schema=self._schema, max_attempts=self.max_attempts)
            async with asyncio.timeout(self._seconds):
                await store.check()
            return await work(store)
        except TimeoutError:
            said = f"{where} did not answer within {self._seconds:g} s"
            raise ConnectionFailedError(said, hosts=(where,)) from None
        except (DBAPIError, OSError) as error:
            said = redact_user(without_secrets(str(error.orig if isinstance(error, DBAPIError) else error)))
            raise ConnectionFailedError(f"{where}: {said}{advice_for(error)}", hosts=(where,), last=said) from error
        finally:
            if isinstance(engine, AsyncEngine):
                await engine.dispose()
            else:
                engine.dispose()


def _url(text: str) -> URL:
    """Read the URL. Raises `ConfigurationError`, without the text of the URL, if no outbox can be there."""
    scheme, rest = read_scheme(text) if "://" in text else ("", "")
    name = scheme.partition("+")[0]
    if name in ("amqp", "amqps", "redis", "rediss", "memory"):
        raise ConfigurationError(
            f"--database is {scheme}://…, which is a broker. "
            f"An outbox is in the application's own database: {_KNOWN_SCHEMES}"
        )
    if name not in _DRIVERS:
        raise ConfigurationError(f"--database must be the URL of a database: {_KNOWN_SCHEMES}")
    try:
        from acemq._sql.address import parse_database_url
    except ModuleNotFoundError:
        raise MissingExtraError("An outbox in a database", "sql") from None
    url = parse_database_url(f"{scheme}://{rest}")
    if name == "sqlite" and not Path(url.database or "").is_file():
        # Opening it would create an empty database.
        raise ConfigurationError(f"there is no file {url.database or ''!r}; a SQLite outbox is sqlite:///path/to/it.db")
    return url if "+" in url.drivername else url.set(drivername=_DRIVERS[name][0])


def _engine(url: URL) -> AsyncEngine | Engine:
    from sqlalchemy import create_engine
    from sqlalchemy.exc import NoSuchModuleError
    from sqlalchemy.ext.asyncio import create_async_engine

    from acemq._sql.address import with_driver_options
    from acemq._sql.engines import create_server_engine

    try:
        if url.get_driver_name() in ("asyncpg", "asyncmy"):
            return create_server_engine(with_driver_options(url), keeps_session=True)
        return create_async_engine(url) if url.get_dialect().is_async else create_engine(url)
    except (ModuleNotFoundError, NoSuchModuleError):
        raise MissingExtraError(f"The driver of {url.drivername}://", _DRIVERS[url.get_backend_name()][1]) from None
