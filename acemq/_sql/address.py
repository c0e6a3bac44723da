"""Parses the URL of a database.

sqlite:///relative.db, sqlite:////absolute.db, postgresql://user:password@host[:port]/database, mariadb://… and
mysql://…

Errors never quote a text that may hold a part of the password.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from difflib import get_close_matches
from pathlib import Path

import msgspec
import sqlalchemy as sa
from sqlalchemy.exc import ArgumentError

from acemq._urls import check_host, read_scheme
from acemq.errors import ConfigurationError

from . import asyncmy_driver
from .dialects import DIALECTS, Dialect

_DEFAULT_PORTS = {"postgresql": 5432, "mariadb": 3306, "mysql": 3306}
ACEMQ_OPTIONS = ("prefix", "schema", "create_schema", "lease", "poll", "listen", "pool", "max_message", "durability",
                 "keep_dead_letters")  # fmt: skip
"""Keys of the query that are meant for acemq, and for no driver."""
_ASYNCPG_OPTIONS = ("ssl", "host", "port", "user", "password", "database", "dsn", "passfile", "service", "servicefile",
                    "krbsrvname", "gsslib", "target_session_attrs", "prepared_statement_cache_size")  # fmt: skip
_DRIVERS = {
    "postgresql": {"", "asyncpg", "psycopg"},
    "mariadb": {"", "asyncmy"},
    "mysql": {"", "asyncmy"},
    "sqlite": {"", "aiosqlite", "pysqlite"},
}


class Address(msgspec.Struct, frozen=True):
    dialect: Dialect
    url: sa.URL
    """With its driver. On MariaDB and MySQL, its query has the options of that driver."""
    endpoint: str
    """Host, port and database for logs and errors, without user and password."""
    path: str = ""
    """Path of the SQLite file."""

    @property
    def has_tls(self) -> bool:
        """Whether the options in the URL make the driver use TLS."""
        return asyncmy_driver.asks_for_tls(self.url.query)

    def __repr__(self) -> str:
        return f"<Address {self.endpoint}>"


def parse(url: object) -> tuple[Address, dict[str, str]]:
    """Return the address and the remaining options of a URL. Refuses a wrong URL before any I/O."""
    scheme, rest = read_scheme(url)
    name, _, driver = scheme.partition("+")
    dialect = DIALECTS.get(name)
    if dialect is None:
        raise ConfigurationError(f"scheme {scheme!r} must be one of {', '.join(f'{each}://' for each in DIALECTS)}")
    if driver not in _DRIVERS[name]:
        known = ", ".join(f"{name}+{each}://" for each in sorted(_DRIVERS[name] - {""}))
        raise ConfigurationError(f"acemq does not use the driver {driver!r}; write {name}:// or {known}")
    if (
        driver != "psycopg" and "," in rest.rpartition("@")[2].partition("/")[0]
    ):  # drivers would try one after the other
        raise ConfigurationError("the URL names several hosts; name one, or give an engine= that knows them all")
    parsed = parse_database_url(f"{scheme}://{rest}")
    query = _query_of(parsed)
    plain = parsed.set(query={})
    if name == "sqlite":
        return _file_address(dialect, plain, rest), query
    if not parsed.host or not parsed.database:
        what = "host" if not parsed.host else "database"
        socket = "; for a socket in a folder give engine=, and here any host" if "host" in query else ""
        raise ConfigurationError(f"the URL names no {what}; write {name}://user:password@host/database{socket}")
    if ":" not in parsed.host:
        for host in parsed.host.split(","):
            check_host(host)
    chosen = plain.set(drivername=f"{name}+{driver}" if driver else dialect.driver)
    if dialect.kind == "mysql":
        of_driver = {key: query.pop(key) for key in tuple(query) if key in asyncmy_driver.URL_OPTIONS}
        for key in sorted(query.keys() - ACEMQ_OPTIONS):
            if similar := get_close_matches(key, asyncmy_driver.URL_OPTIONS, n=1, cutoff=0.75):
                raise ConfigurationError(f"query key {key!r} of the URL is unknown; the driver has {similar[0]}")
        chosen = with_driver_options(chosen, of_driver)
    port = parsed.port or _DEFAULT_PORTS[name]
    host = f"[{parsed.host}]" if ":" in parsed.host else parsed.host
    return Address(dialect, chosen.set(port=port), f"{host}:{port}/{parsed.database}"), query


def with_driver_options(url: sa.URL, more: Mapping[str, str] | None = None) -> sa.URL:
    """Return the URL of a server with its own and `more` options, as its driver names them. Refuses those that the
    driver would fail on."""
    query, driver = _query_of(url) | dict(more or {}), url.get_driver_name()
    if driver == "asyncmy":
        _check_keys(query, asyncmy_driver.URL_OPTIONS, "is unknown to asyncmy; leave it out")
        asyncmy_driver.check_url_options(query)
    elif driver == "asyncpg":
        query = {"ssl" if key == "sslmode" else key: value for key, value in query.items()}
        _check_keys(query, _ASYNCPG_OPTIONS, "is unknown to asyncpg; for options of libpq, write postgresql+psycopg://")
    elif driver == "psycopg":
        query = {"sslmode" if key == "ssl" else key: value for key, value in query.items()}
    # A key may be repeated, as `host` is for several hosts.
    return url.set(query={key: url.query.get(key, value) if key == "host" else value for key, value in query.items()})


def _check_keys(query: Collection[str], known: Collection[str], fault: str) -> None:
    for key in query:
        if key not in known:
            raise ConfigurationError(f"query key {key!r} of the URL {fault}")


def _query_of(url: sa.URL) -> dict[str, str]:
    return {key: value if isinstance(value, str) else value[-1] for key, value in url.query.items()}


def _file_address(dialect: Dialect, url: sa.URL, rest: str) -> Address:
    path = url.database or ""
    if url.host or url.username:
        raise ConfigurationError(f"a SQLite URL has three slashes and no host: sqlite:///{path or url.host}")
    if path in ("", ":memory:") or path.startswith("file:"):
        raise ConfigurationError(
            "a database in memory would be lost with the process, and no other process could use it: name a file, "
            "sqlite:///messages.db or sqlite:////absolute/messages.db, or write memory:// for a broker in this process"
        )
    return Address(dialect, url.set(drivername=dialect.driver), f"sqlite:///{path}", str(Path(path).absolute()))


def parse_database_url(url: str) -> sa.URL:
    """Parse the URL. Refuses what SQLAlchemy cannot parse, or would parse differently than meant. Errors never quote
    the URL."""
    scheme, _, rest = url.partition("://")
    name = scheme.partition("+")[0]
    if name != "sqlite" and rest != rest.rstrip():
        raise ConfigurationError("the URL ends with white space, perhaps the new line of a file; strip() it")
    # With an unescaped '@' in the password, half of it would pass for the host, and be shown.
    splits_password = rest.count("@") > 1 and "/" in rest.rpartition("@")[2]
    try:
        if name == "sqlite" or not splits_password:
            return sa.make_url(url)
    except (ArgumentError, ValueError):
        pass
    raise ConfigurationError(
        f"this is not the URL of a database; write {name}://user:password@host/database, and in a password "
        "'/', '?', '#', '@' are written %2F, %3F, %23, %40"
    )
