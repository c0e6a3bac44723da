"""Transport that uses a database as the broker: SQLite, PostgreSQL, MariaDB or MySQL, through SQLAlchemy.

On a server, consumers wait neither for each other nor for an open transaction of the application (`SKIP LOCKED`). A
retry is one update of the row. Deadlocks, lock timeouts and busy files are retried up to five times. `depth` stops
counting above 100,000. Other programs may insert rows into `acemq_message` if they fill its columns correctly.

With `transaction=`, a commit on SQLite or MariaDB wakes only the consumers of the same process, and only through
SQLAlchemy. Other consumers find the message at their next poll.

On PostgreSQL, a process notifies the consumers of a queue at most once in 25 ms, because notifications make commits
wait for each other. An idle consumer also polls every 5 s, in case a notification was lost. After an error of a send
with `transaction=`, the caller must roll back.

On SQLite, `publish_timeout` limits the wait for other writers, but a publish is refused after about 25 s in any case.
Consumers in other processes notice a message within about 20 ms. The file shrinks only by `VACUUM`.

On MariaDB and MySQL, names are compared byte by byte under every collation. A wrong password or a locked account makes
`connect()` raise `AuthenticationError`. If logins are refused later, the open connections stay in use, a call that
needs another one fails, and `state.last_error` has the reason. When no connection is left, the health is down.
"""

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
