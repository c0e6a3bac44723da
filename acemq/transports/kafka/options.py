"""The URL of a cluster, and the options of the transport."""

import re
from collections.abc import Callable, Mapping
from datetime import timedelta
from urllib.parse import unquote

import msgspec
from msgspec.structs import replace

from acemq._drivers.credentials import as_source
from acemq._util.urls import check_host, is_number, parse_number, read_query, read_scheme
from acemq.core.clock import SYSTEM, Clock, check_duration
from acemq.core.retry import Backoff
from acemq.core.security import Credentials, CredentialsSource, Tls
from acemq.core.security.tls import split_tls, tls_of_scheme
from acemq.core.transport import TransportState
from acemq.errors import ConfigurationError, SecurityError
from acemq.transports.base.options import (
    COMMON_CHECKS,
    OptionCheck,
    QueryParser,
    check_between,
    keep_text,
    merge_options,
    parse_seconds,
)

DEFAULT_PORT = 9092
DEFAULT_MAX_MESSAGE = 1_000_000
"""A little less than a topic takes by default."""
MECHANISMS = ("plain", "scram-sha-256", "scram-sha-512", "oauthbearer")

_NODE = re.compile(r"(?:\[([0-9a-fA-F:.]+)\]|([^:]*))(?::(.*))?", re.DOTALL)
_EXTENSIONS = "sasl.oauthbearer.extensions"
_EXTENSION = re.compile(r"(?!auth=)[A-Za-z]+=[ -~]+")
"""RFC 7628, section 3.1."""
_OWN_SETTINGS = {
    r"(request\.required\.)?acks|enable\.(idempotence|gapless.*)|(message\.send\.max\.)?retries|delivery\.report.*": (
        "a confirmed message could be lost, doubled or overtaken"
    ),
    r"(enable\.)?auto\.(commit|offset).*|enable\.partition\.eof|isolation\.level|offset\.store\..*": (
        "acemq commits only what is handled, and reads only committed records"
    ),
    r"group\..*|partition\.assignment\.strategy|max\.poll\.interval\.ms": "acemq runs a group for each queue",
    r"partitioner": "a key must go where Java's client puts it",
    r"allow\.auto\.create\.topics": "a misspelt name would create a topic that no program reads",
    r"transaction.*": "acemq does not use Kafka's transactions. Use an outbox",
    r"bootstrap\.servers|metadata\.broker\.list": "the hosts come before the query",
    r"security\.protocol|enable\.ssl\..*|ssl\.endpoint\..*": "write kafkas:// and the keys tls_… instead",
    r"sasl\.(mechanisms?|username|password)": "write user:password@ and sasl= instead",
    r"session\.timeout\.ms": "write session_timeout= in seconds instead",
    r"message\.max\.bytes": "write max_message= instead",
}
"""Settings of the client that do not pass through, each with the reason."""


class KafkaAddress(msgspec.Struct, frozen=True):
    nodes: tuple[tuple[str, int], ...]
    settings: Mapping[str, str]
    """Further settings of the client, from the query. They may hold secrets."""

    @property
    def uses_oidc(self) -> bool:
        """Whether the client itself asks an identity provider for its tokens."""
        return self.settings.get("sasl.oauthbearer.method", "").lower() == "oidc"

    def oauth_extensions(self) -> dict[str, str]:
        listed = self.settings.get(_EXTENSIONS, "")
        pairs = [each.strip().partition("=") for each in listed.split(",") if listed]
        if not all(_EXTENSION.fullmatch("".join(each)) for each in pairs):
            raise ConfigurationError(f"{_EXTENSIONS} must be a list such as logicalCluster=lkc-1,identityPoolId=pool-1")
        return {name: value for name, _, value in pairs}

    def __repr__(self) -> str:
        return ",".join(node_name(host, port) for host, port in self.nodes)


class KafkaOptions(msgspec.Struct, frozen=True, kw_only=True):
    """Options of the transport. Those from `prefix` on can also stand in the query of the URL."""

    name: str = "acemq"
    clock: Clock = SYSTEM
    reconnect: Backoff = Backoff()
    on_change: Callable[[TransportState], None] | None = None
    credentials: CredentialsSource | None = None
    tls: Tls | None = None
    prefix: str = ""
    """Beginning of the names of all topics and groups, such as `shop.`."""
    sasl: str = "plain"
    """Mechanism of the login: `plain`, `scram-sha-256`, `scram-sha-512` or `oauthbearer`."""
    partitions: int = 8
    """Partitions of a new queue or exchange that declares no number."""
    session_timeout: timedelta = timedelta(seconds=10)
    """Time after which the partitions of a silent process go to the others."""
    max_message: int = DEFAULT_MAX_MESSAGE
    """Largest message in bytes, headers included."""


def node_name(host: str, port: int) -> str:
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def read_url(url: str, given: Mapping[str, object]) -> tuple[KafkaAddress, KafkaOptions]:
    """Return the address and the checked options. No error shows a password."""
    scheme, rest = read_scheme(url)
    if scheme not in ("kafka", "kafkas"):
        raise ConfigurationError(f"unknown scheme {scheme!r}; write kafka://, or kafkas:// for TLS")
    authority, _, query_text = rest.partition("?")
    if "@" in query_text:
        raise ConfigurationError("the URL has an '@' after its '?'; in a password write '?' as %3F, and '@' as %40")
    login, _, hosts = authority.rpartition("@")
    nodes = tuple(map(_read_node, hosts.removesuffix("/").split(",")))
    tls_in_url, query = split_tls(read_query(query_text))
    settings = _take_settings(query)
    options = merge_options(KafkaOptions, "Kafka", query, given, parsers=QUERY_PARSERS, checks=_OPTION_CHECKS)
    tls = tls_of_scheme(tls_in_url, options.tls, is_encrypted=scheme == "kafkas", scheme="kafkas")
    _check_tls(tls)
    credentials = as_source(options.credentials) or _read_login(login)
    address = KafkaAddress(nodes, settings)
    is_oauth = options.sasl.lower() == "oauthbearer"
    if is_oauth:
        address.oauth_extensions()  # This call refuses a bad list before any client needs it.
    if credentials is None and ("sasl" in query or "sasl" in given) and not (is_oauth and address.uses_oidc):
        raise ConfigurationError(f"sasl={options.sasl} needs a login; write user:password@, or give credentials=")
    return address, replace(options, tls=tls, credentials=credentials, sasl=options.sasl.lower())


def _read_node(text: str) -> tuple[str, int]:
    found = _NODE.fullmatch(text)
    if found is None or not text or "/" in text:
        raise ConfigurationError("a Kafka URL has hosts and no path, as in kafka://host1:9092,host2:9092?prefix=shop.")
    port = str(DEFAULT_PORT) if found[3] is None else found[3]
    if not is_number(port) or not 0 < int(port) < 65_536:
        raise ConfigurationError("a port in the URL must be a number from 1 to 65535")
    return found[1] or check_host(found[2]), int(port)


def _read_login(login: str) -> Credentials | None:
    if not login:
        return None
    user, _, password = login.partition(":")
    if not user or not password:
        raise ConfigurationError("the login in the URL lacks a user or a password; write kafka://user:password@host")
    return Credentials(unquote(user), unquote(password))


def _take_settings(query: dict[str, str]) -> dict[str, str]:
    """Remove the settings of the client from the query, and return them."""
    for key in query:
        for pattern, reason in _OWN_SETTINGS.items():
            if re.fullmatch(pattern, key.removeprefix("topic.")):
                raise ConfigurationError(f"the setting {key} of Kafka's client cannot be changed: {reason}")
    return {key: query.pop(key) for key in list(query) if "." in key or key in ("debug", "log_level")}


def _check_tls(tls: Tls | None) -> None:
    if tls is not None and tls.server_name is not None:
        text = "Kafka's client checks each node by its advertised name, so it takes no server_name; leave it out"
        raise SecurityError(text, setting="server_name")
    if tls is not None and tls.minimum != "1.2":
        text = "Kafka's client cannot demand TLS 1.3; set ssl.enabled.protocols on the brokers instead"
        raise SecurityError(text, setting="minimum")


def _check_prefix(option: str, value: object) -> None:
    if not isinstance(value, str) or not re.fullmatch(r"[A-Za-z0-9._-]{0,100}", value):
        raise ConfigurationError(f"{option}={value!r} must have at most 100 letters of ASCII, digits, '.', '_' or '-'")


def _check_mechanism(option: str, value: object) -> None:
    if not isinstance(value, str) or value.lower() not in MECHANISMS:
        raise ConfigurationError(f"{option}={value!r} must be one of {', '.join(MECHANISMS)}")


def _check_session(option: str, value: object) -> timedelta:
    timeout = check_duration(option, value)
    if not 1 <= timeout.total_seconds() <= 300:
        raise ConfigurationError(f"{option}={timeout} must lie between 1 and 300 s")
    return timeout


QUERY_PARSERS: dict[str, QueryParser] = {
    "prefix": keep_text,
    "sasl": keep_text,
    "partitions": parse_number,
    "session_timeout": parse_seconds,
    "max_message": parse_number,
}

_OPTION_CHECKS: dict[str, OptionCheck] = {
    **COMMON_CHECKS,
    "prefix": _check_prefix,
    "sasl": _check_mechanism,
    "partitions": check_between(1, 10_000),
    "session_timeout": _check_session,
    "max_message": check_between(1_024, 32_000_000),
}
