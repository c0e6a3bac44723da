"""The drivers of PostgreSQL: their options in a URL, which have the names of libpq, and how they log in."""

import os
import ssl
from collections.abc import Collection, Mapping
from importlib import import_module
from importlib.util import find_spec
from typing import Any
from urllib.parse import urlencode

from acemq._drivers.reads import reuse_read_buffer
from acemq._util.aio.event_loops import LOOP_VARIABLE
from acemq.core.reasons import failure_text
from acemq.core.security import Tls
from acemq.errors import ConfigurationError, SecurityError

_FILES = ("sslrootcert", "sslcert", "sslkey", "sslcrl")
_IN_DSN = (*_FILES, "sslpassword", "sslnegotiation", "ssl_min_protocol_version", "ssl_max_protocol_version",
           "application_name", "options")  # fmt: skip
"""Options that asyncpg reads from a DSN, and has no arguments for."""
ONLY_ASYNCPG = frozenset({"database", "dsn", "servicefile", "prepared_statement_cache_size"})
ASYNCPG_OPTIONS = frozenset((*_IN_DSN, *ONLY_ASYNCPG, "sslmode", "host", "port", "user", "password", "passfile",
                             "service", "krbsrvname", "gsslib", "target_session_attrs", "connect_timeout"))  # fmt: skip
_ASYNCPG_CONNECT_SECONDS = 60
"""The default of the driver."""
_MODES = ("disable", "allow", "prefer", "require", "verify-ca", "verify-full")
REFUSED_LOOP = (
    "psycopg does not run on the default event loop of Windows, ProactorEventLoop. Choose a selector loop, which "
    f"cannot start subprocesses: set the variable {LOOP_VARIABLE}=selector, and where your own code starts the loop, "
    "use asyncio.SelectorEventLoop. Or use asyncpg: leave out the options that only libpq knows, such as "
    "channel_binding, and begin a URL with postgresql+asyncpg://"
)


def has_psycopg() -> bool:
    return find_spec("psycopg") is not None


def is_refused_loop(error: BaseException) -> bool:
    """Whether psycopg has refused the event loop, in its words or in ours. No later attempt can succeed."""
    return "ProactorEventLoop" in str(error)


def psycopg_options() -> Collection[str]:
    of_libpq = import_module("psycopg.pq").Conninfo.get_defaults()
    return {"autocommit", "prepare_threshold", *(each.keyword.decode() for each in of_libpq)}


def read_url_options(given: Mapping[str, str], *, as_libpq: bool) -> dict[str, str]:
    """Return the options with `ssl` as `sslmode`. Unless `as_libpq`, a file for TLS implies the mode `require`."""
    query = dict(given)
    modes = {query.pop(key).replace("_", "-") for key in ("ssl", "sslmode") if key in query}
    if len(modes) > 1:
        raise SecurityError("ssl and sslmode of the URL differ; leave one of them out", setting="tls")
    if modes:
        mode = modes.pop()
        query["sslmode"] = {"true": "require", "false": "disable"}.get(mode, mode)
        if query["sslmode"] not in _MODES:
            raise ConfigurationError(f"sslmode={mode!r} must be one of {', '.join(_MODES)}")
    elif query.get("sslrootcert") == "system":
        query["sslmode"] = "verify-full"
    elif query.keys() & _FILES and not (as_libpq or query.keys() & {"service", "dsn"} or "PGSSLMODE" in os.environ):
        query["sslmode"] = "require"  # the drivers' default would also connect in the clear
    if not (as_libpq or query.get("connect_timeout", "0").lstrip("-").isdecimal()):
        raise ConfigurationError(f"connect_timeout={query['connect_timeout']!r} must be a whole number of seconds")
    return query


def asks_for_tls(query: Mapping[str, Any]) -> bool:
    return query.get("sslmode") in _MODES[3:]


def checks_certificate(query: Mapping[str, Any]) -> bool:
    """Whether the driver checks the server's certificate, given a query that asks for TLS.

    The mode `require` checks only if the driver finds an authority.
    """
    if query["sslmode"] != "require" or query.keys() & {"sslrootcert", "service", "dsn"}:
        return True
    return os.path.isfile(os.environ.get("PGSSLROOTCERT") or os.path.expanduser("~/.postgresql/root.crt"))


async def connect_asyncpg(parameters: dict[str, Any]) -> Any:
    # For libpq, this word means the authorities of the system.
    if parameters.get("sslrootcert") == "system":
        parameters |= {"sslrootcert": ssl.get_default_verify_paths().cafile or "system", "sslmode": "verify-full"}
    if mode := parameters.pop("sslmode", None):
        parameters.setdefault("ssl", mode)
    seconds = int(parameters.pop("connect_timeout", 0))
    parameters["timeout"] = within = seconds if seconds > 0 else _ASYNCPG_CONNECT_SECONDS
    if in_dsn := {key: parameters.pop(key) for key in _IN_DSN if key in parameters}:
        dsn = parameters.get("dsn", "postgresql://")
        parameters["dsn"] = f"{dsn}{'&' if '?' in dsn else '?'}{urlencode(in_dsn)}"
    try:
        connection = await import_module("asyncpg").connect(**parameters)
    except TimeoutError as error:
        raise TimeoutError(failure_text(error, within=within)) from None
    reuse_read_buffer(getattr(connection, "_transport", None))
    return connection


async def connect_psycopg(parameters: dict[str, Any], tls: Tls | None) -> Any:
    """psycopg has its own OpenSSL, and takes no context."""
    if tls is not None:
        options = {
            "sslmode": "verify-full" if tls.is_verified else "require",
            "sslrootcert": tls.ca_file or ("system" if tls.is_verified else None),
            "sslcert": tls.cert_file,
            "sslkey": tls.key_file or tls.cert_file,
            "sslpassword": tls.key_password,
            "ssl_min_protocol_version": f"TLSv{tls.minimum}",
        }
        parameters |= {option: value for option, value in options.items() if value is not None}
    return await import_module("psycopg").AsyncConnection.connect(**parameters)


def missing_file(query: Mapping[str, Any], driver: str) -> str | None:
    """Return the option for TLS that names no file. libpq would check no certificate, and asyncpg not name the file."""
    keys = ("sslrootcert",) if driver == "psycopg" else _FILES  # a missing sslcert switches off libpq's default one
    named = [key for key in keys if query.get(key, "system") != "system" and query.get("sslmode") not in _MODES[:3]]
    return next((f"{key}={query[key]}" for key in named if not os.path.isfile(query[key])), None)
