"""Finds the transport for a URL.

To add a transport, add a folder to `acemq/transports` and a row to `TRANSPORTS`.
"""

from collections.abc import Collection
from difflib import get_close_matches
from importlib import import_module
lazy from importlib.metadata import entry_points

import msgspec

from acemq._util.urls import read_scheme
from acemq.errors import ConfigurationError
lazy from acemq.core.transport import Capabilities, Factory, Transport


class Known(msgspec.Struct, frozen=True, kw_only=True):
    """Facts of a transport that are needed before it is loaded."""

    schemes: tuple[str, ...] = ()
    """Schemes of its URLs, without a driver after a `+`."""
    messaging_system: str
    """The attribute `messaging.system` of its spans."""
    tls_scheme: str | None = None
    """Scheme of encrypted connections, if they have their own."""
    default_user: str | None = None
    """User that is assumed if the URL names none."""
    imitates_topics: bool = False
    """A queue takes the place of a topic of Kafka, so that a program with `reading()` can be tested."""


TRANSPORTS = {
    "memory": Known(schemes=("memory",), messaging_system="acemq_memory", imitates_topics=True),
    "rabbitmq": Known(schemes=("amqp", "amqps"), messaging_system="rabbitmq", tls_scheme="amqps", default_user="guest"),
    "redis": Known(schemes=("redis", "rediss"), messaging_system="redis", tls_scheme="rediss"),
    "sql": Known(schemes=("sqlite", "postgresql", "mariadb", "mysql"), messaging_system="acemq_sql"),
    "aws": Known(schemes=("sqs",), messaging_system="aws_sqs"),
    "kafka": Known(schemes=("kafka", "kafkas"), messaging_system="kafka", tls_scheme="kafkas"),
}
"""Transports by name. The folder, `Capabilities.transport` and `native=` use the same name."""

_GROUP = "acemq.transports"
"""Group of entry points by which other packages offer a transport."""
_MISTAKEN_SCHEMES = {
    "rabbitmq": "amqp",
    "http": "amqp",
    "aws": "sqs",
    "file": "sqlite",
    "valkey": "redis",
    "valkeys": "rediss",
    "sentinel": "redis+sentinel",
}


def transport_for(url: str, **options: object) -> Transport:
    """Create the transport for a URL. Raises `ConfigurationError` for a wrong URL. No I/O."""
    scheme, rest = read_scheme(url)
    if scheme == "https" and rest.startswith("sqs."):
        raise ConfigurationError("this is the URL of one queue. Write sqs://region, and give the queue by its name")
    return _factory_of(scheme)(f"{scheme}://{rest}", **options)


def is_database(url: str) -> bool:
    return is_url_of("sql", url)


def is_url_of(transport: str, url: str) -> bool:
    return "://" in url and read_scheme(url)[0].partition("+")[0] in TRANSPORTS[transport].schemes


def imitates_topics(can: Capabilities) -> bool:
    known = TRANSPORTS.get(can.transport)
    return known is not None and known.imitates_topics


def _factory_of(scheme: str) -> Factory:
    plain = scheme.partition("+")[0]
    for name, known in TRANSPORTS.items():
        if plain in known.schemes:
            factory: Factory = import_module(f"acemq.transports.{name}").transport
            return factory
    for entry in entry_points(group=_GROUP, name=scheme):
        loaded: Factory = entry.load()
        return loaded
    schemes = {scheme for known in TRANSPORTS.values() for scheme in known.schemes}
    raise _unknown_scheme(scheme, {*schemes, *(entry.name for entry in entry_points(group=_GROUP))})


def _unknown_scheme(scheme: str, known: Collection[str]) -> ConfigurationError:
    words = {**_MISTAKEN_SCHEMES, **{each: each for each in known}}
    close = get_close_matches(scheme, words, 1)
    meant = f". Did you mean {words[close[0]]}://?" if close else ""
    return ConfigurationError(f"unknown scheme {scheme!r}; known: {', '.join(sorted(known))}{meant}")
