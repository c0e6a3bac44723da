"""The driver of MariaDB and MySQL: its options in a URL, and how it logs in."""

import ssl
from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from typing import Any

from acemq._util.urls import parse_bool, parse_number
from acemq.errors import ConfigurationError, SecurityError

PUBLIC_KEY_OPTION = "allow_public_key_retrieval"

_SWITCHES = {"on": True, "y": True, "t": True, "off": False, "n": False, "f": False}
"""Further words that SQLAlchemy takes for true and false."""


def _parse_switch(option: str, value: object) -> bool:
    return parse_bool(option, _SWITCHES.get(str(value).lower(), value))


_PARSERS: dict[str, Callable[[str, str], object]] = {
    **dict.fromkeys((PUBLIC_KEY_OPTION, "ssl", "ssl_check_hostname", "enable_cleartext_plugin"), _parse_switch),
    **dict.fromkeys(("autocommit", "binary_prefix", "echo", "local_infile", "use_unicode"), _parse_switch),
    **dict.fromkeys(("client_flag", "connect_timeout", "read_timeout"), parse_number),
    **dict.fromkeys(("max_allowed_packet", "stmt_cache_size"), parse_number),
}
_TEXTS = ("charset", "init_command", "program_name", "read_default_file", "read_default_group", "sql_mode",
          "ssl_ca", "ssl_capath", "ssl_cert", "ssl_cipher", "ssl_key", "ssl_mode", "unix_socket",
          "database", "db", "host", "password", "user")  # fmt: skip
_ADDRESS = frozenset({"host", "port", "user", "password", "db", "database", "client_flag", PUBLIC_KEY_OPTION})
URL_OPTIONS = frozenset((*_PARSERS, *_TEXTS))
_SPELLINGS = {key.replace("_", "-"): key for key in _TEXTS if key.startswith("ssl_")} | {"sslmode": "ssl_mode"}
_MODES = ("disabled", "required", "verify_ca", "verify_identity")


def read_url_options(given: Mapping[str, str]) -> dict[str, str]:
    """Return the options, with those of MySQL's own clients, such as `ssl-ca`, under the driver's names.

    Refuses a value that the driver would misread: it takes the text `false` for true.
    """
    query = {_SPELLINGS.get(key, key): text for key, text in given.items()}
    if len(query) < len(given):
        raise SecurityError("the URL has an option for TLS in two spellings; leave one of them out", setting="tls")
    for key, text in query.items():
        if key in _PARSERS:
            _PARSERS[key](key, text)
    if "ssl_mode" in query:
        mode = query.pop("ssl_mode").lower().replace("-", "_")
        # PREFERRED is refused, too, because the driver cannot fall back.
        if mode not in _MODES:
            raise ConfigurationError(f"ssl-mode={mode.upper()} must be one of {', '.join(_MODES).upper()}")
        if mode == "disabled" and asks_for_tls(query):
            raise SecurityError("ssl-mode=DISABLED contradicts the other options for TLS; leave it out", setting="tls")
        query["ssl_mode"] = mode
    return query


def asks_for_tls(query: Mapping[str, Any]) -> bool:
    if query.get("ssl_mode") == "disabled":
        return False
    return any(key.startswith("ssl_") for key in query) or _parse_switch("ssl", query.get("ssl", False))


def checks_certificate(query: Mapping[str, Any]) -> bool:
    """Whether the driver checks the server's certificate, given a query that asks for TLS."""
    checks_name = _parse_switch("ssl_check_hostname", query.get("ssl_check_hostname", False))
    return query.get("ssl_mode") != "required" or checks_name or bool(query.keys() & {"ssl_ca", "ssl_capath"})


async def connect(parameters: dict[str, Any]) -> Any:
    """Connect as the driver does, but close the socket if that is interrupted."""
    arguments = _arguments(parameters)
    try:
        connection = import_module("asyncmy.connection").Connection(**arguments)  # does no I/O
    except UnicodeError:
        raise  # its text would show a part of the password
    except (TypeError, ValueError, AttributeError) as error:
        given = ", ".join(sorted(arguments.keys() - _ADDRESS))
        raise ConfigurationError(f"asyncmy refuses an option: {error}. Correct these in the URL: {given}") from None
    try:
        await connection.connect()
    except BaseException:
        connection.close()
        raise
    return connection


def _arguments(parameters: dict[str, Any]) -> dict[str, Any]:
    """SQLAlchemy converts only some options of a URL, and passes the others on as text."""
    arguments: dict[str, Any] = {
        key: _PARSERS[key](key, value) if key in _PARSERS and isinstance(value, str) else value
        for key, value in parameters.items()
    }
    mode = arguments.pop("ssl_mode", "")
    given = arguments.get("ssl")
    if given is True:  # the driver would load the system's authorities for each connection
        arguments["ssl"] = _context_without_files("verify_identity")
    elif isinstance(given, dict):  # the driver does not know `ssl_mode`
        arguments["ssl"] = _context_of(arguments["ssl"], mode)
    elif not given and mode not in ("", "disabled"):
        arguments["ssl"] = _context_without_files(mode)
    # Without TLS, MySQL's default login needs the server's public key whenever the server has not cached the password.
    # A refusal would thus come after the next restart of the server, long after the first successful test.
    arguments.setdefault(PUBLIC_KEY_OPTION, True)
    return arguments


def sendable_bytes(max_allowed_packet: int) -> int:
    """Return the length of the longest statement. The driver ends one after its second packet."""
    return min(max_allowed_packet, 32 * 2**20 - 4)


def _context_of(given: Mapping[str, Any], mode: str) -> ssl.SSLContext:
    """`given`: the options `ssl_…` of the URL, without that beginning."""
    try:
        context = ssl.create_default_context(cafile=given.get("ca"), capath=given.get("capath"))
        has_authority = "ca" in given or "capath" in given
        # Without the name, any certificate that the system trusts would pass.
        needs_name = mode == "verify_identity" or (mode == "verify_ca" and not has_authority)
        context.check_hostname = needs_name or given.get("check_hostname", not mode)
        if mode == "required" and not (context.check_hostname or has_authority):
            context.verify_mode = ssl.CERT_NONE
        if "cert" in given:
            context.load_cert_chain(given["cert"], given.get("key"))
        if "cipher" in given:
            context.set_ciphers(given["cipher"])
    except OSError as error:
        options = ", ".join(f"ssl_{key}={value}" for key, value in given.items())
        raise SecurityError(f"TLS cannot be set up with {options}: {error}. Correct the URL", setting="tls") from None
    return context


@cache
def _context_without_files(mode: str) -> ssl.SSLContext:
    return _context_of({}, mode)
