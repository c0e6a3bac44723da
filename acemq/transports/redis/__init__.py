"""Transport on Redis or Valkey: a single server, a primary under sentinels, or a cluster."""

from __future__ import annotations

from acemq._drivers.redis import parse
from acemq.core.transport import Transport

from .options import read_options
from .port import RedisTransport


def transport(url: str, /, **options: object) -> Transport:
    """Make a transport from a Redis URL, and check all options. Does no I/O and needs no event loop.

    `acemq.transports.redis.options.RedisOptions` has the options.
    """
    address, query = parse(url)
    return RedisTransport(address, read_options(address, query, options))
