"""Background work: renews this client's marker, and removes expired messages and ownerless private queues."""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from typing import TYPE_CHECKING

from acemq.errors import AcemqError
from acemq.transport import Blocked, TransportError

from .batches import MAX_ITEMS_PER_SCRIPT
from .fetch import RedisFetcher
from .keys import RedisQueue, topology_key
from .topology import MARKER_SECONDS, OWNER_LEASE_SECONDS

if TYPE_CHECKING:
    from .parts import RedisParts

log = logging.getLogger("acemq.redis")

RENEW_SECONDS = 15.0
CLEANUP_SECONDS = 30.0


async def keep_declarations(parts: RedisParts) -> None:
    """Renew the marker. Loading the topology notices lost declarations that no consumer or publisher misses."""
    server, topology = parts.server, parts.topology
    while True:
        await asyncio.sleep(RENEW_SECONDS)
        if server.is_connected:
            with suppress(AcemqError):  # the state shows an outage
                await server.client.call("EXPIRE", topology.marker, MARKER_SECONDS, key=topology.marker)
                await topology.refresh()


async def keep_clean(parts: RedisParts) -> None:
    while True:
        await asyncio.sleep(CLEANUP_SECONDS)
        try:
            if parts.server.is_connected and await _has_turn(parts):
                await _clean(parts)
        except AcemqError as error:
            log.info("the cleanup of %s has failed: %s; tried again", parts.server.name, error)


async def _has_turn(parts: RedisParts) -> bool:
    """One client cleans up in each period. When memory is full, all of them do."""
    key = topology_key(parts.server.options.prefix, "cleanup")
    try:
        return bool(await parts.server.client.call("SET", key, 1, "NX", "PX", int(CLEANUP_SECONDS * 1000), key=key))
    except Blocked:
        return True


async def _clean(parts: RedisParts) -> None:
    server, topology = parts.server, parts.topology
    for queue in (await topology.refresh()).queues.values():
        if not server.is_connected:
            return
        with suppress(TransportError):  # its consumers and publishers report what is wrong with one queue
            await _remove_expired(parts, queue)
            # After an outage of the server, the owners first get time to renew their markers.
            if server.time() - server.connected_at >= OWNER_LEASE_SECONDS:
                await topology.delete_if_ownerless(queue.name)


async def _remove_expired(parts: RedisParts, queue: RedisQueue) -> None:
    """Remove expired messages from the head of a queue, which may have no consumer."""
    fetcher = RedisFetcher(parts, queue, parts.pulled, None)
    await fetcher.fetch(1, purpose="expired")
    while fetcher.has_found_expired:
        await fetcher.fetch(MAX_ITEMS_PER_SCRIPT, purpose="expired")
