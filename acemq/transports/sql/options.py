"""Options of the transport, from keywords and from the query of the URL."""

import re
from collections.abc import Callable, Mapping
from datetime import timedelta
from typing import Any

import msgspec
from msgspec.structs import replace
lazy from sqlalchemy.ext.asyncio import AsyncEngine

from acemq._drivers.sql.address import Address
from acemq._drivers.sql.dialects import DIALECTS
from acemq._drivers.sql.engines import check_login
from acemq._drivers.sql.sqlite_file import Durability
from acemq._util.urls import parse_bool, parse_number
from acemq.core.clock import SYSTEM, Clock, check_duration, optional_duration
from acemq.core.retry import Backoff
from acemq.core.security import CredentialsSource, Tls
from acemq.core.transport import TransportState
from acemq.errors import ConfigurationError
from acemq.transports.base.options import (
    COMMON_CHECKS,
    OptionCheck,
    QueryParser,
    check_between,
    keep_text,
    merge_options,
    parse_seconds,
)

_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,30}")

MAX_MESSAGE_BYTES = 512 * 1024 * 1024
"""Largest message, headers included. Every supported database accepts this much unless it reports a lower limit."""


class DatabaseOptions(msgspec.Struct, frozen=True, kw_only=True):
    """Options of the transport. Those from `prefix` on can also stand in the query of the URL."""

    name: str = "acemq"
    clock: Clock = SYSTEM
    reconnect: Backoff = Backoff()
    on_change: Callable[[TransportState], None] | None = None
    credentials: CredentialsSource | None = None
    tls: Tls | None = None
    engine: Any = None
    """An `AsyncEngine` of the same database, for the transport to use. The transport does not dispose of it."""
    prefix: str = "acemq_"
    """First part of each table's name."""
    schema: str = ""
    """Schema of the tables on PostgreSQL. Default: the search path."""
    create_schema: bool | None = None
    """Create missing tables when connecting. Default: only on SQLite."""
    lease: timedelta = timedelta(seconds=30)
    """Time after which an unacknowledged message is delivered again, unless its lease is renewed."""
    poll: timedelta = timedelta(seconds=1)
    """Longest pause between two fetches of an idle consumer."""
    listen: bool = True
    """On PostgreSQL, wake consumers by LISTEN and NOTIFY. Impossible behind a pooler that assigns a session per
    transaction."""
    pool: int = 10
    """Connections to a server, without the one that listens."""
    max_message: int = 16 * 1024 * 1024
    """Largest message in bytes, headers included."""
    durability: Durability = "power"
    """What a confirmed message on SQLite survives. `power`: a power failure. `process`: only the end of all
    processes."""
    keep_dead_letters: timedelta | None = None
    """Time after which messages in dead-letter queues are deleted. Default: never."""


def read_options(address: Address, query: Mapping[str, str], given: Mapping[str, object]) -> DatabaseOptions:
    """Return the checked options. Refuses unknown ones by name."""
    title = address.dialect.title
    options = merge_options(DatabaseOptions, title, query, given, parsers=_QUERY_PARSERS, checks=_OPTION_CHECKS)
    tls = check_login(address if options.engine is None else None, options.tls, options.credentials)
    _check_combination(address, options)
    return replace(options, tls=tls)


def _check_combination(address: Address, options: DatabaseOptions) -> None:
    name = address.dialect.name
    if options.schema and name != "postgresql":
        raise ConfigurationError(
            f"schema={options.schema!r} is for PostgreSQL; on {address.dialect.title} the URL names the database"
        )
    if options.durability != "power" and name != "sqlite":
        raise ConfigurationError(f"durability={options.durability!r} is for SQLite; a server has a setting of its own")
    if options.engine is not None:
        if address.tls is not None:
            raise ConfigurationError(
                "the URL's keys for TLS have no use with engine=, which connects by itself: configure TLS on the engine"
            )
        if key := next(iter(address.url.query), None):
            raise ConfigurationError(
                f"query key {key!r} has no use with engine=, which connects by itself: put it into the engine's URL"
            )
        _check_engine(address, options.engine)


def _check_engine(address: Address, engine: object) -> None:
    if not isinstance(engine, AsyncEngine):
        raise ConfigurationError(f"engine={type(engine).__name__} must be an AsyncEngine")
    if address.dialect.name == "sqlite":
        raise ConfigurationError(
            "engine= has no use with sqlite://: a file is opened by its name. Send inside your transaction with "
            "transaction="
        )
    dialect = DIALECTS.get(engine.dialect.name)
    if dialect is None or dialect.kind != address.dialect.kind:
        raise ConfigurationError(f"engine= is for {engine.dialect.name}, and the URL for {address.dialect.name}")
    engine_database = engine.url.database
    if engine_database is not None and engine_database != address.url.database:
        raise ConfigurationError(
            f"engine= is for the database {engine_database!r}, and the URL names {address.url.database!r}; "
            "name the same"
        )


def _check_identifier(option: str, value: object) -> str:
    if not isinstance(value, str) or not _IDENTIFIER.fullmatch(value):
        raise ConfigurationError(
            f"{option}={value!r} must be a name of 1 to 31 letters, digits and underscores that begins with no digit"
        )
    return value


def _check_schema(option: str, value: object) -> str:
    return "" if value == "" else _check_identifier(option, value)


_QUERY_PARSERS: dict[str, QueryParser] = {
    "prefix": keep_text,
    "schema": keep_text,
    "create_schema": parse_bool,
    "lease": parse_seconds,
    "poll": parse_seconds,
    "listen": parse_bool,
    "pool": parse_number,
    "max_message": parse_number,
    "durability": keep_text,
    "keep_dead_letters": parse_seconds,
}


def _check_poll(option: str, value: object) -> timedelta:
    poll = check_duration(option, value)
    if not timedelta(milliseconds=50) <= poll <= timedelta(minutes=1):
        raise ConfigurationError(f"{option}={poll} must lie between 50 ms and a minute")
    return poll


def _check_durability(option: str, value: object) -> None:
    if value not in ("power", "process"):
        raise ConfigurationError(f"{option}={value!r} must be 'power' or 'process'")


_OPTION_CHECKS: dict[str, OptionCheck] = {
    **COMMON_CHECKS,
    "prefix": _check_identifier,
    "schema": _check_schema,
    "poll": _check_poll,
    "pool": check_between(2, 1_000),
    "max_message": check_between(1_024, MAX_MESSAGE_BYTES),
    "durability": _check_durability,
    "keep_dead_letters": optional_duration,
}
