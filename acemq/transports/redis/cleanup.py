"""Background work: renews this client's marker, and removes expired messages and ownerless private queues."""

import asyncio
import logging
from contextlib import suppress

from acemq.core.transport import TransportError
from acemq.errors import AcemqError

from . import scripts
from .batches import MAX_ITEMS_PER_SCRIPT
from .fetch import FetchParts, RedisFetcher
from .keys import RedisQueue, topology_key
from .reconnector import RedisReconnector
from .topology import OWNER_LEASE_SECONDS, RedisTopology

log = logging.getLogger("acemq.redis")

RENEW_SECONDS = 15.0
CLEANUP_SECONDS = 30.0
"""The pause between cleanups, and the length of the turn that all clients of a prefix share."""


async def keep_declarations(server: RedisReconnector, topology: RedisTopology) -> None:
    """Renew the marker. Loading the topology notices lost declarations that no consumer or publisher misses."""
    while True:
        await asyncio.sleep(RENEW_SECONDS)
        if server.is_connected:
            with suppress(AcemqError):  # the state shows an outage
                await topology.renew()
                await topology.refresh()


async def keep_clean(parts: FetchParts) -> None:
    while True:
        await asyncio.sleep(CLEANUP_SECONDS)
        try:
            if parts.server.is_connected:
                await parts.expiring.flush()
                await _clean(parts)
        except AcemqError as error:
            log.info("the cleanup of %s has failed: %s; tried again", parts.server.name, error)


async def _clean(parts: FetchParts) -> None:
    """One client cleans up in each period."""
    server = parts.server
    topology = parts.topology
    keys = (*(topology_key(server.options.prefix, name) for name in ("turn", "turns")), parts.expiring.key)
    turn: tuple[int, int, list[bytes]] | None
    if (turn := await server.run(scripts.TAKE_TURN, keys, (int(CLEANUP_SECONDS * 1000),))) is None:
        return
    number, began, listed = turn
    queues = (await topology.refresh()).queues
    # After an outage of the server, the owners first get time to renew their markers.
    if server.time() - server.connected_at >= OWNER_LEASE_SECONDS:
        await topology.delete_ownerless(topology.stored.owners)
    names = [name.decode() for name in listed]
    empty = [name for name in names if name not in queues or await _visit(parts, queues[name])]
    await parts.expiring.remove(empty, listed_before=began)
    # A publisher that has crashed has not listed its queues. So each turn visits one other.
    if queues and (other := sorted(queues)[number % len(queues)]) not in names:
        await _visit(parts, queues[other])


async def _visit(parts: FetchParts, queue: RedisQueue) -> bool:
    """Return whether the queue was empty."""
    with suppress(TransportError):  # its consumers and publishers report what is wrong with one queue
        if parts.server.is_connected:
            ready, held, delayed, _ = await parts.topology.run_on(queue.name, scripts.INSPECT)
            if ready:
                await _remove_expired(parts, queue)
            return not (ready or held or delayed)
    return False


async def _remove_expired(parts: FetchParts, queue: RedisQueue) -> None:
    """Remove expired messages from the head of a queue, which may have no consumer."""
    fetcher = RedisFetcher(parts, queue, parts.pulled, None)
    await fetcher.fetch(1, purpose="expired")
    while fetcher.has_found_expired:
        parts.expiring.unlisted.add(queue.name)  # more may follow
        await fetcher.fetch(MAX_ITEMS_PER_SCRIPT, purpose="expired")
