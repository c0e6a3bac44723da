"""Transport on Redis or Valkey: a single server, a primary under sentinels, or a cluster.

A connection ends after 10 s without a reply. A standby consumer takes over an exclusive queue within 15 s of a crash.
An expired message is removed when it reaches the head of its queue; without a consumer, that is checked every 30 s.
With priority levels, every tenth fetch begins at a lower level, so that none starves.

With `replicas`, a publish that no replica confirms fails, although the primary has its message. Later ones are blocked
and write nothing, until a replica answers again.

The server's settings are read at each connect, so a later change of `maxmemory-policy` is noticed only at the next one.
When the memory is full, a message that must be dead-lettered waits for room. In a cluster, publishers and consumers may
wait while the slot of their queue moves, and they find a promoted replica even if the URL names only its old primary.

There is one connection to each primary, and one for each consumer and each waiting `pull()`. Up to 16 unused ones stay
open, and sentinels and `replicas` add up to three. An idle consumer sends two commands in 5 s, and a transport about
five in 15 s.
"""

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
