"""How to reach a broker: its URL, and the credentials and TLS of each attempt.

    amqp[s]://user:password@host[:port][,host[:port]…]/vhost[?heartbeat=15&tls_ca_file=…]

Errors never quote text that may contain a part of the password.
"""

import asyncio
import re
import ssl
from collections.abc import Mapping
from urllib.parse import unquote

import msgspec

from acemq._drivers.credentials import Source
from acemq._util.aio import mark_as_read, run_in_own_thread, shielded
from acemq._util.urls import check_host, is_number, option_hint, read_query
from acemq.core.clock import Clock
from acemq.core.security import Credentials, CredentialsSource, Tls, check_presented
from acemq.core.security.tls import split_tls, tls_of_scheme
from acemq.errors import ConfigurationError

# The URL


HEARTBEAT = 15
"""Default heartbeat in seconds. The connection is closed after two heartbeats without a byte."""

_PORTS = {"amqp": 5672, "amqps": 5671}
_SHAPE = re.compile(
    r"(?P<scheme>[^:/?#]*)://(?P<authority>[^/?#]*)(?P<path>/[^?#]*)?(?:\?(?P<query>[^#]*))?(?P<rest>#.*)?"
)
_HOST = re.compile(r"(?:\[(?P<v6>[0-9A-Fa-f:.%]+)\]|(?P<name>[^\[\]:@]*))(?::(?P<port>.*))?")
_NO_ESCAPE = re.compile(r"%(?![0-9A-Fa-f]{2})")
_FORM = "amqp://user:password@host:5672/vhost"

_SHARED_ANSWER_SECONDS = 1.0
"""Both connections of a transport share one answer of the source for this long."""


class Host(msgspec.Struct, frozen=True):
    name: str
    port: int

    def __str__(self) -> str:
        return f"[{self.name}]:{self.port}" if ":" in self.name else f"{self.name}:{self.port}"


class BrokerAddress(msgspec.Struct, frozen=True, kw_only=True):
    hosts: tuple[Host, ...]
    vhost: str
    user: str
    password: str
    tls: bool
    heartbeat: int
    tls_settings: Tls | None = None
    """The TLS settings in the query of the URL."""

    def __repr__(self) -> str:
        return f"<BrokerAddress {', '.join(map(self.endpoint, self.hosts))}>"

    def endpoint(self, host: Host) -> str:
        """Host and virtual host for texts: no user, no secret."""
        return f"{host}/{'' if self.vhost == '/' else self.vhost}"


def parse(url: object) -> BrokerAddress:
    """Read a URL. Raises `ConfigurationError` for an invalid one. No I/O."""
    if not isinstance(url, str):
        raise ConfigurationError(f"a broker's URL must be text such as {_FORM!r}, not {type(url).__name__}")
    if any(char.isspace() or char == "\0" for char in url):
        raise ConfigurationError(
            "a broker's URL must not hold white space: strip() a new line at its end, and write %20 in a password"
        )
    shape = _SHAPE.fullmatch(url)
    if shape is None or shape["scheme"].lower() not in _PORTS:
        raise ConfigurationError(f"a RabbitMQ URL begins with amqp:// or amqps://, for example {_FORM!r}")
    if any("@" in (shape[part] or "") for part in ("path", "query", "rest")):
        # Most likely a password with '/', '?' or '#' in it: no part of this URL can be quoted.
        raise ConfigurationError(
            "a broker's URL has '@' behind its hosts: write '/', '?', '#', '@' as %2F, %3F, %23, %40"
        )
    if shape["rest"] is not None:
        raise ConfigurationError("a broker's URL has no '#' part; write %23 in a password")
    userinfo, _, hosts = shape["authority"].rpartition("@")
    user, colon, password = userinfo.partition(":")
    scheme = shape["scheme"].lower()
    tls_settings, query = split_tls(read_query(shape["query"] or ""))
    return BrokerAddress(
        hosts=tuple(_host(text, _PORTS[scheme]) for text in hosts.split(",")),
        vhost=_decoded("virtual host", (shape["path"] or "/")[1:]) or "/",
        user=_decoded("user", user) if userinfo else "guest",
        password=_decoded("password", password) if colon else "guest",
        tls=scheme == "amqps",
        heartbeat=_heartbeat(query),
        tls_settings=tls_settings,
    )


def _host(text: str, default: int) -> Host:
    found = _HOST.fullmatch(text)
    if found is None:
        raise ConfigurationError("a host in the URL must read name, name:port or [IPv6 address]:port")
    name = found["v6"] or found["name"]
    port = found["port"]
    if not name:
        raise ConfigurationError(f"a host is empty in the URL; it reads {_FORM!r}, with commas between several hosts")
    if found["name"]:
        check_host(name)
    if port is None:
        return Host(name, default)
    if not (is_number(port) and 1 <= int(port) <= 65535):
        raise ConfigurationError(f"the port of host {name!r} must be a number from 1 to 65535")
    return Host(name, int(port))


def _heartbeat(query: Mapping[str, str]) -> int:
    for name in query:
        if name != "heartbeat":
            raise ConfigurationError(
                f"query key {name!r} of a RabbitMQ URL is not known; the only key is 'heartbeat' (seconds), beside "
                f"those for TLS{option_hint(name)}"
            )
    value = query.get("heartbeat", str(HEARTBEAT))
    if not (is_number(value) and 2 <= int(value) <= 65534):
        raise ConfigurationError(
            f"heartbeat={value!r} must be in whole seconds from 2 to 65534; the default is {HEARTBEAT}"
        )
    return int(value)


def _decoded(what: str, text: str) -> str:
    try:
        if _NO_ESCAPE.search(text):
            raise ConfigurationError(f"the {what} in the URL has a '%' without two hexadecimal digits; write %25")
        return unquote(text, errors="strict")
    except UnicodeDecodeError:
        raise ConfigurationError(f"the {what} in the URL holds escapes that are not UTF-8") from None


# Credentials and TLS


class Authenticator:
    """Asks the source of credentials, and reads the TLS files, at every attempt to connect.

    Raises `SecurityError`, which names the setting, or `NotConnected` where the source itself has failed.
    """

    def __init__(self, address: BrokerAddress, source: CredentialsSource | None, tls: Tls | None, clock: Clock) -> None:
        self.tls = tls_of_scheme(address.tls_settings, tls, is_encrypted=address.tls, scheme="amqps")
        given = source if source is not None else Credentials(address.user, address.password)
        self._source = given if isinstance(given, Credentials) else Source(given)
        self._clock = clock
        self._latest: asyncio.Task[Credentials] | None = None
        self._answered_at = 0.0
        self._served_connections: set[str] = set()
        self._requests: set[asyncio.Task[Credentials]] = set()

    async def credentials(self, connection_name: str) -> Credentials:
        """Return the current credentials. A connection never gets the same answer twice."""
        if isinstance(self._source, Credentials):
            return self._source
        latest = self._latest
        is_old = (
            latest is not None
            and latest not in self._requests  # `done()` is true a turn before `_answered_at` is set
            and self._clock.monotonic() - self._answered_at > _SHARED_ANSWER_SECONDS
        )
        if latest is None or connection_name in self._served_connections or is_old:
            self._latest = latest = asyncio.create_task(self._source())
            self._requests.add(latest)
            latest.add_done_callback(self._finished)
            self._served_connections = set()
        try:
            # A connection that gives up its attempt must not take the answer from the other, nor from its own next
            # attempt.
            return await shielded(latest, expected=Exception)
        finally:
            if latest.done() and latest is self._latest:
                self._served_connections.add(connection_name)

    async def tls_context(self) -> ssl.SSLContext | None:
        if self.tls is None:
            return None
        return await asyncio.wrap_future(run_in_own_thread(self.tls.context, "acemq TLS"))

    def server_name(self, host: Host) -> str | None:
        """Name that the certificate must have."""
        return None if self.tls is None else self.tls.server_name or host.name

    def check_certificate(self, transport: asyncio.BaseTransport, endpoint: str) -> None:
        """Make the checks that OpenSSL does not make."""
        connection: ssl.SSLObject | None = transport.get_extra_info("ssl_object")
        if connection is not None:
            check_presented(connection, endpoint)

    def close(self) -> None:
        for asking in self._requests:
            asking.cancel()
        self._latest = None

    def _finished(self, task: asyncio.Task[Credentials]) -> None:
        self._requests.discard(task)
        self._answered_at = self._clock.monotonic()
        mark_as_read(task)
