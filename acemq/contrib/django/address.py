"""The two ways into a database of Django: the connection of its driver, and a URL for connections of acemq."""

import os
from collections.abc import Mapping
from typing import Any, cast

import sqlalchemy as sa
from django.db import connections

from acemq._drivers.sql.asyncmy_driver import URL_OPTIONS
from acemq._drivers.sql.borrowed_connection import is_driver_connection
from acemq._drivers.sql.driver_connection import LOGIN_READ_TIMEOUT
from acemq.errors import ConfigurationError

VENDORS = ("postgresql", "mysql", "sqlite")
_NOT_FOR_LIBPQ = frozenset({
    "assume_role", "client_encoding", "context", "cursor_factory", "isolation_level", "pool", "prepare_threshold",
    "server_side_binding",
})  # fmt: skip
"""Keys of `OPTIONS` that concern only Django's own connections to PostgreSQL."""
_SOCKET_FOLDERS = ("/var/run/postgresql", "/run/postgresql", "/tmp")
"""The folders in which the builds of libpq look for a server without a host."""


def driver_connection(alias: str) -> Any:
    """Return the connection of the driver, after the checks that Django makes before a query."""
    database = connections[alias]
    database.validate_no_broken_transaction()
    with database.cursor():
        if not is_driver_connection(database.connection):
            raise ConfigurationError(
                f"acemq cannot use the driver of database {alias!r}; install psycopg 3, mysqlclient or PyMySQL"
            )
        return database.connection


def url_of(vendor: str, alias: str, database: Mapping[str, Any]) -> str:
    """`database`: the entry of `DATABASES`, with Django's defaults."""
    options: Mapping[str, Any] = database["OPTIONS"]
    if not (name := str(database["NAME"] or "")):
        raise ConfigurationError(
            f"DATABASES[{alias!r}] has no NAME, so a worker cannot find it; give its URL as 'url' in OPTIONS of TASKS"
        )
    if vendor == "sqlite":
        query = {"timeout": str(options["timeout"])} if "timeout" in options else {}
        return sa.URL.create(vendor, database=name, query=query).render_as_string()
    host = str(database["HOST"] or "")
    port = str(database["PORT"] or "")
    query = _of_postgresql(options, host, port) if vendor == "postgresql" else _of_mysql(options, host)
    is_in_query = not query.keys().isdisjoint(("host", "service", "unix_socket"))
    url = sa.URL.create(
        vendor,
        username=database["USER"] or None,
        password=database["PASSWORD"] or None,
        host=None if is_in_query else host or "localhost",
        port=None if is_in_query or not port else int(port),
        database=name,
        query=query | ({"password": database["PASSWORD"]} if database["PASSWORD"] and not database["USER"] else {}),
    )
    return url.render_as_string(hide_password=False)


def _of_postgresql(options: Mapping[str, Any], host: str, port: str) -> dict[str, str]:
    query = {key: str(value) for key, value in options.items() if key not in _NOT_FOR_LIBPQ and value is not None}
    if role := options.get("assume_role"):
        query["options"] = f"{query.get('options', '')} -c role={role}".lstrip()
    if not host or host.startswith("/") or "," in host:
        query.setdefault("host", host or os.environ.get("PGHOST") or _socket_folder(port))
        query.update({"port": port} if port else {})
    return query


def _socket_folder(port: str) -> str:
    socket = f".s.PGSQL.{port or os.environ.get('PGPORT') or 5432}"
    return next((each for each in _SOCKET_FOLDERS if os.path.exists(f"{each}/{socket}")), _SOCKET_FOLDERS[0])


def _of_mysql(options: Mapping[str, Any], host: str) -> dict[str, str]:
    tls = options.get("ssl")
    files: Mapping[str, Any] = cast("Mapping[str, Any]", tls) if isinstance(tls, Mapping) else {}
    given = {**options, **{f"ssl_{key}": value for key, value in files.items()}}
    if given.get("read_timeout") is LOGIN_READ_TIMEOUT:
        del given["read_timeout"]
    if tls and not given.keys() & {"ssl_ca", "ssl_capath"}:  # Django's connection is encrypted, so this one must be
        given.setdefault("ssl_mode", "required")
    # The store needs its own character set, and its own way to end transactions.
    query = {key: str(given[key]) for key in given.keys() & URL_OPTIONS - {"ssl", "charset", "autocommit"}}
    if query.get("ssl_mode", "").upper() == "PREFERRED":  # the default of mysqlclient, which asyncmy lacks
        del query["ssl_mode"]
    return query | ({"unix_socket": host} if host.startswith("/") else {})
