"""URLs of all transports and stores. An input is a scheme, a password, and the rest of a URL.

Only `ConfigurationError` is raised. No error and no `repr` shows a password, even one that lacks its escapes. An
escaped password is read back unchanged. Nothing connects: any use of the network or a database is a finding.
"""

import re
import sys
from contextlib import contextmanager
from random import Random
from urllib.parse import quote

from acemq import ConfigurationError, RedisIdempotencyStore, RedisJobStore
from acemq._drivers.redis import address as redis_address
from acemq._drivers.sql import address as sql_address
from acemq._util.urls import read_scheme, without_secrets
from acemq.core.security.tls import TLS_KEYS
from acemq.core.transport_registry import transport_for
from acemq.jobs.stores.registry import backend_of
from acemq.stores.sql import DbOutboxStore
from acemq.stores.sql.store_engine import EngineSource
from acemq.transports import aws, memory, rabbitmq, redis, sql  # noqa: F401 (the runner instruments at import)
from acemq.transports.kafka import options as kafka_options
from acemq.transports.rabbitmq import address as amqp_address
from tests.fuzz.inputs import joined, texts

SECRET = "zq7xj"
"""Begins and ends each password."""
_PASSWORD_IN_QUERY = re.compile(r"([?&]\w*password=)([^&?]*)")
_LOGIN = re.compile(r"([^/?]*@|)(.*)", re.DOTALL)
_ENDS_EARLY = re.compile(r"@[^/?]*[/?]")
"""Without a path behind it, such a password makes another valid URL: postgresql://amy:pass@word/shop@host."""
_FORBIDDEN_EVENTS = ("socket.connect", "socket.get", "socket.send", "sqlite3.connect")
SCHEMES = (
    *("amqp", "amqps", "memory", "sqs", "redis", "rediss+sentinel", "redis+cluster", "sqlite", "sqlite+aiosqlite"),
    *("postgres", "postgresql+asyncpg", "postgresql+psycopg", "mysql", "mariadb+pymysql", "kafka", "kafkas"),
)

SEEDS = [
    joined("amqp", "pw", "localhost:5672,[::1]/shop?heartbeat=15"),
    joined("amqps", "p/w", "localhost/%2F?tls_cert_file=crt&tls_key_password=pw&tls_minimum=1.3"),
    joined("redis", "p@w", "localhost:6379/1?prefix=shop&lease=1.5&max_message=2048&allow_eviction=true"),
    joined("rediss+sentinel", "p#w", "localhost,[::1]:1/main/2?sentinel_password=pw&ssl_cert_reqs=none"),
    joined("redis+cluster", "p?w", "localhost:1,localhost:2"),
    joined("postgres", "p:w", "localhost:5432/shop?sslmode=require&schema=mq&pool=5&listen=false"),
    joined("postgresql+psycopg", "", "/shop?host=localhost&port=1&password=pw&prepare_threshold=1"),
    joined("mariadb+pymysql", "p%w", "[::1]:3306/shop?ssl-mode=REQUIRED&connect_timeout=5&charset=utf8mb4"),
    joined("sqlite", "", "/shop.db?timeout=5&durability=process&keep_dead_letters=60"),
    joined("sqs", "", "eu-west-1?endpoint=http://localhost:4566&wait=20&account=123456789012"),
    joined("kafkas", "p,w", "localhost:9093,[::1]?sasl=scram-sha-512&prefix=shop.&session_timeout=6&linger.ms=5"),
    joined("memory", "", "shop"),
]
_KEYS = [*TLS_KEYS, *sql_address.ACEMQ_OPTIONS, "password", "sslpassword", "host", "port", "ssl", "replicas", "timeout"]
WORDS = [
    *(f"&{key}=" for key in _KEYS),
    *("://", "%00", "%ff", "%40", "[::1]", "nan", "inf", "1e99", "²", "9" * 64),
]


@contextmanager
def checker():
    is_checking = True

    def refuse_io(event, arguments):
        assert not (is_checking and event.startswith(_FORBIDDEN_EVENTS)), f"reading a URL has caused {event}"

    sys.addaudithook(refuse_io)  # Python cannot remove a hook
    try:
        yield check
    finally:
        is_checking = False


def check(data):
    scheme, password, rest = texts(data, 3)
    if SECRET in data.decode(errors="ignore").lower() or "://" in scheme:
        return
    random = Random(data)
    # An unknown scheme takes as long as a hundred other inputs, as it is sought among the installed packages.
    scheme = scheme if scheme in SCHEMES or random.random() < 0.01 else random.choice(SCHEMES)
    rest = rest.replace("9" * 64, "9" * 4_400, 1)  # more digits than int() reads
    login, rest = _LOGIN.fullmatch(rest).groups()
    rest = login + _PASSWORD_IN_QUERY.sub(rf"\1{SECRET}\2{SECRET}", rest)
    password = f"{SECRET}{password}{SECRET}"
    if password == 2 * SECRET:
        _use(f"{scheme}://{rest}", random)
        return
    if not _ENDS_EARLY.search(password) or "/" in rest.rpartition("@")[2]:
        _use(f"{scheme}://amy:{password}@{rest}", random)
    if password.isprintable() and "@" not in rest:
        url = f"{scheme}://amy:{quote(password, safe='')}@{rest}"
        assert _attempt(_password_of, url) in (None, password)
        assert SECRET not in without_secrets(url.partition("@")[0] + "@")


def _use(url, random):
    stores = (RedisJobStore, RedisIdempotencyStore) if backend_of(url) == "redis" else (DbOutboxStore, _as_command)
    for make in (transport_for, random.choice(stores)):
        assert SECRET not in repr(_attempt(make, url))


def _as_command(url):
    return EngineSource(url, None, None, lenient=True)


def _password_of(url):
    if read_scheme(url)[0].startswith("amqp"):
        return amqp_address.parse(url).password
    if read_scheme(url)[0].startswith("kafka"):
        return kafka_options.read_url(url, {})[1].credentials.password
    if backend_of(url) == "redis":
        return redis_address.parse(url)[0].credentials.password
    return sql_address.parse(url)[0].url.password


def _attempt(make, url):
    """Return the result, or `None` for a refusal."""
    try:
        return make(url)
    except ConfigurationError as error:
        shown = error
    while shown is not None:  # as a traceback shows them
        assert SECRET not in str(shown).lower(), f"{url!r:.300} shows its password: {shown!r:.300}"
        shown = shown.__cause__ or (None if shown.__suppress_context__ else shown.__context__)
    return None
