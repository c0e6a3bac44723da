"""The engine of a store: that of the application, or its own for a URL."""

from typing import Any

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import AsyncEngine, create_async_engine

from acemq._drivers.sql.address import making_engine, parse
from acemq._drivers.sql.database import drop_idle
from acemq._drivers.sql.engines import Login, check_login, for_pooler
from acemq._util.deferred import Deferred
from acemq._util.urls import parse_bool
from acemq.core.security import CredentialsSource, Tls
from acemq.errors import ConfigurationError

_DEFAULTS = {"prefix": "acemq_", "schema": None, "create_schema": None, "listen": True, "durability": "power"}
"""Options of a URL that stores read. Its other options for acemq concern only messages."""


class EngineSource:
    """An engine, and the options of a store. Connects nowhere."""

    def __init__(
        self,
        given: AsyncEngine | sa.Engine | Deferred[AsyncEngine | sa.Engine] | str,
        tls: Tls | None,
        credentials: CredentialsSource | None,
        *,
        lenient: bool = False,
        **arguments: object,
    ) -> None:
        """`arguments`: those of the store. One that differs from its default replaces the option of the URL.

        An `App` gives a `Deferred` if its `database=` is a function. `lenient`: see `parse`.
        """
        if not isinstance(given, AsyncEngine | sa.Engine | Deferred | str):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(
                f"engine={type(given).__name__} must be a SQLAlchemy engine or the URL of a database"
            )
        self.is_own = isinstance(given, str)
        self.is_deferred = isinstance(given, Deferred)
        self._engine: AsyncEngine | sa.Engine | Deferred[AsyncEngine | sa.Engine]
        changed = {key: value for key, value in arguments.items() if value != _DEFAULTS[key]}
        self.options: dict[str, Any] = _DEFAULTS | changed
        if not isinstance(given, str):
            check_login(None, tls, credentials)
            self._engine = given
            return
        address, query = parse(given, lenient=lenient)
        tls = check_login(address, tls, credentials)
        for key in query.keys() & (_DEFAULTS.keys() - changed):
            self.options[key] = parse_bool(key, query[key]) if key in ("create_schema", "listen") else query[key]
        if address.path or address.url.get_driver_name() not in ("asyncpg", "psycopg", "asyncmy"):
            url = address.url.set(database=address.path or None)
            with making_engine(url):
                self._engine = create_async_engine(url) if url.get_dialect().is_async else sa.create_engine(url)
        else:
            listen = bool(self.options["listen"])
            login = Login(address if listen else for_pooler(address, tls), tls, credentials)
            self._engine = login.engine(keeps_session=listen)

    @property
    def engine(self) -> AsyncEngine | sa.Engine:
        return self._engine.get() if isinstance(self._engine, Deferred) else self._engine

    def table_name(self, given: str, ending: str) -> str:
        """Return the name of a store's table. The prefix of the URL changes only its default."""
        return f"{self.options['prefix']}{ending}" if given == f"acemq_{ending}" else given

    async def close(self) -> None:
        """Close the connections of an own engine. Its next use opens new ones."""
        if self.is_own:
            await drop_idle(self.engine)
