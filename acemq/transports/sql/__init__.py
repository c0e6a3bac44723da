"""Transport that uses a database as the broker: SQLite, PostgreSQL, MariaDB or MySQL, through SQLAlchemy."""

from __future__ import annotations

from importlib import import_module
from typing import Any

from acemq.core.transport import Transport
from acemq.errors import MissingExtraError


def transport(url: str, /, **options: Any) -> Transport:
    """Make a transport from a database URL, and check all options. Does no I/O and needs no event loop.

    `acemq.transports.sql.options.DatabaseOptions` has the options.
    """
    try:
        from acemq._drivers.sql.address import needing_driver, parse
        from acemq._drivers.sql.engines import for_pooler
        from acemq.transports.sql.options import read_options

        from . import port
    except ModuleNotFoundError as missing:
        if (missing.name or "").partition(".")[0] not in ("sqlalchemy", "greenlet"):
            raise
        scheme = url.partition("://")[0].lower()
        extra = {"postgresql": "postgres", "sqlite": "sql"}.get(scheme.partition("+")[0], "mysql")
        raise MissingExtraError(f"{scheme}://", extra) from None
    address, query = parse(url)
    chosen = read_options(address, query, options)
    if not address.path:
        with needing_driver(url.partition("://")[0]):
            import_module(address.url.get_driver_name())
    if not chosen.listen and chosen.engine is None:
        address = for_pooler(address, chosen.tls)
    return port.SqlTransport(address, chosen)
