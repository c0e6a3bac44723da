"""Parses the URL of Redis.

redis://[user:password@]host[:port][/database]
redis+sentinel://[user:password@]host[:port][,host…]/service[/database]
redis+cluster://[user:password@]host[:port][,host…]

`rediss` in place of `redis` means TLS. Errors never quote a text that may hold a part of the password.
"""

import re
from collections.abc import Collection
from typing import Literal, NamedTuple
from urllib.parse import unquote

import msgspec

from acemq._util.urls import check_host, read_query, read_scheme
from acemq.core.security import Credentials, Tls
from acemq.core.security.tls import split_tls
from acemq.errors import ConfigurationError

type Mode = Literal["standalone", "sentinel", "cluster"]

_MODES: dict[str, Mode] = {"": "standalone", "sentinel": "sentinel", "cluster": "cluster"}
_NODE = re.compile(
    r"(?:\[(?P<ipv6>[0-9A-Fa-f:]{2,39}(?:\.[0-9]{1,3}){0,3})\]|(?P<host>[^:\[\]]+))(?::(?P<port>[0-9]{1,5}))?"
)
_PREFIX = re.compile(r"[A-Za-z0-9._:-]{1,64}")
_ADVICE_FOR_KEYS = {
    "db|database": "write the number as in redis://host/1",
    "user(name)?|password": "write redis://user:password@host",
    "ssl|tls": "for TLS, begin the URL with rediss, and leave the key out",
    "sentinel_.*": "write sentinel_user=… and sentinel_password=…",
}
"""Query keys of redis-py and Celery."""


class RedisNode(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class RedisAddress(msgspec.Struct, frozen=True, kw_only=True):
    mode: Mode
    nodes: tuple[RedisNode, ...]
    """The server, the sentinels, or some nodes of the cluster."""
    service: str
    """Name by which sentinels know the primary."""
    database: int
    is_encrypted: bool
    credentials: Credentials | None
    sentinel_credentials: Credentials | None
    tls: Tls | None
    """The TLS settings of the query."""

    @property
    def endpoint(self) -> str:
        """Hosts and database for logs and errors, without user and password."""
        service = f"/{self.service}" if self.service else ""
        return f"{','.join(map(str, self.nodes))}{service}/{self.database}"


def parse(url: object) -> tuple[RedisAddress, dict[str, str]]:
    """Return the address and the query options of a URL. Refuses a wrong URL before any I/O."""
    scheme, rest = read_scheme(url)
    plain, _, suffix = scheme.partition("+")
    mode = _MODES.get(suffix)
    if plain not in ("redis", "rediss") or mode is None:
        raise ConfigurationError(
            f"scheme {scheme!r} must be redis://, redis+sentinel:// or redis+cluster://, or for TLS begin with rediss"
        )
    if rest != rest.rstrip():
        raise ConfigurationError("the URL ends with white space, perhaps the new line of a file; strip() it")
    if re.search("[;,](rediss?|sentinel)://", rest):
        raise ConfigurationError("the text has several URLs; write one, as redis+sentinel://host-1,host-2/mymaster")
    login, _, rest = rest.rpartition("@")
    if re.search("[/?#]", login):
        raise ConfigurationError("the URL has '/', '?' or '#' before its '@'; in a password write %2F, %3F, %23, %40")
    rest, _, query_text = rest.partition("?")
    hosts, _, path = rest.partition("/")
    nodes = tuple(_parse_node(text, 26379 if mode == "sentinel" else 6379) for text in hosts.split(","))
    if mode == "standalone" and len(nodes) > 1:
        raise ConfigurationError(f"the URL names several hosts; write {plain}+sentinel:// or {plain}+cluster://")
    service = ""
    if mode == "sentinel":
        service, _, path = path.partition("/")
        if not service:
            raise ConfigurationError(f"the URL names no service; write {scheme}://host:26379/mymaster")
    user, colon, password = login.partition(":")
    if user and not colon:  # redis-cli reads it as a password, and redis-py as a user
        raise ConfigurationError("the URL has no ':' before its '@'; write ':password@', 'user:password@' or 'user:@'")
    tls, query = split_tls(read_query(query_text))
    sentinel_login = query.pop("sentinel_user", ""), query.pop("sentinel_password", "")
    _refuse_foreign_keys(query)
    address = RedisAddress(
        mode=mode,
        nodes=nodes,
        service=unquote(service),
        database=_parse_database(path, mode),
        is_encrypted=plain == "rediss",
        credentials=Credentials(unquote(user), unquote(password)) if user or password else None,
        sentinel_credentials=Credentials(*sentinel_login) if any(sentinel_login) else None,
        tls=tls,
    )
    return address, query


def _refuse_foreign_keys(query: Collection[str]) -> None:
    for key in query:
        for keys, advice in _ADVICE_FOR_KEYS.items():
            if re.fullmatch(keys, key):
                raise ConfigurationError(f"query key {key!r} of a Redis URL is unknown; {advice}")


def _parse_node(text: str, default_port: int) -> RedisNode:
    found = _NODE.fullmatch(text)
    if found is None or not 0 < (port := int(found["port"] or default_port)) < 65_536:
        raise ConfigurationError("the URL has no host, or a wrong port; write redis://user:password@host:6379/0")
    return RedisNode(found["ipv6"] or check_host(found["host"]), port)


def _parse_database(text: str, mode: Mode) -> int:
    if not re.fullmatch("[0-9]{0,9}", text):
        raise ConfigurationError("the database in the URL must be a number, as in redis://host/0")
    database = int(text or 0)
    if database and mode == "cluster":
        raise ConfigurationError(f"a cluster has no database {database}; leave it out, and separate data by prefix=")
    return database


def check_prefix(prefix: object) -> str:
    """Return the first part of all keys. Refuses characters that have a meaning in hash tags or patterns."""
    if not isinstance(prefix, str) or not _PREFIX.fullmatch(prefix):
        raise ConfigurationError(f"prefix={prefix!r} must be 1 to 64 letters, digits and the characters . _ : -")
    return prefix
