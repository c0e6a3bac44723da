"""Reads the URL of a database, for the transport, the stores and the commands.

sqlite:///relative.db, sqlite:////absolute.db, postgresql://user:password@host[:port]/database, mariadb://… and
mysql://…

If the URL names another driver of SQLAlchemy, such as `+psycopg2` or `+pymysql`, acemq uses its own. Only
`acemq outbox` uses the named one.

`tls=` and the keys `tls_…` may be combined with a driver's mode unless they weaken or contradict it, and are refused
beside its other keys for TLS. `sslrootcert=system` trusts the system's authorities, as MariaDB and MySQL do by default.
There, `ssl=true` means `ssl-mode=VERIFY_IDENTITY`. psycopg cannot check a `Tls(server_name=…)`.

Errors never quote a text that may hold a part of the password.
"""

import re
from collections.abc import Collection, Generator, Mapping
from contextlib import contextmanager
from difflib import get_close_matches
from pathlib import Path

import msgspec
import sqlalchemy as sa
from sqlalchemy.exc import ArgumentError, NoSuchModuleError

from acemq._util.urls import check_host, option_hint, read_scheme, tls_hint
from acemq.core.security import Tls
from acemq.core.security.tls import TLS_KEYS, split_tls
from acemq.errors import ConfigurationError, MissingExtraError

from . import asyncmy_driver, postgresql_drivers
from .dialects import DIALECTS, Dialect

ACEMQ_OPTIONS = ("prefix", "schema", "create_schema", "lease", "poll", "listen", "pool", "max_message", "durability",
                 "keep_dead_letters")  # fmt: skip
"""Keys of the query that are meant for acemq, and for no driver."""
_AT_IN_HOST = re.compile(r"[^:@/?]*:[^@]*@[^/?@]*@")
_DEFAULT_PORTS = {"postgresql": 5432, "mysql": 3306}
_OWN_DRIVERS = {"postgresql": ("asyncpg", "psycopg"), "mysql": ("asyncmy",), "sqlite": ("pysqlite", "aiosqlite")}
_OTHER_DRIVERS = {
    "postgresql": ("psycopg2", "psycopg2cffi", "psycopg_async", "pg8000"),
    "mysql": ("pymysql", "aiomysql", "mysqldb", "mysqlconnector", "mariadbconnector"),
    "sqlite": (),
}
"""Drivers that an application may name for its own engine. acemq connects through its own."""


class Address(msgspec.Struct, frozen=True):
    dialect: Dialect
    url: sa.URL
    """The URL, which names its driver. Its query has the options of that driver."""
    endpoint: str
    """Host, port and database for logs and errors, without user and password."""
    path: str = ""
    """Path of the SQLite file."""
    may_change_driver: bool = False
    """Whether psycopg could serve this URL in place of asyncpg."""
    as_libpq: bool = False
    """Whether the URL names psycopg. Its options then mean what they mean to libpq, even if that is less safe."""
    tls: Tls | None = None
    """The TLS settings of the query that are not the driver's."""

    @property
    def tls_mode(self) -> str:
        """The mode of TLS that the URL names, in lower case; empty if it names none."""
        return str(self.url.query.get("sslmode", self.url.query.get("ssl_mode", "")))

    @property
    def tls_of_driver(self) -> Tls | None:
        """Whether the driver's own keys make it encrypt, and check the certificate. It has none of their files."""
        driver = asyncmy_driver if self.dialect.kind == "mysql" else postgresql_drivers
        if not driver.asks_for_tls(self.url.query):
            return None
        return Tls() if driver.checks_certificate(self.url.query) else Tls.unverified_for_testing()

    def __repr__(self) -> str:
        return f"<Address {self.endpoint}>"


def parse(url: object, *, lenient: bool = False) -> tuple[Address, dict[str, str]]:
    """Return the address of a URL, and its options for acemq. Refuses a wrong URL before any I/O.

    `lenient`: as SQLAlchemy would, use any driver that the URL names, and leave a missing host or database to it.
    """
    scheme, rest = read_scheme(url)
    name, _, driver = scheme.partition("+")
    dialect = DIALECTS.get(name)
    if dialect is None:
        raise ConfigurationError(f"scheme {scheme!r} must be one of {', '.join(f'{each}://' for each in DIALECTS)}")
    own = _OWN_DRIVERS[dialect.kind]
    if not lenient and driver not in ("", *own, *_OTHER_DRIVERS[dialect.kind]):
        known = ", ".join(f"{name}+{each}://" for each in own)
        raise ConfigurationError(f"acemq does not use the driver {driver!r}; write {name}:// or {known}")
    if not (lenient or driver == "psycopg") and "," in rest.rpartition("@")[2].partition("/")[0]:
        raise ConfigurationError("the URL names several hosts; name one, or give an engine= that knows them all")
    parsed = _split(scheme, rest)
    tls, query = _split_query(parsed, rest, leave=TLS_KEYS if name == "sqlite" else asyncmy_driver.URL_OPTIONS)
    is_foreign = lenient and driver not in ("", *own) and tls is None  # another driver would not get the settings
    options = {key: query.pop(key) for key in tuple(query) if key in ACEMQ_OPTIONS}
    if name == "sqlite":
        _check_file(parsed)
        _check_keys(query, query if lenient else ("timeout",))
        parsed = parsed.set(drivername=scheme if is_foreign else dialect.driver, query=query)
        return Address(dialect, parsed, endpoint_of(parsed), str(Path(parsed.database or "").absolute())), options
    if not lenient:
        _check_server(name, parsed)
    chosen = driver if is_foreign or driver in own else ""
    if dialect.kind == "mysql" and not is_foreign:
        query = asyncmy_driver.read_url_options(query)
        _check_keys(query, asyncmy_driver.URL_OPTIONS)
    elif not is_foreign:
        query = postgresql_drivers.read_url_options(query, as_libpq=driver == "psycopg")
        chosen = _postgresql_driver(chosen, query)
    hosts = {"host": parsed.query["host"]} if "host" in query else {}  # the key is repeated for several hosts
    port = parsed.port or (_DEFAULT_PORTS[dialect.kind] if parsed.host and not lenient else None)
    parsed = parsed.set(drivername=f"{name}+{chosen or own[0]}", port=port, query={**query, **hosts})
    may_change = name == "postgresql" and not chosen and postgresql_drivers.ONLY_ASYNCPG.isdisjoint(query)
    return Address(
        dialect, parsed, endpoint_of(parsed), may_change_driver=may_change, as_libpq=driver == "psycopg", tls=tls
    ), options


def _split_query(url: sa.URL, text: str, *, leave: Collection[str]) -> tuple[Tls | None, dict[str, str]]:
    """Split the query as `split_tls` does, and keep the last value of each key."""
    # SQLAlchemy drops a key without a value, which must not turn TLS off.
    without_value = re.findall(r"[?&](\w+)=?(?=&|$)", text if url.password is None else text.partition("@")[2])
    query = {key: "" for key in without_value if key in TLS_KEYS and key not in leave}
    query |= {key: value if isinstance(value, str) else value[-1] for key, value in url.query.items()}
    return split_tls(query, leave=leave)


def endpoint_of(url: sa.URL) -> str:
    """Name the database of a URL, without user and password."""
    if url.get_backend_name() == "sqlite":
        return f"sqlite:///{url.database}"
    host = f"[{url.host}]" if url.host and ":" in url.host else url.host or ""
    return f"{host}{f':{url.port}' if url.port else ''}/{url.database or ''}"


def _postgresql_driver(named: str, query: Mapping[str, str]) -> str:
    """Return the driver that the URL names or its options need; empty if it leaves the choice."""
    others = sorted(query.keys() - postgresql_drivers.ASYNCPG_OPTIONS)
    if named == "psycopg" or (others and not named and postgresql_drivers.has_psycopg()):
        with needing_driver("postgresql+psycopg"):
            _check_keys(query, postgresql_drivers.psycopg_options())
        return "psycopg"
    if others:
        raise ConfigurationError(
            f"query key {others[0]!r} of the URL is unknown to asyncpg; for options of libpq, write "
            f"postgresql+psycopg://{tls_hint(others[0])}"
        )
    return named


def _check_keys(query: Collection[str], of_driver: Collection[str]) -> None:
    for key in query:
        if key not in of_driver:
            similar = get_close_matches(key, [*ACEMQ_OPTIONS, *of_driver], n=1, cutoff=0.75)
            hint = option_hint(key) or (f". Did you mean {similar[0]}?" if similar else "")
            if similar and similar[0] in of_driver:
                hint = f", and the driver has {similar[0]}"
            known = ", ".join(ACEMQ_OPTIONS)
            raise ConfigurationError(f"query key {key!r} of the URL is unknown; known are {known}{hint}")


def _check_server(name: str, url: sa.URL) -> None:
    has_host = url.host or url.query.keys() & {"host", "unix_socket"}
    if not has_host or not url.database:
        what = "database" if has_host else "host"
        raise ConfigurationError(f"the URL names no {what}; write {name}://user:password@host/database")
    if url.host and ":" not in url.host:
        for host in url.host.split(","):
            check_host(host)


def _check_file(url: sa.URL) -> None:
    path = url.database or ""
    if url.host or url.port or url.username or url.password:
        name = "" if url.username or url.password else path or url.host  # both may be the end of a password
        raise ConfigurationError(f"a SQLite URL has three slashes and no host: sqlite:///{name or 'messages.db'}")
    if "\0" in path:
        raise ConfigurationError("the name of the file in the URL has a NUL character; remove it")
    if path in ("", ":memory:") or path.startswith("file:"):
        raise ConfigurationError(
            "a database in memory would be lost with the process, and no other process could use it: name a file, "
            "sqlite:///messages.db or sqlite:////absolute/messages.db. For one process, write memory:// as the broker, "
            "or use MemoryJobStore()"
        )


def _split(scheme: str, rest: str) -> sa.URL:
    """Refuse what SQLAlchemy cannot parse, or would parse differently than meant."""
    name = scheme.partition("+")[0]
    if rest[-1:].isspace() or rest.rpartition("@")[2].partition("?")[0][-1:].isspace():
        raise ConfigurationError("the URL ends with white space, perhaps the new line of a file; strip() it")
    # With an unescaped '@' in the password, half of it would pass for the host, and be shown.
    splits_password = rest.count("@") > 1 and ("/" in rest.rpartition("@")[2] or bool(_AT_IN_HOST.match(rest)))
    # The same happens to a password in the query, if a port or no path comes before it.
    splits_password |= bool(re.match(r"[^:/@]*(:[^@]*)?[?&]\w*password=[^@&]*@", rest))
    try:
        if name == "sqlite" or not splits_password:
            return sa.make_url(f"{scheme}://{rest}")
    except ArgumentError, ValueError:
        pass
    raise ConfigurationError(
        f"this is not the URL of a database; write {name}://user:password@host/database, and in a password "
        "'/', '?', '#', '@' are written %2F, %3F, %23, %40"
    )


@contextmanager
def making_engine(url: sa.URL) -> Generator[None]:
    """Translate errors as `needing_driver` does, while SQLAlchemy converts the query's values for the driver."""
    try:
        with needing_driver(url.drivername):
            yield
    except ConfigurationError:
        raise
    except ArgumentError, ValueError:  # its text may show a password
        parts = ", ".join(["the scheme", *sorted(url.query)])
        raise ConfigurationError(f"SQLAlchemy refuses a value in the URL; correct one of these: {parts}") from None


@contextmanager
def needing_driver(scheme: str) -> Generator[None]:
    """Turn a failed import of a driver into the error that names the extra."""
    try:
        yield
    except ModuleNotFoundError, NoSuchModuleError:
        extra = {"postgresql": "postgres", "sqlite": "sql"}.get(scheme.partition("+")[0], "mysql")
        raise MissingExtraError(f"{scheme}://", extra) from None
