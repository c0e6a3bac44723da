"""Finds the transport for a URL, among the `known_transports` and those that other packages offer."""

from collections.abc import Collection
from difflib import get_close_matches
from importlib import import_module
lazy from importlib.metadata import entry_points

from acemq._util.urls import read_scheme
from acemq.core.known_transports import TRANSPORTS
from acemq.errors import ConfigurationError
lazy from acemq.core.transport import Capabilities, Factory, Transport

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
